//! Whether a standby would take over from the active NameNode.

use hadoop_conf::majority;
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{
    AccessResult, JournalNodeInfo, JournalQuorum, PollErrorKind, Polled, error_kind, is_restricted,
    list,
};

use super::margins::{self, summary};
use super::names::{brief, host};
use super::{Obstacle, Situation, edit_log, following, starting};
use crate::model::election::FencingVerdict;
use crate::model::namenode::{Health, NameNodeInfo, Readiness, SelfFencing};
use crate::model::prediction::Precondition;
use crate::model::verdict::Margin;

/// How long the result of a fencing test is trusted. Controllers repeat the test every few minutes.
const FENCING_TEST_TTL_MS: u64 = 3_600_000;

/// Returns how many NameNodes may fail, including the active NameNode, and the reasons why any
/// standbys cannot take over.
pub(super) fn of_namenodes(
    situation: &Situation<'_>,
    active: &NameNodeInfo,
) -> (Margin, Vec<Obstacle>) {
    let all = || candidates(situation, active);
    let mut obstacles: Vec<_> =
        all().filter_map(|other| obstacle(situation, active, other)).collect();
    let ready = all().count() - obstacles.len();
    obstacles.dedup_by(|next, last| next.why == last.why);
    if ready == 0 && obstacles.is_empty() {
        obstacles.push(Obstacle::known("there is no standby"));
    }
    let missing = obstacles.iter().filter(|obstacle| !obstacle.is_known);
    let missing = margins::count(missing);
    let spare = (missing == 0 || ready > 0).then_some(ready as i64);
    let (successors, unchecked) = best_successors(situation, active);
    let about = match successors.as_slice() {
        [] if missing > 0 => "; it is unknown whether a standby can take over".to_owned(),
        [] => ", but no standby can take over".to_owned(),
        ids => {
            format!(", and {} can take over{}", list(ids, "and"), Precondition::clause(&unchecked))
        }
    };
    let margin = Margin {
        spare,
        total: situation.members(),
        working: 1 + ready as u64,
        silent: missing,
        needed: 1,
        summary: summary(spare).into(),
        detail: format!("{} is active{about}", brief(&active.id)).into(),
    };
    (margin, obstacles)
}

/// Returns the NameNodes that may be standbys of `active`.
pub(super) fn candidates<'a>(
    situation: &Situation<'a>,
    active: &NameNodeInfo,
) -> impl Iterator<Item = &'a NameNodeInfo> {
    let all = situation.ns.namenodes.iter();
    all.filter(move |other| !std::ptr::eq(*other, active) && !other.is(NameNodeState::Observer))
}

/// Returns the IDs of the standbys without an obstacle about which the most is known, and the
/// preconditions of their takeover that were not checked.
pub(super) fn best_successors(
    situation: &Situation<'_>,
    active: &NameNodeInfo,
) -> (Vec<String>, Vec<Precondition>) {
    let ready: Vec<_> = candidates(situation, active)
        .filter(|other| obstacle(situation, active, other).is_none())
        .map(|other| (brief(&other.id), unchecked_preconditions(situation, active, other)))
        .collect();
    let fewest = ready.iter().map(|(_, unchecked)| unchecked).min_by_key(|it| it.len());
    let fewest = fewest.cloned().unwrap_or_default();
    let best = ready.into_iter().filter(|(_, unchecked)| *unchecked == fewest);
    (best.map(|(id, _)| id).collect(), fewest)
}

/// Returns what a takeover by `other` needs, and what neither this poller nor a controller has
/// checked.
fn unchecked_preconditions(
    situation: &Situation<'_>,
    active: &NameNodeInfo,
    other: &NameNodeInfo,
) -> Vec<Precondition> {
    let has_quorum = finds_journal_quorum(situation, other, &|_| true) == Some(true);
    let can_fence = other.skips_fencing_of(active)
        || active.fencing.iter().any(|test| test.by == other.id && test.ok == Some(true));
    let is_healthy = other.health.is_ok() || other.controller.finds_namenode_healthy;
    let checks = [
        (Precondition::JournalQuorum, has_quorum),
        (Precondition::Fencing, can_fence),
        (Precondition::Health, other.role.is_ok() && is_healthy),
        (Precondition::JournalAccess, !other.controller.is_hadoop()),
        (Precondition::Tailing, other.progress.is_ok()),
        (Precondition::NoPause, situation.election().is_some()),
    ];
    let unchecked = checks.into_iter().filter(|(_, is_checked)| !is_checked).map(|(it, _)| it);
    // An operator who fails over manually sees the result of the other steps.
    let is_automatic = !situation.ns.has_manual_failover();
    unchecked.filter(|it| is_automatic || *it == Precondition::JournalQuorum).collect()
}

/// Whether `standby` would find a quorum among the JournalNodes whose addresses remain; `None` if
/// that is unknown. If a node does not report its state to this poller, the standby's controller may
/// know that state.
pub(super) fn finds_journal_quorum(
    situation: &Situation<'_>,
    standby: &NameNodeInfo,
    remains: &dyn Fn(&str) -> bool,
) -> Option<bool> {
    let journal = &situation.ns.journal;
    let is_usable = |node: &JournalNodeInfo| {
        let Err(error) = &node.state else { return Some(node.is_available()) };
        let is_stopped = error.kind == PollErrorKind::Refused
            && !journal.is_written_despite_refusals
            && situation.ns.journalnode_witness(&node.address).is_none();
        match standby.controller.host_faults.result_for(&node.address) {
            Some(AccessResult::Works) => Some(true),
            Some(AccessResult::NoRpc) => Some(false),
            _ => is_stopped.then_some(false),
        }
    };
    let nodes = journal.nodes.iter().filter(|node| remains(&node.address));
    let count = |state| nodes.clone().filter(|node| is_usable(node) == state).count();
    let needed = majority(journal.nodes.len());
    match count(Some(true)) {
        _ if journal.nodes.is_empty() => None,
        usable if usable >= needed => Some(true),
        usable => (usable + count(None) < needed).then_some(false),
    }
}

/// Returns an obstacle if the standby's controller finds no quorum of JournalNodes, while this
/// poller cannot tell whether a quorum exists.
fn missing_journal_quorum(situation: &Situation<'_>, standby: &NameNodeInfo) -> Option<Obstacle> {
    let quorum = situation.ns.journal_quorum(false);
    let is_lost = matches!(quorum, JournalQuorum::Unknown | JournalQuorum::NotChecked)
        && finds_journal_quorum(situation, standby, &|_| true) == Some(false);
    let id = brief(&standby.id);
    is_lost.then(|| {
        Obstacle::known(format!("the host of {id} cannot reach a majority of JournalNodes"))
    })
}

/// Returns an obstacle that prevents all NameNodes from taking over.
fn nameservice_obstacle(situation: &Situation<'_>) -> Option<Obstacle> {
    let by = brief(&situation.cluster.by);
    let journal_quorum = situation.ns.journal_quorum(false);
    if journal_quorum == JournalQuorum::Lost {
        return Some(Obstacle::known("too few JournalNodes are available"));
    }
    if situation.lacks_zookeeper_quorum() {
        return Some(match margins::is_quorum_lost(&situation.cluster.zookeeper) {
            true => Obstacle::known("ZooKeeper has no quorum"),
            false => Obstacle::missing(format!("too few ZooKeeper servers respond to {by}")),
        });
    }
    if let Some(node) = situation.ns.journal.unresolved_node() {
        let name = host(&node.address);
        let mut hosts = situation.ns.namenodes.iter().map(|one| &one.controller.host_faults);
        let is_known = !hosts.any(|it| it.result_for(&node.address) == Some(AccessResult::Works));
        let why = format!("the name of JournalNode {name} does not resolve");
        return Some(Obstacle { why, is_known });
    }
    if journal_quorum == JournalQuorum::Unknown {
        return Some(Obstacle::missing(format!("too few JournalNodes respond to {by}")));
    }
    if situation.ns.has_manual_failover() {
        return None;
    }
    let Some(election) = situation.election() else {
        let is_fault = !is_restricted(&situation.ns.election);
        return is_fault
            .then(|| Obstacle::missing("the election state could not be read from ZooKeeper"));
    };
    if election.formatted == Some(false) {
        return Some(Obstacle::known("ZooKeeper is not formatted for automatic failover"));
    }
    election.paused.is_some().then(|| Obstacle::known("automatic failover is paused"))
}

/// Returns the obstacle that keeps `other` from taking over from `active`.
fn obstacle(
    situation: &Situation<'_>,
    active: &NameNodeInfo,
    other: &NameNodeInfo,
) -> Option<Obstacle> {
    let first = missing_journal_quorum(situation, other);
    if let Some(found) = first.or_else(|| nameservice_obstacle(situation)) {
        return Some(found);
    }
    let needs_fencing_test = !waits_for_self_fencing(active, other)
        && !other.skips_fencing_of(active)
        && !situation.ns.has_manual_failover();
    let found = [
        divergence(situation, other),
        readiness(situation, other),
        own_obstacle(situation, other),
        inconclusive_check(other, active),
        fencing(situation, active, other).filter(|_| needs_fencing_test),
    ];
    // Missing information must not hide a confirmed fault.
    found.into_iter().flatten().min_by_key(|obstacle| !obstacle.is_known)
}

/// Returns an obstacle that lies with a standby, although the standby may call itself ready.
pub(super) fn own_obstacle(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<Obstacle> {
    super::host::fault(situation, node)
        .map(|fault| Obstacle::known(fault.why))
        .or_else(|| missing_edits(situation, node))
        .or_else(|| following::obstacle(situation, node))
}

fn inconclusive_check(node: &NameNodeInfo, active: &NameNodeInfo) -> Option<Obstacle> {
    let id = brief(&node.id);
    let faults = &node.controller.host_faults;
    let failed = faults.with_result(AccessResult::Unknown).next();
    Some(Obstacle::missing(match failed.filter(|_| !faults.has_majority(AccessResult::Works)) {
        _ if faults.is_disk_silent => format!("the disk of {id} is not responding"),
        Some(access) => {
            format!("a test download on the host of {id} has failed ({})", access.error)
        }
        None if faults.is_checking && faults.journalnodes.is_empty() => {
            format!("the controller for {id} is still checking its host")
        }
        None if node.has_just_started() && !node.missing_datanodes(active).is_empty() => {
            format!("{id} has just started, and not all DataNodes have reported to it yet")
        }
        None => return None,
    }))
}

/// `zkfc-rs` does not promote a standby that it knows to have diverged. If Hadoop's ZKFC promotes
/// such a standby, the standby skips the edits that have reused its transaction IDs.
fn divergence(situation: &Situation<'_>, standby: &NameNodeInfo) -> Option<Obstacle> {
    let id = brief(&standby.id);
    if standby.may_have_diverged() {
        return Some(Obstacle::missing(format!(
            "{id} still reports a rolling upgrade that has ended, and may have missed a rollback"
        )));
    }
    let why = format!("{id} has transactions that the active NameNode and the journal lack");
    edit_log::is_diverged(situation, standby).then(|| Obstacle::known(why))
}

/// A standby that has not read past a gap aborts in its transition to active.
fn missing_edits(situation: &Situation<'_>, standby: &NameNodeInfo) -> Option<Obstacle> {
    let is_before = standby.known_progress().last_txid? < *situation.ns.needed_gap()?.end();
    is_before.then(|| {
        Obstacle::known(format!("{} needs transactions that the journal lacks", brief(&standby.id)))
    })
}

/// Whether `other` is known to be unable to take over from `active`.
pub(super) fn is_blocked(
    situation: &Situation<'_>,
    active: &NameNodeInfo,
    other: &NameNodeInfo,
) -> bool {
    obstacle(situation, active, other).is_some_and(|obstacle| obstacle.is_known)
}

/// Whether `other` can take over even if every fencing method fails, by waiting a few seconds for
/// `active` to fence itself. Hadoop's ZKFC does not support this.
pub(super) fn waits_for_self_fencing(active: &NameNodeInfo, other: &NameNodeInfo) -> bool {
    let has_failed =
        |node: &NameNodeInfo| node.controller.host_faults.self_fencing_failure().is_some();
    active.controller.self_fencing == Some(SelfFencing::On)
        && !other.controller.is_hadoop()
        && !has_failed(active)
        && !has_failed(other)
}

/// Returns the obstacle that keeps `node` from becoming active, apart from fencing.
pub(super) fn readiness(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<Obstacle> {
    let id = brief(&node.id);
    if let Some(why) = starting::describe(situation, node) {
        return Some(Obstacle::known(why));
    }
    match &node.role {
        Err(error) if error.kind == PollErrorKind::LateTicket => {
            let by = brief(&situation.cluster.by);
            return Some(Obstacle::missing(format!("{by} has no Kerberos ticket for {id}")));
        }
        _ if node.is_hidden() || node.late_role.is_some() => {
            let by = brief(&situation.cluster.by);
            return Some(Obstacle::missing(format!("{id} is not responding to {by}")));
        }
        Err(error) if error.is_fault() => {
            return Some(Obstacle::known(format!("{id} is not responding")));
        }
        Err(error) if !error.is_restriction() => {
            return Some(Obstacle::missing(format!("{id} has not been polled")));
        }
        Ok(NameNodeState::Initializing) => {
            return Some(Obstacle::known(format!("{id} is starting")));
        }
        _ => {}
    }
    let health = check(
        &node.health,
        &Health::Healthy,
        [format!("{id} is unhealthy"), format!("{id} has not reported its health")],
    );
    let readiness = check(
        &node.readiness,
        &Readiness::Ready,
        [format!("{id} is not ready"), format!("{id} has not reported whether it is ready")],
    );
    health.or(readiness).or_else(|| controller(situation, node))
}

/// The election runs through ZooKeeper, so a controller takes over even if its port is unreachable.
fn controller(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<Obstacle> {
    let id = brief(&node.id);
    let error = node.controller.listens.as_ref().err()?;
    if error.is_restriction() || situation.ns.has_manual_failover() {
        return None;
    }
    Some(match error.is_fault() {
        true if may_controller_run(situation, node) => {
            Obstacle::missing(format!("the controller for {id} is unreachable, but may be running"))
        }
        true => Obstacle::known(format!("the controller for {id} is not responding")),
        false => Obstacle::missing(format!("the controller for {id} has not been polled")),
    })
}

/// Whether a controller that does not respond may be running. A host refuses connections to a
/// stopped controller, but some firewalls do so too. They are recognized if they also affect the
/// lock holder, which is known to run.
pub(super) fn may_controller_run(situation: &Situation<'_>, node: &NameNodeInfo) -> bool {
    let is_silent = matches!(
        error_kind(&node.controller.listens),
        Some(PollErrorKind::Silent | PollErrorKind::LateTicket)
    );
    let holder = situation.holder().and_then(|id| situation.ns.namenode(id));
    node.role.is_ok() && is_silent
        || holder.is_some_and(|holder| holder.is_active() && holder.controller.is_down())
}

/// Compares a polled value with `good`. Returns an obstacle with the text `bad` if the value
/// differs or the server has failed, or with the text `missing` if the value is unknown.
fn check<T: PartialEq>(
    fact: &Polled<T>,
    good: &T,
    [bad, missing]: [String; 2],
) -> Option<Obstacle> {
    match fact {
        Ok(fact) if fact == good => None,
        Err(error) if error.is_restriction() => None,
        Err(error) if !error.is_fault() || error.may_be_overload() => {
            Some(Obstacle::missing(missing))
        }
        _ => Some(Obstacle::known(bad)),
    }
}

/// Whether fencing test results are unavailable from this NameNode's controller. Hadoop's ZKFC does
/// not test fencing, and `zkfc-rs` may deny access to its report.
pub(super) fn is_fencing_unchecked(node: &NameNodeInfo) -> bool {
    node.controller.is_hadoop() || is_restricted(&node.controller.implementation)
}

/// Returns the obstacle that keeps the controller of `other` from fencing `active`.
pub(super) fn fencing(
    situation: &Situation<'_>,
    active: &NameNodeInfo,
    other: &NameNodeInfo,
) -> Option<Obstacle> {
    let id = brief(&other.id);
    let active_id = brief(&active.id);
    let tests = active.fencing.iter().filter(|test| test.by == other.id);
    let Some(test) = tests.max_by_key(|test| test.tested_ms) else {
        let untested =
            Obstacle::missing(format!("{id} has not tested whether it can fence {active_id}"));
        return (!is_fencing_unchecked(other)).then_some(untested);
    };
    let limit_ms = situation.cluster.at_ms.saturating_sub(FENCING_TEST_TTL_MS);
    let is_recent = test.tested_ms.is_some_and(|tested_ms| tested_ms >= limit_ms);
    match test.verdict() {
        FencingVerdict::Failed => Some(Obstacle::known(format!("{id} cannot fence {active_id}"))),
        FencingVerdict::Passed { .. } if is_recent => None,
        FencingVerdict::Passed { .. } => Some(Obstacle::missing(format!(
            "{id} has not recently tested whether it can fence {active_id}"
        ))),
        // The method has no known fault, and is listed as not checked.
        FencingVerdict::Inconclusive { is_partial: true } | FencingVerdict::TurnedOff => None,
        FencingVerdict::Inconclusive { is_partial: false } => {
            Some(Obstacle::missing(format!("{id} could not test whether it can fence {active_id}")))
        }
    }
}
