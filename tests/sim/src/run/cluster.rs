use std::path::Path;
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use journalnode_log::storage::disk::Disk;
use journalnode_test_support::faulty_disk::FaultyDisk;
use turmoil::{Builder, Sim};

use super::Watch;
use crate::history::History;
use crate::hosts::{self, Clock, EDITS, Host, NODES, Node, ROOT, WriterHost, set_wall_clock_jump};
use crate::nemesis::{Event, Loss, Schedule, USUAL_LATENCY};
use crate::seed::Seed;
use crate::{Options, process, replica};

/// The time that passes in one step. Messages arrive at the beginning of a step.
const STEP: Duration = Duration::from_millis(5);
/// The interval at which the nodes are checked, in steps.
const CHECK_INTERVAL_STEPS: u64 = 10;
/// The timeout for formatting the journal.
const FORMAT_TIMEOUT: Duration = Duration::from_secs(10);
/// The number of segments that the last writer must finalize.
const LAST_SEGMENTS: usize = 3;
const ROOM_BYTES: u64 = 1 << 40;
/// The wall-clock time at which all simulations begin: the start of 2025.
const EPOCH: Duration = Duration::from_secs(1_735_689_600);

/// Everything that is simulated, between two steps.
pub(super) struct Cluster<'a> {
    sim: Sim<'a>,
    options: Options,
    history: History,
    seed: Seed,
    number: u64,
    nodes: Vec<Rc<Node>>,
    /// Crashes that are scheduled to happen during a node's disk operation.
    planned: Vec<Loss>,
    /// The only node whose disk may still lose data, once that disk has corrupted a block.
    corrupted: Option<usize>,
    watches: Vec<Watch>,
    writers: Vec<Rc<WriterHost>>,
    reader_clock: Clock,
    schedule: Schedule,
    faults: usize,
    steps: u64,
}

impl<'a> Cluster<'a> {
    pub(super) fn new(
        number: u64,
        options: Options,
        history: History,
        disks: &[FaultyDisk],
    ) -> Self {
        let mut seed = Seed::new(number, 2);
        set_wall_clock_jump(Duration::ZERO);
        let mut cluster = Self {
            sim: network(&mut seed),
            options,
            history: history.clone(),
            number,
            nodes: Vec::new(),
            planned: vec![Loss::Process; NODES],
            corrupted: None,
            watches: (0..NODES).map(|_| Watch::default()).collect(),
            writers: Vec::new(),
            reader_clock: Clock::default(),
            schedule: Schedule::new(&mut Seed::new(number, 3), 1, Duration::ZERO),
            faults: 0,
            steps: 0,
            seed,
        };
        cluster.add_nodes(disks);
        cluster
    }

    fn add_nodes(&mut self, disks: &[FaultyDisk]) {
        let sync_on_write = self.seed.percent(20);
        let cache_bytes = [None, Some(16 << 10), Some(1 << 20)][self.seed.index(3)];
        for (index, disk) in disks.iter().enumerate() {
            // This cannot fail: no fault is planned for the disk yet, and it has not crashed.
            let _ = disk.create_dir_all(Path::new(EDITS));
            let node = Rc::new(Node::new(index, disk.clone(), sync_on_write, cache_bytes));
            self.nodes.push(Rc::clone(&node));
            self.sim.host(Host::Node(index).address(), move || Rc::clone(&node).serve());
        }
    }

    /// Formats the journal, and starts the writers and readers.
    pub(super) fn format(&mut self) -> bool {
        self.sim.client(Host::Operator.address(), hosts::format());
        while !self.step() {
            if self.sim.elapsed() > FORMAT_TIMEOUT {
                return false;
            }
        }
        for index in 0..self.seed.within(2, 4) as usize {
            let (host, stream) = (Host::Writer(index), 10 + index as u64);
            let seed = Seed::new(self.number, stream);
            let writer = Rc::new(WriterHost::new(host, index, seed, self.history.clone()));
            self.writers.push(Rc::clone(&writer));
            self.sim.host(host.address(), move || {
                let writer = Rc::clone(&writer);
                async move { writer.compete().await }
            });
        }
        let (history, clock) = (self.history.clone(), self.reader_clock.clone());
        self.sim.host(Host::Reader.address(), move || {
            let (history, clock) = (history.clone(), clock.clone());
            async move {
                tokio::select! {
                    biased;
                    ended = hosts::tail(history) => ended,
                    () = clock.follow() => Ok(()),
                }
            }
        });
        true
    }

    /// Runs the fault phase. Returns whether all invariants held.
    pub(super) fn safety_phase(&mut self) -> bool {
        let end = self.sim.elapsed() + self.options.safety;
        let mut choice = Seed::new(self.number, 4);
        self.schedule = Schedule::new(&mut choice, self.writers.len(), end);
        while self.sim.elapsed() < end {
            while let Some(event) = self.schedule.due(self.sim.elapsed()) {
                self.perform(&event);
            }
            self.step();
            self.record_power_loss();
            if !self.holds() {
                return false;
            }
        }
        true
    }

    /// Heals every fault, starts the hosts that are down, and restarts out-of-service nodes as an
    /// operator would.
    pub(super) fn heal(&mut self) {
        self.history.note("all faults are healed");
        let hosts = self.hosts();
        for (index, one) in hosts.iter().enumerate() {
            for other in &hosts[index + 1..] {
                self.sim.release(one.address(), other.address());
            }
        }
        self.sim.set_max_message_latency(USUAL_LATENCY);
        for writer in 0..self.writers.len() {
            self.sim.crash(Host::Writer(writer).address());
        }
        for index in 0..NODES {
            let node = Rc::clone(&self.nodes[index]);
            node.disk.set_free_space_bytes(ROOM_BYTES);
            node.disk.crash_at(u64::MAX);
            node.disk.fail_at(u64::MAX);
            let broken = node.status().is_some_and(|status| status.out_of_service.is_some());
            if broken {
                self.down(index, Loss::Process);
            }
            self.up(Host::Node(index));
        }
    }

    /// Checks that a new writer makes progress.
    pub(super) fn last_writer(&mut self) -> Result<(), String> {
        let host = Host::LastWriter;
        let seed = Seed::new(self.number, 5);
        let writer = WriterHost::new(host, self.writers.len(), seed, self.history.clone());
        self.sim.client(host.address(), hosts::write_on(writer, LAST_SEGMENTS));
        let end = self.sim.elapsed() + self.options.liveness_timeout;
        while self.sim.elapsed() < end {
            let done = self.step();
            if !self.holds() {
                return Err("an invariant was violated".to_owned());
            }
            if done {
                return Ok(());
            }
        }
        Err(format!("a new writer made no progress within {:?}", self.options.liveness_timeout))
    }

    /// Waits for all replicas to converge.
    pub(super) fn converge(&mut self) -> Result<(), String> {
        let end = self.sim.elapsed() + self.options.liveness_timeout;
        while self.sim.elapsed() < end {
            for _ in 0..CHECK_INTERVAL_STEPS * 4 {
                self.step();
            }
            let segments: Vec<_> =
                self.nodes.iter().map(|node| replica::names(&node.disk)).collect();
            if segments.windows(2).all(|pair| pair[0] == pair[1]) {
                return Ok(());
            }
        }
        let names = self.nodes.iter().map(|node| replica::names(&node.disk));
        let names: Vec<_> = names.collect();
        Err(format!("replicas still differ after {:?}: {names:?}", self.options.liveness_timeout))
    }

    pub(super) fn faults(&self) -> usize {
        self.faults
    }

    /// Advances time by one step. Returns whether all clients are done.
    fn step(&mut self) -> bool {
        let done = match self.sim.step() {
            Ok(done) => done,
            Err(error) => {
                self.history.note(&format!("a host exited: {error}"));
                false
            }
        };
        self.steps += 1;
        self.history.set_now(self.sim.elapsed());
        if self.steps.is_multiple_of(CHECK_INTERVAL_STEPS) {
            self.inspect();
        }
        done
    }

    fn inspect(&mut self) {
        let known = self.history.with(|recorded| recorded.ledger.committed());
        for (node, watch) in self.nodes.iter().zip(&mut self.watches) {
            let violations = watch.inspect(node, known);
            self.history.with(|recorded| recorded.report(violations));
        }
    }

    fn holds(&self) -> bool {
        if let Some(panic) = process::take() {
            let violation = crate::Violation::new(super::NO_PANIC, panic);
            self.history.with(|recorded| recorded.report([violation]));
        }
        self.history.with(|recorded| recorded.violations.is_empty())
    }

    fn hosts(&self) -> Vec<Host> {
        let writers = (0..self.writers.len()).map(Host::Writer);
        (0..NODES).map(Host::Node).chain(writers).chain([Host::Reader]).collect()
    }

    fn perform(&mut self, event: &Event) {
        let operations: Vec<u64> = self.nodes.iter().map(|node| node.disk.operations()).collect();
        self.history.note(&format!("* {event} (disk operations {operations:?})"));
        self.faults += 1;
        match *event {
            Event::Down(node, loss) => self.down(node, loss),
            Event::DownAt(node, loss, after) => {
                self.planned[node] = loss;
                self.nodes[node].disk.crash_at(operations[node] + 1 + after);
            }
            Event::Up(host) => self.up(host),
            Event::FailOperation(node, after) => {
                self.nodes[node].disk.fail_at(operations[node] + 1 + after);
            }
            Event::FillDisk(node, left) => self.nodes[node].disk.set_free_space_bytes(left),
            Event::EmptyDisk(node) => self.nodes[node].disk.set_free_space_bytes(ROOM_BYTES),
            Event::Wipe(node) => self.wipe(node),
            Event::Corrupt(node) => self.corrupt(node),
            Event::WriterDown(writer) => self.sim.crash(Host::Writer(writer).address()),
            Event::Partition(a, b) => self.sim.partition(a.address(), b.address()),
            Event::PartitionOneway(from, to) => {
                self.sim.partition_oneway(from.address(), to.address());
            }
            Event::Hold(a, b) => self.sim.hold(a.address(), b.address()),
            Event::Release(a, b) => self.sim.release(a.address(), b.address()),
            Event::JumpClock(host, by) => self.jump_clock(host, by),
            Event::JumpWallClock(ahead) => set_wall_clock_jump(ahead),
            Event::Latency(most) => self.sim.set_max_message_latency(most),
        }
    }

    fn down(&mut self, node: usize, loss: Loss) {
        // Turn the disk off first, because an orderly shutdown would clean up its files.
        self.nodes[node].disk.turn_off();
        self.sim.crash(Host::Node(node).address());
        match loss {
            Loss::Power => self.nodes[node].disk.crash(),
            Loss::Process => self.nodes[node].disk.kill(),
        }
        let back = self.sim.elapsed() + self.seed.millis(20, 4000);
        self.schedule.at(back, Event::Up(Host::Node(node)));
    }

    fn up(&mut self, host: Host) {
        if !self.sim.is_host_running(host.address()) {
            self.sim.bounce(host.address());
        }
    }

    fn record_power_loss(&mut self) {
        for node in 0..NODES {
            if self.nodes[node].disk.is_off() {
                let loss = self.planned[node];
                self.history.note(&format!("* {}", Event::Down(node, loss)));
                self.down(node, loss);
            }
        }
    }

    /// Whether a node's disk may lose data now. Only one disk may do so at a time, because the
    /// other nodes must still have its promises and its edits.
    fn may_lose_data(&self, node: usize) -> bool {
        self.corrupted.is_none_or(|corrupted| corrupted == node)
            && self.nodes.iter().all(|node| replica::is_formatted(&node.disk))
    }

    fn corrupt(&mut self, node: usize) {
        let status = self.nodes[node].status().filter(|_| self.may_lose_data(node));
        let open = status.and_then(|status| status.open_segment.zip(status.committed_txid));
        let Some((first, committed)) = open else {
            return self.history.note("the node is not writing, or another disk has lost data");
        };
        self.down(node, Loss::Process);
        if let Some(bytes) =
            replica::corrupt(&self.nodes[node].disk, first, committed, &mut self.seed)
        {
            self.corrupted = Some(node);
            self.history.note(&format!("bytes {bytes:?} of segment {first} are corrupt"));
        }
    }

    fn wipe(&mut self, node: usize) {
        if !self.may_lose_data(node) {
            return self.history.note("another disk has lost data, so the disk is not replaced");
        }
        self.down(node, Loss::Process);
        let disk = &self.nodes[node].disk;
        let removed = disk.remove_dir_all(Path::new(ROOT));
        let synced = disk.sync_dir(Path::new(EDITS));
        if let Err(error) = removed.and(synced) {
            self.history.note(&format!("cannot replace the disk: {error}"));
        }
        self.watches[node] = Watch::default();
    }

    /// Makes a host's clock jump. A blank node waits until no writer counts its old responses, so
    /// its clock must stay accurate, as a real monotonic clock does.
    fn jump_clock(&mut self, host: Host, by: Duration) {
        match host {
            Host::Node(index) if replica::is_formatted(&self.nodes[index].disk) => {
                self.nodes[index].clock.jump(by);
            }
            Host::Writer(index) => self.writers[index].clock.jump(by),
            Host::Reader => self.reader_clock.jump(by),
            _ => {}
        }
    }
}

fn network<'a>(seed: &mut Seed) -> Sim<'a> {
    let mut builder = Builder::new();
    builder
        .rng_seed(seed.within(0, u64::MAX))
        .epoch(SystemTime::UNIX_EPOCH + EPOCH)
        .tick_duration(STEP)
        .simulation_duration(Duration::from_secs(24 * 3600))
        .min_message_latency(Duration::ZERO)
        .max_message_latency(USUAL_LATENCY)
        .tcp_capacity(4096)
        .enable_random_order();
    builder.build()
}
