//! Decides which signals stop a daemon.
//!
//! The other signals get a handler that does nothing. Unlike `SIG_IGN`, a handler is not inherited
//! by child processes such as fencing scripts.

use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::{env, fs, future, io};

use rustix::process::Signal;
use tokio::runtime::Builder;
use tokio::signal::unix::{self, SignalKind};
use tracing::warn;

/// The signals that terminate a process by default, although they neither request a shutdown nor
/// report a crash. `jstack` sends SIGQUIT, for example. Rust's runtime already ignores SIGPIPE.
const STRAY_SIGNALS: [Signal; 9] = [
    Signal::QUIT,
    Signal::USR1,
    Signal::ALARM,
    Signal::STKFLT,
    Signal::XFSZ,
    Signal::VTALARM,
    Signal::PROF,
    Signal::IO,
    Signal::POWER,
];

/// The real-time signals that glibc leaves to programs.
const REAL_TIME_SIGNALS: RangeInclusive<i32> = 34..=64;

static SURVIVES_HANG_UP: AtomicBool = AtomicBool::new(false);

/// Makes this process survive the signals that have no meaning for a daemon. Call this first.
pub fn survive_stray_signals() {
    let ignored = IgnoredSignals::of_process();
    let stray = STRAY_SIGNALS.map(Signal::as_raw).into_iter().chain(REAL_TIME_SIGNALS);
    // While SIGCHLD is ignored, the kernel discards the exit statuses of fencing scripts.
    let child = Some(Signal::CHILD.as_raw()).filter(|signal| ignored.contains(*signal));
    discard(stray.filter(|signal| !ignored.contains(*signal)).chain(child));
    // The systemd units replace Hadoop's scripts, which start a daemon with `nohup`.
    if env::var_os("NOTIFY_SOCKET").is_some() {
        survive_hang_up();
    }
}

/// Makes this process survive SIGHUP, as if it had been started with `nohup`.
pub fn survive_hang_up() {
    SURVIVES_HANG_UP.store(true, Relaxed);
    // An ignored SIGHUP must stay ignored, because the new process of a hand-over inherits that.
    if !IgnoredSignals::of_process().contains(Signal::HUP.as_raw()) {
        discard([Signal::HUP.as_raw()]);
    }
}

/// Installs handlers that do nothing. Tokio keeps its handlers until the process exits.
fn discard(signals: impl IntoIterator<Item = i32>) {
    match Builder::new_current_thread().enable_io().build() {
        Ok(runtime) => {
            let _context = runtime.enter();
            for signal in signals {
                // This fails only for a signal that the C library or an emulator has reserved.
                let _ = unix::signal(SignalKind::from_raw(signal));
            }
        }
        Err(error) => warn!("cannot install the handlers for signals such as SIGQUIT: {error}"),
    }
}

/// A signal that requests a shutdown. As in a JVM, the signal has no effect if the process was
/// started with that signal ignored.
#[derive(Debug)]
pub struct StopSignal(Option<unix::Signal>);

impl StopSignal {
    /// Installs the handler, unless the signal is ignored.
    pub fn listen(kind: SignalKind) -> io::Result<Self> {
        let is_ignored = IgnoredSignals::of_process().contains(kind.as_raw_value())
            || (kind == SignalKind::hangup() && SURVIVES_HANG_UP.load(Relaxed));
        Ok(Self(if is_ignored { None } else { Some(unix::signal(kind)?) }))
    }

    /// Waits for the signal.
    pub async fn received(self) {
        let Some(mut signal) = self.0 else { return future::pending().await };
        signal.recv().await;
    }
}

/// A bit mask of the signals whose action is `SIG_IGN`.
struct IgnoredSignals(u64);

impl IgnoredSignals {
    /// Without `/proc`, no signal counts as ignored.
    fn of_process() -> Self {
        let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
        let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
        Self(mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).unwrap_or(0))
    }

    fn contains(&self, signal: i32) -> bool {
        (self.0 >> (signal - 1)) & 1 == 1
    }
}
