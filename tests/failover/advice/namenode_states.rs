//! The states of a NameNode that `status` explains, with Hadoop's default periods. Each scenario
//! runs the commands that `status` prints.

use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use system_tests::cluster::{NAMENODES, QUORUM, UserProcess};
use system_tests::lab::PacketFilter;
use system_tests::process::{WorkDir, wait_until};

use super::console::{Console, OBSERVE, OBSERVER_SETTINGS, START, STOP, WAIT_TIMEOUT};

const STOP_NAMENODE: &str = "hdfs --daemon stop namenode";
const START_NAMENODE: &str = "hdfs --daemon start namenode";
const PAGES: &str = "curl -s localhost:8029/overview.json localhost:8029/metrics";

pub(super) fn check(
    name: &str,
    settings: &[(&str, &str)],
    steps: impl FnOnce(&mut Console) -> Result<()>,
) {
    WorkDir::run(&format!("failover.namenode_states.{name}"), |root| {
        let mut console = Console::create(root)?;
        console.set("dfs.namenode.plugins", "LargeClusterPlugin,TroublePlugin")?;
        settings.iter().try_for_each(|(key, value)| console.set(key, value))?;
        console.set_up(&QUORUM)?;
        await_no_problem(&console)?;
        steps(&mut console)
    });
}

/// Waits until the output of a command has all the texts, and returns that output.
pub(super) fn await_output(
    console: &Console,
    host: &str,
    command: &str,
    texts: &[&str],
) -> Result<String> {
    let mut last = String::new();
    let found = wait_until(&format!("{texts:?}"), WAIT_TIMEOUT, || {
        last = console.shell(host, &format!("{command} 2>&1 || true; sleep 0.3"))?;
        Ok(texts.iter().all(|text| last.contains(text)).then_some(()))
    });
    println!("{host}$ {command}\n{last}");
    found.map(|()| last)
}

pub(super) fn await_status(console: &Console, texts: &[&str]) -> Result<String> {
    await_output(console, "client", "zkfc-rs status", texts)
}

pub(super) fn await_no_problem(console: &Console) -> Result<()> {
    console.repeat("client", "zkfc-rs status | grep -q 'no problem found'")
}

/// Makes a plugin act once, and waits until it has done so.
pub(super) fn trigger(console: &Console, host: &str, file: &str, content: u64) -> Result<()> {
    console.shell(host, &format!("cd /var/hadoop; echo {content} >new; mv new {file}"))?;
    console.repeat(host, &format!("test ! -e /var/hadoop/{file}"))
}

/// Runs the commands of the steps that begin with these words, and returns their output.
pub(super) fn follow(console: &Console, beginning: &str) -> Result<String> {
    let status = console.status()?;
    let is_wanted =
        |step: &&Value| step["text"].as_str().is_some_and(|it| it.starts_with(beginning));
    let steps: Vec<_> =
        status["verdict"]["steps"].as_array().into_iter().flatten().filter(is_wanted).collect();
    ensure!(!steps.is_empty(), "no step begins with {beginning:?}: {}", status["verdict"]);
    let run = |step: &&Value| {
        let command = step["command"].as_str().context("the step has no command")?;
        // fsck fails if it finds a missing block.
        console.shell("client", &command.replace("corruptfileblocks", "corruptfileblocks || true"))
    };
    steps.iter().map(run).collect()
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_standby_that_cannot_replay_an_edit_is_cured_from_the_active() {
    check("bad_edit", &[], |console| {
        console.run("nn02", STOP_NAMENODE)?;
        trigger(console, "nn01", "edits-to-log", 1_500_000)?;
        trigger(console, "nn01", "bad-edit", 0)?;
        console.write("nn01")?;
        console.hosts.start_namenode("nn02")?;
        let progress = ["Wait for nn2, which is replaying edits: ", "% done (", " left"];
        await_status(console, &progress)?;
        console.hosts.await_namenode_end("nn02", "Encountered exception on operation")?;
        ensure!(
            await_status(console, &["If it is not running, start it"])?.contains("nn2 refuses")
        );
        console.hosts.start_namenode("nn02")?;
        console.hosts.await_namenode_end("nn02", "Encountered exception on operation")?;

        let found = "2 starts of nn2 have ended while it was replaying edits, near transaction ";
        await_status(console, &[found, "1. Do not stop or restart nn1", "OutOfMemoryError"])?;
        await_output(console, "nn02", "zkfc-rs bootstrap", &[found])?;
        await_output(console, "nn01", PAGES, &["namenode=\"nn2\"} 2", found])?;
        follow(console, "Only if an edit cannot be replayed")?;
        console.dfsadmin("nn01", "-safemode leave")?;
        follow(console, "After the previous step")?;
        console.run("nn02", "cd /var/hadoop/dfs/name; mv current current.saved")?;
        console.run("nn02", "hdfs namenode -bootstrapStandby -force")?;
        ensure!(!await_status(console, &["start it"])?.contains("Do not stop"));
        console.run("nn02", START_NAMENODE)?;
        console.fail_over("nn1", "nn2")?;
        console.write("nn02")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn missing_blocks_and_the_safe_mode_that_follows_are_explained() {
    check("missing_blocks", &[], |console| {
        (0..3).try_for_each(|_| console.write("nn01"))?;
        console.hosts.kill_datanodes()?;
        console.run(
            "node1",
            "find /var/hadoop/dfs/data -name 'blk_*' ! -name '*.meta' | head -4 | xargs rm",
        )?;
        console.hosts.start_datanode("node1")?;
        // The first report after a registration removes no replica.
        console.repeat("client", "hdfs dfsadmin -triggerBlockReport node1:9867; sleep 1; hdfs dfsadmin -report | grep -q 'Missing blocks: 4'")?;
        await_status(console, &["4 of 6 blocks are missing", "would stay in safe mode"])?;
        ensure!(follow(console, "No DataNode has")?.matches("/file").count() == 4);
        console.run("client", "zkfc-rs ok-to-stop nn02")?;

        console.run_on(&["nn02", "nn01"], STOP)?;
        console.run_on(&NAMENODES, START)?;
        let lacking = ["nn1", "nn2"]
            .map(|id| format!("{id} lacks 4 of 6 blocks, and has heard from 1 DataNode."));
        await_status(console, &[&lacking[0], &lacking[1]])?;
        let active = console.active()?.replace('0', "");
        ensure!(follow(console, &format!("{active} lacks"))?.contains("Live datanodes (1)"));
        follow(console, "Only if your cluster has no more than 1 DataNode")?;
        console.write(&console.active()?)?;
        await_status(console, &["4 of 7 blocks are missing"]).map(drop)
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_standby_that_makes_no_checkpoints_differs_from_one_that_cannot_upload_them() {
    check("checkpoints", &[], |console| {
        console.run_on(&["nn02", "nn01"], STOP)?;
        console
            .run_on(&NAMENODES, "touch -d '20 hours ago' /var/hadoop/dfs/name/current/fsimage*")?;
        console.run("nn01", START)?;
        console.hosts.await_state("nn1", "active")?;
        // From here on, the site files of the tool have the standby's mistake too.
        console.set("dfs.namenode.checkpoint.period", "999999999")?;
        console.run("nn02", START)?;
        let none =
            ["nn2 has created no checkpoint for", "dfs.namenode.checkpoint.period=999999999"];
        await_output(console, "nn02", "zkfc-rs status", &none)?;

        let mut filter = PacketFilter::default();
        let lab = &console.hosts.lab;
        filter.reject_packets(lab.host("nn02")?, lab.host("nn01")?, Some(50070))?;
        console.set("dfs.namenode.checkpoint.period", "5")?;
        console.run("nn02", &format!("{STOP_NAMENODE} && {START_NAMENODE}"))?;
        console.repeat("client", "hdfs dfsadmin -fs hdfs://nn01:8020 -rollEdits")?;
        await_status(console, &["nn2 saved a checkpoint", "has not uploaded it"])?;
        let log = console.hosts.lab.host("nn02")?.log("namenode");
        console
            .repeat("nn02", &format!("grep -q 'Exception in doCheckpoint' {}", log.display()))?;
        filter.remove()?;
        console.write("nn01")?;
        await_no_problem(console)
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn lasting_pressure_is_reported_and_only_the_command_names_users() {
    check("pressure", &[], |console| {
        console.run("nn02", "touch /var/hadoop/fill-heap")?;
        await_status(console, &["nn2 is short of heap.", "% full after garbage collection"])?;
        console.run("nn02", "rm /var/hadoop/fill-heap")?;

        console.run("nn01", "touch /var/hadoop/flood")?;
        await_status(
            console,
            &["calls are waiting in the RPC queue of nn1", "flooder  getfileinfo"],
        )?;
        let pages =
            await_output(console, "nn02", PAGES, &["kind=\"rpc-queue\"} 1", "calls are waiting"])?;
        ensure!(!pages.contains("flooder"), "{pages}");
        console.run("nn01", "rm /var/hadoop/flood")?;
        await_no_problem(console)?;
        ensure!(console.active()? == "nn01");
        Ok(())
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn hadoop_3_has_an_observer_that_stops_following() {
    WorkDir::run("failover.namenode_states.observer", |root| {
        let mut console = Console::create(root)?;
        OBSERVER_SETTINGS.iter().try_for_each(|(key, value)| console.set(key, value))?;
        console.set_up(&QUORUM)?;
        console.run("nn03", &format!("zkfc-rs bootstrap && {START}"))?;
        console.dfsadmin("nn03", "-safemode wait")?;
        console.run("client", OBSERVE)?;
        await_no_problem(&console)?;
        let mut filter = PacketFilter::default();
        for node in QUORUM {
            filter.drop_packets(
                console.hosts.lab.host("nn03")?,
                console.hosts.lab.host(node)?,
                None,
            )?;
        }
        let begun = Instant::now();
        console.run("client", "hdfs dfs -mkdir /one")?;
        await_status(&console, &["The observer nn3 has stopped following"])?;
        println!("reported after {:?}", begun.elapsed());
        filter.remove()?;
        await_no_problem(&console)
    });
}

/// The times are printed for docs/reference/performance.md.
#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn no_polled_attribute_needs_the_namespace_lock_or_grows_with_the_datanodes() {
    const ATTRIBUTES: [&str; 7] = [
        "java.lang:type=MemoryPool,name=*d%20Gen*::CollectionUsage",
        "java.lang:type=GarbageCollector,name=*::CollectionTime",
        "Hadoop:service=NameNode,name=RpcActivityForPort8020::CallQueueLength",
        "Hadoop:service=NameNode,name=NameNodeInfo::NumberOfMissingBlocks",
        "Hadoop:service=NameNode,name=NameNodeInfo::TotalBlocks",
        "Hadoop:service=NameNode,name=FSNamesystemState::TopUserOpCounts",
        "Hadoop:service=NameNode,name=NameNodeInfo::LiveNodes",
    ];
    check("cost", &[("dfs.namenode.plugins", "StallPlugin,TroublePlugin")], |console| {
        trigger(console, "nn01", "datanodes", 5000)?;
        let read = |attribute: &str| -> Result<(f64, usize)> {
            let curl = format!(
                "curl -sfm 20 -o /dev/null -w '%{{time_total}} %{{size_download}}\\n' 'nn01:50070/jmx?get={attribute}'"
            );
            let output = console.shell(
                "nn02",
                &format!("for n in $(seq 21); do {curl}; done | sort -n | sed -n 11p"),
            )?;
            let (seconds, bytes) = output.trim().split_once(' ').context(attribute.to_owned())?;
            Ok((seconds.parse()?, bytes.parse()?))
        };
        let (_, all_nodes) = read(ATTRIBUTES[6])?;
        ensure!(all_nodes > 1_000_000, "the DataNodes have not registered");
        ATTRIBUTES.iter().try_for_each(|it| read(it).map(|found| println!("{it}: {found:?}")))?;
        console.shell("nn01", "touch /var/hadoop/dfs/hold-lock")?;
        console.repeat("nn01", "grep -q held /var/hadoop/dfs/hold-lock")?;
        for attribute in &ATTRIBUTES[..6] {
            ensure!((1..10_000).contains(&read(attribute)?.1), "{attribute}");
        }
        console.run("nn01", "rm /var/hadoop/dfs/hold-lock")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn the_history_says_why_it_failed_over() {
    const HISTORY: &str = "zkfc-rs history";
    check("history", &[("ha.health-monitor.rpc-timeout.ms", "3000")], |console| {
        console.hosts.kill("nn01", UserProcess::Controller)?;
        let lost = "the controller of nn1 lost its ZooKeeper session or gave up the lock while nn1 was still active";
        await_output(console, "client", HISTORY, &[lost])?;

        console.run("nn01", STOP_NAMENODE)?;
        console.hosts.start_namenode_on_jvm("nn01", "-XX:+UsePerfData -Xmx6g")?;
        console.run("nn01", "systemctl start zkfc-rs")?;
        console.fail_over("nn2", "nn1")?;
        console.run("nn01", "touch /var/hadoop/collect-garbage")?;
        await_output(console, "client", HISTORY, &["nn1 failed while it was in a GC pause"])?;
        console.run("nn01", "rm /var/hadoop/collect-garbage")?;
        console.hosts.kill("nn01", UserProcess::NameNode)?;
        console.run("nn01", START_NAMENODE)?;
        await_no_problem(console)?;

        // The standby reads the bad edit in its transition at the latest, and aborts.
        trigger(console, "nn02", "bad-edit", 0)?;
        console.hosts.kill("nn02", UserProcess::NameNode)?;
        console.hosts.await_namenode_end("nn01", "Encountered exception on operation")?;
        await_output(console, "client", "zkfc-rs history | sed -n 1,4p", &["nn2   nn1  FAILED"])
            .map(drop)
    });
}
