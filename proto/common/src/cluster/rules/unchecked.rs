//! Lists the skipped checks and the users who can run them, grouped by kind of server.

use super::names::{brief, distinct, host, list};
use super::takeover;
use crate::cluster::namenode::{NameNodeInfo, NameNodeState};
use crate::cluster::nameservice::{ClusterInfo, NameserviceInfo};
use crate::cluster::poll_error::{PollError, PollErrorKind, Polled};
use crate::cluster::text::Text;
use crate::cluster::zookeeper::ZooKeeperRole;

/// A value that a NameNode or its controller may refuse to report to this user.
struct NameNodeFact {
    what: &'static str,
    who_may: &'static str,
    error: fn(&NameNodeInfo) -> Option<&PollError>,
}

const NAMENODE_FACTS: [NameNodeFact; 5] = [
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
        what: "The transaction IDs and checkpoints",
        who_may: "These values come from the NameNode's web server, which denies access to the \
                  current user.",
        error: |node| restriction(&node.progress),
    },
    NameNodeFact {
        what: "The fencing test results and self-fencing status",
        who_may: "Only the users listed in security.zkfc.protocol.acl can read the controllers' \
                  reports.",
        error: |node| restriction(&node.controller.implementation),
    },
];

const LOG_IN: &str = "This check requires a Kerberos ticket. Run kinit to obtain one.";

pub(super) fn list_all(cluster: &ClusterInfo, ns: &NameserviceInfo) -> Vec<Text> {
    let namenodes = NAMENODE_FACTS.iter().filter_map(|fact| of_namenodes(ns, fact));
    let all = namenodes
        .chain(following(ns))
        .chain(hosts(ns))
        .chain(fencing(ns))
        .chain(fencing_methods(ns));
    let zookeeper = election(ns).into_iter().chain(ensemble(cluster));
    let zookeeper = zookeeper.filter(|_| !ns.has_manual_failover());
    all.chain(journalnodes(ns)).chain(zookeeper).map(Text::from).collect()
}

fn restriction<T>(fact: &Polled<T>) -> Option<&PollError> {
    fact.as_ref().err().filter(|error| error.is_restriction())
}

fn advice<'a>(error: &'a PollError, who_may: &'a str) -> &'a str {
    match error.kind {
        PollErrorKind::NotLoggedIn => LOG_IN,
        PollErrorKind::Unavailable => &error.message,
        _ => who_may,
    }
}

fn of_namenodes(ns: &NameserviceInfo, fact: &NameNodeFact) -> Option<String> {
    let error = ns.namenodes.iter().find_map(fact.error)?;
    let denying = ns.namenodes.iter().filter(|node| (fact.error)(node).is_some());
    let names: Vec<_> = denying.map(|node| brief(&node.id)).collect();
    Some(format!("{} of {}. {}", fact.what, list(&names, "and"), advice(error, fact.who_may)))
}

fn fencing(ns: &NameserviceInfo) -> Option<String> {
    let active = ns.active()?;
    let is_untested = |node: &&NameNodeInfo| {
        node.is(NameNodeState::Standby)
            && node.controller.is_hadoop()
            && !active.fencing.iter().any(|test| test.by == node.id)
    };
    let (names, hosts): (Vec<_>, Vec<_>) = (ns.namenodes.iter().filter(is_untested))
        .map(|node| (brief(&node.id), brief(host(&node.address))))
        .unzip();
    (!names.is_empty()).then(|| {
        format!(
            "Whether {} can fence {}. Hadoop's ZKFC does not test fencing. To test it manually, \
             run `zkfc-rs check-fence` on {} as the ZKFC's user. The result is printed but not \
             recorded.",
            list(&names, "and"),
            brief(&active.id),
            list(&hosts, "and")
        )
    })
}

/// Lists a standby whose web server has failed, so that its progress is unknown.
fn following(ns: &NameserviceInfo) -> Option<String> {
    let mut standbys = ns.namenodes.iter().filter(|node| node.is(NameNodeState::Standby));
    standbys.find_map(|node| {
        let error = node.progress.as_ref().err().filter(|error| error.is_fault())?;
        let id = brief(&node.id);
        Some(format!("Whether {id} follows the edit log. Its web server has failed: {error}."))
    })
}

/// Lists a standby's host that no controller checks, because failover is manual.
fn hosts(ns: &NameserviceInfo) -> Option<String> {
    let standby = ns.namenodes.iter().find(|node| node.is(NameNodeState::Standby))?;
    ns.has_manual_failover().then(|| {
        format!(
            "Whether the host of {} can reach the JournalNodes. To check that, run this command \
             on {} too.",
            brief(&standby.id),
            brief(host(&standby.address))
        )
    })
}

/// Lists a fencing method that a controller could test only in part.
fn fencing_methods(ns: &NameserviceInfo) -> Option<String> {
    let active = ns.active()?;
    let test = active.fencing.iter().find(|test| takeover::is_partial(test))?;
    let found = test.found.as_deref()?;
    Some(format!("Whether {} can fence {}: {found}.", brief(&test.by), brief(&active.id)))
}

fn journalnodes(ns: &NameserviceInfo) -> Option<String> {
    if let Some(why) = &ns.journal.configuration_error {
        return Some(format!("The JournalNodes cannot be checked: {why}."));
    }
    let nodes = &ns.journal.nodes;
    let error = nodes.iter().find_map(|node| restriction(&node.state))?;
    let names = distinct(nodes.iter().map(|node| &node.address)).into_iter().zip(nodes);
    let denying = names.filter(|(_, node)| restriction(&node.state).is_some());
    let names: Vec<_> = denying.map(|(name, _)| name).collect();
    let who_may = "Only the NameNode user and the other users listed in \
         security.qjournal.service.protocol.acl can read the state of a JournalNode.";
    Some(format!("The state of {}. {}", list(&names, "and"), advice(error, who_may)))
}

fn election(ns: &NameserviceInfo) -> Option<String> {
    let who_may = "Only the controller's user and other users allowed by ha.zookeeper.acl can read \
         the election state.";
    let error = restriction(&ns.election)?;
    Some(format!("The election state in ZooKeeper. {}", advice(error, who_may)))
}

fn ensemble(cluster: &ClusterInfo) -> Option<String> {
    let mut servers = cluster.zookeeper.servers.iter();
    let restricted = servers.find(|server| server.role == ZooKeeperRole::Restricted)?;
    let why = restricted.error.as_deref().unwrap_or_default();
    Some(format!("The roles of the ZooKeeper servers. {}: {why}.", restricted.address))
}
