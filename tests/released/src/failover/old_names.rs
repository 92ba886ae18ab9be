//! The names that programs written against earlier releases import from `failover`,
//! including the names that are now aliases.

mod cli {
    use failover::cli::{
        Action, Arguments, FormatOutcome, FormatRequest, USAGE, confirm, format, run,
    };
}

mod controller {
    use failover::controller::{
        ControllerHandle, Ended, EventLoop, Mailbox, NameNodes, Parts, Timeline,
    };
}

mod daemon {
    use failover::daemon::{Daemon, Exit, stop_signal};
}

mod engine {
    use failover::engine::{
        Answer, Breadcrumb, Call, CallNo, Command, Controller, ElectorState, Event, Evidence,
        EvidencePolicy, Fault, FenceOutcome, FlapGuard, Leaving, LockFault, OwnerId, Reason,
        Refusal, RequestNo, SessionEvent, SessionNo, Settings, Status, Step, Stop, Stuck, Time,
        Timer,
    };

    variants!(Reason: SessionOpened, SessionNotOpened, Disconnected, Reconnected, Expired,
        StaleSession, StaleAnswer, HealthChanged, Joining, AlreadyJoined, JoinDelayed,
        ObserverStaysOut, StateUnknown, Leaving, BreadcrumbKept, BreadcrumbDeleted, LockTaken,
        LockOurs, LockElsewhere, LockFree, LockUnknown, RestoringLock, ParentMissing, OtherActive,
        Flapping, NoBreadcrumb, OwnBreadcrumb, Namesake, ForeignBreadcrumb, BadBreadcrumb,
        UnreadableBreadcrumb, Fenced, Harmless, StillStarting, NotFenced, Stuck, FencingAborted,
        Confirmed, Evident, WritingBreadcrumb, BreadcrumbFailed, Activating, Activated,
        ActivationFailed, LeaseOut, LostWhileActivating, Demoting, Demoted, NotDemoted, Rejoining,
        Stalled, Mismatch, CedeAsked, FailoverAsked, FailoverNotNeeded, AskingToCede, PeerNotCeded,
        ActiveCeded, FailoverEnded, Paused, Resumed, IdleWhilePaused, Stopping, StopTimedOut,
        Detached, Fatal);
}

mod fence {
    use failover::fence::{
        CheckResult, CheckState, CommaRule, FenceConfigError, FenceOptions, FenceReport,
        FenceTarget, Fencer, HeadStart, KnownHosts, MethodAttempt, Outcome, ShellOptions,
        SshOptions,
    };
}

mod http {
    use failover::http::{
        ControllerStatus, Counters, FailoverSummary, SessionStatus, StatusServer, StatusSource,
        StuckFencing,
    };

    fn is_unwind_safe(
        server: StatusServer,
    ) -> impl std::panic::UnwindSafe + std::panic::RefUnwindSafe {
        server
    }
}

mod ledger {
    use failover::ledger::{
        Confirmation, FailoverRecord, History, Ledger, LedgerError, Outcome, Paused, Phases,
        Standing, ZooKeeperLedger,
    };

    methods!(FailoverRecord: is_own);
    methods!(History: add, latest_first, read, text);
    methods!(LedgerError: is_lost_contact);
    methods!(Outcome: is_activated);
}

mod lock {
    use failover::lock::{
        AclEntry, AuthEntry, BadAcl, BadAuth, Breadcrumb, LockError, LockOwner, LockService,
        LockSession, SessionEvent, SessionId,
    };

    methods!(AclEntry: creator_all, parse_list);
    methods!(AuthEntry: parse_list);
    methods!(LockError: is_worth_a_retry);
    methods!(SessionEvent: is_final);
}

mod lock_memory {
    use failover::lock::memory::{MemoryEnsemble, MemoryLedger, MemorySession, Request};

    methods!(
        MemoryEnsemble:
        breadcrumb, breadcrumb_mzxid, delete_lock, disconnect, expire, fail_next, is_marked,
        lock, lose_next_answer, new, reconnect, refuse_credentials, sessions,
        set_parent_exists
    );
}

mod lock_zookeeper {
    use failover::lock::zookeeper::{
        Administration, AncestorAcls, ElectionPaths, Ensemble, Znode, Znodes, ZooKeeperLock,
        ZooKeeperSession,
    };

    methods!(Administration: clear, close, create, lock_owner, paths, session);
    methods!(ElectionPaths: below, components, ledger);
    methods!(Ensemble: ask, new);
    methods!(Znodes: acl, create, delete, delete_if, members, paths, read, watch, write);
    methods!(ZooKeeperLock: administer, new, paths, session);
    methods!(ZooKeeperSession: znodes);
}

mod logging {
    use failover::logging::install;
}

mod namenode {
    use failover::namenode::{
        CallOptions, Fault, FaultKind, HealthMonitor, HealthReport, HealthSettings, NameNode,
        ServiceStatus, ThreadDump, ThreadDumpError,
    };
}

mod rpc {
    use failover::rpc::{
        Admins, CallFailure, ControllerCalls, PeerController, Requester, ZkfcProtocol,
        server_options,
    };
}

mod settings {
    use failover::settings::{
        ACL, AUTH, ControllerSettings, EvidenceSettings, HealthSettings, Host, KERBEROS_PRINCIPAL,
        NameNodeSettings, NameserviceSettings, STATUS_HTTP_ADDRESS, SaslLogin, StartFailure,
        StrangeNode, SystemHost, TlsFiles, TransitionSettings, ZKFC_PORT, ZooKeeperSettings,
        local_kerberos_options, local_namenode,
    };
}

mod tools {
    use failover::tools::{Context, Tools};
}

mod tools_check_fence {
    use failover::tools::check_fence::{Options, TargetCheck, check};
}

mod tools_cluster {
    use failover::tools::cluster::{
        ElectionView, Member, MemberFault, Members, NameNodeView, Named, NameserviceView, Role,
        look, servers_of,
    };

    methods!(Named: text);
}

mod tools_doctor {
    use failover::tools::doctor::{Finding, Options, Verdict};
}

mod tools_history {
    use failover::tools::history::Options;
}

mod tools_status {
    use failover::tools::status::Options;
}

mod tools_wishes {
    use failover::tools::wishes::{
        ConfirmOptions, PauseOptions, Refusal, ResumeOptions, check_target,
    };
}

mod types {
    use failover::types::{ActiveNode, BadActiveNode, Health, NameNodeId, ServiceState};
}

/// A private field would forbid this.
fn change(settings: ::failover::settings::ControllerSettings) -> impl Sized {
    ::failover::settings::ControllerSettings { exit_without_zookeeper: true, ..settings }
}
