//! Tests the lease watchdog as a process. A `sleep` process stands in for the NameNode.

use std::io::Write;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use rustix::io::ioctl_fionread;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;

use super::site;

const TIMEOUT: Duration = Duration::from_secs(30);

/// A process that is killed when it is dropped.
struct Running(Child);

impl Running {
    /// Returns a field of `/proc/PID/stat` by its number in proc(5).
    fn stat(&self, field: usize) -> String {
        let stat = fs::read_to_string(format!("/proc/{}/stat", self.0.id())).unwrap();
        stat.split(' ').nth(field - 1).unwrap().to_owned()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn wait_until(what: &str, is_done: impl Fn() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !is_done() {
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        thread::sleep(Duration::from_millis(10));
    }
}

fn site_with_self_fencing() -> tempfile::TempDir {
    let journal = ("dfs.namenode.shared.edits.dir", "qjournal://127.0.0.1:1/ns1");
    site(&[], &[journal, ("dfs.ha.zkfc.rs.self-fencing", "true")])
}

/// Sends a heartbeat with an expired lease, and waits until the watchdog has read it.
fn send_heartbeat(heartbeats: &mut io::PipeWriter, namenode: &Running) {
    let heartbeat = json!({
        "process": {"pid": namenode.0.id(), "started": namenode.stat(22).parse::<u64>().unwrap()},
        "journal_nodes": ["127.0.0.1:1"],
        "lease": {
            "renewed_at": Duration::ZERO,
            "own_epochs": [1],
            "is_superseded": false,
            "phase": "Serving",
            "suspensions": {"total": Duration::ZERO},
        },
    });
    writeln!(heartbeats, "{heartbeat}").unwrap();
    wait_until("the heartbeat is read", || ioctl_fionread(&*heartbeats).unwrap() == 0);
}

fn assert_expired_lease_is_enforced(log: Stdio, signals: &[Signal]) {
    let config = site_with_self_fencing();
    let namenode = Running(Command::new("sleep").arg("600").spawn().unwrap());
    let (input, mut heartbeats) = io::pipe().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_zkfc-rs"));
    command.arg0("hdfs-lease-watchdog").env_clear().env("HADOOP_CONF_DIR", config.path());
    let watchdog = Running(command.stdin(input).stderr(log).spawn().unwrap());
    send_heartbeat(&mut heartbeats, &namenode);
    for signal in signals {
        kill_process(Pid::from_child(&watchdog.0), *signal).unwrap();
    }
    drop(heartbeats);
    wait_until("the NameNode is suspended", || namenode.stat(3) == "T");
}

#[test]
fn the_watchdog_survives_stray_signals() {
    let signals = [Signal::QUIT, Signal::HUP, Signal::PIPE, Signal::XFSZ];
    assert_expired_lease_is_enforced(Stdio::null(), &signals);
}

#[test]
fn the_watchdog_does_not_wait_for_a_stalled_log() {
    let (mut log, _reader) = UnixStream::pair().unwrap();
    log.set_nonblocking(true).unwrap();
    while log.write(b"\n").is_ok() {}
    log.set_nonblocking(false).unwrap();
    assert_expired_lease_is_enforced(OwnedFd::from(log).into(), &[]);
}

/// A shell stands in for the controller, and ZooKeeper is unreachable.
#[test]
fn a_hung_controller_is_killed_unless_it_is_the_main_process_of_a_pod() {
    const CONTROLLER: &str = r#"export ZKFC_RS_WATCHDOG_PARENT=$$
        exec -a hdfs-lease-watchdog "$0" <&0 & wait"#;
    for pod in [None, Some(("KUBERNETES_SERVICE_HOST", "10.96.0.1"))] {
        let config = site_with_self_fencing();
        let log = config.path().join("log");
        let namenode = Running(Command::new("sleep").arg("600").spawn().unwrap());
        let (input, mut heartbeats) = io::pipe().unwrap();
        let mut command = Command::new("setsid");
        command.args(["bash", "-c", CONTROLLER, env!("CARGO_BIN_EXE_zkfc-rs")]);
        command
            .env_remove("KUBERNETES_SERVICE_HOST")
            .envs(pod)
            .env("HADOOP_CONF_DIR", config.path());
        command.stdin(input).stdout(Stdio::null()).stderr(fs::File::create(&log).unwrap());
        let controller = Running(command.spawn().unwrap());
        send_heartbeat(&mut heartbeats, &namenode);
        if pod.is_none() {
            wait_until("the NameNode is suspended", || namenode.stat(3) == "T");
            wait_until("the controller is dead", || controller.stat(3) == "Z");
        } else {
            let has_warned = || fs::read_to_string(&log).unwrap().contains("nothing enforces");
            wait_until("the watchdog warns", has_warned);
            assert_eq!([namenode.stat(3), controller.stat(3)], ["S", "S"]);
        }
    }
}
