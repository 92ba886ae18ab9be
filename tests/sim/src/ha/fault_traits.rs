//! Everything that the generator and the checks must know about a kind of fault. They take all
//! else from the sampled state of the cluster.

use test_support::fault::{Fault, Role, Shutdown};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Length {
    /// The fault has its whole effect at its beginning.
    Moment,
    /// The restart of a daemon.
    Restart,
    /// Usually a fraction of a second.
    Burst,
    /// The reboot of a host.
    Reboot,
    #[default]
    Any,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct FaultTraits {
    pub(super) length: Length,
    /// Whether the fault gives no reason for a failover away from the first active NameNode.
    pub(super) is_routine: bool,
    /// Whether a transition can follow within milliseconds of the fault's beginning.
    pub(super) can_start_failover: bool,
    /// Whether the fault changes the course of the reference but not of `zkfc-rs`. Hadoop's ZKFC
    /// never notices a lost notification, fails over instead of reloading, takes the lock of a
    /// falsely expired session for another node's, and does not restore a
    /// lost breadcrumb.
    pub(super) affects_only_reference: bool,
}

pub(super) fn traits(fault: Fault) -> FaultTraits {
    use Fault::*;
    use Length::*;
    let serious = FaultTraits::default();
    let routine = FaultTraits { is_routine: true, ..serious };
    let of_host = |role| if role == Role::Active { serious } else { routine };
    let trigger = |length, base| FaultTraits { length, can_start_failover: true, ..base };
    match fault {
        Paused | SafeMode(_) | ResponseLost(_) | SshDown(_) | Observer(_) | PromotionFails(_)
        | PromotionHangs(_) | DemotionFails(_) | Containerized(_) => routine,
        FencingConfirmed => FaultTraits { length: Moment, ..routine },
        NotificationLost(_) | Reconfigured(..) => {
            FaultTraits { affects_only_reference: true, ..routine }
        }
        ControllerDown(_, Shutdown::Reload) => {
            FaultTraits { length: Restart, affects_only_reference: true, ..routine }
        }
        ControllerDown(role, Shutdown::Stop) => trigger(Any, of_host(role)),
        ControllerDown(role, Shutdown::Crash)
        | ControllerFrozen(role)
        | GcPause(role)
        | NameNodeFrozen(role)
        | NameNodeDown(role)
        | NameNodeUnhealthy(role)
        | NameNodeDiskStalled(role)
        | SlowNetwork(role)
        | Partitioned(role, ..) => of_host(role),
        NameNodeBusy(role) => FaultTraits { length: Burst, ..of_host(role) },
        PowerLoss(role) => FaultTraits { length: Reboot, ..of_host(role) },
        HostShutdown(role) => trigger(Reboot, of_host(role)),
        FalseExpiry(role) => {
            FaultTraits { affects_only_reference: true, ..trigger(Moment, of_host(role)) }
        }
        SessionExpired(role) | ManualDemotion(role) => trigger(Moment, of_host(role)),
        Reconnection(_) => trigger(Moment, routine),
        FailoverTo(_) => trigger(Moment, serious),
        HadoopController(_) | Renamed(_) => trigger(Any, serious),
        ZooKeeperDataLost => FaultTraits { affects_only_reference: true, ..serious },
        ActiveKilled => FaultTraits { length: Restart, ..serious },
        ZooKeeperDown(_)
        | ZooKeeperServerDown(_)
        | JournalNodesDown(_)
        | JournalNodeDown(..)
        | JournalNodeFrozen(_)
        | Journal(_)
        | Slow(..)
        | Machine(_) => serious,
    }
}
