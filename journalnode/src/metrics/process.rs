use std::fs;
use std::time::Duration;

use rustix::process::{Resource, getrlimit};

/// Kernel statistics of this process. Values that cannot be read are 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProcessStatistics {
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
    pub fn now() -> Self {
        let status = read("/proc/self/status");
        Self {
            resident_bytes: field_bytes(&status, "VmRSS"),
            peak_resident_bytes: field_bytes(&status, "VmHWM"),
            virtual_bytes: field_bytes(&status, "VmSize"),
            threads: field(&status, "Threads"),
            open_files: std::fs::read_dir("/proc/self/fd").map_or(0, |open| open.count() as u64),
            max_open_files: getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX),
            cpu: cpu(&read("/proc/self/stat"), rustix::param::clock_ticks_per_second()),
            thread_states: ThreadStates::now(),
        }
    }
}

/// Returns the CPU time, which is the sum of fields 14 and 15 of `/proc/self/stat`. Field 2 is the
/// command name in parentheses, and may contain any character.
fn cpu(stat: &str, ticks_per_second: u64) -> Duration {
    let after_name = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    let times = after_name.split_whitespace().skip(11).take(2);
    let ticks: u64 = times.filter_map(|time| time.parse::<u64>().ok()).sum();
    Duration::from_millis(ticks.saturating_mul(1000) / ticks_per_second.max(1))
}

/// Kernel statistics of this machine. Values that cannot be read are 0 or empty.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MachineStatistics {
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
    pub fn now() -> Self {
        let memory = read("/proc/meminfo");
        let load = read("/proc/loadavg");
        Self {
            hostname: read("/proc/sys/kernel/hostname").trim().to_owned(),
            kernel: read("/proc/sys/kernel/osrelease").trim().to_owned(),
            processors: std::thread::available_parallelism().map_or(1, usize::from),
            load_average: load.split(' ').next().and_then(|l| l.parse().ok()).unwrap_or(0.0),
            memory_bytes: field_bytes(&memory, "MemTotal"),
            free_memory_bytes: field_bytes(&memory, "MemFree"),
            swap_bytes: field_bytes(&memory, "SwapTotal"),
            free_swap_bytes: field_bytes(&memory, "SwapFree"),
        }
    }
}

/// Returns the content of a file under `/proc`, or an empty string if it cannot be read.
pub(super) fn read(path: &str) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

/// Returns the number after `name:`, as in `VmRSS: 1234 kB`; 0 if it is not there.
pub(super) fn field(content: &str, name: &str) -> u64 {
    let value = content.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    let number = value.and_then(|value| value.split_whitespace().next()?.parse().ok());
    number.unwrap_or(0)
}

/// Like [`field`], but converts a value in kB to bytes.
pub(super) fn field_bytes(content: &str, name: &str) -> u64 {
    field(content, name).saturating_mul(1024)
}

/// The number of threads in each kernel state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ThreadStates {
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
            let stat = read(&thread.path().join("stat").to_string_lossy());
            states.add(state(&stat));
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

fn state(stat: &str) -> Option<char> {
    stat.rsplit_once(')')?.1.trim_start().chars().next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_is_parsed_after_any_process_name() {
        let stat = "7 (a) b) S 1 2 3 4 5 6 7 8 9 10 150 50 0 0 20";
        assert_eq!(cpu(stat, 100), Duration::from_secs(2));
        assert_eq!(cpu("", 0), Duration::ZERO);
    }

    #[test]
    fn this_process_has_memory_threads_and_files() {
        let now = ProcessStatistics::now();
        assert!(now.resident_bytes > 0 && now.threads > 0 && now.open_files > 0);
    }

    #[test]
    fn fields_are_found_by_their_whole_name() {
        let content = "VmRSSx:\t1 kB\nVmRSS:\t  12 kB\nThreads:\t3\n";
        assert_eq!(field_bytes(content, "VmRSS"), 12 << 10);
        assert_eq!(field(content, "Threads"), 3);
        assert_eq!(field(content, "VmSwap"), 0);
    }

    #[test]
    fn states_are_counted() {
        let mut states = ThreadStates::default();
        for stat in ["1 (x) S 1", "2 (y) z) R 1", "3 (d) D", "4 (z) Z", "garbage"] {
            states.add(state(stat));
        }
        assert_eq!(states, ThreadStates { running: 1, disk: 1, waiting: 1, ended: 1 });
    }
}
