//! The items of `tools` in `failover`.

mod tools {
    use failover::settings::NameserviceSettings;
    use failover::tools::{Context, Tools, wishes};
    use hadoop_common::conf::Configuration;
    use hadoop_common::tools::ToolExit;

    fields!(Context { conf: Configuration, nameservices: Vec<NameserviceSettings> });
    constant!(Tools: Tools);
    signatures! {
        Tools::are_meant(&[String]) -> bool;
        Tools::accepts(&[String]) -> bool;
        Tools::suggestion(&str) -> Option<&'static str>;
        Tools::meant_by(&str) -> Option<String>;
        Tools::is_tool_command(&[String]) -> bool;
        Tools::run(Vec<String>) -> ToolExit;
    }
}

mod tools_check_fence {
    use failover::fence::CheckResult;
    use failover::settings::NameserviceSettings;
    use failover::tools::check_fence::{CheckFenceArgs, Options, TargetCheck, check};
    use failover::types::NameNodeId;
    use hadoop_common::conf::Configuration;

    fields!(TargetCheck { id: NameNodeId, rows: Result<Vec<CheckResult>, String> });
    signatures! {
        TargetCheck::works(&TargetCheck) -> bool;
        check(&Configuration, &NameserviceSettings, Option<&NameNodeId>).await -> Vec<TargetCheck>;
    }
}

mod tools_cluster {
    use std::time::Duration;

    use failover::coordination::AclEntry;
    use failover::coordination::ledger::{Confirmation, FailoverRecord, Pause};
    use failover::coordination::zookeeper::ElectionPaths;
    use failover::engine::SessionId;
    use failover::namenode::ServiceStatus;
    use failover::settings::NameserviceSettings;
    use failover::tools::Context;
    use failover::tools::cluster::{
        ElectionView, Member, MemberFault, Members, NameNodeView, Named, NameserviceView,
        NodeRecord, Role, Version, look, read_view, servers_of,
    };
    use failover::types::{ActiveNode, NameNodeId};
    use hadoop_common::conf::HostPort;

    fields!(ElectionView {
        paths: ElectionPaths, negotiated_timeout: Duration, is_formatted: bool,
        lock: Option<NodeRecord>, breadcrumb: Option<NodeRecord>, paused: Option<Pause>,
        confirmation: Option<Confirmation>, last_failover: Option<FailoverRecord>,
        acls: Vec<(String, Vec<AclEntry>)>,
    });
    fields!(Member {
        address: HostPort, role: Result<Role, MemberFault>, version: Option<Version>,
    });
    variants!(MemberFault: Unreachable, NotServing, Disabled, NotAsked, Odd);
    fields!(Members { seen: Vec<Member>, voters_and_observers: Option<(usize, usize)> });
    fields!(NameNodeView {
        id: NameNodeId, address: HostPort, status: Result<ServiceStatus, String>,
        health: Result<(), String>, controller: Result<(), String>,
    });
    fields!(NameserviceView {
        name: String, namenodes: Vec<NameNodeView>, election: Result<ElectionView, String>,
        members: Members,
    });
    fields!(NodeRecord {
        node: Result<ActiveNode, String>, version: i32, mzxid: i64, written_ms: u64,
        session: Option<SessionId>,
    });
    variants!(Role: Leader, Follower, Observer, Standalone, Other);
    fields!(Version { 0: String });
    signatures! {
        Member::word(&Member) -> &str;
        MemberFault::Unreachable(String) -> MemberFault;
        MemberFault::NotAsked(String) -> MemberFault;
        MemberFault::Odd(String) -> MemberFault;
        Members::voters_up(&Members) -> usize;
        Members::voters(&Members) -> usize;
        Members::majority(&Members) -> usize;
        NameNodeView::is_active(&NameNodeView) -> bool;
        NameNodeView::is_in_safe_mode(&NameNodeView) -> bool;
        NameNodeView::state_word(&NameNodeView) -> String;
        NameNodeView::ready_word(&NameNodeView) -> Option<&'static str>;
        NameserviceView::to_be_fenced(&NameserviceView) -> Option<String>;
        NameserviceView::problems(&NameserviceView) -> Vec<String>;
        NodeRecord::text(&NodeRecord) -> String;
        Role::Other(String) -> Role;
        Role::word(&Role) -> &str;
        Role::has_vote(&Role) -> bool;
        Version::is_known(&Version) -> bool;
        read_view(&Context, &NameserviceSettings).await -> NameserviceView;
        servers_of(&str) -> Vec<HostPort>;
    }
}

mod tools_doctor {
    use failover::tools::doctor::{DoctorArgs, Finding, Options, Verdict};
}

mod tools_history {
    use failover::tools::history::{HistoryArgs, Options};
}

mod tools_observe {
    use failover::tools::observe::{ObserveArgs, Options};
}

mod tools_operator {
    use failover::tools::cluster::{NameserviceView, NodeRecord};
    use failover::tools::operator::{
        ConfirmOptions, PauseOptions, Refusal, ResumeOptions, check_target,
    };
    use failover::types::NameNodeId;

    variants!(Refusal: Active, NoBreadcrumb, AnotherOne, HoldsLock, Unknown);
    signatures! {
        Refusal::Active(NameNodeId) -> Refusal;
        Refusal::AnotherOne(String) -> Refusal;
        Refusal::HoldsLock(NameNodeId) -> Refusal;
        Refusal::Unknown(String) -> Refusal;
        check_target(&NameserviceView, &NameNodeId) -> Result<&NodeRecord, Refusal>;
    }
}

mod tools_status {
    use failover::tools::status::{Options, StatusArgs};
}
