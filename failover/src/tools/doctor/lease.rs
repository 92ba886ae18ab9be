//! A dry run of a takeover through the active NameNode's lease.
//!
//! A standby's controller can rely on the lease only if it finds a current lease record, reads the
//! namespace from its own NameNode, and raises the epoch on a majority of the JournalNodes in that
//! record. The record has the names that the active NameNode's host uses.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::HostPort;
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_conf::nameservices::shared_journal;
use hadoop_health::model::{NameNodeInfo, NameserviceInfo};
use hadoop_ipc::net::resolve;
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::AccessResult;
use hadoop_process::tools::time::now_ms;
use tokio::time::timeout;

use crate::fence::Fencer;
use crate::journals::{JournalQuorum, journal_of_lease};
use crate::monitor::cluster::{NameserviceSnapshot, TOOL_REQUEST_TIMEOUT, open};
use crate::namenode::{CallOptions, namespace_info};
use crate::settings::{NameNodeSettings, NameserviceSettings};
use crate::tools::Context;
use crate::zookeeper::lease_store::LeaseStore;

/// A record that is this old has missed many renewals, unless the clocks differ.
const RECORD_TTL: Duration = Duration::from_secs(20);

/// The reason why a takeover through the lease cannot be promised.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub(super) enum LeaseObstacle {
    /// A condition is not met.
    Certain(String),
    /// A condition could not be checked.
    Possible(String),
}

pub(super) type LeaseCheck = Result<(), LeaseObstacle>;

/// Whether the standbys could rely on the lease after each kind of failure.
#[derive(Clone, Debug)]
pub(super) struct LeasePrediction {
    pub(super) after_crash: LeaseCheck,
    pub(super) after_power_loss: LeaseCheck,
}

/// A JournalNode in the lease record, as this command finds it.
struct LeasedJournalNode {
    address: String,
    is_on_active_host: bool,
    /// Whether the node is known to be unable to promise an epoch.
    is_out_of_service: bool,
    access_from_here: LeaseCheck,
}

struct Standby<'a> {
    info: &'a NameNodeInfo,
    is_local: bool,
    /// The conditions that do not concern the JournalNodes.
    readiness: LeaseCheck,
}

/// Returns the standbys whose controllers may be running.
pub(super) fn standbys(info: &NameserviceInfo) -> impl Iterator<Item = &NameNodeInfo> {
    info.namenodes
        .iter()
        .filter(|node| node.is(NameNodeState::Standby) && !node.controller.is_down())
}

/// Returns `None` unless the active NameNode's controller reports that self-fencing is on.
pub(super) async fn predict(
    context: &Context,
    settings: &NameserviceSettings,
    view: &NameserviceSnapshot,
) -> Option<LeasePrediction> {
    let active = view.info.active()?;
    if active.controller.has_self_fencing() != Some(true) {
        return None;
    }
    let prediction = async {
        view.election.as_ref().map_err(unchecked)?;
        let calls = context.calls().map_err(unchecked)?;
        let session = open(settings).await.map_err(unchecked)?;
        let store = session.lease_store();
        let prediction = DryRun { context, settings, view, active, calls, store }.run().await;
        session.close().await;
        prediction
    };
    Some(prediction.await.unwrap_or_else(|obstacle: LeaseObstacle| LeasePrediction {
        after_crash: Err(obstacle.clone()),
        after_power_loss: Err(obstacle),
    }))
}

fn unchecked(why: impl std::fmt::Display) -> LeaseObstacle {
    LeaseObstacle::Possible(why.to_string())
}

struct DryRun<'a> {
    context: &'a Context,
    settings: &'a NameserviceSettings,
    view: &'a NameserviceSnapshot,
    active: &'a NameNodeInfo,
    calls: CallOptions,
    store: LeaseStore,
}

impl DryRun<'_> {
    async fn run(&self) -> Result<LeasePrediction, LeaseObstacle> {
        // With invalid fencing methods, a controller does not always get as far as the lease.
        Fencer::configured(&self.context.conf, self.configured(self.active)?).map_err(unchecked)?;
        let journal = self.leased_journal().await?;
        let local = self.context.local().filter(|id| id.nameservice == self.settings.name);
        let standbys = standbys(&self.view.info).map(async |info| Standby {
            info,
            is_local: local.as_ref().is_some_and(|id| *id.namenode == *info.id),
            readiness: self.check_standby(info).await,
        });
        let (standbys, nodes) = tokio::join!(join_all(standbys), self.probe(&journal));
        Ok(judge(&standbys, &nodes?))
    }

    fn configured(&self, node: &NameNodeInfo) -> Result<&NameNodeSettings, LeaseObstacle> {
        let found = self.settings.good_namenodes().find(|one| *one.id.namenode == *node.id);
        found.ok_or_else(|| unchecked(format!("the settings of {} are invalid", node.id)))
    }

    async fn leased_journal(&self) -> Result<SharedJournal, LeaseObstacle> {
        let missing = || unchecked("ZooKeeper has no lease record for the latest promotion");
        let election = self.view.election.as_ref().map_err(unchecked)?;
        let breadcrumb = election.breadcrumb.as_ref().ok_or_else(missing)?;
        let owner = breadcrumb.node.as_ref().map_err(unchecked)?;
        let record = self.store.record_of(owner).await.map_err(unchecked)?.ok_or_else(missing)?;
        if self.store.may_predate_promotion(owner, &record).await {
            return Err(missing());
        }
        let znode = self.store.observe().await.map_err(unchecked)?.ok_or_else(missing)?;
        if Duration::from_millis(now_ms().saturating_sub(znode.mtime_ms)) > RECORD_TTL {
            return Err(unchecked("the lease record is not being renewed, or the clocks differ"));
        }
        let conf = &self.context.conf;
        let uri = shared_journal(conf, Some(&self.settings.name)).map_err(unchecked)?;
        let uri = uri.ok_or_else(|| unchecked("this host's site files name no JournalNodes"))?;
        let nodes = record.terms.map(|terms| terms.journal_nodes).unwrap_or_default();
        Ok(journal_of_lease(&uri, &nodes).unwrap_or_else(|| SharedJournal::new(conf, uri)))
    }

    async fn check_standby(&self, standby: &NameNodeInfo) -> LeaseCheck {
        let namenode = self.configured(standby)?;
        let id = &standby.id;
        if !self.store.is_candidate(&namenode.id).await.map_err(unchecked)? {
            return Err(LeaseObstacle::Certain(format!(
                "the controller of {id} is not in the election, or does not use self-fencing"
            )));
        }
        namespace_info(&namenode.service_address, &self.calls, TOOL_REQUEST_TIMEOUT)
            .await
            .map(drop)
            .map_err(|fault| unchecked(format!("cannot read the namespace of {id}: {fault}")))
    }

    async fn probe(
        &self,
        journal: &SharedJournal,
    ) -> Result<Vec<LeasedJournalNode>, LeaseObstacle> {
        let quorum = JournalQuorum::new(journal, &self.settings.name, &self.calls);
        let quorum = quorum.moved().await.map_err(unchecked)?.unwrap_or(quorum);
        let names = quorum.nodes();
        let known = self.view.info.journal.nodes.iter();
        let broken = known.filter(|node| node.state.is_ok() && !node.is_available());
        // Addresses are compared, because the lease may have other names for the same hosts.
        let (epochs, lookups, broken, active_host) = tokio::join!(
            quorum.promised_epochs(TOOL_REQUEST_TIMEOUT, |_| {}),
            join_all(names.iter().map(|name| look_up(name))),
            join_all(broken.map(|node| look_up(&node.address))),
            look_up(&self.active.address),
        );
        let broken: Vec<_> = broken.into_iter().flatten().flatten().collect();
        let active_ips: Vec<_> = active_host.iter().flatten().map(SocketAddr::ip).collect();
        let nodes = names.into_iter().zip(lookups).zip(epochs).map(|((address, lookup), epoch)| {
            let sockets = lookup.as_deref().unwrap_or_default();
            let silent =
                || unchecked(format!("{address} does not report its epoch to this command"));
            LeasedJournalNode {
                is_on_active_host: sockets.iter().any(|socket| active_ips.contains(&socket.ip())),
                is_out_of_service: sockets.iter().any(|socket| broken.contains(socket)),
                access_from_here: lookup.and_then(|_| epoch.map(drop).ok_or_else(silent)),
                address,
            }
        });
        Ok(nodes.collect())
    }
}

async fn look_up(address: &str) -> Result<Vec<SocketAddr>, LeaseObstacle> {
    let HostPort { host, port } = HostPort::parse(address, 0).map_err(unchecked)?;
    timeout(TOOL_REQUEST_TIMEOUT, resolve(&host, port))
        .await
        .map_err(|_| unchecked(format!("the DNS lookup of {host} timed out")))?
        .map_err(|_| LeaseObstacle::Certain(format!("{address} does not resolve")))
}

/// Any standby may win the lock, so the result is certain only if it is the same for all standbys.
fn judge(standbys: &[Standby<'_>], nodes: &[LeasedJournalNode]) -> LeasePrediction {
    let check = |is_host_lost| {
        let checks = standbys.iter().map(|standby| standby.check(nodes, is_host_lost));
        let obstacles: Vec<_> = checks.filter_map(Result::err).collect();
        match count_certain(&obstacles) {
            _ if standbys.is_empty() => Err(unchecked("no standby is known to be running")),
            _ if obstacles.is_empty() => Ok(()),
            count if count == standbys.len() => Err(LeaseObstacle::Certain(list(&obstacles))),
            _ => Err(LeaseObstacle::Possible(list(&obstacles))),
        }
    };
    LeasePrediction { after_crash: check(false), after_power_loss: check(true) }
}

impl Standby<'_> {
    fn check(&self, nodes: &[LeasedJournalNode], is_host_lost: bool) -> LeaseCheck {
        let checks = nodes.iter().map(|node| self.check_access(node, is_host_lost));
        let obstacles: Vec<_> = checks.filter_map(Result::err).collect();
        let tolerated = nodes.len().saturating_sub(hadoop_conf::majority(nodes.len()));
        if obstacles.len() <= tolerated {
            return self.readiness.clone();
        }
        let why = format!(
            "the host of {} needs a majority of the JournalNodes in the lease ({})",
            self.info.id,
            list(&obstacles)
        );
        match count_certain(&obstacles) > tolerated {
            true => Err(LeaseObstacle::Certain(why)),
            false => self.readiness.clone().and(Err(LeaseObstacle::Possible(why))),
        }
    }

    /// A controller reports only on the names in its own site files. Other names can be checked
    /// only by a command on the controller's host.
    fn check_access(&self, node: &LeasedJournalNode, is_host_lost: bool) -> LeaseCheck {
        let address = &node.address;
        let fails = |how| Err(LeaseObstacle::Certain(format!("{address} {how}")));
        match self.info.controller.host_faults.result_for(address) {
            _ if is_host_lost && node.is_on_active_host => fails("is on the lost host"),
            _ if node.is_out_of_service => fails("cannot promise an epoch"),
            Some(AccessResult::Works | AccessResult::NoDownload) => Ok(()),
            Some(AccessResult::NoRpc) => fails("is unreachable"),
            Some(AccessResult::OtherNamespace) => fails("has another namespace"),
            _ if self.is_local => node.access_from_here.clone(),
            _ => Err(unchecked(format!("{address} can be checked only on that host"))),
        }
    }
}

fn count_certain(obstacles: &[LeaseObstacle]) -> usize {
    obstacles.iter().filter(|obstacle| matches!(obstacle, LeaseObstacle::Certain(_))).count()
}

fn list(obstacles: &[LeaseObstacle]) -> String {
    obstacles.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use hadoop_peers::state::AccessResult::{NoRpc, OtherNamespace, Unknown, Works};
    use hadoop_peers::state::JournalAccess;

    use super::*;
    use crate::tools::doctor::tests::healthy_cluster;

    const ADDRESSES: [&str; 3] = ["a:8485", "b:8485", "c:8485"];

    /// Returns whether a takeover follows a crash and a power loss. `reported` has the results of
    /// the local standby's controller.
    fn predicted(
        reported: &[AccessResult],
        change: impl FnOnce(&mut Vec<Standby<'_>>, &mut [LeasedJournalNode]),
    ) -> [Option<bool>; 2] {
        let mut info = healthy_cluster().nameservices.remove(0).namenodes.remove(1);
        for (address, &result) in ADDRESSES.into_iter().zip(reported) {
            let access = JournalAccess { address: address.into(), result, error: "".into() };
            info.controller.host_faults.journalnodes.push(access);
        }
        let mut standbys = vec![Standby { info: &info, is_local: true, readiness: Ok(()) }];
        let mut nodes = ADDRESSES.map(|address| LeasedJournalNode {
            address: address.to_owned(),
            is_on_active_host: address == ADDRESSES[0],
            is_out_of_service: false,
            access_from_here: Ok(()),
        });
        change(&mut standbys, &mut nodes);
        let prediction = judge(&standbys, &nodes);
        [prediction.after_crash, prediction.after_power_loss].map(|check| match check {
            Err(LeaseObstacle::Possible(_)) => None,
            check => Some(check.is_ok()),
        })
    }

    fn failed() -> LeaseCheck {
        Err(LeaseObstacle::Certain(String::new()))
    }

    #[test]
    fn a_majority_of_the_leased_journalnodes_must_remain() {
        assert_eq!(predicted(&[], |_, _| ()), [Some(true); 2]);
        let unresolved = predicted(&[], |_, nodes| nodes[1].access_from_here = failed());
        let broken = predicted(&[Works; 3], |_, nodes| nodes[1].is_out_of_service = true);
        assert_eq!([unresolved, broken], [[Some(true), Some(false)]; 2]);
        let silent = predicted(&[], |_, nodes| nodes[1].access_from_here = Err(unchecked("")));
        assert_eq!(silent, [Some(true), None]);
    }

    #[test]
    fn only_access_from_the_host_of_the_standby_counts() {
        let remote = |reported| predicted(reported, |standbys, _| standbys[0].is_local = false);
        assert_eq!(remote(&[]), [None; 2]);
        assert_eq!(remote(&[Works; 3]), [Some(true); 2]);
        assert_eq!(remote(&[Works, Works, Unknown]), [Some(true), None]);
        assert_eq!(remote(&[Works, NoRpc, OtherNamespace]), [Some(false); 2]);
    }

    #[test]
    fn every_standby_must_be_able_to_rely_on_the_lease() {
        assert_eq!(predicted(&[], |all, _| all[0].readiness = failed()), [Some(false); 2]);
        let mixed = predicted(&[], |all, _| {
            all.push(Standby { info: all[0].info, is_local: false, readiness: failed() });
        });
        assert_eq!([mixed, predicted(&[], |all, _| all.clear())], [[None; 2]; 2]);
    }
}
