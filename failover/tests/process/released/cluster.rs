//! Real controllers between fake NameNodes, a simulated ZooKeeper, and JournalNodes that reply with
//! the released report.

use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use failover::types::{ActiveNode, NameNodeId};
use hadoop_ipc::client::{Client, ClientOptions, Target};
use hadoop_proto::qjournal::{GetJournalStateResponseProto, IsFormattedResponseProto};
use hadoop_proto::{JsonProto, Message};
use serde_json::Value;
use tempfile::TempDir;
use test_support::fixtures::json_fixture;
use test_support::namenode::FakeNameNode;
use test_support::scripted_server::{JOURNAL_PROTOCOL, ZKFC_PROTOCOL, json_reply, serve};
use test_support::zookeeper::SimulatedEnsemble;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::process::{Child, Command};
use tokio::time::{Instant, sleep};

use crate::site;

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub const BREADCRUMB: &str = "/hadoop-ha/ns1/ActiveBreadCrumb";

pub struct Cluster {
    pub zookeeper: SimulatedEnsemble,
    pub namenodes: [FakeNameNode; 2],
    /// The RPC ports of the controllers, in the order of the NameNodes.
    pub controller_ports: [u16; 2],
    /// An address that refuses connections.
    pub closed: SocketAddr,
    http: SocketAddr,
    config: TempDir,
    reserved: Vec<TcpSocket>,
}

/// Binds a port without listening, so that no other test gets the port but a controller can.
fn reserve(reserved: &mut Vec<TcpSocket>, port: u16) -> SocketAddr {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    socket.bind(([127, 0, 0, 1], port).into()).unwrap();
    let address = socket.local_addr().unwrap();
    reserved.push(socket);
    address
}

async fn serve_journal(web: SocketAddr, is_formatted: bool) -> String {
    let mut report = json_fixture("rpc/journal-report.json");
    report["node"]["web_address"] = format!("http://{web}").into();
    let state = GetJournalStateResponseProto {
        last_promised_epoch: 1,
        http_port: web.port().into(),
        from_url: Some(format!("http://{web}")),
    };
    let server = serve(JOURNAL_PROTOCOL, move |call| match call.method.as_str() {
        "getJournalReport" => Some(json_reply(&report)),
        "getJournalState" => Some(state.encode_to_vec().into()),
        "isFormatted" => Some(IsFormattedResponseProto { is_formatted }.encode_to_vec().into()),
        _ => None,
    });
    server.await.to_string()
}

impl Cluster {
    /// Starts everything except the controllers. Fencing always fails.
    pub async fn start(is_journal_formatted: bool) -> Self {
        let mut reserved = Vec::new();
        let [closed, http, first, second] = [(); 4].map(|()| reserve(&mut reserved, 0));
        let listener = hadoop_ipc::net::listen(([127, 0, 0, 1], 0).into(), 16, false).unwrap();
        let quorum = listener.local_addr().unwrap().to_string();
        let zookeeper = SimulatedEnsemble::new(Duration::from_secs(2));
        tokio::spawn(zookeeper.clone().lead());
        tokio::spawn(zookeeper.clone().serve(listener));
        zookeeper.put("/hadoop-ha/ns1", b"");
        let namenodes = [FakeNameNode::standby().await, FakeNameNode::standby().await];
        let journal = serve_journal(closed, is_journal_formatted).await;
        let config = site(
            &["dfs.ha.namenode.id"],
            &[
                ("ha.zookeeper.quorum", &quorum),
                ("ha.zookeeper.session-timeout.ms", "30000"),
                ("dfs.namenode.rpc-address.ns1.nn1", &namenodes[0].address.to_string()),
                ("dfs.namenode.rpc-address.ns1.nn2", &namenodes[1].address.to_string()),
                ("dfs.namenode.http-address.ns1.nn1", &closed.to_string()),
                ("dfs.namenode.http-address.ns1.nn2", &closed.to_string()),
                ("dfs.namenode.shared.edits.dir", &format!("qjournal://{journal}/j")),
                ("dfs.ha.fencing.methods", "shell(false)"),
                ("dfs.ha.zkfc.rs.self-fencing", "false"),
            ],
        );
        let controller_ports = [first.port(), second.port()];
        Self { zookeeper, namenodes, controller_ports, closed, http, config, reserved }
    }

    /// Simulates a crash of a NameNode.
    pub async fn kill(&mut self, index: usize) {
        let address = self.namenodes[index].kill().await;
        // A process that another test is starting holds the listener until its `exec`.
        until("the port is closed", || std::net::TcpStream::connect(address).is_err()).await;
        reserve(&mut self.reserved, address.port());
    }

    /// Writes the breadcrumb that the controller of nn1 would write.
    pub fn leave_breadcrumb(&self) {
        let node = ActiveNode {
            id: NameNodeId::new("ns1", "nn1"),
            hostname: "127.0.0.1".to_owned(),
            port: self.namenodes[0].address.port().into(),
            zkfc_port: self.controller_ports[0].into(),
        };
        self.zookeeper.put(BREADCRUMB, &node.encode());
    }

    pub fn name_directory(&self) -> PathBuf {
        self.config.path().join("name")
    }

    /// Returns `zkfc-rs` for the host of a NameNode. Only the controller of nn2 serves HTTP.
    fn command(&self, index: usize, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_zkfc-rs"));
        command.env_clear().env("PATH", std::env::var_os("PATH").unwrap_or_default());
        command.args(arguments).arg("--config").arg(self.config.path()).kill_on_drop(true);
        let http = if index == 1 { self.http.to_string() } else { "off".to_owned() };
        command.args([
            format!("-Ddfs.ha.namenode.id=nn{}", index + 1),
            format!("-Ddfs.ha.zkfc.port.ns1.nn1={}", self.controller_ports[0]),
            format!("-Ddfs.ha.zkfc.port.ns1.nn2={}", self.controller_ports[1]),
            format!("-Ddfs.ha.zkfc.rs.http-address={http}"),
            format!("-Ddfs.namenode.name.dir={}", self.name_directory().display()),
        ]);
        command
    }

    /// Starts a process, which is killed when it is dropped.
    pub fn spawn(&self, index: usize, arguments: &[&str]) -> Child {
        let log = File::options().create(true).append(true).open(self.config.path().join("log"));
        self.command(index, arguments).stderr(log.unwrap()).spawn().unwrap()
    }

    /// Returns the log of all spawned processes.
    pub fn log(&self) -> String {
        fs::read_to_string(self.config.path().join("log")).unwrap_or_default()
    }

    /// Runs a tool with `--json`, and returns its output.
    pub async fn tool(&self, arguments: &[&str]) -> Value {
        let output = self.command(1, &[arguments, &["--json"]].concat()).output().await.unwrap();
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
    }

    /// Calls a method of the controller of nn2; `None` if the controller does not listen yet.
    pub async fn call(&self, method: &str, request: &str) -> Option<Value> {
        let options = ClientOptions::new(ZKFC_PROTOCOL, 1, Some("hdfs".to_owned()));
        let client = Client::new(Target::new("127.0.0.1", self.controller_ports[1]), options);
        let request = JsonProto { json: request.to_owned() };
        let reply: JsonProto = client.call(method, &request).await.ok()?;
        Some(serde_json::from_str(&reply.json).unwrap())
    }

    /// Returns `/overview.json` of the controller of nn2; `None` if it does not listen yet.
    pub async fn overview(&self) -> Option<Value> {
        let mut stream = TcpStream::connect(self.http).await.ok()?;
        stream.write_all(b"GET /overview.json HTTP/1.0\r\n\r\n").await.unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).await.unwrap();
        Some(serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap())
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.log());
        }
    }
}

pub async fn until(what: &str, is_done: impl Fn() -> bool) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while !is_done() {
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        sleep(POLL_INTERVAL).await;
    }
}

/// Reads a document until it has a value other than null at each of these JSON pointers.
pub async fn await_json(pointers: &[&str], read: impl AsyncFn() -> Option<Value>) -> Value {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    loop {
        let document = read().await.unwrap_or_default();
        let is_missing = |pointer: &&&str| document.pointer(pointer).is_none_or(Value::is_null);
        let Some(missing) = pointers.iter().find(is_missing) else { return document };
        assert!(Instant::now() < deadline, "{missing} is missing in {document:#}");
        sleep(POLL_INTERVAL).await;
    }
}
