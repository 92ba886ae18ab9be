//! The code shared by the command-line tools of `journalnode` and `zkfc-rs`: exit statuses,
//! messages, sizes, time formats, tables and terminal output.

pub mod progress;
pub mod shell;
pub mod table;
pub mod terminal;
pub mod time;

use std::fmt::Display;
use std::{io, process::ExitCode};

/// Formats a size in the largest binary unit in which the value is at least 1, as in `1.5 GiB`.
pub fn size(bytes: u64) -> String {
    bytesize::ByteSize(bytes).display().iec().to_string()
}

/// The outcome of a tool, as its exit status reports it to scripts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ToolExit {
    /// Nothing to report.
    Clean,
    /// The tool ran and found a problem.
    Found,
    /// The tool could not do its work, or its arguments were invalid.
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

    /// Reports why a tool of `program` failed, and returns [`Self::Failed`].
    pub fn failed(program: &str, why: impl Display) -> Self {
        report(program, why);
        Self::Failed
    }

    /// Returns this outcome, unless the output of a tool of `program` could not be written. A closed
    /// pipe (`| head`) is not a failure.
    #[must_use]
    pub fn after_output(self, program: &str, written: io::Result<()>) -> Self {
        match written {
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
                Self::failed(program, format_args!("cannot write the output: {error}"))
            }
            _ => self,
        }
    }
}

/// Prints a message from `program` to standard error. Control characters other than newlines are
/// escaped.
pub fn report(program: &str, text: impl Display) {
    let text = crate::logging::without_error_codes(&format!("{program}: {text}"));
    text.lines().for_each(|text| eprint!("{}", terminal::line(text)));
}

impl From<ToolExit> for ExitCode {
    fn from(exit: ToolExit) -> Self {
        Self::from(exit.status())
    }
}
