use std::collections::BTreeMap;
use std::sync::Arc;

use journalnode_log::engine::RequestInfo;
use journalnode_log::engine::fixture::{Directory, Log};
use journalnode_log::types::{Epoch, TxId};

use super::node::{Crash, Node};
use super::seat::{ModelWriter, NAMES, Observation, Workload};
use crate::quorum::engine::{Answer, Call, NodeFailure, Phase};

/// The limits on the number of writers, the amount of work, and the number of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Bounds {
    pub(super) writers: u8,
    pub(super) workload: Workload,
    /// Whether each writer may die at any time, and starts only after the previous writer has died.
    /// Otherwise the writers compete, and continue as long as they can.
    pub(super) in_a_row: bool,
    /// The maximum number of lost requests, lost responses and failed fetches from a peer.
    pub(super) losses: u8,
    /// The maximum number of requests that are delivered arbitrarily late, either as duplicates or
    /// after their writer has abandoned them.
    pub(super) late: u8,
    /// The maximum number of node crashes. A node may crash while idle or after any durable effect,
    /// and then restarts.
    pub(super) crashes: u8,
    /// The maximum number of requests that are delayed for an arbitrarily long time while requests
    /// to other nodes overtake them.
    pub(super) holds: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Action {
    Open(usize),
    Die(usize),
    /// Checks what a new writer would do, without changing the nodes.
    TryRecovery,
    Serve(usize, usize),
    Hold(usize, usize),
    LoseRequest(usize, usize),
    LoseAnswer(usize, usize),
    FailFetch(usize, usize),
    Delay(usize, usize),
    Duplicate(usize, usize),
    Stray(usize),
    Crash(usize, Crash),
    CrashBehind(usize, usize, usize, Crash),
}

/// A call that the writer has abandoned.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Stray {
    node: usize,
    call: Call,
    info: Option<RequestInfo>,
}

/// Three nodes, their writers, and the messages between them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct World {
    nodes: [Arc<Node>; 3],
    seats: Vec<Arc<ModelWriter>>,
    strays: Vec<Stray>,
    bounds: Bounds,
    pub(super) oracle: Oracle,
}

impl World {
    pub(super) fn new(bounds: Bounds) -> Self {
        let node = |name| Arc::new(Node::new(name, Directory::formatted()));
        let seat = |n: u8| Arc::new(ModelWriter::new(n + 1, bounds.workload));
        Self {
            nodes: NAMES.map(node),
            seats: (0..bounds.writers).map(seat).collect(),
            strays: Vec::new(),
            bounds,
            oracle: Oracle::default(),
        }
    }

    pub(super) fn actions(&self, actions: &mut Vec<Action>) {
        if let Some((s, n)) = self.refused() {
            actions.push(Action::Serve(s, n));
            return;
        }
        let is_running = |seat: &Arc<ModelWriter>| !seat.is_new() && !seat.has_died;
        match self.seats.iter().position(is_running).filter(|_| self.bounds.in_a_row) {
            Some(seat) => actions.push(Action::Die(seat)),
            None => actions.extend(self.seats.iter().position(|it| it.is_new()).map(Action::Open)),
        }
        if self.is_quiet() {
            actions.push(Action::TryRecovery);
        }
        for (s, n) in self.servable() {
            if let Some((call, info)) = self.request(s, n) {
                self.actions_of_request((s, n), (&call, info), actions);
            }
        }
        actions.extend((0..self.strays.len()).map(Action::Stray));
        if self.bounds.crashes > 0 {
            for n in 0..3 {
                actions.push(Action::Crash(n, Crash::CleanShutdown));
                actions.push(Action::Crash(n, Crash::Kill));
                actions.push(Action::Crash(n, Crash::PowerCut));
            }
        }
    }

    pub(super) fn has_resumed(&self) -> bool {
        self.nodes.iter().any(|node| node.has_resumed)
    }

    /// Returns the writer that started last.
    fn newest(&self) -> usize {
        self.seats.iter().rposition(|seat| !seat.is_new()).unwrap_or(0)
    }

    /// Returns a request from an older writer that the node will reject without changing state,
    /// whenever it arrives. The timing of the request cannot affect the outcome, so it is served
    /// immediately.
    fn refused(&self) -> Option<(usize, usize)> {
        let mut older = (0..self.newest()).flat_map(|s| (0..3).map(move |n| (s, n)));
        older.find(|(s, n)| {
            let promised = self.nodes[*n].directory.promised;
            match self.request(*s, *n) {
                Some((Call::NewEpoch(epoch), _)) => epoch <= promised,
                Some((_, Some(info))) => info.epoch < promised,
                _ => false,
            }
        })
    }

    /// Returns the requests that may be served next: the first request of each writer, and the
    /// delayed requests.
    fn servable(&self) -> Vec<(usize, usize)> {
        let of_seat = |(s, seat): (usize, &Arc<ModelWriter>)| {
            let waits = |n: &usize| seat.flights[*n].is_some();
            let first = (0..3).filter(waits).find(|n| !seat.held[*n]);
            let held = (0..3).filter(waits).filter(|n| seat.held[*n]);
            first.into_iter().chain(held).map(|n| (s, n)).collect::<Vec<_>>()
        };
        self.seats.iter().enumerate().flat_map(of_seat).collect()
    }

    fn actions_of_request(
        &self,
        (s, n): (usize, usize),
        (call, info): (&Call, Option<RequestInfo>),
        actions: &mut Vec<Action>,
    ) {
        let Bounds { losses, late, crashes, holds, .. } = self.bounds;
        actions.push(Action::Serve(s, n));
        if holds > 0 && !self.seats[s].held[n] {
            actions.push(Action::Hold(s, n));
        }
        if losses > 0 {
            actions.extend([Action::LoseRequest(s, n), Action::LoseAnswer(s, n)]);
        }
        if late > 0 {
            actions.extend([Action::Delay(s, n), Action::Duplicate(s, n)]);
        }
        if losses == 0 && crashes == 0 {
            return;
        }
        let (durable, fetches) = self.nodes[n].preview(call, info);
        if fetches && losses > 0 {
            actions.push(Action::FailFetch(s, n));
        }
        if crashes > 0 {
            actions.push(Action::CrashBehind(s, n, 0, Crash::CleanShutdown));
            for behind in 0..=durable {
                actions.push(Action::CrashBehind(s, n, behind, Crash::Kill));
                actions.push(Action::CrashBehind(s, n, behind, Crash::PowerCut));
            }
        }
    }

    pub(super) fn act(&mut self, action: Action) {
        match action {
            Action::Open(s) => {
                let news = self.seat(s, |seat, fenced| seat.open(fenced));
                self.observe(&news);
            }
            Action::Die(s) => Arc::make_mut(&mut self.seats[s]).die(),
            Action::TryRecovery => {}
            Action::Serve(s, n) => self.serve(s, n),
            Action::Hold(s, n) => {
                self.bounds.holds -= 1;
                Arc::make_mut(&mut self.seats[s]).held[n] = true;
            }
            Action::LoseRequest(s, n) => {
                self.bounds.losses -= 1;
                self.break_connection(s, n);
            }
            Action::LoseAnswer(s, n) => {
                self.bounds.losses -= 1;
                if let Some((call, info)) = self.request(s, n) {
                    self.change(n, |node, served| drop(node.serve(&call, info, served)));
                }
                self.break_connection(s, n);
            }
            Action::FailFetch(s, n) => {
                self.bounds.losses -= 1;
                self.serve_with(s, n, true);
            }
            Action::Delay(s, n) => {
                self.stray(s, n);
                self.break_connection(s, n);
            }
            Action::Duplicate(s, n) => self.stray(s, n),
            Action::Stray(at) => {
                let Stray { node, call, info } = self.strays.remove(at);
                self.change(node, |node, served| drop(node.serve(&call, info, served)));
            }
            Action::Crash(n, crash) => {
                self.count_crash(n);
                self.change(n, |node, _| node.restart(crash));
            }
            Action::CrashBehind(s, n, durable, crash) => {
                self.count_crash(n);
                if let Some((call, info)) = self.request(s, n) {
                    self.change(n, |node, served| {
                        node.crash_behind(durable, crash, (&call, info), served);
                    });
                }
                self.break_connection(s, n);
            }
        }
        self.oracle.check_invariants(self.nodes.iter().map(AsRef::as_ref));
        if matches!(action, Action::Crash(..) | Action::CrashBehind(..) | Action::TryRecovery) {
            let broken = (0..3).find_map(|slow| self.broken_by_a_new_writer(slow));
            broken.into_iter().for_each(|broken| self.oracle.record_violation(broken));
        }
    }

    /// A request that is still in transit dies with its connection, and a writer never sends a
    /// request again. As in Hadoop, this is why serial numbers need not survive a restart.
    fn count_crash(&mut self, n: usize) {
        self.bounds.crashes -= 1;
        self.strays.retain(|stray| stray.node != n);
    }

    fn serve(&mut self, s: usize, n: usize) {
        self.serve_with(s, n, false);
    }

    fn serve_with(&mut self, s: usize, n: usize, no_peer: bool) {
        let Some((call, info)) = self.request(s, n) else { return };
        let mut answer = None;
        self.change(n, |node, served| {
            let served = |fetch: &_| if no_peer { None } else { served(fetch) };
            answer = Some(node.serve(&call, info, &served));
        });
        if let Some(answer) = answer {
            self.answer(s, n, answer);
        }
    }

    fn answer(&mut self, s: usize, n: usize, answer: Result<Answer, NodeFailure>) {
        let news = self.seat(s, |seat, fenced| seat.answer(n, answer, fenced));
        self.observe(&news);
    }

    /// Informs the writer that the connection broke.
    fn break_connection(&mut self, s: usize, n: usize) {
        let unanswered = NodeFailure::Unanswered { reason: String::new() };
        self.answer(s, n, Err(unanswered));
    }

    fn stray(&mut self, s: usize, node: usize) {
        self.bounds.late -= 1;
        if let Some((call, info)) = self.request(s, node) {
            self.strays.push(Stray { node, call, info });
        }
    }

    fn request(&self, s: usize, n: usize) -> Option<(Call, Option<RequestInfo>)> {
        self.seats[s].flights[n].clone()
    }

    fn change(&mut self, n: usize, change: impl FnOnce(&mut Node, super::node::Served<'_>)) {
        let nodes = self.nodes.clone();
        let served = |fetch: &journalnode_log::engine::Fetch| -> Option<Log> {
            let peer = nodes.iter().find(|peer| peer.name == fetch.url)?;
            peer.log_of(fetch.segment.start).cloned()
        };
        change(Arc::make_mut(&mut self.nodes[n]), &served);
        self.oracle.compare_epochs(&nodes[n], &self.nodes[n]);
    }

    fn seat(
        &mut self,
        s: usize,
        change: impl FnOnce(&mut ModelWriter, &dyn Fn(Epoch) -> bool) -> Vec<Observation>,
    ) -> Vec<Observation> {
        let fenced = |epoch| is_fenced(self.nodes.iter().map(AsRef::as_ref), epoch);
        change(Arc::make_mut(&mut self.seats[s]), &fenced)
    }

    fn observe(&mut self, news: &[Observation]) {
        news.iter().for_each(|news| self.oracle.observe(news));
    }

    fn is_quiet(&self) -> bool {
        let idle = |seat: &Arc<ModelWriter>| seat.flights.iter().all(Option::is_none);
        self.strays.is_empty() && self.seats.iter().all(idle)
    }

    /// Starts a new writer, and returns any invariant that it violates. The writer must complete
    /// its recovery without the node `slow`, and must preserve everything that was acknowledged to
    /// earlier writers. The slow node then gets a decision in which its own copy had no part.
    fn broken_by_a_new_writer(&self, slow: usize) -> Option<Broken> {
        let mut world = self.clone();
        let workload = Workload { segments: 0, ..self.bounds.workload };
        world.seats = vec![Arc::new(ModelWriter::new(u8::MAX, workload))];
        let news = world.seat(0, |seat, fenced| seat.open(fenced));
        world.observe(&news);
        let up = |n: &usize| *n != slow;
        while let Some(n) = (0..3).filter(up).find(|n| world.request(0, *n).is_some()) {
            world.serve(0, n);
        }
        world.oracle.check_invariants(world.nodes.iter().map(AsRef::as_ref));
        let recovered = world.seats[0].writer.status().phase == Phase::Streaming;
        let broken = world.oracle.broken.or((!recovered).then_some(Broken::NoRecovery));
        broken.or_else(|| world.broken_by_catching_up(slow))
    }

    /// Lets a node serve the requests of the first writer that it has not served yet. If the node
    /// downloads a segment, it may crash just before it installs that segment.
    fn broken_by_catching_up(mut self, n: usize) -> Option<Broken> {
        while let Some((call, info)) = self.request(0, n) {
            if matches!(call, Call::AcceptRecovery { .. })
                && let (durable, true) = self.nodes[n].preview(&call, info)
            {
                let mut crashed = self.clone();
                crashed.change(n, |node, served| {
                    node.crash_behind(durable - 1, Crash::Kill, (&call, info), served);
                });
                crashed.break_connection(0, n);
                if let Some(broken) = crashed.broken_by_catching_up(n) {
                    return Some(broken);
                }
            }
            self.serve(0, n);
        }
        self.oracle.check_invariants(self.nodes.iter().map(AsRef::as_ref));
        self.oracle.broken
    }

    /// Whether any node has fetched a segment from a peer.
    pub(super) fn has_fetched(&self) -> bool {
        self.nodes.iter().any(|node| node.has_fetched)
    }

    pub(super) fn is_broken(&self, broken: Broken) -> bool {
        self.oracle.broken == Some(broken)
    }
}

/// A violation of a guarantee that the nodes give to the writers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Broken {
    Lost,
    Replaced,
    WrittenOver,
    FencedWriterServed,
    EpochWentDown,
    Contradiction,
    NoRecovery,
}

/// An independent record of the guarantees that the nodes have given to the writers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Oracle {
    /// The acknowledged transactions, each with its writer's epoch and the byte that identifies its
    /// content.
    acknowledged: BTreeMap<TxId, (Epoch, u8)>,
    /// The first guarantee that was violated.
    pub(super) broken: Option<Broken>,
    pub(super) reopened: bool,
}

impl Oracle {
    pub(super) fn observe(&mut self, news: &Observation) {
        match news {
            Observation::FencedWriterServed => self.record_violation(Broken::FencedWriterServed),
            Observation::Contradiction(_) => self.record_violation(Broken::Contradiction),
            Observation::Opened(epoch, next) => self.opened(*epoch, *next),
            Observation::Acknowledged(epoch, txid, mark) => {
                if self.acknowledged.insert(*txid, (*epoch, *mark)).is_some() {
                    self.record_violation(Broken::WrittenOver);
                }
            }
        }
    }

    /// Checks that no transaction acknowledged to an earlier writer is written again. Transactions
    /// of later writers are ignored: a writer may learn that its recovery succeeded only after it
    /// has been fenced, and a majority then no longer accepts its requests.
    fn opened(&mut self, epoch: Epoch, next: Option<TxId>) {
        let earlier = self.acknowledged.iter().rfind(|(_, (writer, _))| *writer < epoch);
        let last = earlier.map(|(txid, _)| *txid);
        if next.is_some_and(|next| last >= Some(next)) {
            self.record_violation(Broken::WrittenOver);
        }
        self.reopened |= last.is_some();
    }

    pub(super) fn compare_epochs(&mut self, before: &Node, after: &Node) {
        let before = &before.directory;
        let after = &after.directory;
        if after.promised < before.promised || after.writer < before.writer {
            self.record_violation(Broken::EpochWentDown);
        }
    }

    /// Checks the invariants that must hold at any time.
    pub(super) fn check_invariants<'a>(&mut self, nodes: impl Iterator<Item = &'a Node> + Clone) {
        for (txid, (_, mark)) in &self.acknowledged.clone() {
            if nodes.clone().filter(|node| is_durable(node, *txid, *mark)).count() < 2 {
                self.record_violation(Broken::Lost);
            }
        }
        let acknowledged = self.acknowledged.iter().map(|(txid, (_, mark))| (*txid, *mark));
        let mut finished: BTreeMap<TxId, u8> = acknowledged.collect();
        for (txid, mark) in nodes.flat_map(finished_marks) {
            if *finished.entry(txid).or_insert(mark) != mark {
                self.record_violation(Broken::Replaced);
            }
        }
    }

    pub(super) fn record_violation(&mut self, broken: Broken) {
        self.broken.get_or_insert(broken);
    }
}

/// Whether the transaction would survive a power loss, in a file that the next recovery will read.
fn is_durable(node: &Node, txid: TxId, mark: u8) -> bool {
    let directory = &node.directory;
    let accepted = directory
        .paxos
        .values()
        .filter_map(|record| directory.downloads.get(&(record.segment.start, record.accepted_in)));
    directory.edits.values().chain(accepted).any(|log| {
        let synced = TxId(log.first.0 + log.synced as i64);
        txid < synced && log.mark_of(txid) == Some(mark)
    })
}

fn finished_marks(node: &Node) -> impl Iterator<Item = (TxId, u8)> + '_ {
    let finished = node.directory.edits.iter().filter(|(file, _)| !file.is_in_progress());
    finished.flat_map(|(_, log)| marks(log))
}

fn marks(log: &Log) -> impl Iterator<Item = (TxId, u8)> + '_ {
    log.marks.iter().enumerate().map(|(at, mark)| (TxId(log.first.0 + at as i64), *mark))
}

/// Whether a majority has promised a higher epoch to a newer writer.
pub(super) fn is_fenced<'a>(nodes: impl Iterator<Item = &'a Node>, epoch: Epoch) -> bool {
    nodes.filter(|node| node.directory.promised > epoch).count() >= 2
}
