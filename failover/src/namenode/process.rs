use std::time::Duration;
use std::{fs, io};

use hadoop_conf::HostPort;
use hadoop_process::host::ports::{Daemon, Kind, PortOwner};
use hadoop_process::logging::without_error_codes;
use hadoop_process::task;
use rustix::param::clock_ticks_per_second;
use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use serde::{Deserialize, Serialize};

use super::gc_pause::is_in_gc_pause;
use crate::simulation;

const NAMENODE: Daemon = Daemon {
    title: "NameNode",
    program: "",
    java_class: "org.apache.hadoop.hdfs.server.namenode.NameNode",
    java_name: "namenode",
};

/// Why a running NameNode does not respond.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
pub(crate) enum SilenceCause {
    #[display("its process was suspended")]
    Suspension,
    #[display("it was in a GC pause")]
    GcPause,
}

/// The process of the local NameNode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NameNodeProcess {
    pid: i32,
    /// The start time in clock ticks since boot, which detects reuse of the PID.
    started: u64,
}

impl NameNodeProcess {
    /// Finds the NameNode that listens at this address. The error message includes the remedy.
    pub(crate) async fn find(address: &HostPort) -> Result<Self, String> {
        let address = address.clone();
        // This reads many files in /proc, and resolves a name.
        let found = task::spawn_blocking(move || Self::find_blocking(&address)).await;
        found.map_err(|died| died.to_string())?
    }

    fn find_blocking(address: &HostPort) -> Result<Self, String> {
        if let Some(host) = simulation::host() {
            let found = host.namenode_at(address.port).and_then(Self::with_pid);
            return found.ok_or_else(|| "the NameNode has exited".to_owned());
        }
        let listens = address.listen_address().map_err(|error| error.to_string())?;
        let process = match PortOwner::of(listens) {
            Some(PortOwner::Process(process)) if process.kind(NAMENODE) == Kind::Javas => process,
            Some(PortOwner::Process(other)) => {
                return Err(format!(
                    "{} is listening on {address} instead of the NameNode",
                    other.describe(NAMENODE)
                ));
            }
            Some(PortOwner::User(user)) => {
                return Err(format!(
                    "the controller cannot see the NameNode's process, which belongs to {user}; \
                     run both in the same PID namespace, and either with the same user and group, \
                     or give the controller CAP_SYS_PTRACE, CAP_DAC_READ_SEARCH and CAP_KILL"
                ));
            }
            None => return Err(format!("no process on this host is listening on {address}")),
        };
        Self::with_pid(process.pid.cast_signed())
            .ok_or_else(|| "the NameNode has exited".to_owned())
    }

    fn with_pid(pid: i32) -> Option<Self> {
        Some(Self { pid, started: Stat::of_process(pid)?.started })
    }

    /// Returns the PID and the start time, which together identify the process.
    pub(crate) fn identity(&self) -> (i32, u64) {
        (self.pid, self.started)
    }

    /// Checks that this process can suspend the NameNode with SIGSTOP.
    pub(crate) fn check_suspendable(&self) -> Result<(), String> {
        if simulation::host().is_some() {
            return Ok(());
        }
        // The kernel silently drops SIGSTOP and SIGKILL for PID 1 of the sender's own namespace.
        if self.pid == 1 {
            return Err(
                "the NameNode is PID 1 of its container and cannot be suspended; start it \
                        under an init process such as tini"
                    .to_owned(),
            );
        }
        let pid = Pid::from_raw(self.pid).ok_or("the NameNode has no valid PID")?;
        test_kill_process(pid).map_err(|error| {
            let error = without_error_codes(&error.to_string());
            format!(
                "the controller is not allowed to send signals to the NameNode ({error}); run both \
                 as the same user, or give the controller CAP_KILL"
            )
        })
    }

    pub(crate) fn is_running(&self) -> bool {
        self.stat().is_some()
    }

    /// Whether a signal has suspended the process (state `T`).
    pub(crate) fn is_stopped(&self) -> bool {
        self.stat().is_some_and(|stat| stat.state == 'T')
    }

    /// Returns what keeps the process from responding at this moment, if that is known. Blocks.
    pub(crate) fn silence_cause(&self) -> Option<SilenceCause> {
        match self.stat()?.state {
            'T' => Some(SilenceCause::Suspension),
            _ => is_in_gc_pause(self.pid).then_some(SilenceCause::GcPause),
        }
    }

    /// Whether a SIGSTOP has taken effect. Under a debugger, or while waiting for disk I/O, the
    /// main thread enters state `T` later, but runs no NameNode code in the meantime.
    pub(crate) fn is_halted(&self) -> bool {
        self.stat().is_some_and(|stat| matches!(stat.state, 'T' | 't' | 'D'))
    }

    /// Whether the process has an in-progress segment open in a local edits directory, as an active
    /// NameNode does. Returns true if the open files cannot be listed.
    pub(crate) fn has_open_segment(&self) -> bool {
        if let Some(host) = simulation::host() {
            return host.process(self.pid).is_none_or(|process| process.has_open_segment);
        }
        let Ok(descriptors) = fs::read_dir(format!("/proc/{}/fd", self.pid)) else { return true };
        descriptors.flatten().filter_map(|entry| fs::read_link(entry.path()).ok()).any(|file| {
            let name = file.file_name().and_then(|name| name.to_str());
            name.is_some_and(|name| name.starts_with("edits_inprogress_"))
        })
    }

    pub(crate) fn signal(&self, signal: Signal) -> io::Result<()> {
        if let Some(host) = simulation::host() {
            host.signal(self.pid, signal);
            return Ok(());
        }
        let pid = Pid::from_raw(self.pid).filter(|_| self.is_running());
        Ok(kill_process(pid.ok_or(io::ErrorKind::NotFound)?, signal)?)
    }

    /// Returns the CPU time that the process has used; `None` if it has exited or is stopped.
    pub(super) fn cpu_time(&self) -> Option<Duration> {
        let ticks = self.stat().filter(|stat| stat.state != 'T')?.used;
        Some(Duration::from_millis(ticks * 1000 / clock_ticks_per_second()))
    }

    fn stat(&self) -> Option<Stat> {
        Stat::of_process(self.pid).filter(|stat| stat.started == self.started && stat.state != 'Z')
    }
}

/// The fields of `/proc/PID/stat` that the controller uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Stat {
    state: char,
    /// CPU time, in clock ticks.
    used: u64,
    started: u64,
}

impl Stat {
    fn of_process(pid: i32) -> Option<Self> {
        if let Some(host) = simulation::host() {
            let process = host.process(pid)?;
            let used = process.cpu_time.as_millis() as u64 * clock_ticks_per_second() / 1000;
            return Some(Self {
                state: if process.is_stopped { 'T' } else { 'S' },
                used,
                started: 0,
            });
        }
        Self::read(&fs::read_to_string(format!("/proc/{pid}/stat")).ok()?)
    }

    fn read(line: &str) -> Option<Self> {
        // The program name may contain any character.
        let (_, fields) = line.rsplit_once(')')?;
        let fields: Vec<_> = fields.split_whitespace().collect();
        let number = |at: usize| fields.get(at)?.parse::<u64>().ok();
        let state = fields.first()?.chars().next()?;
        Some(Self { state, used: number(11)? + number(12)?, started: number(19)? })
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn process_identity_includes_the_start_time() {
        let mut child = Command::new("sleep").arg("60").spawn().unwrap();
        let process = NameNodeProcess::with_pid(child.id().cast_signed()).unwrap();
        let other = NameNodeProcess { started: process.started + 1, ..process };
        assert!(process.is_running() && !process.is_stopped() && !other.is_running());
        assert!(other.signal(Signal::KILL).is_err());
        process.signal(Signal::STOP).unwrap();
        while !process.is_stopped() {
            std::thread::yield_now();
        }
        assert!(process.is_halted() && process.cpu_time().is_none());
        process.signal(Signal::KILL).unwrap();
        child.wait().unwrap();
        assert!(!process.is_running());
    }

    #[test]
    fn busy_process_accumulates_cpu_time() {
        let mut child = Command::new("sh").args(["-c", "while :; do :; done"]).spawn().unwrap();
        let process = NameNodeProcess::with_pid(child.id().cast_signed()).unwrap();
        let before = process.cpu_time().unwrap();
        while process.cpu_time().unwrap() == before {
            std::thread::yield_now();
        }
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!(process.cpu_time(), None);
    }

    #[test]
    fn pid_1_of_the_own_namespace_cannot_be_suspended() {
        let init = NameNodeProcess { pid: 1, started: 0 };
        assert!(init.check_suspendable().unwrap_err().contains("PID 1"));
        let this = NameNodeProcess::with_pid(std::process::id().cast_signed()).unwrap();
        assert_eq!(this.check_suspendable(), Ok(()));
    }

    #[test]
    fn an_open_in_progress_segment_is_seen_from_outside() {
        let folder = tempfile::tempdir().unwrap();
        for (name, is_open) in [("edits_inprogress_0000000000000000007", true), ("fsimage", false)]
        {
            let file = fs::File::create(folder.path().join(name)).unwrap();
            let mut child = Command::new("sleep").arg("60").stdout(file).spawn().unwrap();
            let process = NameNodeProcess::with_pid(child.id().cast_signed()).unwrap();
            assert_eq!(process.has_open_segment(), is_open, "{name}");
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }

    #[test]
    fn stat_is_parsed_despite_parentheses_in_the_process_name() {
        let stat = "7 (a) b (c) T 1 7 7 0 -1 4194304 5 0 0 0 1 2 0 0 20 0 1 0 9316 0 0";
        assert_eq!(Stat::read(stat), Some(Stat { state: 'T', used: 3, started: 9316 }));
        assert_eq!(Stat::read("7 (a"), None);
    }

    #[test]
    fn only_a_namenode_process_is_accepted() {
        let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address =
            HostPort { host: "127.0.0.1".to_owned(), port: server.local_addr().unwrap().port() };
        let why = NameNodeProcess::find_blocking(&address).unwrap_err();
        assert!(why.contains(&format!("is listening on {address}")), "{why}");
        drop(server);
        assert!(NameNodeProcess::find_blocking(&address).is_err());
    }
}
