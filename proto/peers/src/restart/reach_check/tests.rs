use crate::state::ShutdownPhase;

use super::ReachStep::{AwaitClosedConnections, AwaitWrite, DelayedRead, Done, Read};
use super::SyncState::{Excluded, InSync, Resuming};
use super::TestFinding::{NotReachedByWriter, Untestable};
use super::*;
use crate::restart::quorum;

const MAX_IDLE: Duration = Duration::from_secs(11);

/// The time since the writer's last call, and the age of its connection, in seconds.
type Ages = Option<(u64, u64)>;
const HADOOP: Ages = None;
const CLOSED: Ages = Some((60, 90));
const OPEN: Ages = Some((5, 90));
const JUST_USED: Ages = Some((0, 90));
const NEW: Ages = Some((0, 0));

/// Returns a poll in which jn0 is excluded, and the other nodes are in sync.
fn poll(peers: [Ages; 2]) -> QuorumState {
    let mut polled = quorum([Excluded, InSync, InSync]);
    for (node, ages) in polled.members[1..].iter_mut().zip(peers) {
        node.writer_silence = ages.map(|ages| Duration::from_secs(ages.0));
        node.connection_age = ages.map(|ages| Duration::from_secs(ages.1));
    }
    polled
}

/// Runs a test, and checks its step after each poll. The times are in seconds.
fn follow(purpose: Purpose, polls: &[(u64, &QuorumState, ReachStep)]) -> ReachTest {
    let mut test = ReachTest::new(purpose, polls[0].1, MAX_IDLE);
    for (index, (second, polled, expected)) in polls.iter().enumerate() {
        let step = test.advance(Duration::from_secs(*second), polled);
        assert_eq!(step, *expected, "poll {index}");
    }
    test
}

#[test]
fn an_idle_writer_reads_only_after_it_has_closed_its_connections() {
    let reached = poll([NEW; 2]);
    let test = follow(
        Purpose::Roll,
        &[
            (0, &poll([JUST_USED; 2]), AwaitWrite),
            (5, &poll([OPEN, CLOSED]), AwaitClosedConnections),
            (11, &poll([CLOSED; 2]), DelayedRead),
            (11, &reached, Done),
        ],
    );
    assert_eq!(test.disks_to_test(&reached).len(), 2);
    assert!(test.discount(reached).allows_roll());
}

#[test]
fn a_busy_writer_never_reads() {
    let [first, second] = [1, 2].map(|txid| {
        let mut polled = poll([JUST_USED, HADOOP]);
        polled.members.iter_mut().for_each(|node| node.last_txid = txid);
        polled
    });
    let roll = follow(Purpose::Roll, &[(0, &first, AwaitWrite), (0, &second, Done)]);
    assert!(roll.disks_to_test(&second).is_empty() && roll.discount(second.clone()).allows_roll());
}

#[test]
fn a_node_is_unreached_only_if_the_other_nodes_could_delay_their_responses() {
    let partly = poll([NEW, CLOSED]);
    for (delaying, finding) in [(2, NotReachedByWriter), (1, Untestable)] {
        let polls = [(0, &poll([CLOSED; 2]), DelayedRead), (0, &partly, DelayedRead)];
        let mut test = follow(Purpose::Roll, &polls);
        test.record_delaying_nodes(delaying, &partly);
        let step = test.advance(Duration::from_secs(3), &partly);
        assert_eq!(step, Done);
        assert_eq!(test.discount(partly.clone()).members[2].test_finding, Some(finding));
    }
}

#[test]
fn a_connection_from_the_start_of_a_slow_read_is_no_evidence() {
    let late = poll([Some((20, 20)), NEW]);
    let test = follow(Purpose::Roll, &[(0, &poll([CLOSED; 2]), DelayedRead), (20, &late, Done)]);
    assert!(!test.discount(late).allows_roll());
}

#[test]
fn a_connection_from_just_before_the_test_is_evidence() {
    let earlier = poll([Some((1, 1)); 2]);
    follow(Purpose::Roll, &[(0, &earlier, Done)]);
}

#[test]
fn connections_that_never_close_end_the_test_without_a_yes() {
    let open = poll([OPEN; 2]);
    let test = follow(Purpose::Roll, &[(33, &open, AwaitClosedConnections), (34, &open, Done)]);
    assert_eq!(test.discount(open).in_sync().count(), 0);
}

#[test]
fn a_roll_needs_a_passed_disk_test() {
    let reached = poll([NEW; 2]);
    for (result, count) in [(Ok(true), 2), (Ok(false), 1), (Err(String::new()), 1)] {
        let mut test = follow(Purpose::Roll, &[(0, &reached, Done)]);
        test.record_disk_test(&reached.members[1], result.clone());
        assert_eq!(test.discount(reached.clone()).in_sync().count(), count, "{result:?}");
    }
}

#[test]
fn a_roll_relies_on_hadoops_idle_node_only_if_the_quorum_is_about_to_be_lost() {
    let mut polled = poll([OPEN, HADOOP]);
    let test = follow(Purpose::Roll, &[(10, &polled, AwaitWrite), (11, &polled, Done)]);
    assert!(!test.discount(polled.clone()).allows_roll());
    polled.members[1].shutdown = Some(ShutdownPhase::Waiting);
    let mut called = polled.clone();
    called.members[1].writer_silence = Some(Duration::ZERO);
    let test = follow(Purpose::Roll, &[(0, &polled, DelayedRead), (0, &called, Done)]);
    assert!(test.discount(called).allows_roll());
}

#[test]
fn a_restarted_node_makes_the_writer_reconnect_at_once() {
    let [before, after] = [CLOSED, NEW].map(|own| {
        let mut polled = poll([own, JUST_USED]);
        polled.members[1].state = Ok(Resuming);
        polled
    });
    follow(Purpose::Resume(1), &[(0, &before, Read), (0, &before, Read), (0, &after, Done)]);
}

#[test]
fn on_a_connection_that_stayed_open_only_a_second_call_is_evidence() {
    for (ages, step) in [(Some((0, 91)), Done), (Some((1, 91)), DelayedRead)] {
        follow(
            Purpose::Roll,
            &[
                (0, &poll([CLOSED; 2]), DelayedRead),
                (0, &poll([NEW, JUST_USED]), DelayedRead),
                (1, &poll([NEW, ages]), step),
            ],
        );
    }
}
