//! Cluster snapshots shared by the tests of several modules.

use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_health::model::{
    Health, NameNodeInfo, NameNodeProgress, NameserviceInfo, Readiness, SafeMode,
};
use hadoop_peers::ha_service::NameNodeState;

use super::*;
use crate::types::{ActiveNode, NameNodeId};
use crate::zookeeper::{AclEntry, ElectionPaths, SessionId};

const WRITTEN_MS: u64 = 1_764_044_400_000;

fn at(host: &str, port: u16) -> HostPort {
    HostPort { host: host.to_owned(), port }
}

fn namenode(number: u8, role: NameNodeState) -> NameNodeInfo {
    let mut node =
        NameNodeInfo::new(format!("nn{number}").into(), format!("nn0{number}:8020").into());
    (node.role, node.health, node.controller.listens) = (Ok(role), Ok(Health::Healthy), Ok(()));
    if role == NameNodeState::Standby {
        node.readiness = Ok(Readiness::Ready);
        node.progress = Ok(NameNodeProgress { lag_txns: Some(12), ..NameNodeProgress::default() });
    }
    node
}

fn nn1_in(session: Option<SessionId>) -> NodeRecord {
    let node = ActiveNode {
        id: NameNodeId::new("nsd1907", "nn1"),
        hostname: "nn01".to_owned(),
        port: 8020,
        zkfc_port: 8019,
    };
    NodeRecord { node: Ok(node), version: 3, mzxid: 77, written_ms: WRITTEN_MS, session }
}

fn member(host: &str, role: Result<Role, MemberFault>) -> Member {
    let version = Some(Version("3.8.4".to_owned()));
    Member { version, ..Member::new(at(host, 2181), role) }
}

/// Returns a healthy nameservice with nn1 active.
pub(crate) fn healthy() -> NameserviceSnapshot {
    let paths = ElectionPaths::below("/hadoop-ha/nsd1907");
    let acl = AclEntry::parse_list("digest:hdfs:x=:rwcda").unwrap();
    let acls = [&paths.parent, &paths.lock, &paths.breadcrumb];
    let acls = acls.map(|path| (path.clone(), acl.clone())).into();
    NameserviceSnapshot {
        info: NameserviceInfo {
            namenodes: vec![
                namenode(1, NameNodeState::Active),
                namenode(2, NameNodeState::Standby),
            ],
            ..NameserviceInfo::new("nsd1907".into())
        },
        election: Ok(ElectionView {
            negotiated_timeout: Duration::from_secs(10),
            is_formatted: true,
            lock: Some(nn1_in(Some(SessionId(16)))),
            breadcrumb: Some(nn1_in(None)),
            paused: None,
            confirmation: None,
            last_failover: None,
            acls,
            paths,
        }),
        members: Members {
            seen: vec![
                member("node1", Ok(Role::Leader)),
                member("node2", Ok(Role::Follower)),
                member("node3", Ok(Role::Follower)),
                member("nn01", Ok(Role::Observer)),
            ],
            reported_voters: Some(3),
        },
    }
}

/// Returns a nameservice in which nn1's host is down and cannot be fenced, and one ZooKeeper server
/// is down.
pub(crate) fn nn1_down() -> NameserviceSnapshot {
    let mut view = healthy();
    let [nn1, nn2] = view.info.namenodes.as_mut_slice() else { unreachable!() };
    let refused = |message| PollError::new(PollErrorKind::Refused, message);
    nn1.role = Err(refused("cannot connect: refused"));
    nn1.health = Err(refused("cannot connect: refused"));
    nn1.controller.listens = Err(refused("nothing listens at nn01:8019: refused"));
    let reason = "The NameNode is in safemode. ";
    nn2.readiness = Ok(Readiness::NotReady(reason.into()));
    nn2.safe_mode = Ok(Some(SafeMode::from_explanation(reason)));
    view.info.to_be_fenced = Some("nsd1907/nn1 at nn01:8020".into());
    view.election.as_mut().unwrap().lock = None;
    view.members.seen[1] = member("node2", Err(MemberFault::Unreachable(refused("refused"))));
    view
}
