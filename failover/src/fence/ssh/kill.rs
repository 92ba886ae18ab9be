use std::collections::BTreeSet;

use tokio::time::{Instant, sleep};
use tracing::info;

use super::connection::{CommandResult, Connection};
use super::exiting::{are_exiting, is_held_by_exiting_threads};
use super::output::log_output;
use super::probe::{
    CHECK_INTERVAL, EXIT_TIMEOUT, LIST, Listening, Probe, ProbeFailure, SBIN, owners_in_last_line,
    owners_in_list, owners_in_ss,
};
use super::restricted;
use crate::fence::Outcome;

/// How many times one remote command checks the port at most. The checks are 50 ms apart.
const REMOTE_CHECKS: u32 = 40;

/// The prefix of the lines that separate the output of several commands.
const MARK: &str = "zkfc-rs:";

/// The last line of the script's output.
const END: &str = "zkfc-rs: end";

/// Kills the process that listens on the port, and verifies that the port is free. The
/// documentation of [`fence`](crate::fence) lists the outcomes.
pub(super) struct Kill<'a> {
    pub(super) connection: &'a Connection,
    pub(super) probe: &'a Probe,
    /// The login user, for error messages.
    pub(super) user: &'a str,
}

impl Kill<'_> {
    pub(super) async fn run(self) -> Outcome {
        let port = self.probe.port;
        let fuser = restricted::fuser_command(port);
        let result = self.kill_and_check(&fuser).await;
        let Some((killed, seen)) = self.parse_script_output(&result) else {
            return restricted::fence(self.connection, self.probe, result).await;
        };
        log_output(&fuser, &killed);
        match killed {
            CommandResult::Exited { status: 0, stdout, .. } => {
                // A login script may print anything, including a password.
                let done = if owners_in_list(&stdout).is_some() {
                    format!("fuser killed PID {}", stdout.trim())
                } else if owners_in_last_line(&stdout).is_some() {
                    "fuser killed the process on the port".to_owned()
                } else {
                    "the fencing command exited with status 0".to_owned()
                };
                self.wait_until_port_is_free(&done, &stdout, seen).await
            }
            CommandResult::Exited { status: 1, stderr, .. } if stderr.contains("BusyBox") => {
                self.by_busybox(seen).await
            }
            CommandResult::Exited { status: 1, .. } => self.no_owner_found(seen).await,
            CommandResult::NoSuchCommand => self.without_fuser(seen).await,
            CommandResult::Exited { status, .. } => Outcome::NotFenced(format!(
                "fuser failed for port {port}: exit status {status}; see the controller's log for \
                 its output"
            )),
            other => {
                Outcome::NotFenced(format!("fuser failed for port {port}: {}", other.summary()))
            }
        }
    }

    /// Kills the process and polls the port in a single remote command, because each command costs
    /// two round trips and some login shells start slowly.
    async fn kill_and_check(&self, fuser: &str) -> CommandResult {
        let port = self.probe.port;
        // Print all output in one write. On a slow link, TCP delays each additional write by a
        // round trip.
        let script = format!(
            "pids=$({fuser}); killed=$?; looks=0; \
             while list=$({SBIN} {LIST}) || {{ list=; break; }}; do \
             case \"$killed $list\" in \"0 \"*:{port}\" \"*) ;; *) break ;; esac; \
             looks=$((looks + 1)); [ $looks -lt {REMOTE_CHECKS} ] || break; sleep 0.05; done; \
             printf \"%s{MARK} %s\\n%s\\n{END}\\n\" \"$pids\" \"$killed $SSH_CONNECTION\" \"$list\""
        );
        self.connection.run_unless_cancelled(&script).await
    }

    /// Returns the result of `fuser` and the state of the port. Returns `None` if the script's output
    /// has not arrived, for example because a forced command has replaced the script, or the
    /// connection was lost.
    fn parse_script_output(
        &self,
        result: &CommandResult,
    ) -> Option<(CommandResult, Option<Listening>)> {
        let CommandResult::Exited { stdout, stderr, .. } = result else { return None };
        let (killed, rest) = stdout.split_once(MARK)?;
        let (result, table) = rest.split_once('\n')?;
        let (status, sshd) = result.trim().split_once(' ')?;
        let killed = match status.parse().ok()? {
            127 => CommandResult::NoSuchCommand,
            status => {
                CommandResult::Exited { status, stdout: killed.to_owned(), stderr: stderr.clone() }
            }
        };
        let table = table.strip_suffix(&format!("{END}\n"))?;
        Some((killed, self.probe.judge_list(table, sshd)))
    }

    /// Returns `seen` if the state of the port is already known; otherwise probes the port.
    async fn check_port(&self, seen: Option<Listening>) -> Listening {
        match seen {
            Some(seen) => seen,
            None => self.probe.check_port(self.connection).await,
        }
    }

    /// Fences with BusyBox's `fuser`, which lacks the usual options and uses a different syntax for
    /// ports.
    async fn by_busybox(&self, seen: Option<Listening>) -> Outcome {
        let fuser = format!("{SBIN} fuser -k {}/tcp", self.probe.port);
        let killed = self.connection.run_unless_cancelled(&fuser).await;
        log_output(&fuser, &killed);
        match killed {
            CommandResult::Exited { status: 0, stdout, .. } => {
                let done = "BusyBox's fuser killed the process on the port";
                self.wait_until_port_is_free(done, &stdout, None).await
            }
            _ => self.no_owner_found(seen).await,
        }
    }

    /// Returns the outcome if `fuser` found no process: the port is free, or its owner is not
    /// visible.
    async fn no_owner_found(&self, seen: Option<Listening>) -> Outcome {
        let port = self.probe.port;
        match self.check_port(seen).await {
            Listening::No(by) => {
                Outcome::Fenced(format!("{by} shows that no process is listening on port {port}"))
            }
            Listening::Yes(by) => self.without_owner(format!(
                "{by} shows that port {port} is in use, but {} is not allowed to see or kill the \
                 listening process. Use sshfence(USER) to log in as root or as the user that runs \
                 the NameNode, or use shell(SCRIPT) with a script that runs sudo on the target",
                self.user
            )).await,
            Listening::Unknown(why) => Outcome::NotFenced(no_proof(port, &why)),
        }
    }

    async fn without_fuser(&self, seen: Option<Listening>) -> Outcome {
        let port = self.probe.port;
        match self.check_port(seen).await {
            Listening::No(by) => {
                return Outcome::Fenced(format!(
                    "{by} shows that no process is listening on port {port}"
                ));
            }
            Listening::Unknown(why) => return Outcome::NotFenced(no_proof(port, &why)),
            Listening::Yes(_) => {}
        }
        let Some((owners, by)) = owners(self.connection, port).await else {
            return self.without_owner(format!(
                "port {port} is in use, but fuser is not installed on the target, and {} cannot \
                 see the process with ss or lsof. Install psmisc on the target, and log in as root \
                 or as the user that runs the NameNode",
                self.user
            )).await;
        };
        let pids: Vec<String> = owners.iter().map(u32::to_string).collect();
        let pids = pids.join(" ");
        match self.connection.run_unless_cancelled(&format!("kill -KILL {pids}")).await {
            CommandResult::Exited { status: 0, .. } => {
                self.wait_until_port_is_free(
                    &format!(
                        "killed PID {pids}, which was listening on the port according to {by}"
                    ),
                    &pids,
                    None,
                )
                .await
            }
            other => Outcome::NotFenced(format!(
                "{by} shows that PID {pids} is listening on port {port}, but kill failed: {}",
                other.summary()
            )),
        }
    }

    /// Returns the outcome for a port whose owner is not visible. `why` explains a failure.
    async fn without_owner(&self, why: String) -> Outcome {
        let port = self.probe.port;
        match is_held_by_exiting_threads(self.connection, port).await {
            true => Outcome::Fenced(format!(
                "the process on port {port} is still exiting, but can no longer serve requests"
            )),
            false => Outcome::NotFenced(why),
        }
    }

    /// Checks the port until it is free. `pids` lists the killed processes.
    async fn wait_until_port_is_free(
        &self,
        done: &str,
        pids: &str,
        mut seen: Option<Listening>,
    ) -> Outcome {
        let port = self.probe.port;
        // The outcome is discarded if another login finishes first, or if fencing is aborted.
        info!("sshfence on {}, port {port}: {done}", self.probe.hosts.join("/"));
        let started = Instant::now();
        loop {
            match self.check_port(seen.take()).await {
                Listening::No(by) => {
                    return Outcome::Fenced(format!("{done}; {by} shows that port {port} is free"));
                }
                Listening::Unknown(why) => {
                    return Outcome::NotFenced(format!("{done}; {}", no_proof(port, &why)));
                }
                Listening::Yes(by) if started.elapsed() > EXIT_TIMEOUT => {
                    // A failure would run the next method, which may power off the host.
                    if are_exiting(self.connection, pids).await {
                        return Outcome::Fenced(format!(
                            "{done}; the process is still exiting, but can no longer serve requests"
                        ));
                    }
                    return Outcome::NotFenced(format!(
                        "{done}, but {} s later {by} shows that port {port} is still in use; check \
                         whether a supervisor is restarting the process",
                        EXIT_TIMEOUT.as_secs()
                    ));
                }
                Listening::Yes(_) => sleep(CHECK_INTERVAL).await,
            }
        }
    }
}

/// Returns the processes that listen on the port, and the tool that found them. Returns `None` if
/// the processes cannot be identified reliably.
pub(super) async fn owners(
    connection: &Connection,
    port: u16,
) -> Option<(BTreeSet<u32>, &'static str)> {
    let table = connection.run(&format!("{SBIN} ss -ltnp")).await.success();
    if let Some(owners) = table.and_then(|table| owners_in_ss(&table, port)) {
        return Some((owners, "ss"));
    }
    let list = format!("{SBIN} lsof -nP -t -iTCP:{port} -sTCP:LISTEN");
    let output = connection.run_unless_cancelled(&list).await.success()?;
    // The login shell may print a banner before the empty line.
    let pids = output.rsplit("\n\n").next()?;
    Some((owners_in_list(pids)?, "lsof"))
}

fn no_proof(port: u16, failure: &ProbeFailure) -> String {
    format!(
        "cannot determine whether port {port} is free, because every probe failed ({}); {}",
        failure.why,
        failure.remedy()
    )
}
