use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::{Child, ChildStderr, Command, ExitStatus, Output, Stdio};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

/// The longest time that startup or shutdown may take on a busy machine.
const WAIT_TIMEOUT: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(5);

/// A running journalnode process; killed when dropped.
pub struct Node {
    child: Child,
    log: Arc<Mutex<String>>,
    lines: Receiver<String>,
    pub rpc: SocketAddr,
    /// The address of the web pages: the TLS port, if it is the only one.
    pub http: SocketAddr,
    /// The port with TLS, if it is served.
    pub https: Option<SocketAddr>,
    /// The process that took over from the one that was started.
    successor: Option<Pid>,
}

/// The exit status and the log of a process.
#[derive(Debug)]
pub struct Ended {
    pub status: Option<i32>,
    pub log: String,
}

impl Node {
    /// Starts it and waits until it serves.
    pub fn start(mut command: Command) -> Self {
        let mut child = command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let log = Arc::<Mutex<String>>::default();
        let (line, lines) = channel();
        let stderr = child.stderr.take().unwrap();
        thread::spawn({
            let log = Arc::clone(&log);
            move || follow(stderr, &log, &line)
        });
        let nowhere = SocketAddr::from(([0, 0, 0, 0], 0));
        let mut node =
            Self { child, log, lines, rpc: nowhere, http: nowhere, https: None, successor: None };
        let serving = node.line_with("serving RPC on ");
        node.rpc = address_after("RPC on ", &serving).unwrap();
        node.https = address_after("HTTPS on ", &serving);
        node.http = address_after("HTTP on ", &serving).or(node.https).unwrap();
        node
    }

    /// Waits until the inspection service listens, and returns the path of its first socket.
    pub fn inspect_socket(&self) -> PathBuf {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        loop {
            if let Some((_, rest)) = self.log().split_once("inspection service listening on ") {
                return rest.lines().next().unwrap().into();
            }
            assert!(Instant::now() < deadline, "there is no socket:\n{}", self.log());
            thread::sleep(POLL);
        }
    }

    pub fn pid(&self) -> Pid {
        self.successor.unwrap_or_else(|| Pid::from_child(&self.child))
    }

    /// Hands over to a new process and waits until the old one is gone. Returns the log line.
    pub fn hand_over(&mut self) -> String {
        let (old, is_first) = (self.pid(), self.successor.is_none());
        self.signal(Signal::USR2);
        let output = self.handed_over();
        if is_first {
            assert_eq!(self.exited().unwrap().code(), Some(0));
        }
        self.await_end(old);
        output
    }

    /// Waits until a new process serves; the old one may still exist. Returns the log line.
    pub fn handed_over(&mut self) -> String {
        let output = self.line_with("handed over to process ");
        let (_, pid) = output.split_once("to process ").unwrap();
        let (pid, _) = pid.split_once(':').unwrap();
        self.successor = Pid::from_raw(pid.parse().unwrap());
        output
    }

    /// Sends a signal to the successor and waits for its end.
    pub fn stop_successor(&mut self, signal: Signal) {
        let successor = self.successor.take().unwrap();
        kill_process(successor, signal).unwrap();
        self.await_end(successor);
    }

    fn await_end(&self, pid: Pid) {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        while is_running(pid) {
            assert!(Instant::now() < deadline, "it does not end:\n{}", self.log());
            thread::sleep(POLL);
        }
    }

    /// The status of the process that was started, once it has ended.
    pub fn exited(&mut self) -> Option<ExitStatus> {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        while Instant::now() < deadline {
            if let Some(status) = self.child.try_wait().unwrap() {
                return Some(status);
            }
            thread::sleep(POLL);
        }
        None
    }

    pub fn log(&self) -> String {
        self.log.lock().unwrap().clone()
    }

    /// Returns the whole HTTP response for a path.
    pub fn get(&self, path: &str) -> Vec<u8> {
        let mut stream = TcpStream::connect(self.http).unwrap();
        write!(stream, "GET {path} HTTP/1.1\r\nHost: jn\r\nConnection: close\r\n\r\n").unwrap();
        let mut response = Vec::new();
        stream.read_to_end(&mut response).unwrap();
        response
    }

    pub fn is_running(&mut self) -> bool {
        self.child.try_wait().unwrap().is_none()
    }

    /// Waits for a log line that contains `text`, skipping earlier lines.
    pub fn line_with(&self, text: &str) -> String {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            match self.lines.recv_timeout(left) {
                Ok(line) if line.contains(text) => return line,
                Ok(_) => {}
                Err(_) => panic!("no line with {text:?} in the log:\n{}", self.log()),
            }
        }
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(self.pid(), signal).unwrap();
    }

    /// Sends a signal and waits for the process to exit.
    pub fn stop(mut self, signal: Signal) -> Ended {
        self.signal(signal);
        self.wait()
    }

    /// Waits for the process to exit.
    pub fn wait(&mut self) -> Ended {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        let status = loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                break status;
            }
            assert!(Instant::now() < deadline, "it does not end:\n{}", self.log());
            thread::sleep(POLL);
        };
        while self.lines.recv_timeout(WAIT_TIMEOUT).is_ok() {}
        ended(status, self.log())
    }

    /// Resident memory, in KiB.
    pub fn resident_kib(&self) -> u64 {
        let path = format!("/proc/{}/status", self.pid());
        let status = std::fs::read_to_string(path).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
        line.trim().trim_end_matches(" kB").parse().unwrap()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if let Some(successor) = self.successor {
            let _ = kill_process(successor, Signal::KILL);
        }
        if thread::panicking() {
            eprintln!("log of the journalnode:\n{}", self.log());
        }
    }
}

/// An orphan may stay a zombie for a moment where no init reaps it.
pub fn is_running(pid: Pid) -> bool {
    std::fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|stat| !stat.contains(") Z "))
}

/// Runs a command that is expected to exit by itself.
pub fn run_to_the_end(mut command: Command) -> Ended {
    let mut child =
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while child.try_wait().unwrap().is_none() && Instant::now() < deadline {
        thread::sleep(POLL);
    }
    // Kills the child if it is still running.
    let _ = child.kill();
    let Output { status, stdout, stderr } = child.wait_with_output().unwrap();
    let log = String::from_utf8_lossy(&[stdout, stderr].concat()).into_owned();
    ended(status, log)
}

#[track_caller]
pub fn assert_ended(ended: &Ended, status: i32, text: &str) {
    assert!(ended.status == Some(status) && ended.log.contains(text), "{ended:?}");
}

fn ended(status: ExitStatus, log: String) -> Ended {
    Ended { status: status.code(), log }
}

fn follow(stderr: ChildStderr, log: &Mutex<String>, lines: &Sender<String>) {
    for line in BufReader::new(stderr).lines() {
        let Ok(line) = line else { return };
        {
            let mut log = log.lock().unwrap();
            log.push_str(&line);
            log.push('\n');
        }
        let _ = lines.send(line);
    }
}

/// From `… serving RPC on 127.0.0.1:8485, HTTP on 127.0.0.1:8480, HTTPS on 127.0.0.1:8481`.
fn address_after(what: &str, line: &str) -> Option<SocketAddr> {
    let (_, rest) = line.split_once(what)?;
    Some(rest.split(',').next().unwrap().trim().parse().unwrap())
}
