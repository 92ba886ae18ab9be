//! Reports of each daemon about itself, and the picture that those of JournalNodes make together.
//! The daemons fetch these over Hadoop's RPC, as JSON, with the authentication of their other
//! calls.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::model::{
    Archive, FencingTest, Hours, Journal, JournalNode, JournalNodeHours, JournalNodeState,
    OngoingFailover, Overview,
};
use super::text::Text;
use crate::tools::time::now_ms;

impl Overview {
    /// The method of `ZKFCProtocol` that returns what a controller collected.
    pub const METHOD: &'static str = "getOverview";
}

/// The facts that only a controller has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControllerReport {
    /// Its time.
    pub at_ms: u64,
    /// The failover to its NameNode that is under way.
    pub failover: Option<OngoingFailover>,
    /// Its last fencing test of each other NameNode, by the name of that NameNode.
    pub fencing: BTreeMap<Text, FencingTest>,
    /// Whether it stops its active NameNode if both are cut off.
    #[serde(default)]
    pub self_fencing: Option<bool>,
    /// The reason why it does not.
    #[serde(default)]
    pub self_fencing_error: Option<Text>,
}

impl ControllerReport {
    /// The method of `ZKFCProtocol` that returns it. Java's controllers do not have it.
    pub const METHOD: &'static str = "getControllerReport";

    /// The request for a report after a new test of fencing. Earlier releases ignore it.
    pub const TEST_FENCING: &'static str = "test-fencing";
}

/// A journal as its JournalNode sees it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct JournalReport {
    /// Its time.
    #[serde(default)]
    pub at_ms: u64,
    /// The highest transaction that it knows to be committed.
    pub committed_txid: Option<u64>,
    /// Its state by itself: never `behind` or `out-of-step`, which takes a comparison.
    pub node: JournalNode,
    /// Its samples.
    pub hours: Option<Hours>,
    /// The last report of an archiver.
    #[serde(default)]
    pub archive: Option<Archive>,
}

/// The report of an archiver to every JournalNode of ours.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveReport {
    /// The journal that it copies.
    pub journal: String,
    /// Its nameservice.
    pub nameservice: Option<String>,
    /// Its progress.
    pub archive: Archive,
}

impl ArchiveReport {
    /// The method of `QJournalProtocol` that takes it. Java's JournalNodes do not have it.
    pub const METHOD: &'static str = "reportArchive";
}

impl JournalReport {
    /// The method of `QJournalProtocol` and `InterQJournalProtocol` that returns it. Java's
    /// JournalNodes do not have it.
    pub const METHOD: &'static str = "getJournalReport";

    /// The highest transaction that is known to be committed: by a node's report, else by what a
    /// majority has. Compare the nodes with it that answer later, as a writer does not wait.
    pub fn committed(reports: &[Self]) -> Option<u64> {
        let reported = reports.iter().filter_map(|report| report.committed_txid).max();
        reported.or_else(|| Self::held_by_majority(reports))
    }

    /// The highest transaction that a majority has. It is committed, although the nodes only learn that
    /// from the next batch.
    pub(crate) fn held_by_majority(reports: &[Self]) -> Option<u64> {
        let mut last: Vec<_> = reports.iter().map(|report| report.node.last_txid).collect();
        last.sort_unstable_by(|one, other| other.cmp(one));
        last.get(last.len() / 2).copied().flatten()
    }

    /// Whether the last transaction of the node is below this one.
    pub fn is_behind(&self, committed_txid: u64) -> bool {
        self.node.last_txid.is_some_and(|last| last < committed_txid)
    }
}

impl Journal {
    /// Compares the JournalNodes of a journal with each other, and with what was committed before
    /// they answered.
    pub fn of_reports(
        reports: Vec<JournalReport>,
        committed: Option<u64>,
    ) -> (Self, Option<Hours>) {
        let now_ms = now_ms();
        let has_writer = reports.iter().any(|report| report.node.has_writer(now_ms));
        let hours = Hours::of_reports(&reports);
        let archives = reports.iter().filter_map(|report| report.archive.clone());
        let archive = archives.max_by_key(|archive| archive.at_ms);
        let nodes: Vec<_> = reports
            .into_iter()
            .map(|report| compared(report.node, committed.unwrap_or(0), has_writer))
            .collect();
        let needed = (!nodes.is_empty()).then_some(nodes.len() as u64 / 2 + 1);
        (Self { needed, committed_txid: committed, nodes, archive }, hours)
    }
}

/// The time without writes after which a Java node counts as having no writer: a standby makes the
/// active NameNode roll every two minutes.
const SILENCE_MS: u64 = 240_000;

impl JournalNode {
    /// Whether a NameNode writes to it, as far as it reports. Its clock may be ahead.
    fn has_writer(&self, now_ms: u64) -> bool {
        match self.standing.as_deref() {
            Some(standing) => standing == "in-step",
            None => self.last_write_ms.is_some_and(|at| now_ms.saturating_sub(at) < SILENCE_MS),
        }
    }
}

/// The state of a node beside the others.
fn compared(mut node: JournalNode, committed: u64, has_writer: bool) -> JournalNode {
    if node.state != Some(JournalNodeState::Ok) {
        return node;
    }
    let lag_txns = node.last_txid.map(|last| committed.saturating_sub(last));
    node.lag_txns = lag_txns;
    let is_left_out = match node.standing.as_deref() {
        Some("out-of-step") => true,
        // After a start it knows only that no writer has connected.
        Some("awaiting-writer") => has_writer,
        _ => false,
    };
    if let Some(why) = node.full_disk() {
        // First: no roll brings it back.
        let state = Some(JournalNodeState::OutOfService);
        return JournalNode { state, reason: Some(why.into()), ..node };
    }
    let (state, reason) = match lag_txns {
        Some(1..) => (JournalNodeState::Behind, "it lacks committed transactions"),
        _ if is_left_out => (JournalNodeState::OutOfStep, "its writer continues without it"),
        _ => return node,
    };
    JournalNode { state: Some(state), reason: Some(reason.into()), ..node }
}

impl Hours {
    /// Samples that are kept: three hours.
    pub const SAMPLES: usize = 90;

    /// The time from one sample to the next. Samples are taken when the clock shows a multiple of
    /// it, so that those of several hosts fit together.
    pub const STEP_MS: u64 = 120_000;

    /// The samples of all nodes, those of one moment in one column.
    fn of_reports(reports: &[JournalReport]) -> Option<Self> {
        let slot = |hours: &Self| hours.from_ms / Self::STEP_MS;
        let sampled = || reports.iter().filter_map(|report| report.hours.as_ref());
        let end = sampled().map(|one| slot(one) + one.txns_per_second.len() as u64).max()?;
        let first = end.saturating_sub(Self::SAMPLES as u64);
        let columns = first..end;
        let txns = |at: u64| {
            let each = sampled().filter_map(|one| sample(&one.txns_per_second, slot(one), at));
            each.reduce(f64::max)
        };
        let nodes = reports.iter().map(|report| {
            let own = report.hours.as_ref().and_then(|one| Some((slot(one), one.nodes.first()?)));
            let column = |of: fn(&JournalNodeHours) -> &Vec<Option<u64>>| {
                let at = |at| own.and_then(|(from, node)| sample(of(node), from, at));
                columns.clone().map(at).collect()
            };
            JournalNodeHours {
                address: report.node.address.clone(),
                sync_p99_micros: column(|node| &node.sync_p99_micros),
                lag_txns: column(|node| &node.lag_txns),
            }
        });
        Some(Self {
            from_ms: first * Self::STEP_MS,
            step_ms: Self::STEP_MS,
            txns_per_second: columns.clone().map(txns).collect(),
            nodes: nodes.collect(),
        })
    }
}

fn sample<T: Copy>(samples: &[Option<T>], from: u64, at: u64) -> Option<T> {
    let index = usize::try_from(at.checked_sub(from)?).ok()?;
    samples.get(index).copied().flatten()
}

#[cfg(test)]
mod tests {
    use crate::overview::{
        Hours, Journal, JournalNode, JournalNodeHours, JournalNodeState, JournalReport,
    };

    fn report(last_txid: u64, standing: &str) -> JournalReport {
        JournalReport {
            at_ms: 0,
            committed_txid: Some(last_txid),
            node: JournalNode {
                state: Some(JournalNodeState::Ok),
                standing: Some(standing.into()),
                last_txid: Some(last_txid),
                ..JournalNode::default()
            },
            ..JournalReport::default()
        }
    }

    fn compare(reports: Vec<JournalReport>) -> (Journal, Option<Hours>) {
        let committed = JournalReport::committed(&reports);
        Journal::of_reports(reports, committed)
    }

    fn states(reports: Vec<JournalReport>) -> Vec<Option<JournalNodeState>> {
        compare(reports).0.nodes.iter().map(|node| node.state).collect()
    }

    #[test]
    fn a_node_is_behind_or_left_out_by_comparison_with_the_others() {
        use JournalNodeState::{Behind, NotFormatted, Ok, OutOfStep, Unreachable};
        let (journal, _) = compare(vec![report(9, "in-step"), report(7, "in-step")]);
        assert_eq!((journal.needed, journal.committed_txid), (Some(2), Some(9)));
        assert_eq!(journal.nodes[1].lag_txns, Some(2));
        assert_eq!(journal.nodes[1].state, Some(Behind));
        let left_out =
            [report(9, "in-step"), report(9, "out-of-step"), report(9, "awaiting-writer")];
        assert_eq!(states(left_out.to_vec()), [Some(Ok), Some(OutOfStep), Some(OutOfStep)]);
        let idle = [report(9, "idle"), report(9, "awaiting-writer")];
        assert_eq!(states(idle.to_vec()), [Some(Ok); 2]);
        let mut without = [report(9, "in-step"), report(0, "idle"), report(0, "idle")];
        without[1].node.state = Some(NotFormatted);
        without[2].node.state = Some(Unreachable);
        assert_eq!(states(without.to_vec()), [Some(Ok), Some(NotFormatted), Some(Unreachable)]);
        assert_eq!(compare(Vec::new()).0, Journal::default());
    }

    #[test]
    fn a_full_disk_is_named_before_what_follows_from_it() {
        let mut full = report(7, "out-of-step");
        (full.node.free_bytes, full.node.reserve_bytes) = (Some(3 << 20), Some(100 << 20));
        let (journal, _) = compare(vec![report(9, "in-step"), full]);
        let node = &journal.nodes[1];
        assert_eq!((node.state, node.lag_txns), (Some(JournalNodeState::OutOfService), Some(2)));
        let why = "its disk is full: 3 MiB are free, 100 are needed";
        assert_eq!(node.reason.as_deref(), Some(why));
    }

    #[test]
    fn javas_nodes_show_by_their_last_write_that_there_is_a_writer() {
        let javas = |last_write_ms| {
            let mut report = report(9, "");
            (report.node.standing, report.node.last_write_ms) = (None, Some(last_write_ms));
            report
        };
        let left_out = || report(9, "awaiting-writer");
        use JournalNodeState::{Ok, OutOfStep};
        let written = vec![javas(crate::tools::time::now_ms()), left_out()];
        assert_eq!(states(written), [Some(Ok), Some(OutOfStep)]);
        assert_eq!(states(vec![javas(1_000), left_out()]), [Some(Ok), Some(Ok)]);
    }

    #[test]
    fn what_a_majority_has_is_committed() {
        let committed = |txids: &[u64]| {
            let javas = |txid| JournalReport { committed_txid: None, ..report(txid, "") };
            JournalReport::committed(&txids.iter().copied().map(javas).collect::<Vec<_>>())
        };
        assert_eq!(committed(&[7, 9, 8]), Some(8));
        assert_eq!(committed(&[7, 9, 8, 10]), Some(8));
        assert_eq!(committed(&[]), None);
    }

    #[test]
    fn samples_of_one_moment_stand_in_one_column() {
        let sampled = |slot: u64, txns: &[f64]| {
            let some = |value: &f64| Some(*value as u64);
            let hours = Hours {
                from_ms: slot * Hours::STEP_MS,
                step_ms: Hours::STEP_MS,
                txns_per_second: txns.iter().copied().map(Some).collect(),
                nodes: vec![JournalNodeHours {
                    sync_p99_micros: txns.iter().map(some).collect(),
                    ..JournalNodeHours::default()
                }],
            };
            JournalReport { hours: Some(hours), ..report(1, "in-step") }
        };
        let reports = vec![
            sampled(1000, &[1.0, 2.0, 3.0]),
            report(1, "idle"),
            sampled(1001, &[5.0, 0.0, 7.0]),
        ];
        let hours = compare(reports).1.unwrap();
        assert_eq!(hours.txns_per_second.len(), Hours::SAMPLES);
        assert_eq!(hours.txns_per_second[85..], [None, Some(1.0), Some(5.0), Some(3.0), Some(7.0)]);
        assert_eq!(hours.from_ms, (1004 - 90) * Hours::STEP_MS);
        assert_eq!(hours.nodes.len(), 3);
        assert_eq!(hours.nodes[0].sync_p99_micros[86..], [Some(1), Some(2), Some(3), None]);
        assert!(hours.nodes[1].sync_p99_micros.iter().all(Option::is_none));
    }
}
