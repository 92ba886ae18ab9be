//! The procedures that change the NameNodes, their controllers or ZooKeeper.

use anyhow::Result;
use system_tests::cluster::{NAMENODES, QUORUM};
use system_tests::hadoop::{FailoverControllerKind, JournalNodeKind};
use system_tests::process::WorkDir;

use super::console::{Console, RESTART, SHARED_EDITS, START, STOP, with_small_write};
use super::proof::{check_procedure, check_setup};

const NAMENODE_IDS: &str = "dfs.ha.namenodes.nsd1907";

fn locate(console: &mut Console, id: &str, host: &str) -> Result<()> {
    console.set(&format!("dfs.namenode.rpc-address.{id}"), &format!("{host}:8020"))?;
    console.set(&format!("dfs.namenode.http-address.{id}"), &format!("{host}:50070"))
}

fn reload(console: &mut Console, controllers: &[&str]) -> Result<()> {
    console.run_on(controllers, "systemctl reload zkfc-rs")?;
    console.run_on(&QUORUM, "systemctl reload journalnode")
}

fn bootstrap(console: &mut Console, host: &str) -> Result<()> {
    console.run(host, &format!("zkfc-rs bootstrap && {START}"))
}

fn restart_datanode(console: &mut Console) -> Result<()> {
    console.hosts.kill_datanodes()?;
    console.hosts.start_datanode("node1")
}

fn add_third_namenode(console: &mut Console) -> Result<()> {
    locate(console, "nsd1907.nn3", "nn03")?;
    console.set(NAMENODE_IDS, "nn1,nn2,nn3")?;
    reload(console, &NAMENODES)?;
    bootstrap(console, "nn03")?;
    restart_datanode(console)?;
    console.run("nn02", RESTART)?;
    console.fail_over("nn1", "nn2")?;
    console.run("nn01", RESTART)
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn set_up_a_new_cluster() {
    check_procedure("new_cluster", |console| console.run_on(&NAMENODES, "zkfc-rs check-fence"));
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn reload_and_fail_over_during_a_pause() {
    check_procedure("maintenance", |console| {
        console.run("client", "zkfc-rs pause --reason upgrade")?;
        console.await_prediction("'s host", "doubtful")?;
        reload(console, &NAMENODES)?;
        console.fail_over("nn1", "nn2")?;
        console.run("client", "zkfc-rs resume")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn replace_a_host() {
    check_procedure("replace_host", |console| {
        console.fail_over("nn1", "nn2")?;
        console.run("nn01", &format!("{STOP} && rm -r /var/hadoop/dfs"))?;
        bootstrap(console, "nn01")?;
        console.run_on(&NAMENODES, "zkfc-rs check-fence")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn move_a_namenode_to_another_name() {
    check_procedure("rename_host", |console| {
        console.run("nn02", STOP)?;
        locate(console, "nsd1907.nn2", "nn03")?;
        reload(console, &["nn01"])?;
        bootstrap(console, "nn03")?;
        restart_datanode(console)?;
        console.fail_over("nn1", "nn2")?;
        console.run("nn01", RESTART)
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn hadoop_3_adds_a_namenode_and_removes_another() {
    check_procedure("third_namenode", |console| {
        add_third_namenode(console)?;
        console.run("nn01", STOP)?;
        console.set(NAMENODE_IDS, "nn2,nn3")?;
        reload(console, &["nn02", "nn03"])?;
        restart_datanode(console)?;
        console.run("nn03", RESTART)?;
        console.fail_over("nn2", "nn3")?;
        console.run("nn02", RESTART)
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn hadoop_3_adds_an_observer() {
    check_setup("observer", |console| {
        console.set("dfs.ha.tail-edits.in-progress", "true")?;
        console.set("dfs.namenode.state.context.enabled", "true")?;
        console.set_up(&QUORUM)?;
        add_third_namenode(console)?;
        console.repeat("client", "zkfc-rs status")?;
        console.run("client", "echo Y | hdfs haadmin -transitionToObserver --forcemanual nn3")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn add_a_nameservice() {
    check_procedure("nameservice", |console| {
        locate(console, "second.nn3", "nn03")?;
        locate(console, "second.nn4", "nn04")?;
        console.set("dfs.ha.namenodes.second", "nn3,nn4")?;
        console.set(
            &format!("{SHARED_EDITS}.second"),
            "qjournal://node1:8485;node2:8485;node3:8485/second",
        )?;
        console.set("dfs.nameservices", "nsd1907,second")?;
        reload(console, &NAMENODES)?;
        ["nn03", "nn04"].iter().try_for_each(|host| bootstrap(console, host))?;
        console.run("client", "hdfs dfsadmin -refreshNamenodes node1:9867")?;
        console.survive_kill()?;
        (console.nameservice, console.written) = ("second", Vec::new());
        console.ensure_all_files()
    });
}

/// Starts a ZooKeeper server with the configuration of node1, after these `sed` commands.
fn start_zookeeper(console: &mut Console, host: &str, id: usize, changes: &str) -> Result<()> {
    console.run("node1", &format!("sed '{changes}' /var/hadoop/zoo.cfg >$COPIES/zoo.cfg"))?;
    console.run(
        host,
        &format!(
            "cd /var/hadoop; cp $COPIES/zoo.cfg .; mkdir -p zookeeper; echo {id} >zookeeper/myid"
        ),
    )?;
    console.run(host, "systemctl stop zookeeper && systemctl start zookeeper")
}

fn await_zookeeper(console: &Console, host: &str) -> Result<()> {
    console.repeat("client", &format!("echo srvr | nc {host} 2181 | grep Mode"))
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn replace_a_zookeeper_server() {
    check_procedure("zookeeper_server", |console| {
        console.run("node3", "systemctl stop zookeeper")?;
        for (host, id) in [("node4", 3), ("node1", 1), ("node2", 2), ("nn01", 4)] {
            start_zookeeper(console, host, id, "s/node3/node4/")?;
            await_zookeeper(console, "node1")?;
        }
        console.set("ha.zookeeper.quorum", "node1:2181,node2:2181,node4:2181")?;
        console.run_on(&NAMENODES, "systemctl reload zkfc-rs")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn move_to_another_ensemble() {
    check_procedure("ensemble", |console| {
        for (host, id) in [("node4", 1), ("node5", 2), ("nn04", 3)] {
            start_zookeeper(
                console,
                host,
                id,
                "s/node1/node4/; s/node2/node5/; s/node3/nn04/; /observer/d",
            )?;
        }
        await_zookeeper(console, "nn04")?;
        console.run("nn02", "systemctl stop zkfc-rs")?;
        console.set("ha.zookeeper.quorum", "node4:2181,node5:2181,nn04:2181")?;
        console.run("nn01", "zkfc-rs -formatZK && systemctl reload zkfc-rs")?;
        console.run("nn02", "systemctl start zkfc-rs")?;
        console.run_on(&QUORUM, "systemctl stop zookeeper")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn protect_the_znodes() {
    check_procedure("acl", |console| {
        console.run("client", "echo digest:hdfs:secret >$COPIES/auth")?;
        console.set("ha.zookeeper.auth", &format!("@{}/copies/auth", console.root.display()))?;
        console.set("ha.zookeeper.acl", "digest:hdfs:Rqc/eU/YLg4bkzNvY5214ox3UMs=:rwcda")?;
        console.run_on(&["nn02", "nn01"], "systemctl stop zkfc-rs")?;
        console.repeat("nn01", "zkfc-rs -formatZK -force")?;
        console.run_on(&NAMENODES, "systemctl start zkfc-rs")
    });
}

/// Replaces all daemons as in docs/swap.md, while nn1 is active.
fn swap(
    console: &mut Console,
    journalnode: JournalNodeKind,
    controller: FailoverControllerKind,
) -> Result<()> {
    let check = with_small_write("journalnode ok-to-stop");
    for host in QUORUM {
        console.run(host, &format!("{check} && systemctl stop journalnode"))?;
        console.hosts.start_journalnode_of(journalnode, host)?;
        console.hosts.await_journalnode(host)?;
        if journalnode == JournalNodeKind::Java {
            console.run(host, &format!("{check} && hdfs dfsadmin -rollEdits"))?;
        }
        console.repeat("client", "journalnode status")?;
    }
    for host in ["nn02", "nn01"] {
        console.run(host, "systemctl stop zkfc-rs")?;
        console.hosts.start_controller(host, controller)?;
        if host == "nn02" {
            console.repeat("client", "zkfc-rs status")?;
            console.fail_over("nn1", "nn2")?;
        }
    }
    Ok(())
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn migrate_by_hand() {
    check_setup("migrate", |console| {
        // The cluster starts with Hadoop's daemons.
        console.hosts.bring_up()?;
        console.hosts.start_datanode("node1")?;
        console.write("nn01")?;
        swap(console, JournalNodeKind::Rust, FailoverControllerKind::Rust)
    });
}

/// With only `sshfence`, Hadoop's ZKFC cannot fail over after a power cut.
#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn roll_back_by_hand() {
    WorkDir::run("failover.advice.rollback", |root| {
        let mut console = Console::create(root)?;
        console.set_up(&QUORUM)?;
        swap(&mut console, JournalNodeKind::Java, FailoverControllerKind::Java)?;
        console.repeat("client", "zkfc-rs status")?;
        let active = console.await_prediction("", "unknown")?;
        console.hosts.kill_namenode(&active)?;
        // On a busy machine, Hadoop's sshfence sometimes hangs. `status` must then give the remedy.
        if console.ensure_all_files().is_err() {
            console.run("client", "zkfc-rs status | grep 'nn01: .* stop zkfc'")?;
            console.run("nn01", "systemctl stop zkfc-rs")?;
            console.hosts.start_controller("nn01", FailoverControllerKind::Java)?;
            console.ensure_all_files()?;
        }
        console.run(&active, "hdfs --daemon start namenode")?;
        console.repeat("client", "zkfc-rs status")?;
        console.hosts.lab.power_off(&console.await_prediction("'s host", "doubtful")?)?;
        console.hosts.await_logged(&active, "Unable to fence service by any configured method")
    });
}
