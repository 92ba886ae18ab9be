//! The command-line handling that `journalnode` and `zkfc-rs` share: the help for Hadoop's generic
//! options, suggestions for misspelled names, and the tools that generate shell completions and
//! manual pages.
//!
//! Each binary describes its command line in one [`Command`], from which the help, suggestions,
//! completions and manual pages are derived.

use std::fmt::Write as _;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use clap::builder::{PossibleValuesParser, Resettable, TypedValueParser};
use clap::{Arg, ArgAction, Command, Subcommand, ValueHint};
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};

use crate::tools::ToolExit;

pub use clap_complete::Shell;

/// The version of `journalnode` and `zkfc-rs`. In a release build it includes the commit.
pub const BUILD: &str = concat!(env!("CARGO_PKG_VERSION"), env!("VERSION_SUFFIX"));

/// Returns Hadoop's generic options, for help, completions and manual pages. Clap never parses
/// them, because `GenericOptions::split` removes them first.
pub fn generic_options() -> [Arg; 3] {
    let option = |name: &'static str, value: &'static str, help: &'static str| {
        Arg::new(name).value_name(value).help(help).help_heading("Hadoop's generic options")
    };
    [
        option("config", "DIR", "Read the site files from DIR instead of $HADOOP_CONF_DIR")
            .long("config")
            .value_hint(ValueHint::DirPath),
        option("conf", "FILE", "Read an additional site file (also accepted as -conf FILE)")
            .long("conf")
            .value_hint(ValueHint::FilePath)
            .action(ArgAction::Append),
        option("D", "KEY=VALUE", "Set a configuration key")
            .short('D')
            .value_hint(ValueHint::Other)
            .action(ArgAction::Append),
    ]
}

/// Returns the name that is closest to a misspelled word, provided that at most a third of the name
/// differs.
pub fn similar_name<'a>(word: &str, names: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let distances = names.into_iter().map(|name| (strsim::osa_distance(word, name), name));
    let similar = distances.filter(|(distance, name)| *distance <= name.len() / 3);
    similar.min_by_key(|(distance, _)| *distance).map(|(_, name)| name)
}

/// Suggests a command for a word that is not one of the program's tools, such as `systemctl
/// restart` for `restart`.
pub fn other_command(word: &str, program: &str) -> Option<String> {
    Some(match word {
        "stop" | "restart" | "reload" | "enable" | "disable" => {
            format!("systemctl {word} {program}")
        }
        "kill" => format!("systemctl stop {program}"),
        "version" => format!("{program} --version"),
        "man" | "manual" => format!("man {program}"),
        "log" | "logs" => format!("journalctl -t {program}"),
        _ => return None,
    })
}

/// The tools that generate documentation from the command-line definition. Package builds use them.
#[derive(Clone, Debug, Subcommand)]
pub enum Documents {
    /// Print the completions for a shell.
    #[command(hide = true)]
    Completions {
        /// The shell to generate completions for.
        #[arg(value_parser = shells())]
        shell: Shell,
    },
    /// Write the manual pages, one for the binary and one for each tool.
    #[command(hide = true)]
    ManPages {
        /// The directory for the pages; it is created if it does not exist.
        #[arg(value_hint = ValueHint::DirPath)]
        directory: PathBuf,
    },
}

impl Documents {
    /// Writes the requested completions or manual pages. `command` describes the binary.
    pub fn write(&self, command: Command) -> ToolExit {
        let program = command.get_name().to_owned();
        let written = match self {
            Self::Completions { shell } => print(&completions(*shell, command)),
            Self::ManPages { directory } => write_manual_pages(directory, command),
        };
        ToolExit::Clean.after_output(&program, written)
    }
}

fn shells() -> impl TypedValueParser<Value = Shell> {
    PossibleValuesParser::new(["bash", "zsh", "fish"]).try_map(|name| name.parse::<Shell>())
}

fn print(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.flush()
}

fn write_manual_pages(directory: &Path, command: Command) -> io::Result<()> {
    let at = |path: &Path, error: io::Error| {
        io::Error::new(error.kind(), format!("{}: {error}", path.display()))
    };
    std::fs::create_dir_all(directory).map_err(|error| at(directory, error))?;
    for (name, page) in manual_pages(command)? {
        let path = directory.join(name);
        std::fs::write(&path, page).map_err(|error| at(&path, error))?;
    }
    Ok(())
}

/// Returns the completion script of `command` for a shell.
pub fn completions(shell: Shell, mut command: Command) -> String {
    let program = command.get_name().to_owned();
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, program.as_str(), &mut script);
    let script = String::from_utf8_lossy(&script);
    match shell {
        // Clap escapes a hyphen in the program's name inconsistently, so the script would not
        // complete the options of any tool: https://github.com/clap-rs/clap/issues/6421
        Shell::Bash => {
            script.replace(&program.replace('-', "__subcmd__"), &program.replace('-', "__"))
        }
        Shell::Fish => script.into_owned() + &positional_values(&command),
        _ => script.into_owned(),
    }
}

/// Returns fish completions for the values of positional arguments, which clap omits.
fn positional_values(command: &Command) -> String {
    let mut lines = String::new();
    for tool in command.get_subcommands() {
        let values = tool.get_positionals().flat_map(Arg::get_possible_values);
        let values: Vec<_> = values.map(|value| value.get_name().to_owned()).collect();
        if !values.is_empty() {
            let (program, tool) = (command.get_name(), tool.get_name());
            let condition = format!("__fish_seen_subcommand_from {tool}");
            let values = values.join(" ");
            let _ = writeln!(lines, "complete -c {program} -n \"{condition}\" -f -a \"{values}\"");
        }
    }
    lines
}

/// Returns the manual pages of the binary and its tools, each with its file name.
pub fn manual_pages(command: Command) -> io::Result<Vec<(String, Vec<u8>)>> {
    let mut command = command.disable_help_subcommand(true).subcommand_help_heading("TOOLS");
    command.build();
    let source = command.render_version();
    let tools = command.get_subcommands().filter(|tool| !tool.is_hide_set());
    let pages = std::iter::once(&command).chain(tools);
    pages.map(|command| manual_page(command.clone(), source.trim_end())).collect()
}

fn manual_page(mut command: Command, source: &str) -> io::Result<(String, Vec<u8>)> {
    // `clap_mangen` omits the values of options from its synopsis, so use the usage line of
    // `--help`.
    let usage = command.render_usage().to_string();
    let command = command.override_usage(usage.trim_start_matches("Usage:").trim().to_owned());
    let last = command.get_after_long_help().or_else(|| command.get_after_help());
    let last = last.map(|text| sections(&text.to_string())).unwrap_or_default();
    let page = Man::new(command.after_help(Resettable::Reset).after_long_help(Resettable::Reset))
        .source(source);
    let mut text = Vec::new();
    page.render(&mut text)?;
    text.extend(last.to_roff().into_bytes());
    Ok((page.get_filename(), text))
}

/// Converts the text at the end of a help page into sections of a manual page. Clap would reflow
/// its tables and examples like prose.
fn sections(text: &str) -> Roff {
    let mut roff = Roff::new();
    for line in text.lines().filter(|line| !line.is_empty()) {
        match line.strip_prefix("  ") {
            Some(row) => roff.text([roman(row)]),
            None => {
                let heading = line.trim_end_matches(':').to_uppercase();
                roff.control("fi", []).control("SH", [heading.as_str()]).control("nf", [])
            }
        };
    }
    roff.control("fi", []);
    roff
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelled_name_is_recognized_and_another_word_is_not() {
        let names = ["verify", "status", "tail", "set-cluster-id"];
        for (word, name) in [
            ("verfy", "verify"),
            ("Verify", "verify"),
            ("stauts", "status"),
            ("stat", "status"),
            ("tial", "tail"),
            ("set-clusterid", "set-cluster-id"),
            ("tail", "tail"),
        ] {
            assert_eq!(similar_name(word, names), Some(name), "{word}");
        }
        for word in ["start", "stop", "", "tl", "format", "restart", "é"] {
            assert_eq!(similar_name(word, names), None, "{word}");
        }
    }

    #[test]
    fn command_names_of_other_programs_suggest_the_matching_command() {
        let command = |word| other_command(word, "journalnode");
        assert_eq!(command("restart").as_deref(), Some("systemctl restart journalnode"));
        assert_eq!(command("version").as_deref(), Some("journalnode --version"));
        assert_eq!(command("status"), None);
    }

    #[test]
    fn bash_finds_the_options_of_every_tool() {
        let command = Command::new("a-b").subcommands(["c", "d-e", "-f"].map(Command::new));
        let script = completions(Shell::Bash, command);
        let tools = script.lines().filter_map(|line| line.trim().strip_prefix("cmd=\"a"));
        let tools: Vec<_> = tools.map(|tool| tool.trim_end_matches('"')).collect();
        assert!(tools.len() > 3, "{script}");
        for tool in tools {
            assert!(script.contains(&format!("\n        a{tool})\n")), "a{tool} in\n{script}");
        }
    }

    #[test]
    fn the_end_of_a_help_page_becomes_sections_with_their_lines_as_they_are() {
        let text = "Exit status:\n  0  well\n  1  not\n\nExamples:\n  .x 'a'";
        let command = Command::new("x").about("Does it").after_help(text);
        let (name, page) = manual_pages(command).unwrap().remove(0);
        let page = String::from_utf8(page).unwrap();
        assert_eq!(name, "x.1");
        assert!(page.contains(".SH \"EXIT STATUS\"\n.nf\n0  well\n1  not\n.fi\n"), "{page}");
        assert!(page.contains(".SH EXAMPLES\n.nf\n\\&.x "), "{page}");
        assert!(!page.contains("EXTRA"), "{page}");
    }

    #[test]
    fn the_synopsis_is_the_usage_line() {
        let (_, page) = manual_pages(Command::new("x").args(generic_options())).unwrap().remove(0);
        let page = String::from_utf8(page).unwrap();
        assert!(page.contains(".SH SYNOPSIS\n\\fBx\\fR [OPTIONS]\n"), "{page}");
    }
}
