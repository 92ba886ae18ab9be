use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use hadoop_ipc::net::Destination;
use openssh::{Child, ChildStdin, ChildStdout, Session, Stdio};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::time::{Instant, sleep, timeout};
use tracing::debug;

use super::SshOptions;
use super::control_master::{ControlMaster, MIN_SILENCE_TIMEOUT, NO_SUCH_COMMAND, Remarks};
use super::place::SshTarget;
use super::private_key::public_key;
use crate::fence::methods::SshLogin;

/// The maximum number of bytes that are read from a command's output.
const MAX_OUTPUT_BYTES: u64 = 1 << 20;

/// The timeout for starting the remote shell. It is long because startup files may wait for a lock
/// or for a network home directory. A failover does not wait for this shell.
const SHELL_START_TIMEOUT: Duration = Duration::from_secs(300);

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
    shell: Option<WaitingShell>,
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
                let found = Destination::look_up(host, login.port).await;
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
                let connection = Self { shell: None, session: Arc::new(session), master };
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

    /// Starts a remote shell in advance, so that the first script can run without delay.
    pub(super) async fn start_shell(&mut self) {
        let starting = timeout(SHELL_START_TIMEOUT, WaitingShell::start(&self.session));
        // A failure to start the shell is not fatal; the script just takes longer.
        self.shell = starting.await.ok().and_then(Result::ok);
    }

    /// Runs a script in the shell that was started in advance. If there is no such shell, or that
    /// shell has exited, the script runs in a new login shell.
    pub(super) async fn run_script(&mut self, script: &str) -> CommandResult {
        if let Some(mut shell) = self.shell.take()
            && let result @ CommandResult::Exited { .. } = shell.run(script, "exit").await
        {
            return result;
        }
        self.run_unless_cancelled(script).await
    }

    /// Returns the output of a script in the shell that was started in advance, if there is such a
    /// shell. The shell stays available, unless the script fails or is cancelled.
    pub(super) async fn query_waiting_shell(&mut self, script: &str) -> Option<String> {
        let mut shell = self.shell.take()?;
        let output = shell.run(script, "").await.success()?;
        self.shell = Some(shell);
        Some(output)
    }

    /// Like [`run`](Self::run), but the command does not run if the connection closes while the
    /// login shell is starting. sshd does not terminate such a shell, but closes its output, so
    /// `echo` fails. The output of the command follows an empty line.
    pub(super) async fn run_unless_cancelled(&self, line: &str) -> CommandResult {
        self.run(&format!("echo || exit; {line}")).await
    }

    /// Runs a command line in the user's login shell.
    pub(super) async fn run(&self, line: &str) -> CommandResult {
        match start_command(&self.session, line, Stdio::null).await {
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
    /// nor a forced command, which might kill the NameNode.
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
    stdin: fn() -> Stdio,
) -> Result<Child<Arc<Session>>, openssh::Error> {
    let mut first_refusal = None;
    loop {
        let mut command = Arc::clone(session).arc_raw_command(line);
        command.stdin(stdin()).stdout(Stdio::piped()).stderr(Stdio::piped());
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

async fn text_of(mut stream: Option<impl AsyncRead + Unpin>) -> String {
    let mut bytes = Vec::new();
    read_all(&mut stream, &mut bytes).await;
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Reads a stream to EOF, or until `MAX_OUTPUT_BYTES` have been read.
async fn read_all(stream: &mut Option<impl AsyncRead + Unpin>, into: &mut Vec<u8>) {
    if let Some(stream) = stream {
        // Ignore a read error: partial output is still useful, and a lost connection is reported
        // with the command's result.
        let _ = stream.take(MAX_OUTPUT_BYTES).read_to_end(into).await;
    }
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

/// The last line of every script's output.
pub(super) const END: &str = "zkfc-rs: end";

/// The marker that the remote shell prints once it has read its startup files. The host's uptime
/// precedes the marker.
const READY: &str = "zkfc-rs: ready";

/// The maximum time that a script may take to reach the remote shell. Without this limit, a script
/// that TCP delivers after a network outage could kill a NameNode that has since been restarted.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(5);

/// Reads the uptime in seconds into `$up`. Unlike the wall clock, the uptime cannot be set. Linux
/// only.
const READ_UPTIME: &str = "{ read -r up _ </proc/uptime; } 2>/dev/null";

/// A shell that is started on the target in advance. Some startup files take a quarter of a second,
/// which would otherwise be added to the HDFS outage.
#[derive(Debug)]
struct WaitingShell {
    child: Child<Arc<Session>>,
    stdin: ChildStdin,
    stdout: BufReader<ChildStdout>,
    clock: Option<RemoteClock>,
}

impl WaitingShell {
    /// Starts a shell and waits, without a timeout, until it is ready to read a script.
    pub(super) async fn start(session: &Arc<Session>) -> io::Result<Self> {
        let mut child =
            start_command(session, "exec sh", Stdio::piped).await.map_err(io::Error::other)?;
        let pipes = child.stdin().take().zip(child.stdout().take());
        let (mut stdin, stdout) = pipes.ok_or(io::ErrorKind::BrokenPipe)?;
        let greeting = format!("{READ_UPTIME}; echo \"$up {READY}\"\n");
        stdin.write_all(greeting.as_bytes()).await?;
        let mut stdout = BufReader::new(stdout);
        let mut line = Vec::new();
        // Startup files may print something first.
        while !line.ends_with(format!("{READY}\n").as_bytes()) {
            line.clear();
            if stdout.read_until(b'\n', &mut line).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        let clock = RemoteClock::of_greeting(&String::from_utf8_lossy(&line));
        Ok(Self { child, stdin, stdout, clock })
    }

    /// Runs a script and returns at its [`END`] line, because the exit status takes another round
    /// trip. The shell then runs the command `then`.
    pub(super) async fn run(&mut self, script: &str, then: &str) -> CommandResult {
        let Self { child, stdin, stdout, clock } = self;
        let guard = clock.map(|clock| clock.guard(DELIVERY_TIMEOUT)).unwrap_or_default();
        let lines = format!("{guard}{{ {script}\n}} </dev/null\n{then}\n");
        let sent = stdin.write_all(lines.as_bytes()).await;
        if let Err(error) = sent {
            return CommandResult::Lost(format!("the connection was lost: {error}"));
        }
        let mut output = stdout.take(MAX_OUTPUT_BYTES);
        let (mut message, mut errors) = (Vec::new(), Vec::new());
        let mut stderr = child.stderr().as_mut();
        let mut whole = pin!(async {
            while !message.ends_with(format!("{END}\n").as_bytes()) {
                if output.read_until(b'\n', &mut message).await? == 0 {
                    return Err(io::Error::from(io::ErrorKind::UnexpectedEof));
                }
            }
            Ok(())
        });
        let read = tokio::select! {
            biased;
            () = read_all(&mut stderr, &mut errors) => whole.as_mut().await,
            read = whole.as_mut() => read,
        };
        match read {
            Err(error) => CommandResult::Lost(format!("the connection was lost: {error}")),
            Ok(()) => CommandResult::Exited {
                status: 0,
                stdout: String::from_utf8_lossy(&message).into_owned(),
                stderr: String::from_utf8_lossy(&errors).into_owned(),
            },
        }
    }
}

/// A single reading of the target host's uptime.
#[derive(Clone, Copy, Debug)]
struct RemoteClock {
    uptime_s: f64,
    read: Instant,
}

impl RemoteClock {
    fn of_greeting(line: &str) -> Option<Self> {
        let uptime_s = line.trim_end().strip_suffix(READY)?.split_whitespace().last()?;
        Some(Self { uptime_s: uptime_s.parse().ok()?, read: Instant::now() })
    }

    /// Returns a line that makes the shell exit if the line arrives more than `limit` from now.
    fn guard(self, limit: Duration) -> String {
        let latest_s = self.uptime_s + (self.read.elapsed() + limit).as_secs_f64();
        format!("{READ_UPTIME}; [ \"${{up%.*}}\" -le {latest_s:.0} ] || exit\n")
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_summary_quotes_only_well_known_errors() {
        let stderr = "power-off -P hunter2: Permission denied".to_owned();
        let result = CommandResult::Exited { status: 1, stdout: String::new(), stderr };
        assert_eq!(result.summary(), "exit status 1 (Permission denied)");
    }

    fn output_of(script: &str) -> String {
        let output = Command::new("sh").args(["-c", script]).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    }

    #[test]
    fn a_script_that_arrives_late_is_not_run() {
        let greeting = output_of(&format!("echo Welcome; {READ_UPTIME}; echo \"$up {READY}\""));
        let clock = RemoteClock::of_greeting(greeting.lines().last().unwrap()).unwrap();
        let run =
            |clock: RemoteClock| output_of(&format!("{}echo kill", clock.guard(DELIVERY_TIMEOUT)));
        assert_eq!(run(clock), "kill\n");
        let late = DELIVERY_TIMEOUT.as_secs_f64() + 2.0;
        assert_eq!(run(RemoteClock { uptime_s: clock.uptime_s - late, ..clock }), "");
    }

    #[test]
    fn a_host_without_uptime_runs_every_script() {
        assert!(RemoteClock::of_greeting(&format!(" {READY}\n")).is_none());
    }
}
