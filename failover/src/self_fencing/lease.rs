//! The decision logic of self-fencing. All times are measured from boot, and include time that the
//! host spent suspended.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Duration;

use hadoop_conf::majority;
use serde::{Deserialize, Serialize};

/// The time for which a NameNode may serve after the last renewal.
pub(super) const LEASE_TTL: Duration = Duration::from_secs(3);

/// The time that another controller waits after it has raised the epoch: the lease TTL, plus 10%
/// for clock drift, plus one second in case the enforcer runs late.
pub(crate) const EXPIRY_WAIT: Duration =
    Duration::from_millis(LEASE_TTL.as_millis() as u64 * 11 / 10 + 1000);

/// The time after which a suspended NameNode is killed if it keeps callers waiting. Their calls have
/// no timeout by default, and Hadoop's NameNode would have aborted at its next write.
const MAX_SUSPENSION: Duration = Duration::from_secs(60);

/// How long calls must have been waiting before that kill. When a partition ends, calls can arrive
/// before the responses that renew the lease.
const MIN_CALLER_WAIT: Duration = Duration::from_secs(10);

/// The shortest silence after which the watchdog takes over: more than two missed heartbeats, and
/// less than the second that [`EXPIRY_WAIT`] allows for a late enforcer.
const MIN_SILENCE: Duration = Duration::from_millis(700);

/// The promised epoch of each JournalNode; `None` if the node did not respond.
pub(super) type Epochs = Vec<Option<u64>>;

/// The right of an active NameNode to serve.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Lease {
    /// The latest time at which this controller could rule out that another controller had raised
    /// the epoch.
    renewed_at: Duration,
    /// The JournalNodes' promised epochs, as read while this controller held the lock.
    own_epochs: Epochs,
    /// Whether a majority of JournalNodes has promised an epoch higher than `own_epochs`.
    is_superseded: bool,
    /// Whether any JournalNode has reported a higher epoch. The other nodes may have promised that
    /// epoch too and forgotten it, so only the lock can renew the lease from then on.
    #[serde(default)]
    is_contested: bool,
    phase: Phase,
    #[serde(default)]
    callers: Callers,
}

/// What is known about the callers of a suspended NameNode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Callers {
    /// The time of the first check during this suspension.
    checked_since: Option<Duration>,
    /// The time since which every check has found a waiting call.
    waiting_since: Option<Duration>,
    have_waited_too_long: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Phase {
    Serving,
    Suspended,
    /// The NameNode is running although the lease has expired, because an operator has resumed it
    /// or it appears to be standby. It is killed if it reports being active after its epoch has
    /// been superseded.
    OnProbation {
        has_reported_active: bool,
    },
}

/// A signal for the NameNode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LeaseAction {
    Suspend,
    Resume,
    /// Kill a NameNode that is superseded.
    Kill,
    /// Kill a suspended NameNode, so that its callers try another NameNode.
    ReleaseCallers,
}

/// The result of comparing the epochs that the JournalNodes report with the lease's own epochs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EpochVerdict {
    /// A majority of JournalNodes still reports the lease's own epochs, and no node has reported
    /// a higher epoch.
    Unchanged,
    /// A majority has promised a higher epoch, so this NameNode can no longer write.
    Superseded,
    /// A minority has promised a higher epoch. That is no proof that the NameNode cannot write.
    Contested,
    /// Too few JournalNodes agree.
    Unknown,
}

impl Lease {
    /// Starts a lease for a NameNode whose controller held the lock while it read `epochs`.
    pub(super) fn new(now: Duration, epochs: Epochs) -> Self {
        let own_epochs = fill_in_missing(epochs);
        Self {
            renewed_at: now,
            own_epochs,
            is_superseded: false,
            is_contested: false,
            phase: Phase::Serving,
            callers: Callers::default(),
        }
    }

    /// Continues the expired lease of a NameNode that a previous process has suspended.
    pub(super) fn of_suspended(epochs: Epochs) -> Self {
        Self { phase: Phase::Suspended, ..Self::new(Duration::ZERO, epochs) }
    }

    /// Replaces the epochs that count as this NameNode's own. The controller must have held the
    /// lock while it read them, or else they could include another controller's epoch.
    pub(super) fn learn_epochs(&mut self, epochs: Epochs) {
        self.own_epochs = fill_in_missing(epochs);
    }

    /// Renews the lease, because this controller holds the lock and no other NameNode was active.
    pub(super) fn renew_by_lock(&mut self, now: Duration) {
        self.renewed_at = self.renewed_at.max(now);
        self.is_superseded = false;
        self.is_contested = false;
    }

    /// Records the responses to a request that was sent to the JournalNodes at `requested_at`.
    pub(super) fn record_epochs(&mut self, requested_at: Duration, epochs: &Epochs) {
        match self.judge(epochs) {
            EpochVerdict::Unchanged => {
                self.renewed_at = self.renewed_at.max(requested_at);
            }
            EpochVerdict::Superseded => {
                self.is_superseded = true;
                self.is_contested = true;
            }
            EpochVerdict::Contested => self.is_contested = true,
            EpochVerdict::Unknown => {}
        }
    }

    /// Compares `epochs` with the lease's own epochs. Some JournalNodes may not have responded yet.
    pub(super) fn judge(&self, epochs: &Epochs) -> EpochVerdict {
        let needed = majority(self.own_epochs.len());
        let pairs = || self.own_epochs.iter().zip(epochs).filter_map(|(own, new)| own.zip(*new));
        // A node that was down may catch up with the NameNode's own epoch.
        let has_higher_epoch = epochs.iter().max() > self.own_epochs.iter().max();
        if pairs().filter(|(own, new)| new > own).count() >= needed {
            EpochVerdict::Superseded
        } else if has_higher_epoch || self.is_contested {
            EpochVerdict::Contested
        } else if pairs().filter(|(own, new)| own == new).count() >= needed {
            EpochVerdict::Unchanged
        } else {
            EpochVerdict::Unknown
        }
    }

    /// Records that the NameNode has reported that it is active.
    pub(super) fn record_active(&mut self) {
        if let Phase::OnProbation { has_reported_active } = &mut self.phase {
            *has_reported_active = self.is_superseded;
        }
    }

    /// Records whether calls are waiting for the NameNode. Call this regularly during a suspension.
    pub(super) fn record_callers(&mut self, now: Duration, are_waiting: bool) {
        let callers = &mut self.callers;
        let checked_since = *callers.checked_since.get_or_insert(now);
        callers.waiting_since = are_waiting.then(|| callers.waiting_since.unwrap_or(now));
        callers.have_waited_too_long = now >= checked_since + MAX_SUSPENSION
            && callers.waiting_since.is_some_and(|since| now >= since + MIN_CALLER_WAIT);
    }

    /// Returns how long after `now` a silent controller must be replaced as the lease's enforcer.
    /// The controller reports a suspension before it sends the signal, so that report is not enough.
    pub(super) fn silence_timeout(&self, now: Duration, is_halted: bool) -> Duration {
        match self.phase {
            Phase::Suspended if is_halted => LEASE_TTL,
            Phase::OnProbation { .. } => LEASE_TTL,
            _ => (self.renewed_at + LEASE_TTL).saturating_sub(now).max(MIN_SILENCE),
        }
    }

    /// Records that another program or an operator has resumed the NameNode.
    pub(super) fn record_resumed_by_operator(&mut self) {
        self.phase = Phase::OnProbation { has_reported_active: false };
    }

    /// Advances the lease to its current phase, and returns the signal to send to the NameNode.
    ///
    /// `has_open_segment` is only called before a kill. Another controller may have
    /// made the NameNode standby just before the suspension, and a suspended process cannot report
    /// that. But only an active NameNode has an in-progress segment open.
    pub(super) fn advance(
        &mut self,
        now: Duration,
        has_open_segment: impl Fn() -> bool,
    ) -> Option<LeaseAction> {
        let (phase, action) = match (self.phase, self.is_expired(now)) {
            (Phase::Suspended, false) => (Phase::Serving, Some(LeaseAction::Resume)),
            (_, false) => (Phase::Serving, None),
            (Phase::Serving, true) => (Phase::Suspended, Some(LeaseAction::Suspend)),
            (Phase::Suspended, true) if self.is_superseded => match has_open_segment() {
                true => (self.phase, Some(LeaseAction::Kill)),
                false => {
                    (Phase::OnProbation { has_reported_active: false }, Some(LeaseAction::Resume))
                }
            },
            (Phase::Suspended, true) if self.callers.have_waited_too_long && has_open_segment() => {
                (self.phase, Some(LeaseAction::ReleaseCallers))
            }
            (Phase::OnProbation { has_reported_active: true }, true) => {
                (self.phase, Some(LeaseAction::Kill))
            }
            (phase, true) => (phase, None),
        };
        if phase != Phase::Suspended || self.phase != Phase::Suspended {
            self.callers = Callers::default();
        }
        self.phase = phase;
        action
    }

    pub(super) fn is_expired(&self, now: Duration) -> bool {
        now.saturating_sub(self.renewed_at) >= LEASE_TTL
    }

    pub(super) fn is_suspended(&self) -> bool {
        self.phase == Phase::Suspended
    }
}

/// Whether a majority of JournalNodes has responded.
pub(super) fn is_majority(epochs: &Epochs) -> bool {
    epochs.iter().flatten().count() >= majority(epochs.len())
}

/// Whether a new list of JournalNodes keeps its majority after as many further failures as the old
/// list does, given the responses of both lists.
pub(super) fn is_no_weaker(new: &Epochs, old: &Epochs) -> bool {
    let margin = |epochs: &Epochs| {
        epochs.iter().flatten().count().saturating_sub(majority(epochs.len()) - 1)
    };
    margin(new) >= margin(old).max(1)
}

/// Fills in the epoch of each JournalNode that did not respond, using the highest epoch that a
/// majority has reached. The JournalNode can then help renew the lease once it responds again. This
/// is safe because another controller reads the epochs of a majority first, and so chooses a higher
/// epoch.
fn fill_in_missing(epochs: Epochs) -> Epochs {
    let mut descending: Vec<u64> = epochs.iter().flatten().copied().collect();
    descending.sort_unstable_by(|one, other| other.cmp(one));
    let reached_by_majority = descending.get(majority(epochs.len()) - 1).copied();
    epochs.into_iter().map(|epoch| epoch.or(reached_by_majority)).collect()
}

#[cfg(test)]
mod tests {
    use super::LeaseAction::{Kill, ReleaseCallers, Resume, Suspend};
    use super::*;

    const OWN: [Option<u64>; 3] = [Some(4); 3];
    const HIGHER: [Option<u64>; 3] = [Some(5); 3];

    fn at(second: u64) -> Duration {
        Duration::from_secs(1000 + second)
    }

    fn suspended() -> Lease {
        let mut lease = Lease::new(at(0), OWN.to_vec());
        assert_eq!(lease.advance(at(2), || true), None);
        assert_eq!(lease.advance(at(3), || true), Some(Suspend));
        lease
    }

    #[test]
    fn epoch_verdict_needs_a_majority() {
        let lease = Lease::new(at(0), vec![Some(4), Some(4), None]);
        for (epochs, verdict) in [
            ([Some(4), Some(4), None], EpochVerdict::Unchanged),
            ([Some(4), None, Some(4)], EpochVerdict::Unchanged),
            ([Some(4), Some(5), None], EpochVerdict::Contested),
            ([Some(4), Some(5), Some(4)], EpochVerdict::Contested),
            ([Some(4), Some(5), Some(5)], EpochVerdict::Superseded),
            ([Some(5), Some(5), None], EpochVerdict::Superseded),
            ([Some(0), Some(0), None], EpochVerdict::Unknown),
            ([None; 3], EpochVerdict::Unknown),
        ] {
            assert_eq!(lease.judge(&epochs.to_vec()), verdict, "{epochs:?}");
        }
        assert!(is_majority(&vec![Some(1), Some(1), None]));
        assert!(!is_majority(&vec![Some(1), None]));
        assert!(!is_majority(&Vec::new()));
    }

    #[test]
    fn a_lease_moves_only_to_journalnodes_that_survive_as_many_failures() {
        let list = |up, total| (0..total).map(|node| (node < up).then_some(4)).collect();
        assert!(is_no_weaker(&list(3, 3), &list(3, 5)));
        assert!(is_no_weaker(&list(4, 5), &list(2, 3)));
        assert!(is_no_weaker(&list(3, 3), &list(3, 3)));
        assert!(!is_no_weaker(&list(3, 5), &list(3, 3)));
        assert!(!is_no_weaker(&list(1, 3), &list(0, 3)));
    }

    #[test]
    fn a_silent_node_does_not_inherit_the_epoch_of_a_minority() {
        assert_eq!(fill_in_missing(vec![Some(5), Some(4), None]), [Some(5), Some(4), Some(4)]);
        assert_eq!(fill_in_missing(vec![Some(5), None, None]), [Some(5), None, None]);
    }

    #[test]
    fn a_suspended_namenode_is_resumed_by_the_lock_or_by_unchanged_epochs() {
        let mut lease = suspended();
        assert_eq!(lease.advance(at(600), || true), None);
        lease.renew_by_lock(at(600));
        assert_eq!(lease.advance(at(600), || true), Some(Resume));
        let mut lease = suspended();
        lease.record_epochs(at(20), &OWN.to_vec());
        assert_eq!(lease.advance(at(20), || true), Some(Resume));
    }

    #[test]
    fn after_one_report_of_a_higher_epoch_only_the_lock_renews_the_lease() {
        let mut lease = suspended();
        lease.record_epochs(at(20), &vec![None, Some(5), None]);
        lease.record_epochs(at(21), &OWN.to_vec());
        assert_eq!(lease.advance(at(21), || true), None);
        lease.renew_by_lock(at(22));
        assert_eq!(lease.advance(at(22), || true), Some(Resume));
        assert_eq!(lease.judge(&OWN.to_vec()), EpochVerdict::Unchanged);
    }

    #[test]
    fn a_node_that_catches_up_with_the_own_epoch_does_not_contest_the_lease() {
        let lease = Lease::new(at(0), vec![Some(4), Some(4), Some(3)]);
        assert_eq!(lease.judge(&OWN.to_vec()), EpochVerdict::Unchanged);
    }

    /// Returns the second of the first action, if calls are waiting in the given seconds.
    fn first_action(
        lease: &mut Lease,
        waits: impl Fn(u64) -> bool,
        is_active: bool,
    ) -> Option<(u64, LeaseAction)> {
        (3..600).find_map(|second| {
            lease.record_callers(at(second), waits(second));
            Some((second, lease.advance(at(second), || is_active)?))
        })
    }

    #[test]
    fn a_suspended_namenode_is_killed_only_if_it_is_active_and_keeps_callers_waiting() {
        assert_eq!(first_action(&mut suspended(), |_| true, true), Some((63, ReleaseCallers)));
        assert_eq!(
            first_action(&mut suspended(), |it| it >= 200, true),
            Some((210, ReleaseCallers))
        );
        assert_eq!(first_action(&mut suspended(), |_| true, false), None);
        assert_eq!(first_action(&mut suspended(), |_| false, true), None);
        assert_eq!(first_action(&mut suspended(), |it| it % 10 > 0, true), None);
    }

    #[test]
    fn each_suspension_starts_the_wait_of_the_callers_again() {
        let mut lease = suspended();
        lease.record_callers(at(3), true);
        lease.record_callers(at(63), true);
        lease.renew_by_lock(at(63));
        assert_eq!(lease.advance(at(63), || true), Some(Resume));
        assert_eq!(lease.advance(at(70), || true), Some(Suspend));
        lease.record_callers(at(70), true);
        assert_eq!(lease.advance(at(70), || true), None);
    }

    #[test]
    fn a_silent_controller_is_replaced_before_a_successor_can_be_promoted() {
        let lease = Lease::new(at(0), OWN.to_vec());
        for age in (0..3000).step_by(50).map(Duration::from_millis) {
            let replaced_after = age + lease.silence_timeout(at(0) + age, false);
            assert!((LEASE_TTL..LEASE_TTL + Duration::from_secs(1)).contains(&replaced_after));
        }
        assert_eq!(suspended().silence_timeout(at(60), true), LEASE_TTL);
        assert_eq!(suspended().silence_timeout(at(3), false), MIN_SILENCE);
    }

    #[test]
    fn a_restarted_controller_kills_only_a_superseded_namenode() {
        let mut lease = Lease::of_suspended(OWN.to_vec());
        assert_eq!(lease.advance(at(0), || true), None);
        let mut superseded = lease.clone();
        lease.record_epochs(at(1), &OWN.to_vec());
        assert_eq!(lease.advance(at(1), || true), Some(Resume));
        superseded.record_epochs(at(1), &HIGHER.to_vec());
        assert_eq!(superseded.advance(at(1), || true), Some(Kill));
    }

    #[test]
    fn a_superseded_namenode_without_an_open_segment_may_show_that_it_is_standby() {
        let mut lease = suspended();
        lease.record_epochs(at(4), &HIGHER.to_vec());
        assert_eq!(lease.advance(at(4), || false), Some(Resume));
        assert_eq!(lease.advance(at(60), || false), None);
        lease.record_active();
        assert_eq!(lease.advance(at(60), || false), Some(Kill));
    }

    #[test]
    fn a_namenode_that_an_operator_has_resumed_runs_until_it_is_superseded() {
        let mut lease = suspended();
        lease.record_resumed_by_operator();
        lease.record_active();
        assert_eq!(lease.advance(at(60), || true), None);
        lease.record_epochs(at(61), &HIGHER.to_vec());
        assert_eq!(lease.advance(at(61), || true), None);
        lease.record_active();
        assert_eq!(lease.advance(at(61), || true), Some(Kill));
    }
}
