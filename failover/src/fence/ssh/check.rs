use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::time::sleep;

use super::connection::{CommandResult, Connection};
use super::control_master::ControlDir;
use super::kill::owners;
use super::private_key::public_key;
use super::probe::{Listening, Probe, SBIN, owners_in_last_line};
use super::restricted;
use crate::fence::CheckResult;

/// How long a port without a visible owner gets to be closed.
const EXIT_DELAY: Duration = Duration::from_secs(2);

const CHECK_AGAIN: &str = "check again while the NameNode is running";

const RESTRICTED_LOGIN_REMEDY: &str = "make sure that the forced command allows the fuser and nc \
    commands of Hadoop's sshfence, and passes on their exit status; only a failover can \
    test that";

/// The subject of the only doubtful result that leaves nothing unchecked.
pub(crate) const OPTIONAL_TOOL: &str = "fuser";

/// The subject of the result which says that only the login was tested.
pub(crate) const SKIPPED_COMMANDS: &str = "commands";

/// The dry run of `sshfence`. It sends no command that kills a process.
#[derive(Debug)]
pub(super) struct Check {
    method: String,
    pub(super) rows: Vec<CheckResult>,
}

impl Check {
    pub(super) fn new(method: &str) -> Self {
        Self { method: method.to_owned(), rows: Vec::new() }
    }

    pub(super) async fn keys(&mut self, files: &[PathBuf]) {
        if files.is_empty() {
            let remedy = "set dfs.ha.fencing.ssh.private-key-files to a key without a passphrase";
            self.bad("keys", "no key file is configured", remedy);
        }
        for file in files {
            let subject = format!("key {}", file.display());
            match public_key(file).await {
                Ok(Some(public)) => {
                    self.good(&subject, public.split(' ').next().unwrap_or_default());
                }
                Ok(None) => {
                    let remedy = "check the load on this host, and test again";
                    self.doubtful(
                        &subject,
                        "ssh-keygen timed out, so the key was not checked",
                        remedy,
                    );
                }
                Err(why) => {
                    let file = file.display();
                    self.bad(
                        &subject,
                        &why,
                        &format!("fix the key file {file}, or configure another key"),
                    );
                }
            }
        }
    }

    /// Checks that ssh's control socket can be created in `dir`, and returns whether it can.
    pub(super) fn run_dir(&mut self, dir: &Path) -> bool {
        let made = ControlDir::make(dir);
        match &made {
            Ok(_) => self.good("run directory", dir.display().to_string()),
            Err(why) => self.bad("run directory", why, "correct dfs.ha.zkfc.rs.run-dir"),
        }
        made.is_ok()
    }

    /// Reports a forced command. The check does not run it, because it might kill the NameNode.
    pub(super) fn forced_command(&mut self) {
        let found =
            "the key has a forced command (command=) in authorized_keys; the command was not run";
        self.doubtful("target", found, RESTRICTED_LOGIN_REMEDY);
    }

    pub(super) fn skip_commands(&mut self) {
        let found = "only the SSH login was tested, not the tools or the permission to kill";
        let remedy = "if sshd has no ForceCommand that kills the NameNode, run `zkfc-rs \
                      check-fence --yes`";
        self.doubtful(SKIPPED_COMMANDS, found, remedy);
    }

    pub(super) fn unwritable_log(&mut self, run_dir: &Path) {
        let found = "no command was run, because ssh could not write the log that shows whether \
                     the key has a forced command";
        let remedy = format!("free some space in {}, or raise `ulimit -f`", run_dir.display());
        self.doubtful("target", found, &remedy);
    }

    /// Real fencing has the same deadline, so it would fail too.
    pub(super) fn hangs(&mut self, limit: Duration) {
        let found = format!("the remote commands did not finish within {} ms", limit.as_millis());
        self.bad("target", &found, "check the load and the login scripts on the target");
    }

    /// Checks that the target has the required tools, and that the login user may kill the process
    /// that owns the port.
    pub(super) async fn target(&mut self, connection: &Connection, probe: &Probe, user: &str) {
        let listening = probe.check_port(connection).await;
        match &listening {
            Listening::Yes(by) | Listening::No(by) => {
                self.good(
                    "port probe",
                    format!(
                        "{by} is available on the target and can check \
                     the port"
                    ),
                );
            }
            Listening::Unknown(failure) => {
                if !failure.has_shell && may_allow_hadoops_commands(connection, probe).await {
                    let found = "the login rejects the commands of this test, so sshfence will \
                                 use Hadoop's fuser and nc commands; fuser was not tested";
                    return self.doubtful("target", found, RESTRICTED_LOGIN_REMEDY);
                }
                self.bad("port probe", &failure.why, failure.remedy());
                if !failure.has_shell {
                    return;
                }
            }
        }
        let seen = self.fuser(connection, probe.port).await;
        // A process that is exiting loses its file descriptors before its socket is closed.
        let listening = match (&seen, listening) {
            (None, Listening::Yes(_)) => {
                sleep(EXIT_DELAY).await;
                probe.check_port(connection).await
            }
            (_, listening) => listening,
        };
        self.permission(connection, probe.port, user, &listening, seen).await;
    }

    /// Checks for `fuser`, and uses it to find the owner of the port.
    async fn fuser(&mut self, connection: &Connection, port: u16) -> Option<BTreeSet<u32>> {
        let remote = connection.run(&format!("{SBIN} fuser -n tcp {port}")).await;
        match remote {
            CommandResult::Exited { status: status @ (0 | 1), ref stdout, .. } => {
                self.good(OPTIONAL_TOOL, "installed");
                owners_in_last_line(stdout).filter(|_| status == 0)
            }
            other => {
                let remedy = "install psmisc on the target";
                let found = format!("{}; ss -ltnp or lsof will be used instead", other.summary());
                self.doubtful(OPTIONAL_TOOL, &found, remedy);
                owners(connection, port).await.map(|(owners, _)| owners)
            }
        }
    }

    async fn permission(
        &mut self,
        connection: &Connection,
        port: u16,
        user: &str,
        listening: &Listening,
        seen: Option<BTreeSet<u32>>,
    ) {
        let remedy = "use sshfence(USER) to log in as root or as the user that runs the NameNode";
        match (seen, listening) {
            (Some(pids), _) => {
                let list: Vec<String> = pids.iter().map(u32::to_string).collect();
                let list = list.join(" ");
                match connection.run(&format!("kill -0 {list}")).await {
                    CommandResult::Exited { status: 0, .. } => {
                        self.good(
                            "permission",
                            format!(
                                "{user} is allowed to kill the process on port {port} (PID {list})"
                            ),
                        );
                    }
                    other if other.summary().contains("No such process") => {
                        let found = format!("the process on port {port} has just exited");
                        self.doubtful("permission", &found, CHECK_AGAIN);
                    }
                    other => {
                        let found = format!("kill -0 {list}: {}", other.summary());
                        self.bad("permission", &found, remedy);
                    }
                }
            }
            (None, Listening::Yes(by)) => {
                let found = format!(
                    "{by} shows that port {port} is in use, but {user} cannot see the process"
                );
                self.bad("permission", &found, remedy);
            }
            (None, _) => {
                let found = format!("no process appears to be listening on port {port}");
                self.doubtful("permission", &found, CHECK_AGAIN);
            }
        }
    }

    pub(super) fn good(&mut self, subject: &str, found: impl Into<String>) {
        self.rows.push(CheckResult::good(&self.method, subject, found));
    }

    fn doubtful(&mut self, subject: &str, found: &str, remedy: &str) {
        self.rows.push(CheckResult::doubtful(&self.method, subject, found, remedy));
    }

    pub(super) fn bad(&mut self, subject: &str, found: &str, remedy: &str) {
        self.rows.push(CheckResult::bad(&self.method, subject, found, remedy));
    }
}

/// Whether the result of Hadoop's `nc` command could be the true state of the port.
async fn may_allow_hadoops_commands(connection: &Connection, probe: &Probe) -> bool {
    match restricted::run_nc(connection, probe).await {
        CommandResult::Exited { status: 0, .. } => true,
        CommandResult::Exited { status: 1, .. } => restricted::ensure_refused(probe).await.is_ok(),
        _ => false,
    }
}
