//! `zkfc-rs observe`: serves the overview page and its metrics. It also works with Hadoop's
//! daemons.

use std::io;

use clap::Args;
use hadoop_conf::HostPort;
use hadoop_process::tools::ToolExit;
use tokio::net::lookup_host;
use tokio::signal::unix::{SignalKind, signal};

use super::Context;
use crate::monitor::http::StatusServer;
use crate::monitor::overview::{Observer, Reader};
use crate::settings::{LOCAL_PAGES, NameserviceSettings, pages_for_others};

/// Serve the overview page and metrics for any running HA cluster.
///
/// This command also works with the Java daemons of Hadoop 2.7 or later. It reads the site files,
/// sends only requests that any client may send, and makes no changes. The page is at /overview,
/// and the Prometheus metrics are at /metrics. Values that only journalnode and zkfc-rs report are
/// shown as unknown if those daemons are not in use.
///
/// Exit status: 0 after SIGINT or SIGTERM, 2 if the server could not start.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  zkfc-rs observe --config /etc/hadoop/conf
  zkfc-rs observe --listen 0.0.0.0:8030")]
pub(crate) struct ObserveArgs {
    /// The address to listen on. To allow access from other hosts, use an external address of this
    /// host or 0.0.0.0. On a NameNode's host, choose another port than 8029, which zkfc-rs needs.
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:8029")]
    listen: String,
}

pub(super) async fn run(context: &Context, options: &ObserveArgs) -> anyhow::Result<ToolExit> {
    let server = bind(&options.listen).await.map_err(|error| {
        let other =
            "choose another address with --listen. If a controller is running on this host, it \
             already serves the same page";
        anyhow::anyhow!("cannot listen on {}: {error}; {other}", options.listen)
    })?;
    let server = match pages_for_others(&context.conf)? {
        Some(pages) => server.open_to_others(pages),
        None => server,
    };
    let nameservices = NameserviceSettings::all(&context.conf)?;
    let observer = Observer::new(context.collector(nameservices, Reader::Page));
    let (mut terminate, mut interrupt) =
        (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    println!(
        "serving the cluster overview at http://{}/overview (press Ctrl-C to stop)",
        server.local_addr()
    );
    if server.local_addr().port() == LOCAL_PAGES.port() {
        eprintln!(
            "warning: a controller on this host would need this port for /metrics and /live. Before \
             you start one, stop this command, or choose another port with --listen"
        );
    }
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
