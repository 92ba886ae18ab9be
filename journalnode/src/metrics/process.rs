use std::fs;
use std::time::Duration;

use procfs::process::{Stat, Status};
use procfs::{FromRead, Meminfo, ticks_per_second};
use rustix::process::{Resource, getrlimit};

/// Kernel statistics of this process. Values that cannot be read are 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ProcessStatistics {
    /// Resident memory, in bytes.
    pub resident_bytes: u64,
    /// Peak resident memory, in bytes.
    pub peak_resident_bytes: u64,
    /// Virtual memory size, in bytes.
    pub virtual_bytes: u64,
    /// The number of threads.
    pub threads: u64,
    /// The number of open file descriptors.
    pub open_files: u64,
    /// The file descriptor limit.
    pub max_open_files: u64,
    /// CPU time used, in user and kernel mode.
    pub cpu: Duration,
    /// The number of threads in each state.
    pub thread_states: ThreadStates,
}

impl ProcessStatistics {
    /// Reads the current statistics from `/proc/self`.
    pub(crate) fn now() -> Self {
        let status = Status::from_file("/proc/self/status").ok();
        let bytes =
            |kib: fn(&Status) -> Option<u64>| status.as_ref().and_then(kib).unwrap_or(0) << 10;
        let ticks = Stat::from_file("/proc/self/stat").map_or(0, |stat| stat.utime + stat.stime);
        Self {
            resident_bytes: bytes(|status| status.vmrss),
            peak_resident_bytes: bytes(|status| status.vmhwm),
            virtual_bytes: bytes(|status| status.vmsize),
            threads: status.as_ref().map_or(0, |status| status.threads),
            open_files: fs::read_dir("/proc/self/fd").map_or(0, |open| open.count() as u64),
            max_open_files: getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX),
            cpu: Duration::from_millis(ticks * 1000 / ticks_per_second().max(1)),
            thread_states: ThreadStates::now(),
        }
    }
}

/// Kernel statistics of this machine. Values that cannot be read are 0 or empty.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct MachineStatistics {
    /// The host name as reported by the kernel, which may or may not include a domain.
    pub hostname: String,
    /// The kernel's version.
    pub kernel: String,
    /// The number of CPUs that this process may use.
    pub processors: usize,
    /// The one-minute load average.
    pub load_average: f64,
    /// Memory, in bytes.
    pub memory_bytes: u64,
    /// Free memory, in bytes.
    pub free_memory_bytes: u64,
    /// Swap, in bytes.
    pub swap_bytes: u64,
    /// Free swap, in bytes.
    pub free_swap_bytes: u64,
}

impl MachineStatistics {
    /// Reads the current statistics from `/proc`.
    pub(crate) fn now() -> Self {
        let memory = Meminfo::from_file("/proc/meminfo").ok();
        let bytes = |field: fn(&Meminfo) -> u64| memory.as_ref().map_or(0, field);
        let load = fs::read_to_string("/proc/loadavg").unwrap_or_default();
        let system = rustix::system::uname();
        Self {
            hostname: system.nodename().to_string_lossy().into_owned(),
            kernel: system.release().to_string_lossy().into_owned(),
            processors: std::thread::available_parallelism().map_or(1, usize::from),
            // The `f32` of `procfs` would turn 0.07 into 0.07000000029802322.
            load_average: load.split(' ').next().and_then(|l| l.parse().ok()).unwrap_or(0.0),
            memory_bytes: bytes(|memory| memory.mem_total),
            free_memory_bytes: bytes(|memory| memory.mem_free),
            swap_bytes: bytes(|memory| memory.swap_total),
            free_swap_bytes: bytes(|memory| memory.swap_free),
        }
    }
}

/// The number of threads in each kernel state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ThreadStates {
    /// Running or runnable threads.
    pub running: u64,
    /// Threads waiting for disk I/O.
    pub disk: u64,
    /// Threads waiting for anything other than disk I/O.
    pub waiting: u64,
    /// Stopped or exited threads.
    pub ended: u64,
}

impl ThreadStates {
    pub(super) fn now() -> Self {
        let mut states = Self::default();
        for thread in std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten() {
            states.add(Stat::from_file(thread.path().join("stat")).ok().map(|stat| stat.state));
        }
        states
    }

    fn add(&mut self, state: Option<char>) {
        match state {
            Some('R') => self.running += 1,
            Some('D') => self.disk += 1,
            Some('S' | 'I') => self.waiting += 1,
            Some(_) => self.ended += 1,
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_has_memory_threads_and_files() {
        let now = ProcessStatistics::now();
        assert!(now.resident_bytes > 0 && now.threads > 0 && now.open_files > 0);
        assert!(now.thread_states.running > 0);
    }

    #[test]
    fn this_machine_has_memory_and_a_kernel() {
        let now = MachineStatistics::now();
        assert!(now.memory_bytes >= now.free_memory_bytes && now.free_memory_bytes > 1 << 20);
        assert_eq!(now.kernel, fs::read_to_string("/proc/sys/kernel/osrelease").unwrap().trim());
    }

    #[test]
    fn states_are_counted() {
        let mut states = ThreadStates::default();
        for state in [Some('S'), Some('R'), Some('D'), Some('Z'), None] {
            states.add(state);
        }
        assert_eq!(states, ThreadStates { running: 1, disk: 1, waiting: 1, ended: 1 });
    }
}
