//! The active NameNode is lost in a replica of a user's hosts and site files. It is either killed,
//! or partitioned so that it can be neither reached nor fenced.

use std::fs;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use hadoop_health::overview::Overview;
use hadoop_peers::state::SyncState;
use system_tests::cluster::{JOURNALS, Load, NAMENODES, QUORUM, Restart, UserHosts, UserProcess};
use system_tests::hadoop::FailoverControllerKind::{Java, Rust};
use system_tests::hadoop::{JournalNodeKind, Site, http_body};
use system_tests::inspect::JournalDir;
use system_tests::process::{WorkDir, wait_until};
use system_tests::ssh::KeyKind;

use crate::kinds;

const NAMESERVICE: &str = "hdfs://nsd1907";
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
/// The controller logs this when it kills a superseded NameNode.
const KILLED: &str = "killing the NameNode: the JournalNodes have promised";

/// Uses Hadoop's JournalNodes, because `zkfc-rs` must be able to check their quorum too.
// FC-042, FC-103, FC-111
#[test]
fn lost_host_fails_over_on_confirmation_or_return() {
    WorkDir::run("failover.lost_host", |root| {
        let mut site = impatient();
        // A single DNS name resolves to all three JournalNodes, for NameNodes and controllers
        // alike.
        site.set("dfs.namenode.shared.edits.dir", format!("qjournal://{JOURNALS}:8485/nsd1907"))
            .set("dfs.namenode.edits.qjournals.resolution-enabled", true);
        let mut hosts = UserHosts::builder(root)
            .journalnodes([JournalNodeKind::Java; 3])
            .set_all(&site)
            .build()?;
        hosts.format()?;
        hosts.start_namenodes(&["-D", "ipc.client.rpc-timeout.ms=0"])?;
        let load = Load::start(hosts.client(), "hole", NAMESERVICE, &root.join("hole.acked"))?;
        load.await_more(50)?;
        ensure_javas_journalnodes_are_seen(&hosts).context("overview")?;
        confirm_fenced_unblocks_the_failover(&mut hosts, &load).context("vouched")?;
        await_standby(&mut hosts, "nn01", "nn1")?;
        a_lost_host_blocks_the_failover_until_it_is_back(&mut hosts).context("back")?;
        await_standby(&mut hosts, "nn02", "nn2")?;
        a_dns_outage_causes_no_split_brain(&mut hosts).context("names")?;
        conclude(&hosts, &load, "nn02")
    });
}

/// sshfence is the only fencing method, and it cannot reach the host. See
/// `failover/src/self_fencing`.
#[test]
fn a_partitioned_namenode_is_suspended_by_its_controller() {
    WorkDir::run("failover.self_fencing", |root| {
        let mut site = Site::with_self_fencing();
        let mut hosts = UserHosts::builder(root)
            .journalnodes([JournalNodeKind::Java; 3])
            .set_all(site.extend(&impatient()))
            .build()?;
        hosts.format()?;
        hosts.start_namenodes(&["-D", "ipc.client.rpc-timeout.ms=0"])?;
        let load = Load::start(hosts.client(), "cut", NAMESERVICE, &root.join("cut.acked"))?;
        load.await_more(50)?;
        hosts.await_logged("nn01", "self-fencing is enabled")?;
        // The controller enforces its lease first, and publishes the record afterwards.
        let znodes = hosts.look_at_znodes()?;
        wait_until("the lease record", WAIT_TIMEOUT, || {
            Ok(znodes.has_lease_record()?.then_some(()))
        })?;

        // Clients can still reach nn01.
        let others = ["node1", "node2", "node3", "nn02"];
        for other in others {
            hosts.lab.lose("nn01", other)?;
            hosts.lab.lose(other, "nn01")?;
        }
        hosts.await_logged("nn02", "using self-fencing")?;
        hosts.await_state("nn2", "active")?;
        let read = hosts.client().dfs(&["-fs", "hdfs://nn01:8020", "-ls", "/"]);
        ensure!(read.is_err(), "nn1 answers beside an active nn2: {read:?}");
        load.await_more(30)?;
        ["nn01"].iter().chain(&others).try_for_each(|host| hosts.lab.deliver(host))?;
        hosts.await_logged("nn01", KILLED)?;
        await_standby(&mut hosts, "nn01", "nn1")?;

        // No standby can take over, so the suspended NameNode is resumed and stays active.
        await_lease_after_the_kill(&hosts)?;
        NAMENODES.into_iter().try_for_each(|host| hosts.lab.cut(host))?;
        hosts.await_logged("nn02", "the NameNode is suspended: neither ZooKeeper nor")?;
        hosts.lab.heal("nn02")?;
        hosts.await_logged("nn02", "resumed the NameNode after")?;
        hosts.lab.heal("nn01")?;
        conclude(&hosts, &load, "nn02")
    });
}

/// Waits until nn2 has a stable lease. nn2 only has a lease while nn1 is in the election, and nn1
/// joins the election briefly before it is killed.
fn await_lease_after_the_kill(hosts: &UserHosts) -> Result<()> {
    let log = hosts.lab.host("nn01")?.log("zkfc");
    wait_until("nn1 to rejoin the election, and nn2 to have a lease", WAIT_TIMEOUT, || {
        let log = fs::read_to_string(&log)?;
        let has_rejoined = log.rfind("the NameNode is now standby") > log.rfind(KILLED);
        Ok((has_rejoined && hosts.has_lease("nn02")?).then_some(()))
    })
}

/// Hadoop's JournalNodes lack the status report of `journalnode`. The overview must get by with
/// their web pages and RPC.
fn ensure_javas_journalnodes_are_seen(hosts: &UserHosts) -> Result<()> {
    hosts.client().dfsadmin(&["-fs", "hdfs://nn01:8020", "-rollEdits"])?;
    let page = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 8029);
    // A node may still be busy with the roll at the first poll.
    wait_until("three nodes of Java's in step", WAIT_TIMEOUT, || {
        let overview = hosts.lab.host("nn02")?.inside(|| http_body(page, "/overview.json"))?;
        let overview: Overview = serde_json::from_slice(&overview)?;
        let journal = &overview.nameservices[0].journal;
        let in_step = journal.nodes.iter().filter(|node| {
            let has_last = node.last_txid.is_some_and(|last| last > 0);
            node.java == Some(true) && node.state == Some(Ok(SyncState::InSync)) && has_last
        });
        ensure!(in_step.count() == 3, "{journal:#?}");
        Ok(Some(()))
    })
}

fn confirm_fenced_unblocks_the_failover(hosts: &mut UserHosts, load: &Load) -> Result<()> {
    cut_until_stuck(hosts, "nn01", "nn02", "nn2")?;
    hosts.tool("nn02", &["confirm-fenced", "nn1", "--yes", "--reason", "cut"])?;
    hosts.await_state("nn2", "active")?;
    hosts.await_logged("nn02", " failed attempt")?;
    wait_until("the confirmation in the history", WAIT_TIMEOUT, || {
        let history = hosts.tool_output("nn02", "zkfc-rs", &["history"])?;
        let is_confirmed =
            |line: &str| line.contains("confirmed manually by ") && line.ends_with("(cut)");
        Ok(history.lines().any(is_confirmed).then_some(()))
    })?;
    hosts.await_logged("nn02", "failover from nsd1907/nn1 to nsd1907/nn2 done")?;
    load.await_more(30)?;
    hosts.lab.heal("nn01")?;
    // The old active either learns that it was replaced, or aborts because its edits are rejected.
    wait_until("nn1 not to be active", WAIT_TIMEOUT, || {
        let output = hosts.client().haadmin(&["-getServiceState", "nn1"]);
        Ok((!output.is_ok_and(|state| state.contains("active"))).then_some(()))
    })
}

fn a_lost_host_blocks_the_failover_until_it_is_back(hosts: &mut UserHosts) -> Result<()> {
    cut_until_stuck(hosts, "nn02", "nn01", "nn1")?;
    // Otherwise this controller could win the lock again, and rightly keep its NameNode active.
    hosts.kill_controller("nn02")?;
    hosts.lab.heal("nn02")?;
    hosts.await_state("nn1", "active")
}

/// The fencing method always reports success, so the old active must be asked to step down, however
/// long the DNS lookup takes.
fn a_dns_outage_causes_no_split_brain(hosts: &mut UserHosts) -> Result<()> {
    let file = hosts.conf().join("hdfs-site.xml");
    let text = fs::read_to_string(&file)?;
    fs::write(&file, text.replace("<value>sshfence<", "<value>shell(/bin/true)<"))?;
    hosts.lab.host("nn02")?.ask_dead_name_server()?;
    let log = hosts.lab.host("nn02")?.log("zkfc");
    fs::rename(&log, log.with_extension("before.log"))?;
    hosts.start("nn02", UserProcess::Controller)?;
    hosts.await_logged("nn02", "another node holds the lock")?;
    hosts.kill_controller("nn01")?;
    hosts.await_state("nn2", "active")?;
    let state = hosts.client().haadmin(&["-getServiceState", "nn1"])?;
    ensure!(state.contains("standby"), "nn1 is {state}, and nn2 active");
    hosts.await_logged("nn02", "check the DNS servers")
}

/// Partitions the active's host, and waits until the controller of the standby `id` needs an
/// operator. That controller is restarted first, so that it has a fresh log.
fn cut_until_stuck(hosts: &mut UserHosts, lost: &str, other: &str, id: &str) -> Result<()> {
    let log = hosts.lab.host(other)?.log("zkfc");
    fs::rename(&log, log.with_extension("before.log"))?;
    hosts.restart(other, UserProcess::Controller)?;
    hosts.lab.cut(lost)?;
    hosts.await_logged(other, "FAILOVER STUCK for")?;
    let state = hosts.client().haadmin(&["-getServiceState", id])?;
    ensure!(state.contains("standby"), "{state} beside a NameNode that may be active");
    Ok(())
}

/// Waits until a NameNode is standby. Restarts the NameNode if it has exited.
fn await_standby(hosts: &mut UserHosts, name: &str, id: &str) -> Result<()> {
    wait_until(&format!("{id} to be standby"), WAIT_TIMEOUT, || {
        if !hosts.is_running(name, UserProcess::NameNode)? {
            hosts.start_namenode(name)?;
        }
        let state = hosts.client().haadmin(&["-getServiceState", id])?;
        Ok(state.contains("standby").then_some(()))
    })
}

/// Returns properties that shorten the timeouts of the user's site files.
fn impatient() -> Site {
    let mut impatient = Site::new();
    impatient
        .set("ha.zookeeper.session-timeout.ms", 4000)
        .set("ha.failover-controller.graceful-fence.rpc-timeout.ms", 2000)
        .set("dfs.ha.fencing.ssh.connect-timeout", 2000)
        .set("ipc.client.connect.timeout", 2000)
        // A client also has a call in flight to the lost host.
        .set("ipc.client.rpc-timeout.ms", 5000)
        .set("ipc.client.connect.max.retries.on.timeouts", 1)
        .set("dfs.client.failover.sleep.max.millis", 1000);
    impatient
}

/// Checks that nothing was lost. `active` is the host of the active NameNode.
fn conclude(hosts: &UserHosts, load: &Load, active: &str) -> Result<()> {
    load.await_more(50)?;
    load.stop()?;
    load.ensure_all_there(NAMESERVICE)?;
    hosts.client().dfsadmin(&["-fs", &format!("hdfs://{active}:8020"), "-rollEdits"])?;
    ensure!(JournalDir::ensure_equal(&hosts.journal_dirs()?)? > 0, "nothing was finalized");
    Ok(())
}

#[test]
fn the_standby_takes_over_and_nothing_acknowledged_is_lost() {
    WorkDir::run("failover.user_recipe", user_recipe);
}

/// Follows a user's exact procedure with that user's hosts and site files: format ZooKeeper, start
/// the JournalNodes, format nn01, copy its directory to nn02, initialize the shared edits, start
/// everything, and kill the active with -9. The hosts have only the system calls of the user's
/// kernel.
// FC-045, FC-048, FC-104
fn user_recipe(root: &Path) -> Result<()> {
    let kinds = kinds::rust();
    // Hadoop's ZKFC cannot fence with either default key type of ssh-keygen, and accepts only one
    // spelling of `-formatZK`.
    let (key, format) = match kinds[0] {
        Java => (KeyKind::EcdsaPem, "-formatZK"),
        Rust => (KeyKind::RsaOpenSsh, "-formatZk"),
    };
    let mut hosts = UserHosts::builder(root).ssh_key(key).controllers(kinds).build()?;
    for name in QUORUM.into_iter().chain(NAMENODES) {
        hosts.lab.host(name)?.use_old_kernel()?;
    }
    hosts.controller_command("nn01", kinds[0], &[format])?;
    hosts.start_journalnodes()?;
    hosts.namenode_command("nn01", &["-format"])?;
    hosts.carry_over("nn01", "nn02")?;
    // Formatting nn01 has formatted the journal; since Hadoop 3.3 doing it again takes -force.
    hosts.namenode_command("nn01", &["-initializeSharedEdits", "-force"])?;
    hosts.start_namenodes(&[])?;
    let load = Load::start(hosts.client(), "user", NAMESERVICE, &root.join("user.acked"))?;
    load.await_more(100)?;
    hosts.kill_namenode("nn01")?;
    hosts.await_state("nn2", "active")?;
    load.await_more(100)?;
    hosts.start_namenode("nn01")?;
    hosts.await_state("nn1", "standby")?;
    reload_and_restart_journalnode(&mut hosts)?;
    if kinds[1] == Rust {
        // A reload turns self-fencing on, which must work with this kernel's timers.
        hosts.reconfigure(&Site::with_self_fencing())?;
        for name in NAMENODES {
            ensure!(hosts.restart(name, UserProcess::Controller)? == Restart::Replaced);
        }
        wait_until("self-fencing on nn02", WAIT_TIMEOUT, || {
            Ok(hosts.has_lease("nn02")?.then_some(()))
        })?;
    }
    conclude(&hosts, &load, "nn02")
}

fn reload_and_restart_journalnode(hosts: &mut UserHosts) -> Result<()> {
    ensure!(hosts.restart("node1", UserProcess::JournalNode)? == Restart::Replaced);
    hosts.end("node1", UserProcess::JournalNode)?;
    hosts.start_journalnode("node1")?;
    wait_until("node1 to be in sync", WAIT_TIMEOUT, || Ok(hosts.is_ready("node1")?.then_some(())))
}
