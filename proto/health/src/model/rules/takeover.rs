//! Whether a standby would take over from the active NameNode.

use super::margins::{self, summary};
use super::names::{brief, host, list};
use super::{Obstacle, Situation, edit_log, following};
use crate::model::election::FencingVerdict;
use crate::model::host::AccessResult;
use crate::model::journal::quorum::JournalQuorum;
use crate::model::namenode::{Health, NameNodeInfo, NameNodeState, Readiness, SelfFencing};
use crate::model::poll_error::{PollErrorKind, Polled, error_kind, is_restricted};
use crate::model::verdict::Margin;

/// How long the result of a fencing test is trusted. Controllers repeat the test every few minutes.
const FENCING_TEST_TTL_MS: u64 = 3_600_000;

/// Returns how many NameNodes may fail, including the active NameNode, and the reasons why any
/// standbys cannot take over.
pub(super) fn of_namenodes(
    situation: &Situation<'_>,
    active: &NameNodeInfo,
) -> (Margin, Vec<Obstacle>) {
    let others = situation.ns.namenodes.iter().filter(|other| may_stand_by(other, active));
    let mut ready = Vec::new();
    let mut obstacles = Vec::new();
    for other in others {
        match nameservice_obstacle(situation).or_else(|| obstacle(situation, active, other)) {
            Some(obstacle) => obstacles.push(obstacle),
            None => ready.push(brief(&other.id)),
        }
    }
    obstacles.dedup_by(|next, last| next.why == last.why);
    if ready.is_empty() && obstacles.is_empty() {
        obstacles.push(Obstacle::known("there is no standby"));
    }
    let missing = obstacles.iter().filter(|obstacle| !obstacle.is_known);
    let missing = margins::count(missing);
    let spare = (missing == 0 || !ready.is_empty()).then_some(ready.len() as i64);
    let about = match ready.as_slice() {
        [] if missing > 0 => "; it is unknown whether a standby can take over".to_owned(),
        [] => ", but no standby can take over".to_owned(),
        ready => format!(", and {} can take over", list(ready, "and")),
    };
    let margin = Margin {
        spare,
        total: situation.members(),
        working: 1 + ready.len() as u64,
        silent: missing,
        needed: 1,
        summary: summary(spare).into(),
        detail: format!("{} is active{about}", brief(&active.id)).into(),
    };
    (margin, obstacles)
}

fn may_stand_by(other: &NameNodeInfo, active: &NameNodeInfo) -> bool {
    !std::ptr::eq(other, active) && !other.is(NameNodeState::Observer)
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
    let found = nameservice_obstacle(situation).or_else(|| obstacle(situation, active, other));
    found.is_some_and(|obstacle| obstacle.is_known)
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
