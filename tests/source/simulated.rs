//! Checks that the code that runs under a seed takes its tasks, time and random numbers from the
//! simulation. Clippy has only one list of banned functions, and that list belongs to the engines.

use std::fs;

use regex::Regex;

use super::{files_below, root, shown};

const SIMULATED_FOLDERS: [&str; 6] =
    ["runtime", "zookeeper/client", "journals", "namenode", "rpc", "self_fencing"];

#[test]
fn simulated_code_does_not_bypass_the_simulation() {
    let banned = r"tokio::(task::)?spawn|tokio::net|rand::(rng|random)|SystemTime::now|std::time::Instant::now|use std::time::.*Instant";
    let banned = Regex::new(banned).unwrap();
    let source = root().join("failover/src");
    let files =
        SIMULATED_FOLDERS.iter().flat_map(|folder| files_below(&source.join(folder), ".rs"));
    let files = files.chain(files_below(&root().join("journalnode/src/restart"), ".rs"));
    let files = files.chain(files_below(&root().join("proto/peers/src/restart"), ".rs"));
    let files = files.chain(files_below(&root().join("proto/health/src/stop"), ".rs"));
    for file in files.chain([source.join("daemon.rs")]).filter(|file| !file.ends_with("tests.rs")) {
        let text = fs::read_to_string(&file).unwrap();
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        let found = banned.find(code).map(|found| found.as_str());
        assert_eq!(found, None, "{}: use `task`, `tokio::time` or `hadoop_ipc::net`", shown(&file));
    }
}
