//! Reboots of the active NameNode's host while the quorum needs that host's JournalNode.

use anyhow::Context;
use system_tests::cluster::FrozenDisk;

use super::*;

#[test]
fn a_reboot_beside_a_full_disk_leaves_the_standby_running() {
    on_cluster("full_disk", |cluster| {
        let (active, standby) = cluster.recover()?;
        JournalDisk::fill(cluster.0.pid(THIRD_HOST, JournalNode)?.context("not running")?)?;
        cluster.shut_down(active)?;
        ensure!(cluster.count_logged(standby, REQUESTED)? == 0, "a failover has started");
        cluster.ensure_survival(standby)?;
        cluster.0.await_logged(standby, "the disk is full")?;
        cluster.boot(active, standby)
    });
}

#[test]
fn a_takeover_does_not_count_a_journalnode_that_delays_its_shutdown() {
    on_cluster("slow_shutdown", |cluster| {
        let (active, standby) = cluster.recover()?;
        cluster.0.kill(THIRD_HOST, JournalNode)?;
        cluster.0.signal(active, JournalNode, Signal::TERM)?;
        cluster.0.end(active, Controller)?;
        // The session expires while the JournalNode waits for the NameNode to stop.
        cluster.await_exit(active, JournalNode)?;
        cluster.0.end(active, NameNode)?;
        cluster.ensure_survival(standby)?;
        cluster.boot(active, standby)
    });
}

#[test]
fn a_takeover_does_not_count_a_blank_journalnode() {
    on_cluster("blank_node", |cluster| {
        let (active, standby) = cluster.recover()?;
        cluster.0.kill(THIRD_HOST, JournalNode)?;
        let host = cluster.0.lab.host(THIRD_HOST)?;
        fs::remove_file(host.var_hadoop().join(JournalDisk::IMAGE))?;
        JournalDisk::of(host).create()?;
        cluster.0.start(THIRD_HOST, JournalNode)?;
        cluster.0.await_listening(THIRD_HOST)?;
        cluster.reboot_slowly(active, standby, "the node does not have the journal")
    });
}

/// Two JournalNodes start before their disks are mounted.
#[test]
fn the_standby_is_not_promoted_beside_two_journalnodes_without_the_journal() {
    on_cluster("two_blank_nodes", |cluster| {
        let (active, standby) = cluster.recover()?;
        let swap_journal = |cluster: &mut Cluster, host: &str, from: &str, to: &str| {
            cluster.0.kill(host, JournalNode)?;
            let files = cluster.0.lab.host(host)?.var_hadoop();
            fs::rename(files.join(from), files.join(to))?;
            cluster.0.start(host, JournalNode)?;
            cluster.0.await_listening(host)
        };
        cluster.0.signal(active, NameNode, Signal::STOP)?;
        for host in NAMENODE_HOSTS {
            swap_journal(cluster, host, "journal", "unmounted")?;
        }
        cluster.0.kill(active, NameNode)?;
        cluster.await_refusal(standby, "the node does not have the journal")?;
        cluster.ensure_survival(standby)?;
        for (tool, text) in [("status", "HDFS cannot write"), ("doctor", "1 of 3")] {
            let output = cluster.0.tool_output(standby, "zkfc-rs", &[tool])?;
            println!("{output}");
            ensure!(output.contains(text), "{output}");
        }
        swap_journal(cluster, active, "unmounted", "journal")?;
        cluster.0.await_state(&id(standby), "active")?;
        cluster.write(standby)
    });
}

#[test]
fn a_takeover_does_not_count_a_journalnode_with_a_hung_disk() {
    on_cluster("hung_disk", |cluster| {
        let (active, standby) = cluster.recover()?;
        let pid = cluster.0.pid(THIRD_HOST, JournalNode)?.context("not running")?;
        let _frozen = FrozenDisk::freeze(&JournalDisk::seen_by(pid))?;
        cluster.reboot_slowly(active, standby, "has not completed a test write")
    });
}

#[test]
fn the_lock_stays_if_the_namenode_exits_during_a_survey_beside_a_silent_node() {
    on_cluster("exit_during_survey", |cluster| {
        let (active, standby) = cluster.recover()?;
        let znodes = cluster.0.look_at_znodes()?;
        let session = znodes.lock_session()?;
        cluster.0.signal(THIRD_HOST, JournalNode, Signal::STOP)?;
        cluster.0.signal(active, Controller, Signal::TERM)?;
        cluster.0.await_logged(active, "failing over to another node before stopping")?;
        cluster.0.kill(active, NameNode)?;
        cluster.await_exit(active, Controller)?;
        ensure!(znodes.lock_session()? == session, "the lock was released");
        cluster.0.end(active, JournalNode)?;
        cluster.ensure_survival(standby)?;
        cluster.boot(active, standby)
    });
}

impl Cluster {
    fn await_exit(
        &mut self,
        host: &str,
        process: system_tests::cluster::UserProcess,
    ) -> Result<()> {
        wait_until("a process to exit", WAIT_TIMEOUT, || {
            Ok((!self.0.is_running(host, process)?).then_some(()))
        })
    }

    /// Reboots a host whose NameNode exits only after the lock has expired. The standby's controller
    /// must log `reason` instead of taking over.
    fn reboot_slowly(&mut self, active: &str, standby: &str, reason: &str) -> Result<()> {
        self.0.signal(active, JournalNode, Signal::TERM)?;
        self.0.end(active, Controller)?;
        self.await_exit(active, JournalNode)?;
        self.0.kill(active, NameNode)?;
        self.await_refusal(standby, reason)?;
        self.ensure_survival(standby)?;
        self.boot(active, standby)
    }

    /// Waits until the standby's controller has logged `reason`, or its NameNode has aborted.
    fn await_refusal(&mut self, standby: &str, reason: &str) -> Result<()> {
        wait_until("the decision about the takeover", WAIT_TIMEOUT, || {
            let has_aborted = !self.0.is_running(standby, NameNode)?;
            Ok((has_aborted || self.count_logged(standby, reason)? > 0).then_some(()))
        })
    }

    /// Checks that the standby's controller waits for the JournalNodes, and its NameNode survives.
    fn ensure_survival(&mut self, standby: &str) -> Result<()> {
        let begun = Instant::now();
        while begun.elapsed() < ABORT_PERIOD {
            // A write makes an active NameNode notice that it has lost the quorum.
            drop(self.write(standby));
            ensure!(self.0.is_running(standby, NameNode)?, "no NameNode is left");
            sleep(SECOND);
        }
        self.0.await_state(&id(standby), "standby")
    }

    /// Starts the JournalNode of the rebooted host, which is all that the standby is waiting for.
    fn boot(&mut self, host: &str, standby: &str) -> Result<()> {
        self.0.start(host, JournalNode)?;
        self.0.await_state(&id(standby), "active")?;
        self.write(standby)
    }
}
