//! Whether a standby would take over from the active NameNode.

use super::margins::summary;
use super::names::{brief, list};
use super::{Situation, margins};
use crate::cluster::verdict::Margin;
use crate::overview::model::{NameNode, NameNodeState};

/// A fencing test proves nothing for longer than this. Controllers repeat it every few minutes.
const TEST_LIFETIME_MS: u64 = 3_600_000;

/// The reason why a NameNode cannot take over.
pub(super) struct Obstacle {
    pub(super) why: String,
    /// If not, it is a figure that is missing.
    pub(super) is_known: bool,
}

impl Obstacle {
    fn known(why: impl Into<String>) -> Self {
        Self { why: why.into(), is_known: true }
    }

    fn missing(why: impl Into<String>) -> Self {
        Self { why: why.into(), is_known: false }
    }
}

/// The number of NameNodes that may fail, the active one among them, and the obstacle to more.
pub(super) fn of_namenodes(
    situation: &Situation<'_>,
    active: &NameNode,
) -> (Margin, Vec<Obstacle>) {
    let others = situation.ns.namenodes.iter().filter(|other| may_stand_by(other, active));
    let (mut ready, mut obstacles) = (Vec::new(), Vec::new());
    for other in others {
        match whole_obstacle(situation).or_else(|| obstacle(situation, active, other)) {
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
        [] if missing > 0 => "; whether another could take over is not known".to_owned(),
        [] => ", no other could take over".to_owned(),
        ready => format!(", {} could take over", list(ready, "and")),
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

fn may_stand_by(other: &NameNode, active: &NameNode) -> bool {
    !std::ptr::eq(other, active) && other.state != Some(NameNodeState::Observer)
}

/// The obstacle that keeps every NameNode from taking over.
fn whole_obstacle(situation: &Situation<'_>) -> Option<Obstacle> {
    if situation.zookeeper.spare.is_some_and(|spare| spare < 0) {
        return Some(Obstacle::known("too few servers of ZooKeeper answer"));
    }
    let Some(election) = &situation.ns.election else {
        return Some(Obstacle::missing("the election in ZooKeeper could not be read"));
    };
    if election.formatted == Some(false) {
        return Some(Obstacle::known("ZooKeeper is not prepared for it"));
    }
    election.paused.is_some().then(|| Obstacle::known("automatic failover is paused"))
}

/// The obstacle that keeps this one from taking over from the active one.
fn obstacle(situation: &Situation<'_>, active: &NameNode, other: &NameNode) -> Option<Obstacle> {
    let can_wait = waits_for_self_fencing(active, other);
    readiness(other).or_else(|| fencing(situation, active, other).filter(|_| !can_wait))
}

/// Whether this one takes over also if no method works, seconds later. Java's controller does not.
pub(super) fn waits_for_self_fencing(active: &NameNode, other: &NameNode) -> bool {
    active.self_fencing == Some(true) && other.controller_java != Some(true)
}

/// The obstacle that keeps this one from becoming active, if there were no old active to fence.
pub(super) fn readiness(node: &NameNode) -> Option<Obstacle> {
    let id = brief(&node.id);
    match node.state {
        None if node.state_error.is_some() => {
            return Some(Obstacle::known(format!("{id} does not answer")));
        }
        None => return Some(Obstacle::missing(format!("{id} was not asked"))),
        Some(NameNodeState::Initializing) => {
            return Some(Obstacle::known(format!("{id} is starting")));
        }
        Some(_) => {}
    }
    let questions = [
        (node.healthy, format!("{id} is not healthy"), format!("{id} does not report its health")),
        (
            node.ready,
            format!("{id} is not ready"),
            format!("{id} does not report whether it is ready"),
        ),
        (
            node.controller_listens,
            format!("the controller of {id} does not answer"),
            format!("the controller of {id} was not asked"),
        ),
    ];
    questions.into_iter().find_map(|(answer, no, unknown)| match answer {
        Some(true) => None,
        Some(false) => Some(Obstacle::known(no)),
        None => Some(Obstacle::missing(unknown)),
    })
}

/// The obstacle that keeps the controller of this one from fencing the active one.
pub(super) fn fencing(
    situation: &Situation<'_>,
    active: &NameNode,
    other: &NameNode,
) -> Option<Obstacle> {
    let (id, active_id) = (brief(&other.id), brief(&active.id));
    let tests = active.fencing.iter().filter(|test| test.by == other.id);
    let Some(test) = tests.max_by_key(|test| test.tested_ms) else {
        return Some(Obstacle::missing(format!(
            "{id} has not tested that it can fence {active_id}"
        )));
    };
    let limit_ms = situation.overview.at_ms.saturating_sub(TEST_LIFETIME_MS);
    let is_recent = test.tested_ms.is_some_and(|tested_ms| tested_ms >= limit_ms);
    match test.ok {
        Some(false) => Some(Obstacle::known(format!("{id} cannot fence {active_id}"))),
        Some(true) if is_recent => None,
        Some(true) => Some(Obstacle::missing(format!(
            "{id} has not tested lately that it can fence {active_id}"
        ))),
        None => {
            Some(Obstacle::missing(format!("{id} could not test that it can fence {active_id}")))
        }
    }
}
