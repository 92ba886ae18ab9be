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

/// The total suspension after which an active NameNode is killed. Hadoop adds a suspension to its
/// timeout for a journal write, so a resumed NameNode could answer a client's retry with an edit that
/// it never commits. The kill also releases the clients that have no timeout.
const MAX_SUSPENSION: Duration = Duration::from_secs(60);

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
    suspensions: Suspensions,
}

/// The suspensions that one journal write of the NameNode may have outlasted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Suspensions {
    total: Duration,
    /// The latest time at which the NameNode is known to have been suspended.
    counted_until: Option<Duration>,
}

impl Suspensions {
    /// Accounts for the time up to `now`, during which the NameNode was suspended or running.
    fn advance(&mut self, now: Duration, was_suspended: bool, write_timeout: Duration) {
        let elapsed = now.saturating_sub(self.counted_until.unwrap_or(now));
        if was_suspended {
            *self = Self { total: self.total + elapsed, counted_until: Some(now) };
        } else if elapsed >= write_timeout {
            *self = Self::default();
        }
    }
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
    /// Kill a NameNode that has been suspended for too long.
    KillAfterSuspension,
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
            suspensions: Suspensions::default(),
        }
    }

    /// Continues the expired lease of a NameNode that a previous process has suspended.
    pub(super) fn of_suspended(epochs: Epochs) -> Self {
        Self { phase: Phase::Suspended, ..Self::new(Duration::ZERO, epochs) }
    }

    /// Counts all time after the last known renewal as suspension.
    pub(super) fn suspended_after(mut self, renewed_at: Option<Duration>) -> Self {
        self.suspensions.counted_until = renewed_at.map(|at| at + LEASE_TTL);
        self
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

    /// Takes over the suspensions of the same NameNode's previous lease.
    pub(super) fn continue_suspensions_of(&mut self, previous: &Self) {
        self.suspensions = previous.suspensions;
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
    /// Suspensions add up until the NameNode has run for its whole `write_timeout` without one.
    ///
    /// `has_open_segment` is only called before a kill. Another controller may have
    /// made the NameNode standby just before the suspension, and a suspended process cannot report
    /// that. But only an active NameNode has an in-progress segment open.
    pub(super) fn advance(
        &mut self,
        now: Duration,
        write_timeout: Duration,
        has_open_segment: impl Fn() -> bool,
    ) -> Option<LeaseAction> {
        self.suspensions.advance(now, self.is_suspended(), write_timeout);
        let (phase, action) = match (self.phase, self.is_expired(now)) {
            // This precedes a renewal, because the enforcer may not have run for a long time.
            (Phase::Suspended, _)
                if self.suspensions.total >= MAX_SUSPENSION && has_open_segment() =>
            {
                (self.phase, Some(LeaseAction::KillAfterSuspension))
            }
            (Phase::Suspended, false) => (Phase::Serving, Some(LeaseAction::Resume)),
            (_, false) => (Phase::Serving, None),
            (Phase::Serving, true) => (Phase::Suspended, Some(LeaseAction::Suspend)),
            (Phase::Suspended, true) if self.is_superseded => match has_open_segment() {
                true => (self.phase, Some(LeaseAction::Kill)),
                false => {
                    (Phase::OnProbation { has_reported_active: false }, Some(LeaseAction::Resume))
                }
            },
            (Phase::OnProbation { has_reported_active: true }, true) => {
                (self.phase, Some(LeaseAction::Kill))
            }
            (phase, true) => (phase, None),
        };
        if phase == Phase::Suspended {
            self.suspensions.counted_until = Some(now);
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
    use super::LeaseAction::{Kill, KillAfterSuspension, Resume, Suspend};
    use super::*;

    const WRITE_TIMEOUT: Duration = Duration::from_secs(20);
    const OWN: [Option<u64>; 3] = [Some(4); 3];
    const HIGHER: [Option<u64>; 3] = [Some(5); 3];

    fn at(second: u64) -> Duration {
        Duration::from_secs(1000 + second)
    }

    fn suspended() -> Lease {
        let mut lease = Lease::new(at(0), OWN.to_vec());
        assert_eq!(lease.advance(at(2), WRITE_TIMEOUT, || true), None);
        assert_eq!(lease.advance(at(3), WRITE_TIMEOUT, || true), Some(Suspend));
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
        assert_eq!(lease.advance(at(62), WRITE_TIMEOUT, || true), None);
        lease.renew_by_lock(at(62));
        assert_eq!(lease.advance(at(62), WRITE_TIMEOUT, || true), Some(Resume));
        let mut lease = suspended();
        lease.record_epochs(at(20), &OWN.to_vec());
        assert_eq!(lease.advance(at(20), WRITE_TIMEOUT, || true), Some(Resume));
    }

    #[test]
    fn after_one_report_of_a_higher_epoch_only_the_lock_renews_the_lease() {
        let mut lease = suspended();
        lease.record_epochs(at(20), &vec![None, Some(5), None]);
        lease.record_epochs(at(21), &OWN.to_vec());
        assert_eq!(lease.advance(at(21), WRITE_TIMEOUT, || true), None);
        lease.renew_by_lock(at(22));
        assert_eq!(lease.advance(at(22), WRITE_TIMEOUT, || true), Some(Resume));
        assert_eq!(lease.judge(&OWN.to_vec()), EpochVerdict::Unchanged);
    }

    #[test]
    fn a_node_that_catches_up_with_the_own_epoch_does_not_contest_the_lease() {
        let lease = Lease::new(at(0), vec![Some(4), Some(4), Some(3)]);
        assert_eq!(lease.judge(&OWN.to_vec()), EpochVerdict::Unchanged);
    }

    /// Returns the second of the kill, if the lease is renewed in the given seconds.
    fn killed_at(
        mut lease: Lease,
        is_renewed: impl Fn(u64) -> bool,
        is_active: bool,
    ) -> Option<u64> {
        (3..600).find(|second| {
            if is_renewed(*second) {
                lease.renew_by_lock(at(*second));
            }
            lease.advance(at(*second), WRITE_TIMEOUT, || is_active) == Some(KillAfterSuspension)
        })
    }

    #[test]
    fn a_suspended_namenode_is_killed_after_a_minute_if_it_is_active() {
        assert_eq!(killed_at(suspended(), |_| false, true), Some(63));
        assert_eq!(killed_at(suspended(), |_| false, false), None);
        assert_eq!(killed_at(Lease::of_suspended(OWN.to_vec()), |_| false, true), Some(63));
    }

    #[test]
    fn suspensions_add_up_until_the_namenode_has_run_for_a_write_timeout() {
        // The NameNode is suspended for 40 s, and runs until 3 s after the last renewal.
        assert_eq!(killed_at(suspended(), |it| (43..=59).contains(&it), true), Some(82));
        assert_eq!(killed_at(suspended(), |it| (43..=60).contains(&it), true), Some(123));
        assert_eq!(killed_at(suspended(), |it| it % 50 >= 20, true), None);
        assert_eq!(killed_at(suspended(), |it| it % 10 == 0, true), Some(87));
    }

    #[test]
    fn a_restarted_controller_does_not_resume_a_namenode_after_a_long_suspension() {
        for (second, action) in [(62, Resume), (63, KillAfterSuspension)] {
            let mut lease = Lease::of_suspended(OWN.to_vec()).suspended_after(Some(at(0)));
            lease.renew_by_lock(at(second));
            assert_eq!(lease.advance(at(second), WRITE_TIMEOUT, || true), Some(action));
        }
    }

    #[test]
    fn suspensions_outlast_a_heartbeat_and_a_withdrawal() {
        let mut first = suspended();
        assert_eq!(first.advance(at(53), WRITE_TIMEOUT, || true), None);
        let copy = serde_json::from_str(&serde_json::to_string(&first).unwrap()).unwrap();
        let mut second = Lease::new(at(55), OWN.to_vec());
        second.continue_suspensions_of(&copy);
        assert_eq!(second.advance(at(58), WRITE_TIMEOUT, || true), Some(Suspend));
        assert_eq!(second.advance(at(68), WRITE_TIMEOUT, || true), Some(KillAfterSuspension));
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
        assert_eq!(lease.advance(at(0), WRITE_TIMEOUT, || true), None);
        let mut superseded = lease.clone();
        lease.record_epochs(at(1), &OWN.to_vec());
        assert_eq!(lease.advance(at(1), WRITE_TIMEOUT, || true), Some(Resume));
        superseded.record_epochs(at(1), &HIGHER.to_vec());
        assert_eq!(superseded.advance(at(1), WRITE_TIMEOUT, || true), Some(Kill));
    }

    #[test]
    fn a_superseded_namenode_without_an_open_segment_may_show_that_it_is_standby() {
        let mut lease = suspended();
        lease.record_epochs(at(4), &HIGHER.to_vec());
        assert_eq!(lease.advance(at(4), WRITE_TIMEOUT, || false), Some(Resume));
        assert_eq!(lease.advance(at(60), WRITE_TIMEOUT, || false), None);
        lease.record_active();
        assert_eq!(lease.advance(at(60), WRITE_TIMEOUT, || false), Some(Kill));
    }

    #[test]
    fn a_namenode_that_an_operator_has_resumed_runs_until_it_is_superseded() {
        let mut lease = suspended();
        lease.record_resumed_by_operator();
        lease.record_active();
        assert_eq!(lease.advance(at(60), WRITE_TIMEOUT, || true), None);
        lease.record_epochs(at(61), &HIGHER.to_vec());
        assert_eq!(lease.advance(at(61), WRITE_TIMEOUT, || true), None);
        lease.record_active();
        assert_eq!(lease.advance(at(61), WRITE_TIMEOUT, || true), Some(Kill));
    }
}
