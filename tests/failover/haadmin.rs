//! Hadoop's `hdfs haadmin -failover` against the `ZKFCProtocol` server of `zkfc-rs`.

use std::net::SocketAddr;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;

use anyhow::{Result, ensure};
use failover::rpc::{
    Admins, CallFailure, ControllerCalls, Requester, ZkfcProtocol, server_options,
};
use hadoop_conf::{Configuration, Environment};
use hadoop_ipc::server::Server;
use hadoop_security::NoGroups;
use parking_lot::Mutex;
use system_tests::hadoop::{HdfsClient, Site};
use system_tests::process::WorkDir;

#[test]
fn fc_106_haadmin_prints_the_controllers_response() {
    WorkDir::run("failover.haadmin", scenario);
}

type Done<'a> = Pin<Box<dyn Future<Output = Result<(), CallFailure>> + Send + 'a>>;

/// A controller that returns a preset outcome.
struct ScriptedController {
    outcome: Mutex<Result<(), CallFailure>>,
    failovers: Mutex<u32>,
}

impl ControllerCalls for ScriptedController {
    fn cede_active(&self, _: i32, _: Requester) -> Done<'_> {
        Box::pin(async { Err(CallFailure::ServiceFailed("haadmin does not ask this".to_owned())) })
    }

    fn graceful_failover(&self, _: Requester) -> Done<'_> {
        *self.failovers.lock() += 1;
        Box::pin(async { self.outcome.lock().clone() })
    }
}

fn scenario(root: &Path) -> Result<()> {
    let runtime = tokio::runtime::Runtime::new()?;
    let user = std::env::var("USER").unwrap_or_else(|_| "root".to_owned());
    let scripted =
        Arc::new(ScriptedController { outcome: Mutex::new(Ok(())), failovers: Mutex::new(0) });
    let mine = runtime.block_on(serve(scripted.clone(), &user))?;
    let others = runtime.block_on(serve(scripted.clone(), "somebody-else"))?;
    let client = HdfsClient::open(root, &site(mine, others))?;

    let output = client.haadmin(&["-failover", "nn1", "nn2"])?;
    ensure!(output.trim_end().ends_with("successful"), "success: {output}");
    ensure!(*scripted.failovers.lock() == 1, "asked once");

    let failure = CallFailure::ServiceFailed("nn2 is not currently healthy".to_owned());
    *scripted.outcome.lock() = Err(failure);
    let output = refusal(&client, &["-failover", "nn1", "nn2"])?;
    ensure!(output.contains("Operation failed: nn2 is not currently healthy"), "failure: {output}");
    ensure!(output.contains("255") || output.contains("-1"), "exit code: {output}");

    let before = *scripted.failovers.lock();
    let output = refusal(&client, &["-failover", "nn2", "nn1"])?;
    ensure!(output.contains("Disallowed RPC access from"), "not an administrator: {output}");
    ensure!(output.contains("Not listed in dfs.cluster.administrators"), "{output}");
    ensure!(*scripted.failovers.lock() == before, "the controller heard of it");
    Ok(())
}

fn refusal(client: &HdfsClient, args: &[&str]) -> Result<String> {
    match client.haadmin(args) {
        Ok(output) => Ok(output),
        Err(error) => Ok(format!("{error:#}")),
    }
}

/// Starts a controller's RPC server for the user it runs as.
async fn serve(scripted: Arc<ScriptedController>, own: &str) -> Result<SocketAddr> {
    let conf = Configuration::empty(Environment::empty());
    let admins = Admins::from_conf(&conf, own, Arc::new(NoGroups))?;
    let protocol = ZkfcProtocol::new(scripted, Arc::new(admins));
    let loopback = SocketAddr::from(([127, 0, 0, 1], 0));
    let options = server_options(&conf, None)?;
    let server = Server::bind(loopback, options, vec![Arc::new(protocol)]).await?;
    let address = server.local_addr();
    tokio::spawn(server.serve(std::future::pending()));
    Ok(address)
}

/// Returns the configuration for haadmin. No NameNode runs, because haadmin only calls controllers.
fn site(nn2: SocketAddr, nn1: SocketAddr) -> Site {
    let mut site = Site::new();
    site.set("fs.defaultFS", "hdfs://ns1")
        .set("dfs.nameservices", "ns1")
        .set("dfs.ha.namenodes.ns1", "nn1,nn2")
        .set("dfs.ha.automatic-failover.enabled", true)
        .set("dfs.namenode.rpc-address.ns1.nn1", "127.0.0.1:8020")
        .set("dfs.namenode.rpc-address.ns1.nn2", "127.0.0.1:8021")
        .set("dfs.ha.zkfc.port.ns1.nn1", nn1.port())
        .set("dfs.ha.zkfc.port.ns1.nn2", nn2.port());
    site
}
