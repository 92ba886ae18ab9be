//! Writes the log in a thread of its own, so that no decision waits for the log's reader or disk.
//!
//! The crate `tracing-appender` does not fit: it limits lines rather than bytes, does not report
//! failed writes, and prints to standard output if the log is stalled at exit.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::collections::VecDeque;
use std::io::{self, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use std::{mem, panic, thread};

use jiff::Timestamp;
use parking_lot::{Condvar, Mutex, MutexGuard};
use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;
use serde_json::json;

use crate::logging::{LogFormat, OneLine};
use crate::plural::counted;

/// The size of the queue. If the queue is full, the oldest lines are dropped.
const MAX_QUEUED_BYTES: usize = 4 << 20;

/// How long an exit waits for the log. The time for which the log has already been stalled counts.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a panic waits for the log, because the process may abort or be killed next.
const PANIC_FLUSH_TIMEOUT: Duration = Duration::from_millis(100);

static QUEUE: OnceLock<Arc<LogQueue>> = OnceLock::new();

/// Standard error as the destination of a log. Each write must be a whole line.
///
/// After [`BackgroundLog::start`], a write never blocks. Tools do not call that function, so their
/// output is always complete.
#[derive(Clone, Copy, Debug)]
pub struct LogOutput;

impl Write for LogOutput {
    /// Never fails, because there is no other place to report the error.
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        match QUEUE.get() {
            Some(queue) => queue.push(line.to_vec()),
            None => drop(io::stderr().write_all(line)),
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A guard that waits for the queued lines when it is dropped. Keep it until `main` returns.
#[derive(Debug)]
#[must_use]
pub struct BackgroundLog(());

impl BackgroundLog {
    /// Sends [`LogOutput`] and panic messages through the queue. If no thread can be started, they
    /// are still written directly.
    pub fn start(format: LogFormat) -> Self {
        if let Ok(queue) = LogQueue::start(io::stderr(), format)
            && QUEUE.set(queue).is_ok()
        {
            panic::set_hook(Box::new(move |panic| log_panic(format, panic)));
        }
        Self(())
    }
}

impl Drop for BackgroundLog {
    fn drop(&mut self) {
        if let Some(queue) = QUEUE.get() {
            queue.flush(FLUSH_TIMEOUT);
        }
    }
}

fn log_panic(format: LogFormat, panic: &panic::PanicHookInfo<'_>) {
    let mut message = format!("thread '{}' {panic}", thread::current().name().unwrap_or_default());
    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        message = format!("{message}\n{backtrace}");
    }
    let line = format_line(format, "ERROR", &message);
    let _ = OneLine::new(LogOutput, false).write_all(line.as_bytes());
    if let Some(queue) = QUEUE.get() {
        queue.flush(PANIC_FLUSH_TIMEOUT);
    }
}

/// Formats a line as `tracing` does. Log levels do not suppress such a line.
fn format_line(format: LogFormat, level: &str, message: &str) -> String {
    let time = format!("{:.6}", Timestamp::now());
    let target = module_path!();
    match format {
        LogFormat::Text => format!("{time} {level:>5} {target}: {message}\n"),
        LogFormat::Json => {
            let line =
                json!({"timestamp": time, "level": level, "message": message, "target": target});
            format!("{line}\n")
        }
    }
}

#[derive(Default)]
struct LogQueue {
    state: Mutex<QueueState>,
    filled: Condvar,
    emptied: Condvar,
}

#[derive(Default)]
struct QueueState {
    lines: VecDeque<Vec<u8>>,
    bytes: usize,
    /// The number of lines that were dropped before the first queued line.
    dropped: usize,
    /// The time at which the write in progress began.
    writing_since: Option<Instant>,
}

impl LogQueue {
    fn start(output: impl AsFd + Send + 'static, format: LogFormat) -> io::Result<Arc<Self>> {
        let queue = Arc::new(Self::default());
        let shared = Arc::clone(&queue);
        let write = move || shared.write_forever(output.as_fd(), format);
        thread::Builder::new().name("log".to_owned()).spawn(write)?;
        Ok(queue)
    }

    fn push(&self, line: Vec<u8>) {
        let mut state = self.state();
        while state.bytes + line.len() > MAX_QUEUED_BYTES && state.pop().is_some() {
            state.dropped += 1;
        }
        state.bytes += line.len();
        state.lines.push_back(line);
        drop(state);
        self.filled.notify_one();
    }

    fn flush(&self, timeout: Duration) {
        let mut state = self.state();
        let stalled_for = state.writing_since.map(|since| since.elapsed()).unwrap_or_default();
        let is_busy =
            |state: &mut QueueState| state.writing_since.is_some() || !state.lines.is_empty();
        self.emptied.wait_while_for(&mut state, is_busy, timeout.saturating_sub(stalled_for));
    }

    fn write_forever(&self, output: BorrowedFd<'_>, format: LogFormat) {
        let mut output = LineOutput { output, has_partial_line: false };
        let mut unreported = 0;
        loop {
            let (dropped, line) = self.await_line();
            unreported += dropped;
            if unreported > 0 && output.write_line(drop_notice(format, unreported).as_bytes()) {
                unreported = 0;
            }
            if unreported > 0 || !output.write_line(&line) {
                unreported += 1;
            }
        }
    }

    /// Returns the number of lines that were dropped before the next line, and that line.
    fn await_line(&self) -> (usize, Vec<u8>) {
        let mut state = self.state();
        loop {
            if let Some(line) = state.pop() {
                state.writing_since = Some(Instant::now());
                return (mem::take(&mut state.dropped), line);
            }
            state.writing_since = None;
            self.emptied.notify_all();
            self.filled.wait(&mut state);
        }
    }

    fn state(&self) -> MutexGuard<'_, QueueState> {
        self.state.lock()
    }
}

impl QueueState {
    fn pop(&mut self) -> Option<Vec<u8>> {
        let line = self.lines.pop_front()?;
        self.bytes -= line.len();
        Some(line)
    }
}

fn drop_notice(format: LogFormat, lines: usize) -> String {
    let message = format!(
        "dropped {} because the log did not accept output; check the program that reads the log, \
         and the free space on the log's disk",
        counted(lines, "log line")
    );
    format_line(format, "WARN", &message)
}

/// Writes to a descriptor directly, because `io::Stderr` holds a lock while it blocks.
struct LineOutput<'a> {
    output: BorrowedFd<'a>,
    /// Whether a write has failed in the middle of a line, as it does when a disk fills up.
    has_partial_line: bool,
}

impl LineOutput<'_> {
    /// Returns whether the whole line was written.
    fn write_line(&mut self, line: &[u8]) -> bool {
        (!self.has_partial_line || self.write_all(b"\n")) && self.write_all(line)
    }

    fn write_all(&mut self, mut bytes: &[u8]) -> bool {
        while !bytes.is_empty() {
            match rustix::io::write(self.output, bytes) {
                // The parent process may have made the descriptor non-blocking.
                Err(Errno::AGAIN | Errno::INTR) => {
                    let _ = poll(&mut [PollFd::new(&self.output, PollFlags::OUT)], None);
                }
                Ok(0) | Err(_) => return false,
                Ok(written) => {
                    bytes = &bytes[written..];
                    self.has_partial_line = !bytes.is_empty();
                }
            }
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::io::{BufRead, BufReader};
    use std::os::unix::net::UnixStream;

    use rustix::fs::{CWD, Mode, mkfifoat};

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(60);

    #[test]
    fn a_stalled_reader_blocks_nothing_and_every_line_is_written_or_counted() {
        const LINES: usize = 10_000;
        for is_non_blocking in [false, true] {
            let (output, reader) = UnixStream::pair().unwrap();
            output.set_nonblocking(is_non_blocking).unwrap();
            reader.set_read_timeout(Some(TIMEOUT)).unwrap();
            let queue = LogQueue::start(output, LogFormat::Text).unwrap();
            (0..LINES).for_each(|number| queue.push(format!("{number:1000}\n").into()));
            queue.flush(Duration::from_millis(10));
            assert!(queue.state().bytes <= MAX_QUEUED_BYTES);

            let mut lines = BufReader::new(reader).lines();
            let mut next = 0;
            while next < LINES {
                let line = lines.next().unwrap().unwrap();
                if let Some((_, notice)) = line.split_once("dropped ") {
                    next += notice.split(' ').next().unwrap().parse::<usize>().unwrap();
                } else {
                    assert_eq!(line.trim().parse(), Ok(next));
                    next += 1;
                }
            }
        }
    }

    #[test]
    fn failed_writes_are_reported_when_the_log_works_again() {
        let folder = tempfile::tempdir().unwrap();
        let pipe = folder.path().join("pipe");
        mkfifoat(CWD, &pipe, Mode::RWXU).unwrap();
        let first_reader = File::options().read(true).write(true).open(&pipe).unwrap();
        let mut output = File::create(&pipe).unwrap();
        drop(first_reader);
        // A child process of another test may briefly hold a copy of the reader.
        while output.write(b" ").is_ok() {}
        let queue = LogQueue::start(output, LogFormat::Json).unwrap();
        (0..3).for_each(|_| queue.push(b"lost\n".into()));
        queue.flush(TIMEOUT);

        let mut lines = BufReader::new(File::open(&pipe).unwrap()).lines().map(Result::unwrap);
        queue.push(b"kept\n".into());
        let notice: serde_json::Value = serde_json::from_str(&lines.next().unwrap()).unwrap();
        assert!(notice["message"].as_str().unwrap().starts_with("dropped 3 log lines"), "{notice}");
        assert_eq!(lines.next().unwrap(), "kept");
    }

    #[test]
    fn a_flush_waits_for_the_last_line() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let queue = LogQueue::start(file.reopen().unwrap(), LogFormat::Text).unwrap();
        (0..10_000).for_each(|_| queue.push(b"line\n".into()));
        queue.flush(TIMEOUT);
        assert_eq!(fs::read_to_string(file.path()).unwrap().lines().count(), 10_000);
    }
}
