//! The progress line of a long operation.

use std::cell::Cell;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

/// The rate and the remaining time are not shown until this much time has passed.
const ESTIMATE_DELAY: Duration = Duration::from_secs(1);

/// The templates of a line, before and after [`ESTIMATE_DELAY`].
type Templates = [&'static str; 2];

const BYTES: Templates = [
    "[{wide_bar}] {percent:>3} %, {bytes} of {total_bytes}",
    "[{wide_bar}] {percent:>3} %, {eta} left, {bytes} of {total_bytes}, {bytes_per_sec}",
];
const ITEMS: Templates = [
    "[{wide_bar}] {percent:>3} %, {pos} of {len} {msg}",
    "[{wide_bar}] {percent:>3} %, {eta} left, {pos} of {len} {msg}",
];
const UNKNOWN_TOTAL: Templates = ["", "working for {elapsed}, {bytes} read"];

/// A progress line for a long operation. It is shown on standard error, if that is a terminal,
/// until the operation completes.
#[derive(Debug, Default)]
pub struct Progress {
    /// `None` if the line is never shown.
    bar: Option<ProgressBar>,
    /// The template of the line on the screen; empty if there is no line.
    template: Cell<&'static str>,
    total_bytes: Cell<u64>,
    done_bytes: Cell<u64>,
}

impl Progress {
    /// Creates a progress line that is shown only if standard error is a terminal.
    pub fn on_terminal() -> Self {
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr());
        Self { bar: (!bar.is_hidden()).then(|| bar.with_style(style(""))), ..Self::hidden() }
    }

    /// Creates a progress line that is never shown.
    pub fn hidden() -> Self {
        Self::default()
    }

    /// Adds `bytes` to the expected total.
    pub fn expect(&self, bytes: u64) {
        self.total_bytes.set(self.total_bytes.get().saturating_add(bytes));
    }

    /// Sets the number of bytes completed.
    pub fn reached(&self, bytes: u64) {
        self.done_bytes.set(bytes);
        self.draw(BYTES, bytes, self.total_bytes.get());
    }

    /// Returns the number of bytes completed.
    pub fn done_bytes(&self) -> u64 {
        self.done_bytes.get()
    }

    /// Shows how many items have passed a stage. `stage` follows the numbers, as in `files copied`.
    pub fn counted(&self, done: usize, of: usize, stage: &str) {
        self.bar.iter().for_each(|bar| bar.set_message(stage.to_owned()));
        self.draw(ITEMS, done.min(of) as u64, of as u64);
    }

    /// Shows how much has been read, if the total is unknown and the work has taken a while.
    pub fn read(&self, bytes: u64) {
        self.draw(UNKNOWN_TOTAL, bytes, bytes);
    }

    /// Whether standard error is a terminal that shows the line.
    pub fn is_shown(&self) -> bool {
        self.bar.is_some()
    }

    fn draw(&self, templates: Templates, done: u64, of: u64) {
        let Some(bar) = &self.bar else { return };
        let template = templates[usize::from(bar.elapsed() >= ESTIMATE_DELAY)];
        if self.template.replace(template) != template {
            bar.set_style(style(template));
        }
        bar.update(|state| {
            state.set_len(of);
            state.set_pos(done);
        });
    }

    /// Clears the progress line, so that other output can be printed.
    pub fn clear(&self) {
        if let Some(bar) = self.bar.as_ref().filter(|_| !self.template.take().is_empty()) {
            bar.set_style(style(""));
            bar.force_draw();
        }
    }
}

#[expect(clippy::unwrap_used, reason = "the templates are constants, and a test parses them")]
fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).unwrap().progress_chars("# ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_templates_are_valid() {
        [BYTES, ITEMS, UNKNOWN_TOTAL].concat().into_iter().map(style).for_each(drop);
    }
}
