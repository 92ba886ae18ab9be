//! Decides for each role of a host whether the cluster survives its loss. A server counts only if
//! its own response shows that it works. This module does no I/O.

use hadoop_health::model::{Health, NameNodeInfo, NameserviceInfo, Writes};
use hadoop_health::stop::{DataNodeVerdict, RoleVerdict};
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{PollErrorKind, Polled};
use hadoop_process::tools::shell::quote;

pub(super) fn datanode(nameservice: &str, verdict: Polled<DataNodeVerdict>) -> RoleVerdict {
    let role = RoleVerdict {
        role: "datanode",
        nameservice: Some(nameservice.to_owned()),
        ..RoleVerdict::default()
    };
    match verdict {
        Ok(DataNodeVerdict { remaining, obstacles, warnings }) => RoleVerdict {
            ok_to_stop: obstacles.is_empty(),
            summary: format!(
                "The number of live DataNodes of {nameservice} in service on other hosts is \
                 {remaining}. This is a check for one host at a time."
            ),
            problems: [obstacles, warnings].concat(),
            not_checked: vec!["files with a replication factor of 1".to_owned()],
            ..role
        },
        Err(error) => RoleVerdict {
            unknown: true,
            summary: format!("It is unknown whether {nameservice} needs a DataNode on the host."),
            problems: vec![format!("cannot read the DataNodes from the active NameNode: {error}")],
            ..role
        },
    }
}

/// Whether every NameNode is known to be stopped, starting, standby or an observer.
pub(super) fn has_no_active(ns: &NameserviceInfo) -> bool {
    ns.namenodes.iter().all(|node| match &node.role {
        Ok(role) => matches!(
            role,
            NameNodeState::Standby | NameNodeState::Observer | NameNodeState::Initializing
        ),
        Err(error) => error.kind == PollErrorKind::Refused,
    })
}

/// Whether every NameNode is known to be stopped or starting, so that none knows the DataNodes.
pub(super) fn is_out_of_service(ns: &NameserviceInfo) -> bool {
    let is_down =
        |node: &NameNodeInfo| matches!(node.role, Ok(NameNodeState::Initializing) | Err(_));
    has_no_active(ns) && ns.namenodes.iter().all(is_down)
}

/// Judges a NameNode whose nameservice was not polled.
pub(super) fn unpolled_namenode(nameservice: &str, is_remote: bool) -> RoleVerdict {
    let summary = match is_remote {
        true => format!(
            "The host has a NameNode of {nameservice}, which seems to belong to another cluster, and \
             was not checked. List this cluster's nameservices in dfs.internal.nameservices."
        ),
        false => format!("The host has the only NameNode of {nameservice}."),
    };
    let nameservice = Some(nameservice.to_owned());
    RoleVerdict { role: "namenode", nameservice, summary, ..RoleVerdict::default() }
}

/// Judges the NameNodes of one nameservice on the host, together with their controllers.
pub(super) fn namenodes(
    ns: &NameserviceInfo,
    is_on_host: impl Fn(&NameNodeInfo) -> bool,
) -> RoleVerdict {
    let (own, others): (Vec<_>, Vec<_>) = ns.namenodes.iter().partition(|node| is_on_host(node));
    let verdict = RoleVerdict {
        role: "namenode",
        nameservice: Some(ns.name.to_string()),
        ..RoleVerdict::default()
    };
    if let Some(active) = own.iter().find(|node| node.is_active()) {
        let successor = others.iter().find(|node| is_ready(ns, node));
        let failover = successor.filter(|_| obstacle_to_failover(ns).is_none());
        let problem = obstacle_to_failover(ns).unwrap_or("no standby on another host is ready");
        let problem = format!("{problem}; run `zkfc-rs status`");
        return RoleVerdict {
            summary: format!("{} is the active NameNode of {}.", active.id, ns.name),
            problems: Vec::from_iter(failover.is_none().then_some(problem)),
            failover: failover.map(|successor| failover_command(ns, active, successor)),
            ..verdict
        };
    }
    let Some(active) = others.iter().find(|node| node.is_active()) else {
        return RoleVerdict {
            summary: format!("No NameNode of {} is known to be active.", ns.name),
            problems: vec!["this host may be needed; run `zkfc-rs status`".to_owned()],
            ..verdict
        };
    };
    let problems = Vec::from_iter(threat_to_active(ns, active));
    let is_lock_unknown = ns.election.is_err() && !ns.has_manual_failover();
    let lock = format!("whether {} holds the election lock", active.id);
    RoleVerdict {
        ok_to_stop: problems.is_empty(),
        summary: format!("Another host has the active NameNode of {}, {}.", ns.name, active.id),
        problems,
        not_checked: Vec::from_iter(is_lock_unknown.then_some(lock)),
        ..verdict
    }
}

fn is_ready(ns: &NameserviceInfo, node: &NameNodeInfo) -> bool {
    let is_healthy = match &node.health {
        Ok(health) => *health == Health::Healthy,
        Err(error) => error.is_restriction(),
    };
    node.is(NameNodeState::Standby)
        && is_healthy
        && node.is_ready() == Some(true)
        && (node.controller.listens.is_ok() || ns.has_manual_failover())
}

fn obstacle_to_failover(ns: &NameserviceInfo) -> Option<&'static str> {
    let margins = &ns.verdict.margins;
    if ns.namenodes.iter().filter(|node| node.is_active()).count() > 1 {
        Some("another NameNode is active too")
    } else if ns.may_be_in_transition {
        Some("a failover may be in progress")
    } else if ns.active().is_some_and(|it| it.controller.is_down()) && !ns.has_manual_failover() {
        Some("a planned failover needs the active NameNode's controller, which does not respond")
    } else if margins.journalnodes.spare.is_some_and(i64::is_negative) {
        Some("a failover needs a quorum of JournalNodes")
    } else if margins.zookeeper.spare.is_some_and(i64::is_negative) {
        Some("a failover needs a quorum of ZooKeeper servers")
    } else {
        None
    }
}

fn failover_command(ns: &NameserviceInfo, active: &NameNodeInfo, next: &NameNodeInfo) -> String {
    if !ns.has_manual_failover() {
        return format!("zkfc-rs failover {}", quote(&format!("{}/{}", ns.name, next.id)));
    }
    let [name, from, to] = [&ns.name, &active.id, &next.id].map(|word| quote(word));
    format!("hdfs haadmin -ns {name} -failover {from} {to}")
}

/// Returns the reason why the active NameNode on another host may need a standby at any moment.
fn threat_to_active(ns: &NameserviceInfo, active: &NameNodeInfo) -> Option<String> {
    let id = &active.id;
    let is_stalled = active.stall().is_some() || active.stall_outlook.is_some();
    if matches!(active.health, Ok(Health::Unhealthy(_))) || is_stalled {
        return Some(format!("{id} is unhealthy or slow, so it may need a standby"));
    }
    if ns.verdict.writes == Writes::Impossible && active.known_safe_mode().is_none() {
        return Some(format!("{id} cannot write, so it may need a standby"));
    }
    if ns.has_manual_failover() {
        return None;
    }
    if active.controller.is_down() {
        return Some(format!("the controller for {id} does not respond, so a failover may follow"));
    }
    let is_secure = match &ns.election {
        Ok(election) => {
            let holder = election.lock.as_ref().and_then(|lock| lock.namenode.as_deref());
            let is_own = holder.is_some_and(|holder| holder == format!("{}/{id}", ns.name));
            is_own || election.lock.is_none() && election.paused.is_some()
        }
        Err(error) => error.is_restriction(),
    };
    (!is_secure).then(|| {
        format!("{id} is not known to hold the election lock, so a failover may be under way")
    })
}

#[cfg(test)]
mod tests {
    use hadoop_health::model::{ClusterInfo, Readiness};
    use hadoop_health::overview::Overview;
    use hadoop_peers::state::PollError;

    use super::*;

    fn failure(kind: PollErrorKind) -> PollError {
        PollError::new(kind, "why")
    }

    fn judge(id: &str, change: fn(&mut NameserviceInfo)) -> RoleVerdict {
        let json = include_str!("../../../../proto/health/src/overview/testdata/all-well.json");
        let mut cluster = ClusterInfo::from(&serde_json::from_str::<Overview>(json).unwrap());
        change(&mut cluster.nameservices[0]);
        namenodes(&cluster.judge().nameservices[0], |node| &*node.id == id)
    }

    #[test]
    fn an_active_namenode_gets_a_failover_only_to_a_standby_that_is_ready() {
        let verdict = judge("nn1", |_| ());
        assert_eq!(verdict.failover.as_deref(), Some("zkfc-rs failover nsd1907/nn2"));
        assert!(!verdict.ok_to_stop);
        let faults: [fn(&mut NameserviceInfo); 8] = [
            |ns| ns.namenodes[0].controller.listens = Err(failure(PollErrorKind::Silent)),
            |ns| ns.namenodes[1].role = Err(failure(PollErrorKind::Silent)),
            |ns| ns.namenodes[1].role = Ok(NameNodeState::Active),
            |ns| ns.namenodes[1].readiness = Ok(Readiness::NotReady("safe mode".into())),
            |ns| ns.namenodes[1].controller.listens = Err(failure(PollErrorKind::Refused)),
            |ns| ns.namenodes[1].controller.host_faults.lacks_journalnodes = true,
            |ns| ns.namenodes[1].has_diverged = true,
            |ns| ns.namenodes[1].controller.host_faults.is_rollback_suspected = true,
        ];
        for verdict in faults.map(|fault| judge("nn1", fault)) {
            assert!(!verdict.ok_to_stop && verdict.failover.is_none(), "{verdict:?}");
            assert_eq!(verdict.problems.len(), 1, "{verdict:?}");
        }
    }

    #[test]
    fn a_standby_can_be_stopped_only_beside_an_active_namenode_that_will_stay_active() {
        assert!(judge("nn2", |_| ()).ok_to_stop);
        assert!(
            judge("nn2", |ns| ns.namenodes[1].role = Err(failure(PollErrorKind::Refused)))
                .ok_to_stop
        );
        let denied = judge("nn2", |ns| ns.election = Err(failure(PollErrorKind::Denied)));
        assert!(denied.ok_to_stop && denied.not_checked.len() == 1, "{denied:?}");
        let faults: [fn(&mut NameserviceInfo); 7] = [
            |ns| ns.namenodes[0].stall_outlook = Some("A failover will follow.".into()),
            |ns| ns.namenodes[0].controller.listens = Err(failure(PollErrorKind::Silent)),
            |ns| ns.namenodes[0].role = Err(failure(PollErrorKind::Silent)),
            |ns| ns.namenodes[0].role = Ok(NameNodeState::Standby),
            |ns| ns.namenodes[0].health = Ok(Health::Unhealthy("the disk is full".into())),
            |ns| ns.election.as_mut().unwrap().lock = None,
            |ns| ns.election = Err(failure(PollErrorKind::Silent)),
        ];
        for verdict in faults.map(|fault| judge("nn2", fault)) {
            assert!(!verdict.ok_to_stop && !verdict.problems.is_empty(), "{verdict:?}");
        }
    }
}
