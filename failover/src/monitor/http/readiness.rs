use hadoop_health::model::ClusterInfo;
use serde::Serialize;

use crate::runtime::status::ControllerStatus;
use crate::types::ServiceState;

/// The response of `/ready`.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct Readiness {
    pub(super) ready: bool,
    /// The reasons why the controller is not ready.
    pub(super) reasons: Vec<String>,
}

impl Readiness {
    /// A controller is ready if its ZooKeeper session is alive and it is in the election, or if it
    /// has left the election on purpose (it is paused, or its NameNode is an observer). A paused
    /// controller is not ready if no NameNode is active, and no controller is ready while its
    /// fencing keeps failing.
    pub(super) fn of_controller(status: &ControllerStatus, overview: Option<&ClusterInfo>) -> Self {
        let mut reasons = Vec::new();
        reasons.extend(session_fault(status));
        reasons.extend(absence(status));
        if let Some(stuck) = &status.stuck_fencing {
            let (target, seconds) = (&stuck.target, stuck.since_seconds);
            reasons.push(format!(
                "fencing {target} has been failing for {seconds:.0} s and no NameNode is active: \
                 {}; {}",
                stuck.reason, stuck.what_to_do
            ));
        }
        if status.paused {
            reasons.extend(overview.and_then(|overview| outage(overview, status)));
        }
        Self { ready: reasons.is_empty(), reasons }
    }

    /// `zkfc-rs observe` is ready once it has polled the cluster.
    pub(super) fn of_observer(overview: Option<&ClusterInfo>) -> Self {
        let reasons = match overview {
            Some(_) => Vec::new(),
            None => vec!["the cluster has not been polled yet".to_owned()],
        };
        Self { ready: reasons.is_empty(), reasons }
    }
}

/// Returns the overview's health summary if it is certain that no NameNode is active.
fn outage(overview: &ClusterInfo, status: &ControllerStatus) -> Option<String> {
    let mut nameservices = overview.nameservices.iter();
    let own = nameservices.find(|one| *one.name == *status.namenode.nameservice)?;
    let verdict = &own.verdict;
    let is_down = verdict.margins.namenodes.spare.is_some_and(|spare| spare < 0);
    is_down.then(|| format!("{} {}", verdict.headline, verdict.sentence))
}

/// Whether the controller is paused or its NameNode is an observer. In either case, a closed
/// ZooKeeper session is not a fault.
fn is_out_on_purpose(status: &ControllerStatus) -> bool {
    status.paused
        || status.service_state == ServiceState::Observer
        || status.reported_state == Some(ServiceState::Observer)
}

fn session_fault(status: &ControllerStatus) -> Option<String> {
    if is_out_on_purpose(status) {
        return None;
    }
    let Some(session) = &status.session else {
        return Some("the controller has no ZooKeeper session".to_owned());
    };
    let left = session.lease_remaining_seconds;
    if left <= 0.0 {
        return Some(format!(
            "session {} has not received a response from ZooKeeper within the session timeout",
            session.id
        ));
    }
    let why = format!("session {} is not connected and may expire in {left:.1} s", session.id);
    (!session.connected).then_some(why)
}

fn absence(status: &ControllerStatus) -> Option<String> {
    if status.in_election || is_out_on_purpose(status) {
        return None;
    }
    let delay = status.delay_remaining_seconds;
    if delay > 0.0 {
        return Some(format!(
            "the controller is staying out of the election for another {delay:.1} s"
        ));
    }
    let why = match status.health_reason.as_str() {
        "" => String::new(),
        reason => format!(" ({reason})"),
    };
    Some(format!(
        "the controller is not in the election, because the NameNode's health state is {}{why}",
        status.health
    ))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::runtime::status::{Counters, SessionStatus, StuckFencing};
    use crate::types::{ActiveNode, Health, NameNodeId};

    pub(in crate::monitor::http) fn standby() -> ControllerStatus {
        ControllerStatus {
            namenode: NameNodeId::new("ns1", "nn1"),
            elector: "STANDBY",
            in_election: true,
            paused: false,
            session: Some(SessionStatus {
                id: "0x1f".to_owned(),
                connected: true,
                age_seconds: 12.5,
                lease_remaining_seconds: 9.0,
            }),
            lock_owner: Some(nn2()),
            health: Health::Healthy,
            health_reason: String::new(),
            service_state: ServiceState::Standby,
            reported_state: Some(ServiceState::Standby),
            delay_remaining_seconds: 0.0,
            stuck_fencing: None,
            breadcrumb_age_seconds: None,
            failovers: Vec::new(),
            counters: Counters { fencings: 2, ..Counters::default() },
        }
    }

    pub(in crate::monitor::http) fn nn2() -> ActiveNode {
        let id = NameNodeId::new("ns1", "nn2");
        ActiveNode { id, hostname: "host2".to_owned(), port: 8020, zkfc_port: 8019 }
    }

    fn reasons(status: &ControllerStatus) -> Vec<String> {
        let readiness = Readiness::of_controller(status, None);
        assert_eq!(readiness.ready, readiness.reasons.is_empty());
        readiness.reasons
    }

    #[test]
    fn controller_in_the_election_with_a_live_session_is_ready() {
        assert!(reasons(&standby()).is_empty());
    }

    #[test]
    fn controller_without_a_session_is_not_ready() {
        assert_eq!(
            reasons(&ControllerStatus { session: None, ..standby() }),
            ["the controller has no ZooKeeper session"]
        );
        let mut lost = standby();
        lost.session.as_mut().unwrap().connected = false;
        assert_eq!(reasons(&lost), ["session 0x1f is not connected and may expire in 9.0 s"]);
        lost.session.as_mut().unwrap().lease_remaining_seconds = 0.0;
        assert_eq!(
            reasons(&lost),
            ["session 0x1f has not received a response from ZooKeeper within the session timeout"]
        );
    }

    #[test]
    fn controller_out_of_the_election_because_of_its_namenode_is_not_ready() {
        let unhealthy = ControllerStatus {
            in_election: false,
            health: Health::NotResponding,
            health_reason: "nn1:8020: refused".to_owned(),
            ..standby()
        };
        assert_eq!(
            reasons(&unhealthy),
            ["the controller is not in the election, because the NameNode's health state is \
                 SERVICE_NOT_RESPONDING (nn1:8020: refused)"]
        );
        let banned = ControllerStatus { delay_remaining_seconds: 7.25, ..unhealthy };
        assert_eq!(
            reasons(&banned),
            ["the controller is staying out of the election for another 7.2 s"]
        );
    }

    #[test]
    fn controller_out_of_the_election_on_purpose_is_ready() {
        let out = ControllerStatus { in_election: false, ..standby() };
        let observer = ControllerStatus { service_state: ServiceState::Observer, ..out.clone() };
        assert!(reasons(&observer).is_empty());
        assert!(reasons(&ControllerStatus { session: None, ..observer }).is_empty());
        assert!(reasons(&ControllerStatus { paused: true, session: None, ..out }).is_empty());
    }

    #[test]
    fn a_pause_does_not_hide_that_no_namenode_is_active() {
        let state = include_str!("../../../../proto/health/src/overview/testdata/all-well.json");
        let mut overview: hadoop_health::overview::Overview = serde_json::from_str(state).unwrap();
        let ns = &mut overview.nameservices[0];
        ns.nameservice = "ns1".into();
        ns.namenodes[0].state = Some(hadoop_peers::ha_service::NameNodeState::Standby);
        let overview = ClusterInfo::from(&overview).judge();
        let paused = ControllerStatus { paused: true, ..standby() };
        let readiness = Readiness::of_controller(&paused, Some(&overview));
        assert!(readiness.reasons[0].starts_with("No NameNode is active."), "{readiness:?}");
        assert!(Readiness::of_controller(&standby(), Some(&overview)).ready);
        assert!(!Readiness::of_observer(None).ready);
    }

    #[test]
    fn stuck_fencing_is_reported_with_a_remedy() {
        let stuck = StuckFencing {
            target: nn2(),
            since_seconds: 61.0,
            attempts: 9,
            reason: "ssh: no route".to_owned(),
            what_to_do: "power it off".to_owned(),
        };
        let status = ControllerStatus { stuck_fencing: Some(stuck), ..standby() };
        assert_eq!(
            reasons(&status),
            ["fencing ns1/nn2 at host2:8020 has been failing for 61 s and no NameNode is active: \
              ssh: no route; power it off"]
        );
    }
}
