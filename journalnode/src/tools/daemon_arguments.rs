//! The arguments that start scripts pass to Hadoop's JournalNode, which ignores them. Any other
//! argument that an operator types is a mistake, and must not start a server.

use std::ffi::OsString;

const MAIN_CLASS: &str = "org.apache.hadoop.hdfs.qjournal.server.JournalNode";

/// Arguments that select the daemon, Hadoop's main class, and the startup options of HDFS daemons.
/// The empty string is included because a quoted, unset shell variable expands to it.
const EXACT: [&str; 11] = [
    "start",
    "run",
    "journalnode",
    MAIN_CLASS,
    "-regular",
    "-rollback",
    "-upgrade",
    "-server",
    "-ea",
    "--",
    "",
];

/// Prefixes of JVM options, for scripts in which this program has replaced `java`.
const JVM_PREFIXES: [&str; 7] = [
    "-X",
    "-verbose:",
    "-javaagent:",
    "-agentlib:",
    "-agentpath:",
    "--add-opens=",
    "--add-exports=",
];

/// JVM options whose value is the next argument.
const JVM_OPTIONS_WITH_VALUE: [&str; 4] = ["-cp", "-classpath", "--add-opens", "--add-exports"];

/// Skips the leading arguments that come from start scripts, and returns the remaining arguments.
/// `arguments` must not contain the program name or Hadoop's generic options.
pub(super) fn after_ignored(mut arguments: &[OsString]) -> &[OsString] {
    loop {
        let text = |index: usize| arguments.get(index).map(|argument| argument.to_string_lossy());
        let Some(first) = text(0) else { return arguments };
        let has_value = match text(1) {
            Some(value) if first == "--daemon" => value == "start",
            Some(_) => JVM_OPTIONS_WITH_VALUE.contains(&&*first),
            None => false,
        };
        if has_value {
            arguments = &arguments[2..];
        } else if EXACT.contains(&&*first) || JVM_PREFIXES.iter().any(|jvm| first.starts_with(jvm))
        {
            arguments = &arguments[1..];
        } else {
            return arguments;
        }
    }
}

/// Whether a start script or a systemd unit has built the command line. Both mark the process, so
/// that `pgrep` finds it.
pub(super) fn is_from_start_script(arguments: &[OsString]) -> bool {
    let mut arguments = arguments.iter().filter_map(|argument| argument.to_str());
    arguments.any(|argument| {
        argument == MAIN_CLASS || argument.trim_start_matches("-D").starts_with("proc_journalnode")
    })
}
