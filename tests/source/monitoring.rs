//! Checks that no decision of a daemon depends on the monitoring.

use std::fs;

use regex::Regex;

use super::{shown, source_files};

/// The prefixes of the paths that may use the monitoring.
const MONITORING_USERS: [&str; 14] = [
    // This code collects or displays the state of a cluster.
    "proto/health/",
    "failover/src/monitor/",
    "failover/src/tools/",
    "journalnode/src/http/",
    "journalnode/src/overview/",
    "journalnode/src/tools/",
    // These files start the monitoring, or simulate a tool.
    "failover/src/daemon.rs",
    "journalnode/src/daemon/daemon.rs",
    "journalnode/src/simulation.rs",
    // These files build or send the controller's reports.
    "failover/src/rpc/calls.rs",
    "failover/src/rpc/zkfc_protocol.rs",
    "failover/src/runtime/handle.rs",
    "failover/src/runtime/recorder.rs",
    "failover/src/runtime/snapshot.rs",
];

/// Whether the code of a file, apart from its comments and tests, names a part of the monitoring.
fn uses_monitoring(pattern: &Regex, text: &str) -> bool {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
    code.lines().any(|line| !line.trim_start().starts_with("//") && pattern.is_match(line))
}

#[test]
fn no_decision_depends_on_monitoring() {
    let pattern = Regex::new(r"\bhadoop_health\b|\b(monitor|overview)::").unwrap();
    let mut files = source_files();
    files.retain(|file| uses_monitoring(&pattern, &fs::read_to_string(file).unwrap()));
    let mut users: Vec<_> = files.iter().map(|file| shown(file)).collect();
    for allowed in MONITORING_USERS {
        let count = users.extract_if(.., |file| file.starts_with(allowed)).count();
        assert!(count > 0, "{allowed} does not use the monitoring; remove it from the list");
    }
    users.retain(|file| !file.ends_with("tests.rs"));
    assert_eq!(users, [""; 0], "move what these files need to proto/peers");
}
