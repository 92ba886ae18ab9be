//! Console output and confirmation prompts.

use std::cell::Cell;
use std::fmt::Display;
use std::io::{self, IsTerminal, Write};
use std::path::Path;

use anyhow::{Result, ensure};
use hadoop_process::tools::progress::Progress;
use hadoop_process::tools::terminal::line;
use hadoop_process::tools::time::{ago, now_ms, utc};

use super::json_result;
use crate::restore::deleted::hdfs::for_all;
use crate::restore::shared_journal::UploadProgress;

const CANCELLED: &str = "cancelled by the user";

#[cfg(feature = "testing")]
thread_local! {
    /// Whether the output goes to the trace of a simulation.
    pub(crate) static IS_SIMULATED: Cell<bool> = const { Cell::new(false) };
}

/// Prints a line without control characters. Ignores errors, because a closed pipe must not abort a
/// restore halfway.
pub(crate) fn say(text: impl Display) {
    #[cfg(feature = "testing")]
    if IS_SIMULATED.get() {
        return tracing::info!(target: crate::LOG_TARGET, "{text}");
    }
    let _ = output().write_all(line(text).as_bytes());
}

/// Returns the stream for the text that people read.
fn output() -> Box<dyn Write> {
    if json_result::is_wanted() { Box::new(io::stderr()) } else { Box::new(io::stdout()) }
}

pub(super) fn say_moved(from: &Path, to: &Path) {
    say(format_args!("Moved {} to {}", from.display(), to.display()));
}

/// Formats a time together with its age.
pub(super) fn time_and_age(at_ms: u64) -> String {
    format!("{} ({})", utc(at_ms), ago(at_ms, now_ms()))
}

/// The values of `--yes` and `--force`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Consent {
    pub(crate) has_agreed: bool,
    pub(crate) is_forced: bool,
}

impl Consent {
    /// Fails unless the operator confirms, interactively or with `--yes`.
    pub(super) fn confirm(self, question: &str) -> Result<()> {
        if self.has_agreed {
            return Ok(());
        }
        ensure!(
            io::stdin().is_terminal(),
            "cannot ask for confirmation because standard input is not a terminal; add --yes to \
         proceed without confirmation"
        );
        ensure!(ask(&format!("{question} Type yes to continue:"))? == "yes", CANCELLED);
        Ok(())
    }

    /// Whether the operator is present, and has not asked to skip the questions.
    pub(super) fn is_interactive(self) -> bool {
        !self.has_agreed && io::stdin().is_terminal()
    }
}

/// Returns the operator's answer in lower case.
pub(super) fn ask(question: &str) -> Result<String> {
    write!(output(), "{question} ")?;
    output().flush()?;
    let mut answer = String::new();
    ensure!(io::stdin().read_line(&mut answer)? > 0, CANCELLED);
    Ok(answer.trim().to_lowercase())
}

/// Returns a callback that shows the upload of a journal as a progress bar on a terminal.
pub(super) fn upload_progress_bar() -> impl FnMut(UploadProgress) {
    let mut progress = Progress::hidden();
    move |event| match event {
        UploadProgress::Started { total_bytes } => {
            progress = Progress::on_terminal();
            progress.expect(total_bytes);
        }
        UploadProgress::Advanced { done_bytes } => progress.reached(done_bytes),
        UploadProgress::Finished => progress.clear(),
    }
}

/// The progress bar for one pass over the files of a recovery. It is cleared when it is dropped.
pub(super) struct Stage {
    progress: Progress,
    done: Cell<usize>,
    total: usize,
    label: &'static str,
}

impl Stage {
    /// `label` follows the numbers, as in `files compared`.
    pub(super) fn new(total: usize, label: &'static str) -> Self {
        Self { progress: Progress::on_terminal(), done: Cell::new(0), total, label }
    }

    pub(super) fn is_shown(&self) -> bool {
        self.progress.is_shown()
    }

    pub(super) fn advance(&self) {
        self.reach(self.done.get() + 1);
    }

    pub(super) fn reach(&self, done: usize) {
        self.done.set(done);
        self.progress.counted(done, self.total, self.label);
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        self.progress.clear();
    }
}

/// Like [`for_all`], and counts the items on a progress bar.
pub(super) async fn for_all_shown<I: IntoIterator, T>(
    items: I,
    stage: &Stage,
    call: impl AsyncFn(I::Item) -> Result<T>,
) -> Result<Vec<T>> {
    for_all(items, async |item| call(item).await.inspect(|_| stage.advance())).await
}
