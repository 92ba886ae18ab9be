//! Fencing through a login that allows only the two commands of Hadoop's `SshFenceByTcpPort`. The
//! documentation of [`fence`](crate::fence) lists the outcomes.

use std::io::ErrorKind;
use std::time::Duration;

use hadoop_ipc::net::{Destination, Race, connect_any};
use tokio::time::{Instant, sleep};

use super::connection::{CommandResult, Connection};
use super::output::log_output;
use super::probe::{
    CHECK_INTERVAL, CONNECT_TIMEOUT, EXIT_TIMEOUT, LOGIN_REMEDY, Probe, SBIN, owners_in_last_line,
};
use crate::fence::Outcome;

/// Returns exactly Hadoop's command, because a forced command or a sudo rule may match on it.
pub(super) fn fuser_command(port: u16) -> String {
    format!("{SBIN} fuser -v -k -n tcp {port}")
}

/// Runs exactly Hadoop's test of the port, which kills nothing.
pub(super) async fn run_nc(connection: &Connection, probe: &Probe) -> CommandResult {
    connection.run(&format!("nc -z {} {}", probe.host(), probe.port)).await
}

/// Fences after the login has responded to the script of `sshfence` with `first`, without running it.
pub(super) async fn fence(connection: &Connection, probe: &Probe, first: CommandResult) -> Outcome {
    let port = probe.port;
    let fuser = fuser_command(port);
    // A forced command may run `fuser` whatever the request is. A second run would not show the PID
    // of the exiting process, whose port can stay open for seconds.
    if let Some(outcome) = judge_kill(&first, port) {
        log_output(&fuser, &first);
        return outcome;
    }
    let killed = connection.run(&fuser).await;
    log_output(&fuser, &killed);
    if let Some(outcome) = judge_kill(&killed, port) {
        return outcome;
    }
    match killed {
        CommandResult::Exited { status: 0, .. } => confirm_silent_kill(probe).await,
        CommandResult::Exited { status: 1, .. } => {
            // The first request may have killed the process without printing its PID.
            let may_be_exiting = matches!(first, CommandResult::Exited { status: 0, .. });
            let timeout = if may_be_exiting { EXIT_TIMEOUT } else { Duration::ZERO };
            confirm_free(connection, probe, timeout).await
        }
        other => Outcome::NotFenced(format!(
            "fuser failed for port {port}: {}; {LOGIN_REMEDY}",
            other.summary()
        )),
    }
}

/// Returns the outcome if the result shows that `fuser` has found a process. A forced command may
/// print anything, including a password, so nothing is quoted.
fn judge_kill(result: &CommandResult, port: u16) -> Option<Outcome> {
    let CommandResult::Exited { status: 0, stdout, stderr } = result else { return None };
    if stderr.contains("Could not kill") {
        return Some(Outcome::NotFenced(format!(
            "fuser has found the process on port {port}, but is not allowed to kill it; log in as \
             root or as the user that runs the NameNode"
        )));
    }
    owners_in_last_line(stdout)?;
    Some(Outcome::Fenced(format!(
        "fuser killed the process on port {port}; the login allows no further check"
    )))
}

/// Returns the outcome if `fuser` has exited with status 0, but has printed no PID.
async fn confirm_silent_kill(probe: &Probe) -> Outcome {
    const DONE: &str = "the fencing command exited with status 0";
    match await_refusal(probe, EXIT_TIMEOUT).await {
        Ok(()) => Outcome::Fenced(format!("{DONE}, and port {} refuses connections", probe.port)),
        Err(why) => Outcome::NotFenced(format!(
            "{DONE}, but {} s later {why}; {LOGIN_REMEDY}",
            EXIT_TIMEOUT.as_secs()
        )),
    }
}

/// Returns the outcome if `fuser` has exited with status 1. The port gets `timeout` to close.
async fn confirm_free(connection: &Connection, probe: &Probe, timeout: Duration) -> Outcome {
    let port = probe.port;
    match run_nc(connection, probe).await {
        CommandResult::Exited { status: 1, .. } => match await_refusal(probe, timeout).await {
            Ok(()) => Outcome::Fenced(format!(
                "fuser and nc exited with status 1, and port {port} refuses connections"
            )),
            Err(why) => Outcome::NotFenced(format!(
                "fuser and nc exited with status 1, but {why}; {LOGIN_REMEDY}"
            )),
        },
        CommandResult::Exited { status: 0, .. } => Outcome::NotFenced(format!(
            "nc shows that port {port} is in use, but fuser has found no process. Use \
             sshfence(USER) to log in as root or as the user that runs the NameNode"
        )),
        other => Outcome::NotFenced(format!(
            "fuser has found no process on port {port}, but nc failed: {}; install nc on the \
             target, and allow the login to run it",
            other.summary()
        )),
    }
}

/// Repeats [`ensure_refused`] until it succeeds, or until `timeout` has passed.
async fn await_refusal(probe: &Probe, timeout: Duration) -> Result<(), String> {
    let deadline = Instant::now() + timeout;
    loop {
        match ensure_refused(probe).await {
            Err(_) if Instant::now() < deadline => sleep(CHECK_INTERVAL).await,
            result => return result,
        }
    }
}

/// Checks that the NameNode's port refuses a connection from this host. A timeout at any address
/// proves nothing, but a host may have addresses to which this host has no route, such as IPv6.
pub(super) async fn ensure_refused(probe: &Probe) -> Result<(), String> {
    let port = probe.port;
    let there = Destination::look_up_current(probe.host(), port).await;
    let there = there.map_err(|error| error.to_string())?;
    let Race { winner, failures } = connect_any(there.addresses(), CONNECT_TIMEOUT).await;
    let has = |kind| failures.iter().any(|(_, error)| error.kind() == kind);
    if winner.is_some() {
        Err(format!("port {port} accepts connections from this host"))
    } else if has(ErrorKind::ConnectionRefused) && !has(ErrorKind::TimedOut) {
        Ok(())
    } else {
        Err(format!("port {port} neither accepts nor refuses a connection from this host"))
    }
}
