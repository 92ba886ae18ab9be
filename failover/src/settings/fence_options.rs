use std::path::PathBuf;
use std::time::Duration;

use hadoop_conf::{ConfError, Configuration, Fallbacks, TimeUnit};
use thiserror::Error;

use super::{local_namenode, namenodes, non_empty};

/// The options of the fencing methods.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FenceOptions {
    /// The options of `sshfence`.
    pub ssh: SshOptions,
    /// The options of `shell(…)`.
    pub shell: ShellOptions,
}

/// Hadoop's configuration key for the comma-separated list of private key files.
const KEY_FILES: &str = "dfs.ha.fencing.ssh.private-key-files";

/// Hadoop's configuration key for the SSH connection and login timeout, in milliseconds.
const CONNECT_TIMEOUT: &str = "dfs.ha.fencing.ssh.connect-timeout";

/// The key for the total timeout of the commands that run on the target after the login.
const COMMAND_TIMEOUT: &str = "dfs.ha.zkfc.rs.fencing.ssh.command-timeout";

/// The key for host key verification: `accept`, `accept-new` or `strict`.
const KNOWN_HOSTS: &str = "dfs.ha.zkfc.rs.fencing.ssh.known-hosts";

/// The key for the `known_hosts` file of `accept-new` and `strict`. By default ssh uses its own
/// files.
const KNOWN_HOSTS_FILE: &str = "dfs.ha.zkfc.rs.fencing.ssh.known-hosts-file";

/// The key for an ssh configuration file (`ssh -F`). If the key is not set, ssh reads no
/// configuration file.
const CLIENT_CONFIG: &str = "dfs.ha.zkfc.rs.fencing.ssh.config-file";

/// The key for the directory of ssh's control sockets. Each open login has one socket.
pub(crate) const RUN_DIR: &str = "dfs.ha.zkfc.rs.run-dir";
pub(crate) const DEFAULT_RUN_DIR: &str = "/tmp";

/// The key for the timeout of a `shell` method; 0 disables the timeout.
const SHELL_TIMEOUT: &str = "dfs.ha.zkfc.rs.fencing.shell.timeout";

/// The key that decides how a comma is interpreted: `java` or `whole-text`. If the key is not set,
/// every unambiguous command runs.
const SHELL_COMMA: &str = "dfs.ha.zkfc.rs.fencing.shell.comma";

/// The key that decides whether scripts get passwords and other secrets in their environment.
const SHELL_SECRETS: &str = "dfs.ha.zkfc.rs.fencing.shell.export-secrets";

impl FenceOptions {
    /// Reads the fencing options from Hadoop's keys and the `zkfc-rs` keys. Unset keys use their
    /// defaults. Invalid values are recorded as warnings, unless a guess could disable a method.
    pub fn from_conf(conf: &Configuration) -> Result<Self, FenceConfigError> {
        let ssh = SshOptions { known_hosts: known_hosts(conf)?, ..conf.defaulting(ssh_options)? };
        let shell = ShellOptions { comma: comma_rule(conf)?, ..conf.defaulting(shell_options)? };
        Ok(Self { ssh, shell })
    }

    /// Returns the options with which this host would fence a NameNode of the nameservice. The
    /// suffix of the local NameNode applies, not the suffix of the target.
    pub(crate) fn of_this_host(
        conf: &Configuration,
        nameservice: &str,
    ) -> Result<Self, FenceConfigError> {
        let local = local_namenode(conf).filter(|id| id.nameservice == nameservice);
        let own = match local {
            Some(id) => namenodes::promoted_for_controller(conf.base(), &id)?,
            None => namenodes::promoted_for_nameservice(conf.base(), nameservice),
        };
        Self::from_conf(&own)
    }
}

fn ssh_options(conf: &Configuration) -> Result<SshOptions, ConfError> {
    let default = SshOptions::default();
    let connect_ms = conf.int_or(CONNECT_TIMEOUT, millis(SshOptions::DEFAULT_CONNECT_TIMEOUT))?;
    // In Hadoop, 0 means no timeout; this controller uses the default instead.
    let connect = u64::try_from(connect_ms).ok().filter(|ms| *ms > 0);
    Ok(SshOptions {
        key_files: conf.strings(KEY_FILES)?.into_iter().map(Into::into).collect(),
        connect_timeout: connect.map_or(default.connect_timeout, Duration::from_millis),
        command_deadline: conf.duration_or(
            COMMAND_TIMEOUT,
            TimeUnit::Milliseconds,
            default.command_deadline,
        )?,
        known_hosts: default.known_hosts,
        client_config: path(conf, CLIENT_CONFIG)?,
        run_dir: path(conf, RUN_DIR)?.unwrap_or(default.run_dir),
    })
}

/// An invalid mode has no safe replacement. `accept` would trust any host, and `strict` could leave
/// the fencing to a last resort such as `shell(/bin/true)`.
fn known_hosts(conf: &Configuration) -> Result<KnownHosts, FenceConfigError> {
    let file = path(conf, KNOWN_HOSTS_FILE)?;
    let mode = conf.trimmed(KNOWN_HOSTS)?.unwrap_or_default();
    match mode.to_ascii_lowercase().as_str() {
        "" | "accept" => Ok(KnownHosts::Accept),
        "accept-new" => Ok(KnownHosts::AcceptNew(file)),
        "strict" => Ok(KnownHosts::Strict(file)),
        _ => Err(FenceConfigError::BadValue {
            key: KNOWN_HOSTS,
            value: mode,
            expected: "accept, accept-new or strict",
        }),
    }
}

fn comma_rule(conf: &Configuration) -> Result<CommaRule, FenceConfigError> {
    let value = conf.trimmed(SHELL_COMMA)?.unwrap_or_default();
    match value.to_ascii_lowercase().as_str() {
        "" => Ok(CommaRule::default()),
        "java" => Ok(CommaRule::Java),
        "whole-text" => Ok(CommaRule::WholeText),
        _ => Err(FenceConfigError::BadValue {
            key: SHELL_COMMA,
            value,
            expected: "java or whole-text",
        }),
    }
}

fn shell_options(conf: &Configuration) -> Result<ShellOptions, ConfError> {
    let deadline =
        conf.duration_or(SHELL_TIMEOUT, TimeUnit::Milliseconds, ShellOptions::DEFAULT_DEADLINE);
    let deadline =
        conf.tolerate(SHELL_TIMEOUT, deadline, "scripts have no timeout").unwrap_or_default();
    Ok(ShellOptions {
        deadline: (!deadline.is_zero()).then_some(deadline),
        comma: CommaRule::default(),
        // An operator who writes an invalid value such as `no` does not want the default.
        export_secrets: conf
            .boolean_or(SHELL_SECRETS, non_empty(conf, SHELL_SECRETS)?.is_none())?,
    })
}

fn path(conf: &Configuration, key: &str) -> Result<Option<PathBuf>, ConfError> {
    Ok(non_empty(conf, key)?.map(Into::into))
}

fn millis(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}

impl From<ConfError> for FenceConfigError {
    fn from(error: ConfError) -> Self {
        Self::Conf(error.to_string())
    }
}

/// An invalid fencing configuration.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum FenceConfigError {
    /// No method is configured, or the value has only comments.
    #[error(
        "dfs.ha.fencing.methods lists no method, so this controller cannot fence an old active \
         NameNode or take over after a crash; configure a method such as sshfence"
    )]
    NoMethods,
    /// A line that is not `NAME` or `NAME(ARGUMENT)`.
    #[error(
        "dfs.ha.fencing.methods: a line is not of the form NAME or NAME(ARGUMENT); write one \
         method per line, and do not use '#' in an argument, because it starts a comment"
    )]
    Unreadable {
        /// The line, without its comment. The message omits it, because it may contain a password.
        line: String,
    },
    /// The method is a Java class, or is misspelled.
    #[error(
        "dfs.ha.fencing.methods: {name:?} is neither sshfence nor shell (names are \
         case-sensitive). Custom Java classes and powershell are not supported; call a script \
         with shell(/path/to/script) instead"
    )]
    UnknownMethod {
        /// The method that the line names.
        name: String,
    },
    /// `shell` has no command.
    #[error(
        "dfs.ha.fencing.methods: the shell method needs a command, as in shell(/path/to/script)"
    )]
    NoCommand,
    /// The argument of `sshfence` is invalid.
    #[error(
        "dfs.ha.fencing.methods: the argument of sshfence must be USER, :PORT or \
         USER:PORT, with a port from 1 to 65535"
    )]
    BadUserPort {
        /// The text in parentheses.
        argument: String,
    },
    /// A key whose value cannot be used.
    #[error("{key} = {value:?} is not valid: expected {expected}")]
    BadValue {
        /// The key.
        key: &'static str,
        /// The invalid value.
        value: String,
        /// The expected form.
        expected: &'static str,
    },
    /// The configuration itself cannot be read.
    #[error("{0}")]
    Conf(String),
}

/// The options of `sshfence`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SshOptions {
    /// The private keys, tried in order. They must have no passphrase, and may be of any type and
    /// format that ssh supports.
    pub key_files: Vec<PathBuf>,
    /// The timeout for connecting, and for each step of the login. It starts after the DNS lookup.
    pub connect_timeout: Duration,
    /// The total timeout of the commands that run on the target after the login. Zero means no
    /// timeout, as in Hadoop.
    pub command_deadline: Duration,
    /// How host keys are verified.
    pub known_hosts: KnownHosts,
    /// The configuration file for ssh. By default none is read, as with Hadoop's `sshfence`.
    pub client_config: Option<PathBuf>,
    /// The directory in which each login creates the subdirectory for its control socket.
    pub run_dir: PathBuf,
}

impl SshOptions {
    /// Hadoop's default timeout for connecting and logging in.
    pub const DEFAULT_CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
    /// The default timeout of the commands. It equals the timeout of a script, because a login
    /// shell may wait for minutes for a directory service or a network home directory.
    pub(crate) const DEFAULT_COMMAND_DEADLINE: Duration = ShellOptions::DEFAULT_DEADLINE;
}

impl Default for SshOptions {
    fn default() -> Self {
        Self {
            key_files: Vec::new(),
            connect_timeout: Self::DEFAULT_CONNECT_TIMEOUT,
            command_deadline: Self::DEFAULT_COMMAND_DEADLINE,
            known_hosts: KnownHosts::Accept,
            client_config: None,
            run_dir: PathBuf::from(DEFAULT_RUN_DIR),
        }
    }
}

/// How the target's host key is verified. If no file is given, ssh's own files are used
/// (`~/.ssh/known_hosts`, `/etc/ssh/ssh_known_hosts`).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum KnownHosts {
    /// Any key is accepted and none is stored, as in Hadoop.
    #[default]
    Accept,
    /// The key of an unknown host is accepted and stored; a changed key is refused.
    AcceptNew(Option<PathBuf>),
    /// Only a key in the file is accepted.
    Strict(Option<PathBuf>),
}

impl KnownHosts {
    /// Returns the settings for `ssh -o`. `is_new` means that the previous attempt failed only
    /// because the host key is unknown. This emulates `accept-new`, which needs OpenSSH 7.6; CentOS
    /// 7 has 7.4.
    pub(crate) fn ssh_settings(&self, is_new: bool) -> Vec<String> {
        let (check, file) = match self {
            Self::Accept => {
                let settings = [
                    "StrictHostKeyChecking=no",
                    "UserKnownHostsFile=/dev/null",
                    "GlobalKnownHostsFile=/dev/null",
                ];
                return settings.map(str::to_owned).into();
            }
            Self::AcceptNew(file) if is_new => ("StrictHostKeyChecking=no", file),
            Self::AcceptNew(file) | Self::Strict(file) => ("StrictHostKeyChecking=yes", file),
        };
        let mut settings = vec![check.to_owned()];
        if let Some(file) = file {
            // Quote the path, because ssh would split it at a space.
            settings.push(format!("UserKnownHostsFile=\"{}\"", file.display()));
            settings.push("GlobalKnownHostsFile=/dev/null".to_owned());
        }
        settings
    }

    /// Whether this ssh error allows a second login attempt that accepts the unknown host key.
    pub(crate) fn accepts_after(&self, message: &str) -> bool {
        matches!(self, Self::AcceptNew(_)) && is_unknown_host(message)
    }
}

/// Whether ssh refused a host only because its host key is unknown.
pub(crate) fn is_unknown_host(message: &str) -> bool {
    message.contains("host key is known for") && message.contains("strict checking")
}

/// The options of `shell(…)`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShellOptions {
    /// The timeout for a command; `None` means no timeout. A command that runs longer is killed
    /// with its whole process group, and counts as failed. Hadoop waits indefinitely.
    pub deadline: Option<Duration>,
    /// The meaning of a comma.
    pub comma: CommaRule,
    /// Whether properties that look like secrets are passed to the command, as they are in Hadoop.
    pub export_secrets: bool,
}

impl ShellOptions {
    /// The default timeout, which is longer than a remote power switch needs.
    pub(crate) const DEFAULT_DEADLINE: Duration = Duration::from_secs(300);
}

impl Default for ShellOptions {
    fn default() -> Self {
        Self {
            deadline: Some(Self::DEFAULT_DEADLINE),
            comma: CommaRule::default(),
            export_secrets: true,
        }
    }
}

/// The meaning of a comma in `shell(…)`.
///
/// Up to Hadoop 2.9, a comma is part of the command. Since 2.10, Hadoop reads `shell(A,B)` as two
/// commands: A if the node is to become active, and B if it is to become standby. Hadoop's ZKFC
/// never sets that target state, so in those releases every method with a comma fails.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CommaRule {
    /// A comma is part of the command, but the method fails if the argument could be read as two
    /// commands.
    #[default]
    Unambiguous,
    /// A command with a comma fails, as in Hadoop 2.10 and later.
    Java,
    /// The comma is part of the command. Only an argument of the form `word,word` fails, because it
    /// is almost certainly two commands.
    WholeText,
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;

    fn options(pairs: &[(&str, &str)]) -> Result<FenceOptions, FenceConfigError> {
        let mut conf = Configuration::empty(Environment::empty());
        pairs.iter().for_each(|(key, value)| conf.set(key, value, "test"));
        FenceOptions::from_conf(&conf)
    }

    #[test]
    fn only_true_or_no_value_exports_secrets() {
        for (value, expected) in [("", true), ("TRUE", true), ("no", false), ("0", false)] {
            let shell = options(&[(SHELL_SECRETS, value)]).unwrap().shell;
            assert_eq!(shell.export_secrets, expected, "{value}");
        }
    }

    #[test]
    fn fc_104_without_any_key_the_defaults_hold() {
        assert_eq!(options(&[]), Ok(FenceOptions::default()));
        assert_eq!(FenceOptions::default().ssh.connect_timeout, Duration::from_secs(30));
        assert_eq!(FenceOptions::default().ssh.known_hosts, KnownHosts::Accept);
    }

    #[test]
    fn fc_104_several_keys_and_a_timeout_are_read() {
        let read = options(&[(KEY_FILES, "/a, /b"), (CONNECT_TIMEOUT, "1500")]).unwrap();
        assert_eq!(read.ssh.key_files, [PathBuf::from("/a"), PathBuf::from("/b")]);
        assert_eq!(read.ssh.connect_timeout, Duration::from_millis(1500));
    }

    #[test]
    fn own_keys_are_read() {
        let read = options(&[
            (KNOWN_HOSTS, "strict"),
            (KNOWN_HOSTS_FILE, "/k"),
            (SHELL_TIMEOUT, "20s"),
            (SHELL_COMMA, "whole-text"),
            (SHELL_SECRETS, "false"),
        ])
        .unwrap();
        assert_eq!(read.ssh.known_hosts, KnownHosts::Strict(Some("/k".into())));
        assert_eq!(read.shell.deadline, Some(Duration::from_secs(20)));
        assert_eq!(read.shell.comma, CommaRule::WholeText);
        assert!(!read.shell.export_secrets);
        assert_eq!(options(&[(SHELL_TIMEOUT, "10min")]).unwrap().shell.deadline, None);
        assert_eq!(options(&[(SHELL_TIMEOUT, "0")]).unwrap().shell.deadline, None);
    }

    #[test]
    fn a_mode_that_does_not_exist_is_named() {
        for key in [KNOWN_HOSTS, SHELL_COMMA] {
            let error = options(&[(key, "maybe")]).unwrap_err().to_string();
            assert!(error.contains(key) && error.contains("maybe"), "{error}");
        }
    }

    #[test]
    fn ssh_options_are_all_supported_by_openssh_7_4() {
        let modes = [KnownHosts::Accept, KnownHosts::AcceptNew(None), KnownHosts::Strict(None)];
        for mode in modes {
            for is_new in [false, true] {
                let check = &mode.ssh_settings(is_new)[0];
                assert!(
                    ["yes", "no"]
                        .map(|word| format!("StrictHostKeyChecking={word}"))
                        .contains(check)
                );
            }
        }
    }

    #[test]
    fn only_a_host_without_any_known_key_is_new() {
        let new = "No ED25519 host key is known for nn01 and you have requested strict checking. / \
        Host key verification failed.";
        let changed = "Host key for nn01 has changed and you have requested strict checking. / \
        Host key verification failed.";
        let accept_new = KnownHosts::AcceptNew(None);
        assert!(accept_new.accepts_after(new) && !accept_new.accepts_after(changed));
        assert!(!KnownHosts::Strict(None).accepts_after(new));
    }
}
