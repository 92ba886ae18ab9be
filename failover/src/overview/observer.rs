use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_common::overview::{
    ControllerReport, Failover, NameNodeState, Nameservice, Outcome, Overview, Phases, Response,
    SharedOverview, Text,
};
use tokio::time::sleep;

use super::Collector;
use crate::rpc::Reports;
use crate::types::locked;

/// The pause between two polls of the cluster: a failover is seen this much later or longer.
const INTERVAL: Duration = Duration::from_secs(2);

/// The number of failovers that are remembered.
const MAX_FAILOVERS: usize = 10;

/// A watcher of a cluster from outside, whatever daemons it has. It changes nothing, and remembers
/// the failovers that it saw: Java's controllers record none.
pub(crate) struct Observer {
    collector: Collector,
    latest: SharedOverview,
    seen: Mutex<BTreeMap<Text, Observations>>,
}

/// The observations of one nameservice.
#[derive(Debug, Default)]
struct Observations {
    /// The last NameNode that was active alone, and when it was seen last.
    active: Option<(Text, u64)>,
    /// The latest first.
    failovers: Vec<Failover>,
}

impl Observer {
    pub(crate) fn new(collector: Collector) -> Arc<Self> {
        Arc::new(Self { collector, latest: SharedOverview::default(), seen: Mutex::default() })
    }

    /// Polls the cluster until dropped.
    pub(crate) async fn run(&self) {
        loop {
            self.read().await;
            sleep(INTERVAL).await;
        }
    }

    async fn read(&self) -> Response {
        self.latest.read(self.collect()).await
    }

    async fn collect(&self) -> Overview {
        let mut overview = self.collector.collect().await;
        let mut seen = locked(&self.seen);
        for nameservice in &mut overview.nameservices {
            let seen = seen.entry(nameservice.nameservice.clone()).or_default();
            seen.note(nameservice, overview.at_ms, &overview.by);
            if nameservice.failovers.is_empty() {
                nameservice.failovers.clone_from(&seen.failovers);
            }
        }
        overview
    }
}

impl Observations {
    fn note(&mut self, nameservice: &Nameservice, now_ms: u64, by: &Text) {
        let is_active = |state| state == Some(NameNodeState::Active);
        let mut actives = nameservice.namenodes.iter().filter(|node| is_active(node.state));
        let (Some(active), None) = (actives.next(), actives.next()) else { return };
        let before = self.active.replace((active.id.clone(), now_ms));
        let Some((from, until_ms)) = before.filter(|(id, _)| *id != active.id) else { return };
        let id = |name: &Text| Text::from(format!("{}/{name}", nameservice.nameservice));
        let failover = Failover {
            at_ms: now_ms,
            from: Some(id(&from)),
            to: id(&active.id),
            why: "seen from outside, which tells no reason".into(),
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
    fn report(&self) -> ControllerReport {
        ControllerReport::default()
    }

    fn overview(&self) -> BoxFuture<'_, Response> {
        self.read().boxed()
    }

    fn last_overview(&self) -> Option<Arc<Overview>> {
        self.latest.last_read().map(|(overview, _)| overview)
    }
}

#[cfg(test)]
mod tests {
    use hadoop_common::overview::NameNode;

    use super::*;

    fn with_active(active: &[&str]) -> Nameservice {
        let node = |id: &str| NameNode {
            id: id.into(),
            state: Some(match active.contains(&id) {
                true => NameNodeState::Active,
                false => NameNodeState::Standby,
            }),
            ..NameNode::default()
        };
        let namenodes = vec![node("nn1"), node("nn2")];
        Nameservice { nameservice: "ns".into(), namenodes, ..Nameservice::default() }
    }

    #[test]
    fn a_failover_lasts_from_the_last_sight_of_one_active_to_the_first_of_the_next() {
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
