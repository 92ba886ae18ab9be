//! Tests of the scripts through which the systemd units read the output of `zkfc-rs`.

use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::process::Command;

use rustix::process::Signal;

use super::site;

const RELOAD: &str = include_str!("../../../scripts/package/files/reload-zkfc-rs");

/// Runs `reload-zkfc-rs` for a stand-in of the controller. Returns the script's messages if it has
/// refused the reload. `filter` is a `sed` program that changes the output of `doctor`.
fn refusal(without: &[&str], with: &[(&str, &str)], filter: &str) -> Option<String> {
    let config = site(without, with);
    let program = config.path().join("zkfc-rs");
    let binary = env!("CARGO_BIN_EXE_zkfc-rs");
    let wrapper = format!("set -o pipefail; '{binary}' \"$@\" | /bin/sed '{filter}'");
    fs::write(&program, wrapper).unwrap();
    let script = RELOAD.replace("/usr/bin/zkfc-rs", &format!("/bin/bash {}", program.display()));
    let mut controller = Command::new("sleep").arg("600").spawn().unwrap();
    let mut command = Command::new("bash");
    command.args(["-c", &script, "reload", &controller.id().to_string(), "--config"]);
    let output = command.arg(config.path()).output().unwrap();
    if !output.status.success() {
        controller.kill().unwrap();
    }
    let is_reloaded = controller.wait().unwrap().signal() == Some(Signal::USR2.as_raw());
    assert_eq!(is_reloaded, output.status.success(), "{output:?}");
    (!is_reloaded).then(|| String::from_utf8(output.stderr).unwrap())
}

#[test]
fn only_a_bad_setting_or_a_missing_namenode_prevents_a_reload() {
    // 0.2.0 does not print the key, and a later release may reword the row.
    for filter in [r#"s/,"local_namenode":[^}]*//"#, r#"s/"runs /"has /"#] {
        // ZooKeeper is down, which is bad, but no fault of the configuration.
        let removed_key = [("dfs.ha.zkfc.rs.exit-without-zookeeper", "true")];
        assert_eq!(refusal(&[], &removed_key, filter), None);

        let text = refusal(&[], &[("ha.zookeeper.session-timeout.ms", r#"a"}"#)], filter).unwrap();
        assert!(text.starts_with("ha.zookeeper.session-timeout.ms: "), "{text}");

        let text = refusal(&["dfs.ha.namenode.id"], &[], filter).unwrap();
        assert!(text.contains("do not assign a NameNode"), "{text}");
    }
}
