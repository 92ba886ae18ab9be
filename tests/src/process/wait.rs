use std::ffi::{OsStr, OsString};
use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use rustix::process::Pid;

/// The interval between checks of a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(40);

/// The maximum polling interval. An expensive check, such as `haadmin`, must not take the CPU from
/// the JVM that it waits for.
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Polls `probe` until it returns `Some`, for at most `limit`.
///
/// An `Err` of `probe` means "not yet" and is shown after a timeout: a starting daemon refuses
/// connections, which is not a reason to give up.
pub fn wait_until<T>(
    what: &str,
    limit: Duration,
    mut probe: impl FnMut() -> Result<Option<T>>,
) -> Result<T> {
    let deadline = Instant::now() + limit;
    loop {
        let begun = Instant::now();
        let last = match probe() {
            Ok(Some(value)) => return Ok(value),
            Ok(None) => None,
            Err(error) => Some(error),
        };
        if Instant::now() >= deadline {
            match last {
                Some(error) => return Err(error.context(format!("{what}: not within {limit:?}"))),
                None => bail!("{what}: not within {limit:?}"),
            }
        }
        std::thread::sleep((begun.elapsed() * 10).clamp(POLL_INTERVAL, MAX_POLL_INTERVAL));
    }
}

/// Returns the start time of the process, in clock ticks since boot; `None` if it does not exist or
/// is a zombie. The main thread can be a zombie while other threads still hold the sockets.
pub fn start_time(pid: Pid) -> Option<String> {
    let stat = fs::read_to_string(format!("/proc/{}/stat", pid.as_raw_nonzero())).ok()?;
    // The name in parentheses may hold anything; the state and the numbers come after it.
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
    let state = fields.next()?;
    let threads = fields.nth(16)?;
    (state != "Z" || threads != "1").then(|| fields.nth(1).map(str::to_owned)).flatten()
}

/// The place where a command runs: this machine, or the namespaces of a lab host.
#[derive(Debug, Clone, Default)]
pub struct Launcher {
    prefix: Vec<OsString>,
}

impl Launcher {
    /// Returns the launcher of commands on this machine as it is.
    pub fn here() -> Self {
        Self::default()
    }

    /// Returns a launcher through `prefix`, a program that ends in exec of its remaining arguments.
    pub fn through<S: AsRef<OsStr>>(prefix: impl IntoIterator<Item = S>) -> Self {
        Self { prefix: prefix.into_iter().map(|word| word.as_ref().to_owned()).collect() }
    }

    /// Returns a launcher at the same place, through another program that ends in exec of its
    /// remaining arguments.
    pub fn then<S: AsRef<OsStr>>(&self, words: impl IntoIterator<Item = S>) -> Self {
        let words = words.into_iter().map(|word| word.as_ref().to_owned());
        Self { prefix: self.prefix.iter().cloned().chain(words).collect() }
    }

    /// Returns the words in front of a command.
    pub fn prefix(&self) -> &[OsString] {
        &self.prefix
    }

    /// Returns a command that dies with the thread that starts it.
    ///
    /// A test runner that is killed runs no destructors; setpriv asks the kernel to do their work,
    /// and every prefix execs, so the child's pid is the daemon's.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new("setpriv");
        command.args(["--pdeathsig", "KILL", "--"]).args(&self.prefix).arg(program);
        command
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn polling_continues_after_an_error() {
        let mut looks = 0;
        let seen = wait_until("third look", Duration::from_secs(5), || {
            looks += 1;
            if looks < 3 { bail!("refused") } else { Ok(Some(looks)) }
        });
        assert_eq!(seen.unwrap(), 3);
    }

    #[test]
    fn the_last_error_is_in_the_message() {
        let result: Result<()> = wait_until("port", Duration::ZERO, || bail!("refused"));
        assert!(format!("{:#}", result.unwrap_err()).contains("refused"));
    }
}
