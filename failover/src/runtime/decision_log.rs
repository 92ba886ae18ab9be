use std::fmt::Display;

use tracing::{Level, debug, error, info, warn};

use crate::election::{CallId, Reason};
use crate::simulation::{self, ControllerEvent};
use crate::types::NameNodeId;

/// Logs a decision as a single line. Every decision is logged with an identical set of fields.
pub(super) fn log_decision(
    own: &NameNodeId,
    session: &dyn Display,
    call: Option<CallId>,
    reason: &Reason,
) {
    log(level(reason), own, session, call, reason);
    simulation::report(match reason {
        Reason::SessionOpened { .. } => ControllerEvent::SessionOpened,
        Reason::LockTaken => ControllerEvent::LockCreated,
        Reason::LockOurs => ControllerEvent::LockConfirmed,
        Reason::LockFree => ControllerEvent::LockFree,
        Reason::Activating => ControllerEvent::PromotionDecided,
        Reason::UnreportedLockChange => ControllerEvent::UnreportedLockChange,
        other => ControllerEvent::Other(std::mem::discriminant(other)),
    });
}

fn log(
    level: Level,
    own: &NameNodeId,
    session: &dyn Display,
    call: Option<CallId>,
    text: &dyn Display,
) {
    let NameNodeId { nameservice, namenode } = own;
    let call = call.map(|call| call.0);
    match level {
        Level::ERROR => error!(nameservice, namenode, %session, call, "{text}"),
        Level::WARN => warn!(nameservice, namenode, %session, call, "{text}"),
        Level::INFO => info!(nameservice, namenode, %session, call, "{text}"),
        _ => debug!(nameservice, namenode, %session, call, "{text}"),
    }
}

/// Returns the log level of a decision. An error requires action by an operator. A warning may help
/// to explain a later error.
fn level(reason: &Reason) -> Level {
    match reason {
        Reason::Stuck { .. }
        | Reason::BadBreadcrumb { .. }
        | Reason::UnreadableBreadcrumb { .. }
        | Reason::ParentMissing { .. }
        | Reason::OtherActive { .. }
        | Reason::Fatal(_)
        | Reason::Mismatch { again: true, .. } => Level::ERROR,
        Reason::SessionNotOpened { .. }
        | Reason::Disconnected
        | Reason::Expired
        | Reason::LockUnknown { .. }
        | Reason::RestoringLock
        | Reason::LockNotTakenOver(_)
        | Reason::Leaving { fence: true, .. }
        | Reason::BreadcrumbKept(_)
        | Reason::Flapping { .. }
        | Reason::StillStarting { .. }
        | Reason::NotFenced { .. }
        | Reason::FencingAborted(_)
        | Reason::Confirmed { .. }
        | Reason::BreadcrumbFailed(_)
        | Reason::ActivationFailed(_)
        | Reason::LeaseOut
        | Reason::NotDemoted(_)
        | Reason::Stalled { .. }
        | Reason::Mismatch { .. }
        | Reason::PeerNotCeded { .. }
        | Reason::FailoverEnded(Err(_))
        | Reason::StopTimedOut => Level::WARN,
        Reason::NoJournalQuorum(_) | Reason::Diverged => Level::ERROR,
        Reason::NotSteppingDown(_)
        | Reason::KeepingLockOfFailedNameNode(_)
        | Reason::SuspendedAndPossiblyStale
        | Reason::ActiveButReplaced
        | Reason::TakeoverRefused(_)
        | Reason::FinishingFailover(_)
        | Reason::DemotionPending
        | Reason::TakeoverAbandoned
        | Reason::NotReclaimingDuringPause
        | Reason::UnreportedLockChange => Level::WARN,
        Reason::StaleSession(_) | Reason::StaleAnswer(_) | Reason::AlreadyJoined => Level::DEBUG,
        _ => Level::INFO,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{ActiveNode, ServiceState};

    #[test]
    fn only_decisions_that_need_an_operator_are_errors() {
        let id = NameNodeId::new("ns1", "nn2");
        let node = ActiveNode { id, hostname: "h".to_owned(), port: 8020, zkfc_port: 8019 };
        let why = "no route".to_owned();
        let not_fenced = Reason::NotFenced { node: node.clone(), why, attempts: 1 };
        assert_eq!(level(&not_fenced), Level::WARN);
        let stuck_for = std::time::Duration::from_secs(9);
        assert_eq!(level(&Reason::Stuck { node, stuck_for, attempts: 3 }), Level::ERROR);
        let expected = ServiceState::Active;
        let reported = ServiceState::Standby;
        let mismatch = |again| Reason::Mismatch { expected, reported, again };
        assert_eq!(level(&mismatch(false)), Level::WARN);
        assert_eq!(level(&mismatch(true)), Level::ERROR);
        assert_eq!(level(&Reason::LockTaken), Level::INFO);
        assert_eq!(level(&Reason::AlreadyJoined), Level::DEBUG);
    }
}
