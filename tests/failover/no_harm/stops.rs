//! SIGTERM to the active NameNode's controller. Load hides some of these races, so also run them on
//! an idle machine. `STOP_ROUNDS=10` repeats each race ten times.

mod sick_journalnode;

use std::fs;
use std::path::PathBuf;
use std::thread::sleep;
use std::time::{Duration, Instant, UNIX_EPOCH};

use anyhow::{Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::UserProcess::{Controller, JournalNode, NameNode};
use system_tests::cluster::{JournalDisk, UserHosts};
use system_tests::hadoop::Site;
use system_tests::process::{WorkDir, wait_until};

use super::fixture::WAIT_TIMEOUT;

const SECOND: Duration = Duration::from_secs(1);
const NAMENODE_HOSTS: [&str; 2] = ["nn01", "nn02"];
const THIRD_HOST: &str = "node3";
const REQUESTED: &str = "requested a graceful failover";
/// `TimeoutStopSec` of the controller's systemd unit.
const UNIT_STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// The time in which a lock expires, a standby is promoted, and its JournalNodes time out.
const ABORT_PERIOD: Duration = Duration::from_secs(25);

#[test]
fn a_reboot_fails_over_only_if_the_quorum_survives() {
    on_cluster("reboot", |cluster| {
        let mut failovers = 0;
        for _ in 0..rounds() {
            // Only warm JVMs are fast enough for the race.
            for _ in 0..4 {
                let (active, standby) = cluster.recover()?;
                cluster.0.client().fail_over(&id(active), &id(standby))?;
            }
            let (active, standby) = cluster.recover()?;
            cluster.0.kill(THIRD_HOST, JournalNode)?;
            let before = cluster.count_logged(standby, REQUESTED)?;
            cluster.shut_down(active)?;
            let begun = Instant::now();
            while begun.elapsed() < ABORT_PERIOD {
                // A write makes an active NameNode notice that it has lost the quorum.
                drop(cluster.write(standby));
                ensure!(cluster.0.is_running(standby, NameNode)?, "no NameNode is left");
                sleep(SECOND);
            }
            failovers += cluster.count_logged(standby, REQUESTED)? - before;
            println!("{standby} has survived the reboot of {active} beside a dead JournalNode");
        }
        // On a busy machine, the standby survives a failover too.
        ensure!(failovers == 0, "{failovers} reboots have started a failover");

        let (active, standby) = cluster.recover()?;
        cluster.0.kill(THIRD_HOST, JournalNode)?;
        cluster.0.client().fail_over(&id(active), &id(standby))?;

        let (active, standby) = cluster.recover()?;
        let before = cluster.count_logged(standby, "graceful failover completed")?;
        let begun = Instant::now();
        cluster.shut_down(active)?;
        cluster.0.await_state(&id(standby), "active")?;
        cluster.write(standby)?;
        println!("a healthy reboot: the next write succeeded after {:?}", begun.elapsed());
        wait_until("a graceful failover", WAIT_TIMEOUT, || {
            let count = cluster.count_logged(standby, "graceful failover completed")?;
            Ok((count > before).then_some(()))
        })
    });
}

#[test]
fn both_controllers_finish_a_slow_demotion_or_report_it() {
    on_cluster("slow_demotion", |cluster| {
        for _ in 0..rounds() {
            let (active, standby) = cluster.recover()?;
            let recorded = cluster.count_failovers_to(standby)?;
            let namespace_lock = cluster.stop_both_under_lock(active, standby)?;
            // A second signal changes nothing.
            cluster.0.signal(active, Controller, Signal::TERM)?;
            sleep(SECOND * 5);
            fs::remove_file(namespace_lock)?;
            cluster.await_exits(WAIT_TIMEOUT)?;
            cluster.0.await_state(&id(standby), "active")?;
            cluster.write(standby)?;
            ensure!(cluster.0.is_running(active, NameNode)?, "{active} was fenced");
            ensure!(cluster.count_failovers_to(standby)? > recorded, "the history is incomplete");
            println!("{standby} is active after a demotion of 6 s");
        }

        let (active, standby) = cluster.recover()?;
        let namespace_lock = cluster.stop_both_under_lock(active, standby)?;
        cluster.await_exits(UNIT_STOP_TIMEOUT)?;
        cluster.0.await_logged(active, "transition to standby is pending")?;
        cluster.0.await_logged(standby, "exiting during a failover to this node")?;
        fs::remove_file(namespace_lock)?;
        cluster.0.await_state(&id(active), "standby")?;
        // This is the advice in both messages.
        cluster.0.start(standby, Controller)?;
        cluster.0.await_state(&id(standby), "active")?;

        // Hadoop's stop script kills the controller after 5 s.
        let (active, standby) = cluster.recover()?;
        let namespace_lock = cluster.hold_namespace_lock(active)?;
        cluster.0.signal(active, Controller, Signal::TERM)?;
        sleep(SECOND * 5);
        cluster.0.kill(active, Controller)?;
        fs::remove_file(namespace_lock)?;
        cluster.0.await_state(&id(standby), "active")?;
        cluster.0.await_state(&id(active), "standby")?;

        // The NameNode hangs when its host shuts down, and systemd kills it after the controller.
        let (active, standby) = cluster.recover()?;
        cluster.0.signal(active, NameNode, Signal::STOP)?;
        cluster.0.signal(active, Controller, Signal::TERM)?;
        wait_until("the controller to exit", UNIT_STOP_TIMEOUT, || {
            Ok((!cluster.0.is_running(active, Controller)?).then_some(()))
        })?;
        cluster.0.kill(active, NameNode)?;
        cluster.0.await_state(&id(standby), "active")?;
        cluster.write(standby)
    });
}

fn rounds() -> u32 {
    std::env::var("STOP_ROUNDS").map_or(1, |text| text.parse().expect("STOP_ROUNDS is a number"))
}

/// Returns the ID of the NameNode on a host.
fn id(host: &str) -> String {
    host.replace('0', "")
}

/// A cluster with a JournalNode on each NameNode's host, and Hadoop's default timeouts.
struct Cluster(UserHosts);

fn on_cluster(name: &str, scenario: impl FnOnce(&mut Cluster) -> Result<()>) {
    WorkDir::run(&format!("failover.no_harm.stops.{name}"), |root| {
        let mut site = Site::with_self_fencing();
        let journal = "qjournal://nn01:8485;nn02:8485;node3:8485/nsd1907";
        site.set("dfs.namenode.shared.edits.dir", journal);
        site.set("dfs.namenode.plugins", "StallPlugin");
        let mut hosts = UserHosts::builder(root).with_default_ticks().set_all(&site).build()?;
        JournalDisk::of(hosts.lab.host(THIRD_HOST)?).create()?;
        for host in NAMENODE_HOSTS {
            hosts.start_journalnode(host)?;
            hosts.await_journalnode(host)?;
        }
        hosts.bring_up()?;
        hosts.start_datanode(THIRD_HOST)?;
        scenario(&mut Cluster(hosts))
    });
}

impl Cluster {
    /// Starts every process that is down, and returns the hosts of the active and the standby.
    fn recover(&mut self) -> Result<(&'static str, &'static str)> {
        let hosts = &mut self.0;
        let on_namenode_hosts = [JournalNode, NameNode, Controller]
            .into_iter()
            .flat_map(|process| NAMENODE_HOSTS.map(|host| (host, process)));
        for (host, process) in [(THIRD_HOST, JournalNode)].into_iter().chain(on_namenode_hosts) {
            if !hosts.is_running(host, process)? {
                hosts.start(host, process)?;
            }
        }
        let active = wait_until("an active NameNode with a lease", WAIT_TIMEOUT, || {
            let Some(active) = hosts.settled()? else { return Ok(None) };
            Ok(hosts.has_lease(active)?.then_some(active))
        })?;
        // The roll lets the writer include the JournalNodes that were down.
        hosts.client().dfsadmin(&["-rollEdits"])?;
        Ok((active, if active == "nn01" { "nn02" } else { "nn01" }))
    }

    /// Stops the services of a host in the order that the systemd units require.
    fn shut_down(&mut self, host: &str) -> Result<()> {
        self.0.signal(host, JournalNode, Signal::TERM)?;
        self.0.end(host, Controller)?;
        self.0.end(host, NameNode)?;
        wait_until("the JournalNode to exit", WAIT_TIMEOUT, || {
            Ok((!self.0.is_running(host, JournalNode)?).then_some(()))
        })
    }

    /// Makes a NameNode hold its namespace lock until the returned file is deleted.
    fn hold_namespace_lock(&self, host: &str) -> Result<PathBuf> {
        let trigger = self.0.lab.host(host)?.var_hadoop().join("dfs/hold-lock");
        fs::write(&trigger, "")?;
        wait_until("the namespace lock", WAIT_TIMEOUT, || {
            Ok((fs::read(&trigger)? == b"held").then_some(()))
        })?;
        Ok(trigger)
    }

    fn stop_both_under_lock(&mut self, active: &str, standby: &str) -> Result<PathBuf> {
        let namespace_lock = self.hold_namespace_lock(active)?;
        self.0.signal(active, Controller, Signal::TERM)?;
        sleep(SECOND);
        self.0.signal(standby, Controller, Signal::TERM)?;
        Ok(namespace_lock)
    }

    fn await_exits(&mut self, timeout: Duration) -> Result<()> {
        wait_until("both controllers to exit", timeout, || {
            let [first, second] = NAMENODE_HOSTS.map(|host| self.0.is_running(host, Controller));
            Ok((!first? && !second?).then_some(()))
        })
    }

    fn write(&self, host: &str) -> Result<()> {
        let path = format!("/{}", UNIX_EPOCH.elapsed()?.as_nanos());
        self.0.client().mkdirs(&format!("hdfs://{host}:8020"), &path)
    }

    fn count_failovers_to(&self, host: &str) -> Result<usize> {
        let history = self.0.tool_output("client", "zkfc-rs", &["history", "--limit", "100"])?;
        Ok(history.matches(&format!("Z by {host}")).count())
    }

    fn count_logged(&self, host: &str, text: &str) -> Result<usize> {
        Ok(fs::read_to_string(self.0.lab.host(host)?.log("zkfc"))?.matches(text).count())
    }
}
