use std::fmt;
use std::time::Duration;

use hadoop_process::plural::counted;

use super::{CallId, LockError, SessionId, SessionSeq};
use crate::types::{ActiveNode, Health, NameNodeId, ServiceState};

/// A decision and its reason. Its text is the log line for the operator.
///
/// Only reports read a reason: the log, the history, the metrics and `/status`. Those depend on the
/// values and their order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Reason {
    /// A session is open.
    SessionOpened {
        /// The session id.
        owner: SessionId,
        /// The negotiated session timeout.
        timeout: Duration,
    },
    /// A session could not be opened.
    SessionNotOpened {
        /// The reason.
        fault: LockError,
        /// The time until the next attempt.
        again_in: Duration,
    },
    /// The connection is lost.
    Disconnected,
    /// The connection is restored.
    Reconnected,
    /// The session has expired.
    Expired,
    /// An event of an older session was dropped.
    StaleSession(SessionSeq),
    /// The response to a call that is no longer pending was dropped.
    StaleAnswer(CallId),
    /// The health of the NameNode has changed.
    HealthChanged {
        /// The previous health.
        from: Health,
        /// The current health.
        to: Health,
    },
    /// This node joins the election.
    Joining,
    /// This node is already in the election.
    AlreadyJoined,
    /// The NameNode is healthy, but this node must not request the lock yet.
    JoinDelayed {
        /// The remaining time.
        left: Duration,
    },
    /// Observers do not join.
    ObserverStaysOut,
    /// The NameNode has not reported its state yet.
    StateUnknown,
    /// This node leaves the election.
    Leaving {
        /// The reason.
        why: LeaveReason,
        /// Whether the next winner fences this node.
        fence: bool,
    },
    /// The breadcrumb could not be deleted while this node left the election.
    BreadcrumbKept(String),
    /// The breadcrumb is deleted: this node needs no fencing.
    BreadcrumbDeleted,
    /// This node has taken the lock.
    LockTaken,
    /// This node holds the lock already.
    LockOurs,
    /// Another node holds the lock.
    LockElsewhere,
    /// The lock is free.
    LockFree,
    /// The owner of the lock is unknown.
    LockUnknown {
        /// The reason.
        fault: LockError,
        /// The time until the next attempt.
        again_in: Duration,
    },
    /// ZooKeeper has lost its data, and this node's NameNode is active.
    RestoringLock,
    /// ZooKeeper has lost its data, and this node cannot restore the lock, usually because its
    /// NameNode is not active.
    ParentMissing {
        /// The time until the next check.
        again_in: Duration,
    },
    /// There is no breadcrumb, but another NameNode is active.
    OtherActive {
        /// The NameNode.
        node: NameNodeId,
        /// The time until the next attempt.
        again_in: Duration,
    },
    /// A wait because of flapping. The engine never waits for this reason, and does not produce it.
    Flapping {
        /// The number of activations within the window.
        recent: usize,
        /// The head start of the other nodes.
        wait: Duration,
    },
    /// There is no breadcrumb, so there is no previous active NameNode to fence.
    NoBreadcrumb,
    /// This node was active last.
    OwnBreadcrumb {
        /// Whether the breadcrumb's data differs from the data that this node would write now.
        differs: bool,
    },
    /// The last active node has this node's NameNode ID but a different host name.
    Namesake(ActiveNode),
    /// Another node was active last.
    ForeignBreadcrumb(ActiveNode),
    /// The breadcrumb does not match the configuration and cannot be used for fencing.
    BadBreadcrumb {
        /// The reason why the breadcrumb cannot be used.
        mismatch: String,
        /// The time until the next attempt.
        again_in: Duration,
    },
    /// The breadcrumb's data cannot be decoded.
    UnreadableBreadcrumb {
        /// The error in the breadcrumb's data.
        why: String,
        /// The time until the next attempt.
        again_in: Duration,
    },
    /// The old active NameNode is fenced.
    Fenced {
        /// The NameNode.
        node: ActiveNode,
        /// The successful step or method.
        by: String,
    },
    /// The old active NameNode counts as fenced, because an operator has confirmed that it is down.
    FencedByConfirmation(ActiveNode),
    /// The old active NameNode is no longer active.
    Harmless {
        /// The NameNode.
        node: ActiveNode,
        /// The state that the NameNode reports.
        state: ServiceState,
    },
    /// The old active is starting.
    StillStarting {
        /// The NameNode.
        node: ActiveNode,
        /// The time until the fencing methods are run anyway.
        patience: Duration,
    },
    /// Nothing proved that the old active NameNode is down.
    NotFenced {
        /// The NameNode.
        node: ActiveNode,
        /// The reason.
        why: String,
        /// The number of consecutive failures.
        attempts: u32,
    },
    /// The failover waits for an operator.
    Stuck {
        /// The old active.
        node: ActiveNode,
        /// The time since the first failure.
        stuck_for: Duration,
        /// The number of failed attempts.
        attempts: u32,
    },
    /// Fencing was aborted.
    FencingAborted(ActiveNode),
    /// An operator confirmed that the old active NameNode is down.
    Confirmed {
        /// The old active.
        node: NameNodeId,
        /// The operator.
        caller: String,
    },
    /// This node is about to write itself into the breadcrumb.
    WritingBreadcrumb,
    /// The breadcrumb could not be read or written.
    BreadcrumbFailed(LockError),
    /// The NameNode is being promoted.
    Activating,
    /// The NameNode is active.
    Activated {
        /// The time since this node took the lock.
        took: Duration,
    },
    /// The NameNode did not become active.
    ActivationFailed(String),
    /// The session is no longer known to be valid: another node may hold the lock.
    LeaseOut,
    /// The lock was lost while the NameNode was becoming active.
    LostWhileActivating,
    /// The NameNode is being demoted.
    Demoting,
    /// The NameNode is standby.
    Demoted,
    /// The NameNode did not confirm that it is standby.
    NotDemoted(String),
    /// This node rejoins later.
    Rejoining {
        /// The time until this node rejoins.
        wait: Duration,
    },
    /// The whole process stalled.
    Stalled {
        /// The length of the stall.
        gap: Duration,
    },
    /// The NameNode is not in the expected state.
    Mismatch {
        /// The requested state.
        expected: ServiceState,
        /// The reported state.
        reported: ServiceState,
        /// Whether this is the second consecutive mismatch.
        again: bool,
    },
    /// A request to give up the active role (`cedeActive`).
    CedeAsked {
        /// The caller.
        caller: String,
        /// The time to stay out of the election, in milliseconds.
        period_ms: i32,
    },
    /// A request to make this node's NameNode active (`gracefulFailover`).
    FailoverAsked {
        /// The caller.
        caller: String,
    },
    /// The NameNode was active already.
    FailoverNotNeeded,
    /// Other controllers are asked to cede.
    AskingToCede {
        /// The active NameNode.
        active: NameNodeId,
        /// The number of other controllers.
        others: usize,
    },
    /// Another controller did not leave the election when asked to cede.
    PeerNotCeded {
        /// The NameNode.
        peer: NameNodeId,
        /// The reason.
        why: String,
    },
    /// The active NameNode's controller has ceded.
    ActiveCeded(NameNodeId),
    /// The graceful failover has ended.
    FailoverEnded(Result<(), String>),
    /// This controller is paused.
    Paused {
        /// The caller.
        caller: String,
    },
    /// This controller is resumed.
    Resumed {
        /// The caller.
        caller: String,
    },
    /// An event is ignored because of a pause.
    IdleWhilePaused,
    /// The process is asked to stop.
    Stopping {
        /// Whether this node fails over to another node because its NameNode is active.
        hand_over: bool,
    },
    /// The shutdown has timed out.
    StopTimedOut,
    /// The session stays open for the next process.
    Detached,
    /// A fatal error has occurred, and the process exits.
    Fatal(String),
    /// The lock has moved from an earlier session of this controller to the current session.
    LockTakenOver,
    /// The lock of an earlier session could not be moved.
    LockNotTakenOver(LockError),
    /// A takeover waits for a majority of JournalNodes.
    NoJournalQuorum(String),
    /// A standby that is ready gets the first chance to take the lock.
    YieldingToReadyStandby {
        /// The standby that is ready.
        peer: NameNodeId,
        /// How long this node waits.
        wait: Duration,
    },
    /// A step-down would do harm.
    NotSteppingDown(String),
    /// A takeover by the standby would do harm.
    KeepingLockOfFailedNameNode(String),
    /// The local NameNode has transactions that the journal lacks.
    Diverged,
    /// The local NameNode may be promoted again.
    DivergenceEnded,
    /// The NameNode could not have responded to a health check.
    TimeoutExcused(&'static str),
    /// A suspended NameNode must not keep the lock.
    SuspendedAndPossiblyStale,
    /// The local NameNode is active, but has had a successor.
    ActiveButReplaced,
    /// The lock is not requested yet.
    TakeoverPostponed(&'static str),
    /// A standby's controller has not taken over from this stopping controller.
    TakeoverRefused(String),
    /// The shutdown waits for a failover.
    FinishingFailover(Duration),
    /// The process exits during a transition to standby.
    DemotionPending,
    /// The process exits during a graceful failover to this node.
    TakeoverAbandoned,
    /// A pause keeps this node from taking the lock back.
    NotReclaimingDuringPause,
    /// The periodic check has found a change of the lock.
    UnreportedLockChange,
}

impl fmt::Display for Reason {
    #[expect(clippy::too_many_lines, reason = "one arm for each variant")]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SessionOpened { owner, timeout } => {
                write!(f, "opened ZooKeeper session {owner} with a timeout of {}", ms(*timeout))
            }
            Self::SessionNotOpened { fault, again_in } => write!(
                f,
                "cannot open a ZooKeeper session ({fault}); staying out of the election and \
                 retrying in {}",
                ms(*again_in)
            ),
            Self::Disconnected => f.write_str(
                "disconnected from ZooKeeper; entering neutral mode, in which the NameNode keeps \
                 its current state",
            ),
            Self::Reconnected => f.write_str("connected to ZooKeeper"),
            Self::Expired => {
                f.write_str("the ZooKeeper session has expired; entering neutral mode")
            }
            Self::StaleSession(SessionSeq(no)) => {
                write!(f, "ignored an event from an earlier ZooKeeper session (number {no})")
            }
            Self::StaleAnswer(CallId(no)) => write!(f, "ignored a late response to call {no}"),
            Self::HealthChanged { from, to } => {
                write!(f, "the NameNode's health changed from {from} to {to}")
            }
            Self::Joining => f.write_str("joining the election"),
            Self::AlreadyJoined => f.write_str("this node is already in the election"),
            Self::JoinDelayed { left } => {
                write!(
                    f,
                    "the NameNode is healthy, but this node will not join the election for another \
                     {}",
                    ms(*left)
                )
            }
            Self::ObserverStaysOut => {
                f.write_str("not joining the election, because the NameNode is an observer")
            }
            Self::StateUnknown => {
                f.write_str("not joining the election until the NameNode reports its state")
            }
            Self::Leaving { why, fence: true } => {
                write!(
                    f,
                    "leaving the election: {why}; the next active node will fence this \
                     node if it was the last active node"
                )
            }
            Self::Leaving { why, fence: false } => {
                write!(f, "leaving the election: {why}; this node does not need to be fenced")
            }
            Self::BreadcrumbKept(why) => {
                write!(
                    f,
                    "did not delete the breadcrumb ({why}); the next active node will fence any \
                     node that the breadcrumb names"
                )
            }
            Self::BreadcrumbDeleted => f.write_str("deleted this node's breadcrumb"),
            Self::LockTaken => f.write_str("acquired the lock"),
            Self::LockOurs => f.write_str("this node holds the lock"),
            Self::LockElsewhere => f.write_str("another node holds the lock"),
            Self::LockFree => f.write_str("the lock is free"),
            Self::LockUnknown { fault, again_in } => {
                write!(
                    f,
                    "cannot determine which node holds the lock ({fault}); retrying in {}",
                    ms(*again_in)
                )
            }
            Self::Flapping { recent, wait } => write!(
                f,
                "this node is flapping (recent activations: {recent}), so it is waiting {} to let \
                 another node acquire the lock first. Find out why its NameNode does not stay \
                 active",
                ms(*wait)
            ),
            Self::RestoringLock => f.write_str(
                "ZooKeeper has lost its data, and this NameNode is active; recreating the \
                 nameservice's znode, the breadcrumb and the lock",
            ),
            Self::ParentMissing { again_in } => write!(
                f,
                "ZooKeeper has lost its data, including the record of which NameNode is active; \
                 waiting for the controller of the active NameNode. If that controller has exited, \
                 or if no NameNode is active, make sure that every unresponsive NameNode is down, \
                 run `zkfc-rs -formatZK`, and start the controllers that have exited. Checking \
                 again in {}",
                ms(*again_in)
            ),
            Self::OtherActive { node, again_in } => write!(
                f,
                "there is no breadcrumb, but {node} reports that it is active; leaving the lock to \
                 its controller. Start that controller if it is not running. Retrying in {}",
                ms(*again_in)
            ),
            Self::NoBreadcrumb => {
                f.write_str("there is no breadcrumb, so no NameNode needs to be fenced")
            }
            Self::OwnBreadcrumb { differs: false } => {
                f.write_str("the breadcrumb names this node, so no NameNode needs to be fenced")
            }
            Self::OwnBreadcrumb { differs: true } => f.write_str(
                "the breadcrumb names this node but contains outdated data, so no NameNode needs \
                 to be fenced; rewriting the breadcrumb",
            ),
            Self::Namesake(node) => write!(
                f,
                "the breadcrumb names {node}, which has the same NameNode ID as this node; \
                 checking whether it refers to this host"
            ),
            Self::ForeignBreadcrumb(node) => {
                write!(f, "the breadcrumb names {node}; fencing that NameNode before taking over")
            }
            Self::BadBreadcrumb { mismatch, again_in } => write!(
                f,
                "cannot fence the NameNode named in the breadcrumb: {mismatch}. Add that NameNode \
                 back to the configuration. Alternatively, make sure that it is not running, then \
                 run `zkfc-rs confirm-fenced` for it or delete the ActiveBreadCrumb znode. \
                 Retrying in {}",
                ms(*again_in)
            ),
            Self::UnreadableBreadcrumb { why, again_in } => write!(
                f,
                "cannot determine which NameNode to fence: {why}. Make sure that no NameNode is \
                 active, then delete the ActiveBreadCrumb znode (`zkfc-rs confirm-fenced` cannot \
                 be used without a NameNode ID). Retrying in {}",
                ms(*again_in)
            ),
            Self::Fenced { node, by } => write!(f, "fenced {node} using {by}"),
            Self::FencedByConfirmation(node) => write!(f, "fenced {node} using confirmation"),
            Self::Harmless { node, state } => {
                write!(f, "{node} is {state} and does not need to be fenced")
            }
            Self::StillStarting { node, patience } => write!(
                f,
                "{node} is still starting or too busy; the fencing methods will not run \
                 for another {}",
                ms(*patience)
            ),
            Self::NotFenced { node, why, attempts } => {
                write!(f, "could not fence {node} (attempt {attempts}): {why}")
            }
            Self::Stuck { node, stuck_for, attempts } => write!(
                f,
                "FAILOVER STUCK for {}: {node} could not be fenced (attempts: {attempts}) and no \
                 NameNode is active. If the old active NameNode is stopped and its host is up, \
                 start that NameNode and its controller. If that is not possible, make sure that \
                 the NameNode is not running (power off its host), then run \
                 `zkfc-rs confirm-fenced {}`",
                ms(*stuck_for),
                node.id.namenode
            ),
            Self::FencingAborted(node) => write!(
                f,
                "stopped fencing {node}, because this controller is exiting, may have lost the \
                 lock, or has found that its NameNode is an observer"
            ),
            Self::Confirmed { node, caller } => {
                write!(
                    f,
                    "{caller} has confirmed that {node} is not running, so that NameNode is \
                     considered fenced"
                )
            }
            Self::WritingBreadcrumb => f.write_str("writing the breadcrumb"),
            Self::BreadcrumbFailed(fault) => {
                write!(f, "cannot read or write the breadcrumb: {fault}")
            }
            Self::Activating => f.write_str("transitioning the NameNode to active"),
            Self::Activated { took } => {
                write!(
                    f,
                    "the NameNode is active ({} after this node acquired the lock)",
                    ms(*took)
                )
            }
            Self::ActivationFailed(why) => {
                write!(f, "the NameNode did not become active: {why}")
            }
            Self::LeaseOut => f.write_str(
                "ZooKeeper has not confirmed the session recently enough; waiting until the lock \
                 holder is known",
            ),
            Self::LostWhileActivating => {
                f.write_str("the lock was lost while the NameNode was becoming active")
            }
            Self::Demoting => f.write_str("transitioning the NameNode to standby"),
            Self::Demoted => f.write_str("the NameNode is now standby"),
            Self::NotDemoted(why) => {
                write!(f, "the NameNode did not confirm that it is standby: {why}")
            }
            Self::Rejoining { wait } => write!(f, "rejoining the election in {}", ms(*wait)),
            Self::Stalled { gap } => write!(
                f,
                "this process was stalled for {}; staying in neutral mode until the lock holder is \
                 known",
                ms(*gap)
            ),
            Self::Mismatch { expected, reported, again: false } => {
                write!(f, "the NameNode is {reported} but should be {expected}; checking again")
            }
            Self::Mismatch { expected, reported, again: true } => write!(
                f,
                "the NameNode is still {reported} but should be {expected}; another program has \
                 changed its state"
            ),
            Self::CedeAsked { caller, period_ms: ..=0 } => {
                write!(f, "{caller} allowed this node to rejoin the election")
            }
            Self::CedeAsked { caller, period_ms } => {
                write!(f, "{caller} asked this node to leave the election for {period_ms} ms")
            }
            Self::FailoverAsked { caller } => {
                write!(f, "{caller} requested a graceful failover to this node")
            }
            Self::FailoverNotNeeded => f.write_str("this node is already active"),
            Self::AskingToCede { active, others: 0 } => {
                write!(f, "asking active NameNode {active} to leave the election")
            }
            Self::AskingToCede { active, others } => {
                let others = counted(others, "other node");
                write!(f, "asking {others} and then active NameNode {active} to leave the election")
            }
            Self::PeerNotCeded { peer, why } => {
                write!(
                    f,
                    "{peer} did not leave the election: {why}; continuing the graceful \
                     failover anyway"
                )
            }
            Self::ActiveCeded(peer) => write!(f, "{peer} has left the election"),
            Self::FailoverEnded(Ok(())) => f.write_str("graceful failover completed"),
            Self::FailoverEnded(Err(why)) => write!(f, "graceful failover failed: {why}"),
            Self::Paused { caller } => {
                write!(
                    f,
                    "paused by {caller}: this node will not start an automatic failover until \
                     it is resumed"
                )
            }
            Self::Resumed { caller } => write!(f, "resumed by {caller}"),
            Self::IdleWhilePaused => {
                f.write_str("taking no action, because this controller is paused")
            }
            Self::Stopping { hand_over: true } => {
                f.write_str("failing over to another node before stopping")
            }
            Self::Stopping { hand_over: false } => f.write_str("stopping"),
            Self::StopTimedOut => f.write_str(
                "stopping without a failover, because the stop timeout has \
                 expired",
            ),
            Self::Detached => {
                f.write_str("stopping; the ZooKeeper session stays open for the next process")
            }
            Self::Fatal(why) => write!(f, "cannot continue: {why}"),
            Self::LockTakenOver => f.write_str(
                "took over the lock from the previous process or session; the NameNode stays active",
            ),
            Self::LockNotTakenOver(fault) => {
                write!(f, "cannot take over the lock from the previous session: {fault}")
            }
            Self::NoJournalQuorum(why) => write!(
                f,
                "not taking over, because the transition to active would fail: {why}. The failover will \
                 continue when a majority of JournalNodes is available"
            ),
            Self::YieldingToReadyStandby { peer, wait } => write!(
                f,
                "the NameNode is not ready to become active; waiting {} ms so that {peer} can acquire the \
                 lock first",
                wait.as_millis()
            ),
            Self::NotSteppingDown(why) => write!(f, "keeping the NameNode active: {why}"),
            Self::KeepingLockOfFailedNameNode(why) => write!(
                f,
                "the NameNode has failed, but the lock stays until the session expires: {why}"
            ),
            Self::Diverged => write!(
                f,
                "the NameNode has diverged: it has transactions that no JournalNode has, and may have \
                 missed a rollback. This controller will not promote it, because newer files would be \
                 lost. Follow \"Repair a diverged standby\" in docs/hdfs-upgrade.md"
            ),
            Self::DivergenceEnded => write!(f, "the NameNode no longer counts as diverged"),
            Self::TimeoutExcused(why) => {
                write!(f, "ignoring a health check that timed out, because {why}")
            }
            Self::SuspendedAndPossiblyStale => write!(
                f,
                "releasing the lock: the NameNode is suspended, and another NameNode may have been active \
                 in the meantime"
            ),
            Self::ActiveButReplaced => write!(
                f,
                "releasing the lock: the NameNode is still active, although another controller has taken \
                 over since its promotion"
            ),
            Self::TakeoverPostponed(why) => write!(f, "not requesting the lock yet, because {why}"),
            Self::TakeoverRefused(why) => {
                write!(f, "a standby's controller did not take over: {why}")
            }
            Self::FinishingFailover(wait) => write!(
                f,
                "delaying the exit for up to {} ms, because a failover is in progress. If this process is \
                 killed now, all NameNodes may remain standby until a controller runs",
                wait.as_millis()
            ),
            Self::DemotionPending => write!(
                f,
                "exiting while the NameNode's transition to standby is pending. When the transition \
                 completes, no NameNode is active until a controller takes over. If all controllers are \
                 stopped, start one"
            ),
            Self::TakeoverAbandoned => write!(
                f,
                "exiting during a failover to this node. The active NameNode may still become standby, and \
                 no NameNode is then active until a controller takes over. If all controllers are stopped, \
                 start one"
            ),
            Self::NotReclaimingDuringPause => write!(
                f,
                "releasing the lock: automatic failover is paused, and it is not certain that this \
                 NameNode is the only active NameNode"
            ),
            Self::UnreportedLockChange => write!(
                f,
                "ZooKeeper did not report a change of the lock; the periodic check has found the change. \
                 If this happens often, check the ZooKeeper servers and any proxy in front of them"
            ),
        }
    }
}

fn ms(duration: Duration) -> String {
    format!("{} ms", duration.as_millis())
}

/// The reason why a node leaves the election.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, derive_more::Display)]
pub enum LeaveReason {
    /// The node's NameNode is not healthy.
    #[display("the NameNode's health state is {_0}")]
    Health(Health),
    /// The node's NameNode is an observer.
    #[display("the NameNode is an observer")]
    Observer,
    /// The node's NameNode is not in the expected state.
    #[display("the NameNode is not in the expected state")]
    Mismatch,
    /// The node was asked to cede.
    #[display("this node was asked to leave")]
    Ceding,
    /// The process is exiting.
    #[display("the controller is stopping")]
    Stopping,
}
