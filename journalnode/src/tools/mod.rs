//! The command-line tools in the daemon's binary. Most are read-only. `scrub` makes a node replace
//! damaged segments, `rejoin` lets a node fetch a lost journal, `set-cluster-id` repairs a VERSION
//! file, `archive --snapshot` manages HDFS snapshots, and `restore` can replace the namespace.
//!
//! Where possible, a tool keeps three parts separate: the result (plain values, without I/O), the
//! queries that produce it, and the output.

pub mod check;
mod daemon_arguments;
pub mod dump;
pub mod history;
mod inspection;
mod ok_to_stop;
mod rejoin;
pub mod scrub;
pub mod set_cluster_id;
pub mod status;
pub mod verify;

use std::ffi::{OsStr, OsString};

use clap::error::ErrorKind;
use clap::{Command, CommandFactory, FromArgMatches, Parser, Subcommand};
use daemon_arguments::{after_ignored, is_from_start_script};
use hadoop_conf::GenericOptions;
use hadoop_process::command_line::{Documents, generic_options, other_command};
use hadoop_process::logging::LogFormat;
use hadoop_process::tools::ToolExit;
use inspection::sort_arguments;
use journalnode_backup::commands::{archive, restore};
use journalnode_changes::ChangesArgs;

use crate::logging::LogLevels;

/// The command line of a tool.
#[derive(Debug, Parser)]
#[command(
    name = "journalnode",
    version,
    long_version = hadoop_process::command_line::BUILD,
    about = "A drop-in replacement for the HDFS JournalNode, with administration tools",
    long_about = LONG_ABOUT,
    after_long_help = AFTER_HELP,
    subcommand_value_name = "TOOL",
    subcommand_help_heading = "Tools"
)]
pub struct Tools {
    #[command(subcommand)]
    tool: Tool,
}

const LONG_ABOUT: &str = "\
A drop-in replacement for the HDFS JournalNode, with administration tools.

Without a tool name, this program runs as a JournalNode and reads the same site files as Hadoop's \
JournalNode. Arguments that start scripts pass to Hadoop's JournalNode, such as JVM options and \
-rollback, are ignored. Hadoop's generic options may appear before or after the tool name.";

const AFTER_HELP: &str = "\
Environment:
  HADOOP_CONF_DIR            Directory that contains the site files
  HADOOP_PREFIX, HADOOP_HOME If HADOOP_CONF_DIR is unset, their etc/hadoop is read;
                             if all are unset, /etc/hadoop/conf is read
  HADOOP_CREDSTORE_PASSWORD  Password for credential provider keystores
  JOURNALNODE_LOG_FORMAT     Set to json to log one JSON object per line
  KRB5_CONFIG                Kerberos configuration file (default: /etc/krb5.conf)
  RUST_LOG                   Log levels, such as info,journalnode::journal=debug

Exit status of the JournalNode:
  0    A new process has taken over
  130  Stopped by SIGINT
  143  Stopped by SIGTERM
  255  Failed to start; the last line of the log gives the reason

Exit status of a tool:
  0  Success
  1  A problem was found
  2  The state could not be determined, or the command line is invalid

Examples:
  journalnode --config /etc/hadoop/conf
  journalnode status --config /etc/hadoop/conf
  journalnode verify /var/hadoop/journal";

#[derive(Debug, Subcommand)]
enum Tool {
    Verify(verify::VerifyArgs),
    Check(check::CheckArgs),
    Dump(dump::DumpArgs),
    Status(status::StatusArgs),
    OkToStop(ok_to_stop::OkToStopArgs),
    History(history::HistoryArgs),
    Scrub(scrub::ScrubArgs),
    Changes(ChangesArgs),
    Rejoin(rejoin::RejoinArgs),
    SetClusterId(set_cluster_id::SetClusterIdArgs),
    Archive(archive::ArchiveArgs),
    Restore(restore::RestoreArgs),
    #[command(flatten)]
    Documents(Documents),
}

/// The names of the tools on the command line.
const NAMES: [&str; 14] = [
    "verify",
    "check",
    "dump",
    "status",
    "ok-to-stop",
    "history",
    "scrub",
    "changes",
    "rejoin",
    "set-cluster-id",
    "archive",
    "restore",
    "completions",
    "man-pages",
];

const FLAGS: [&str; 4] = ["-h", "--help", "-V", "--version"];

/// The help and version flags in the single-dash form that `java` uses.
const JAVA_STYLE_FLAGS: [&str; 2] = ["-help", "-version"];

/// Returns the command-line definition for the whole binary, covering the daemon and all tools.
fn definition() -> Command {
    let command = Tools::command().subcommand_required(false).arg_required_else_help(false);
    command.args(generic_options()).mut_subcommands(|tool| match reads_configuration(&tool) {
        true => tool.args(generic_options()),
        false => tool,
    })
}

/// Suggests the command that the user probably meant, if the first argument is not a tool name.
fn suggested_command(arguments: &[OsString]) -> Option<String> {
    let words: Vec<_> = arguments.iter().map(|argument| argument.to_string_lossy()).collect();
    let words: Vec<&str> = words.iter().map(AsRef::as_ref).collect();
    match words[..] {
        ["doctor", ..] => Some("journalnode check".to_owned()),
        ["format" | "-format", ..] => Some("hdfs namenode -format".to_owned()),
        ["-v", ..] => Some("journalnode --version".to_owned()),
        ["--daemon", verb, ..] => Some(format!("hdfs --daemon {verb} journalnode")),
        ["-h" | "--help" | "-V" | "--version", ..] | [] => None,
        [first, ..] if first.starts_with('-') => {
            let bare = first.trim_start_matches('-');
            let Some(at) = words.iter().position(|word| NAMES.contains(word)) else {
                let tool = NAMES.contains(&bare).then(|| format!("journalnode {bare}"));
                return tool.or_else(|| other_command(bare, "journalnode"));
            };
            let sorted = [&words[at..=at], &words[..at], &words[at + 1..]].concat();
            Some(format!("journalnode {}", sorted.join(" ")))
        }
        [first, ..] => other_command(first, "journalnode"),
    }
}

/// Whether a tool accepts Hadoop's generic options after its own options.
fn reads_configuration(tool: &Command) -> bool {
    tool.get_positionals().any(clap::Arg::is_last_set)
}

impl Tools {
    /// Whether the arguments, without the program's name, are to be parsed by [`Tools::of`].
    ///
    /// A mistyped command must not start another JournalNode. A start script, however, may pass any
    /// argument that does not request a tool, the help or the version.
    pub fn accepts(arguments: &[OsString]) -> bool {
        let (_, own) = GenericOptions::split(arguments.iter().cloned());
        let unknown = after_ignored(&own);
        if !is_from_start_script(arguments) {
            return !unknown.is_empty();
        }
        // Ignoring a misspelled `--config`, or an option after an unknown argument, could select
        // another edits directory or disable security.
        let is_misspelled = |word: &OsString| word.to_string_lossy().contains("-con");
        if !arguments.ends_with(unknown) || unknown.iter().any(is_misspelled) {
            return true;
        }
        let mut requests = NAMES.iter().chain(&JAVA_STYLE_FLAGS).chain(&FLAGS);
        requests.any(|request| unknown.iter().any(|word| word == request))
    }

    /// Whether the first argument is the name of a tool. Only an exact match counts.
    pub fn is_tool_command(first_argument: Option<&OsStr>) -> bool {
        first_argument.is_some_and(|first| NAMES.iter().any(|name| first == *name))
    }

    /// Parses a command line. Prints an error and exits if it is invalid.
    pub fn of(arguments: impl IntoIterator<Item = OsString>) -> Self {
        Self::parsed(arguments).unwrap_or_else(|problem| problem.exit())
    }

    fn parsed(arguments: impl IntoIterator<Item = OsString>) -> Result<Self, clap::Error> {
        let (mut definition, arguments) = (definition(), arguments.into_iter().collect::<Vec<_>>());
        let (_, mut own) = GenericOptions::split(arguments.clone());
        if let Some(first) =
            own.get_mut(1).filter(|first| JAVA_STYLE_FLAGS.iter().any(|q| first == q))
        {
            *first = format!("-{}", first.display()).into();
        }
        let given = own.get(1..).unwrap_or_default();
        let unknown = after_ignored(given);
        let meant = suggested_command(unknown).map(|command| format!("did you mean `{command}`?"));
        let misplaced = (unknown.len() < given.len()).then(|| "nothing was started".to_owned());
        if let Some((word, advice)) = unknown.first().zip(meant.or(misplaced)) {
            let message = format!("unexpected argument '{}'; {advice}", word.display());
            return Err(definition.error(ErrorKind::InvalidSubcommand, message));
        }
        let tool = own.get(1).and_then(|name| definition.find_subcommand(name));
        let arguments = match tool.is_some_and(reads_configuration) {
            true => sort_arguments(arguments),
            false => own,
        };
        Self::from_arg_matches(&definition.try_get_matches_from(arguments)?)
    }

    /// Runs the tool.
    pub fn run(self) -> ToolExit {
        match self.tool {
            Tool::Verify(options) => verify::run(&options),
            Tool::Check(options) => check::run(&options),
            Tool::Dump(options) => dump::run(&options),
            Tool::Status(options) => status::run(&options),
            Tool::OkToStop(options) => ok_to_stop::run(&options),
            Tool::History(options) => history::run(&options),
            Tool::Scrub(options) => scrub::run(&options),
            Tool::Changes(options) => journalnode_changes::run(&options),
            Tool::Rejoin(options) => rejoin::run(&options),
            Tool::SetClusterId(options) => set_cluster_id::run(&options),
            Tool::Archive(options) => archive::run(&options, install_log),
            Tool::Restore(options) => restore::run(&options),
            Tool::Documents(documents) => documents.write(definition()),
        }
    }
}

fn install_log() -> anyhow::Result<()> {
    LogLevels::install(LogFormat::of_process("JOURNALNODE_LOG_FORMAT"))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;
    use hadoop_process::command_line::{Shell, completions, manual_pages};

    use super::*;

    #[test]
    fn every_tool_is_known_by_its_name() {
        let command = Tools::command();
        let names: Vec<_> = command.get_subcommands().map(clap::Command::get_name).collect();
        assert_eq!(names, NAMES);
    }

    #[test]
    fn nothing_but_an_exact_name_is_a_tool() {
        for other in ["-rollback", "Verify", "verify ", "--verify", "", "-D", "dump=1"] {
            assert!(!Tools::is_tool_command(Some(OsStr::new(other))), "{other}");
        }
        assert!(!Tools::is_tool_command(None));
        assert!(Tools::is_tool_command(Some(OsStr::new("verify"))));
    }

    fn words(text: &str) -> Vec<OsString> {
        text.split_whitespace().map(OsString::from).collect()
    }

    #[test]
    fn only_start_script_arguments_start_the_daemon() {
        for line in [
            "status",
            "--config d status --json",
            "-D a=b -conf f verify d",
            "--config d -h",
            "--config d --version",
            "-Da=b --help status",
            "-version",
            "help status",
            "completions bash",
            "verfy d",
            "--config d stauts",
            "stop",
            "--config d restart",
            "anything else",
            "--json status",
            "--daemon stop",
            "--daemon",
            "-v",
            "--verison",
            "-rollback status",
            "-regular --help",
            "-format",
            "-scrub",
            "--verify",
            "start --help",
            "-- status",
            "--confg d",
            "-Xmx1g stop",
            "-Dproc_journalnode check",
            "-Dproc_journalnode --confg d",
            "-Dproc_journalnode -d64 -conf f",
        ] {
            assert!(Tools::accepts(&words(line)), "{line}");
        }
        for line in [
            "",
            "--config d",
            "--config status",
            "-D status",
            "-rollback",
            "start",
            "--daemon start journalnode",
            "-Dproc_journalnode --config d -d64 -rollingUpgrade started",
            "-D proc_journalnode=x --illegal-access=permit",
            "-Dproc_journalnode -Xmx1g -server -cp a.jar --add-opens=a/b=c \
             org.apache.hadoop.hdfs.qjournal.server.JournalNode -regular",
        ] {
            assert!(!Tools::accepts(&words(line)), "{line}");
        }
    }

    fn parsed(line: &str) -> Result<String, clap::Error> {
        let arguments = [OsString::from("journalnode")].into_iter().chain(words(line));
        Tools::parsed(arguments).map(|tools| format!("{:?}", tools.tool))
    }

    #[test]
    fn generic_options_are_accepted_before_and_after_every_tool() {
        let same = |lines: &[&str]| {
            let first = parsed(lines[0]).unwrap();
            lines.iter().for_each(|line| assert_eq!(parsed(line).unwrap(), first, "{line}"));
            first
        };
        let status = same(&[
            "status --config d --json",
            "--config d status --json",
            "status --json --config d",
            "status --json -- --config d",
        ]);
        assert!(status.contains(r#"generic: ["--config", "d"]"#), "{status}");
        same(&["changes --txid 3 -D a=b", "-D a=b changes --txid 3", "changes -D a=b --txid 3"]);
        same(&["ok-to-stop n --wait -D a=b", "-D a=b ok-to-stop --wait n"]);
        assert!(parsed("ok-to-stop --config d").unwrap().contains("node: None"));
        same(&["verify d", "--config c verify d", "verify --config c -Da=b d", "verify -- d"]);
        same(&["dump f --all", "-conf c dump --all f"]);
        same(&["set-cluster-id d v", "set-cluster-id d -D a=b v"]);
    }

    #[test]
    fn misspelled_tool_gets_a_suggestion_and_exits_with_2() {
        for (line, meant) in [
            ("verfy d", "verify"),
            ("--config d stauts", "status"),
            ("set-clusterid", "set-cluster-id"),
        ] {
            let problem = parsed(line).unwrap_err();
            assert_eq!(problem.exit_code(), 2, "{line}");
            assert!(problem.to_string().contains(&format!("'{meant}'")), "{problem}");
        }
    }

    #[test]
    fn jn_147_unknown_tool_name_starts_nothing_and_suggests_the_right_command() {
        for (line, command) in [
            ("stop", "`systemctl stop journalnode`"),
            ("--config d restart now", "`systemctl restart journalnode`"),
            ("doctor", "`journalnode check`"),
            ("version", "`journalnode --version`"),
            ("man", "`man journalnode`"),
            ("format", "`hdfs namenode -format`"),
            ("anything", "--help"),
            ("--json status", "`journalnode status --json`"),
            ("--daemon stop", "`hdfs --daemon stop journalnode`"),
            ("--stop", "`systemctl stop journalnode`"),
            ("--verify", "`journalnode verify`"),
            ("-v", "`journalnode --version`"),
            ("--verison", "'--version'"),
            ("start status", "nothing was started"),
        ] {
            assert!(Tools::accepts(&words(line)), "{line}");
            let problem = parsed(line).unwrap_err();
            assert_eq!(problem.exit_code(), 2, "{line}");
            assert!(problem.to_string().contains(command), "{problem}");
        }
    }

    #[test]
    fn every_tool_refuses_an_unknown_option() {
        for tool in NAMES {
            let words = ["journalnode", tool, "--config", "d", "--reapir"];
            let error = Tools::parsed(words.map(OsString::from)).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::UnknownArgument, "{tool}");
        }
    }

    #[test]
    fn help_and_version_work_after_generic_options() {
        for line in ["-h", "--help", "-help", "--config d -h", "-D a=b --help"] {
            let help = parsed(line).unwrap_err();
            assert_eq!(help.exit_code(), 0, "{line}");
            for tool in definition().get_subcommands().filter(|tool| !tool.is_hide_set()) {
                let row = format!("  {:<14}  {}\n", tool.get_name(), tool.get_about().unwrap());
                assert!(help.to_string().contains(&row), "{row} is not in\n{help}");
            }
        }
        let version = parsed("--config d --version").unwrap_err();
        assert_eq!(version.exit_code(), 0);
        assert_eq!(version.to_string(), concat!("journalnode ", env!("CARGO_PKG_VERSION"), "\n"));
    }

    #[test]
    fn completions_and_man_pages_cover_the_whole_command_line() {
        definition().debug_assert();
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
            let script = completions(shell, definition());
            for word in NAMES.into_iter().chain(["config", "conf", "unpaced", "cursor-file"]) {
                assert!(script.contains(word), "{shell}: {word}");
            }
        }
        let pages = manual_pages(definition()).unwrap();
        let names: Vec<_> = pages.iter().map(|(name, _)| name.as_str()).collect();
        assert_eq!(names[..3], ["journalnode.1", "journalnode-verify.1", "journalnode-check.1"]);
        let main = String::from_utf8_lossy(&pages[0].1).replace('\\', "");
        for text in ["HADOOP_CONF_DIR", "255", "set-cluster-id", "--config"] {
            assert!(main.contains(text), "{text}");
        }
    }
}
