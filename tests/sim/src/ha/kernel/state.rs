//! The state of the simulation that runs on this thread.

use std::any::Any;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::task::Waker;

use hadoop_process::task::simulated::{ProcessId, current_process};
use tokio::time::Instant;

use super::Clock;
use super::tcp::Tcp;
use crate::seed::Seed;

thread_local! {
    static KERNEL: RefCell<Option<Kernel>> = const { RefCell::new(None) };
}

pub(super) struct Kernel {
    pub(super) seed: Seed,
    pub(super) booted: Instant,
    /// The probability that a ready task has to let other tasks run first.
    pub(super) deferral_percent: u32,
    /// The number of times that any task was polled.
    pub(super) polls: u64,
    pub(super) processes: Vec<Process>,
    pub(super) tcp: Tcp,
    pub(super) clocks: BTreeMap<IpAddr, Clock>,
}

impl Kernel {
    pub(super) fn new(mut seed: Seed) -> Self {
        Self {
            booted: Instant::now(),
            deferral_percent: seed.pick(&[0, 5, 15, 30]),
            polls: 0,
            processes: Vec::new(),
            tcp: Tcp::new(Seed::new(seed.within(0, u64::MAX), 0)),
            clocks: BTreeMap::new(),
            seed,
        }
    }
}

pub(super) struct Process {
    pub(super) host: IpAddr,
    pub(super) name: String,
    pub(super) is_alive: bool,
    pub(super) ignores_idle_connections: bool,
    /// For each kind of freeze, whether it is in effect.
    pub(super) freezes: [bool; 2],
    /// The tasks that became ready while the process was not running.
    pub(super) waiting: Vec<Waker>,
    pub(super) resources: Vec<Box<dyn Any>>,
}

impl Process {
    pub(super) fn new(host: IpAddr, name: String) -> Self {
        Self {
            host,
            name,
            is_alive: true,
            ignores_idle_connections: false,
            freezes: [false; 2],
            waiting: Vec::new(),
            resources: Vec::new(),
        }
    }

    pub(super) fn is_running(&self) -> bool {
        self.is_alive && !self.freezes.contains(&true)
    }
}

pub(super) fn reset(kernel: Kernel) {
    drop(KERNEL.replace(Some(kernel)));
}

pub(super) fn with<T>(access: impl FnOnce(&mut Kernel) -> T) -> T {
    KERNEL.with_borrow_mut(|kernel| access(kernel.as_mut().expect("no simulation is running")))
}

pub(super) fn current() -> ProcessId {
    current_process().expect("this task belongs to no process; spawn it with task::spawn")
}
