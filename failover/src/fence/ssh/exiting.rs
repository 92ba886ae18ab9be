//! Recognizes a process that still holds its port, but never runs its own code again.
//!
//! The kernel frees the memory of a killed process before it closes the sockets. A thread that waits
//! for a hung disk even keeps them open until the disk responds.

use super::connection::Connection;
use super::probe::owners_in_last_line;

/// The line that precedes the threads that hold one listening socket.
const SOCKET_MARK: &str = "zkfc-rs: socket";

/// Whether all processes in the last line of `pids` are exiting after a SIGKILL.
pub(super) async fn are_exiting(connection: &Connection, pids: &str) -> bool {
    let Some(pids) = owners_in_last_line(pids) else { return false };
    for pid in pids {
        let status = connection.run(&format!("cat /proc/{pid}/status")).await.success();
        if !status.is_some_and(|status| is_exiting(&status)) {
            return false;
        }
    }
    true
}

/// Whether the port belongs to a process whose main thread has exited, and whose other threads are
/// exiting. `fuser` and `ss` do not find that process, because they examine only its main thread.
pub(super) async fn is_held_by_exiting_threads(connection: &Connection, port: u16) -> bool {
    let script = format!(
        "sh -c 'cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | \
         while read -r slot own peer state queues timer retries user probes inode rest; do \
         case \"$state $own\" in \"0A \"*:{port:04X}) echo \"{SOCKET_MARK}\" ;; *) continue ;; esac; \
         for zombie in $(grep -ls \"^State:.Z\" /proc/[0-9]*/status); do \
         tasks=${{zombie%/status}}/task; \
         if ls -l $tasks/*/fd 2>/dev/null | grep -qF \"socket:[$inode]\"; then \
         cat $tasks/*/status; fi; done; done'"
    );
    connection.run(&script).await.success().is_some_and(|output| lists_only_exiting(&output))
}

/// Whether each socket in the output has threads, and all of those that remain are exiting.
fn lists_only_exiting(output: &str) -> bool {
    let mut sockets = output.split(SOCKET_MARK).skip(1).peekable();
    sockets.peek().is_some()
        && sockets.all(|socket| {
            let threads = socket.split("\nName:").skip(1);
            let mut remaining = threads.filter(|status| !is_zombie(status)).peekable();
            remaining.peek().is_some() && remaining.all(is_exiting)
        })
}

/// Whether a `status` file in `/proc` shows a pending SIGKILL. The kernel also sends that signal to
/// the other threads of a process that exits. A zombie without other threads holds no port.
fn is_exiting(status: &str) -> bool {
    const SIGKILL_MASK: u64 = 1 << 8;
    let has_sigkill = |name| {
        let pending = field(status, name).and_then(|mask| u64::from_str_radix(mask, 16).ok());
        pending.is_some_and(|mask| mask & SIGKILL_MASK != 0)
    };
    let has_exited = is_zombie(status) && field(status, "Threads:") == Some("1");
    (has_sigkill("ShdPnd:") || has_sigkill("SigPnd:")) && !has_exited
}

fn is_zombie(status: &str) -> bool {
    field(status, "State:") == Some("Z (zombie)")
}

fn field<'a>(status: &'a str, name: &str) -> Option<&'a str> {
    status.lines().find_map(|line| line.strip_prefix(name)).map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_remaining_thread_of_every_socket_must_be_exiting() {
        let thread = |state, own: u64, shared: u64| {
            format!("Name:\tjava\nState:\t{state}\nSigPnd:\t{own:016x}\nShdPnd:\t{shared:016x}\n")
        };
        let main = format!("{SOCKET_MARK}\n{}", thread("Z (zombie)", 0, 0));
        let (killed, aborted) = (thread("D (disk sleep)", 0, 0x100), thread("D", 0x100, 0));
        let running = thread("S (sleeping)", 0x4000, 0);
        for (output, expected) in [
            (format!("banner\n{main}{killed}"), true),
            (format!("{main}{aborted}{main}{killed}"), true),
            (format!("{main}{killed}{running}"), false),
            (format!("{main}{killed}{SOCKET_MARK}\n"), false),
            (main.clone(), false),
            (killed.clone(), false),
        ] {
            assert_eq!(lists_only_exiting(&output), expected, "{output}");
        }
    }
}
