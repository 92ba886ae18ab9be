//! Shared parts of both daemons' tools: exit statuses, findings, messages, times, tables, and what a
//! terminal takes.

pub mod finding;
pub mod listening;
pub mod names;
pub mod site_files;
pub mod table;
pub mod terminal;
pub mod time;

use std::fmt::Display;
use std::{io, process::ExitCode};

/// The outcome of a tool, as its exit status reports it to scripts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ToolExit {
    /// Nothing to report.
    Clean,
    /// It did its work and found something wrong.
    Found,
    /// It could not do its work, or was asked for something it does not do.
    Failed,
}

impl ToolExit {
    /// The exit status of the process.
    pub fn status(self) -> u8 {
        match self {
            Self::Clean => 0,
            Self::Found => 1,
            Self::Failed => 2,
        }
    }

    /// The exit of a tool of `program` that could not do its work, after reporting why.
    pub fn failed(program: &str, why: impl Display) -> Self {
        report(program, why);
        Self::Failed
    }

    /// The exit of a tool of `program` whose output may have failed. A closed pipe (`| head`) is
    /// not reported.
    pub fn of(program: &str, done: io::Result<Self>) -> Self {
        done.unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::BrokenPipe {
                eprintln!("{program}: cannot write the output: {error}");
            }
            Self::Failed
        })
    }
}

/// Reports something to the user of `program` on standard error. Only its line ends reach the
/// terminal as they are.
pub fn report(program: &str, text: impl Display) {
    format!("{program}: {text}").lines().for_each(|text| eprint!("{}", terminal::line(text)));
}

impl From<ToolExit> for ExitCode {
    fn from(exit: ToolExit) -> Self {
        Self::from(exit.status())
    }
}
