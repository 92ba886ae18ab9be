//! A Prometheus that scrapes only some controllers of a federation must get every nameservice.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use system_tests::hadoop::{Site, http_body};
use system_tests::process::{Daemon, PortLease, WorkDir, built_binary, wait_until};
use system_tests::zookeeper::ZooKeeperServer;
use test_support::namenode::FakeNameNode;
use tokio::runtime::Runtime;

use crate::no_harm::fixture::WAIT_TIMEOUT;

const ALL: [&str; 3] = ["ns1", "ns2", "ns3"];

/// The time after which frequent scrapes have certainly begun to count.
const SETTLING_TIME: Duration = Duration::from_secs(35);

const REQUEST_INTERVAL: Duration = Duration::from_secs(1);

#[test]
fn a_nameservice_is_left_only_to_a_regularly_scraped_peer() {
    run("failover.no_harm.partial_scrapes", |[first, second, third]| {
        first.await_exports(&ALL, &[]).context("no peer is scraped")?;
        (0..5).try_for_each(|_| second.scrape().map(drop))?;
        third.scrape()?;
        let other_pages = ["/overview.json", "/ready", "/live", "/status"];
        first.check_keeps_all(second, &other_pages).context("after a few requests")?;

        first.await_exports(&["ns1"], &[second]).context("ns2 is scraped")?;
        second.await_exports(&["ns2", "ns3"], &[first])?;
        first.await_exports(&ALL, &[]).context("ns2 is no longer scraped")?;

        first.await_exports(&["ns1"], &[second, third]).context("all are scraped")?;
        second.await_exports(&["ns2"], &[first, third])?;
        second.start(&built_binary("zkfc-rs")?)?;
        first.await_exports(&["ns1", "ns2"], &[second, third]).context("ns2 has restarted")?;
        third.daemon.as_ref().context("not started")?.signal(Signal::STOP)?;
        first.await_exports(&ALL, &[]).context("ns3 is silent")
    });
}

/// Runs a scenario with one controller and one fake NameNode for each nameservice.
fn run(name: &str, scenario: impl FnOnce(&mut [Controller; 3]) -> Result<()>) {
    WorkDir::run(name, |root| {
        let mut zookeeper = ZooKeeperServer::new("zookeeper", &root.join("zookeeper"))?;
        zookeeper.start()?;
        let runtime = Runtime::new()?;
        let closed = PortLease::take()?;
        let [first, second, third] = ALL.map(|name| Controller::new(name, root, &runtime));
        let mut controllers = [first?, second?, third?];
        let mut site = Site::new();
        site.set("dfs.nameservices", ALL.join(","))
            .set("dfs.ha.automatic-failover.enabled", true)
            .set("ha.zookeeper.quorum", zookeeper.address())
            // The fake NameNodes run in the test's process, which must not be fenced.
            .set("dfs.ha.zkfc.rs.self-fencing", false)
            .set("dfs.ha.fencing.methods", "shell(/bin/true)");
        controllers.iter().for_each(|controller| controller.configure(&mut site, &closed));
        site.write(root)?;
        let binary = built_binary("zkfc-rs")?;
        for controller in &mut controllers {
            controller.spawn(&binary, &["-formatZK"])?.await_success(WAIT_TIMEOUT)?;
            controller.start(&binary)?;
        }
        scenario(&mut controllers)
    });
}

struct Controller {
    nameservice: &'static str,
    root: PathBuf,
    daemon: Option<Daemon>,
    _namenode: FakeNameNode,
    namenode_rpc: PortLease,
    rpc: PortLease,
    http: PortLease,
}

impl Controller {
    fn new(nameservice: &'static str, root: &Path, runtime: &Runtime) -> Result<Self> {
        let namenode_rpc = PortLease::take()?;
        Ok(Self {
            nameservice,
            root: root.to_owned(),
            daemon: None,
            _namenode: runtime.block_on(FakeNameNode::standby_at(namenode_rpc.address().into())),
            namenode_rpc,
            rpc: PortLease::take()?,
            http: PortLease::take()?,
        })
    }

    fn configure(&self, site: &mut Site, closed: &PortLease) {
        let nameservice = self.nameservice;
        site.set(format!("dfs.ha.namenodes.{nameservice}"), "nn1,nn2");
        for (id, namenode, rpc) in [("nn1", &self.namenode_rpc, &self.rpc), ("nn2", closed, closed)]
        {
            let key = |name| format!("dfs.{name}.{nameservice}.{id}");
            site.set(key("namenode.rpc-address"), namenode.address())
                .set(key("namenode.http-address"), closed.address())
                .set(key("ha.zkfc.port"), rpc.port());
        }
    }

    fn spawn(&self, binary: &Path, args: &[&str]) -> Result<Daemon> {
        let mut command = Command::new(binary);
        command
            .arg("--config")
            .arg(&self.root)
            .arg(format!("-Ddfs.nameservice.id={}", self.nameservice))
            .arg("-Ddfs.ha.namenode.id=nn1")
            .arg(format!("-Ddfs.ha.zkfc.rs.http-address={}", self.http.address()))
            .args(args);
        let name = format!("zkfc-{}", self.nameservice);
        Daemon::spawn(&name, command, &self.root.join(format!("{name}.log")))
    }

    /// Starts or restarts the controller.
    fn start(&mut self, binary: &Path) -> Result<()> {
        self.daemon.take().map(Daemon::terminate).transpose()?;
        let mut daemon = self.spawn(binary, &[])?;
        let probe = || http_body(self.http.address(), "/primary").map(Some);
        daemon.await_ready("active", WAIT_TIMEOUT, probe)?;
        self.daemon = Some(daemon);
        Ok(())
    }

    /// Returns the nameservices whose series the controller exports.
    fn scrape(&self) -> Result<Vec<&'static str>> {
        let metrics = String::from_utf8(http_body(self.http.address(), "/metrics")?)?;
        let series = |name| format!("zkfc_active_namenodes{{nameservice=\"{name}\"}} 1\n");
        Ok(ALL.into_iter().filter(|name| metrics.contains(&series(*name))).collect())
    }

    fn check_exports(&self, expected: &[&str]) -> Result<()> {
        let exported = self.scrape()?;
        ensure!(exported == expected, "{} exports {exported:?}", self.nameservice);
        Ok(())
    }

    fn await_exports(&self, expected: &[&str], also_scraped: &[&Self]) -> Result<()> {
        wait_until(&format!("the series of {expected:?}"), WAIT_TIMEOUT, || {
            also_scraped.iter().try_for_each(|peer| peer.scrape().map(drop))?;
            self.check_exports(expected).map(Some)
        })
    }

    /// Checks that every scrape has all nameservices, while a client reads the pages of a peer.
    fn check_keeps_all(&self, peer: &Self, pages: &[&str]) -> Result<()> {
        let begun = Instant::now();
        while begun.elapsed() < SETTLING_TIME {
            pages.iter().try_for_each(|page| http_body(peer.http.address(), page).map(drop))?;
            self.check_exports(&ALL)?;
            sleep(REQUEST_INTERVAL);
        }
        Ok(())
    }
}
