//! A model check of one lease keeper, three JournalNodes and another controller that relies on the
//! lease. It covers every message order and every delay, in steps of one second.

use std::time::Duration;

use stateright::{Checker, Model, Property};

use super::EXPIRY_WAIT;
use super::lease::{Lease, LeaseAction};

const STEP_MS: u64 = 1000;
/// The maximum number of steps by which enforcement of the lease may be late. The limit allows for
/// a clock that runs 10% slow.
const LATEST: u64 = 1;
/// The length of a run in steps.
const END: u64 = 7;

type Answers = [Option<u64>; 3];

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct World {
    now: u64,
    lease: Lease,
    serves: bool,
    is_killed: bool,
    has_lock: bool,
    /// The promised epochs.
    epochs: [u64; 3],
    /// The epochs that the keeper has read while it held the lock, or believed that it did.
    read: Option<Answers>,
    /// The time of the pending request, and its responses once they have been sent.
    pending_poll: Option<(u64, Option<Answers>)>,
    other: Other,
    /// Whether the keeper has reread the epochs, and whether the other controller has abandoned a
    /// takeover. Each happens at most once.
    has_read: bool,
    has_given_up: bool,
}

/// The controller that takes over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Other {
    Without,
    Promised([bool; 3]),
    Waiting(u64),
    Active,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Action {
    Pass,
    Enforce,
    /// A new process continues the lease of a suspended NameNode.
    Restart,
    LoseLock,
    TakeLockBack,
    /// The keeper reads the epochs of all but one JournalNode.
    Read(usize),
    Learn,
    Ask,
    /// All but one JournalNode respond to the pending poll.
    Answer(usize),
    Hear,
    OtherTakesLock,
    OtherAsks(usize),
    OtherRelies,
    OtherEnds,
}

/// Converts a step count to a time since boot. The simulated host booted long before the run.
fn at(steps: u64) -> Duration {
    Duration::from_secs(1000) + Duration::from_millis(steps * STEP_MS)
}

fn steps(time: Duration) -> u64 {
    (time.as_millis() as u64).div_ceil(STEP_MS)
}

struct PowerCut {
    /// Whether the other controller may abandon its takeover once, so that the local controller can
    /// reacquire the lock.
    may_give_up: bool,
}

impl Model for PowerCut {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![World {
            now: 0,
            lease: Lease::new(at(0), vec![Some(1), Some(1), None]),
            serves: true,
            is_killed: false,
            has_lock: true,
            epochs: [1; 3],
            read: None,
            pending_poll: None,
            other: Other::Without,
            has_read: false,
            has_given_up: !self.may_give_up,
        }]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        if world.is_killed {
            return;
        }
        let is_late = world.now >= LATEST && world.lease.is_expired(at(world.now - LATEST));
        if world.now < END && !(world.serves && is_late) {
            actions.push(Action::Pass);
        }
        if world.lease.clone().advance(at(world.now), Duration::ZERO, || true).is_some() {
            actions.push(Action::Enforce);
        }
        if !world.serves && !world.has_lock && !world.has_read {
            actions.push(Action::Restart);
        }
        if world.has_lock {
            // The lock is lost at the start of the run, because nothing happens while it is held.
            // After the other controller has given up, the lock may be lost again.
            if world.now == 0 || self.may_give_up && world.has_given_up {
                actions.push(Action::LoseLock);
            }
        } else {
            match world.other {
                Other::Without => {
                    actions.push(Action::OtherTakesLock);
                    if self.may_give_up && world.has_given_up {
                        actions.push(Action::TakeLockBack);
                    }
                }
                Other::Promised(by) => {
                    actions.extend((0..3).filter(|node| !by[*node]).map(Action::OtherAsks));
                    if !world.has_given_up {
                        actions.push(Action::OtherEnds);
                    }
                }
                Other::Waiting(since) if world.now - since >= steps(EXPIRY_WAIT) => {
                    actions.push(Action::OtherRelies);
                }
                Other::Waiting(_) | Other::Active => {}
            }
        }
        match world.read {
            None if !world.has_read => actions.extend((0..3).map(Action::Read)),
            None => {}
            Some(_) => actions.push(Action::Learn),
        }
        match world.pending_poll {
            None if !world.has_lock => actions.push(Action::Ask),
            None => {}
            Some((_, None)) => actions.extend((0..3).map(Action::Answer)),
            Some((_, Some(_))) => actions.push(Action::Hear),
        }
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut next = world.clone();
        next.act(action);
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("the old active has stopped", |_, world: &World| {
                !(world.serves && world.other == Other::Active)
            }),
            Property::always("only a superseded NameNode is killed", |_, world: &World| {
                !world.is_killed || world.epochs.iter().filter(|epoch| **epoch > 1).count() > 1
            }),
            Property::sometimes("a superseded NameNode is killed", |_, world: &World| {
                world.is_killed
            }),
            Property::sometimes("the other takes over", |_, world: &World| {
                world.other == Other::Active
            }),
            Property::sometimes("it serves long after it has lost the lock", |_, world: &World| {
                world.serves && !world.has_lock && world.now == END
            }),
        ]
    }
}

impl World {
    fn epochs_without(&self, node: usize) -> Answers {
        let mut epochs = self.epochs.map(Some);
        epochs[node] = None;
        epochs
    }

    fn promise_to_other(&mut self, node: usize) {
        let Other::Promised(mut by) = self.other else { return };
        self.epochs[node] += 1;
        by[node] = true;
        let is_majority = by.iter().filter(|promised| **promised).count() > 1;
        self.other = if is_majority { Other::Waiting(self.now) } else { Other::Promised(by) };
    }

    fn act(&mut self, action: Action) {
        match action {
            Action::Pass => {
                self.now += 1;
                if self.has_lock {
                    self.lease.renew_by_lock(at(self.now));
                }
            }
            Action::Enforce => {
                let action = self.lease.advance(at(self.now), Duration::ZERO, || true);
                self.serves = action == Some(LeaseAction::Resume);
                self.is_killed = action == Some(LeaseAction::Kill);
            }
            Action::Restart => {
                self.lease = Lease::of_suspended(vec![Some(1), Some(1), None]);
                self.pending_poll = None;
            }
            Action::LoseLock => self.has_lock = false,
            Action::TakeLockBack => {
                self.has_lock = true;
                self.lease.renew_by_lock(at(self.now));
            }
            Action::Read(without) => {
                self.read = Some(self.epochs_without(without));
                self.has_read = true;
            }
            Action::Learn => {
                let read = self.read.take().unwrap();
                // `LeaseEnforcer::grant` makes this check.
                if self.has_lock {
                    self.lease.learn_epochs(read.to_vec());
                }
            }
            Action::Ask => self.pending_poll = Some((self.now, None)),
            Action::Answer(without) => {
                let answers = self.epochs_without(without);
                self.pending_poll.as_mut().unwrap().1 = Some(answers);
            }
            Action::Hear => {
                let (sent_at, answers) = self.pending_poll.take().unwrap();
                let answers = answers.unwrap().to_vec();
                self.lease.record_epochs(at(sent_at), &answers);
            }
            Action::OtherTakesLock => self.other = Other::Promised([false; 3]),
            Action::OtherAsks(node) => self.promise_to_other(node),
            Action::OtherRelies => self.other = Other::Active,
            Action::OtherEnds => {
                self.other = Other::Without;
                self.has_given_up = true;
            }
        }
    }
}

fn check(model: PowerCut) {
    let checker = model.checker().threads(2).spawn_bfs().join();
    println!("{} states, {} unique", checker.state_count(), checker.unique_state_count());
    checker.assert_properties();
}

#[test]
fn no_takeover_while_the_old_namenode_still_serves() {
    check(PowerCut { may_give_up: false });
}

#[test]
#[ignore = "takes half a minute"]
fn larger_lease_stays_safe_after_an_abandoned_takeover() {
    check(PowerCut { may_give_up: true });
}
