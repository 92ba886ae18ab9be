use std::fs;
use std::sync::LazyLock;

use failover::fence::Fencer;
use failover::settings::{CommaRule, FenceConfigError, FenceOptions};
use hadoop_conf::{Configuration, Environment, HostPort, TimeUnit, java_trim};
use hadoop_process::host::files::MAX_FILE_BYTES;
use regex::Regex;
use tempfile::TempDir;

thread_local! {
    static DIRECTORY: TempDir = directory();
}

/// Checks that a site file is read or refused, and that every value has every type or an error.
pub(super) fn check_configuration(data: &[u8]) {
    let environment = Environment::empty().with_variable("HOME", "/h").with_property("user", "u");
    let mut conf = Configuration::empty(environment);
    DIRECTORY.with(|directory| {
        let path = directory.path().join("hdfs-site.xml");
        fs::write(&path, data).unwrap_or_else(|error| panic!("{error}"));
        conf.set_conf_dir(directory.path());
        if let Err(error) = conf.add_resource("hdfs-site.xml") {
            assert!(!error.to_string().is_empty());
        }
    });
    let keys: Vec<String> = conf.properties().map(|property| property.key).collect();
    for key in keys {
        check_key(&conf, &key);
    }
}

/// Creates a folder, in memory if possible: fuzzing writes a file each time.
pub(super) fn directory() -> TempDir {
    let made = TempDir::new_in("/dev/shm").or_else(|_| TempDir::new());
    made.unwrap_or_else(|error| panic!("{error}"))
}

fn check_key(conf: &Configuration, key: &str) {
    // As in Java: every reader trims what it asks for, and a name as an attribute keeps its space.
    let is_reachable = key == java_trim(key);
    assert_eq!(conf.raw(key).is_some(), is_reachable, "{key:?} is listed");
    if let Ok(Some(value)) = conf.string(key) {
        assert!(value.len() as u64 <= MAX_FILE_BYTES, "{key}: {} bytes", value.len());
        let _ = HostPort::parse(&value, 8485);
    }
    let _ = conf.trimmed(key);
    let _ = conf.int(key);
    let _ = conf.long_bytes(key);
    let _ = conf.float(key);
    let _ = conf.boolean(key);
    let _ = conf.duration(key, TimeUnit::Seconds);
    let _ = conf.duration_in(key, TimeUnit::Milliseconds);
    let _ = conf.strings(key);
    let _ = conf.socket_address(key, 8485);
    let _ = (conf.is_final(key), conf.origin(key));
}

/// A line as Java's regular expressions match it: a dot matches no line terminator.
static LINE: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"\A([a-zA-Z0-9.$]+)(?:\(([^\r\n\u{85}\u{2028}\u{2029}]+)\))?\z";
    Regex::new(pattern).unwrap_or_else(|error| panic!("{error}"))
});

/// Checks a value of `dfs.ha.fencing.methods`: Java can read every value that is accepted, and it
/// has a method to fence with.
pub(super) fn check_fencing(data: &[u8]) {
    let Ok(value) = std::str::from_utf8(data) else { return };
    let outcomes = [CommaRule::Java, CommaRule::WholeText].map(|comma| accepted(value, comma));
    assert_eq!(outcomes[0], outcomes[1], "a comma decides what a valid method is");
    let lines = java_lines(value);
    match &outcomes[0] {
        Ok(()) => {
            assert!(!lines.is_empty(), "nothing to fence with");
            assert!(lines.iter().all(|line| is_method(line)), "Java refuses one of {lines:?}");
        }
        Err(FenceConfigError::NoMethods) => assert!(lines.is_empty(), "{lines:?}"),
        Err(FenceConfigError::Unreadable { line }) => {
            assert!(lines.contains(&line.as_str()) && !LINE.is_match(line), "{line:?}");
        }
        Err(error) => assert!(!error.to_string().is_empty()),
    }
}

fn accepted(value: &str, comma: CommaRule) -> Result<(), FenceConfigError> {
    let mut options = FenceOptions::default();
    options.shell.comma = comma;
    Fencer::parse(value, options).map(drop)
}

/// Returns the lines without comments, blanks and empty ones (`NodeFencer.parseMethods`).
fn java_lines(value: &str) -> Vec<&str> {
    let lines = value.split('\n').map(|line| line.find('#').map_or(line, |at| &line[..at]));
    lines.map(|line| line.trim_matches(|c| c <= ' ')).filter(|line| !line.is_empty()).collect()
}

fn is_method(line: &str) -> bool {
    let Some(parts) = LINE.captures(line) else { return false };
    let has_argument = parts.get(2).is_some();
    match &parts[1] {
        "shell" | "org.apache.hadoop.ha.ShellCommandFencer" => has_argument,
        name => matches!(name, "sshfence" | "org.apache.hadoop.ha.SshFenceByTcpPort"),
    }
}
