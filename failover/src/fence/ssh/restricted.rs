//! Fencing through a login that allows only the two commands of Hadoop's `SshFenceByTcpPort`. The
//! documentation of [`fence`](crate::fence) lists the outcomes.

use std::io::ErrorKind;

use hadoop_ipc::net::{Destination, Race, connect_any};

use super::connection::{CommandResult, Connection};
use super::output::log_output;
use super::probe::{CONNECT_TIMEOUT, LOGIN_REMEDY, Probe, SBIN, owners_in_last_line};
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
    // A forced command may hide the PIDs. A second run then shows that no process is left.
    for _ in 0..2 {
        let killed = connection.run(&fuser).await;
        log_output(&fuser, &killed);
        if let Some(outcome) = judge_kill(&killed, port) {
            return outcome;
        }
        match killed {
            CommandResult::Exited { status: 0, .. } => {}
            CommandResult::Exited { status: 1, .. } => {
                return confirm_free(connection, probe).await;
            }
            other => {
                return Outcome::NotFenced(format!(
                    "fuser failed for port {port}: {}; {LOGIN_REMEDY}",
                    other.summary()
                ));
            }
        }
    }
    Outcome::NotFenced(format!(
        "the fencing command exited with status 0 but printed no PID, so it is unknown whether \
         port {port} is free; {LOGIN_REMEDY}"
    ))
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

/// Returns the outcome if `fuser` has exited with status 1.
async fn confirm_free(connection: &Connection, probe: &Probe) -> Outcome {
    let port = probe.port;
    match run_nc(connection, probe).await {
        CommandResult::Exited { status: 1, .. } => match ensure_refused(probe).await {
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
