//! Health by role, for load balancers. Paths and statuses are those of Patroni.

use serde::Serialize;

use super::ControllerStatus;
use crate::types::{Health, ServiceState};

/// Each path, with the roles for which it answers 200.
pub(super) const ROLE_PATHS: [(&str, &[Role]); 3] = [
    ("/primary", &[Role::Primary]),
    ("/replica", &[Role::Replica]),
    ("/health", &[Role::Primary, Role::Replica]),
];

/// The use that clients can make of the local NameNode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "role", rename_all = "lowercase")]
pub(super) enum Role {
    Primary,
    /// A standby or an observer.
    Replica,
    Unavailable,
}

impl Role {
    /// Goes by what the NameNode reports, not by the lock: an active one serves without ZooKeeper too.
    pub(super) fn from_status(status: &ControllerStatus) -> Self {
        match status.reported_state.filter(|_| status.health == Health::Healthy) {
            Some(ServiceState::Active) => Self::Primary,
            Some(ServiceState::Standby | ServiceState::Observer) => Self::Replica,
            _ => Self::Unavailable,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::readiness::tests::standby;

    #[test]
    fn only_a_healthy_namenode_has_a_role() {
        for (reported_state, health, role) in [
            (Some(ServiceState::Active), Health::Healthy, Role::Primary),
            (Some(ServiceState::Standby), Health::Healthy, Role::Replica),
            (Some(ServiceState::Observer), Health::Healthy, Role::Replica),
            (Some(ServiceState::Active), Health::Unhealthy, Role::Unavailable),
            (Some(ServiceState::Initializing), Health::Healthy, Role::Unavailable),
            (None, Health::NotResponding, Role::Unavailable),
        ] {
            let status = ControllerStatus { reported_state, health, session: None, ..standby() };
            assert_eq!(Role::from_status(&status), role);
        }
    }
}
