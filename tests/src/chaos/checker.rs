use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::fs;
use std::path::Path;

use anyhow::Result;
use thiserror::Error;

use test_support::schedule::Schedule;

use super::plan::can_expire_lease;
use super::{Answer, Applied, Operation, Replica};
use crate::cluster::QUORUM;

/// Checks the responses that clients received, and the contents of the JournalNodes, against the
/// guarantees. The checker uses only its arguments and does no I/O.
#[derive(Debug)]
pub struct Checker;

impl Checker {
    /// Checks that every acknowledged operation is among the names that the file system lists.
    pub fn listing(history: &[Operation], held: &HashSet<String>) -> Vec<Violation> {
        let acknowledged = history.iter().filter(|op| op.answer == Answer::Acknowledged);
        let lost = acknowledged.filter(|op| !held.contains(&op.name));
        lost.map(|op| Violation::Vanished { name: op.name.clone() }).collect()
    }

    /// Checks that every acknowledged operation is in the log, and none is there twice.
    pub fn log(history: &[Operation], applied: &Applied) -> Vec<Violation> {
        let acknowledged = history.iter().filter(|op| op.answer == Answer::Acknowledged);
        let lost = acknowledged.filter(|op| applied.txids(op).is_empty());
        let lost = lost.map(|op| Violation::NotLogged { name: op.name.clone() });
        Self::twice(history, applied).into_iter().chain(lost).collect()
    }

    /// Checks that no operation is in the log twice, and that none was retried after it had been
    /// applied. The log may have been partly purged.
    pub fn twice(history: &[Operation], applied: &Applied) -> Vec<Violation> {
        let mut found = Vec::new();
        for operation in history {
            let name = operation.name.clone();
            let txids = applied.txids(operation);
            match (operation.answer, txids) {
                (_, [_, _, ..]) => found.push(Violation::LoggedTwice { name, txids: txids.into() }),
                (Answer::DoneBefore, _) => found.push(Violation::RefusedAsDone { name }),
                _ => {}
            }
        }
        found
    }

    /// Checks that all replicas have byte-identical segments, without a gap between the first and
    /// the last transaction that any replica has.
    pub fn replicas(replicas: &[Replica]) -> Vec<Violation> {
        let Some((one, others)) = replicas.split_first() else { return Vec::new() };
        let ends = replicas.iter().flat_map(|replica| &replica.segments);
        let (first, last) = ends.fold((u64::MAX, 0), |(first, last), segment| {
            (first.min(segment.0), last.max(segment.1))
        });
        let mut found = Vec::new();
        for txid in first..=last {
            found.extend(
                replicas
                    .iter()
                    .filter(|it| !it.transactions.contains_key(&txid))
                    .map(|it| Violation::Missing { txid, node: it.node.clone() }),
            );
            found.extend(others.iter().filter(|it| differ(one, it, txid)).map(|it| {
                Violation::Differs { txid, one: one.node.clone(), other: it.node.clone() }
            }));
        }
        let uneven = others.iter().filter(|it| it.segments != one.segments);
        found.extend(
            uneven.map(|it| Violation::Segments { one: one.node.clone(), other: it.node.clone() }),
        );
        found
    }

    /// Checks that no epoch has two writers, that no JournalNode accepts an older writer after a
    /// newer one, and that no older writer is ahead of a newer one on any node.
    pub fn writers(nodes: &[(String, Vec<Writing>)]) -> Vec<Violation> {
        let mut found = Vec::new();
        let mut owners: BTreeMap<u64, (&str, &str)> = BTreeMap::new();
        let mut begun: BTreeSet<(u64, u64)> = BTreeSet::new();
        for (node, writings) in nodes {
            let mut current = 0;
            for writing in writings {
                match writing {
                    Writing::Segment { first } => drop(begun.insert((*first, current))),
                    Writing::Epoch { epoch, host } => {
                        found.extend(went_back(node, *epoch, current));
                        let owner = *owners.entry(*epoch).or_insert((host, node));
                        found.extend(shared(*epoch, owner, (host, node)));
                        current = *epoch;
                    }
                }
            }
        }
        found.extend(old_writers_ahead(&begun));
        found
    }

    /// Checks that controllers suspended their NameNode only in a round whose faults can make both
    /// ZooKeeper and a majority of JournalNodes unreachable from a host.
    pub fn stops(schedule: &Schedule, stops: usize) -> Vec<Violation> {
        let is_due = can_expire_lease(schedule);
        Vec::from_iter((stops > 0 && !is_due).then_some(Violation::StoppedUndue { stops }))
    }

    /// Checks that the writer of every segment is known, unless the logs mention no writer at all.
    pub fn written(replicas: &[Replica], nodes: &[(String, Vec<Writing>)]) -> Vec<Violation> {
        let mut known = BTreeSet::new();
        for (_, writings) in nodes {
            let mut has_writer = false;
            for writing in writings {
                match writing {
                    Writing::Epoch { .. } => has_writer = true,
                    Writing::Segment { first } if has_writer => drop(known.insert(*first)),
                    Writing::Segment { .. } => {}
                }
            }
        }
        let segments = replicas.iter().flat_map(|replica| &replica.segments);
        let firsts: BTreeSet<u64> = segments.map(|(first, _)| *first).collect();
        firsts.difference(&known).map(|first| Violation::NoWriter { first: *first }).collect()
    }
}

fn differ(one: &Replica, other: &Replica, txid: u64) -> bool {
    let pair = one.transactions.get(&txid).zip(other.transactions.get(&txid));
    pair.is_some_and(|(one, other)| one != other)
}

fn went_back(node: &str, epoch: u64, newer: u64) -> Option<Violation> {
    (epoch <= newer).then(|| Violation::EpochWentBack { node: node.to_owned(), epoch, newer })
}

fn shared(epoch: u64, one: (&str, &str), other: (&str, &str)) -> Option<Violation> {
    (one.0 != other.0).then(|| Violation::SharedEpoch {
        epoch,
        one: one.0.to_owned(),
        one_node: one.1.to_owned(),
        other: other.0.to_owned(),
        other_node: other.1.to_owned(),
    })
}

/// `begun` is in the order of transactions.
fn old_writers_ahead(begun: &BTreeSet<(u64, u64)>) -> Vec<Violation> {
    let mut found = Vec::new();
    let mut newer_first = 0;
    let mut newer = 0;
    for (first, epoch) in begun.iter().copied() {
        if epoch < newer && first > newer_first {
            found.push(Violation::OldWriterAhead { epoch, first, newer, newer_first });
        } else if epoch >= newer {
            (newer_first, newer) = (first, epoch);
        }
    }
    found
}

/// A violated guarantee.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Violation {
    /// An operation was acknowledged, and the file system does not show it.
    #[error("lost: {name} was acknowledged, but is missing from the file system")]
    Vanished {
        /// The name of the operation.
        name: String,
    },
    /// An operation was acknowledged, and is not in the log.
    #[error("lost: {name} was acknowledged, but is missing from the edit log")]
    NotLogged {
        /// The name of the operation.
        name: String,
    },
    /// An operation is in the log more than once.
    #[error("applied twice: {name} is in the log as transactions {txids:?}")]
    LoggedTwice {
        /// The name of the operation.
        name: String,
        /// The transactions that contain the operation.
        txids: Vec<u64>,
    },
    /// A client's request was rejected because an earlier attempt had already been applied.
    #[error("tried twice: {name} was refused because it had already been applied")]
    RefusedAsDone {
        /// The name of the operation.
        name: String,
    },
    /// A controller suspended its NameNode although ZooKeeper or the JournalNodes were reachable.
    #[error("a healthy NameNode was suspended by its controller (suspensions: {stops})")]
    StoppedUndue {
        /// The number of suspensions.
        stops: usize,
    },
    /// Two hosts wrote under the same epoch.
    #[error("two writers: epoch {epoch} used by {one} on {one_node} and {other} on {other_node}")]
    SharedEpoch {
        /// The epoch.
        epoch: u64,
        /// The first writer.
        one: String,
        /// The JournalNode to which the first writer wrote.
        one_node: String,
        /// The second writer.
        other: String,
        /// The JournalNode to which the second writer wrote.
        other_node: String,
    },
    /// A JournalNode let an older writer write after a newer one.
    #[error("stale writer: {node} let epoch {epoch} write after epoch {newer}")]
    EpochWentBack {
        /// The JournalNode.
        node: String,
        /// The older epoch.
        epoch: u64,
        /// The newer epoch.
        newer: u64,
    },
    /// An older writer began a segment after a segment of a newer writer.
    #[error("stale writer: segment {first} (epoch {epoch}) follows {newer_first} (epoch {newer})")]
    OldWriterAhead {
        /// The older epoch.
        epoch: u64,
        /// The first transaction of the older writer's segment.
        first: u64,
        /// The newer epoch.
        newer: u64,
        /// The first transaction of the newer writer's segment.
        newer_first: u64,
    },
    /// No JournalNode logged the writer of a segment, so the checks of the writers did not cover
    /// it.
    #[error("no writer: no JournalNode logged the epoch in which segment {first} was started")]
    NoWriter {
        /// The segment.
        first: u64,
    },
    /// A transaction is not the same on two JournalNodes.
    #[error("replicas differ: transaction {txid} is not the same on {one} and {other}")]
    Differs {
        /// The transaction.
        txid: u64,
        /// The first JournalNode.
        one: String,
        /// The second JournalNode.
        other: String,
    },
    /// A JournalNode lacks a transaction that other nodes have in a finalized segment.
    #[error("gap: {node} lacks transaction {txid}")]
    Missing {
        /// The transaction.
        txid: u64,
        /// The node that lacks it.
        node: String,
    },
    /// Segments end at different transactions.
    #[error("replicas differ: {one} and {other} do not have the same segments")]
    Segments {
        /// The first JournalNode.
        one: String,
        /// The second JournalNode.
        other: String,
    },
}

/// An event in a JournalNode's log about its writers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Writing {
    /// The first write under a new epoch, and the host that it came from.
    Epoch {
        /// The epoch.
        epoch: u64,
        /// The writer's host.
        host: String,
    },
    /// A segment was started by the writer of the most recently logged epoch.
    Segment {
        /// The segment's first transaction.
        first: u64,
    },
}

impl Writing {
    /// Reads the log of each JournalNode in a run's folder.
    pub fn of_all(root: &Path) -> Result<Vec<(String, Vec<Self>)>> {
        let read = |node: &str| {
            let log = fs::read(root.join(node).join("journalnode.log"))?;
            Ok((node.to_owned(), Self::of_log(&String::from_utf8_lossy(&log))))
        };
        QUORUM.into_iter().map(read).collect()
    }

    /// Reads a whole log, with all runs of the daemon.
    pub fn of_log(text: &str) -> Vec<Self> {
        text.lines().filter_map(Self::of_line).collect()
    }

    fn of_line(line: &str) -> Option<Self> {
        if line.contains("writer epoch") {
            let host = value(line, "peer=")?.rsplit_once(':')?.0.to_owned();
            return Some(Self::Epoch { epoch: value(line, "epoch=")?.parse().ok()?, host });
        }
        line.contains("segment started").then_some(())?;
        Some(Self::Segment { first: value(line, "segment=")?.parse().ok()? })
    }
}

fn value<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    let rest = line.split_once(key)?.1;
    Some(rest.split([' ', ',', '}', '"']).next().unwrap_or(rest))
}

#[cfg(test)]
mod tests {
    use super::super::{OperationKind, Transaction};
    use super::*;

    const FOLDER: &str = "/chaos";
    const OP_MKDIR: u8 = 3;

    fn op(name: &str, answer: Answer) -> Operation {
        Operation {
            kind: OperationKind::Mkdir,
            name: name.to_owned(),
            from_ms: 1,
            to_ms: 2,
            answer,
        }
    }

    fn mkdir(name: &str) -> Transaction {
        let mut bytes = vec![OP_MKDIR, 0, 0, 0, 99];
        bytes.extend(format!("{FOLDER}/{name}").bytes());
        bytes.extend([0, 0, 1]);
        Transaction { opcode: OP_MKDIR, bytes }
    }

    /// One segment with these operations, from transaction 1 on.
    fn replica(node: &str, names: &[&str]) -> Replica {
        let transactions = (1..).zip(names.iter().map(|name| mkdir(name))).collect();
        Replica { node: node.to_owned(), segments: vec![(1, names.len() as u64)], transactions }
    }

    fn logged(history: &[Operation], names: &[&str]) -> Vec<Violation> {
        Checker::log(history, &Applied::of(&replica("node1", names), FOLDER))
    }

    #[test]
    fn namenode_may_be_stopped_only_if_both_services_can_be_unreachable() {
        for (first, second, is_due) in [
            ("ZooKeeperDown(Frozen)", "JournalNodeDown(0, Crash)", false),
            ("JournalNodesDown(Killed)", "ControllerDown(Active, Crash)", false),
            ("ControllerDown(Active, Crash)", "ControllerDown(Active, Reload)", false),
            ("ControllerFrozen(Active)", "ControllerDown(Active, Reload)", true),
            ("ZooKeeperDown(Frozen)", "Partitioned(Active, JournalNodes, Dropped)", true),
            ("Machine(Isolated(Quorum(0)))", "JournalNodeFrozen(1)", true),
            ("Machine(Isolated(Quorum(0)))", "JournalNodeFrozen(0)", false),
            ("Machine(DiskFull(0))", "Machine(Isolated(NameNode(Active)))", true),
        ] {
            let schedule = format!("{first} 0..9; {second} 3..9").parse().unwrap();
            assert_eq!(Checker::stops(&schedule, 1).is_empty(), is_due, "{schedule}");
            assert_eq!(Checker::stops(&schedule, 0), []);
        }
    }

    fn three(names: [&[&str]; 3]) -> Vec<Violation> {
        let nodes = ["node1", "node2", "node3"].into_iter();
        Checker::replicas(
            &nodes.zip(names).map(|(node, names)| replica(node, names)).collect::<Vec<_>>(),
        )
    }

    fn epoch(epoch: u64, host: &str) -> Writing {
        Writing::Epoch { epoch, host: host.to_owned() }
    }

    fn writers(nodes: [&[Writing]; 2]) -> Vec<Violation> {
        let names = ["node1".to_owned(), "node2".to_owned()].into_iter();
        Checker::writers(&names.zip(nodes.map(<[Writing]>::to_vec)).collect::<Vec<_>>())
    }

    #[test]
    fn a_sound_history_has_no_violation() {
        let history =
            [op("a", Answer::Acknowledged), op("b", Answer::Unknown), op("c", Answer::Unknown)];
        assert_eq!(logged(&history, &["a", "b"]), []);
        assert_eq!(Checker::listing(&history, &HashSet::from(["a".to_owned()])), []);
        assert_eq!(three([&["a", "b"]; 3]), []);
    }

    #[test]
    fn a_lost_operation_is_found_in_the_log_and_in_the_listing() {
        let history = [op("a", Answer::Acknowledged), op("b", Answer::Acknowledged)];
        let name = || "b".to_owned();
        assert_eq!(logged(&history, &["a"]), [Violation::NotLogged { name: name() }]);
        let held = HashSet::from(["a".to_owned()]);
        assert_eq!(Checker::listing(&history, &held), [Violation::Vanished { name: name() }]);
    }

    #[test]
    fn an_operation_applied_twice_is_found_even_if_its_answer_was_lost() {
        let twice = Violation::LoggedTwice { name: "a".to_owned(), txids: vec![1, 3] };
        for answer in [Answer::Acknowledged, Answer::Unknown] {
            let history = [op("a", answer)];
            assert_eq!(logged(&history, &["a", "b", "a"]), std::slice::from_ref(&twice));
        }
        let refused = Violation::RefusedAsDone { name: "a".to_owned() };
        assert_eq!(logged(&[op("a", Answer::DoneBefore)], &["a"]), [refused]);
    }

    #[test]
    fn names_with_a_common_prefix_are_distinct() {
        assert_eq!(logged(&[op("a", Answer::Acknowledged)], &["ab", "a", "a.from"]), []);
    }

    #[test]
    fn a_replica_that_differs_is_found() {
        let one = "node1".to_owned();
        let other = "node3".to_owned();
        assert_eq!(
            three([&["a", "b"], &["a", "b"], &["a", "c"]]),
            [Violation::Differs { txid: 2, one, other }]
        );
    }

    #[test]
    fn a_replica_that_lacks_the_end_is_found() {
        let found = three([&["a", "b"], &["a"], &["a", "b"]]);
        let one = "node1".to_owned();
        let other = "node2".to_owned();
        let missing = Violation::Missing { txid: 2, node: other.clone() };
        assert_eq!(found, [missing, Violation::Segments { one, other }]);
    }

    #[test]
    fn writers_that_take_turns_are_fine() {
        let turns = [
            epoch(1, "nn01"),
            Writing::Segment { first: 1 },
            epoch(2, "nn02"),
            Writing::Segment { first: 9 },
        ];
        assert_eq!(writers([&turns, &turns[..2]]), []);
        // The old writer's attempt to start the same segment reached only one node.
        let attempt =
            [epoch(1, "nn01"), Writing::Segment { first: 1 }, Writing::Segment { first: 9 }];
        assert_eq!(writers([&turns, &attempt]), []);
    }

    #[test]
    fn two_writers_in_one_epoch_are_found() {
        let found = writers([&[epoch(4, "nn01")], &[epoch(4, "nn02")]]);
        assert!(matches!(&found[..], [Violation::SharedEpoch { epoch: 4, .. }]), "{found:?}");
    }

    #[test]
    fn an_old_writer_that_still_writes_is_found() {
        let back = [epoch(2, "nn02"), epoch(1, "nn01")];
        let node = "node1".to_owned();
        assert_eq!(writers([&back, &[]]), [Violation::EpochWentBack { node, epoch: 1, newer: 2 }]);
        let newer = [epoch(2, "nn02"), Writing::Segment { first: 5 }];
        let older = [epoch(1, "nn01"), Writing::Segment { first: 8 }];
        let ahead = Violation::OldWriterAhead { epoch: 1, first: 8, newer: 2, newer_first: 5 };
        assert_eq!(writers([&newer, &older]), [ahead]);
    }

    #[test]
    fn a_segment_without_a_known_writer_is_found() {
        let replicas = [replica("node1", &["a"]), replica("node2", &["a"])];
        let begun = || vec![epoch(1, "nn01"), Writing::Segment { first: 1 }];
        let nobody = [Violation::NoWriter { first: 1 }];
        let check = |writings| Checker::written(&replicas, &[("node1".to_owned(), writings)]);
        assert_eq!(check(begun()), []);
        assert_eq!(check(vec![epoch(1, "nn01")]), nobody);
        assert_eq!(check(vec![Writing::Segment { first: 1 }]), nobody, "an epoch is missing");
    }

    #[test]
    fn a_replica_with_a_hole_is_found_though_its_segments_look_the_same() {
        let mut holey = replica("node2", &["a", "b", "c"]);
        holey.transactions.remove(&2);
        let found = Checker::replicas(&[replica("node1", &["a", "b", "c"]), holey]);
        assert_eq!(found, [Violation::Missing { txid: 2, node: "node2".to_owned() }]);
    }

    #[test]
    fn unrelated_log_lines_are_ignored() {
        let log = "2026-11-25T04:26:45.1Z  INFO journalnode: promised epoch journal=n epoch=1 peer=10.77.0.14:3\n\
               2026-11-25T04:26:45.2Z  INFO journalnode: writer epoch journal=n epoch=1 peer=10.77.0.14:3\n\
               2026-11-25T04:26:45.3Z  INFO journalnode: segment started journal=n segment=209 peer=10.77.0.14:3\n";
        let host = "10.77.0.14".to_owned();
        let expected = [Writing::Epoch { epoch: 1, host }, Writing::Segment { first: 209 }];
        assert_eq!(Writing::of_log(log), expected);
    }
}
