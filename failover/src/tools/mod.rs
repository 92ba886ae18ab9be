//! The tools in the daemon's binary. `status`, `history`, `check-fence`, `doctor`, `observe`
//! and `ok-to-stop` change nothing. `pause`, `resume` and `confirm-fenced` store or delete a request in ZooKeeper.
//! `failover` performs a planned failover, and `bootstrap` prepares a NameNode for its first start.
//!
//! Each tool has three parts: its data (plain values without I/O), its queries and its output.
//! [`cluster`] holds the data types that several tools share.

mod bootstrap;
pub mod check_fence;
mod context;
pub mod doctor;
mod failover;
pub mod history;
pub mod observe;
mod ok_to_stop;
pub mod operator;
pub mod status;

use clap::{Command, CommandFactory, FromArgMatches, Parser, Subcommand};
use hadoop_conf::GenericOptions;
use hadoop_process::command_line::{Documents, generic_options, other_command, similar_name};
use hadoop_process::tools::ToolExit;

use crate::cli::{Arguments, FORMAT, JAVA_ARGUMENTS, format_command};

pub use context::Context;

/// The state of a cluster, for the tools.
pub mod cluster {
    #[cfg(test)]
    pub(super) use crate::monitor::cluster::tests;
    pub use crate::monitor::cluster::{
        ElectionView, Member, MemberFault, Members, Membership, NodeRecord, Role, Version, Voters,
        servers_of,
    };
}

/// The command line of a tool, without Hadoop's generic options.
#[derive(Debug, Parser)]
#[command(
    name = "zkfc-rs",
    version,
    long_version = hadoop_process::command_line::BUILD,
    about = "A replacement for the HDFS ZKFailoverController, with administration tools",
    long_about = LONG_ABOUT,
    after_long_help = AFTER_HELP,
    subcommand_value_name = "TOOL",
    subcommand_help_heading = "Tools"
)]
struct CommandLine {
    #[command(subcommand)]
    request: Request,
}

const LONG_ABOUT: &str = "\
A replacement for the HDFS ZKFailoverController, with administration tools.

If no tool is given, zkfc-rs runs as the failover controller of the NameNode on this host. It \
reads the same site files as Hadoop's ZKFC. Hadoop's generic options may come before or after the \
tool name.";

const AFTER_HELP: &str = "\
Environment:
  HADOOP_CONF_DIR            Directory that contains the site files
  HADOOP_PREFIX, HADOOP_HOME If HADOOP_CONF_DIR is unset, their etc/hadoop is read;
                             if all are unset, /etc/hadoop/conf is read
  HADOOP_CREDSTORE_PASSWORD  Password for credential provider keystores
  HADOOP_USER_NAME           User name for calls to NameNodes without Kerberos
  KRB5_CONFIG                Kerberos configuration file (default: /etc/krb5.conf)
  RUST_LOG                   Log levels, for example info,failover::fence=debug
  ZKFC_RS_LOG_FORMAT         Set to json to log one JSON object per line

Exit status of the controller:
  1    Startup failed, a fatal error occurred, or an argument is unknown
  3    ZooKeeper is not formatted: run zkfc-rs -formatZK
  4    No fencing method is configured
  5    Automatic failover is not enabled
  6    ZooKeeper is unreachable
  129  Stopped by SIGHUP
  130  Stopped by SIGINT
  140  Stopped by SIGUSR2, so that a new process can take over
  143  Stopped by SIGTERM

Exit status of a tool:
  0  No problem was found
  1  A problem was found
  2  The state could not be determined, or the command line is invalid

Examples:
  zkfc-rs -formatZK
  zkfc-rs --config /etc/hadoop/conf
  zkfc-rs status --watch";

#[derive(Debug, Subcommand)]
enum Request {
    #[command(flatten)]
    Tool(Tool),
    #[command(flatten)]
    Documents(Documents),
}

#[derive(Debug, Subcommand)]
enum Tool {
    Status(status::StatusArgs),
    History(history::HistoryArgs),
    CheckFence(check_fence::CheckFenceArgs),
    Doctor(doctor::DoctorArgs),
    Observe(observe::ObserveArgs),
    OkToStop(ok_to_stop::OkToStopArgs),
    Failover(failover::FailoverArgs),
    Pause(operator::PauseOptions),
    Resume(operator::ResumeOptions),
    ConfirmFenced(operator::ConfirmOptions),
    Bootstrap(bootstrap::BootstrapArgs),
}

/// The tool names. If the first argument is one of them, the binary runs that tool, not the daemon.
const NAMES: [&str; 13] = [
    "status",
    "history",
    "check-fence",
    "doctor",
    "observe",
    "ok-to-stop",
    "failover",
    "pause",
    "resume",
    "confirm-fenced",
    "bootstrap",
    "completions",
    "man-pages",
];

/// Returns the command line of the whole binary, with and without a tool.
fn definition() -> Command {
    CommandLine::command()
        .subcommand_required(false)
        .arg_required_else_help(false)
        .subcommand(format_command())
        .args(generic_options().map(|option| option.global(true)))
}

/// The tools, as run from the command line.
#[derive(Debug)]
pub struct Tools;

impl Tools {
    /// Whether [`Tools::run`] handles these arguments: they name a tool, or only request help or
    /// the version. The controller handles all other arguments, and checks them in the order of
    /// Hadoop's ZKFC.
    pub fn accepts(arguments: &[String]) -> bool {
        let (_, own) = GenericOptions::split(arguments);
        let own: Vec<String> = own.into_iter().cloned().collect();
        match own.split_first() {
            Some((first, [])) if first == "-V" || first == "--version" => true,
            Some((first, rest)) if first == FORMAT => Arguments::ask_for_help(rest),
            Some((first, _)) if first == "help" => true,
            _ => Arguments::ask_for_help(&own) || Self::is_tool_command(arguments),
        }
    }

    /// Returns the valid argument that `unknown` most resembles, if it looks like a misspelling.
    pub(crate) fn suggestion(unknown: &str) -> Option<&'static str> {
        similar_name(unknown, NAMES.into_iter().chain(JAVA_ARGUMENTS))
    }

    /// Returns the argument or command that the user probably meant by `unknown`.
    pub fn meant_by(unknown: &str) -> Option<String> {
        let command = match unknown {
            "start" | "run" => Some("systemctl start zkfc-rs".to_owned()),
            "check" => Some("zkfc-rs doctor".to_owned()),
            "format" => Some(format!("zkfc-rs {FORMAT}")),
            word => other_command(word, "zkfc-rs"),
        };
        let command = command.map(|command| format!("`{command}`"));
        command.or_else(|| Self::suggestion(unknown).map(str::to_owned))
    }

    /// Whether the first argument after Hadoop's generic options names a tool. No tool name is an
    /// argument of Hadoop's ZKFC.
    pub fn is_tool_command(arguments: &[String]) -> bool {
        let (_, own) = GenericOptions::split(arguments);
        own.first().is_some_and(|first| NAMES.contains(&first.as_str()))
    }

    /// Runs the requested tool. `arguments` do not include the program's name.
    pub fn run(arguments: Vec<String>) -> ToolExit {
        let (generic, mut own) = GenericOptions::split(arguments);
        bootstrap::normalize_arguments(&mut own);
        let arguments = std::iter::once("zkfc-rs".to_owned()).chain(own);
        let matches = definition().try_get_matches_from(arguments);
        match matches.and_then(|matches| CommandLine::from_arg_matches(&matches)) {
            Ok(CommandLine { request: Request::Documents(documents) }) => {
                documents.write(definition())
            }
            Ok(CommandLine { request: Request::Tool(tool) }) => run(tool, generic)
                .unwrap_or_else(|error| ToolExit::failed("zkfc-rs", format_args!("{error:#}"))),
            Err(problem) => {
                // An explicit request for help is not a failure. If printing fails, there is
                // nowhere to report the error.
                let _ = problem.print();
                if problem.use_stderr() { ToolExit::Failed } else { ToolExit::Clean }
            }
        }
    }
}

fn run(tool: Tool, generic: Vec<String>) -> anyhow::Result<ToolExit> {
    let context = Context::load(generic.clone())?;
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(async {
        match tool {
            Tool::Status(options) => status::run(&context, &options).await,
            Tool::History(options) => history::run(&context, &options).await,
            Tool::CheckFence(options) => check_fence::run(&context, &options).await,
            Tool::Doctor(options) => doctor::run(&context, &options).await,
            Tool::Observe(options) => observe::run(&context, &options).await,
            Tool::OkToStop(options) => ok_to_stop::run(&context, &options).await,
            Tool::Bootstrap(options) => bootstrap::run(&context, &options, &generic).await,
            Tool::Failover(options) => failover::run(&context, &options).await,
            Tool::Pause(options) => operator::pause(&context, &options).await,
            Tool::Resume(options) => operator::resume(&context, &options).await,
            Tool::ConfirmFenced(options) => operator::confirm_fenced(&context, &options).await,
        }
    })
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;
    use hadoop_process::command_line::{Shell, completions, manual_pages};

    use super::*;

    #[test]
    fn every_tool_is_known_by_its_name() {
        let command = CommandLine::command();
        let names: Vec<_> = command.get_subcommands().map(clap::Command::get_name).collect();
        assert_eq!(names, NAMES);
        CommandLine::command().debug_assert();
    }

    #[test]
    fn nothing_but_an_exact_name_is_a_tool() {
        for other in ["-formatZK", "Status", "status ", "--status", "", "-D", "pause=1"] {
            assert!(!Tools::is_tool_command(&[other.to_owned()]), "{other}");
        }
        assert!(!Tools::is_tool_command(&[]));
        assert!(Tools::is_tool_command(&["check-fence".to_owned()]));
    }

    #[test]
    fn tool_name_is_recognized_after_generic_options() {
        let words = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        for tool in ["--config d status", "-D a=b -conf f doctor --json", "-Da=b history"] {
            assert!(Tools::is_tool_command(&words(tool)), "{tool}");
        }
        for daemon in ["--config status", "-D status", "--config d -formatZK status"] {
            assert!(!Tools::is_tool_command(&words(daemon)), "{daemon}");
        }
    }

    #[test]
    fn generic_options_are_accepted_in_any_position() {
        let words = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let (generic, own) =
            GenericOptions::split(words("status --config d --json -D a=b --watch 3 -Dc=d"));
        assert_eq!(generic, words("--config d -D a=b -Dc=d"));
        assert_eq!(own, words("status --json --watch 3"));
    }

    #[test]
    fn tools_help_and_version_are_handled_and_the_rest_goes_to_the_controller() {
        let words = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        for line in [
            "status",
            "--config d history -h",
            "-h",
            "--config d -h",
            "--config d --help",
            "--version",
            "-V --config d",
            "-formatZK --help",
            "help doctor",
            "completions fish",
        ] {
            assert!(Tools::accepts(&words(line)), "{line}");
        }
        for line in [
            "",
            "--config d",
            "--config --help",
            "-formatZK",
            "-formatZk -force -nonInteractive",
            "-formatZK -force --help",
            "-h -formatZK",
            "--version now",
            "-help",
            "stauts",
            "start",
        ] {
            assert!(!Tools::accepts(&words(line)), "{line}");
        }
    }

    #[test]
    fn a_misspelled_argument_suggests_the_right_one() {
        for (word, meant) in [
            ("stauts", "status"),
            ("doktor", "doctor"),
            ("confirm-fence", "confirm-fenced"),
            ("-format", FORMAT),
            ("formatZK", FORMAT),
            ("-forced", "-force"),
            ("-noninteractive", "-nonInteractive"),
        ] {
            assert_eq!(Tools::suggestion(word), Some(meant), "{word}");
        }
        assert_eq!(Tools::suggestion("start"), None);
        assert_eq!(Tools::meant_by("stauts").as_deref(), Some("status"));
        assert_eq!(Tools::meant_by("stop").as_deref(), Some("`systemctl stop zkfc-rs`"));
        assert_eq!(Tools::meant_by("check").as_deref(), Some("`zkfc-rs doctor`"));
    }

    #[test]
    fn help_lists_every_tool_with_a_line() {
        for line in ["-h", "--help", "help"] {
            let help = definition().try_get_matches_from(["zkfc-rs", line]).unwrap_err();
            assert_eq!(help.exit_code(), 0, "{line}");
            for tool in definition().get_subcommands().filter(|tool| !tool.is_hide_set()) {
                let row = format!("  {:<14}  {}\n", tool.get_name(), tool.get_about().unwrap());
                assert!(help.to_string().contains(&row), "{row} is not in\n{help}");
            }
        }
    }

    #[test]
    fn completions_and_manual_pages_know_the_whole_command_line() {
        definition().debug_assert();
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
            let script = completions(shell, definition());
            let words = NAMES.into_iter().chain(JAVA_ARGUMENTS);
            for word in words.chain(["config", "conf", "nameservice", "watch"]) {
                assert!(script.contains(word), "{shell}: {word}");
            }
        }
        let pages = manual_pages(definition()).unwrap();
        let names: Vec<_> = pages.iter().map(|(name, _)| name.as_str()).collect();
        assert_eq!(names[..2], ["zkfc-rs.1", "zkfc-rs-status.1"]);
        assert_eq!(names.len(), NAMES.len());
    }
}
