//! A model check of the shutdown guard and the roll requests, which explores every order of
//! signals, polls, exits, starts and rolls. A node polls its peers one at a time, so its view may
//! be outdated. The writer may stop at any moment.

use hadoop_conf::HostPort;
use hadoop_peers::restart::{QuorumState, WriterState, quorum};
use hadoop_peers::state::{ShutdownPhase, SyncState};
use stateright::{Checker, Model, Property};

use super::quorum::WriterEvidence;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Process {
    Stopped,
    Running(ShutdownPhase),
    /// The node has decided to exit, but keeps serving until it exits.
    Exiting,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Node {
    process: Process,
    is_in_sync: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct World {
    nodes: Vec<Node>,
    /// The responses that each node has collected in its current poll.
    polls: Vec<Vec<Node>>,
    is_roll_pending: bool,
    has_aborted: bool,
    has_writer: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Action {
    Signal(usize),
    Announce(usize),
    PollNext(usize),
    Exit(usize),
    Start(usize),
    Roll,
    /// A stopping node checks for a writer, independently of its poll of the peers.
    PollWriter(usize),
    /// The writer stops or its host is lost, and each stopping node then checks for a writer. The
    /// run ends there.
    LoseWriter,
}

/// A cluster in which some nodes were killed and restarted before the run begins.
struct Cluster {
    size: usize,
    excluded: usize,
}

const RESTARTED: Node =
    Node { process: Process::Running(ShutdownPhase::Serving), is_in_sync: false };
const LEAVING: Process = Process::Running(ShutdownPhase::Leaving);

fn as_polled(nodes: &[Node]) -> QuorumState {
    let state = |node: &Node| if node.is_in_sync { SyncState::InSync } else { SyncState::Excluded };
    let mut polled = quorum(nodes.iter().map(state));
    for (member, node) in polled.members.iter_mut().zip(nodes) {
        member.shutdown = match node.process {
            Process::Running(phase) => Some(phase),
            Process::Exiting | Process::Stopped => Some(ShutdownPhase::Leaving),
        };
    }
    polled
}

impl Node {
    fn is_delaying(&self) -> bool {
        matches!(self.process, Process::Running(phase) if phase != ShutdownPhase::Serving)
    }
}

impl World {
    /// Decides on the least favourable evidence that a node can have. While there is a writer, that
    /// is any evidence that allows the exit. Afterwards, it is any evidence that delays the exit.
    fn allows_exit(&self, peers: Option<&QuorumState>) -> bool {
        use WriterEvidence::{NewEdits, Pending, Roles};
        let allows = |evidence: &WriterEvidence| evidence.allows_exit(peers);
        let active = WriterState::Active(HostPort { host: String::new(), port: 8020 });
        match self.has_writer {
            true => {
                [Pending, NewEdits, Roles(active), Roles(WriterState::Uncertain)].iter().any(allows)
            }
            false => [Roles(WriterState::None), Roles(WriterState::Unreachable)].iter().all(allows),
        }
    }

    fn poll_writer(&mut self, at: usize) {
        if self.nodes[at].is_delaying() && self.allows_exit(None) {
            self.nodes[at].process = Process::Exiting;
            self.polls[at].clear();
        }
    }

    fn has_quorum(&self) -> bool {
        self.nodes.iter().filter(|node| node.is_in_sync).count() > self.nodes.len() / 2
    }

    fn poll_next(&mut self, at: usize) {
        let response = self.nodes[self.polls[at].len()];
        // A polling node distinguishes only three responses: out of sync, in sync and staying, and
        // in sync but leaving. Merging equivalent responses keeps the state space small.
        let is_staying = !matches!(response.process, LEAVING | Process::Exiting);
        let process = if is_staying || !response.is_in_sync { RESTARTED.process } else { LEAVING };
        self.polls[at].push(Node { process, ..response });
        if self.polls[at].len() < self.nodes.len() {
            return;
        }
        let polled = as_polled(&std::mem::take(&mut self.polls[at]));
        let may_exit = self.allows_exit(Some(&polled));
        let node = &mut self.nodes[at];
        if node.process == LEAVING {
            let waiting = Process::Running(ShutdownPhase::Waiting);
            node.process = if may_exit { Process::Exiting } else { waiting };
        } else if !node.is_in_sync {
            self.is_roll_pending |= polled.allows_roll();
        }
    }

    fn roll(&mut self) {
        self.is_roll_pending = false;
        self.has_aborted |= !self.has_quorum();
        self.nodes.iter_mut().for_each(|node| node.is_in_sync = node.process != Process::Stopped);
    }
}

impl Model for Cluster {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        let nodes = (0..self.size).map(|at| Node { is_in_sync: at >= self.excluded, ..RESTARTED });
        let (nodes, polls) = (nodes.collect(), vec![Vec::new(); self.size]);
        vec![World { nodes, polls, is_roll_pending: false, has_aborted: false, has_writer: true }]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        if !world.has_writer {
            return;
        }
        actions.push(Action::LoseWriter);
        actions.extend(world.is_roll_pending.then_some(Action::Roll));
        for (at, node) in world.nodes.iter().enumerate() {
            actions.push(match node.process {
                Process::Stopped => Action::Start(at),
                Process::Exiting => Action::Exit(at),
                Process::Running(ShutdownPhase::Serving) => Action::Signal(at),
                Process::Running(ShutdownPhase::Waiting) => Action::Announce(at),
                Process::Running(ShutdownPhase::Leaving) => Action::PollNext(at),
            });
            actions.extend(node.is_delaying().then_some(Action::PollWriter(at)));
            actions.extend((*node == RESTARTED).then_some(Action::PollNext(at)));
        }
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut next = world.clone();
        match action {
            Action::Signal(at) => {
                next.nodes[at].process = Process::Running(ShutdownPhase::Waiting);
                next.polls[at].clear();
            }
            Action::Announce(at) if world.nodes[at].is_in_sync => next.nodes[at].process = LEAVING,
            Action::Announce(at) => next.nodes[at].process = Process::Exiting,
            Action::PollNext(at) => next.poll_next(at),
            Action::Exit(at) => {
                next.nodes[at] = Node { process: Process::Stopped, is_in_sync: false }
            }
            Action::Start(at) => next.nodes[at] = RESTARTED,
            Action::Roll => next.roll(),
            Action::PollWriter(at) => next.poll_writer(at),
            Action::LoseWriter => {
                next.has_writer = false;
                (0..self.size).for_each(|at| next.poll_writer(at));
            }
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let never_aborts =
            Property::always("no roll aborts the NameNode", |_, world: &World| !world.has_aborted);
        if self.excluded > self.size / 2 {
            return vec![never_aborts];
        }
        vec![
            never_aborts,
            Property::always("a majority is in sync", |_, world: &World| world.has_quorum()),
            Property::always("no node waits without a writer", |_, world: &World| {
                world.has_writer || !world.nodes.iter().any(Node::is_delaying)
            }),
            Property::sometimes("a node stops while the others wait", |_, world: &World| {
                let is_waiting =
                    |node: &Node| node.process == Process::Running(ShutdownPhase::Waiting);
                let (last, others) = world.nodes.split_last().unwrap();
                last.process == Process::Stopped && others.iter().all(is_waiting)
            }),
        ]
    }
}

#[test]
fn no_order_of_restarts_breaks_the_quorum() {
    Cluster { size: 3, excluded: 1 }.checker().spawn_dfs().join().assert_properties();
}

#[test]
fn an_idle_namenode_without_a_quorum_is_never_asked_to_roll() {
    Cluster { size: 3, excluded: 2 }.checker().spawn_dfs().join().assert_properties();
}
