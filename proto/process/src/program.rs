//! Runs other programs, such as `getent`.

use std::{
    io::Read,
    process::{Child, Command, Stdio},
    thread,
    time::{Duration, Instant},
};

/// The timeout of a command that queries a directory service or DNS. Hadoop has no such timeout.
/// It is long because the fallback result is cached, and may deny access to a NameNode.
pub const LOOKUP_TIMEOUT: Duration = Duration::from_secs(60);

/// The interval at which a running command is checked.
const POLL: Duration = Duration::from_millis(2);

/// The maximum amount of output that is read from a command, in bytes.
const MAX_OUTPUT_BYTES: u64 = 64 << 10;

/// Returns the output of a short command if it succeeds within `limit`. A command that takes longer
/// is killed. The output must fit into a pipe buffer (64 KiB). The commands that this crate runs
/// print far less.
pub fn run_with_timeout(program: &str, args: &[&str], limit: Duration) -> Option<String> {
    let spawn = |program: &str| {
        let mut command = Command::new(program);
        command.args(args).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()
    };
    // The check before a controller's reload runs with an unusable PATH.
    let mut child = spawn(program).or_else(|_| spawn(&format!("/usr/bin/{program}"))).ok()?;
    if !ends_well(&mut child, Instant::now() + limit) {
        return None;
    }
    let mut text = String::new();
    child.stdout.take()?.take(MAX_OUTPUT_BYTES).read_to_string(&mut text).ok()?;
    Some(text)
}

fn ends_well(child: &mut Child, deadline: Instant) -> bool {
    loop {
        match child.try_wait() {
            Ok(Some(status)) => return status.success(),
            Ok(None) if Instant::now() < deadline => thread::sleep(POLL),
            _ => break,
        }
    }
    let _ = child.kill();
    let _ = child.wait();
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_is_read_and_failure_is_none() {
        let limit = Duration::from_secs(10);
        assert_eq!(run_with_timeout("echo", &["a"], limit).as_deref(), Some("a\n"));
        assert_eq!(run_with_timeout("false", &[], limit), None);
        assert_eq!(run_with_timeout("no-such-program-here", &[], limit), None);
    }

    #[test]
    fn a_command_that_hangs_is_killed() {
        let started = Instant::now();
        assert_eq!(run_with_timeout("sleep", &["60"], Duration::from_millis(20)), None);
        assert!(started.elapsed() < Duration::from_secs(30));
    }
}
