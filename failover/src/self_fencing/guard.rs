use std::time::Duration;

use hadoop_common::mutant;

use crate::engine::Time;

/// The time for which a NameNode serves after the last proof.
pub(crate) const SERVES_FOR: Duration = Duration::from_secs(3);

/// The time after which a NameNode without proofs has stopped: a tenth more for clocks of different
/// speed, and a second for a keeper that is late.
const STOPPED_AFTER: Duration = Duration::from_millis(4300);

/// Returns the time that another controller waits after the promise of the JournalNodes.
pub(crate) fn stopped_after() -> Duration {
    if mutant::is("rely-on-self-fencing-too-early") { SERVES_FOR } else { STOPPED_AFTER }
}

/// The promised epoch of each JournalNode; `None` where it is unknown.
pub(super) type Epochs = Vec<Option<u64>>;

/// Decides whether an active NameNode may go on to serve. It does no I/O.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Guard {
    /// The last moment at which certainly no other controller had cut the NameNode off.
    proof: Time,
    /// The promised epochs at a time when this controller held the lock.
    known: Epochs,
}

/// The conclusion from the answers of the JournalNodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GuardDecision {
    /// No majority has promised another epoch.
    Unchanged,
    /// A majority has: another NameNode writes, or will.
    Superseded,
    /// Neither is certain.
    Unknown,
}

impl Guard {
    /// Begins to guard a NameNode whose controller holds the lock. `known` was read meanwhile.
    pub(super) fn new(now: Time, known: Epochs) -> Self {
        Self { proof: now, known }
    }

    /// Takes newer epochs. Without the lock they may contain a promise to another controller.
    pub(super) fn learn(&mut self, epochs: Epochs, holds_lock: bool) {
        if holds_lock || mutant::is("learn-epochs-without-the-lock") {
            self.known = epochs;
        }
    }

    /// Notes that this controller holds the lock.
    pub(super) fn hold_lock(&mut self, now: Time) {
        self.proof = self.proof.max(now);
    }

    /// Notes the answers to a question.
    pub(super) fn hear(&mut self, asked: Time, now: Time, answers: &Epochs) -> GuardDecision {
        let verdict = self.judge(answers);
        if verdict == GuardDecision::Unchanged {
            let at = if mutant::is("count-self-fencing-from-the-answer") { now } else { asked };
            self.proof = self.proof.max(at);
        }
        verdict
    }

    /// Returns what these answers prove, also before all have arrived.
    pub(super) fn judge(&self, answers: &Epochs) -> GuardDecision {
        let majority = self.known.len() / 2 + 1;
        let both = || self.known.iter().zip(answers).filter_map(|(old, new)| old.zip(*new));
        let is_same = |(old, new): &(u64, u64)| old == new || mutant::is("ignore-new-epochs");
        if both().filter(is_same).count() >= majority {
            GuardDecision::Unchanged
        } else if both().filter(|(old, new)| old != new).count() >= majority {
            GuardDecision::Superseded
        } else {
            GuardDecision::Unknown
        }
    }

    /// Whether the NameNode must not serve now.
    pub(super) fn must_stop(&self, now: Time) -> bool {
        now.since(self.proof) >= SERVES_FOR
    }
}

/// Whether as many epochs are known as a proof needs.
pub(super) fn is_majority(epochs: &Epochs) -> bool {
    epochs.iter().flatten().count() > epochs.len() / 2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_minority_proves_nothing() {
        let guard = Guard::new(Time::default(), vec![Some(4), Some(4), None]);
        for (answers, verdict) in [
            ([Some(4), Some(4), None], GuardDecision::Unchanged),
            ([Some(4), Some(5), Some(5)], GuardDecision::Unknown),
            ([Some(5), Some(5), None], GuardDecision::Superseded),
            ([Some(4), None, Some(4)], GuardDecision::Unknown),
            ([None; 3], GuardDecision::Unknown),
        ] {
            assert_eq!(guard.judge(&answers.to_vec()), verdict, "{answers:?}");
        }
        assert!(is_majority(&vec![Some(1), Some(1), None]));
        assert!(!is_majority(&vec![Some(1), None]));
        assert!(!is_majority(&Vec::new()));
    }
}
