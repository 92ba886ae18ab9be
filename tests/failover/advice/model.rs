//! Follows the advice for every sequence of faults. The advice comes from the production rules, and
//! the cluster is a model. `broken_hadoop` runs samples of the same sequences on real daemons.

use anyhow::{Context, Result, bail, ensure};
use hadoop_health::model::{
    ClusterInfo, Election, Lock, NameNodeInfo, Pause, Readiness, SafeMode, SelfFencing, Verdict,
};
use hadoop_health::overview::Overview;
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{
    Implementation, JournalInfo, JournalNodeDetails, JournalNodeInfo, PollError, PollErrorKind,
    Polled, SyncState,
};
use system_tests::cluster::{NAMENODES, QUORUM};

use super::faults::{Fault, sequences};
use super::operator::{Action, Cluster, follow_advice};

const HEALTHY: &str = include_str!("../../../proto/health/src/overview/testdata/all-well.json");
const MAX_WAITS: usize = 8;

/// Three finalized segments of ten transactions are followed by this transaction.
const LAST_TXID: u64 = 31;

#[derive(Clone, Copy, Debug, Default)]
struct JournalNode {
    is_stopped: bool,
    is_empty: bool,
    /// Whether `journalnode rejoin` was run since the node last started.
    may_rejoin: bool,
    is_full: bool,
    is_excluded: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum NameNode {
    Stopped,
    /// In the safe mode that ends when the DataNodes have reported their blocks.
    Starting,
    InManualSafeMode,
    Ready,
}

#[derive(Debug)]
struct Model {
    journalnodes: [JournalNode; 3],
    namenodes: [NameNode; 2],
    active: Option<usize>,
    breadcrumb: Option<usize>,
    is_segment_missing: [bool; 3],
    has_znodes: bool,
    is_paused: bool,
    is_busy: bool,
    waits: usize,
}

#[test]
fn the_advice_repairs_every_sequence_of_up_to_three_faults() {
    let all = sequences();
    let mut failures = Vec::new();
    for (faults, is_busy) in all.iter().flat_map(|faults| [(faults, false), (faults, true)]) {
        let mut model = Model::broken(faults, is_busy);
        if let Err(error) = follow_advice(&mut model).and_then(|()| model.ensure_healthy()) {
            failures.push(format!("{faults:?}, busy: {is_busy}: {error:#}\n"));
        }
    }
    println!("{}", failures.join("\n"));
    assert_eq!((failures.len(), all.len()), (0, 1239));
}

impl JournalNode {
    fn is_usable(&self) -> bool {
        !self.is_stopped && !self.is_empty && !self.is_full
    }
}

impl Model {
    fn broken(faults: &[Fault], is_busy: bool) -> Self {
        let mut model = Self {
            journalnodes: Default::default(),
            namenodes: [NameNode::Ready; 2],
            active: Some(0),
            breadcrumb: Some(0),
            is_segment_missing: [false; 3],
            has_znodes: true,
            is_paused: false,
            is_busy,
            waits: 0,
        };
        for fault in faults {
            model.inject(*fault);
            model.react();
        }
        for fault in faults {
            if let Fault::Stale(node) = fault {
                model.journalnodes[*node].is_stopped = false;
            }
        }
        model.react();
        model
    }

    fn inject(&mut self, fault: Fault) {
        let excluded = JournalNode { is_excluded: true, ..JournalNode::default() };
        match fault {
            Fault::Stale(node) | Fault::Stopped(node) => {
                self.journalnodes[node] = JournalNode { is_stopped: true, ..excluded }
            }
            Fault::Empty(node) => {
                self.journalnodes[node] = JournalNode { is_empty: true, ..excluded }
            }
            Fault::Full(node) => {
                self.journalnodes[node] = JournalNode { is_full: true, ..excluded }
            }
            Fault::Gap(segment) => self.is_segment_missing[segment] = true,
            Fault::NoZnodes => {
                (self.has_znodes, self.is_paused, self.breadcrumb) = (false, false, None)
            }
            Fault::NameNodeStopped(index) => self.stop(index),
            Fault::SafeMode => self.replace(NameNode::Ready, NameNode::InManualSafeMode),
            Fault::Pause => self.is_paused = self.has_znodes,
        }
    }

    fn replace(&mut self, old: NameNode, new: NameNode) {
        self.namenodes = self.namenodes.map(|state| if state == old { new } else { state });
    }

    fn stop(&mut self, index: usize) {
        self.namenodes[index] = NameNode::Stopped;
        self.active.take_if(|active| *active == index);
    }

    fn has_majority(&self, counts: impl Fn(&&JournalNode) -> bool) -> bool {
        self.journalnodes.iter().filter(counts).count() >= 2
    }

    fn writer(&self) -> Option<usize> {
        self.active.filter(|active| self.namenodes[*active] == NameNode::Ready)
    }

    /// Lets the active NameNode write, which aborts it without a quorum.
    fn write(&mut self) {
        if let Some(writer) = self.writer().filter(|_| !self.has_majority(|node| !node.is_excluded))
        {
            self.stop(writer);
        }
    }

    fn start_segment(&mut self) {
        self.journalnodes.iter_mut().for_each(|node| node.is_excluded = !node.is_usable());
    }

    /// Performs what clients and controllers do within seconds.
    fn react(&mut self) {
        if self.is_busy {
            self.write();
        }
        self.has_znodes |= self.active.is_some();
        let may_elect =
            self.has_znodes && !self.is_paused && self.has_majority(|node| !node.is_stopped);
        for index in 0..2 {
            if may_elect && self.active.is_none() && self.namenodes[index] != NameNode::Stopped {
                self.active = Some(index);
                self.start_segment();
                if !self.has_majority(|node| node.is_usable()) {
                    self.stop(index);
                }
            }
        }
        self.breadcrumb = self.active.or(self.breadcrumb);
    }

    fn run(&mut self, host: &str, command: &str) -> Result<()> {
        // The model's NameNodes do not report their release, so a step has the forms of both.
        match command.split(" || ").next().unwrap_or(command).trim_start_matches("{ ") {
            "systemctl start journalnode" => {
                self.journalnodes[position(&QUORUM, host)?].is_stopped = false
            }
            "journalnode rejoin" => {
                let node = &mut self.journalnodes[position(&QUORUM, host)?];
                ensure!(!node.is_stopped, "the command needs the running daemon");
                node.may_rejoin = true;
            }
            "hdfs --daemon stop namenode" => self.stop(position(&NAMENODES, host)?),
            // A NameNode exits if it cannot read all edits.
            "hdfs --daemon start namenode" if self.is_segment_missing.contains(&true) => {}
            "hdfs --daemon start namenode" => {
                self.namenodes[position(&NAMENODES, host)?] = NameNode::Starting
            }
            "zkfc-rs -formatZK" => self.has_znodes = true,
            "zkfc-rs resume" => self.is_paused = false,
            _ if command.ends_with("-safemode leave") => {
                let is_addressed =
                    |index: &usize| !command.contains("-fs") || command.contains(NAMENODES[*index]);
                for index in (0..2).filter(is_addressed) {
                    ensure!(
                        self.namenodes[index] != NameNode::Stopped,
                        "dfsadmin fails at a stopped NameNode"
                    );
                    ensure!(
                        self.namenodes[index] != NameNode::Starting,
                        "a NameNode left safe mode without its block reports"
                    );
                    self.namenodes[index] = NameNode::Ready;
                    let has_quorum = self.has_majority(|node| !node.is_excluded);
                    ensure!(
                        self.active != Some(index) || has_quorum,
                        "the next write aborts the NameNode"
                    );
                }
            }
            _ => bail!("the model does not know this command"),
        }
        Ok(())
    }

    fn ensure_healthy(&self) -> Result<()> {
        let has_journal = self.journalnodes.iter().all(|node| !node.is_excluded)
            && self.is_segment_missing == [false; 3];
        let has_namenodes = self.active.is_some() && self.namenodes == [NameNode::Ready; 2];
        ensure!(
            has_journal && has_namenodes && !self.is_paused,
            "{self:?}: all is said to be well"
        );
        Ok(())
    }

    fn poll_journalnode(&self, index: usize) -> JournalNodeInfo {
        let node = self.journalnodes[index];
        let info = JournalNodeInfo {
            address: format!("{}:8485", QUORUM[index]).into(),
            ..Default::default()
        };
        let segments = (0..3).zip(self.is_segment_missing).filter(|(_, is_missing)| !is_missing);
        let finalized =
            Some(segments.map(|(number, _)| number * 10 + 1..=number * 10 + 10).collect());
        match node {
            JournalNode { is_stopped: true, .. } => JournalNodeInfo { state: refused(), ..info },
            JournalNode { is_empty: true, .. } => {
                let mut info = JournalNodeInfo { state: Ok(SyncState::NotFormatted), ..info };
                info.failed_parts.is_rejoin_off = !node.may_rejoin;
                info.failed_parts.awaits_rejoin_command = !node.may_rejoin;
                info
            }
            _ => JournalNodeInfo {
                state: Ok(SyncState::InSync),
                implementation: Some(Implementation::Rust),
                accepts_edits: Some(!node.is_excluded),
                last_txid: Some(LAST_TXID),
                free_bytes: node.is_full.then_some(0),
                reserve_bytes: Some(64 << 20),
                details: Some(JournalNodeDetails {
                    segment: Some(LAST_TXID),
                    finalized,
                    ..Default::default()
                }),
                ..info
            },
        }
    }

    fn poll_namenode(&self, index: usize, info: &mut NameNodeInfo) {
        let is_active = self.active == Some(index);
        info.role = Ok(if is_active { NameNodeState::Active } else { NameNodeState::Standby });
        info.controller.self_fencing = is_active.then_some(SelfFencing::On);
        if let Ok(progress) = &mut info.progress {
            (progress.last_txid, progress.txns_since_checkpoint) =
                (Some(LAST_TXID), is_active.then_some(LAST_TXID));
        }
        let explanation = match self.namenodes[index] {
            NameNode::Stopped => {
                return (info.role, info.health, info.progress) = (refused(), refused(), refused());
            }
            NameNode::Starting => Some("The reported blocks 0 needs additional 1 blocks."),
            NameNode::InManualSafeMode => Some("It was turned on manually."),
            NameNode::Ready => None,
        };
        info.safe_mode = Ok(explanation.map(SafeMode::from_explanation));
        info.readiness =
            Ok(explanation.map_or(Readiness::Ready, |why| Readiness::NotReady(why.into())));
    }
}

impl Cluster for Model {
    fn status(&mut self) -> Result<Verdict> {
        let mut cluster = ClusterInfo::from(&serde_json::from_str::<Overview>(HEALTHY)?);
        let ns = &mut cluster.nameservices[0];
        let id = |index| format!("nsd1907/nn{}", index + 1).into();
        let nodes = (0..3).map(|index| self.poll_journalnode(index)).collect();
        ns.journal =
            JournalInfo::compare(nodes, Some(LAST_TXID), self.active.is_some(), cluster.at_ms);
        ns.namenodes
            .iter_mut()
            .enumerate()
            .for_each(|(index, info)| self.poll_namenode(index, info));
        ns.to_be_fenced = self.breadcrumb.filter(|_| self.active.is_none()).map(id);
        ns.election = Ok(Election {
            formatted: Some(self.has_znodes),
            lock: self.active.map(|active| Lock { namenode: Some(id(active)), written_ms: 0 }),
            paused: self.is_paused.then(Pause::default),
        });
        Ok(cluster.judge().nameservices.swap_remove(0).verdict)
    }

    fn perform(&mut self, action: &Action) -> Result<()> {
        match action {
            Action::Run { host, command } => {
                command.split(" && ").try_for_each(|part| self.run(host, part))?
            }
            Action::FreeUpSpace { host } => {
                self.journalnodes[position(&QUORUM, host)?].is_full = false
            }
            Action::RemoveJournal { .. } => bail!("no journal is foreign"),
            Action::FillGap { first, last } => (first / 10..last / 10)
                .for_each(|segment| self.is_segment_missing[segment as usize] = false),
            Action::RecoverMajority => {
                ensure!(
                    self.has_majority(|node| node.is_empty),
                    "a majority still has the journal"
                );
                ensure!(
                    !self.journalnodes.iter().any(|node| node.is_full),
                    "the procedure fails on a full disk"
                );
                (self.journalnodes, self.namenodes, self.active) =
                    (Default::default(), [NameNode::Stopped; 2], None);
                NAMENODES
                    .iter()
                    .try_for_each(|host| self.run(host, "hdfs --daemon start namenode"))?;
            }
        }
        self.react();
        Ok(())
    }

    /// Lets two minutes pass, in which the edit log is rolled.
    fn wait(&mut self) -> Result<()> {
        self.waits += 1;
        ensure!(self.waits <= MAX_WAITS, "waiting does not help");
        self.replace(NameNode::Starting, NameNode::Ready);
        self.write();
        self.react();
        if self.writer().is_some() {
            let has_inner_gap = self.is_segment_missing == [false, true, false];
            for node in self.journalnodes.iter_mut().filter(|node| node.may_rejoin) {
                node.is_empty &= has_inner_gap;
            }
            self.start_segment();
        }
        Ok(())
    }
}

fn position(hosts: &[&str], host: &str) -> Result<usize> {
    hosts.iter().position(|one| *one == host).context("the step names the wrong host")
}

fn refused<T>() -> Polled<T> {
    Err(PollError::new(PollErrorKind::Refused, "connection refused"))
}
