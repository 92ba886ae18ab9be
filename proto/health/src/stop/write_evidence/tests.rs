use hadoop_peers::restart::quorum;
use hadoop_peers::state::{PollError, PollErrorKind};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

use super::SyncState::{Excluded, InSync, Lagging, Resuming};
use super::*;

const MAX_IDLE: Duration = Duration::from_secs(11);

/// The age of the writer's connection in seconds.
type Age = Option<u64>;
const HADOOP: Age = None;
const OLD: Age = Some(900);

/// Returns a poll of three equal nodes, whose open segment begins with transaction 1.
fn poll(last_txid: u64, age: Age) -> QuorumState {
    let mut polled = quorum([InSync, InSync, InSync]);
    for node in &mut polled.members {
        node.last_txid = last_txid;
        node.segment_first_txid = Some(1);
        node.connection_age = age.map(Duration::from_secs);
    }
    polled
}

fn with(mut polled: QuorumState, change: impl Fn(&mut Member)) -> QuorumState {
    change(&mut polled.members[0]);
    polled
}

/// Whether the first node is reached after these polls. The times are in seconds.
fn is_reached(polls: &[(u64, QuorumState)]) -> bool {
    let mut evidence = WriteEvidence::new(MAX_IDLE);
    polls.iter().for_each(|(at, polled)| evidence.record(Duration::from_secs(*at), polled));
    evidence.is_reached(&polls[0].1.members[0])
}

#[test]
fn one_batch_counts_only_on_a_new_connection() {
    assert!(!is_reached(&[(0, poll(5, OLD)), (60, poll(5, Some(0)))]));
    assert!(!is_reached(&[(0, poll(5, OLD)), (30, poll(5, OLD)), (31, poll(8, OLD))]));
    assert!(!is_reached(&[(0, poll(5, Some(1))), (2, poll(6, Some(3)))]));
    assert!(is_reached(&[(0, poll(5, OLD)), (2, poll(6, Some(1)))]));
    assert!(is_reached(&[(0, poll(5, OLD)), (4, poll(6, OLD)), (8, poll(7, OLD))]));
}

#[test]
fn hadoops_node_has_a_new_connection_after_the_writers_idle_timeout() {
    for (idle, expected) in [(10, false), (11, true)] {
        let polls = [(0, poll(5, HADOOP)), (idle, poll(5, HADOOP)), (20, poll(6, HADOOP))];
        assert_eq!(is_reached(&polls), expected);
    }
}

#[test]
fn one_roll_is_enough_wherever_a_poll_falls() {
    for age in [HADOOP, OLD] {
        // Only one node reports the new segment.
        let mut rolled = poll(7, age);
        rolled.members[2].segment_first_txid = Some(7);
        for (state, last_txid) in [(InSync, 5), (Lagging, 5), (Excluded, 2), (Excluded, 6)] {
            let during = with(poll(6, age), |it| (it.state, it.last_txid) = (Ok(state), last_txid));
            assert!(is_reached(&[(0, poll(5, age)), (1, during), (2, rolled.clone())]), "{state}");
        }
        assert!(!is_reached(&[(0, rolled.clone()), (1, rolled)]));
    }
}

#[test]
fn a_restart_a_failover_or_a_missed_poll_discards_the_evidence() {
    let changes: [fn(&mut Member); 4] = [
        |node| node.instance = Some(77),
        |node| node.promised_epoch = Some(2),
        |node| node.state = Ok(Resuming),
        |node| (node.state, node.last_txid) = (Err(PollError::new(PollErrorKind::Silent, "")), 0),
    ];
    for change in changes {
        let [first, second, third] = [5, 6, 7].map(|txid| poll(txid, OLD));
        let changed = with(third.clone(), change);
        assert!(!is_reached(&[
            (0, first),
            (1, second),
            (2, third.clone()),
            (3, changed),
            (4, third)
        ]));
    }
}

#[test]
fn old_edits_are_not_new_when_the_nodes_begin_to_respond() {
    let mut silent = quorum([InSync; 3]);
    for node in &mut silent.members {
        node.state = Err(PollError::new(PollErrorKind::Silent, ""));
    }
    assert!(!is_reached(&[(0, silent), (1, poll(5, OLD)), (2, poll(5, OLD))]));
}

#[test]
fn discarded_evidence_returns_with_the_next_edits() {
    let mut evidence = WriteEvidence::new(MAX_IDLE);
    for (txid, expected) in [(5, false), (6, false), (7, true), (7, false), (8, false), (9, true)] {
        let polled = poll(txid, OLD);
        evidence.record(Duration::from_secs(txid), &polled);
        assert_eq!(evidence.is_reached(&polled.members[0]), expected, "{txid}");
        if expected {
            evidence.discard();
        }
    }
}

/// From before the first poll, the writer receives no packet from the first node. That node still
/// gets one batch if its connection is open.
#[test]
fn a_node_whose_responses_are_lost_is_never_reached() {
    for seed in 0..2000 {
        let random = &mut StdRng::seed_from_u64(seed);
        let is_hadoop = random.random_bool(0.5);
        let closes_at = random.random_range(0..MAX_IDLE.as_secs());
        let mut polled = poll(5, if is_hadoop { HADOOP } else { OLD });
        let mut polls = vec![(0, polled.clone())];
        for now in 1..40 {
            if random.random_bool(0.15) {
                let is_roll = random.random_bool(0.3);
                let count = if is_roll { 1 } else { random.random_range(1..4) };
                let [cut, others @ ..] = &mut polled.members[..] else { unreachable!() };
                if cut.last_txid == 5 && others[0].last_txid == 5 && now <= closes_at {
                    cut.last_txid += count;
                }
                for node in others.iter_mut() {
                    node.last_txid += count + u64::from(is_roll);
                    node.segment_first_txid =
                        if is_roll { Some(node.last_txid) } else { node.segment_first_txid };
                }
                cut.state = Ok(if cut.last_txid < others[0].last_txid { Lagging } else { InSync });
            }
            if random.random_bool(0.7) {
                polls.push((now, polled.clone()));
            }
        }
        assert!(!is_reached(&polls), "seed {seed}");
    }
}
