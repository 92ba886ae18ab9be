//! Reads the sample states in `testdata/`, which have the format of `/overview.json`.

use hadoop_peers::state::{
    Implementation, JournalInfo, JournalNodeInfo, PollError, PollErrorKind, Text,
};

use super::model::{NameNode, Nameservice, Overview, ZooKeeper, ZooKeeperServer};
use crate::model::{
    ClusterInfo, ControllerInfo, EnsembleInfo, Health, NameNodeInfo, NameNodeProgress,
    NameserviceInfo, Readiness, SelfFencing, ZooKeeperRole, ZooKeeperServerInfo,
};

impl Overview {
    /// Assesses the health of each nameservice of a sample state, replacing any earlier assessment.
    #[must_use]
    pub fn judge(mut self) -> Self {
        let cluster = ClusterInfo::from(&self).judge_all();
        for (own, judged) in self.nameservices.iter_mut().zip(cluster.nameservices) {
            own.verdict = Some(judged.verdict);
            own.unchecked = judged.unchecked.into_iter().map(Text::from).collect();
        }
        self
    }
}

impl From<&Overview> for ClusterInfo {
    fn from(overview: &Overview) -> Self {
        Self {
            at_ms: overview.at_ms,
            by: overview.by.clone(),
            silent: overview.silent.clone(),
            zookeeper: ensemble(&overview.zookeeper),
            nameservices: overview.nameservices.iter().map(nameservice).collect(),
            foreign: Vec::new(),
            clocks_ahead_ms: overview.clocks_ahead_ms.clone(),
        }
    }
}

fn ensemble(zookeeper: &ZooKeeper) -> EnsembleInfo {
    let server = |server: &ZooKeeperServer| ZooKeeperServerInfo {
        address: server.address.clone(),
        role: match server.role.as_deref() {
            None | Some("unknown") => ZooKeeperRole::Unknown,
            Some("unreachable") => ZooKeeperRole::Unreachable(PollErrorKind::Failed),
            Some("not serving") => ZooKeeperRole::NotServing,
            Some(mode) => ZooKeeperRole::Serving(mode.into()),
        },
        has_vote: matches!(server.role.as_deref(), Some("leader" | "follower" | "standalone")),
        error: server.error.clone(),
        latency_avg_ms: server.latency_avg_ms,
        latency_max_ms: server.latency_max_ms,
    };
    let ZooKeeper { voters, voters_up, majority, .. } = *zookeeper;
    EnsembleInfo {
        voters,
        voters_up,
        majority,
        servers: zookeeper.servers.iter().map(server).collect(),
    }
}

fn nameservice(ns: &Nameservice) -> NameserviceInfo {
    let journal = JournalInfo {
        needed: ns.journal.needed,
        committed_txid: ns.journal.committed_txid,
        nodes: ns.journal.nodes.iter().cloned().map(JournalNodeInfo::from).collect(),
        configuration_error: None,
        is_other_journal: false,
        is_written_despite_refusals: false,
        archive: ns.journal.archive.clone(),
        snapshot_failure: None,
        hours: ns.hours.clone(),
    };
    NameserviceInfo {
        election: ns.election.clone().ok_or_else(PollError::not_polled),
        to_be_fenced: ns.to_be_fenced.clone(),
        namenodes: ns.namenodes.iter().map(namenode).collect(),
        health_timeout_ms: ns.silence_limit_ms,
        failover: ns.failover.clone(),
        failovers: ns.failovers.clone(),
        journal,
        is_restore_ruled_out: true,
        verdict: ns.verdict.clone().unwrap_or_default(),
        ..NameserviceInfo::new(ns.nameservice.clone())
    }
}

fn namenode(node: &NameNode) -> NameNodeInfo {
    let reason = |why: &Option<Text>| why.clone().unwrap_or_default();
    let role = node.state.ok_or_else(|| match (&node.state_error, node.is_stopped) {
        (why, Some(true)) => PollError::reported(PollErrorKind::Refused, why.as_ref()),
        (Some(why), _) => PollError::reported(PollErrorKind::Silent, Some(why)),
        (None, _) => PollError::not_polled(),
    });
    let health = match (node.healthy, &role) {
        // A NameNode that does not report its role has not reported its health either.
        (Some(true) | None, Err(failure)) if node.health_error.is_some() => {
            Err(PollError::reported(failure.kind, node.health_error.as_ref()))
        }
        (Some(true) | None, Err(_)) | (None, _) => Err(PollError::not_polled()),
        (Some(true), _) => Ok(Health::Healthy),
        (Some(false), _) => Ok(Health::Unhealthy(reason(&node.health_error))),
    };
    let readiness = node.ready.ok_or_else(PollError::not_polled).map(|is_ready| match is_ready {
        true => Readiness::Ready,
        false => Readiness::NotReady(reason(&node.not_ready_reason)),
    });
    let NameNode { since_ms, last_txid, lag_txns, checkpoint_ms, txns_since_checkpoint, .. } =
        *node;
    let progress = NameNodeProgress {
        since_ms,
        last_txid,
        lag_txns,
        checkpoint_ms,
        txns_since_checkpoint,
        ..NameNodeProgress::default()
    };
    NameNodeInfo {
        role,
        health,
        readiness,
        progress: Ok(progress),
        controller: controller(node),
        fencing: node.fencing.clone(),
        ..NameNodeInfo::new(node.id.clone(), node.address.clone())
    }
}

fn controller(node: &NameNode) -> ControllerInfo {
    ControllerInfo {
        version: node.controller_version.clone(),
        listens: match node.controller_listens {
            Some(true) => Ok(()),
            Some(false) => {
                Err(PollError::reported(PollErrorKind::Failed, node.controller_error.as_ref()))
            }
            None => Err(PollError::not_polled()),
        },
        implementation: node
            .controller_java
            .map(Implementation::from_java_flag)
            .ok_or_else(PollError::not_polled),
        self_fencing: SelfFencing::from_report(node.self_fencing, node.self_fencing_error.clone()),
        ..ControllerInfo::default()
    }
}
