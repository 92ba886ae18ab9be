//! A cluster and its nameservices.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{
    AccessResult, JournalInfo, JournalQuorum, PartFailure, PollError, PollErrorKind, Polled,
    SilentSource, SyncState, Text, list,
};

use super::election::{Election, Failover, OngoingFailover, Pause};
use super::namenode::{Health, LateRole, NameNodeInfo};
use super::prediction::{Precondition, Prediction};
use super::short_names::{distinct, host};
use super::skipped_check::SkippedCheck;
use super::tailing::{CHECKPOINT_TIMEOUT_MS, TailingDelay, TailingPolicy};
use super::verdict::Verdict;
use super::vitals::describe_startup;
use super::zookeeper::EnsembleInfo;

/// The result of polling a cluster once.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClusterInfo {
    /// The time of the poll.
    pub at_ms: u64,
    /// The host that ran the poll.
    pub by: Text,
    /// The servers that did not respond.
    pub silent: Vec<SilentSource>,
    /// The ensemble that all nameservices share.
    pub zookeeper: EnsembleInfo,
    /// The nameservices of this cluster, in configuration order.
    pub nameservices: Vec<NameserviceInfo>,
    /// The entries of `dfs.nameservices` that do not belong to this cluster.
    pub foreign: Vec<ForeignNameservice>,
    /// How far each server's clock is ahead of the local clock.
    pub clocks_ahead_ms: BTreeMap<Text, i64>,
}

/// One nameservice.
#[derive(Clone, Debug, PartialEq)]
pub struct NameserviceInfo {
    /// The nameservice's name.
    pub name: Text,
    /// Whether `dfs.internal.nameservices` lists the nameservice, which proves that it belongs to
    /// this cluster.
    pub is_declared_internal: bool,
    /// Whether the poller's site files leave automatic failover disabled for every NameNode.
    pub is_failover_manual: bool,
    /// The election in ZooKeeper.
    pub election: Polled<Election>,
    /// An old active NameNode that must be fenced before a takeover, as `nameservice/namenode`.
    pub to_be_fenced: Option<Text>,
    /// The NameNodes, in configuration order.
    pub namenodes: Vec<NameNodeInfo>,
    /// The timeout of the controllers' health checks.
    pub health_timeout_ms: Option<u64>,
    /// The settings that decide how often a standby loads edits.
    pub tailing: TailingPolicy,
    /// The failover that is in progress.
    pub failover: Option<OngoingFailover>,
    /// Past failovers, most recent first.
    pub failovers: Vec<Failover>,
    /// The JournalNodes.
    pub journal: JournalInfo,
    /// Whether the namespace contains the hold files that mark an unfinished restore.
    pub has_unfinished_restore: bool,
    /// Whether this poll has listed the root directory, and has found no hold file.
    pub is_restore_ruled_out: bool,
    /// Whether the roles and the JournalNodes may have been read on both sides of a transition, so
    /// that only another poll can show a fault.
    pub may_be_in_transition: bool,
    /// The pause of automatic failover that the controllers remember. It is shown while ZooKeeper
    /// cannot be read.
    pub remembered_pause: Option<Pause>,
    /// The estimated start of the current write outage.
    pub down_since_ms: Option<u64>,
    /// The health assessment, which [`ClusterInfo::judge`] fills in.
    pub verdict: Verdict,
    /// The skipped checks. Set by [`ClusterInfo::judge`].
    pub unchecked: Vec<SkippedCheck>,
    /// The hosts on which no server responds. Set by [`ClusterInfo::judge`].
    pub silent_hosts: Vec<String>,
    /// What would happen if the active NameNode failed; `None` if no NameNode reports that it is
    /// active. Set by [`ClusterInfo::judge`].
    pub prediction: Option<Prediction>,
}

impl NameserviceInfo {
    /// Returns the parts that are configured to run but do not work, each after its daemon's name.
    pub fn failed_parts(&self) -> Vec<(String, &PartFailure)> {
        let controllers = self.namenodes.iter().map(|node| {
            (format!("the controller for {}", node.id), &node.controller.host_faults.failed_parts)
        });
        let nodes = self.journal.nodes.iter();
        let journalnodes = nodes
            .clone()
            .map(|node| (format!("JournalNode {}", node.address), &node.failed_parts.own));
        // An archiver that fails at its start reports no time, and may not have reached every node.
        let newest = nodes.max_by_key(|node| {
            (node.archive.as_ref().map(|archive| archive.at_ms), node.failed_parts.archiver.len())
        });
        let archiver = newest.map(|node| ("the archiver".to_owned(), &node.failed_parts.archiver));
        let daemons = controllers.chain(journalnodes).chain(archiver);
        daemons
            .flat_map(|(name, parts)| parts.iter().map(move |part| (name.clone(), part)))
            .collect()
    }

    /// Returns the pause of automatic failover. A pause outlasts an outage of ZooKeeper.
    pub fn pause(&self) -> Option<&Pause> {
        self.election.as_ref().map_or(self.remembered_pause.as_ref(), |it| it.paused.as_ref())
    }

    /// Describes the progress of a NameNode that is starting.
    pub fn describe_start(&self, node: &NameNodeInfo) -> Option<String> {
        let last_txid = self.journal.majority_txid().or(self.journal.committed_txid);
        Some(describe_startup(node.vitals.startup.as_ref()?, last_txid))
    }

    /// Returns a NameNode whose starts fail while another NameNode is active. No step may then stop
    /// the active NameNode, because an edit that one NameNode cannot replay stops every start.
    /// A third NameNode is no exception, because it stays ready while it is stuck before that edit.
    pub(crate) fn failing_beside_active(&self) -> Option<&NameNodeInfo> {
        self.active().filter(|_| !self.has_unfinished_restore)?;
        self.namenodes.iter().find(|node| node.vitals.failed_starts.is_some())
    }

    /// Returns the evidence that this host's settings lead to other servers than the daemons use.
    pub(super) fn mismatch(&self) -> Option<&Text> {
        let error = self.election.as_ref().err();
        let contradiction = error.filter(|error| error.kind == PollErrorKind::Contradicted);
        self.journal.mismatch().or(contradiction.map(|error| &error.message))
    }

    /// Whether there is at least one standby, and every standby fails its health check.
    pub(crate) fn is_every_standby_unhealthy(&self) -> bool {
        let mut standbys =
            self.namenodes.iter().filter(|node| node.is(NameNodeState::Standby)).peekable();
        standbys.peek().is_some()
            && standbys.all(|node| matches!(node.health, Ok(Health::Unhealthy(_))))
    }

    /// Returns the transactions that no JournalNode has, although they are needed: by a NameNode to
    /// restart or to catch up, or by an empty JournalNode to rejoin.
    pub fn needed_gap(&self) -> Option<RangeInclusive<u64>> {
        let first_needed = |node: &NameNodeInfo| {
            let progress = node.known_progress();
            let has_started = node.role.is_ok() && !node.is(NameNodeState::Initializing);
            let last = progress.last_txid.filter(|_| has_started)?;
            last.saturating_sub(progress.txns_since_checkpoint.unwrap_or(0)).checked_add(1)
        };
        let is_needed = |gap: &RangeInclusive<u64>| {
            let needs = |node: &NameNodeInfo| {
                let image = || node.controller.host_faults.image_txid()?.checked_add(1);
                first_needed(node).or_else(image).map(|first| first <= *gap.end())
            };
            // JournalNodes copy old segments from a node that has missed a purge, which leaves a
            // gap before the checkpoint.
            let may_be_needed = self.active().and_then(needs).unwrap_or(true);
            self.journal.count(SyncState::NotFormatted) > 0
                || self.namenodes.iter().any(|node| needs(node).unwrap_or(may_be_needed))
        };
        self.journal.gap().filter(is_needed).or_else(|| {
            let running = self.namenodes.iter().filter_map(first_needed).min();
            let needed = running.or_else(|| self.newest_image_txid()?.checked_add(1))?;
            let first = self.journal.first_txid().filter(|_| !self.has_unfinished_restore)?;
            (needed < first).then(|| needed..=first - 1)
        })
    }

    /// Returns the last transaction of the newest fsimage, if every NameNode's fsimage is known.
    pub(crate) fn newest_image_txid(&self) -> Option<u64> {
        let images = self.namenodes.iter().map(|node| node.controller.host_faults.image_txid());
        images.collect::<Option<Vec<_>>>()?.into_iter().max()
    }

    /// Whether the operator chooses the active NameNode. A running controller or a held lock shows
    /// that only the poller's site files lack the setting for automatic failover.
    pub fn has_manual_failover(&self) -> bool {
        self.is_failover_manual
            && self.namenodes.iter().all(|node| node.controller.is_down())
            && !self.election.as_ref().is_ok_and(|election| election.lock.is_some())
    }

    /// Returns the delay of a standby or an observer that does not follow the edit log.
    pub(crate) fn tailing_delay(&self, node: &NameNodeInfo, now_ms: u64) -> Option<TailingDelay> {
        if !node.is(NameNodeState::Standby) && !node.is(NameNodeState::Observer) {
            return None;
        }
        let progress = node.progress.as_ref().ok()?;
        let own_txid = progress.last_txid?;
        let tolerance_ms = self.tailing.tolerance_ms();
        let idle_ms = progress.idle_ms.filter(|idle_ms| *idle_ms > tolerance_ms)?;
        let segment = self.journal.last_finalized().filter(|last| last.last_txid > own_txid)?;
        let is_overdue = match segment.age_ms {
            Some(age_ms) if age_ms > tolerance_ms => true,
            Some(_) if own_txid.saturating_add(1) >= segment.first_txid => false,
            // The age of the first segment that the NameNode lacks is unknown.
            _ => self.tailing.has_missed_roll(progress) && self.could_roll(now_ms),
        };
        let may_be_checkpointing = node.is(NameNodeState::Standby)
            && idle_ms < CHECKPOINT_TIMEOUT_MS
            && self.tailing.is_near_checkpoint(progress, now_ms);
        let finalized_txid = segment.last_txid;
        is_overdue.then_some(TailingDelay {
            idle_ms,
            own_txid,
            finalized_txid,
            may_be_checkpointing,
        })
    }

    /// Whether a NameNode has been active for long enough to have served a request for a roll.
    pub(crate) fn could_roll(&self, now_ms: u64) -> bool {
        self.active().is_some_and(|active| {
            let since_ms = active.known_progress().since_ms.unwrap_or(0);
            active.known_safe_mode().is_none()
                && now_ms.saturating_sub(since_ms) > self.tailing.tolerance_ms()
        })
    }

    /// Whether a NameNode must have a controller. Before Hadoop 3.3, an observer must not have one.
    pub fn needs_controller(&self, node: &NameNodeInfo) -> bool {
        !self.has_manual_failover() && !node.is(NameNodeState::Observer)
    }

    /// Creates the entry for a nameservice that has not been polled yet.
    pub fn new(name: Text) -> Self {
        Self {
            name,
            is_declared_internal: false,
            is_failover_manual: false,
            election: Err(PollError::not_polled()),
            to_be_fenced: None,
            namenodes: Vec::new(),
            health_timeout_ms: None,
            tailing: TailingPolicy::default(),
            failover: None,
            failovers: Vec::new(),
            journal: JournalInfo::default(),
            has_unfinished_restore: false,
            is_restore_ruled_out: false,
            may_be_in_transition: false,
            remembered_pause: None,
            down_since_ms: None,
            verdict: Verdict::default(),
            unchecked: Vec::new(),
            silent_hosts: Vec::new(),
            prediction: None,
        }
    }

    /// Returns the first NameNode that reports that it is active.
    pub fn active(&self) -> Option<&NameNodeInfo> {
        self.namenodes.iter().find(|node| node.is_active())
    }

    /// Returns the number of active NameNodes, or `None` if it is unknown. A NameNode that responds
    /// to no caller, however long the caller waits, counts as not active.
    pub fn active_count(&self) -> Option<usize> {
        let nodes = || self.namenodes.iter();
        let is_known = |node: &NameNodeInfo| {
            node.role.as_ref().err().is_none_or(PollError::is_fault)
                && node.late_role != Some(LateRole::Unknown)
        };
        match nodes().filter(|node| node.is_active()).count() {
            // A late response may predate a failover, so it is no evidence of split-brain.
            0 if nodes().any(NameNodeInfo::is_presumed_active) => Some(1),
            0 if self.namenodes.is_empty() || !nodes().all(is_known) => None,
            count => Some(count),
        }
    }

    /// Whether some DataNodes report to one NameNode, but not to another.
    pub fn has_missing_datanodes(&self) -> bool {
        let nodes = || self.namenodes.iter();
        nodes().any(|node| nodes().any(|other| !node.missing_datanodes(other).is_empty()))
    }

    /// Returns a NameNode whose controller has recently read from the JournalNode at `address`.
    pub(crate) fn journalnode_witness(&self, address: &str) -> Option<&NameNodeInfo> {
        let reaches = |node: &&NameNodeInfo| {
            node.controller.host_faults.result_for(address) == Some(AccessResult::Works)
        };
        self.namenodes.iter().find(reaches)
    }

    /// Returns the state of the quorum, with the controllers as witnesses.
    pub(crate) fn journal_quorum(&self, has_writer: bool) -> JournalQuorum {
        self.journal.quorum(has_writer, |address| self.journalnode_witness(address).is_some())
    }

    /// Whether the server at `address` is on one of the [`Self::silent_hosts`].
    pub fn is_on_silent_host(&self, address: &str) -> bool {
        self.silent_hosts.iter().any(|silent| silent == host(address))
    }

    /// Says in one sentence which hosts do not respond.
    pub fn describe_silent_hosts(&self) -> Option<String> {
        const MAX_NAMES: usize = 4;
        let hosts: Vec<_> = self.silent_hosts.iter().map(|host| Text::from(&**host)).collect();
        let mut names = distinct(hosts.iter());
        if names.len() > MAX_NAMES + 1 {
            let others = names.drain(MAX_NAMES..).count();
            names.push(format!("{others} other hosts"));
        }
        let verb = if names.len() == 1 { "does" } else { "do" };
        (!names.is_empty()).then(|| format!("{} {verb} not respond", list(&names, "and")))
    }

    /// Returns the NameNode with this ID.
    pub fn namenode(&self, id: &str) -> Option<&NameNodeInfo> {
        self.namenodes.iter().find(|node| *node.id == *id)
    }
}

/// An entry of `dfs.nameservices` that clients use, but that this cluster does not run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForeignNameservice {
    /// The nameservice's name.
    pub name: Text,
    /// The kind of servers that the entry refers to.
    pub kind: ForeignKind,
}

/// The kinds of [`ForeignNameservice`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ForeignKind {
    /// The Routers of a Router-based federation.
    Routers,
    /// The NameNodes of another cluster.
    RemoteCluster,
}

impl fmt::Display for ForeignNameservice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = match self.kind {
            ForeignKind::Routers => "its servers are Routers, not NameNodes",
            ForeignKind::RemoteCluster => "it appears to belong to another cluster",
        };
        write!(
            f,
            "Nameservice {} is not checked because {what}. List only this cluster's own \
             nameservices in dfs.internal.nameservices.",
            self.name
        )
    }
}

/// Formats the health assessment of each nameservice for a terminal.
impl fmt::Display for ClusterInfo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for nameservice in &self.nameservices {
            write!(f, "{}: {}", nameservice.name, nameservice.verdict)?;
            let checks = nameservice.unchecked.iter().map(|check| &*check.subject);
            if let checks @ [_, ..] = &checks.collect::<Vec<_>>()[..] {
                writeln!(f, "  Not checked (`zkfc-rs doctor` says why): {}.", checks.join(". "))?;
            }
            let unchecked = nameservice.prediction.as_ref().map(|it| it.takeover.unchecked());
            if let Some(unchecked @ [_, ..]) = unchecked {
                let is_manual = nameservice.has_manual_failover();
                let outcome = if is_manual { "is ready" } else { "would take over" };
                writeln!(f, "  A standby {outcome}{}.", Precondition::clause(unchecked))?;
            }
        }
        self.foreign.iter().try_for_each(|foreign| writeln!(f, "{foreign}"))
    }
}
