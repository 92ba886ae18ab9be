//! Checks every interleaving of two or three writers, three JournalNodes and a bounded number of
//! faults. The real writer ([`Writer`](super::engine::Writer)) runs against the real acceptor
//! ([`journalnode_log::engine`]), on in-memory disks that track which data has been synced.
//!
//! Any writer may start at any time and continues as long as it can. A request is served at any
//! later time; it may be lost, served after its writer abandoned it, or served twice; its answer
//! may be lost. Each writer's requests are served in node order, except for held requests, which
//! requests to the other nodes may overtake for an arbitrarily long time. A node may crash while
//! idle or after any durable effect of any request, and then restarts. The crash is either a kill,
//! which preserves all written data, or a power loss, which preserves only synced data. After each
//! crash, and whenever no request is pending, a new writer that reaches any two of the nodes must
//! complete its recovery, and the third node must not finalize other edits when it catches up.
//! Instead of crashing, a node may shut down cleanly and resume its segment, with or without
//! failing the writer's next request. In some scenarios, the writers follow each other instead of
//! competing, and each of them may die at any time.
//!
//! The model does not cover connections, time, file contents, or the steps within one effect. The
//! storage crash tests cover file contents and the steps within an effect. The amount written and
//! the number of faults are bounded; within these bounds every interleaving is checked.
//!
//! `cargo test` runs the scenarios that take a second or two, `scripts/test sim` also runs
//! `larger`, and `make model` runs all scenarios.

mod node;
mod seat;
mod world;

use stateright::{Checker, HasDiscoveries, Model, Property};
use world::Broken;

use self::seat::Workload;
use self::world::{Action, Bounds, World};

struct Quorum(Bounds);

impl Model for Quorum {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(self.0)]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        if world.oracle.broken.is_none() {
            world.actions(actions);
        }
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut next = world.clone();
        next.act(action);
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut properties = vec![
            Property::always(
                "an acknowledged transaction is on the disks of a majority",
                |_, w| !World::is_broken(w, Broken::Lost),
            ),
            Property::always(
                "nothing finished or acknowledged has other bytes anywhere",
                |_, w| !World::is_broken(w, Broken::Replaced),
            ),
            Property::always("nothing acknowledged is written again", |_, w| {
                !World::is_broken(w, Broken::WrittenOver)
            }),
            Property::always("no majority serves a fenced writer", |_, w| {
                !World::is_broken(w, Broken::FencedWriterServed)
            }),
            Property::always("no epoch goes down", |_, w| {
                !World::is_broken(w, Broken::EpochWentDown)
            }),
            Property::always("the nodes do not contradict each other", |_, w| {
                !World::is_broken(w, Broken::Contradiction)
            }),
            Property::always("a new writer always gets through its recovery", |_, w| {
                !World::is_broken(w, Broken::NoRecovery)
            }),
        ];
        if self.0.writers > 1 {
            let name = "a writer takes over what was acknowledged";
            properties.push(Property::sometimes(name, |_, w: &World| w.oracle.reopened));
        }
        if self.0.writers > 1 && self.0.losses + self.0.holds > 0 {
            let name = "a node fetches what it missed";
            properties.push(Property::sometimes(name, |_, w: &World| w.has_fetched()));
        }
        if self.0.crashes > 0 {
            properties.push(Property::sometimes("a node resumes its segment", |_, w: &World| {
                w.has_resumed()
            }));
        }
        properties
    }
}

const TWO_TRANSACTIONS: Workload = Workload { segments: 1, transactions: 2, first_batch: 1 };
const ONE_TRANSACTION: Workload = Workload { transactions: 1, ..TWO_TRANSACTIONS };
/// Unlike a NameNode's first batch, this batch differs from writer to writer.
const ONE_LONG_BATCH: Workload = Workload { first_batch: 2, ..TWO_TRANSACTIONS };
const BASE: Bounds = Bounds {
    writers: 2,
    workload: TWO_TRANSACTIONS,
    in_a_row: false,
    losses: 0,
    late: 0,
    crashes: 0,
    holds: 0,
};

fn threads() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

fn check(name: &str, bounds: Bounds) {
    let checker = Quorum(bounds).checker().threads(threads());
    let checker = checker.finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    println!(
        "{name}: {} states, {} unique, depth {}",
        checker.state_count(),
        checker.unique_state_count(),
        checker.max_depth()
    );
    checker.assert_properties();
}

#[test]
fn invariants_hold_without_faults() {
    check("two writers", BASE);
}

#[test]
fn invariants_hold_when_a_node_crashes_during_writing() {
    check("one writer, one crash", Bounds { writers: 1, crashes: 1, ..BASE });
}

/// Each writer can leave its first batch on another node, under the same transaction IDs.
#[test]
fn invariants_hold_when_two_writers_in_a_row_die_in_their_first_batch() {
    check("in a row", Bounds { workload: ONE_LONG_BATCH, in_a_row: true, losses: 1, ..BASE });
}

/// Scenarios with hundreds of thousands of states.
mod larger {
    use super::*;

    #[test]
    #[ignore = "half a minute: `scripts/test sim`"]
    fn invariants_hold_when_a_message_is_lost() {
        check("one loss", Bounds { losses: 1, workload: ONE_TRANSACTION, ..BASE });
    }

    #[test]
    #[ignore = "half a minute: `scripts/test sim`"]
    fn invariants_hold_when_a_node_crashes_after_any_effect() {
        check(
            "one crash, one late",
            Bounds { writers: 1, crashes: 1, late: 1, workload: ONE_TRANSACTION, ..BASE },
        );
        check("one crash", Bounds { crashes: 1, workload: ONE_TRANSACTION, ..BASE });
    }
}

/// Scenarios with millions of states.
mod largest {
    use super::*;

    #[test]
    #[ignore = "minutes: `make model`"]
    fn invariants_hold_with_larger_bounds() {
        let shorter = Bounds { workload: ONE_TRANSACTION, ..BASE };
        let two_segments = Workload { segments: 2, ..TWO_TRANSACTIONS };
        check("one loss", Bounds { losses: 1, ..BASE });
        check("one hold", Bounds { holds: 1, ..BASE });
        check("one late", Bounds { late: 1, ..shorter });
        check("two segments", Bounds { workload: two_segments, ..BASE });
        check("three writers", Bounds { writers: 3, ..shorter });
        let in_a_row = Bounds { workload: ONE_LONG_BATCH, in_a_row: true, losses: 1, ..BASE };
        check("three in a row", Bounds { writers: 3, ..in_a_row });
    }

    /// In this scenario, two copies of equal length may differ, and a recovery that compares
    /// lengths cannot tell them apart.
    #[test]
    #[ignore = "minutes: `make model`"]
    fn invariants_hold_for_segments_whose_first_batches_differ() {
        check(
            "first batches differ",
            Bounds { workload: ONE_LONG_BATCH, losses: 1, holds: 1, ..BASE },
        );
    }
}
