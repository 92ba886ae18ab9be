use std::sync::Arc;
use std::time::Duration;

use hadoop_ipc::net::Destination;
use openssh::{Child, Session, Stdio};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::time::{Instant, sleep, timeout};
use tracing::debug;

use super::control_master::{ControlMaster, MIN_SILENCE_TIMEOUT, NO_SUCH_COMMAND, Remarks};
use super::place::SshTarget;
use super::private_key::public_key;
use crate::fence::methods::SshLogin;
use crate::settings::SshOptions;

/// The maximum number of bytes that are read from a command's output.
const MAX_OUTPUT_BYTES: u64 = 1 << 20;

/// The number of connect timeouts that a login may take while sshd keeps responding. By default,
/// the total equals sshd's `LoginGraceTime`.
const CONNECT_TIMEOUTS_PER_LOGIN: u32 = 4;

/// How long a refused session is requested again. With `MaxSessions 1`, sshd refuses a session
/// until it has cleaned up after the previous one.
const SESSION_RETRY_TIMEOUT: Duration = Duration::from_secs(2);
const SESSION_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// An SSH connection to the target. Dropping it terminates the ssh process.
#[derive(Debug)]
pub(super) struct Connection {
    session: Arc<Session>,
    master: ControlMaster,
}

impl Connection {
    /// Connects and logs in within the [`login_timeout`].
    pub(super) async fn open(
        host: &str,
        login: &SshLogin,
        options: &SshOptions,
        remarks: Remarks,
    ) -> Result<Self, String> {
        if options.key_files.is_empty() {
            return Err("dfs.ha.fencing.ssh.private-key-files is empty; set it to a private key \
                        that has no passphrase and that the target accepts"
                .to_owned());
        }
        let limit = options.connect_timeout;
        // The timeout starts after the DNS lookup.
        let there = match options.client_config {
            Some(_) => None,
            None => {
                let found = Destination::look_up_current(host, login.port).await;
                Some(found.map_err(|error| error.to_string())?)
            }
        };
        let logging_in = async {
            let place = match &there {
                Some(there) => SshTarget::reach(host, there, login.port, limit).await?,
                None => SshTarget::found_by_ssh(host, login.port),
            };
            ControlMaster::login(&place, login.user.as_deref(), options, remarks).await
        };
        let total = login_timeout(options);
        match timeout(total, logging_in).await {
            Ok(Ok((master, session))) => {
                let connection = Self { session: Arc::new(session), master };
                // sshd sends its remarks after it has opened the PAM session, however long that
                // takes, and before it responds to any request.
                if remarks == Remarks::Kept && !connection.ping().await {
                    let messages = connection.master.explanation("ssh gave no reason");
                    return Err(format!("the connection failed after authentication: {messages}"));
                }
                Ok(connection)
            }
            Ok(Err(message)) => Err(message + &key_problems(options).await),
            Err(_) => Err(format!("the login timed out after {} ms", total.as_millis())),
        }
    }

    /// Like [`run`](Self::run), but the command does not run if the connection closes while the
    /// login shell is starting. sshd does not terminate such a shell, but closes its output, so
    /// `echo` fails. The output of the command follows an empty line.
    pub(super) async fn run_unless_cancelled(&self, line: &str) -> CommandResult {
        self.run(&format!("echo || exit; {line}")).await
    }

    /// Runs a command line in the user's login shell.
    pub(super) async fn run(&self, line: &str) -> CommandResult {
        match start_command(&self.session, line).await {
            Ok(mut child) => {
                let (stdout, stderr) = (child.stdout().take(), child.stderr().take());
                result_of(child, stdout, stderr).await
            }
            Err(error) => CommandResult::of_failure(&error),
        }
    }

    /// Waits until the target responds or the connection closes, and returns whether it responded.
    ///
    /// The request names a subsystem that does not exist, so sshd starts neither a slow login shell
    /// nor a forced command, which might kill the NameNode. Even a `ForceCommand` applies only to
    /// the subsystems in `sshd_config`.
    pub(super) async fn ping(&self) -> bool {
        let mut request = self.session.subsystem("zkfc-rs-ping");
        request.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        // A refusal is a response too.
        match request.spawn().await {
            Ok(channel) => {
                let _ = channel.wait().await;
                true
            }
            Err(error) => is_session_refused(&error),
        }
    }

    /// Whether ssh is still running. ssh exits if the target stops responding to keep-alive
    /// messages.
    pub(super) fn is_open(&mut self) -> bool {
        self.master.is_running()
    }

    /// Whether the target runs a forced command for every login with this key. The result is valid
    /// only after a login with [`Remarks::Kept`]. Returns `None` if ssh could not write its log.
    pub(super) fn has_forced_command(&self) -> Option<bool> {
        self.master.has_forced_command()
    }

    /// Closes the connection.
    pub(super) async fn close(self) {
        self.master.close().await;
    }
}

/// Starts a command line in a new session, with pipes for its output.
async fn start_command(
    session: &Arc<Session>,
    line: &str,
) -> Result<Child<Arc<Session>>, openssh::Error> {
    let mut first_refusal = None;
    loop {
        let mut command = Arc::clone(session).arc_raw_command(line);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let refusal = match command.spawn().await {
            Err(error) if is_session_refused(&error) => error,
            result => return result,
        };
        let refused_since = *first_refusal.get_or_insert_with(Instant::now);
        if refused_since.elapsed() > SESSION_RETRY_TIMEOUT {
            return Err(refusal);
        }
        sleep(SESSION_RETRY_INTERVAL).await;
    }
}

/// Whether sshd has refused to open a session, so that no command has run.
fn is_session_refused(error: &openssh::Error) -> bool {
    let openssh::Error::SshMux(cause) = error else { return false };
    cause.to_string().contains("Session open refused by peer")
}

/// Returns the timeout of a whole login. As in Hadoop, the connect timeout applies to each step,
/// provided that ssh enforces it. ssh enforces no short timeout on reads, and a client
/// configuration may make ssh connect repeatedly. In those cases, a longer total would delay the
/// next fencing method if the host is down.
fn login_timeout(options: &SshOptions) -> Duration {
    let limit = options.connect_timeout;
    let is_enforced_by_ssh = limit >= MIN_SILENCE_TIMEOUT && options.client_config.is_none();
    if is_enforced_by_ssh { limit.saturating_mul(CONNECT_TIMEOUTS_PER_LOGIN) } else { limit }
}

/// Returns the result of a command after reading both streams to EOF.
async fn result_of<S>(
    child: Child<S>,
    stdout: Option<impl AsyncRead + Unpin>,
    stderr: Option<impl AsyncRead + Unpin>,
) -> CommandResult {
    let (stdout, stderr) = tokio::join!(text_of(stdout), text_of(stderr));
    match child.wait().await.map(|status| status.code()) {
        Ok(Some(NO_SUCH_COMMAND)) => CommandResult::NoSuchCommand,
        Ok(Some(status)) => {
            debug!(status, stderr, "a remote command has exited");
            CommandResult::Exited { status, stdout, stderr }
        }
        Ok(None) => CommandResult::Lost("the command was terminated by a signal".to_owned()),
        Err(error) => CommandResult::of_failure(&error),
    }
}

/// Reads a stream to EOF, or until `MAX_OUTPUT_BYTES` have been read.
async fn text_of(stream: Option<impl AsyncRead + Unpin>) -> String {
    let mut bytes = Vec::new();
    if let Some(stream) = stream {
        // Ignore a read error: partial output is still useful, and a lost connection is reported
        // with the command's result.
        let _ = stream.take(MAX_OUTPUT_BYTES).read_to_end(&mut bytes).await;
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Describes any problems with the key files, to be appended to ssh's error. ssh itself reports few
/// or no details about an unusable key.
async fn key_problems(options: &SshOptions) -> String {
    let mut text = String::new();
    for key in &options.key_files {
        if let Err(problem) = public_key(key).await {
            text.push_str(&format!("; key {}: {problem}", key.display()));
        }
    }
    text
}

/// The result of a command on the target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum CommandResult {
    /// The command exited.
    Exited {
        /// The exit status; never 127.
        status: i32,
        /// Standard output.
        stdout: String,
        /// Standard error.
        stderr: String,
    },
    /// The shell found no such program (status 127).
    NoSuchCommand,
    /// The result is unknown, because a signal terminated the command or the connection broke.
    Lost(String),
}

impl CommandResult {
    fn of_failure(error: &openssh::Error) -> Self {
        match error {
            openssh::Error::Remote(_) => Self::NoSuchCommand,
            openssh::Error::RemoteProcessTerminated => Self::Lost(
                "the command was terminated by a signal, or the connection was lost".to_owned(),
            ),
            error if is_session_refused(error) => Self::Lost(
                "sshd refused to open a session (see MaxSessions in sshd_config)".to_owned(),
            ),
            openssh::Error::SshMux(cause) => {
                Self::Lost(format!("the connection was lost: {cause}"))
            }
            error => Self::Lost(format!("the connection was lost: {error}")),
        }
    }

    /// Returns the standard output if the command exited with status 0.
    pub(super) fn success(self) -> Option<String> {
        match self {
            Self::Exited { status: 0, stdout, .. } => Some(stdout),
            _ => None,
        }
    }

    /// Returns a short description for reports. A forced command or a login script may print a
    /// password, so only well-known error messages are quoted.
    pub(super) fn summary(&self) -> String {
        const KNOWN_ERRORS: [&str; 9] = [
            "invalid option",
            "No such process",
            "Operation not permitted",
            "Permission denied",
            "No such file or directory",
            "No route to host",
            "Network is unreachable",
            "Cannot allocate memory",
            "timed out",
        ];
        match self {
            Self::Exited { status, stderr, .. } => {
                let last_line = stderr.lines().last().unwrap_or_default();
                match KNOWN_ERRORS.iter().find(|error| last_line.contains(*error)) {
                    Some(error) => format!("exit status {status} ({error})"),
                    None => format!("exit status {status}"),
                }
            }
            Self::NoSuchCommand => "command not found (exit status 127)".to_owned(),
            Self::Lost(why) => why.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_summary_quotes_only_well_known_errors() {
        let stderr = "power-off -P hunter2: Permission denied".to_owned();
        let result = CommandResult::Exited { status: 1, stdout: String::new(), stderr };
        assert_eq!(result.summary(), "exit status 1 (Permission denied)");
    }
}
