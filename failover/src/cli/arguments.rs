use std::io;
use std::io::{BufRead, Write};

use clap::{Arg, Command};

use crate::settings::StartFailure;

/// The short usage text, printed on standard error if an argument is unknown.
pub const USAGE: &str = "\
Usage: zkfc-rs [generic options] [-formatZK [-force] [-nonInteractive]]
       zkfc-rs [generic options] TOOL [options]
`zkfc-rs --help` lists the generic options and the tools.
";

/// The argument that prepares ZooKeeper.
pub(crate) const FORMAT: &str = "-formatZK";
const FORCE: &str = "-force";
const NON_INTERACTIVE: &str = "-nonInteractive";
/// All arguments of Hadoop's ZKFC.
pub(crate) const JAVA_ARGUMENTS: [&str; 3] = [FORMAT, FORCE, NON_INTERACTIVE];

/// Returns the description of `-formatZK` for help, completions and manual pages.
/// [`Arguments::action`] parses it.
pub(crate) fn format_command() -> Command {
    let option = |name: &'static str, help: &'static str| {
        let option = Arg::new(name).value_name(name).help(help);
        option.value_parser([name]).hide_possible_values(true)
    };
    let force = "Do not prompt, even if the parent znode already exists. If given twice, format \
                 even while a controller holds the lock";
    let non_interactive = "Do not prompt; exit with status 2 if the parent znode already exists";
    Command::new(FORMAT)
        .display_order(0)
        .about("Initialize ZooKeeper for this host's nameservice")
        .long_about(
            "Initialize ZooKeeper for this host's nameservice\n\nRun this command once, on one \
             NameNode host, before the first controller starts. If the parent znode already \
             exists, the command prompts before it deletes the existing data.",
        )
        .args([option(FORCE, force), option(NON_INTERACTIVE, non_interactive)])
        .after_help(
            "Exit status:\n  0  ZooKeeper was formatted\n  2  The parent znode already exists, and \
             nothing was changed\n  For other values, see the controller's exit statuses in \
             zkfc-rs --help",
        )
}

/// The action that the command line requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Control the local NameNode.
    Serve,
    /// Prepare ZooKeeper.
    Format(FormatRequest),
}

/// The options of `-formatZK`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FormatRequest {
    /// The number of times that `-force` was given.
    pub force: u8,
    /// Whether `-nonInteractive` was given, which disables the prompt.
    pub non_interactive: bool,
}

/// The arguments that remain after the generic options.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Arguments(pub Vec<String>);

impl Arguments {
    /// Whether the only argument is a help option. Hadoop's ZKFC checks this first.
    pub(crate) fn ask_for_help(arguments: &[String]) -> bool {
        matches!(arguments, [only] if only == "-h" || only == "--help")
    }

    /// Returns the requested action. Case does not matter in `-formatZK`: operators also write
    /// `-formatZk`.
    pub fn action(&self) -> Result<Action, StartFailure> {
        let Some((first, rest)) = self.0.split_first() else { return Ok(Action::Serve) };
        if !first.eq_ignore_ascii_case(FORMAT) {
            return Err(StartFailure::Usage { argument: first.clone() });
        }
        let mut request = FormatRequest::default();
        for argument in rest {
            match argument.as_str() {
                FORCE => request.force = request.force.saturating_add(1),
                NON_INTERACTIVE => request.non_interactive = true,
                _ => return Err(StartFailure::Usage { argument: argument.clone() }),
            }
        }
        Ok(Action::Format(request))
    }
}

/// Prompts until the answer is y, yes, n or no, ignoring case. End of input counts as no, whereas
/// Hadoop would prompt forever.
pub fn confirm(
    question: &str,
    mut input: impl BufRead,
    mut output: impl Write,
) -> io::Result<bool> {
    loop {
        write!(output, "{question} (Y or N) ")?;
        output.flush()?;
        let mut answer = String::new();
        if input.read_line(&mut answer)? == 0 {
            writeln!(output)?;
            return Ok(false);
        }
        match answer.trim().to_ascii_lowercase().as_str() {
            "y" | "yes" => return Ok(true),
            "n" | "no" => return Ok(false),
            _ => writeln!(output, "Please answer yes or no.")?,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn action(words: &str) -> Result<Action, StartFailure> {
        Arguments(words.split_whitespace().map(str::to_owned).collect()).action()
    }

    #[test]
    fn fc_046_format_takes_its_options_in_any_order() {
        let request =
            |force, non_interactive| Some(Action::Format(FormatRequest { force, non_interactive }));
        assert_eq!(action("").ok(), Some(Action::Serve));
        assert_eq!(action("-formatZK").ok(), request(0, false));
        assert_eq!(action("-formatZk").ok(), request(0, false));
        assert_eq!(action("-formatZK -nonInteractive -force").ok(), request(1, true));
        assert_eq!(action("-formatZK -force -force").ok(), request(2, false));
    }

    #[test]
    fn fc_044_unknown_argument_is_named_and_exits_with_1() {
        for words in ["-format", "start", "-formatZK -f", "-formatZK -force now", "-h -formatZK"] {
            let failure = action(words).unwrap_err();
            assert_eq!(failure.exit_code(), 1, "{words}");
            assert!(matches!(failure, StartFailure::Usage { .. }), "{words}");
        }
    }

    #[test]
    fn fc_043_help_must_be_the_only_argument() {
        let asks = |words: &[&str]| {
            Arguments::ask_for_help(
                &words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>(),
            )
        };
        assert!(asks(&["-h"]) && asks(&["--help"]));
        assert!(!asks(&["-h", "-formatZK"]) && !asks(&[]) && !asks(&["-help"]));
    }

    fn run_prompt(answers: &str) -> (bool, usize) {
        let mut output = Vec::new();
        let yes = confirm("Proceed?", answers.as_bytes(), &mut output).unwrap();
        (yes, String::from_utf8(output).unwrap().matches("Proceed?").count())
    }

    #[test]
    fn fc_045_prompt_accepts_only_y_yes_n_and_no_in_any_case() {
        for (answers, expected) in [
            ("y\n", (true, 1)),
            ("YES\n", (true, 1)),
            ("n\n", (false, 1)),
            ("No", (false, 1)),
            ("maybe\n\nyep\nY\n", (true, 4)),
        ] {
            assert_eq!(run_prompt(answers), expected, "{answers:?}");
        }
    }

    #[test]
    fn fc_045_the_end_of_the_input_is_a_no() {
        assert_eq!(run_prompt(""), (false, 1));
        assert_eq!(run_prompt("perhaps\n"), (false, 2));
    }
}
