//! The nameservice views of the public API. The tools themselves use the cluster model.

use hadoop_common::conf::HostPort;
use hadoop_common::internal::cluster::{Health, NameNodeInfo, NameNodeState, Readiness};

use crate::cluster::{ElectionView, Members, NameserviceSnapshot};
use crate::namenode::ServiceStatus;
use crate::settings::NameserviceSettings;
use crate::tools::Context;
use crate::types::{NameNodeId, ServiceState};

/// Queries all parts of a nameservice at the same time, each with a timeout of a few seconds.
pub async fn read_view(context: &Context, settings: &NameserviceSettings) -> NameserviceView {
    context.poll_nameservice(settings).await.into()
}

impl From<NameserviceSnapshot> for NameserviceView {
    fn from(NameserviceSnapshot { info, election, members }: NameserviceSnapshot) -> Self {
        let namenodes = info.namenodes.iter().map(|node| namenode_view(&info.name, node)).collect();
        Self { name: info.name.to_string(), namenodes, election, members }
    }
}

fn namenode_view(nameservice: &str, node: &NameNodeInfo) -> NameNodeView {
    let status = |role: NameNodeState| ServiceStatus {
        state: match role {
            NameNodeState::Active => ServiceState::Active,
            NameNodeState::Standby => ServiceState::Standby,
            NameNodeState::Observer => ServiceState::Observer,
            NameNodeState::Initializing => ServiceState::Initializing,
        },
        not_ready_reason: match &node.readiness {
            Ok(Readiness::NotReady(why)) => Some(why.to_string()),
            _ => None,
        },
    };
    let address = HostPort::parse(&node.address, 0);
    NameNodeView {
        id: NameNodeId::new(nameservice, &*node.id),
        address: address.unwrap_or_else(|_| HostPort { host: node.address.to_string(), port: 0 }),
        status: node.role.clone().map(status).map_err(|error| error.to_string()),
        health: match &node.health {
            Ok(Health::Healthy) => Ok(()),
            Ok(Health::Unhealthy(why)) => Err(why.to_string()),
            Err(error) => Err(error.to_string()),
        },
        controller: node.controller.listens.clone().map_err(|error| error.to_string()),
    }
}

/// The state of a nameservice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameserviceView {
    /// The name of the nameservice.
    pub name: String,
    /// The NameNodes, in the order of the configuration.
    pub namenodes: Vec<NameNodeView>,
    /// The election in ZooKeeper, or the reason why it is unknown.
    pub election: Result<ElectionView, String>,
    /// The ZooKeeper servers.
    pub members: Members,
}

impl NameserviceView {
    /// Returns the old active NameNode that must still be fenced while no NameNode is active.
    /// Returns `None` if no NameNode responds, because one of them may still be active.
    pub fn to_be_fenced(&self) -> Option<String> {
        let responsive = self.namenodes.iter().filter(|namenode| namenode.status.is_ok());
        let are_active: Vec<_> = responsive.map(NameNodeView::is_active).collect();
        self.election.as_ref().ok()?.to_be_fenced(&are_active)
    }

    /// Returns all problems of the nameservice, for programs written against the first release. The
    /// tools in this crate use the overview's health summary instead.
    pub fn problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        match &self.election {
            Err(why) => problems.push(why.clone()),
            Ok(election) => self.election_problems(election, &mut problems),
        }
        for namenode in &self.namenodes {
            let id = &namenode.id.namenode;
            match (&namenode.status, &namenode.health) {
                (Err(why), _) => problems.push(format!("{id}: {why}")),
                (Ok(_), Err(why)) => problems.push(format!("{id} is unhealthy: {why}")),
                (Ok(status), Ok(())) => {
                    let reason = status.not_ready_reason.as_ref();
                    problems.extend(reason.map(|why| format!("{id} cannot become active: {why}")));
                }
            }
            if let Err(why) = &namenode.controller {
                problems.push(format!("cannot reach the controller of {id}: {why}"));
            }
        }
        problems.extend(self.members.faults());
        problems
    }

    fn election_problems(&self, election: &ElectionView, problems: &mut Vec<String>) {
        if !election.is_formatted {
            let parent = &election.paths.parent;
            problems.push(format!(
                "znode {parent} does not exist in ZooKeeper; run `zkfc-rs -formatZK` once"
            ));
            return;
        }
        if let Some(paused) = &election.paused {
            problems.push(format!(
                "automatic failover was paused by {}{}; run `zkfc-rs resume` to resume it",
                paused.by,
                because(&paused.why)
            ));
        }
        if let Some(old) = self.to_be_fenced() {
            problems.push(format!(
                "no NameNode is active: {old} must be fenced first. Run `zkfc-rs check-fence`, or \
                 run `zkfc-rs confirm-fenced` if you are sure that {old} is down"
            ));
        } else if election.lock.is_none() {
            problems.push(
                "no controller holds the lock; check that the controllers are running".to_owned(),
            );
        }
        self.actives(election, problems);
    }

    fn actives(&self, election: &ElectionView, problems: &mut Vec<String>) {
        let active: Vec<_> =
            self.namenodes.iter().filter(|namenode| namenode.is_active()).collect();
        if active.len() > 1 {
            let ids: Vec<_> = active.iter().map(|namenode| namenode.id.namenode.as_str()).collect();
            problems.push(format!(
                "more than one NameNode reports that it is active: {}",
                ids.join(" and ")
            ));
        }
        let holder = election.holder();
        if let (Some(holder), [active]) = (holder, active.as_slice())
            && holder.id != active.id
        {
            problems.push(format!("{} is active, but {} holds the lock", active.id, holder.id));
        }
        let all_answered = self.namenodes.iter().all(|namenode| namenode.status.is_ok());
        if let (Some(holder), true, true) = (holder, active.is_empty(), all_answered)
            && self.to_be_fenced().is_none()
        {
            problems.push(format!("{} holds the lock but is not active", holder.id));
        }
    }
}

fn because(why: &str) -> String {
    if why.is_empty() { String::new() } else { format!(" ({why})") }
}

/// The state of one NameNode and its controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameNodeView {
    /// The NameNode.
    pub id: NameNodeId,
    /// The address that was queried.
    pub address: HostPort,
    /// The state that the NameNode reports, or the reason why the state is unknown.
    pub status: Result<ServiceStatus, String>,
    /// Whether the NameNode is healthy; if not, the reason.
    pub health: Result<(), String>,
    /// Whether the NameNode's controller is listening on its port; if not, the reason.
    pub controller: Result<(), String>,
}

impl NameNodeView {
    /// Whether the NameNode reports that it is active.
    pub fn is_active(&self) -> bool {
        self.status.as_ref().is_ok_and(|status| status.state == ServiceState::Active)
    }

    /// Whether the NameNode reports that it is in safe mode. An active NameNode never reports this.
    pub fn is_in_safe_mode(&self) -> bool {
        let reason = self.status.as_ref().ok().and_then(|status| status.not_ready_reason.as_ref());
        reason.is_some_and(|reason| reason.to_ascii_lowercase().contains("safemode"))
    }

    /// Returns the NameNode's state as a single word.
    pub fn state_word(&self) -> String {
        self.status
            .as_ref()
            .map_or_else(|_| "unknown".to_owned(), |status| status.state.to_string())
    }

    /// Returns whether the NameNode is ready to become active: `yes`, `safe mode` or `no`. Returns
    /// `None` if the NameNode is active, is an observer, or does not respond.
    pub fn ready_word(&self) -> Option<&'static str> {
        let status = self.status.as_ref().ok()?;
        match (status.state, &status.not_ready_reason) {
            (ServiceState::Active | ServiceState::Observer, _) => None,
            (_, None) => Some("yes"),
            (_, Some(_)) if self.is_in_safe_mode() => Some("safe mode"),
            (_, Some(_)) => Some("no"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::tests::{healthy, nn1_down};

    fn with_roles(roles: [NameNodeState; 2]) -> NameserviceView {
        let mut snapshot = healthy();
        snapshot.info.namenodes.iter_mut().zip(roles).for_each(|(node, role)| node.role = Ok(role));
        snapshot.into()
    }

    #[test]
    fn two_actives_and_a_lock_elsewhere_are_found() {
        use NameNodeState::{Active, Standby};
        assert_eq!(with_roles([Active, Standby]).problems(), [""; 0]);
        assert_eq!(
            with_roles([Active; 2]).problems(),
            ["more than one NameNode reports that it is active: nn1 and nn2"]
        );
        let other = with_roles([Standby, Active]);
        assert_eq!(other.problems(), ["nsd1907/nn2 is active, but nsd1907/nn1 holds the lock"]);
    }

    #[test]
    fn an_old_active_is_to_be_fenced_only_while_none_is_active() {
        assert_eq!(NameserviceView::from(healthy()).to_be_fenced(), None);
        let down = NameserviceView::from(nn1_down());
        assert_eq!(down.to_be_fenced().as_deref(), Some("nsd1907/nn1 at nn01:8020"));
        assert!(down.namenodes[1].is_in_safe_mode());
        let idle = with_roles([NameNodeState::Standby; 2]);
        assert_eq!(idle.to_be_fenced(), None, "the holder's own breadcrumb");
        assert_eq!(idle.problems(), ["nsd1907/nn1 holds the lock but is not active"]);
    }
}
