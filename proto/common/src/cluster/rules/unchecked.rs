//! Lists what could not be checked and which user can check it, once for each kind of server.

use super::names::{brief, distinct, host, list};
use crate::cluster::namenode::{NameNodeInfo, NameNodeState};
use crate::cluster::nameservice::{ClusterInfo, NameserviceInfo};
use crate::cluster::poll_error::{PollError, PollErrorKind, Polled};
use crate::cluster::text::Text;
use crate::cluster::zookeeper::ZooKeeperRole;

/// A fact to which a NameNode or its controller may deny access.
struct NameNodeFact {
    what: &'static str,
    who_may: &'static str,
    error: fn(&NameNodeInfo) -> Option<&PollError>,
}

const NAMENODE_FACTS: [NameNodeFact; 5] = [
    NameNodeFact {
        what: "The HA state",
        who_may: "The HDFS superuser may read it.",
        error: |node| restriction(&node.role),
    },
    NameNodeFact {
        what: "The health",
        who_may: "Only the HDFS superuser may check it.",
        error: |node| restriction(&node.health).filter(|_| node.role.is_ok()),
    },
    NameNodeFact {
        what: "The client service",
        who_may: "The users in security.client.protocol.acl may check it.",
        error: |node| restriction(&node.service_check).or(restriction(&node.safe_mode)),
    },
    NameNodeFact {
        what: "The transaction IDs and checkpoints",
        who_may: "They are on the NameNode's web server, which denies access to this user.",
        error: |node| restriction(&node.progress),
    },
    NameNodeFact {
        what: "The fencing tests and self-fencing",
        who_may: "The users in security.zkfc.protocol.acl may read the controllers' reports.",
        error: |node| restriction(&node.controller.implementation),
    },
];

const LOG_IN: &str = "This needs a Kerberos ticket; run kinit.";

pub(super) fn list_all(cluster: &ClusterInfo, ns: &NameserviceInfo) -> Vec<Text> {
    let namenodes = NAMENODE_FACTS.iter().filter_map(|fact| of_namenodes(ns, fact));
    let all = namenodes.chain(fencing(ns)).chain(journalnodes(ns)).chain(election(ns));
    all.chain(ensemble(cluster)).map(Text::from).collect()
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
            "Whether {} can fence {}. Hadoop's ZKFC never tests that. `zkfc-rs check-fence` on {}, run as \
             the ZKFC's user, prints the result of a test but does not record it.",
            list(&names, "and"),
            brief(&active.id),
            list(&hosts, "and")
        )
    })
}

fn journalnodes(ns: &NameserviceInfo) -> Option<String> {
    if let Some(why) = &ns.journal.configuration_error {
        return Some(format!("The JournalNodes: {why}."));
    }
    let nodes = &ns.journal.nodes;
    let error = nodes.iter().find_map(|node| restriction(&node.state))?;
    let names = distinct(nodes.iter().map(|node| &node.address)).into_iter().zip(nodes);
    let denying = names.filter(|(_, node)| restriction(&node.state).is_some());
    let names: Vec<_> = denying.map(|(name, _)| name).collect();
    let who_may =
        "The NameNodes' user and others in security.qjournal.service.protocol.acl may read it.";
    Some(format!("The state of {}. {}", list(&names, "and"), advice(error, who_may)))
}

fn election(ns: &NameserviceInfo) -> Option<String> {
    let who_may =
        "The controllers' user may read it, as may any other that ha.zookeeper.acl admits.";
    let error = restriction(&ns.election)?;
    Some(format!("The election in ZooKeeper. {}", advice(error, who_may)))
}

fn ensemble(cluster: &ClusterInfo) -> Option<String> {
    let mut servers = cluster.zookeeper.servers.iter();
    let restricted = servers.find(|server| server.role == ZooKeeperRole::Restricted)?;
    let why = restricted.error.as_deref().unwrap_or_default();
    Some(format!("The roles of the ZooKeeper servers. {}: {why}.", restricted.address))
}
