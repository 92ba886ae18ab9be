//! Converts the cluster model to the types that define the format of `/overview.json`.

use hadoop_peers::state::{JournalInfo, JournalNode, Text, error_text, is_restricted};

use crate::model::{
    ClusterInfo, EnsembleInfo, Health, NameNodeInfo, NameserviceInfo, ZooKeeperServerInfo,
};
use crate::overview::{Journal, NameNode, Nameservice, Overview, ZooKeeper, ZooKeeperServer};

fn non_empty(text: &Text) -> Option<Text> {
    (!text.is_empty()).then(|| text.clone())
}

impl From<&ClusterInfo> for Overview {
    fn from(cluster: &ClusterInfo) -> Self {
        Self {
            at_ms: cluster.at_ms,
            by: cluster.by.clone(),
            silent: cluster.silent.clone(),
            zookeeper: zookeeper(&cluster.zookeeper),
            nameservices: cluster.nameservices.iter().map(nameservice).collect(),
            clocks_ahead_ms: cluster.clocks_ahead_ms.clone(),
            notes: cluster.foreign.iter().map(ToString::to_string).collect(),
        }
    }
}

fn zookeeper(ensemble: &EnsembleInfo) -> ZooKeeper {
    let server = |server: &ZooKeeperServerInfo| ZooKeeperServer {
        address: server.address.clone(),
        role: Some(server.role.to_string().into()),
        error: server.error.clone(),
        latency_avg_ms: server.latency_avg_ms,
        latency_max_ms: server.latency_max_ms,
    };
    let EnsembleInfo { voters, voters_up, majority, .. } = *ensemble;
    ZooKeeper {
        voters,
        voters_up,
        majority,
        servers: ensemble.servers.iter().map(server).collect(),
    }
}

fn nameservice(ns: &NameserviceInfo) -> Nameservice {
    Nameservice {
        nameservice: ns.name.clone(),
        verdict: Some(ns.verdict.clone()),
        to_be_fenced: ns.to_be_fenced.clone(),
        election: ns.election.clone().ok(),
        paused: ns.pause().cloned(),
        namenodes: ns.namenodes.iter().map(|node| namenode(ns, node)).collect(),
        silence_limit_ms: ns.health_timeout_ms,
        failover: ns.failover.clone(),
        journal: Journal::from(&ns.journal),
        failovers: ns.failovers.clone(),
        hours: ns.journal.hours.clone(),
        unchecked: ns.unchecked.iter().cloned().map(Text::from).collect(),
    }
}

fn namenode(ns: &NameserviceInfo, node: &NameNodeInfo) -> NameNode {
    let progress = node.known_progress();
    let controller = &node.controller;
    let (healthy, health_error) = match &node.health {
        Ok(Health::Healthy) => (Some(true), None),
        Ok(Health::Unhealthy(why)) => (Some(false), non_empty(why)),
        Err(_) if node.is_health_check_late() => (None, error_text(&node.health)),
        Err(error) => {
            ((error.is_fault() && node.role.is_ok()).then_some(false), error_text(&node.health))
        }
    };
    NameNode {
        id: node.id.clone(),
        address: node.address.clone(),
        state: node.role.clone().ok(),
        state_error: error_text(&node.role),
        is_stopped: error_text(&node.role).map(|_| node.is_stopped()),
        since_ms: progress.since_ms,
        healthy,
        health_error,
        ready: node.is_ready(),
        not_ready_reason: node.not_ready_reason().filter(|why| !why.is_empty()).map(Into::into),
        last_txid: progress.last_txid,
        lag_txns: progress.lag_txns,
        checkpoint_ms: progress.checkpoint_ms,
        txns_since_checkpoint: progress.txns_since_checkpoint,
        controller_listens: (controller.listens.is_ok() || controller.is_down())
            .then_some(controller.listens.is_ok()),
        controller_error: error_text(&controller.listens),
        controller_java: controller.implementation.is_ok().then(|| controller.is_hadoop()),
        controller_version: controller.version.clone(),
        fencing: node.fencing.clone(),
        self_fencing: controller.has_self_fencing(),
        self_fencing_error: controller.self_fencing_error().cloned(),
        safe_mode: node.safe_mode.as_ref().ok().map(Option::is_some),
        stalled_ms: node.stall().map(|stall| stall.duration_ms),
        access_denied: is_restricted(&node.role),
        startup: ns.describe_start(node).map(Into::into),
        failed_starts: node.vitals.failed_starts.map(|failed| failed.count),
        missing_blocks: node.vitals.missing_blocks.map(|missing| missing.count),
        pressure: node.vitals.lasting_pressure().map(Into::into).collect(),
        has_stopped_following: node.vitals.has_stopped_following(),
    }
}

impl From<&JournalInfo> for Journal {
    fn from(journal: &JournalInfo) -> Self {
        Self {
            needed: journal.needed,
            committed_txid: journal.committed_txid,
            nodes: journal.nodes.iter().map(JournalNode::from).collect(),
            archive: journal.archive.clone(),
        }
    }
}
