use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;

use super::{Row, Take};
use crate::cluster::{Cluster, Load, NAMESERVICE};
use crate::hadoop::{FENCE_BY_COMMAND, FailoverControllerKind, JournalNodeKind, Release};
use crate::inspect::JournalDir;
use crate::process::wait_until;

const SESSION_TIMEOUT_MS: u32 = 10_000;

/// A NameNode does not respond to health checks while it transitions to active.
const HEALTH_TIMEOUT_MS: u32 = 15_000;

/// The cluster on which the steps run. It is under load as soon as it has a client.
#[derive(Debug)]
pub struct Trial {
    cluster: Cluster,
    journalnode: JournalNodeKind,
    /// The index of the active NameNode.
    active: usize,
    load: Option<Load>,
}

impl Trial {
    /// Creates a cluster of the given release under `root`, and starts only ZooKeeper. The
    /// controllers and JournalNodes are all of the given kind.
    pub fn new(root: &Path, release: Release, kind: FailoverControllerKind) -> Result<Self> {
        let journalnode = match kind {
            FailoverControllerKind::Java => JournalNodeKind::Java,
            FailoverControllerKind::Rust => JournalNodeKind::Rust,
        };
        let cluster = Cluster::builder(root)
            .controllers([kind; 2])
            .release(release)
            .journalnodes([journalnode; 3])
            .set("ha.zookeeper.session-timeout.ms", SESSION_TIMEOUT_MS)
            .set("ha.health-monitor.rpc-timeout.ms", HEALTH_TIMEOUT_MS)
            .build()?;
        Ok(Self { cluster, journalnode, active: 0, load: None })
    }

    /// Runs `hdfs namenode -format`, which formats the journal too.
    fn format(&mut self) -> Result<()> {
        self.cluster.namenodes[0].run(&["-format", "-force", "-nonInteractive"])
    }

    /// Runs `-formatZK`, even if the lock of an exited Hadoop ZKFC still exists.
    fn format_zookeeper(&mut self) -> Result<()> {
        self.cluster.format_zookeeper(&["-force", "-force"])
    }

    /// Starts nn1 and its controller, then nn2 from a copy of nn1's fsimage, and then the client
    /// load.
    fn bootstrap(&mut self, load: &str) -> Result<()> {
        let cluster = &mut self.cluster;
        cluster.namenodes[0].spawn(&[])?;
        cluster.start_client()?;
        cluster.namenodes[0].await_serving()?;
        cluster.controllers[0].start()?;
        cluster.await_active(0)?;
        cluster.namenodes[1].run(&["-bootstrapStandby", "-force", "-nonInteractive"])?;
        cluster.recover(1)?;
        cluster.await_state(1, "standby")?;
        cluster.start_witness();
        self.active = 0;
        self.load = Some(self.cluster.start_and_await_load(load)?);
        Ok(())
    }

    /// Waits until the other NameNode is active, restarts the processes that have exited, and waits
    /// until the former active NameNode is standby and the clients continue.
    fn await_taken_over(&mut self) -> Result<()> {
        let before = self.active;
        self.active = 1 - before;
        self.cluster.await_active(self.active)?;
        self.cluster.recover(before)?;
        self.cluster.await_state(before, "standby")?;
        self.await_writes()
    }

    /// Runs `hdfs haadmin -failover` to the other NameNode.
    fn fail_over(&mut self) -> Result<()> {
        let [from, to] =
            [self.active, 1 - self.active].map(|index| self.cluster.namenodes[index].id());
        self.cluster.client()?.fail_over(from, to)?;
        self.await_taken_over()
    }

    /// Waits until more client operations have been acknowledged.
    fn await_writes(&self) -> Result<()> {
        self.load()?.await_more(50)
    }

    /// Fails unless every acknowledged operation is present, the journals are identical, and there
    /// were never two active NameNodes.
    fn conclude(&mut self) -> Result<()> {
        let load = self.load.take().context("there is no load")?;
        self.cluster.conclude(&load, self.active)
    }

    fn load(&self) -> Result<&Load> {
        self.load.as_ref().context("there is no load")
    }
}

/// Timeout for a NameNode to exit after `sshfence` has killed it.
const FENCED_TIMEOUT: Duration = Duration::from_secs(10);

/// The steps for a cluster, each with its name.
const STEPS: [(&str, Take<Trial>); 15] = [
    ("format", format),
    ("formatZK", |trial| trial.format_zookeeper()),
    ("shared edits", initialize_shared_edits),
    ("bootstrap", |trial| trial.bootstrap("first")),
    ("writes", |trial| trial.await_writes()),
    ("kill NameNode", kill_namenode),
    ("freeze NameNode", freeze_namenode),
    ("haadmin", |trial| trial.fail_over()),
    ("kill controller", kill_controller),
    ("kill JournalNode", kill_journalnode),
    ("beside Java's", mix),
    ("archive", |trial| trial.cluster.archive().map(drop)),
    ("nothing lost", |trial| trial.conclude()),
    ("format again", format_again),
    ("hand over", hand_over),
];

/// Runs all steps on a cluster of the given release under `root`.
pub fn try_release(root: &Path, release: Release, kind: FailoverControllerKind) -> Result<Row> {
    let name = format!("Hadoop {}, ZooKeeper {}", release.hadoop, release.zookeeper);
    Ok(Row::of(name, &mut Trial::new(root, release, kind)?, &STEPS))
}

fn format(trial: &mut Trial) -> Result<()> {
    trial.cluster.start_journalnodes()?;
    trial.format()
}

/// Initializes the shared edits over the journal that `-format` has made.
fn initialize_shared_edits(trial: &mut Trial) -> Result<()> {
    empty_javas_journals(trial)?;
    trial.cluster.namenodes[0].run(&["-initializeSharedEdits", "-force", "-nonInteractive"])
}

fn kill_namenode(trial: &mut Trial) -> Result<()> {
    trial.cluster.namenodes[trial.active].kill()?;
    trial.await_taken_over()
}

/// Suspends the active NameNode. It cannot be asked to step down, so `sshfence` must kill it.
fn freeze_namenode(trial: &mut Trial) -> Result<()> {
    let frozen = trial.active;
    trial.cluster.namenodes[frozen].signal(Signal::STOP)?;
    trial.cluster.await_active(1 - frozen)?;
    trial.cluster.namenodes[frozen].daemon()?.await_exit(FENCED_TIMEOUT)?;
    trial.await_taken_over()
}

fn kill_controller(trial: &mut Trial) -> Result<()> {
    trial.cluster.controllers[trial.active].kill()?;
    trial.await_taken_over()
}

fn kill_journalnode(trial: &mut Trial) -> Result<()> {
    trial.cluster.journalnodes[0].kill()?;
    trial.await_writes()?;
    rejoin(trial)
}

/// Starts the first JournalNode, and makes it rejoin the quorum with the next segment.
fn rejoin(trial: &mut Trial) -> Result<()> {
    trial.cluster.journalnodes[0].start()?;
    trial.await_writes()?;
    trial.cluster.roll_at(trial.active)?;
    JournalDir::await_in_sync(&trial.cluster.journal_dirs())?;
    trial.await_writes()
}

/// Replaces one JournalNode and one controller with Hadoop's daemons. Each controller then takes
/// over from the other.
fn mix(trial: &mut Trial) -> Result<()> {
    become_kind(trial, JournalNodeKind::Java)?;
    let standby = 1 - trial.active;
    let mut site = trial.cluster.site().clone();
    site.set("dfs.ha.fencing.methods", FENCE_BY_COMMAND);
    let controller = &mut trial.cluster.controllers[standby];
    controller.terminate()?;
    controller.become_kind(FailoverControllerKind::Java);
    controller.configure(&site)?;
    controller.start()?;
    trial.fail_over()?;
    kill_namenode(trial)?;
    kill_namenode(trial)
}

/// Hands the directory of the first JournalNode over to another implementation.
fn become_kind(trial: &mut Trial, kind: JournalNodeKind) -> Result<()> {
    let journalnode = &mut trial.cluster.journalnodes[0];
    journalnode.terminate()?;
    journalnode.become_kind(kind);
    rejoin(trial)
}

/// Stops everything but the JournalNodes, and formats both over the existing data.
fn format_again(trial: &mut Trial) -> Result<()> {
    for index in [0, 1] {
        trial.cluster.controllers[index].terminate()?;
        trial.cluster.namenodes[index].terminate()?;
    }
    empty_javas_journals(trial)?;
    trial.format()?;
    trial.format_zookeeper()?;
    trial.bootstrap("second")
}

/// Removes the journals of Hadoop's JournalNodes. Hadoop 2.10 cannot reformat an existing journal,
/// even with `-force`.
fn empty_javas_journals(trial: &mut Trial) -> Result<()> {
    let journalnodes = trial.cluster.journalnodes.iter_mut();
    for journalnode in journalnodes.filter(|node| node.kind() == JournalNodeKind::Java) {
        journalnode.terminate()?;
        fs::remove_dir_all(journalnode.journal_dir(NAMESERVICE).root())?;
        journalnode.start()?;
    }
    Ok(())
}

/// Hands a journal that Hadoop's JournalNode formatted to `journalnode`, and back.
fn hand_over(trial: &mut Trial) -> Result<()> {
    become_kind(trial, trial.journalnode)?;
    trial.fail_over()?;
    become_kind(trial, JournalNodeKind::Java)?;
    trial.fail_over()?;
    trial.conclude()
}

/// The timeout for creating the rollback fsimage.
const PREPARED_TIMEOUT: Duration = Duration::from_secs(120);

/// The steps of a rolling upgrade of the NameNodes, each with its name.
const UPGRADE_STEPS: [(&str, Take<Upgrade>); 7] = [
    ("bring up", Upgrade::bring_up),
    ("prepare", Upgrade::prepare),
    ("up", |upgrade| upgrade.restart_on(upgrade.to)),
    ("down", |upgrade| upgrade.restart_on(upgrade.from)),
    ("up again", |upgrade| upgrade.restart_on(upgrade.to)),
    ("finalize", Upgrade::finalize),
    ("nothing lost", |upgrade| upgrade.trial.conclude()),
];

/// A cluster, and the two releases between which its NameNodes are upgraded and downgraded.
struct Upgrade {
    trial: Trial,
    from: Release,
    to: Release,
}

/// Upgrades, downgrades and upgrades the NameNodes of a cluster under `root`, then finalizes the
/// upgrade.
pub fn try_upgrade(
    root: &Path,
    from: Release,
    to: Release,
    kind: FailoverControllerKind,
) -> Result<Row> {
    let name = format!("NameNodes {} to {}", from.hadoop, to.hadoop);
    let trial = Trial::new(root, from, kind)?;
    Ok(Row::of(name, &mut Upgrade { trial, from, to }, &UPGRADE_STEPS))
}

impl Upgrade {
    fn bring_up(&mut self) -> Result<()> {
        self.trial.cluster.start_journalnodes()?;
        self.trial.format()?;
        self.trial.format_zookeeper()?;
        self.trial.bootstrap("upgrade")
    }

    fn prepare(&mut self) -> Result<()> {
        let client = self.trial.cluster.client()?;
        client.dfsadmin(&["-rollingUpgrade", "prepare"])?;
        wait_until("the image for a rollback", PREPARED_TIMEOUT, || {
            let output = client.dfsadmin(&["-rollingUpgrade", "query"])?;
            Ok(output.contains("Proceed with rolling upgrade").then_some(()))
        })
    }

    /// Restarts the standby NameNode first, and then the other NameNode, which is standby by then.
    fn restart_on(&mut self, release: Release) -> Result<()> {
        let site = self.trial.cluster.site().clone().with_release(release).clone();
        for _ in [0, 1] {
            let standby = 1 - self.trial.active;
            let namenode = &mut self.trial.cluster.namenodes[standby];
            namenode.terminate()?;
            namenode.configure(&site)?;
            namenode.start(&["-rollingUpgrade", "started"])?;
            self.trial.cluster.await_state(standby, "standby")?;
            self.trial.fail_over()?;
        }
        Ok(())
    }

    fn finalize(&mut self) -> Result<()> {
        let output = self.trial.cluster.client()?.dfsadmin(&["-rollingUpgrade", "finalize"])?;
        ensure!(output.contains("finalized"), "dfsadmin said {output}");
        self.trial.fail_over()
    }
}
