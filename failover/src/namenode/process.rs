use std::{fs, io};

use hadoop_common::conf::HostPort;
use hadoop_common::host::ports::{Daemon, Kind, PortOwner};
use rustix::process::{Pid, Signal, kill_process, test_kill_process};

const NAMENODE: Daemon = Daemon {
    title: "NameNode",
    program: "",
    java_class: "org.apache.hadoop.hdfs.server.namenode.NameNode",
    java_name: "namenode",
};

/// The process of the local NameNode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NameNodeProcess {
    pid: Pid,
    /// Its start, in ticks after that of the machine: another process may get the same number.
    started: u64,
}

impl NameNodeProcess {
    /// Finds the NameNode that listens at its address. This reads many files of `/proc`, and
    /// resolves a name.
    pub(crate) fn find(address: &HostPort) -> Result<Self, String> {
        let listens = address.listen_address().map_err(|error| error.to_string())?;
        let process = match PortOwner::of(listens) {
            Some(PortOwner::Process(process)) if process.kind(NAMENODE) == Kind::Javas => process,
            Some(PortOwner::Process(other)) => {
                return Err(format!("{} listens at {address}", other.describe(NAMENODE)));
            }
            Some(PortOwner::User(user)) => {
                return Err(format!("its process belongs to {user}: run both as the same user"));
            }
            None => return Err("its process cannot be seen from here".to_owned()),
        };
        let number = i32::try_from(process.pid).ok().and_then(Pid::from_raw);
        let found =
            number.and_then(|pid| Some(Self { pid, started: Stat::of_process(pid)?.started }));
        let found = found.ok_or("it has ended")?;
        test_kill_process(found.pid).map_err(|error| format!("it cannot be stopped: {error}"))?;
        Ok(found)
    }

    pub(crate) fn is_running(&self) -> bool {
        self.stat().is_some()
    }

    /// Whether a signal has stopped it.
    pub(crate) fn is_stopped(&self) -> bool {
        self.stat().is_some_and(|stat| stat.state == 'T')
    }

    pub(crate) fn signal(&self, signal: Signal) -> io::Result<()> {
        if !self.is_running() {
            return Err(io::ErrorKind::NotFound.into());
        }
        Ok(kill_process(self.pid, signal)?)
    }

    /// Returns the processor time that it has used, in ticks; `None` if it has ended, or if a thread
    /// waits for a disk or for a debugger.
    pub(super) fn work(&self) -> Option<u64> {
        let threads = fs::read_dir(format!("/proc/{}/task", self.pid.as_raw_pid())).ok()?;
        for thread in threads {
            // One that has ended meanwhile has done something.
            let stat = Stat::read(&fs::read_to_string(thread.ok()?.path().join("stat")).ok()?)?;
            if matches!(stat.state, 'D' | 't') {
                return None;
            }
        }
        self.stat().map(|stat| stat.used)
    }

    fn stat(&self) -> Option<Stat> {
        Stat::of_process(self.pid).filter(|stat| stat.started == self.started && stat.state != 'Z')
    }
}

/// The fields of `/proc/PID/stat` that are needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Stat {
    state: char,
    /// Processor time, in ticks.
    used: u64,
    started: u64,
}

impl Stat {
    fn of_process(pid: Pid) -> Option<Self> {
        Self::read(&fs::read_to_string(format!("/proc/{}/stat", pid.as_raw_pid())).ok()?)
    }

    fn read(line: &str) -> Option<Self> {
        // The name of the program may contain anything.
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
    fn a_process_is_known_by_its_start_too() {
        let mut child = Command::new("sleep").arg("60").spawn().unwrap();
        let pid = Pid::from_child(&child);
        let process = NameNodeProcess { pid, started: Stat::of_process(pid).unwrap().started };
        let other = NameNodeProcess { started: process.started + 1, ..process };
        assert!(process.is_running() && !process.is_stopped() && !other.is_running());
        assert!(other.signal(Signal::KILL).is_err());
        process.signal(Signal::STOP).unwrap();
        while !process.is_stopped() {
            std::thread::yield_now();
        }
        assert!(process.work().is_some() && process.work() == process.work());
        process.signal(Signal::KILL).unwrap();
        child.wait().unwrap();
        assert!(!process.is_running());
    }

    #[test]
    fn one_that_computes_is_seen_to_work() {
        let mut child = Command::new("sh").args(["-c", "while :; do :; done"]).spawn().unwrap();
        let pid = Pid::from_child(&child);
        let process = NameNodeProcess { pid, started: Stat::of_process(pid).unwrap().started };
        // While it starts, it may wait for the disk.
        let work = || loop {
            assert!(process.is_running());
            if let Some(ticks) = process.work() {
                break ticks;
            }
        };
        let before = work();
        while work() == before {
            std::thread::yield_now();
        }
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!(process.work(), None);
    }

    #[test]
    fn a_name_with_brackets_hides_no_field() {
        let stat = "7 (a) b (c) T 1 7 7 0 -1 4194304 5 0 0 0 1 2 0 0 20 0 1 0 9316 0 0";
        assert_eq!(Stat::read(stat), Some(Stat { state: 'T', used: 3, started: 9316 }));
        assert_eq!(Stat::read("7 (a"), None);
    }

    #[test]
    fn only_a_namenode_is_guarded() {
        let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address =
            HostPort { host: "127.0.0.1".to_owned(), port: server.local_addr().unwrap().port() };
        let why = NameNodeProcess::find(&address).unwrap_err();
        assert!(why.contains(&format!("listens at {address}")), "{why}");
        drop(server);
        assert!(NameNodeProcess::find(&address).is_err());
    }
}
