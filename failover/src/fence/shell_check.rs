//! Checks a fencing command without running it. The results name only the command's program,
//! because any other part of the command may be a password.

use std::collections::BTreeMap;
use std::process::{Output, Stdio};
use std::time::Duration;

use hadoop_conf::redact_command;
use tokio::process::Command;
use tokio::time::timeout;

use super::{CheckResult, CheckState};

/// The timeout for each run of bash.
const BASH_TIMEOUT: Duration = Duration::from_secs(10);

/// The programs that run another program or a script, which would remain unchecked.
const LAUNCHERS: [&str; 19] = [
    ".", "bash", "command", "env", "eval", "exec", "flock", "nice", "nohup", "perl", "python",
    "runuser", "setsid", "sh", "source", "ssh", "su", "sudo", "timeout",
];

/// Prints the program that the shell word in `$1` names, and fails unless it can be run.
const FIND_PROGRAM: &str = r#"eval "set -- $1"; printf %s "$1"
case "$1" in */*) [ -f "$1" ] && [ -x "$1" ] ;; *) type -- "$1" >/dev/null 2>&1 ;; esac"#;

const USE_A_SCRIPT: &str =
    "test the command manually, or put it in a script and configure shell(/path/to/script)";

/// The check of one `shell(…)` method.
pub(super) struct CommandCheck<'a> {
    pub(super) method: &'a str,
    pub(super) command: &'a str,
    /// The variables that the command gets in addition to this process's environment.
    pub(super) variables: &'a BTreeMap<String, String>,
}

impl CommandCheck<'_> {
    pub(super) async fn run(&self) -> Vec<CheckResult> {
        let syntax = self.syntax().await;
        if syntax.state == CheckState::Bad {
            return vec![syntax];
        }
        vec![syntax, self.program().await]
    }

    async fn bash(&self, subject: &str, arguments: &[&str]) -> Result<Output, CheckResult> {
        let mut bash = Command::new("bash");
        bash.args(arguments).envs(self.variables).stdin(Stdio::null()).kill_on_drop(true);
        let output = timeout(BASH_TIMEOUT, bash.output()).await.map_err(|_| {
            let remedy = "check the load on this host";
            CheckResult::doubtful(self.method, subject, "the check timed out", remedy)
        })?;
        output.map_err(|error| {
            let found = format!("cannot start bash: {error}");
            CheckResult::bad(self.method, subject, found, "install bash on this host")
        })
    }

    async fn syntax(&self) -> CheckResult {
        match self.bash("command", &["-n", "-c", self.command]).await {
            Ok(output) if output.status.success() => {
                let found = "the syntax is valid; the command was not run";
                CheckResult::good(self.method, "command", found)
            }
            // The error message of bash quotes the command.
            Ok(_) => {
                let remedy = "correct the command; `bash -n -c COMMAND` shows the error";
                CheckResult::bad(self.method, "command", "bash reports a syntax error", remedy)
            }
            Err(failure) => failure,
        }
    }

    /// Checks the program that the command starts with.
    async fn program(&self) -> CheckResult {
        let unchecked =
            |found: String| CheckResult::doubtful(self.method, "program", found, USE_A_SCRIPT);
        let first = self.command.split_whitespace().next().unwrap_or_default();
        let Some(word) = first.split([';', '&', '|']).next().filter(|word| is_inert(word)) else {
            return unchecked(
                "the command does not start with a program name, and was not checked".to_owned(),
            );
        };
        let output = match self.bash("program", &["-c", FIND_PROGRAM, "bash", word]).await {
            Ok(output) => output,
            Err(failure) => return failure,
        };
        let path = String::from_utf8_lossy(&output.stdout);
        // A variable may expand to a whole command.
        let program = redact_command(&path);
        if !output.status.success() {
            return self.missing_program(word, &program);
        }
        let name = path.rsplit('/').next().unwrap_or_default();
        let is_launcher = |launcher: &&str| {
            let version = name.strip_prefix(*launcher);
            version.is_some_and(|rest| rest.chars().all(|c| c.is_ascii_digit() || c == '.'))
        };
        let is_compound = self.command.contains([';', '&', '|', '\n', '(', '`']);
        if is_compound || LAUNCHERS.iter().any(is_launcher) {
            unchecked(format!("{program} exists, but the rest of the command was not checked"))
        } else if self.unset_variable(self.command).is_some() {
            // The name may be the rest of a password that contains a dollar sign.
            let found = "the command uses a variable that is not set";
            CheckResult::doubtful(self.method, "program", found, set_variable("the variable"))
        } else {
            CheckResult::good(self.method, "program", format!("{program} is executable"))
        }
    }

    fn missing_program(&self, word: &str, program: &str) -> CheckResult {
        let (found, remedy) = match self.unset_variable(word) {
            Some(name) => (format!("{word}: the variable {name} is not set"), set_variable(name)),
            None => (
                format!("{program} does not exist or is not executable"),
                format!(
                    "install {program} on this host and make it executable by this user, on a \
                     file system without noexec"
                ),
            ),
        };
        CheckResult::bad(self.method, "program", found, remedy)
    }

    /// Returns the first variable in `text` that has neither a value nor a default.
    fn unset_variable<'a>(&self, text: &'a str) -> Option<&'a str> {
        let names = text.split('$').skip(1).filter_map(|rest| {
            let rest = rest.strip_prefix('{').unwrap_or(rest);
            let end = rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
            let (name, after) = rest.split_at_checked(end.unwrap_or(rest.len()))?;
            let is_name = name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_');
            (is_name && !after.starts_with(":-")).then_some(name)
        });
        names
            .into_iter()
            .find(|name| !self.variables.contains_key(*name) && std::env::var_os(name).is_none())
    }
}

fn set_variable(name: &str) -> String {
    format!(
        "set {name} in the controller's environment, for example in /etc/default/zkfc-rs, and \
         restart the controller. Its systemd unit does not read hadoop-env.sh. `doctor` and \
         `check-fence` see only their own environment, so export {name} for them too"
    )
}

/// Whether expanding a shell word cannot run anything, and the word is a whole program name.
fn is_inert(word: &str) -> bool {
    let is_plain = |c: char| c.is_alphanumeric() || "_/.$~{}\"'-+".contains(c);
    let is_closed = |quote| word.matches(quote).count().is_multiple_of(2);
    !word.is_empty()
        && word.replace(":-", "").chars().all(is_plain)
        && is_closed('"')
        && is_closed('\'')
        && word.matches('{').count() == word.matches('}').count()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fence::CheckState::{self, Bad, Doubtful, Good};

    async fn state(command: &str) -> CheckState {
        let variables = BTreeMap::from([("BIN".to_owned(), "/bin".to_owned())]);
        let rows = CommandCheck { method: "shell", command, variables: &variables }.run().await;
        rows.iter().map(|row| row.state).max().unwrap()
    }

    #[tokio::test]
    async fn only_a_command_whose_program_was_found_passes() {
        for (command, expected) in [
            ("/bin/true", Good),
            ("true", Good),
            ("$BIN/true $BIN", Good),
            ("\"${BIN}\"/true", Good),
            ("${NO_SUCH_HOME:-/bin}/true", Good),
            ("$NO_SUCH_HOME/fence.sh", Bad),
            ("$BIN/no-such-program", Bad),
            ("no-such-program --off", Bad),
            ("no-such-program; true", Bad),
            ("/bin", Bad),
            ("/bin/true $NO_SUCH_HOST", Doubtful),
            ("bash /no/such/script", Doubtful),
            ("true && /no/such/script", Doubtful),
            ("HOST=a /no/such/script", Doubtful),
            ("'/no such/script'", Doubtful),
        ] {
            assert_eq!(state(command).await, expected, "{command}");
        }
    }

    #[tokio::test]
    async fn the_check_runs_no_part_of_the_command() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("ran").display().to_string();
        for command in
            ["$(>FILE)", "`>FILE`", ">FILE", "true;>FILE", "${BIN[$(>FILE)]}", "touch FILE"]
        {
            state(&command.replace("FILE", &file)).await;
        }
        assert_eq!(folder.path().read_dir().unwrap().count(), 0);
    }
}
