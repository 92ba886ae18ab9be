use std::ffi::OsString;
use std::fs::{self, File, Permissions};
use std::io::ErrorKind::ConnectionRefused;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use openssh::Session;
use rustix::process::{Signal, geteuid};
use tempfile::TempDir;
use tokio::net::UnixStream;
use tokio::process::Command;
use tokio::time::{sleep, timeout};

use super::place::{KnownAs, SshTarget};
use super::private_key::{SPARE_DIRECTORIES, UsableKey};
use crate::fence::process::ProcessGroup;
use crate::settings::SshOptions;
use crate::settings::fence_options::{DEFAULT_RUN_DIR, RUN_DIR, is_unknown_host};

/// The exit status of a shell that cannot find a command.
pub(super) const NO_SUCH_COMMAND: i32 = 127;

/// The interval at which the control socket is polled while ssh connects.
const POLL_INTERVAL: Duration = Duration::from_millis(3);

/// The settings that the ssh of CentOS 7.0 to 7.3 (OpenSSH 6.4 and 6.6) does not know, preceded by
/// the setting that makes such an ssh skip them.
const OPTIONAL_SETTINGS: [&str; 3] =
    ["IgnoreUnknown=IdentityAgent,UpdateHostKeys", "IdentityAgent=none", "UpdateHostKeys=no"];

/// The maximum number of lines of ssh's output that an error message quotes.
const MAX_QUOTED_LINES: usize = 20;

/// The debug message that ssh logs before it serves the control socket.
const LOGGED_IN_MESSAGE: &str = "Entering interactive session";

/// How long to wait for ssh to exit after SIGTERM.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The keep-alive interval.
const ALIVE_INTERVAL: Duration = Duration::from_secs(5);

/// The minimum time for which ssh waits for a silent sshd. If the connect timeout is longer, ssh
/// waits that long. Hadoop sends no keep-alives, and waits forever for a host that dies after the
/// login.
pub(super) const MIN_SILENCE_TIMEOUT: Duration = Duration::from_secs(15);

/// A wrapper script that runs a command until standard input closes, which happens when this
/// process is killed. Without the wrapper, the ssh process would be orphaned. `kill 0` kills the
/// process group. SIGXFSZ is ignored, so that ssh survives if `ulimit -f` limits its log.
/// Hardened hosts export `TMOUT`, which bash would use as the timeout of `read`.
const UNTIL_ORPHANED: &str = "unset TMOUT; trap '' XFSZ; exec 3<&0; \
    { read -r _; kill -KILL 0; } <&3 & exec \"$@\" 3<&- </dev/null";

/// The ssh process that owns the connection; sessions use its control socket.
///
/// ssh stays in the foreground, as a child in its own process group. The `openssh` crate would
/// start it in the background, where a cancelled login would leave it running indefinitely.
/// Starting ssh directly also allows several keys.
#[derive(Debug)]
pub(super) struct ControlMaster {
    // The drop order matters: first the process, then the directory of its socket.
    group: ProcessGroup,
    dir: ControlDir,
}

impl ControlMaster {
    /// Starts ssh and waits, without a timeout, until it is logged in.
    pub(super) async fn login(
        place: &SshTarget<'_>,
        user: Option<&str>,
        options: &SshOptions,
        remarks: Remarks,
    ) -> Result<(Self, Session), String> {
        let mut mode = Mode {
            accepts_new: false,
            known_as: KnownAs::HostAndPort,
            remarks,
            has_optional_settings: true,
        };
        let start = async |mode| Self::start(place, user, options, mode).await;
        let mut result = start(mode).await;
        // An `IgnoreUnknown` on the command line overrides the one in a configuration file.
        if result.as_ref().is_err_and(|message| message.contains("Bad configuration option")) {
            mode.has_optional_settings = false;
            result = start(mode).await;
        }
        let message = match result {
            Err(message) if is_unknown_host(&message) => message,
            done => return done,
        };
        if place.has_second_name()
            && let Ok(done) = start(Mode { known_as: KnownAs::Host, ..mode }).await
        {
            return Ok(done);
        }
        match options.known_hosts.accepts_after(&message) {
            true => start(Mode { accepts_new: true, ..mode }).await,
            false => Err(message),
        }
    }

    /// Whether sshd runs a forced command for every login with this key. The result is valid only
    /// after a login with [`Remarks::Kept`], once sshd has responded to a request. A `ForceCommand`
    /// in sshd's own configuration is not detected. Returns `None` if ssh could not write its log.
    pub(super) fn has_forced_command(&self) -> Option<bool> {
        let log = read_text(&self.dir.log());
        forced_command_in(&log).or_else(|| log.contains(LOGGED_IN_MESSAGE).then_some(false))
    }

    async fn start(
        place: &SshTarget<'_>,
        user: Option<&str>,
        options: &SshOptions,
        mode: Mode,
    ) -> Result<(Self, Session), String> {
        let dir = ControlDir::make(&options.run_dir)?;
        let mut command = Command::new("sh");
        command.args(["-c", UNTIL_ORPHANED, "sh", "ssh"]);
        let keys: Vec<_> =
            options.key_files.iter().map(|key| UsableKey::new(key, dir.0.path())).collect();
        for key in &keys {
            command.arg("-i").arg(key.path());
        }
        command.args(arguments(place, user, options, &dir, mode));
        command.env_remove("SSH_AUTH_SOCK").env_remove("DISPLAY");
        // A long login banner would fill a pipe, and block ssh.
        let stderr = File::create(dir.stderr()).map_or_else(|_| Stdio::null(), Stdio::from);
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(stderr);
        let group = ProcessGroup::spawn(&mut command)
            .map_err(|error| format!("cannot start ssh: {error}"))?;
        let mut master = Self { group, dir };
        let session = master.await_session().await?;
        Ok((master, session))
    }

    async fn await_session(&mut self) -> Result<Session, String> {
        let socket = self.dir.socket();
        loop {
            let ended = self.group.child().try_wait();
            if socket.exists() {
                let session = Session::resume_mux(socket.clone().into_boxed_path(), None);
                if session.check().await.is_ok() {
                    return Ok(session);
                }
            }
            match ended {
                Ok(None) => sleep(POLL_INTERVAL).await,
                Ok(Some(status)) if status.code() == Some(NO_SUCH_COMMAND) => {
                    return Err(format!(
                        "cannot start ssh: {}; install openssh-clients (RHEL) or openssh-client \
                         (Debian)",
                        self.explanation("command not found")
                    ));
                }
                // After a signal, ssh's last output may be only the login banner.
                Ok(Some(status)) if status.code().is_none() => {
                    return Err(format!("ssh exited: {status}"));
                }
                Ok(Some(status)) => return Err(self.explanation(&format!("ssh exited: {status}"))),
                Err(error) => return Err(format!("cannot wait for the ssh process: {error}")),
            }
        }
    }

    /// Returns ssh's messages in one line, or `otherwise` if there are none. ssh reports errors on
    /// standard error until it has opened its log. Later, it prints the login banner there.
    pub(super) fn explanation(&self, otherwise: &str) -> String {
        let files = [self.dir.log(), self.dir.stderr()];
        let messages = files.iter().find_map(|file| messages_in(&read_text(file)));
        messages.unwrap_or_else(|| otherwise.to_owned())
    }

    /// Whether ssh is still running.
    pub(super) fn is_running(&mut self) -> bool {
        matches!(self.group.child().try_wait(), Ok(None))
    }

    /// Terminates ssh, which closes the connection.
    pub(super) async fn close(mut self) {
        self.group.signal(Signal::TERM);
        // If ssh does not exit, dropping the process group kills it.
        let _ = timeout(CLOSE_TIMEOUT, self.group.wait()).await;
    }
}

/// Reads a file in any encoding. An unreadable file counts as empty.
fn read_text(file: &Path) -> String {
    String::from_utf8_lossy(&fs::read(file).unwrap_or_default()).into_owned()
}

/// Joins the last lines of ssh's output, without debug messages and decoration.
fn messages_in(output: &str) -> Option<String> {
    let is_message = |line: &&str| {
        let notes = ["@", "debug1: ", "Warning: Permanently added "];
        !line.is_empty() && !notes.iter().any(|note| line.starts_with(note))
    };
    let lines: Vec<&str> = output.lines().map(str::trim).filter(is_message).collect();
    lines.rchunks(MAX_QUOTED_LINES).next().map(|last| last.join(" / "))
}

/// The options that differ between attempts to start ssh.
#[derive(Clone, Copy, Debug)]
struct Mode {
    /// Whether to accept a host key that was not known before.
    accepts_new: bool,
    known_as: KnownAs,
    remarks: Remarks,
    /// Whether ssh gets the [`OPTIONAL_SETTINGS`].
    has_optional_settings: bool,
}

/// Whether ssh logs the debug messages that sshd sends about the key ("remarks").
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Remarks {
    /// ssh writes sshd's debug messages to its log, along with its own.
    Kept,
    Ignored,
}

/// Returns whether sshd's debug messages mention a forced command, or `None` if there are none.
/// Since OpenSSH 7.7, sshd lists all options of the key. An older sshd sends `Forced command`
/// instead, and sends nothing for a key without options.
fn forced_command_in(log: &str) -> Option<bool> {
    let remarks =
        log.lines().filter_map(|line| line.split_once("Remote: ").map(|(_, message)| message));
    let is_forced = |message: &str| {
        let options = message.split_once("key options:").map(|(_, options)| options);
        message.contains("Forced command")
            || options.is_some_and(|options| options.split(' ').any(|option| option == "command"))
    };
    remarks.map(is_forced).reduce(|one, other| one || other)
}

fn arguments(
    place: &SshTarget<'_>,
    user: Option<&str>,
    options: &SshOptions,
    dir: &ControlDir,
    mode: Mode,
) -> Vec<OsString> {
    let config = options.client_config.as_deref().unwrap_or(Path::new("/dev/null"));
    let mut arguments: Vec<OsString> = vec!["-F".into(), config.into()];
    arguments.extend(["-M".into(), "-N".into(), "-S".into(), dir.socket().into()]);
    arguments.extend(["-E".into(), dir.log().into()]);
    for setting in place.settings(mode.known_as).into_iter().chain(settings(options, mode)) {
        arguments.extend(["-o".into(), setting.into()]);
    }
    arguments.extend(["-p".into(), place.port.to_string().into()]);
    if let Some(user) = user {
        arguments.extend(["-l".into(), user.into()]);
    }
    arguments.extend(["--".into(), place.host.into()]);
    arguments
}

fn settings(options: &SshOptions, mode: Mode) -> Vec<String> {
    // ssh takes whole seconds, and 0 would disable the timeout.
    let seconds = options.connect_timeout.as_millis().div_ceil(1000).max(1);
    let fixed = [
        "BatchMode=yes",
        "ControlPersist=no",
        "ClearAllForwardings=yes",
        "ForwardAgent=no",
        "ForwardX11=no",
        "IdentitiesOnly=yes",
        match mode.remarks {
            Remarks::Kept => "LogLevel=DEBUG1",
            // ssh reports a timeout during the login only at this level or a more verbose one.
            Remarks::Ignored => "LogLevel=INFO",
        },
        "PreferredAuthentications=publickey",
        "PermitLocalCommand=no",
    ];
    let mut settings: Vec<String> = fixed.iter().map(|setting| setting.to_string()).collect();
    if mode.has_optional_settings {
        settings.extend(OPTIONAL_SETTINGS.map(str::to_owned));
    }
    settings.push(format!("ConnectTimeout={seconds}"));
    // The product of these two settings is also ssh's timeout for each read during the login.
    let silence_timeout = options.connect_timeout.max(MIN_SILENCE_TIMEOUT);
    let alive_count = silence_timeout.as_millis().div_ceil(ALIVE_INTERVAL.as_millis());
    settings.push(format!("ServerAliveInterval={}", ALIVE_INTERVAL.as_secs()));
    settings.push(format!("ServerAliveCountMax={alive_count}"));
    settings.extend(options.known_hosts.ssh_settings(mode.accepts_new));
    settings
}

/// The maximum length of a socket's path, in bytes: `sun_path`, less the suffix that ssh adds while
/// it creates the socket.
const MAX_SOCKET_BYTES: usize = 108 - 20;

/// The name of the socket in a [`ControlDir`].
const SOCKET: &str = "master";

/// The name prefix of each [`ControlDir`].
const PREFIX: &str = "zkfc-";

/// The private directory of one ssh process, with a path short enough for a socket. It is deleted
/// on drop.
#[derive(Debug)]
pub(in crate::fence) struct ControlDir(TempDir);

impl ControlDir {
    /// Creates the directory below `run_dir`. The error message includes the remedy.
    pub(in crate::fence) fn make(run_dir: &Path) -> Result<Self, String> {
        // Hadoop's `sshfence` needs no files, so a full or read-only /tmp must not prevent fencing.
        let is_default = run_dir == Path::new(DEFAULT_RUN_DIR);
        Self::make_in_first(run_dir, if is_default { &SPARE_DIRECTORIES } else { &[] })
    }

    fn make_in_first(run_dir: &Path, spares: &[&str]) -> Result<Self, String> {
        Self::make_in(run_dir).or_else(|error| {
            spares.iter().find_map(|spare| Self::make_in(Path::new(spare)).ok()).ok_or(error)
        })
    }

    fn make_in(run_dir: &Path) -> Result<Self, String> {
        let private = Permissions::from_mode(0o700);
        let made = tempfile::Builder::new().prefix(PREFIX).permissions(private).tempdir_in(run_dir);
        let made = Self(made.map_err(|error| {
            format!(
                "{RUN_DIR}: cannot create a directory for ssh's control socket in {}: {error}; \
                 create that directory and make it writable by this user, or choose a different \
                 directory",
                run_dir.display()
            )
        })?);
        let bytes = made.socket().as_os_str().len();
        if bytes > MAX_SOCKET_BYTES {
            return Err(format!(
                "{RUN_DIR}: {} is too long for ssh's control socket; choose a directory whose path \
                 is at most {} bytes long",
                run_dir.display(),
                MAX_SOCKET_BYTES + run_dir.as_os_str().len() - bytes
            ));
        }
        Ok(made)
    }

    /// Deletes the control directories left behind by the current user's killed processes. A
    /// directory counts as abandoned if its socket has no listener.
    pub(in crate::fence) async fn delete_abandoned(run_dir: &Path) {
        let Ok(entries) = fs::read_dir(run_dir) else { return };
        for entry in entries.flatten() {
            let is_own = entry.file_name().as_encoded_bytes().starts_with(PREFIX.as_bytes())
                && entry.metadata().is_ok_and(|found| found.uid() == geteuid().as_raw());
            if is_own
                && let Err(error) = UnixStream::connect(entry.path().join(SOCKET)).await
                && error.kind() == ConnectionRefused
            {
                // If this fails, the next startup tries again.
                let _ = fs::remove_dir_all(entry.path());
            }
        }
    }

    /// Returns the path of the control socket, through which sessions reach the logged-in ssh.
    pub(super) fn socket(&self) -> PathBuf {
        self.0.path().join(SOCKET)
    }

    /// Returns the path of ssh's log file.
    pub(super) fn log(&self) -> PathBuf {
        self.0.path().join("log")
    }

    fn stderr(&self) -> PathBuf {
        self.0.path().join("stderr")
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::UnixListener;

    use hadoop_ipc::net::Destination;

    use super::*;
    use crate::settings::KnownHosts;

    /// The flags and settings that OpenSSH 6.4 (CentOS 7.0) accepts, as do 6.6, 7.4, 8.0 (RHEL 8)
    /// and 8.7 (RHEL 9). A setting without a value takes a name, a path or a number. Before you
    /// add an entry, check `ssh.c` and `readconf.c` of these versions.
    const PORTABLE_ARGUMENTS: &str = "-F -M -N -S -E -o -p -l -- BatchMode=yes ControlPersist=no \
        ClearAllForwardings=yes ForwardAgent=no ForwardX11=no IdentitiesOnly=yes LogLevel=DEBUG1 \
        LogLevel=INFO PreferredAuthentications=publickey PermitLocalCommand=no \
        StrictHostKeyChecking=yes StrictHostKeyChecking=no ConnectTimeout ServerAliveInterval \
        ServerAliveCountMax UserKnownHostsFile GlobalKnownHostsFile HostName HostKeyAlias";

    fn assert_portable(arguments: &[OsString]) {
        let mut known: Vec<&str> = PORTABLE_ARGUMENTS.split(' ').collect();
        let mut words = arguments.iter().map(|word| word.to_str().unwrap());
        while let Some(word) = words.next() {
            assert!(!word.starts_with('-') || known.contains(&word), "unchecked flag {word}");
            if word != "-o" {
                continue;
            }
            let setting = words.next().unwrap();
            match setting.split_once('=').unwrap() {
                ("IgnoreUnknown", names) => known.extend(names.split(',')),
                (name, _) => assert!(
                    known.contains(&name) || known.contains(&setting),
                    "unchecked setting {setting}"
                ),
            }
        }
    }

    #[tokio::test]
    async fn the_oldest_supported_ssh_accepts_every_argument() {
        let dir = ControlDir(tempfile::tempdir().unwrap());
        let there = Destination::look_up("127.0.0.1", 2222).await.unwrap();
        let place = SshTarget::reach("nn01", &there, 2222, Duration::ZERO).await.unwrap();
        let strict = KnownHosts::Strict(Some("known_hosts".into()));
        for known_hosts in [KnownHosts::Accept, KnownHosts::AcceptNew(None), strict] {
            let options = SshOptions { known_hosts, ..SshOptions::default() };
            for (accepts_new, remarks) in [(false, Remarks::Kept), (true, Remarks::Ignored)] {
                let known_as = KnownAs::HostAndPort;
                let mode = Mode { accepts_new, known_as, remarks, has_optional_settings: true };
                assert_portable(&arguments(&place, Some("hdfs"), &options, &dir, mode));
            }
        }
    }

    /// On RHEL, `sh` is bash.
    #[tokio::test]
    async fn the_idle_timeout_of_shells_does_not_kill_ssh() {
        let mut command = Command::new("bash");
        command.args(["-c", UNTIL_ORPHANED, "sh", "sleep", "0.3"]).env("TMOUT", "0.01");
        let mut child = command.stdin(Stdio::piped()).process_group(0).spawn().unwrap();
        let _stdin = child.stdin.take();
        assert!(child.wait().await.unwrap().success());
    }

    #[test]
    fn forced_command_is_detected_for_old_and_new_servers() {
        let new = "debug1: Remote protocol version 2.0\ndebug1: Remote: /root/.ssh/authorized_keys:1: \
                   key options: agent-forwarding command port-forwarding pty user-rc\n";
        assert_eq!(forced_command_in(new), Some(true));
        assert_eq!(forced_command_in(&new.replace(" command", "")), Some(false));
        assert_eq!(forced_command_in("debug1: Remote: Forced command.\r\n"), Some(true));
        assert_eq!(forced_command_in("debug1: Remote protocol version 2.0\n"), None);
    }

    #[tokio::test]
    async fn an_incomplete_log_does_not_rule_out_a_forced_command() {
        let run_dir = tempfile::tempdir().unwrap();
        let group = ProcessGroup::spawn(&mut Command::new("true")).unwrap();
        let master = ControlMaster { group, dir: ControlDir::make(run_dir.path()).unwrap() };
        for (log, expected) in
            [("", None), ("debug1: Entering interactive session.\n", Some(false))]
        {
            fs::write(master.dir.log(), log).unwrap();
            assert_eq!(master.has_forced_command(), expected);
        }
    }

    #[tokio::test]
    async fn a_command_ends_with_the_process_that_started_it() {
        let mut command = Command::new("sh");
        command.args(["-c", UNTIL_ORPHANED, "sh", "sleep", "600"]);
        command.stdin(Stdio::piped()).process_group(0).kill_on_drop(true);
        let mut child = command.spawn().unwrap();
        assert!(child.try_wait().unwrap().is_none());
        // Close the pipe, as the kernel would if this process were killed.
        drop(child.stdin.take());
        let ended = timeout(Duration::from_secs(60), child.wait()).await.unwrap().unwrap();
        assert!(!ended.success());
    }

    #[tokio::test]
    async fn only_folders_that_nobody_uses_are_deleted() {
        let run_dir = tempfile::tempdir().unwrap();
        let [used, connecting, abandoned] =
            [(); 3].map(|()| ControlDir::make(run_dir.path()).unwrap());
        let _listens = UnixListener::bind(used.socket()).unwrap();
        drop(UnixListener::bind(abandoned.socket()).unwrap());
        ControlDir::delete_abandoned(run_dir.path()).await;
        let is_there = [&used, &connecting, &abandoned].map(|dir| dir.0.path().exists());
        assert_eq!(is_there, [true, true, false]);
    }

    #[test]
    fn a_spare_directory_replaces_an_unusable_run_directory() {
        let spare = tempfile::tempdir().unwrap();
        let spares = [spare.path().to_str().unwrap()];
        let made = ControlDir::make_in_first(Path::new("/no/such"), &spares).unwrap();
        assert!(made.socket().starts_with(spare.path()));
    }
}
