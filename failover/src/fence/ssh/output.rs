use hadoop_process::plural::counted;

use super::connection::CommandResult;
use crate::fence::process::{LogLevel, OutputLog};

/// Logs the output of a remote command that kills the NameNode.
pub(super) fn log_output(command: &str, result: &CommandResult) {
    let log = OutputLog::new(command);
    if let CommandResult::Exited { stdout, stderr, .. } = result {
        stdout.trim_start().lines().for_each(|line| log.line(line, LogLevel::Info));
        let (hidden, rest): (Vec<_>, Vec<_>) =
            stderr.lines().partition(|line| is_hidden_file(line));
        rest.iter().for_each(|line| log.line(line, LogLevel::Warn));
        if !hidden.is_empty() {
            let files = counted(hidden.len(), "open file");
            let line = format!("skipped {files} of processes that this user cannot inspect");
            log.line(&line, LogLevel::Info);
        }
    }
}

/// Whether a line has the form `Cannot stat file /proc/1/fd/0: Permission denied`. When not run as
/// root, `fuser -v` prints this message for every open file of other users.
fn is_hidden_file(line: &str) -> bool {
    line.contains("/proc/") && line.contains("/fd/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_that_fuser_may_not_see_are_counted_and_not_shown() {
        assert!(is_hidden_file("Cannot stat file /proc/140/fd/255: Permission denied"));
        for line in [
            "                     USER        PID ACCESS COMMAND",
            "8020/tcp:            hdfs       1234 F.... java",
            "Could not kill process 1234: Operation not permitted",
        ] {
            assert!(!is_hidden_file(line), "{line}");
        }
    }
}
