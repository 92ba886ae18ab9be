//! Follows the advice on real clusters. `ADVICE_SEED` selects other samples of the fault sequences.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use hadoop_health::model::Verdict;
use rand::SeedableRng;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha8Rng;
use system_tests::cluster::{JournalDisk, NAMENODES, QUORUM, UserProcess};
use system_tests::hadoop::java;
use system_tests::process::{WorkDir, run_to_end};

use super::console::{Console, WAIT_TIMEOUT};
use super::faults::Fault::{self, *};
use super::faults::sequences;
use super::operator::{Action, Cluster, follow_advice};

/// The interval at which the operator reads the status.
const STATUS_INTERVAL: Duration = Duration::from_secs(5);

macro_rules! cases {
    ($($name:ident: $faults:expr,)*) => {$(
        #[test]
        #[ignore = "slow: see tests/release-steps.txt"]
        fn $name() {
            WorkDir::run(concat!("failover.advice.", stringify!($name)), |root| run(root, &$faults));
        }
    )*};
}

cases! {
    no_quorum_in_safe_mode: [SafeMode, Empty(0), Stale(1)],
    safe_mode_without_the_first_namenode: [SafeMode, NameNodeStopped(0), Pause],
    oldest_segment_missing: [NameNodeStopped(1), NameNodeStopped(0), Gap(0)],
    gap_next_to_an_empty_node: [Gap(1), Empty(0), NameNodeStopped(1)],
    full_survivor: [Empty(0), Empty(1), Full(2)],
    no_znodes_and_no_quorum: [Full(0), Full(1), NoZnodes],
    sample_0: sample(0),
    sample_1: sample(1),
    sample_2: sample(2),
    sample_3: sample(3),
}

fn sample(index: usize) -> Vec<Fault> {
    let seed = std::env::var("ADVICE_SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut all = sequences();
    all.shuffle(&mut ChaCha8Rng::seed_from_u64(seed));
    all.swap_remove(index)
}

struct BrokenCluster {
    console: Console,
    last_action: Instant,
    last_advice: String,
}

fn run(root: &Path, faults: &[Fault]) -> Result<()> {
    println!("{faults:?}");
    let mut console = Console::create(root)?;
    QUORUM.iter().try_for_each(|host| JournalDisk::of(console.hosts.lab.host(host)?).create())?;
    console.set_up(&QUORUM)?;
    for fault in faults {
        inject(&mut console, *fault)?;
        // The write may fail. If it is acknowledged, it must survive.
        let _ = console.active().and_then(|active| console.write(&active));
    }
    for fault in faults {
        if let Stale(node) = fault {
            console.run(QUORUM[*node], "systemctl start journalnode")?;
        }
    }
    let mut cluster =
        BrokenCluster { console, last_action: Instant::now(), last_advice: String::new() };
    cluster.wait()?;
    follow_advice(&mut cluster)?;
    cluster.console.survive_kill()
}

fn inject(console: &mut Console, fault: Fault) -> Result<()> {
    let hosts = &mut console.hosts;
    match fault {
        Stale(node) | Stopped(node) => hosts.kill(QUORUM[node], UserProcess::JournalNode),
        Empty(node) => console.empty_disk(QUORUM[node]),
        Full(node) => JournalDisk::fill(
            hosts.pid(QUORUM[node], UserProcess::JournalNode)?.context("stopped")?,
        ),
        Gap(position) => console.delete_segment(position),
        NameNodeStopped(index) => hosts.kill(NAMENODES[index], UserProcess::NameNode),
        NoZnodes => {
            let client = hosts.lab.host("client")?;
            let mut command =
                java(&client.launcher(), hosts.conf(), "org.apache.zookeeper.ZooKeeperMain")?;
            let delete = if console.site.release()?.hadoop.0 == 2 { "rmr" } else { "deleteall" };
            command.args(["-server", "node1:2181", delete, "/hadoop-ha"]);
            run_to_end("zkCli", command, &client.log("zkcli"), WAIT_TIMEOUT)
        }
        // An earlier fault may make these two impossible.
        SafeMode => {
            NAMENODES.iter().for_each(|host| drop(console.dfsadmin(host, "-safemode enter")));
            Ok(())
        }
        Pause => console.run("client", "zkfc-rs pause --reason test || true"),
    }
}

impl Cluster for BrokenCluster {
    fn status(&mut self) -> Result<Verdict> {
        let verdict: Verdict = serde_json::from_value(self.console.status()?["verdict"].take())?;
        let advice = verdict.to_string().replace(|c: char| c.is_ascii_digit(), "");
        if std::mem::replace(&mut self.last_advice, advice) != self.last_advice {
            println!("{verdict}");
        }
        Ok(verdict)
    }

    fn perform(&mut self, action: &Action) -> Result<()> {
        match action {
            Action::Run { host, command } => self.console.run_as_printed(host, command)?,
            Action::RemoveJournal { .. } => bail!("no journal is foreign"),
            Action::FreeUpSpace { host } => drop(self.console.in_edits_dir(host, "rm -f ballast")?),
            Action::RecoverMajority => self.console.recover_majority()?,
            Action::FillGap { first, last } => self.console.fill_gap(*first, *last)?,
        }
        self.last_action = Instant::now();
        Ok(())
    }

    fn wait(&mut self) -> Result<()> {
        ensure!(self.last_action.elapsed() < WAIT_TIMEOUT, "waiting does not help");
        std::thread::sleep(STATUS_INTERVAL);
        Ok(())
    }
}
