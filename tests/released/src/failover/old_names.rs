//! What `failover` offers to other crates, module by module.

mod cli {
    use failover::cli::{
        Action, Arguments, FormatOutcome, FormatRequest, USAGE, confirm, format, run,
    };

    methods!(Arguments: action, ask_for_help);
    methods!(FormatOutcome: exit_code);
}

mod controller {
    use failover::controller::{
        ControllerHandle, Ended, EventLoop, Mailbox, NameNodes, Parts, Timeline,
    };

    methods!(ControllerHandle: confirm_fenced, new, pause, resume, stop);
    methods!(EventLoop: new);
    methods!(NameNodes: new);
}

mod daemon {
    use failover::daemon::{Daemon, Exit, stop_signal};

    methods!(Daemon: handle, rpc_address, start);
    methods!(Exit: status);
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
    methods!(Controller: new, status, step);
    methods!(FlapGuard: wait);
    methods!(Refusal: java_class);
    methods!(Settings: cede_period, new);
    methods!(Time: after, from_start, since);
}

mod fence {
    use failover::fence::{
        CheckResult, CheckState, CommaRule, FenceConfigError, FenceOptions, FenceReport,
        FenceTarget, Fencer, HeadStart, KnownHosts, MethodAttempt, Outcome, ShellOptions,
        SshOptions,
    };

    methods!(FenceOptions: from_conf);
    methods!(FenceReport: is_fenced);
    methods!(Fencer: begin, check, fence, fence_from, obstacles, parse, ssh_ports, warnings);
    methods!(Outcome: is_fenced);
}

mod http {
    use failover::http::{
        ControllerStatus, Counters, FailoverSummary, SessionStatus, StatusServer, StatusSource,
        StuckFencing,
    };

    methods!(StatusServer: bind, local_addr);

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

    methods!(CallOptions: for_journalnodes, from_conf, new, proved, without_retries);
    methods!(Fault: may_have_happened);
    methods!(HealthMonitor: new, run);
    methods!(HealthSettings: from_conf);
    methods!(
        NameNode:
        address, disconnect, disconnected, get_service_status, id, monitor_health, new,
        transition_to_active, transition_to_observer, transition_to_standby
    );
    methods!(ThreadDump: fetch, log);
}

mod rpc {
    use failover::rpc::{
        Admins, CallFailure, ControllerCalls, PeerController, Requester, ZkfcProtocol,
        server_options,
    };

    methods!(Admins: authentication, check, from_conf);
    methods!(CallFailure: java_class, of_peer);
    methods!(PeerController: address, cede_active, graceful_failover, new);
    methods!(ZkfcProtocol: new);
}

mod settings {
    use failover::settings::{
        ACL, AUTH, ControllerSettings, EvidenceSettings, HealthSettings, Host, KERBEROS_PRINCIPAL,
        NameNodeSettings, NameserviceSettings, STATUS_HTTP_ADDRESS, SaslLogin, StartFailure,
        StrangeNode, SystemHost, TlsFiles, TransitionSettings, ZKFC_PORT, ZooKeeperSettings,
        local_kerberos_options, local_namenode,
    };

    methods!(
        ControllerSettings:
        active_node, from_conf, from_conf_on, is_this_host, namenode, target, warning
    );
    methods!(NameNodeSettings: health_address, zkfc_address);
    methods!(NameserviceSettings: all, first_zookeeper, good_namenodes);
    methods!(StartFailure: exit_code);
}

mod tools {
    use failover::tools::{Context, Tools};

    methods!(Tools: are_meant, run);
}

mod tools_check_fence {
    use failover::tools::check_fence::{Options, TargetCheck, check};

    methods!(TargetCheck: works);
}

mod tools_cluster {
    use failover::tools::cluster::{
        ElectionView, Member, MemberFault, Members, NameNodeView, Named, NameserviceView, Role,
        look, servers_of,
    };

    methods!(Member: word);
    methods!(Members: majority, voters, voters_up);
    methods!(NameNodeView: is_active, is_in_safe_mode, ready_word, state_word);
    methods!(Named: text);
    methods!(NameserviceView: problems, to_be_fenced);
    methods!(Role: has_vote, word);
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

    methods!(ActiveNode: decode, encode);
    methods!(ServiceState: from_wire);
}

/// A private field would forbid this.
fn change(settings: ::failover::settings::ControllerSettings) -> impl Sized {
    ::failover::settings::ControllerSettings { exit_without_zookeeper: true, ..settings }
}
