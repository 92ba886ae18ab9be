//! `zkfc-rs observe`: the overview page and its metrics for a cluster with any daemons.

use std::io;

use clap::Args;
use hadoop_common::conf::HostPort;
use hadoop_common::tools::ToolExit;
use tokio::net::lookup_host;
use tokio::signal::unix::{SignalKind, signal};

use super::Context;
use crate::http::StatusServer;
use crate::overview::{Observer, Reader};
use crate::settings::{NameserviceSettings, pages_for_others};

/// Show a running cluster on a web page, whatever daemons it has.
///
/// Start it beside Java's daemons, of Hadoop 2.7 or later: it reads the site files, asks what any
/// client may ask, and changes nothing. /overview is the page, /metrics is for Prometheus. What only
/// the daemons of this project know is shown as not known.
///
/// Exit status: 0 after SIGINT or SIGTERM, 2 if it could not start.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  zkfc-rs observe --config /etc/hadoop/conf
  zkfc-rs observe --listen 0.0.0.0:8029")]
pub struct Options {
    /// The address of the page. Other hosts read it only at an address of this host, or 0.0.0.0.
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:8029")]
    listen: String,
}

pub(super) async fn run(context: &Context, options: &Options) -> anyhow::Result<ToolExit> {
    let server = bind(&options.listen).await.map_err(|error| {
        let other = "give another one with --listen; a controller that runs here has the same page";
        anyhow::anyhow!("cannot listen at {}: {error}; {other}", options.listen)
    })?;
    let server = match pages_for_others(&context.conf)? {
        Some(pages) => server.open_to_others(pages),
        None => server,
    };
    let nameservices = NameserviceSettings::all(&context.conf)?;
    let observer = Observer::new(context.collector(nameservices, Reader::Page));
    let (mut terminate, mut interrupt) =
        (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    println!("http://{}/overview shows the cluster; Ctrl-C ends this", server.local_addr());
    let server = server.showing(observer.clone());
    let stop = async {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    };
    tokio::select! {
        () = observer.run() => {}
        () = server.serve_pages(None, stop) => {}
    }
    Ok(ToolExit::Clean)
}

async fn bind(listen: &str) -> io::Result<StatusServer> {
    let address = HostPort::parse(listen, 0).map_err(io::Error::other)?;
    let mut found = lookup_host((address.host.as_str(), address.port)).await?;
    StatusServer::bind(found.next().ok_or(io::ErrorKind::NotFound)?)
}
