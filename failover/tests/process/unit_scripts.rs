//! Tests of the scripts through which the systemd units run `zkfc-rs`.

use std::io::ErrorKind;
use std::net::TcpListener;
use std::os::unix::process::ExitStatusExt;
use std::process::Command;

use rustix::process::Signal;

use super::site;

const BINARY: &str = env!("CARGO_BIN_EXE_zkfc-rs");
const RELOAD: &str = include_str!("../../../scripts/package/files/reload-zkfc-rs");

/// Runs `reload-zkfc-rs` for a stand-in of the controller. Returns the script's messages if it has
/// refused the reload. `check` is the command that runs `zkfc-rs`.
fn refusal(without: &[&str], with: &[(&str, &str)], check: &str) -> Option<String> {
    let config = site(without, with);
    let script = RELOAD.replace("/usr/bin/zkfc-rs", check);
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
fn a_reload_contacts_no_server() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    server.set_nonblocking(true).unwrap();
    let address = server.local_addr().unwrap().to_string();
    let with = [
        ("ha.zookeeper.quorum", address.as_str()),
        ("dfs.namenode.rpc-address.ns1.nn2", &address),
        ("dfs.namenode.shared.edits.dir", &format!("qjournal://{address}/ns1")),
        ("dfs.ha.zkfc.rs.exit-without-zookeeper", "true"),
    ];
    assert_eq!(refusal(&[], &with, BINARY), None);
    assert_eq!(server.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn a_value_that_harms_only_hadoop_allows_a_reload() {
    let with = [
        ("hadoop.http.authentication.type", "kerberos"),
        ("hadoop.http.authentication.kerberos.endpoint.whitelist", "/overview.json"),
    ];
    assert_eq!(refusal(&[], &with, BINARY), None);
}

#[test]
fn a_bad_setting_a_missing_namenode_or_a_timeout_prevents_a_reload() {
    let text = refusal(&[], &[("ha.zookeeper.session-timeout.ms", r#"a"}"#)], BINARY).unwrap();
    assert!(text.contains("ha.zookeeper.session-timeout.ms"), "{text}");
    for key in ["dfs.ha.namenode.id", "dfs.ha.fencing.methods"] {
        let text = refusal(&[key], &[], BINARY).unwrap();
        assert!(text.contains(key), "{text}");
    }
    let text = refusal(&[], &[], "sh -c 'exit 124'").unwrap();
    assert!(text.contains("did not finish"), "{text}");
}
