//! The progress line of a long operation.

use std::cell::Cell;
use std::io::{Write, stderr};
use std::time::{Duration, Instant};

use crate::tools::terminal::{can_erase, columns};
use crate::tools::time::{remaining, span};

/// Interval between updates of the line.
const REDRAW_INTERVAL: Duration = Duration::from_millis(100);

/// The rate and the remaining time are not shown until this much time has passed.
const ESTIMATE_DELAY: Duration = Duration::from_secs(1);

/// The minimum width of the bar. If there is less room, the bar is omitted.
const MIN_BAR_WIDTH: usize = 10;

const MAX_BAR_WIDTH: usize = 40;

/// The width assumed for a terminal that does not report its size.
const USUAL_WIDTH: usize = 80;

/// A progress line for a long operation. It is shown on standard error, if that is a terminal,
/// until the operation completes.
#[derive(Debug)]
pub struct Progress {
    shown: bool,
    begun: Instant,
    total_bytes: Cell<u64>,
    done_bytes: Cell<u64>,
    /// When the line was last drawn; `None` if it is not on the screen.
    drawn: Cell<Option<Instant>>,
}

impl Progress {
    /// Creates a progress line that is shown only if standard error is a terminal.
    pub fn on_terminal() -> Self {
        Self { shown: can_erase(&stderr()), ..Self::hidden() }
    }

    /// Creates a progress line that is never shown.
    pub fn hidden() -> Self {
        let (total_bytes, done_bytes, drawn) = Default::default();
        Self { shown: false, begun: Instant::now(), total_bytes, done_bytes, drawn }
    }

    /// Adds `bytes` to the expected total.
    pub fn expect(&self, bytes: u64) {
        self.total_bytes.set(self.total_bytes.get().saturating_add(bytes));
    }

    /// Sets the number of bytes completed.
    pub fn reached(&self, bytes: u64) {
        self.done_bytes.set(bytes);
        self.draw(|| {
            let of = self.total_bytes.get();
            let amount = format!("{} of {} MiB", bytes >> 20, of >> 20);
            Work { done: bytes, of, amount, bytes }
        });
    }

    /// Returns the number of bytes completed.
    pub fn done_bytes(&self) -> u64 {
        self.done_bytes.get()
    }

    /// Shows how many segments have been read, and their size.
    pub fn scrubbed(&self, done: u64, of: u64, bytes: u64) {
        self.draw(|| {
            let amount = format!("{done} of {of} segments, {} MiB", bytes >> 20);
            Work { done, of, amount, bytes }
        });
    }

    /// Shows how many items have passed a stage. `stage` follows the numbers, as in `files copied`.
    pub fn counted(&self, done: usize, of: usize, stage: &str) {
        let done = done.min(of) as u64;
        let of = of as u64;
        self.draw(|| Work { done, of, amount: format!("{done} of {of} {stage}"), bytes: 0 });
    }

    /// Shows how much has been read, if the total is unknown and the work has taken a while.
    pub fn read(&self, bytes: u64) {
        let elapsed = self.begun.elapsed();
        if elapsed >= ESTIMATE_DELAY {
            self.draw_line(|_| format!("working for {}, {} MiB read", span(elapsed), bytes >> 20));
        }
    }

    /// Whether standard error is a terminal that shows the line.
    pub fn is_shown(&self) -> bool {
        self.shown
    }

    fn draw(&self, work: impl FnOnce() -> Work) {
        self.draw_line(|width| work().line(self.begun.elapsed(), width));
    }

    fn draw_line(&self, line: impl FnOnce(usize) -> String) {
        if self.shown && self.drawn.get().is_none_or(|drawn| drawn.elapsed() >= REDRAW_INTERVAL) {
            self.drawn.set(Some(Instant::now()));
            let width = columns(stderr()).unwrap_or(USUAL_WIDTH);
            let _ = write!(stderr(), "\r{}\x1b[K", line(width));
        }
    }

    /// Clears the progress line, so that other output can be printed.
    pub fn clear(&self) {
        if self.drawn.take().is_some() {
            let _ = write!(stderr(), "\r\x1b[K");
        }
    }
}

/// A snapshot of the progress.
struct Work {
    done: u64,
    of: u64,
    /// The completed and total amounts, formatted with their unit.
    amount: String,
    /// The number of bytes read so far.
    bytes: u64,
}

impl Work {
    /// Returns one line for a terminal of this width, omitting the parts that do not fit.
    fn line(&self, elapsed: Duration, width: usize) -> String {
        let done = self.done.min(self.of);
        // If there is no work to do, the bar is full.
        let share = |whole: usize| (whole as u64 * done).checked_div(self.of);
        let share = |whole: usize| share(whole).map_or(whole, |share| share as usize);
        let is_known = elapsed >= ESTIMATE_DELAY;
        let left = remaining(done, self.of, elapsed).filter(|_| is_known);
        let left = left.map(|left| format!("{} left", span(left)));
        let mib = self.bytes as f64 / f64::from(1 << 20);
        let rate = (is_known && self.bytes > 0)
            .then(|| format!("{:.1} MiB/s", mib / elapsed.as_secs_f64()));
        let mut line = format!("{:>3} %", share(100));
        for figure in left.into_iter().chain([self.amount.clone()]).chain(rate) {
            if line.len() + figure.len() + 2 < width {
                line += &format!(", {figure}");
            }
        }
        let bar = width.saturating_sub(line.len() + 4).min(MAX_BAR_WIDTH);
        if bar >= MIN_BAR_WIDTH {
            line = format!("[{:<bar$}] {line}", "#".repeat(share(bar)));
        }
        line
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn work(done: u64, of: u64) -> Work {
        Work { done, of, amount: format!("{done} of {of} segments"), bytes: done << 20 }
    }

    #[test]
    fn a_line_shows_amount_rate_and_remaining_time() {
        let line = |seconds, width| work(1, 4).line(Duration::from_secs(seconds), width);
        assert_eq!(line(0, 50), "[######                  ]  25 %, 1 of 4 segments");
        assert_eq!(line(2, 50), " 25 %, 6 s left, 1 of 4 segments, 0.5 MiB/s");
        assert!(line(2, 200).starts_with(&format!("[{}{}]  25 %", "#".repeat(10), " ".repeat(30))));
    }

    #[test]
    fn a_line_never_fills_the_terminal() {
        for width in [1, 20, 40, 80, 200] {
            let line = work(1_000_000, 4_000_000).line(Duration::from_secs(90_000), width);
            assert!(line.len() < width.max(6), "{width}: {line}");
        }
    }

    #[test]
    fn empty_and_excess_work_show_100_percent() {
        assert!(work(0, 0).line(Duration::ZERO, 80).contains("#] 100 %"));
        assert!(work(9, 4).line(Duration::ZERO, 80).contains("#] 100 %"));
    }
}
