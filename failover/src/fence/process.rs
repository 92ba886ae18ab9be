use std::io;
use std::os::fd::AsFd;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use hadoop_conf::redact_command;
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, BufReader};
use tokio::process::{Child, Command};
use tracing::{info, warn};

/// A child process in its own process group. Dropping this value before the child has exited kills
/// the whole group, unless [`ProcessGroup::outlive_parent`] was called.
#[derive(Debug)]
pub(super) struct ProcessGroup {
    child: Child,
    /// The PID; `None` once the child is reaped, because the PID may then be reused.
    leader: Option<Pid>,
    /// A shell in the group that kills the group after its standard input closes.
    reaper: Option<Child>,
    outlives_parent: bool,
}

impl ProcessGroup {
    pub(super) fn spawn(command: &mut Command) -> io::Result<Self> {
        let child = command.process_group(0).spawn()?;
        let leader = child.id().and_then(|id| i32::try_from(id).ok()).and_then(Pid::from_raw);
        Ok(Self { child, leader, reaper: None, outlives_parent: false })
    }

    /// Ensures that the group is killed if this process crashes.
    pub(super) fn die_with_parent(&mut self) -> io::Result<()> {
        self.start_reaper(Duration::ZERO)
    }

    /// Lets the child run for up to `limit` after this process has exited.
    pub(super) fn outlive_parent(&mut self, limit: Duration) -> io::Result<()> {
        self.outlives_parent = true;
        self.start_reaper(limit)
    }

    fn start_reaper(&mut self, limit: Duration) -> io::Result<()> {
        const SCRIPT: &str = r#"
            read -r line; left=$1
            while [ "$left" -gt 0 ]; do kill -0 "$0" || exit; sleep 1; left=$((left - 1)); done
            kill -s KILL 0"#;
        let Some(leader) = self.leader.map(|pid| pid.as_raw_nonzero().get()) else { return Ok(()) };
        let seconds = i32::try_from(limit.as_secs()).unwrap_or(i32::MAX);
        let mut reaper = Command::new("sh");
        reaper.args(["-c", SCRIPT, &leader.to_string(), &seconds.to_string()]);
        // Hardened hosts export this variable, which bash would use as the timeout of `read`.
        reaper.env_remove("TMOUT");
        // The reaper keeps the child's pipes open. Otherwise the child would die of SIGPIPE when it
        // prints a line after this process has exited.
        reaper.stdout(duplicate(self.child.stdout.as_ref())?);
        reaper.stderr(duplicate(self.child.stderr.as_ref())?);
        self.reaper = Some(reaper.stdin(Stdio::piped()).process_group(leader).spawn()?);
        Ok(())
    }

    pub(super) fn child(&mut self) -> &mut Child {
        &mut self.child
    }

    pub(super) async fn wait(&mut self) -> io::Result<ExitStatus> {
        let status = self.child.wait().await?;
        self.leader = None;
        // A script may leave processes in the background on purpose.
        if let Some(reaper) = &mut self.reaper {
            let _ = reaper.start_kill();
        }
        Ok(status)
    }

    pub(super) fn signal(&self, signal: Signal) {
        if let Some(leader) = self.leader {
            // Ignore errors: the group may have exited in the meantime.
            let _ = kill_process_group(leader, signal);
        }
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        if !self.outlives_parent {
            self.signal(Signal::KILL);
            // The child may have left its group. An error means that the child has exited.
            let _ = self.child.start_kill();
        }
    }
}

fn duplicate(pipe: Option<&impl AsFd>) -> io::Result<Stdio> {
    pipe.map_or(Ok(Stdio::null()), |pipe| Ok(pipe.as_fd().try_clone_to_owned()?.into()))
}

/// The maximum length of a logged line, in bytes. Longer lines are split.
const MAX_LINE_BYTES: u64 = 8 << 10;

/// Logs the output of a fencing command line by line, like Hadoop's `StreamPumper`. The output may
/// contain a password, so it goes nowhere else.
#[derive(Debug)]
pub(super) struct OutputLog {
    prefix: String,
}

impl OutputLog {
    pub(super) fn new(command: &str) -> Self {
        Self { prefix: redact_command(command) }
    }

    /// Logs `stream` until EOF.
    pub(super) async fn pump(&self, stream: Option<impl AsyncRead + Unpin>, level: LogLevel) {
        let Some(stream) = stream else { return };
        let mut stream = BufReader::new(stream);
        loop {
            let mut line = Vec::new();
            let mut limited = (&mut stream).take(MAX_LINE_BYTES);
            match limited.read_until(b'\n', &mut line).await {
                Ok(0) | Err(_) => return,
                Ok(_) => self.line(&String::from_utf8_lossy(&line), level),
            }
        }
    }

    /// Logs one line.
    pub(super) fn line(&self, line: &str, level: LogLevel) {
        let line = line.trim_end_matches(['\r', '\n']);
        match level {
            LogLevel::Info => info!("{}: {line}", self.prefix),
            LogLevel::Warn => warn!("{}: {line}", self.prefix),
        }
    }
}

/// The log level for output of a fencing command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LogLevel {
    /// Standard output.
    Info,
    /// Standard error.
    Warn,
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::*;

    #[tokio::test]
    async fn a_group_dies_when_the_pipe_to_its_parent_closes() {
        let mut group = ProcessGroup::spawn(Command::new("sleep").arg("30")).unwrap();
        group.die_with_parent().unwrap();
        // Close the pipe, as the kernel would if this process were killed.
        drop(group.reaper.as_mut().unwrap().stdin.take());
        assert_eq!(group.wait().await.unwrap().signal(), Some(Signal::KILL.as_raw()));
    }

    #[tokio::test]
    async fn a_group_that_outlives_its_parent_can_print_and_is_killed_at_its_limit() {
        for (script, limit, code) in
            [("read -r go; echo; exit 7", 60, Some(7)), ("sleep 60", 1, None)]
        {
            let mut command = Command::new("sh");
            command.args(["-c", script]).stdin(Stdio::piped()).stdout(Stdio::piped());
            let mut group = ProcessGroup::spawn(&mut command).unwrap();
            group.outlive_parent(Duration::from_secs(limit)).unwrap();
            drop(group.reaper.as_mut().unwrap().stdin.take());
            drop(group.child.stdout.take());
            assert_eq!(group.wait().await.unwrap().code(), code, "{script}");
        }
    }
}
