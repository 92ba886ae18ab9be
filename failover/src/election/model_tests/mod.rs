//! A model check of every interleaving of two controllers, the lock, their NameNodes and a limited
//! number of faults.
//!
//! A call to the local NameNode arrives when it is sent, and the response arrives at any later
//! time. The lock service responds to each session in order, at any later time. Fencing takes
//! effect at any time. The ensemble may expire a session at any time after [`EARLIEST_END`] without
//! contact, measured by the clock of the session's node. A survey observes the cluster when it
//! starts, and its result arrives at any later time, independently of all other responses.
//!
//! The model is limited to two nodes and at most two faults per run, of the kinds that each test
//! names. Within these limits every interleaving is checked. The largest checks have millions of
//! states. The IDs of calls and sessions only grow, so no run is cyclic. Each run reaches a final
//! state, in which a NameNode must be active, unless ZooKeeper has lost its data and an operator is
//! needed.
//!
//! `cargo test` runs the checks that take a second or two, mostly with one fault per run.
//! `scripts/test sim` also runs `larger`, and `make model` runs all checks.

mod supervision;
mod unresponsive;
mod world;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use stateright::{Checker, Model, Property};
use world::{Action, Faults, World};

use super::{CallId, Controller, Event, SessionSeq, Settings, Survey, Time, Timer};
use crate::types::{ActiveNode, Health, NameNodeId, ServiceState};

struct Election {
    start: World,
}

impl Model for Election {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![self.start.clone()]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        world.actions(actions);
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut next = world.clone();
        next.act(action);
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut properties = vec![
            Property::always("never two unfenced actives", |_, w: &World| w.actives() <= 1),
            Property::always("breadcrumb before promotion", |_, w: &World| !w.promoted_unnamed),
            Property::always("only an own breadcrumb goes, of a standby", |_, w: &World| {
                !w.deleted_wrongly
            }),
            Property::always("the lock names its holder", |_, w: &World| w.lock_is_whole()),
            Property::always("no running NameNode counts as hung", |_, w: &World| {
                !w.misjudges_health()
            }),
            Property::always("no NameNode is harmed needlessly", |_, w: &World| !w.has_done_harm),
            Property::always("no controller exits", |_, w: &World| !w.exited),
            Property::always("a node that is left alone becomes active", |_, w: &World| {
                !w.is_quiet() || w.is_served() || w.waits_for_an_operator()
            }),
            Property::sometimes("the other takes over", |_, w: &World| w.takeovers > 0),
        ];
        if self.start.faults.crashes > 0 {
            let name = "a restarted controller takes over its lock";
            properties.push(Property::sometimes(name, |_, w: &World| w.lock_takeovers > 0));
        }
        properties
    }
}

fn check(name: &str, faults: Faults) {
    check_from(name, World::new(faults));
}

fn check_from(name: &str, start: World) {
    // A bug can make the number of states infinite, so the search stops at the first violation.
    let checker = Election { start }.checker().finish_when(stateright::HasDiscoveries::AnyFailures);
    let checker = checker.spawn_bfs().join();
    println!(
        "{name}: {} states, {} unique, depth {}",
        checker.state_count(),
        checker.unique_state_count(),
        checker.max_depth()
    );
    checker.assert_properties();
}

const NONE: Faults = Faults {
    late: 0,
    stalls: 0,
    losses: 0,
    unfenced: 0,
    kills: 0,
    crashes: 0,
    cedes: 0,
    wipes: 0,
    formats: 0,
    slow_transitions: 0,
    suspensions: 0,
    journal_outages: 0,
    pauses: 0,
    lock_checks: 0,
    lost_notifications: 0,
};

#[test]
fn fc_111_invariants_hold_when_a_node_stalls_or_is_partitioned_and_fencing_fails() {
    check("stall", Faults { stalls: 1, unfenced: 1, ..NONE });
    check("cut off", Faults { late: 1, ..NONE });
}

#[test]
fn fc_111_invariants_hold_when_responses_are_lost() {
    check("loss and cede", Faults { losses: 1, cedes: 1, ..NONE });
}

#[test]
fn fc_111_invariants_hold_when_a_controller_crashes() {
    check("crash", Faults { crashes: 1, unfenced: 1, ..NONE });
}

#[test]
fn fc_111_invariants_hold_when_a_node_cedes() {
    check("cede", Faults { cedes: 1, ..NONE });
}

#[test]
fn invariants_hold_when_zookeeper_loses_its_data() {
    check("wipe, then format", Faults { wipes: 1, formats: 1, ..NONE });
}

#[test]
fn invariants_hold_when_zookeeper_loses_its_data_during_a_partition() {
    check_from("wipe and cut off", World::settled(Faults { wipes: 1, late: 1, ..NONE }));
}

#[test]
fn invariants_hold_when_an_operator_formats_zookeeper_under_running_controllers() {
    check("format", Faults { formats: 1, ..NONE });
}

#[test]
fn a_slow_transition_ends_with_an_active_namenode() {
    check("slow transition", Faults { slow_transitions: 1, ..NONE });
}

#[test]
fn a_suspended_namenode_is_left_alone_until_another_takes_over() {
    check("suspension", Faults { suspensions: 1, ..NONE });
}

#[test]
fn nobody_is_fenced_or_promoted_without_a_journal_quorum() {
    check("suspension without JournalNodes", Faults { suspensions: 1, journal_outages: 1, ..NONE });
}

#[test]
fn no_failover_begins_during_a_pause() {
    check("pause and cut off", Faults { pauses: 1, late: 1, ..NONE });
}

#[test]
fn the_periodic_check_is_safe_at_any_time_and_replaces_a_lost_notification() {
    check("lock check and cede", Faults { lock_checks: 1, cedes: 1, ..NONE });
    check("lost notification and crash", Faults { lost_notifications: 1, crashes: 1, ..NONE });
}

/// Checks with two faults per run and up to hundreds of thousands of states.
mod larger {
    use super::*;

    #[test]
    #[ignore = "half a minute: `scripts/test sim`"]
    fn invariants_hold_when_a_node_is_partitioned_and_killed() {
        check("cut off and killed", Faults { late: 1, kills: 1, ..NONE });
    }

    #[test]
    #[ignore = "half a minute: `scripts/test sim`"]
    fn invariants_hold_when_responses_are_lost_and_a_node_is_partitioned() {
        check("loss and cut off", Faults { losses: 1, late: 1, ..NONE });
    }

    #[test]
    #[ignore = "half a minute: `scripts/test sim`"]
    fn invariants_hold_when_a_node_cedes_and_is_partitioned_or_not_fenced() {
        check("cede and cut off", Faults { cedes: 1, late: 1, ..NONE });
        check("cede, not fenced", Faults { cedes: 1, unfenced: 1, ..NONE });
    }

    #[test]
    #[ignore = "half a minute: `scripts/test sim`"]
    fn invariants_hold_when_an_operator_formats_zookeeper_and_a_node_is_partitioned() {
        check("format and cut off", Faults { formats: 1, late: 1, ..NONE });
    }
}

/// Checks with over a million states.
mod largest {
    use super::*;

    #[test]
    #[ignore = "minutes: `make model`"]
    fn invariants_hold_when_a_node_stalls_and_is_partitioned() {
        check("stall and cut off", Faults { stalls: 1, late: 1, ..NONE });
    }

    #[test]
    #[ignore = "minutes: `make model`"]
    fn invariants_hold_when_zookeeper_loses_its_data_and_a_node_stalls_or_is_partitioned() {
        check("wipe and cut off", Faults { wipes: 1, late: 1, ..NONE });
        check("wipe and stall", Faults { wipes: 1, stalls: 1, ..NONE });
    }
}

const TIMEOUT: Duration = Duration::from_secs(10);

/// The shortest time from a client's last contact to the expiry of its session. The ZooKeeper
/// leader learns of contacts every half tick, which is a quarter of the shortest timeout. If the
/// client's server crashes, the leader misses the contacts since that server's last report.
const EARLIEST_END: Duration = Duration::from_millis(7500);

/// A controller, its NameNode, and the messages in transit to them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Node {
    controller: Controller,
    clock: Time,
    /// The session, with the ID that the ensemble assigned.
    session: Option<(SessionSeq, i64)>,
    /// The time of the session's last contact with its server, by the clock of this node.
    last_contact: Time,
    watches: bool,
    from_lock: VecDeque<(Time, Event)>,
    from_namenode: VecDeque<Event>,
    /// The survey results in transit, which arrive in any order.
    surveys: Vec<(CallId, Survey)>,
    fencing: Option<Fencing>,
    timers: BTreeMap<Timer, Time>,
    namenode: NameNode,
    is_suspended: bool,
    /// Whether a notification was lost, and no periodic check has followed yet.
    needs_lock_check: bool,
    /// The breadcrumb version with which a new process is about to take over the lock.
    startup_takeover: Option<i32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Fencing {
    call: CallId,
    hit: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum NameNode {
    Standby,
    Active,
    Dead,
}

impl Node {
    fn new(index: usize, clock: Time, is: NameNode) -> Self {
        let settings = Settings::new(own(index), vec![own(1 - index).id]);
        let (report, health) = match is {
            NameNode::Standby => (ServiceState::Standby, Health::Healthy),
            NameNode::Active => (ServiceState::Active, Health::Healthy),
            NameNode::Dead => (ServiceState::Initializing, Health::NotResponding),
        };
        Self {
            controller: Controller::new(settings),
            clock,
            session: None,
            last_contact: clock,
            watches: false,
            from_lock: VecDeque::new(),
            from_namenode: [Event::Reported(report), Event::Health(health)].into(),
            surveys: Vec::new(),
            fencing: None,
            timers: BTreeMap::new(),
            namenode: is,
            is_suspended: false,
            needs_lock_check: false,
            startup_takeover: None,
        }
    }

    fn is_paused(&self) -> bool {
        self.controller.status().paused
    }

    fn may_expire(&self) -> bool {
        self.session.is_some() && self.clock.since(self.last_contact) >= EARLIEST_END
    }

    /// Returns the state that a health check reports, if the controller may act on it.
    fn report(&self) -> Option<ServiceState> {
        let is = match self.namenode {
            NameNode::Standby => ServiceState::Standby,
            NameNode::Active => ServiceState::Active,
            NameNode::Dead => return None,
        };
        let status = self.controller.status();
        let result = status.service_state;
        let differs = result != is && result != ServiceState::Initializing;
        let awaited = result == ServiceState::Initializing && !status.in_election;
        let idle = self.from_namenode.is_empty() && self.timers.is_empty() && !self.is_suspended;
        (idle && (differs || awaited)).then_some(is)
    }

    /// Whether no message is in transit to this node.
    fn has_received_all(&self) -> bool {
        self.from_lock.is_empty() && self.from_namenode.is_empty() && self.surveys.is_empty()
    }

    /// Whether the node is idle. Repeated checks for the parent znode do not count as activity.
    fn is_quiet(&self, parent_missing: bool) -> bool {
        let awaited = |timer: &Timer| !parent_missing || *timer != Timer::RetryLock;
        self.has_received_all()
            && self.fencing.is_none()
            && !self.is_suspended
            && !self.timers.keys().any(awaited)
    }
}

fn own(index: usize) -> ActiveNode {
    ActiveNode {
        id: NameNodeId::new("ns1", format!("nn{index}")),
        hostname: "h".to_owned(),
        port: 8020,
        zkfc_port: 8019,
    }
}
