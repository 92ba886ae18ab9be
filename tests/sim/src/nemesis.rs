//! The nemesis: the possible faults, and the schedule of a run.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crate::hosts::{Host, NODES};
use crate::seed::Seed;

/// The data that a node loses when it goes down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Loss {
    /// A process crash: written data stays in the page cache.
    Process,
    /// A power loss: unsynced data may be lost.
    Power,
}

/// Something that happens to the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    /// A node crashes immediately.
    Down(usize, Loss),
    /// A node crashes during a disk operation, after this many other disk operations.
    DownAt(usize, Loss, u64),
    /// A host that is down is started.
    Up(Host),
    /// A node's disk operation fails, after this many other disk operations.
    FailOperation(usize, u64),
    /// A node's disk has this many bytes left.
    FillDisk(usize, u64),
    /// A node's disk has free space again.
    EmptyDisk(usize),
    /// A node's disk is replaced with an empty one.
    Wipe(usize),
    /// A node crashes, and its disk corrupts a part of the in-progress segment.
    Corrupt(usize),
    /// A writer crashes immediately.
    WriterDown(usize),
    /// Two hosts are partitioned in both directions.
    Partition(Host, Host),
    /// Messages from the first host to the second are dropped. The reverse direction still works.
    PartitionOneway(Host, Host),
    /// Messages from the first host to the second are held back.
    Hold(Host, Host),
    /// Two hosts can reach each other again, and the messages that were held back are delivered.
    Release(Host, Host),
    /// The monotonic clock of a host jumps, as after a suspension.
    JumpClock(Host, Duration),
    /// The wall clocks jump.
    JumpWallClock(Duration),
    /// The maximum latency of messages.
    Latency(Duration),
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Down(node, loss) => write!(f, "{} goes down ({loss})", Host::Node(*node)),
            Self::DownAt(node, loss, after) => {
                write!(f, "{} will go down ({loss}) after {after} operations", Host::Node(*node))
            }
            Self::Up(host) => write!(f, "{host} starts"),
            Self::FailOperation(node, after) => {
                write!(f, "the disk of {} will fail after {after} operations", Host::Node(*node))
            }
            Self::FillDisk(node, left) => {
                write!(f, "the disk of {} has {left} bytes left", Host::Node(*node))
            }
            Self::EmptyDisk(node) => {
                write!(f, "the disk of {} has free space again", Host::Node(*node))
            }
            Self::Wipe(node) => write!(f, "the disk of {} is replaced", Host::Node(*node)),
            Self::Corrupt(node) => write!(f, "the disk of {} corrupts a block", Host::Node(*node)),
            Self::WriterDown(writer) => write!(f, "{} goes down", Host::Writer(*writer)),
            Self::Partition(a, b) => write!(f, "{a} and {b} are partitioned"),
            Self::PartitionOneway(from, to) => write!(f, "{from} cannot reach {to}"),
            Self::Hold(a, b) => write!(f, "messages between {a} and {b} are held back"),
            Self::Release(a, b) => write!(f, "{a} and {b} can reach each other again"),
            Self::JumpClock(host, by) => write!(f, "the clock of {host} jumps by {by:?}"),
            Self::JumpWallClock(by) => write!(f, "the wall clocks are {by:?} ahead"),
            Self::Latency(most) => write!(f, "messages take up to {most:?}"),
        }
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Self::Power { "power loss" } else { "process crash" })
    }
}

/// The maximum free space on a full disk, in bytes: too little for a new segment, or even for a
/// batch.
const ALMOST_FULL_BYTES: u64 = 5 * 1024 * 1024;

/// The events of a run, ordered by time. The schedule depends only on the seed, not on what happens
/// during the run.
#[derive(Debug)]
pub(crate) struct Schedule {
    events: BTreeMap<(Duration, u64), Event>,
    added: u64,
}

impl Schedule {
    /// Schedules faults until `end`. The seed chooses their variety and frequency.
    pub(crate) fn new(seed: &mut Seed, writers: usize, end: Duration) -> Self {
        let mut schedule = Self { events: BTreeMap::new(), added: 0 };
        let pause_ms = [150, 400, 1000, 2500][seed.index(4)];
        let kinds: Vec<u64> = (0..KINDS).filter(|_| seed.percent(60)).collect();
        let mut at = seed.millis(500, 2000);
        while at < end && !kinds.is_empty() {
            let kind = kinds[seed.index(kinds.len())];
            schedule.fault(seed, kind, writers, at);
            at += seed.millis(pause_ms / 10, pause_ms * 2);
        }
        schedule
    }

    /// Adds an event.
    pub(crate) fn at(&mut self, at: Duration, event: Event) {
        self.added += 1;
        self.events.insert((at, self.added), event);
    }

    /// The next event that is due, if there is one.
    pub(crate) fn due(&mut self, now: Duration) -> Option<Event> {
        let (key, _) = self.events.first_key_value()?;
        if key.0 > now {
            return None;
        }
        self.events.pop_first().map(|(_, event)| event)
    }

    fn fault(&mut self, seed: &mut Seed, kind: u64, writers: usize, at: Duration) {
        let node = seed.index(NODES);
        let loss = if seed.percent(60) { Loss::Power } else { Loss::Process };
        let until = at + long_or_short(seed);
        match kind {
            0 => self.at(at, Event::Down(node, loss)),
            1 | 2 => self.at(at, Event::DownAt(node, loss, seed.within(0, 40))),
            3 => self.at(at, Event::FailOperation(node, seed.within(0, 25))),
            4 => {
                self.at(at, Event::FillDisk(node, seed.within(0, ALMOST_FULL_BYTES)));
                self.at(until, Event::EmptyDisk(node));
            }
            5 => {
                let writer = seed.index(writers);
                self.at(at, Event::WriterDown(writer));
                self.at(until, Event::Up(Host::Writer(writer)));
            }
            6..=8 => self.network(seed, kind, writers, at, until),
            9 => self.isolate(seed, writers, at, until),
            10 => {
                let host = any_host(seed, writers);
                self.at(at, Event::JumpClock(host, seed.millis(500, 30_000)));
            }
            11 => {
                let ahead = Duration::from_secs(seed.within(0, 400 * 24 * 3600));
                self.at(at, Event::JumpWallClock(ahead));
            }
            12 => {
                self.at(at, Event::Latency(seed.millis(50, 1500)));
                self.at(until, Event::Latency(USUAL_LATENCY));
            }
            13 => self.at(at, Event::Wipe(node)),
            _ => self.corrupt(seed, node, writers, at),
        }
    }

    /// Corrupts a node's copy just after a second node has begun to miss batches, and hides the
    /// third node from the next recoveries.
    fn corrupt(&mut self, seed: &mut Seed, node: usize, writers: usize, at: Duration) {
        let lagging = Host::Node((node + 1) % NODES);
        let intact = Host::Node((node + 2) % NODES);
        let corrupted_at = at + seed.millis(20, 200);
        let until = corrupted_at + seed.millis(0, 10_000);
        self.at(corrupted_at, Event::Corrupt(node));
        for writer in (0..writers).map(Host::Writer) {
            self.at(at, Event::Partition(writer, lagging));
            self.at(corrupted_at, Event::Release(writer, lagging));
            self.at(corrupted_at, Event::Partition(writer, intact));
            self.at(until, Event::Release(writer, intact));
        }
    }

    fn network(
        &mut self,
        seed: &mut Seed,
        kind: u64,
        writers: usize,
        at: Duration,
        until: Duration,
    ) {
        let node = Host::Node(seed.index(NODES));
        let other = any_host(seed, writers);
        if node == other {
            return;
        }
        let (from, to) = if seed.percent(50) { (node, other) } else { (other, node) };
        let event = match kind {
            6 => Event::Partition(from, to),
            7 => Event::PartitionOneway(from, to),
            _ => Event::Hold(from, to),
        };
        self.at(at, event);
        self.at(until, Event::Release(from, to));
    }

    /// Partitions one host from all others.
    fn isolate(&mut self, seed: &mut Seed, writers: usize, at: Duration, until: Duration) {
        let one = any_host(seed, writers);
        for node in (0..NODES).map(Host::Node).filter(|node| *node != one) {
            self.at(at, Event::Partition(one, node));
            self.at(until, Event::Release(one, node));
        }
    }
}

/// The longest latency of messages when nothing is wrong.
pub(crate) const USUAL_LATENCY: Duration = Duration::from_millis(50);

const KINDS: u64 = 15;

fn long_or_short(seed: &mut Seed) -> Duration {
    if seed.percent(30) { seed.millis(2000, 8000) } else { seed.millis(50, 2000) }
}

fn any_host(seed: &mut Seed, writers: usize) -> Host {
    let index = seed.index(NODES + writers + 1);
    match index {
        _ if index < NODES => Host::Node(index),
        _ if index < NODES + writers => Host::Writer(index - NODES),
        _ => Host::Reader,
    }
}
