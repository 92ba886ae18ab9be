//! `shell(COMMAND)`: fencing by the operator's script.

use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::pin::pin;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use rustix::io::Errno;
use rustix::process::Signal;
use tokio::process::Command;
use tokio::time::timeout;

use super::process::{LogLevel, OutputLog, ProcessGroup};
use super::shell_check::CommandCheck;
use super::{CheckResult, FenceTarget, Outcome};
use crate::settings::{CommaRule, ShellOptions};
use crate::simulation;

/// How long output is still read after the command has exited. A background child may hold the
/// pipes open indefinitely, and Hadoop would wait for that child to close them.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(200);

const SEE_LOG: &str = "see the controller's log for its output";

/// The method `shell(COMMAND)`.
#[derive(Clone, Copy, Debug)]
pub(super) struct ShellMethod<'a> {
    pub(super) argument: &'a str,
    pub(super) options: &'a ShellOptions,
    /// Whether the script continues if this process exits.
    pub(super) outlives_parent: bool,
}

impl ShellMethod<'_> {
    /// Runs the command, like Hadoop's `ShellCommandFencer.tryFence`. Exit status 0 means that the
    /// NameNode is fenced.
    pub(super) async fn fence(self, target: &FenceTarget) -> Outcome {
        match self.run(target).await {
            Ok(()) => Outcome::Fenced("the command exited with status 0".to_owned()),
            Err(why) => Outcome::NotFenced(why),
        }
    }

    /// Checks the command without running it.
    pub(super) async fn check(self, method: &str, target: &FenceTarget) -> Vec<CheckResult> {
        let command = match self.options.comma.command(self.argument) {
            Ok(command) => command,
            Err(why) => {
                let remedy = "write a script and configure shell(/path/to/script)";
                let found = format!("the command would not be run: {why}");
                return vec![CheckResult::bad(method, "command", found, remedy)];
            }
        };
        let environment = Environment::new(target, self.options.export_secrets);
        let too_large = environment.too_large().into_iter().map(|name| {
            let found =
                format!("{name} is longer than {MAX_STRING_BYTES} bytes, so bash cannot start");
            CheckResult::bad(method, "environment", found, "shorten the value of that property")
        });
        let too_large: Vec<_> = too_large.collect();
        if !too_large.is_empty() {
            return too_large;
        }
        CommandCheck { method, command, variables: &environment.variables }.run().await
    }

    async fn run(self, target: &FenceTarget) -> Result<(), String> {
        let text = self.options.comma.command(self.argument)?;
        if let Some(host) = simulation::host() {
            return host.start_script(text, &target.node.hostname).await;
        }
        let environment = Environment::new(target, self.options.export_secrets);
        let mut command = Command::new("bash");
        command.args(["-e", "-c", text]).envs(&environment.variables);
        // As in Hadoop, a command that reads standard input gets end-of-file.
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut group =
            ProcessGroup::spawn(&mut command).map_err(|error| environment.explain(text, &error))?;
        let limit = self.options.deadline.unwrap_or(Duration::MAX);
        let reaper = if self.outlives_parent {
            group.outlive_parent(limit)
        } else {
            group.die_with_parent()
        };
        if let Err(problem) = reaper {
            tracing::warn!("the fencing script has no timeout if this process exits: {problem}");
        }
        await_success(group, OutputLog::new(self.argument), limit).await
    }
}

async fn await_success(
    mut group: ProcessGroup,
    log: OutputLog,
    limit: Duration,
) -> Result<(), String> {
    let Ok(ended) = timeout(limit, end_of(&mut group, &log)).await else {
        group.signal(Signal::KILL);
        // Reap the killed process.
        let _ = group.wait().await;
        return Err(format!(
            "the command and its child processes were killed after the timeout of {} s; {SEE_LOG}",
            limit.as_secs_f64()
        ));
    };
    let status = ended?;
    if status.success() {
        return Ok(());
    }
    Err(format!("the command failed with {status}; {SEE_LOG}"))
}

async fn end_of(group: &mut ProcessGroup, log: &OutputLog) -> Result<ExitStatus, String> {
    let stdout = group.child().stdout.take();
    let stderr = group.child().stderr.take();
    let info = log.pump(stdout, LogLevel::Info);
    let warn = log.pump(stderr, LogLevel::Warn);
    let pumps = pin!(async { tokio::join!(info, warn) });
    drive(group.wait(), pumps)
        .await
        .map_err(|error| format!("cannot wait for the bash process: {error}"))
}

/// Runs both futures. After `main` has completed, `side` gets [`DRAIN_TIMEOUT`] to finish.
async fn drive<T>(main: impl Future<Output = T>, mut side: impl Future + Unpin) -> T {
    let mut main = pin!(main);
    tokio::select! {
        biased;
        done = &mut main => {
            let _ = timeout(DRAIN_TIMEOUT, side).await;
            done
        }
        _ = &mut side => main.await,
    }
}

impl CommaRule {
    /// Returns the command to run, or the reason why none can run. Never picks one of several
    /// commands.
    pub(super) fn command(self, argument: &str) -> Result<&str, String> {
        let parts = java_split(argument);
        match (self, parts.as_slice()) {
            (_, [one]) => Ok(one),
            (Self::Java, []) => Err("the command consists only of commas".to_owned()),
            (Self::Java, parts) => Err(format!(
                "the text is split at its commas into {} commands. Hadoop selects one based on \
                 the node's target HA state, which a controller does not set. Put the command in a \
                 script and call the script without a comma",
                parts.len()
            )),
            (_, [first, second]) if is_word(first) && is_word(second) => {
                Err("the text looks like two commands separated by a comma, and a controller \
                 cannot choose between them; put the fencing command in a script"
                    .to_owned())
            }
            (Self::Unambiguous, [first, second]) if may_be_commands(first, second) => {
                Err("the comma may separate two commands, one per target HA state, and \
                 a controller cannot choose between them. If it is one command, set \
                 dfs.ha.zkfc.rs.fencing.shell.comma=whole-text, or put it in a script and call the \
                 script without a comma"
                    .to_owned())
            }
            _ => Ok(argument),
        }
    }
}

fn is_word(part: &str) -> bool {
    !part.is_empty() && !part.contains(char::is_whitespace)
}

/// Whether `first` and `second` could be separate commands: both have valid bash syntax, and the
/// program in `second` exists. Returns true if in doubt.
fn may_be_commands(first: &str, second: &str) -> bool {
    let mut words = second.split([' ', '\t', ';', '&', '|', '<', '>']);
    // Variable assignments may precede a command.
    let begin = words.find(|word| !word.is_empty() && !word.contains('='));
    let Some(begin) = begin else { return false };
    // A word that needs shell expansion is assumed to be a command.
    let is_path = begin.starts_with(['/', '~', '$', '"', '\'', '`', '\\', '(', '{']);
    let find = if is_path { "true" } else { r#"type -- "$3""# };
    let script = format!(r#"bash -n -c "$1" && bash -n -c "$2" && {find}"#);
    let mut bash = std::process::Command::new("bash");
    bash.args(["-c", &script, "bash", first, second, begin]);
    bash.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    // Status 1 means that the program was not found, and 2 means a syntax error.
    bash.status().map_or(true, |status| !matches!(status.code(), Some(1 | 2)))
}

/// Splits an argument as Java's `split` does, which drops empty parts at the end.
fn java_split(argument: &str) -> Vec<&str> {
    let mut parts: Vec<&str> = argument.split(',').collect();
    while parts.last().is_some_and(|part| part.is_empty()) {
        parts.pop();
    }
    parts
}

/// The kernel's limit for an argument or variable, in bytes (`MAX_ARG_STRLEN`).
const MAX_STRING_BYTES: usize = 128 << 10;
/// A property counts as a secret if a component of its name contains one of these words, or is
/// exactly `auth`.
const SECRET_WORDS: [&str; 4] = ["password", "passwd", "secret", "credential"];

/// The variables that a fencing script gets in addition to the controller's environment.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Environment {
    variables: BTreeMap<String, String>,
}

impl Environment {
    /// Returns every property under two names: as in Hadoop 3.4 (`.` becomes `_`) and as in 3.5
    /// (`-` also becomes `_`). Adds the five variables that identify the target.
    fn new(target: &FenceTarget, export_secrets: bool) -> Self {
        let exported = |(key, value): &&(String, String)| {
            is_portable(key, value) && (export_secrets || !is_secret(key))
        };
        let properties = || target.properties.iter().filter(exported);
        let mut variables = BTreeMap::new();
        // The Hadoop 3.4 names come last, so that they win if two keys map to the same name.
        for (key, value) in properties() {
            variables.insert(key.replace(['.', '-'], "_"), value.clone());
        }
        for (key, value) in properties() {
            variables.insert(key.replace('.', "_"), value.clone());
        }
        variables.extend(target_variables(target));
        Self { variables }
    }

    /// Explains why bash could not be started. The kernel's E2BIG does not say which value is too
    /// long.
    fn explain(&self, command: &str, error: &io::Error) -> String {
        if error.raw_os_error() != Some(Errno::TOOBIG.raw_os_error()) {
            return format!("cannot start bash: {error}");
        }
        let mut sizes: Vec<(usize, &str)> = self.sizes().collect();
        sizes.push((command.len(), "the command itself"));
        let total: usize = sizes.iter().map(|(bytes, _)| bytes).sum();
        let (bytes, largest) = sizes.into_iter().max().unwrap_or_default();
        format!(
            "the environment ({total} bytes) is too large for the kernel: {largest} takes up \
             {bytes} bytes, and the limit per string is {MAX_STRING_BYTES}. Shorten that value, or \
             set it only in the site files of the daemons that need it"
        )
    }

    /// Returns the variables that exceed the kernel's limit.
    fn too_large(&self) -> Vec<&str> {
        let over = |(bytes, name): (usize, _)| (bytes > MAX_STRING_BYTES).then_some(name);
        self.sizes().filter_map(over).collect()
    }

    /// Returns the size that the kernel counts for each variable, including the equals sign and the
    /// terminating NUL.
    fn sizes(&self) -> impl Iterator<Item = (usize, &str)> {
        self.variables.iter().map(|(name, value)| (name.len() + value.len() + 2, name.as_str()))
    }
}

/// Returns the variables that identify the target, like Hadoop's
/// `ShellCommandFencer.addTargetInfoAsEnvVars`.
fn target_variables(target: &FenceTarget) -> [(String, String); 5] {
    let node = &target.node;
    [
        ("target_host", node.hostname.clone()),
        ("target_port", node.port.to_string()),
        ("target_address", target.java_address()),
        ("target_nameserviceid", node.id.nameservice.clone()),
        ("target_namenodeid", node.id.namenode.clone()),
    ]
    .map(|(name, value)| (name.to_owned(), value))
}

fn is_portable(key: &str, value: &str) -> bool {
    !key.is_empty() && !key.contains(['=', '\0']) && !value.contains('\0')
}

fn is_secret(key: &str) -> bool {
    let key = key.to_ascii_lowercase();
    let is_of_file_system = key.starts_with("fs.");
    key.split(['.', '-', '_']).any(|part| {
        part == "auth"
            || is_of_file_system && matches!(part, "key" | "token" | "sas")
            || SECRET_WORDS.iter().any(|word| part.contains(word))
    })
}

#[cfg(test)]
mod tests {
    use super::CommaRule::{Java, Unambiguous, WholeText};
    use super::*;
    use crate::types::{ActiveNode, NameNodeId};

    #[test]
    fn fc_098_any_comma_between_words_fails_as_in_java() {
        for argument in ["a,b", "a,b,c", ",a", ",,", "kill {1,2}"] {
            assert!(Java.command(argument).is_err(), "{argument}");
        }
        assert_eq!(Java.command("a"), Ok("a"));
        assert_eq!(Java.command("a,"), Ok("a"));
        assert_eq!(Java.command("a,,"), Ok("a"));
    }

    #[test]
    fn fc_098_whole_text_mode_refuses_only_two_real_alternatives() {
        assert!(WholeText.command("a,b").unwrap_err().contains("script"));
        for argument in ["a,b,c", "a, ", "echo a,b,c"] {
            assert_eq!(WholeText.command(argument), Ok(argument));
        }
    }

    #[test]
    fn fc_098_whole_text_mode_does_not_split_at_commas() {
        for argument in ["/fence a,b", "/fence a,/etc/b", "true x,true y"] {
            assert_eq!(WholeText.command(argument), Ok(argument));
        }
    }

    /// Hadoop's ZKFC up to 2.9 also ran an argument with a comma as a single command.
    #[test]
    fn fc_098_one_command_with_a_comma_is_run_whole() {
        for argument in [
            "/fence --hosts=nn01,nn02 $target_host",
            "curl -d action=off,node=$target_host http://pdu/",
            r#"curl -d '{"action":"off","node":"x"}' http://pdu/"#,
            r#"echo "off, $target_host" | /fence"#,
            "kill -9 $(ps -eo pid,args | awk '/NameNode/ {print $1}')",
            "ps -ef | awk '/NameNode/ {print $2,$8}'",
            "/fence a,b,c",
        ] {
            assert_eq!(Unambiguous.command(argument), Ok(argument));
        }
    }

    /// Neither side of the comma is run alone, and the text after the comma is not passed to the
    /// first command as arguments.
    #[test]
    fn fc_098_argument_that_may_be_two_commands_is_not_run() {
        for argument in [
            "/to-active,/to-standby y",
            "/to-active x,/to-standby y",
            "/to-active x, NAME=x /to-standby y",
            "/to-active x,$bin/to-standby",
            "/to-active x,true",
            "/to-active x,exit 0",
            "/to-active x,true;true",
        ] {
            let why = Unambiguous.command(argument).unwrap_err();
            assert!(why.contains("dfs.ha.zkfc.rs.fencing.shell.comma=whole-text"), "{why}");
        }
        assert!(Unambiguous.command("/to-active,/to-standby").unwrap_err().contains("script"));
    }

    fn target(properties: &[(&str, &str)]) -> FenceTarget {
        let id = NameNodeId::new("ns1", "nn1");
        FenceTarget {
            node: ActiveNode { id, hostname: "nn01".to_owned(), port: 8020, zkfc_port: 8019 },
            address: "10.0.0.1:8020".parse().ok(),
            properties: properties.iter().map(|(k, v)| (k.to_string(), v.to_string())).collect(),
        }
    }

    fn get<'a>(environment: &'a Environment, name: &str) -> Option<&'a str> {
        environment.variables.get(name).map(String::as_str)
    }

    #[test]
    fn fc_096_properties_are_raw_and_under_both_spellings() {
        let given = target(&[("dfs.namenode.rpc-address", "${host}:8020"), ("plain", "x")]);
        let environment = Environment::new(&given, true);
        assert_eq!(get(&environment, "dfs_namenode_rpc-address"), Some("${host}:8020"));
        assert_eq!(get(&environment, "dfs_namenode_rpc_address"), Some("${host}:8020"));
        assert_eq!(get(&environment, "plain"), Some("x"));
    }

    #[test]
    fn fc_096_the_older_spelling_wins_a_shared_name() {
        let both = target(&[("a.b", "dot"), ("a-b", "dash")]);
        assert_eq!(get(&Environment::new(&both, true), "a_b"), Some("dot"));
    }

    #[test]
    fn fc_097_five_variables_name_the_target() {
        let environment = Environment::new(&target(&[]), true);
        let shown: Vec<String> =
            environment.variables.iter().map(|(name, value)| format!("{name}={value}")).collect();
        assert_eq!(
            shown,
            [
                "target_address=nn01/10.0.0.1:8020",
                "target_host=nn01",
                "target_namenodeid=nn1",
                "target_nameserviceid=ns1",
                "target_port=8020",
            ]
        );
    }

    #[test]
    fn secrets_are_left_out_on_request_only() {
        let secrets = ["ha.zookeeper.auth", "hadoop.zk.ssl.keystore.password", "x.secret.key"];
        let plain = ["hadoop.security.authentication", "hadoop.security.auth_to_local.mechanism"];
        for key in secrets {
            let name = key.replace('.', "_");
            let given = target(&[(key, "s")]);
            assert_eq!(get(&Environment::new(&given, true), &name), Some("s"));
            assert_eq!(get(&Environment::new(&given, false), &name), None, "{key}");
        }
        let given = target(&[(plain[0], "simple")]);
        assert!(get(&Environment::new(&given, false), "hadoop_security_authentication").is_some());
    }

    #[test]
    fn properties_that_cannot_be_environment_variables_are_omitted() {
        let given = target(&[("a=b", "x"), ("nul", "a\0b"), ("", "x")]);
        assert_eq!(Environment::new(&given, true).variables.len(), 5);
    }

    #[test]
    fn the_keys_of_cloud_storage_are_secrets_but_the_path_of_an_ssh_key_is_not() {
        assert!(is_secret("fs.azure.account.key.a") && is_secret("fs.s3a.session.token"));
        assert!(!is_secret("dfs.ha.fencing.ssh.private-key-files"));
    }
}
