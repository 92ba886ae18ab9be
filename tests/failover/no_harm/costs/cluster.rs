//! A nameservice of real servers, in a federation whose other nameservices have real controllers
//! and fake NameNodes. Twenty real NameNodes would overload a small machine.

use std::fs;
use std::net::SocketAddrV4;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use system_tests::cluster::{NAMENODES, QUORUM, UserHosts};
use system_tests::hadoop::FailoverControllerKind::{self, Java, Rust};
use system_tests::hadoop::{JournalNodeKind, Site, http_body};
use system_tests::process::{Daemon, wait_until};
use test_support::namenode::FakeNameNode;
use tokio::runtime::Runtime;

use crate::no_harm::fixture::WAIT_TIMEOUT;

pub(super) const CONTROLLER_HTTP_PORT: u16 = 8029;
pub(super) const JOURNALNODE_HTTP_PORT: u16 = 8480;

pub(super) const HTTP_OFF: &str = "-Ddfs.ha.zkfc.rs.http-address=off";

const MEASURED: &str = "nsd1907";

/// A nameservice of another cluster. Its znodes are elsewhere, and its controllers are not scraped.
const REMOTE: &str = "ns4remote";
const REMOTE_NUMBER: u16 = 10;
const REMOTE_ZNODE: &str = "-Dha.zookeeper.parent-znode=/remote";

/// The host of all other nameservices.
const NEIGHBOUR_HOST: &str = "client";

/// Firewall rules without a target, which only count.
const COUNTING_RULES: [&str; 3] = [
    "OUTPUT 1 -p tcp --dport 2181 --syn",
    "OUTPUT 2 -p tcp --dport 2181",
    "INPUT 1 -p tcp --sport 2181",
];

pub(super) struct MeasuredCluster {
    pub(super) kind: FailoverControllerKind,
    pub(super) nameservices: Vec<String>,
    neighbours: Vec<Neighbour>,
    runtime: Runtime,
    pub(super) hosts: UserHosts,
}

/// A NameNode of another nameservice, with its controller.
struct Neighbour {
    place: Placement,
    is_scraped: bool,
    controller: Daemon,
    namenode: FakeNameNode,
}

/// The IDs of a NameNode, and the first of its four ports.
struct Placement {
    nameservice: String,
    id: &'static str,
    port: u16,
}

impl Placement {
    fn pair(nameservice: &str, number: u16) -> [Self; 2] {
        let place = |id, port| Self { nameservice: nameservice.to_owned(), id, port };
        [place("nn1", 9000 + number * 10), place("nn2", 9005 + number * 10)]
    }

    fn controller_http_port(&self) -> u16 {
        self.port + 3
    }

    fn configure(&self, site: &mut Site) {
        let Self { nameservice, id, port } = self;
        let key = |name| format!("dfs.{name}.{nameservice}.{id}");
        site.set(format!("dfs.ha.namenodes.{nameservice}"), "nn1,nn2")
            .set(key("namenode.rpc-address"), format!("{NEIGHBOUR_HOST}:{port}"))
            .set(key("namenode.http-address"), format!("{NEIGHBOUR_HOST}:{}", port + 1))
            .set(key("ha.zkfc.port"), port + 2);
    }

    fn spawn_controller(
        &self,
        hosts: &UserHosts,
        kind: FailoverControllerKind,
        args: &[&str],
    ) -> Result<Daemon> {
        let host = hosts.lab.host(NEIGHBOUR_HOST)?;
        let mut command = kind.command(&host.launcher(), hosts.conf())?;
        command
            .arg(format!("-Ddfs.nameservice.id={}", self.nameservice))
            .arg(format!("-Ddfs.ha.namenode.id={}", self.id))
            .arg(format!("-Ddfs.ha.zkfc.rs.http-address=0.0.0.0:{}", self.controller_http_port()))
            // The fake NameNodes run in the test's process, which must not be fenced.
            .args([
                "-Ddfs.ha.zkfc.rs.self-fencing=false",
                "-Ddfs.ha.fencing.methods=shell(/bin/true)",
            ])
            .args(args);
        let name = format!("zkfc-{}-{}", self.nameservice, self.id);
        Daemon::spawn(&name, command, &host.log(&name))
    }
}

impl MeasuredCluster {
    /// Starts `size` nameservices, and waits until the daemons are idle.
    pub(super) fn start(root: &Path, kind: FailoverControllerKind, size: u16) -> Result<Self> {
        let mut nameservices: Vec<_> = (1..size).map(|number| format!("ns{number}")).collect();
        let pairs =
            nameservices.iter().zip(1..).map(|(name, number)| Placement::pair(name, number));
        let places: Vec<_> = pairs.flatten().collect();
        nameservices.push(MEASURED.to_owned());
        let mut site = Site::with_self_fencing();
        site.extend(&federation_site(&nameservices, &places));
        let journalnodes = if kind == Java { JournalNodeKind::Java } else { JournalNodeKind::Rust };
        let builder = UserHosts::builder(root).with_default_ticks();
        let mut hosts = builder.journalnodes([journalnodes; 3]).set_all(&site).build()?;
        // By default, Hadoop's daemons cache their metrics for 10 s.
        fs::write(hosts.conf().join("hadoop-metrics2.properties"), "*.period=1\n")?;
        start_measured(&mut hosts, kind)?;
        let runtime = Runtime::new()?;
        let mut cluster = Self { kind, nameservices, neighbours: Vec::new(), runtime, hosts };
        cluster.write_segment()?;
        places.into_iter().try_for_each(|place| cluster.start_neighbour(place, &[]))?;
        for host in NAMENODES {
            for rule in COUNTING_RULES {
                cluster.run(host, &format!("iptables -w -I {rule}"))?;
            }
        }
        cluster.await_idle()?;
        Ok(cluster)
    }

    /// Writes a finalized segment of about a megabyte.
    fn write_segment(&self) -> Result<()> {
        let client = self.hosts.client();
        let path = format!("/{}", "d".repeat(250)).repeat(30);
        for number in 0..10 {
            client.mkdirs(&format!("hdfs://{MEASURED}"), &format!("/{number}{path}"))?;
        }
        client.dfsadmin(&["-rollEdits"]).map(drop)
    }

    pub(super) fn start_remote_nameservice(&mut self) -> Result<()> {
        let places = Placement::pair(REMOTE, REMOTE_NUMBER);
        places.into_iter().try_for_each(|place| self.start_neighbour(place, &[REMOTE_ZNODE]))
    }

    fn start_neighbour(&mut self, place: Placement, args: &[&str]) -> Result<()> {
        let address = self.address(NEIGHBOUR_HOST, place.port)?;
        let runtime = &self.runtime;
        let listen = || Ok(runtime.block_on(FakeNameNode::standby_at(address.into())));
        let namenode = self.hosts.lab.host(NEIGHBOUR_HOST)?.inside(listen)?;
        if place.id == "nn1" {
            place
                .spawn_controller(&self.hosts, Rust, &[args, &["-formatZK"]].concat())?
                .await_success(WAIT_TIMEOUT)?;
        }
        self.start_controller(place, namenode, self.kind, args)
    }

    /// Starts the controller of a neighbour, and waits until it has joined the election.
    fn start_controller(
        &mut self,
        place: Placement,
        namenode: FakeNameNode,
        kind: FailoverControllerKind,
        args: &[&str],
    ) -> Result<()> {
        let transitions = namenode.roles().len();
        let mut controller = place.spawn_controller(&self.hosts, kind, args)?;
        controller.await_ready("in the election", WAIT_TIMEOUT, || {
            Ok((namenode.roles().len() > transitions).then_some(()))
        })?;
        let is_scraped = kind == Rust && place.nameservice != REMOTE && !args.contains(&HTTP_OFF);
        self.neighbours.push(Neighbour { place, is_scraped, controller, namenode });
        Ok(())
    }

    fn await_idle(&self) -> Result<()> {
        if self.kind == Java {
            return self.hosts.await_logged("nn02", "to standby state");
        }
        for host in NAMENODES {
            self.hosts.await_logged(host, "fencing test")?;
        }
        let series = format!("journalnode_scrub_segments_total{{journal=\"{MEASURED}\"}} ");
        QUORUM.into_iter().try_for_each(|host| {
            wait_until("the scrub of the segment", WAIT_TIMEOUT, || {
                let metrics = self.get(host, JOURNALNODE_HTTP_PORT, "/metrics")?;
                let count = metrics.lines().find_map(|line| line.strip_prefix(&series));
                Ok((count.context("no scrub metric")? != "0").then_some(()))
            })
        })
    }

    /// Kills the controllers and the NameNodes of another nameservice.
    pub(super) fn kill_nameservice(&mut self, name: &str) {
        self.neighbours.retain(|neighbour| neighbour.place.nameservice != name);
    }

    /// Replaces both controllers of another nameservice.
    pub(super) fn replace_controllers(
        &mut self,
        name: &str,
        kind: FailoverControllerKind,
        args: &[&str],
    ) -> Result<()> {
        let pair: Vec<_> =
            self.neighbours.extract_if(.., |one| one.place.nameservice == name).collect();
        for Neighbour { place, controller, namenode, .. } in pair {
            controller.kill()?;
            self.start_controller(place, namenode, kind, args)?;
        }
        Ok(())
    }

    /// Returns the metrics of all daemons of this cluster that serve them.
    pub(super) fn scrape_all(&self) -> Result<String> {
        let neighbours = self.neighbours.iter().filter(|one| one.is_scraped);
        let targets = neighbours
            .map(|one| (NEIGHBOUR_HOST, one.place.controller_http_port()))
            .chain(NAMENODES.map(|host| (host, CONTROLLER_HTTP_PORT)))
            .chain(QUORUM.map(|host| (host, JOURNALNODE_HTTP_PORT)));
        targets.map(|(host, port)| self.get(host, port, "/metrics")).collect()
    }

    pub(super) fn get(&self, host: &str, port: u16, path: &str) -> Result<String> {
        let address = self.address(host, port)?;
        Ok(String::from_utf8(self.hosts.lab.host(host)?.inside(|| http_body(address, path))?)?)
    }

    pub(super) fn address(&self, host: &str, port: u16) -> Result<SocketAddrV4> {
        Ok(SocketAddrV4::new(self.hosts.lab.host(host)?.address().parse()?, port))
    }

    /// Runs a shell command on a host, and returns its output.
    pub(super) fn run(&self, host: &str, line: &str) -> Result<String> {
        let output =
            self.hosts.lab.host(host)?.launcher().command("sh").args(["-c", line]).output()?;
        ensure!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8(output.stdout)?)
    }
}

/// Unlike [`UserHosts::bring_up`], names the nameservice and does not log in with SSH.
fn start_measured(hosts: &mut UserHosts, kind: FailoverControllerKind) -> Result<()> {
    hosts.start_journalnodes()?;
    hosts.controller_command("nn01", Rust, &["-formatZK"])?;
    hosts.namenode_command("nn01", &["-format"])?;
    let from = hosts.lab.host("nn01")?.var_hadoop().join("dfs");
    let to = hosts.lab.host("nn02")?.var_hadoop();
    ensure!(Command::new("cp").arg("-a").args([from, to]).status()?.success(), "cp failed");
    NAMENODES.into_iter().try_for_each(|host| hosts.start_namenode(host))?;
    for (host, id, state) in [("nn01", "nn1", "active"), ("nn02", "nn2", "standby")] {
        hosts.start_controller(host, kind)?;
        wait_until(&format!("{id} to be {state}"), WAIT_TIMEOUT, || {
            let printed = hosts.client().haadmin(&["-ns", MEASURED, "-getServiceState", id])?;
            Ok(printed.contains(state).then_some(()))
        })?;
    }
    Ok(())
}

fn federation_site(nameservices: &[String], places: &[Placement]) -> Site {
    let mut site = Site::new();
    site.set("dfs.nameservices", nameservices.join(","))
        .set("dfs.ha.zkfc.rs.http-address", format!("0.0.0.0:{CONTROLLER_HTTP_PORT}"))
        // The standby's calls and downloads must not count as load from the daemons.
        .set("dfs.ha.tail-edits.period", 3600);
    for name in nameservices {
        let uri = format!("qjournal://node1:8485;node2:8485;node3:8485/{name}");
        site.set(format!("dfs.namenode.shared.edits.dir.{name}"), uri);
    }
    places.iter().for_each(|place| place.configure(&mut site));
    if !places.is_empty() {
        site.set("dfs.nameservices", format!("{},{REMOTE}", nameservices.join(",")));
        Placement::pair(REMOTE, REMOTE_NUMBER).iter().for_each(|place| place.configure(&mut site));
    }
    site
}
