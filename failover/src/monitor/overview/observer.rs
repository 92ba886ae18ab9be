use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_health::model::{
    ClusterInfo, ControllerReport, Failover, NameserviceInfo, Outcome, Phases,
};
use hadoop_health::overview::{Overview, Response};
use hadoop_health::poll_cache::PollCache;
use hadoop_peers::state::Text;
use parking_lot::Mutex;
use tokio::time::sleep;

use super::collector::Collector;
use crate::rpc::Reports;

/// The interval between polls of the cluster. Detecting a failover can take one interval plus the
/// duration of a poll.
const INTERVAL: Duration = Duration::from_secs(2);

/// The maximum number of observed failovers that are retained.
const MAX_FAILOVERS: usize = 10;

/// The maximum difference between the end times of a recorded and an observed failover for them to
/// count as one event.
const SAME_FAILOVER_MS: u64 = 15_000;

/// A read-only monitor for a cluster, which also works with Hadoop's daemons. It records the
/// failovers that it observes, because Hadoop's ZKFC keeps no history.
pub(crate) struct Observer {
    collector: Collector,
    latest: PollCache<ClusterInfo>,
    seen: Mutex<BTreeMap<Text, Observations>>,
}

/// The observations of one nameservice.
#[derive(Debug, Default)]
struct Observations {
    /// The most recent sole active NameNode, and the time at which it was last observed to be
    /// active.
    active: Option<(Text, u64)>,
    /// The observed failovers, newest first.
    failovers: Vec<Failover>,
}

impl Observer {
    pub(crate) fn new(collector: Collector) -> Arc<Self> {
        Arc::new(Self { collector, latest: PollCache::default(), seen: Mutex::default() })
    }

    /// Polls the cluster until dropped.
    pub(crate) async fn run(&self) {
        loop {
            self.read().await;
            sleep(INTERVAL).await;
        }
    }

    async fn read(&self) -> Arc<ClusterInfo> {
        self.latest.read(self.poll()).await
    }

    async fn poll(&self) -> ClusterInfo {
        let mut cluster = self.collector.poll().await.cluster;
        let mut seen = self.seen.lock();
        for nameservice in &mut cluster.nameservices {
            let seen = seen.entry(nameservice.name.clone()).or_default();
            seen.note(nameservice, cluster.at_ms, &cluster.by);
            seen.merge_into(&mut nameservice.failovers);
        }
        cluster
    }
}

impl Observations {
    /// Adds the observed failovers that are missing from the recorded `failovers`.
    fn merge_into(&self, failovers: &mut Vec<Failover>) {
        let mut unmatched: Vec<_> =
            failovers.iter().filter(|one| one.outcome == Outcome::Activated).cloned().collect();
        for seen in &self.failovers {
            let distance_ms = |recorded: &Failover| recorded.at_ms.abs_diff(seen.at_ms);
            let candidates = unmatched.iter().enumerate().filter(|(_, recorded)| {
                recorded.to == seen.to && distance_ms(recorded) <= SAME_FAILOVER_MS
            });
            match candidates.min_by_key(|(_, recorded)| distance_ms(recorded)) {
                Some((index, _)) => drop(unmatched.swap_remove(index)),
                None => failovers.push(seen.clone()),
            }
        }
        failovers.sort_by_key(|failover| Reverse(failover.at_ms));
        failovers.truncate(MAX_FAILOVERS);
    }

    fn note(&mut self, nameservice: &NameserviceInfo, now_ms: u64, by: &Text) {
        let mut actives = nameservice.namenodes.iter().filter(|node| node.is_active());
        let (Some(active), None) = (actives.next(), actives.next()) else { return };
        let before = self.active.replace((active.id.clone(), now_ms));
        let Some((from, until_ms)) = before.filter(|(id, _)| *id != active.id) else { return };
        let id = |name: &Text| Text::from(format!("{}/{name}", nameservice.name));
        let failover = Failover {
            at_ms: now_ms,
            from: Some(id(&from)),
            to: id(&active.id),
            why: "the failover was detected by polling, so its cause is unknown".into(),
            outcome: Outcome::Activated,
            by: by.clone(),
            phases: Phases { total_ms: Some(now_ms.saturating_sub(until_ms)), ..Phases::default() },
            cause: None,
            fencing: None,
        };
        self.failovers.insert(0, failover);
        self.failovers.truncate(MAX_FAILOVERS);
    }
}

impl Reports for Observer {
    fn last_report(&self) -> ControllerReport {
        ControllerReport::default()
    }

    fn overview(&self) -> BoxFuture<'_, Response> {
        self.read().map(|cluster| Response::data(&Overview::from(&*cluster))).boxed()
    }

    fn last_poll(&self) -> Option<Arc<ClusterInfo>> {
        self.latest.latest().map(|(cluster, _)| cluster)
    }
}

#[cfg(test)]
mod tests {
    use hadoop_peers::ha_service::NameNodeState::{Active, Standby};

    use super::*;
    use crate::monitor::cluster::tests::healthy;

    fn with_active(active: &[&str]) -> NameserviceInfo {
        let mut nameservice = NameserviceInfo { name: "ns".into(), ..healthy().info };
        for node in &mut nameservice.namenodes {
            node.role = Ok(if active.contains(&&*node.id) { Active } else { Standby });
        }
        nameservice
    }

    #[test]
    fn a_recorded_failover_neither_hides_nor_repeats_those_that_were_seen() {
        let mut seen = Observations::default();
        for (at_ms, active) in [(0, "nn1"), (60_000, "nn2"), (120_000, "nn1")] {
            seen.note(&with_active(&[active]), at_ms, &"observer".into());
        }
        let recorded =
            Failover { at_ms: 59_000, by: "controller".into(), ..seen.failovers[1].clone() };
        let mut failovers = vec![recorded];
        seen.merge_into(&mut failovers);
        let shown: Vec<_> =
            failovers.iter().map(|failover| (&*failover.to, &*failover.by)).collect();
        assert_eq!(shown, [("ns/nn1", "observer"), ("ns/nn2", "controller")]);
    }

    #[test]
    fn failover_lasts_from_the_last_poll_of_the_old_active_to_the_first_of_the_new() {
        let mut seen = Observations::default();
        let looks: [(u64, &[&str]); 6] = [
            (1_000, &["nn1"]),
            (3_000, &["nn1"]),
            (5_000, &[]),
            (7_000, &["nn1", "nn2"]),
            (9_000, &["nn2"]),
            (11_000, &["nn2"]),
        ];
        for (at_ms, active) in looks {
            seen.note(&with_active(active), at_ms, &"host".into());
        }
        let [failover] = seen.failovers.as_slice() else { panic!("{:?}", seen.failovers) };
        assert_eq!((failover.from.as_deref(), &*failover.to), (Some("ns/nn1"), "ns/nn2"));
        assert_eq!((failover.at_ms, failover.phases.total_ms), (9_000, Some(6_000)));
    }
}
