//! The controller's default HTTP port admits no local user whom the cluster's pages exclude.

use std::net::{SocketAddrV4, TcpStream};
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use system_tests::hadoop::http_body;
use system_tests::lab::Lab;
use system_tests::process::{Daemon, WorkDir};
use test_support::zookeeper::SimulatedEnsemble;

use crate::fixture::{EVENT_TIMEOUT, block_on};
use crate::zkfc::Zkfc;

const DEFAULT_ADDRESS: &str = "127.0.0.1:8029";

#[test]
fn the_default_port_serves_only_whitelisted_pages_if_pages_are_restricted() {
    let kerberos = ("hadoop.http.authentication.type", "kerberos");
    let https = ("dfs.http.policy", "HTTPS_ONLY");
    let authorization = ("hadoop.security.authorization", "true");
    let admins = ("hadoop.security.instrumentation.requires.admin", "true");
    WorkDir::run("security.local-pages", |root| {
        // Only a network namespace of its own guarantees that the default port is free.
        let lab = Lab::create(root, &["nn01"])?;
        for (settings, is_open) in [
            (&[kerberos][..], false),
            (&[authorization, admins], false),
            (&[https, ("dfs.client.https.need-auth", "true")], false),
            (&[https, authorization], true),
            (&[kerberos, ("dfs.ha.zkfc.rs.http-address", DEFAULT_ADDRESS)], true),
        ] {
            let is_served = lab.host("nn01")?.inside(|| block_on(serves_status(root, settings)))?;
            ensure!(is_served == is_open, "/status is served: {is_served}, with {settings:?}");
        }
        Ok(())
    });
}

async fn serves_status(root: &Path, settings: &[(&str, &str)]) -> Result<bool> {
    let listener = hadoop_ipc::net::listen(([127, 0, 0, 1], 0).into(), 16, false)?;
    let mut zkfc = Zkfc::of_nn1(listener.local_addr()?, settings)?;
    let ensemble = SimulatedEnsemble::new(Duration::from_millis(500));
    ensemble.put("/hadoop-ha/nsd1907", b"");
    tokio::spawn(ensemble.clone().lead());
    tokio::spawn(ensemble.serve(listener));
    zkfc.set("dfs.ha.fencing.methods", "shell(true)")?;
    zkfc.set("hadoop.http.authentication.kerberos.endpoint.whitelist", "/live")?;
    let address: SocketAddrV4 = DEFAULT_ADDRESS.parse()?;
    let mut controller = Daemon::spawn("zkfc-rs", zkfc.command(&[])?, &root.join("zkfc.log"))?;
    controller.await_ready("HTTP", EVENT_TIMEOUT, || Ok(TcpStream::connect(address).ok()))?;
    http_body(address, "/live")?;
    let response = http_body(address, "/status");
    controller.kill()?;
    match response {
        Err(error) if error.to_string().contains(" 403") => Ok(false),
        response => response.map(|_| true),
    }
}
