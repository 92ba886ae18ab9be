//! The first start of `docs/examples`: their site files, host names and `namenode.sh`, with a host
//! for each container. `scripts/package/test-first-start` tries every order, with the images'
//! daemons.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rustix::process::{Signal, kill_process_group};
use system_tests::cluster::Cluster;
use system_tests::hadoop::{
    FailoverControllerKind, HdfsClient, NameNode, Release, http_body, install_hadoop, write_log4j,
    zookeeper,
};
use system_tests::lab::Lab;
use system_tests::process::{Daemon, Launcher, PortLease, WorkDir, built_binary, wait_until};

use crate::kinds::rust;

const WAIT_TIMEOUT: Duration = Duration::from_secs(120);
const NAMENODES: [&str; 2] = ["namenode-0", "namenode-1"];
const JOURNALNODES: [&str; 3] = ["journalnode-0", "journalnode-1", "journalnode-2"];
const FORMATTING: &str = "formatting a new namespace";

#[test]
fn bootstrap_resumes_after_kills_and_never_formats_over_data() {
    WorkDir::run("failover.first_start", |root| {
        let mut site = Containers::create(root)?;
        ["namenode-1", "zookeeper"].into_iter().try_for_each(|name| site.start(name))?;
        site.await_logged("namenode-1", "waiting for all JournalNodes")?;
        site.start("journalnodes")?;
        site.kill_at("namenode-1", &site.volume("journalnode-0")?.join("journal/ns1/current"))?;
        site.start("namenode-0")?;
        site.await_logged("namenode-0", "waiting for namenode-1 to format")?;
        site.start("namenode-1")?;
        site.kill_at("namenode-0", &site.volume("namenode-0")?.join("name/current/VERSION"))?;
        site.start("namenode-0")?;
        site.await_pair()?;
        ensure!(!site.logged("namenode-0")?.contains(FORMATTING), "both have formatted");
        let host = site.lab.host("zookeeper")?;
        let client = HdfsClient::start(&host.launcher(), &root.join("conf"), &host.log("client"))?;
        client.mkdirs("hdfs://ns1", "/kept")?;

        // The NameNode that formatted the cluster loses its volume, and ZooKeeper loses its data.
        site.running.retain(|name, _| name.starts_with("journalnode"));
        fs::remove_dir_all(site.volume("namenode-1")?.join("name"))?;
        fs::remove_dir_all(site.volume("zookeeper")?.join("data"))?;
        ["zookeeper", "namenode-1"].into_iter().try_for_each(|name| site.start(name))?;
        site.await_logged("namenode-1", "The cluster has already been formatted")?;
        site.start("namenode-0")?;
        // Only namenode-1 may create the znodes, once it has seen that namenode-0 is not hidden.
        site.await_logged("namenode-0", "a NameNode that does not respond may still be active")?;
        site.await_pair()?;
        ensure!(client.exists("hdfs://ns1", "/kept")?, "the namespace is another one");
        Ok(())
    });
}

#[test]
#[ignore = "takes minutes: scripts/package/test-first-start"]
fn every_order_leads_to_one_namespace() {
    // The NameNodes are interchangeable, so their relative order does not matter.
    for (zookeeper, journalnodes) in (0..3).flat_map(|one| (0..4).map(move |other| (one, other))) {
        let mut order = NAMENODES.to_vec();
        order.insert(zookeeper, "zookeeper");
        order.insert(journalnodes, "journalnodes");
        WorkDir::run(&format!("failover.first_start.{}", order.join(".")), |root| {
            let mut site = Containers::create(root)?;
            order.iter().try_for_each(|name| site.start(name))?;
            site.await_pair()?;
            let logs = site.logged(NAMENODES[0])? + &site.logged(NAMENODES[1])?;
            ensure!(logs.matches(FORMATTING).count() == 1, "not formatted exactly once");
            Ok(())
        });
    }
}

#[test]
#[ignore = "starts seven JVMs in turn: scripts/scenario failover failed_download -- --ignored"]
fn a_failed_download_during_an_upgrade_is_an_error_and_can_be_repeated() {
    WorkDir::run("failover.first_start.upgrade", |root| {
        let mut cluster = Cluster::builder(root).controllers(rust()).build()?;
        cluster.start_namenodes()?;
        cluster.namenodes.iter_mut().try_for_each(NameNode::kill)?;
        cluster.namenodes[0].start(&["-upgrade"])?;
        let standby = &cluster.namenodes[1];
        let closed_port = PortLease::take()?;
        fs::remove_dir_all(standby.name_dir())?;
        let hdfs = install_hadoop(root, &standby.conf_dir(), "")?;
        let bootstrap = |options: &[&str]| {
            let mut command =
                FailoverControllerKind::Rust.command(&Launcher::here(), &standby.conf_dir())?;
            command.args(["bootstrap", "--hdfs"]).arg(&hdfs).args(options);
            Daemon::spawn("bootstrap", command, &root.join("bootstrap.log"))?
                .await_exit(WAIT_TIMEOUT)
        };
        let no_download = format!("dfs.namenode.http-address.ns1.nn1={}", closed_port.address());
        let status = bootstrap(&["-D", &no_download])?;
        ensure!(standby.name_dir().join("previous.tmp").exists(), "the download did not begin");
        ensure!(status.code() == Some(2), "after a failed download: {status}");
        ensure!(bootstrap(&[])?.success(), "the second run failed");
        cluster.namenodes[1].start(&[])
    });
}

struct Containers {
    root: PathBuf,
    running: BTreeMap<String, Daemon>,
    lab: Lab,
}

impl Containers {
    fn create(root: &Path) -> Result<Self> {
        let lab = Lab::create(root, &[&NAMENODES[..], &JOURNALNODES, &["zookeeper"]].concat())?;
        for name in NAMENODES.into_iter().chain(JOURNALNODES) {
            lab.name_together(&format!("{name}.{}", &name[..name.len() - 2]), &[name])?;
        }
        let conf = root.join("conf");
        let bin = root.join("bin");
        [&conf, &bin].into_iter().try_for_each(fs::create_dir)?;
        for file in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/examples/conf"))? {
            let file = file?;
            let text = fs::read_to_string(file.path())?;
            fs::write(
                conf.join(file.file_name()),
                text.replace("/etc/hadoop/conf", &conf.to_string_lossy()),
            )?;
        }
        Release::of_this_run()?.write(&conf)?;
        write_log4j(&conf)?;
        install_hadoop(&bin, &conf, "")?;
        for name in ["zkfc-rs", "journalnode"] {
            symlink(built_binary(name)?, bin.join(name))?;
        }
        Ok(Self { root: root.to_owned(), running: BTreeMap::new(), lab })
    }

    /// Starts a service and waits until it listens. Does not wait for a NameNode.
    fn start(&mut self, name: &str) -> Result<()> {
        let conf = self.root.join("conf");
        match name {
            "zookeeper" => {
                let settings =
                    "dataDir=/var/hadoop/data\nclientPort=2181\nadmin.enableServer=false\n";
                fs::write(self.volume(name)?.join("zoo.cfg"), settings)?;
                let host = self.lab.host(name)?;
                let mut command = zookeeper(&host.launcher(), &conf)?;
                command.arg("/var/hadoop/zoo.cfg");
                self.running
                    .insert(name.to_owned(), Daemon::spawn(name, command, &host.log("main"))?);
                self.await_port(name, 2181)
            }
            "journalnodes" => JOURNALNODES.into_iter().try_for_each(|name| {
                self.spawn(name, "main", &["journalnode"])?;
                self.await_port(name, 8485)
            }),
            _ => self.spawn(name, "main", &["bash", &conf.join("namenode.sh").to_string_lossy()]),
        }
    }

    fn spawn(&mut self, name: &str, container: &str, words: &[&str]) -> Result<()> {
        let host = self.lab.host(name)?;
        let mut command = host.launcher().command(words[0]);
        let path = format!("{}:{}", self.root.join("bin").display(), std::env::var("PATH")?);
        command.args(&words[1..]).env("PATH", path).env("NAMENODE", name).process_group(0);
        command.env("HADOOP_CONF_DIR", self.root.join("conf"));
        let daemon = Daemon::spawn(name, command, &host.log(container))?;
        self.running.insert(format!("{name}/{container}"), daemon);
        Ok(())
    }

    /// Kills a NameNode's container as soon as `file` appears. Polls fast, because the next files
    /// are written within milliseconds.
    fn kill_at(&mut self, name: &str, file: &Path) -> Result<()> {
        let daemon = self.running.remove(&format!("{name}/main"));
        let begun = Instant::now();
        while !file.exists() {
            ensure!(begun.elapsed() < WAIT_TIMEOUT, "no {}", file.display());
            std::thread::sleep(Duration::from_millis(2));
        }
        Ok(kill_process_group(daemon.context("not running")?.pid(), Signal::KILL)?)
    }

    /// Waits for an active and a standby NameNode. Restarts any controller that exits, as a
    /// container runtime would.
    fn await_pair(&mut self) -> Result<()> {
        wait_until("a primary and a replica", WAIT_TIMEOUT, || {
            let mut roles = Vec::new();
            for name in NAMENODES {
                let controller = self.running.get_mut(&format!("{name}/zkfc"));
                if controller.map(Daemon::exited).transpose()?.is_none_or(|end| end.is_some()) {
                    self.spawn(
                        name,
                        "zkfc",
                        &["zkfc-rs", "-D", &format!("dfs.ha.namenode.id={name}")],
                    )?;
                }
                let host = self.lab.host(name)?;
                let is_ok = |path: &&str| {
                    host.inside(|| http_body("127.0.0.1:8029".parse()?, path)).is_ok()
                };
                roles.extend(["/primary", "/replica", "/ready"].into_iter().filter(is_ok));
            }
            roles.sort_unstable();
            Ok((roles == ["/primary", "/ready", "/ready", "/replica"]).then_some(()))
        })
    }

    fn await_port(&self, name: &str, port: u16) -> Result<()> {
        let connect = || Ok(std::net::TcpStream::connect(("127.0.0.1", port)).map(drop).ok());
        wait_until(name, WAIT_TIMEOUT, || self.lab.host(name)?.inside(connect))
    }

    fn await_logged(&self, name: &str, text: &str) -> Result<()> {
        wait_until(text, WAIT_TIMEOUT, || Ok(self.logged(name)?.contains(text).then_some(())))
    }

    fn logged(&self, name: &str) -> Result<String> {
        Ok(fs::read_to_string(self.lab.host(name)?.log("main"))?)
    }

    fn volume(&self, name: &str) -> Result<PathBuf> {
        Ok(self.lab.host(name)?.var_hadoop())
    }
}
