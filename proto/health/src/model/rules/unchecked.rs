//! Lists the skipped checks and the users who can run them, grouped by kind of server.

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{AccessResult, Implementation, PollError, PollErrorKind, Polled, list};

use super::names::{brief, distinct, host};
use crate::model::election::FencingVerdict;
use crate::model::namenode::NameNodeInfo;
use crate::model::nameservice::{ClusterInfo, NameserviceInfo};
use crate::model::skipped_check::SkippedCheck;
use crate::model::zookeeper::ZooKeeperRole;

/// A value that a NameNode or its controller may refuse to report to this user.
struct NameNodeFact {
    what: &'static str,
    who_may: &'static str,
    error: fn(&NameNodeInfo) -> Option<&PollError>,
}

const NAMENODE_FACTS: [NameNodeFact; 6] = [
    NameNodeFact {
        what: "The HA state",
        who_may: "To read the HA state, run this check as the HDFS superuser.",
        error: |node| restriction(&node.role),
    },
    NameNodeFact {
        what: "The health",
        who_may: "Only the HDFS superuser can run health checks.",
        error: |node| restriction(&node.health).filter(|_| node.role.is_ok()),
    },
    NameNodeFact {
        what: "The client RPC service",
        who_may: "Only the users listed in security.client.protocol.acl can run this check.",
        error: |node| restriction(&node.service_check).or(restriction(&node.safe_mode)),
    },
    NameNodeFact {
        what: "The transaction IDs, checkpoints, DataNodes and settings",
        who_may: "These values come from the NameNode's web server, which denies access to the \
                  current user.",
        error: |node| {
            let error = node.progress.as_ref().err();
            error.filter(|error| error.kind != PollErrorKind::NotPolled && node.role.is_ok())
        },
    },
    NameNodeFact {
        what: "The DataNodes and settings",
        who_may: "The NameNode denies the current user access to /conf or /jmx.",
        error: |node| node.facts()?.error.as_ref(),
    },
    NameNodeFact {
        what: "The fencing test results and self-fencing status",
        who_may: "Only the users listed in security.zkfc.protocol.acl can read the controllers' \
                  reports. If hadoop.security.instrumentation.requires.admin is true, they must \
                  also be administrators.",
        error: |node| restriction(&node.controller.implementation),
    },
];

const LOG_IN: &str = "This check requires a Kerberos ticket. Run kinit to obtain one.";

pub(super) fn list_all(cluster: &ClusterInfo, ns: &NameserviceInfo) -> Vec<SkippedCheck> {
    let namenodes = NAMENODE_FACTS.iter().filter_map(|fact| of_namenodes(ns, fact));
    let all = namenodes.chain(hosts(ns)).chain(fencing(ns)).chain(fencing_methods(ns));
    let all = all.chain(disabled_fencing_tests(ns));
    let zookeeper = election(ns).into_iter().chain(ensemble(cluster));
    let zookeeper = zookeeper.filter(|_| !ns.has_manual_failover());
    all.chain(journalnodes(ns)).chain(zookeeper).collect()
}

fn restriction<T>(fact: &Polled<T>) -> Option<&PollError> {
    fact.as_ref().err().filter(|error| error.is_restriction())
}

fn advice<'a>(error: &'a PollError, who_may: &'a str) -> &'a str {
    match error.kind {
        PollErrorKind::NotLoggedIn | PollErrorKind::NoTicket => LOG_IN,
        PollErrorKind::Denied => who_may,
        _ => &error.message,
    }
}

fn of_namenodes(ns: &NameserviceInfo, fact: &NameNodeFact) -> Option<SkippedCheck> {
    let error = ns.namenodes.iter().find_map(fact.error)?;
    let denying = ns.namenodes.iter().filter(|node| (fact.error)(node).is_some());
    let names: Vec<_> = denying.map(|node| brief(&node.id)).collect();
    let subject = format!("{} of {}", fact.what, list(&names, "and"));
    Some(SkippedCheck::new(subject, advice(error, fact.who_may)))
}

fn fencing(ns: &NameserviceInfo) -> Option<SkippedCheck> {
    let tests = &ns.active()?.fencing;
    untested_fencing(ns, "", "Hadoop's ZKFC does not test fencing. ", |node| {
        node.controller.is_hadoop() && !tests.iter().any(|test| test.by == node.id)
    })
}

fn disabled_fencing_tests(ns: &NameserviceInfo) -> Option<SkippedCheck> {
    let tests = &ns.active()?.fencing;
    // `zkfc-rs status` prints only the subject.
    let why = ", because the test of fencing is turned off (dfs.ha.zkfc.rs.fencing.test-interval)";
    untested_fencing(ns, why, "", |node| {
        tests.iter().any(|test| test.by == node.id && test.verdict() == FencingVerdict::TurnedOff)
    })
}

/// Lists the standbys whose controllers never test fencing. `subject_end` is appended to the subject,
/// and `reason_start` precedes the advice.
fn untested_fencing(
    ns: &NameserviceInfo,
    subject_end: &str,
    reason_start: &str,
    is_untested: impl Fn(&NameNodeInfo) -> bool,
) -> Option<SkippedCheck> {
    let active = ns.active()?;
    let standbys = ns.namenodes.iter().filter(|node| node.is(NameNodeState::Standby));
    let untested: Vec<_> = standbys.filter(|node| is_untested(node)).collect();
    let names: Vec<_> = untested.iter().map(|node| brief(&node.id)).collect();
    let hosts: Vec<_> = untested.iter().map(|node| brief(host(&node.address))).collect();
    let subject =
        format!("Whether {} can fence {}{subject_end}", list(&names, "and"), brief(&active.id));
    let reason = format!(
        "{reason_start}To test it manually, run `zkfc-rs check-fence` on {} as the ZKFC's user. \
         The result is printed but not recorded.",
        list(&hosts, "and")
    );
    let fencing_by = untested.iter().map(|node| node.id.clone()).collect();
    (!untested.is_empty())
        .then(|| SkippedCheck { fencing_by, ..SkippedCheck::new(subject, reason) })
}

/// Lists the standbys on whose hosts a test download has not run, or has had no clear result.
fn hosts(ns: &NameserviceInfo) -> impl Iterator<Item = SkippedCheck> {
    ns.namenodes.iter().filter(|node| node.is(NameNodeState::Standby)).filter_map(|node| {
        let why = match node.controller.host_faults.with_result(AccessResult::Unknown).next() {
            Some(access) => &access.error,
            None if node.controller.implementation == Ok(Implementation::Rust) => return None,
            None => "Only a zkfc-rs controller on that host can test a download",
        };
        let id = brief(&node.id);
        let subject = format!("Whether the host of {id} can read from every JournalNode");
        Some(SkippedCheck::new(subject, format!("{why}.")))
    })
}

/// Lists a fencing method that a controller could test only in part.
fn fencing_methods(ns: &NameserviceInfo) -> Option<SkippedCheck> {
    let active = ns.active()?;
    let test = active.fencing.iter().find(|test| {
        matches!(
            test.verdict(),
            FencingVerdict::Passed { is_partial: true }
                | FencingVerdict::Inconclusive { is_partial: true }
        )
    })?;
    let found = test.found.as_deref()?;
    let subject = format!("Whether {} can fence {}", brief(&test.by), brief(&active.id));
    let check = SkippedCheck::new(subject, format!("The test has found: {found}."));
    Some(SkippedCheck { fencing_by: vec![test.by.clone()], ..check })
}

fn journalnodes(ns: &NameserviceInfo) -> Option<SkippedCheck> {
    if let Some(why) = &ns.journal.configuration_error {
        return Some(SkippedCheck::new(
            "The JournalNodes",
            format!("They cannot be checked: {why}."),
        ));
    }
    let nodes = &ns.journal.nodes;
    let error = nodes.iter().find_map(|node| restriction(&node.state))?;
    let names = distinct(nodes.iter().map(|node| &node.address)).into_iter().zip(nodes);
    let denying = names.filter(|(_, node)| restriction(&node.state).is_some());
    let names: Vec<_> = denying.map(|(name, _)| name).collect();
    let who_may = "Only the NameNode user and the other users listed in \
         security.qjournal.service.protocol.acl can read the state of a JournalNode.";
    Some(SkippedCheck::new(format!("The state of {}", list(&names, "and")), advice(error, who_may)))
}

fn election(ns: &NameserviceInfo) -> Option<SkippedCheck> {
    let who_may = "Only the controller's user and other users allowed by ha.zookeeper.acl can read \
         the election state.";
    let error = restriction(&ns.election)?;
    Some(SkippedCheck::new("The election state in ZooKeeper", advice(error, who_may)))
}

fn ensemble(cluster: &ClusterInfo) -> Option<SkippedCheck> {
    let mut servers = cluster.zookeeper.servers.iter();
    let restricted = servers.find(|server| server.role == ZooKeeperRole::Restricted)?;
    let why = restricted.error.as_deref().unwrap_or_default();
    let reason = format!("{}: {why}.", restricted.address);
    Some(SkippedCheck::new("The roles of the ZooKeeper servers", reason))
}
