//! Makes a controller fence a lost NameNode and promote its own, fake NameNode.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use failover::settings::ZooKeeperSettings;
use failover::zookeeper::{AclEntry, Client, CreateMode, Ensemble};
use hadoop_process::host::ports::ZKFC;
use hadoop_proto::Message;
use hadoop_proto::common::HaServiceStateProto;
use hadoop_proto::hdfs::ActiveNodeInfo;
use system_tests::hadoop::Site;
use system_tests::process::{PortLease, Shared, wait_until};
use system_tests::ssh::{KeyKind, KeyPair, Sshd};
use system_tests::zookeeper::Chroot;
use test_support::namenode::{Answer, FakeNameNode};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::unbounded_channel;

use crate::cases::Case;
use crate::host::{HOST_DIR, Host, Kind};
use crate::trial::{CHECK_TIMEOUT, Subject, Workload};

const PARENT: &str = "/hadoop-ha/ns";
const LOCK: &str = "/hadoop-ha/ns/ActiveStandbyElectorLock";
const BREADCRUMB: &str = "/hadoop-ha/ns/ActiveBreadCrumb";
const UNHEALTHY: Answer =
    Answer::FailExceptStatus("org.apache.hadoop.ha.HealthCheckFailedException", "unhealthy");

/// A fencing method that fails if it ignores a signal that the controller was not started ignoring.
/// The mask covers the signals 1 to 28.
const FENCE_WITH_DEFAULT_SIGNALS: &str = "shell(grep ^SigIgn.*0000000$ /proc/self/status)";

pub(crate) struct Controller {
    host: Host,
    namenode: FakeNameNode,
    zookeeper: Client,
    /// The port of the lost NameNode, on which nothing listens.
    lost_port: PortLease,
    _ports: [PortLease; 2],
    timeout: Duration,
    runtime: Runtime,
}

impl Subject for Controller {
    const NAME: &str = "zkfc";

    fn create(kind: Kind, case: &Case, folder: &Path) -> Result<Self> {
        let chroot = Chroot::create()?;
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let zookeeper = runtime.block_on(format_zookeeper(&chroot))?;
        let namenode = runtime.block_on(FakeNameNode::standby());
        let rpc = PortLease::take()?;
        let http = PortLease::take()?;
        let lost_port = PortLease::take()?;
        let mut site = Site::new();
        site.set("dfs.nameservices", "ns")
            .set("dfs.ha.namenodes.ns", "nn1,nn2")
            .set("dfs.ha.namenode.id", "nn1")
            .set("dfs.namenode.rpc-address.ns.nn1", namenode.address)
            .set("dfs.namenode.rpc-address.ns.nn2", lost_port.address())
            .set("dfs.namenode.http-address", lost_port.address())
            .set("dfs.ha.automatic-failover.enabled", true)
            .set("dfs.ha.zkfc.port.ns.nn1", rpc.address().port())
            .set("dfs.ha.zkfc.port.ns.nn2", lost_port.address().port())
            .set("dfs.ha.zkfc.rs.http-address", http.address())
            .set("dfs.ha.zkfc.nn.http.timeout.ms", 0)
            .set("dfs.ha.fencing.methods", fencing_method(case, folder)?)
            .set("dfs.ha.fencing.ssh.private-key-files", format!("{HOST_DIR}/conf/key"))
            .set("ha.failover-controller.graceful-fence.connection.retries", 0)
            .set("ha.health-monitor.check-interval.ms", 100)
            .set("ha.zookeeper.quorum", chroot.address());
        let mut host = Host::create(ZKFC, kind, &site, rpc.address().port(), folder)?;
        host.run(&format!("extra_port={}", http.address().port()))?;
        Ok(Self {
            host,
            namenode,
            zookeeper,
            lost_port,
            _ports: [rpc, http],
            timeout: CHECK_TIMEOUT,
            runtime,
        })
    }

    fn host(&mut self) -> &mut Host {
        &mut self.host
    }

    fn warm_up(&mut self) -> Result<()> {
        self.await_that("the first promotion", |this| Ok(this.namenode.is_active()))
    }

    fn checks(&mut self, workload: Workload) -> &'static [&'static str] {
        match workload {
            Workload::Steady => &["monitor"],
            Workload::Full | Workload::Restarted => &["failover"],
        }
    }

    fn check(&mut self, name: &str, timeout: Duration) -> Result<()> {
        self.timeout = timeout;
        if name == "monitor" { self.await_health_checks() } else { self.fail_over() }
    }
}

impl Controller {
    fn await_health_checks(&mut self) -> Result<()> {
        let before = self.namenode.calls().len();
        self.await_that("health checks", |this| Ok(this.namenode.calls().len() > before + 3))
    }

    fn fail_over(&mut self) -> Result<()> {
        self.namenode.answer(UNHEALTHY);
        self.await_health_checks()?;
        if self.host.run("was_restarted").is_ok() {
            // This saves the wait for the expiry of the previous process's session.
            let _ = self.runtime.block_on(self.zookeeper.delete(LOCK, None));
        }
        self.await_that("the release of the lock", |this| {
            Ok(this.runtime.block_on(this.zookeeper.exists(LOCK))?.is_none())
        })?;
        self.runtime.block_on(self.write_breadcrumb_of_lost_namenode())?;
        let before = self.namenode.roles().len();
        self.namenode.answer(Answer::Normal);
        self.await_that("the promotion", |this| {
            Ok(this.namenode.roles()[before..].contains(&HaServiceStateProto::Active))
        })
    }

    async fn write_breadcrumb_of_lost_namenode(&self) -> Result<()> {
        let port = self.lost_port.address().port().into();
        let lost = ActiveNodeInfo {
            nameservice_id: "ns".to_owned(),
            namenode_id: "nn2".to_owned(),
            hostname: "127.0.0.1".to_owned(),
            port,
            zkfc_port: port,
        };
        let _ = self.zookeeper.delete(BREADCRUMB, None).await;
        create(&self.zookeeper, BREADCRUMB, &lost.encode_to_vec()).await
    }

    fn await_that(&mut self, what: &str, is_done: impl Fn(&Self) -> Result<bool>) -> Result<()> {
        let is_running = wait_until(what, self.timeout, || {
            let is_running = self.host.run("is_running").is_ok();
            Ok((!is_running || is_done(self)?).then_some(is_running))
        })?;
        ensure!(is_running, "the controller is not running");
        Ok(())
    }
}

/// Logins take CPU time, so `sshfence` is used only where the files of ssh can matter.
fn fencing_method(case: &Case, folder: &Path) -> Result<String> {
    static SSHD: Shared<(Sshd, KeyPair)> = Shared::new();
    if case.prepare == "way=foreground" {
        return Ok(FENCE_WITH_DEFAULT_SIGNALS.to_owned());
    }
    let topics = ["untouched", "conf/", "home", "/tmp", "fsize", "variable", "umask"];
    if !topics.iter().any(|topic| case.name.contains(topic)) {
        return Ok("shell(echo fenced)".to_owned());
    }
    let shared = SSHD.get(
        |_| true,
        |folder| {
            let key = KeyPair::generate(folder, "key", KeyKind::EcdsaPem)?;
            // Hadoop's sshfence can miss the exit of a command that takes no time.
            let script = r#"sleep 0.1; sh -c "$SSH_ORIGINAL_COMMAND""#;
            Ok((Sshd::forcing(folder, &[&key], script)?, key))
        },
    )?;
    let (sshd, key) = &*shared;
    fs::create_dir_all(folder.join("conf"))?;
    fs::copy(key.private(), folder.join("conf/key"))?;
    Ok(format!("sshfence(root:{})", sshd.port()))
}

async fn format_zookeeper(chroot: &Chroot) -> Result<Client> {
    let ensemble = Ensemble::new(&ZooKeeperSettings {
        quorum: chroot.address(),
        session_timeout: Duration::from_secs(60),
        parent: PARENT.to_owned(),
        acl: Vec::new(),
        auth: Vec::new(),
        operation_retries: 0,
        tls: None,
        sasl: None,
    })?;
    let client = ensemble.open(unbounded_channel().0).await?;
    create(&client, "/hadoop-ha", b"").await?;
    create(&client, PARENT, b"").await?;
    Ok(client)
}

async fn create(client: &Client, path: &str, data: &[u8]) -> Result<()> {
    let open_to_all = AclEntry::parse_list("world:anyone:rwcda")?;
    Ok(client.create(path, data, &open_to_all, CreateMode::Persistent).await?)
}
