//! Role-based health checks for load balancers. The paths and status codes are the same as
//! Patroni's.

use serde::Serialize;

use crate::runtime::status::ControllerStatus;
use crate::types::{Health, ServiceState};

/// The health check paths, each with the NameNode roles for which it returns 200.
pub(super) const ROLE_PATHS: [(&str, &[Role]); 3] = [
    ("/primary", &[Role::Primary]),
    ("/replica", &[Role::Replica]),
    ("/health", &[Role::Primary, Role::Replica]),
];

/// The role in which the local NameNode can serve clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "role", rename_all = "lowercase")]
pub(super) enum Role {
    Primary,
    /// A standby or an observer.
    Replica,
    Unavailable,
}

impl Role {
    /// Uses the state that the NameNode reports rather than the lock, because an active NameNode
    /// keeps serving without ZooKeeper.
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
    use crate::monitor::http::readiness::tests::standby;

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
