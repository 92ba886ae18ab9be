//! Tests of startup failures of the binary: the first line of the log names the key, the file and
//! the remedy, and the exit status is the same as that of Hadoop's ZKFC.

// A panic in a helper function fails the test that called it.
#![allow(unreachable_pub, clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod released;
mod unit_scripts;
mod watchdog;

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use tempfile::TempDir;

/// A valid configuration with two NameNodes, of which this host runs the first. The configured
/// ZooKeeper is not running.
const GOOD: [(&str, &str); 9] = [
    ("dfs.nameservices", "ns1"),
    ("dfs.ha.namenodes.ns1", "nn1,nn2"),
    ("dfs.namenode.rpc-address.ns1.nn1", "127.0.0.11:20101"),
    ("dfs.namenode.rpc-address.ns1.nn2", "127.0.0.12:20102"),
    ("dfs.ha.namenode.id", "nn1"),
    ("dfs.ha.automatic-failover.enabled", "true"),
    ("dfs.ha.fencing.methods", "shell(true)"),
    ("ha.zookeeper.quorum", "127.0.0.1:1"),
    ("ha.zookeeper.session-timeout.ms", "100"),
];

/// Creates site files from [`GOOD`], omitting the keys in `without` and adding those in `with`.
fn site(without: &[&str], with: &[(&str, &str)]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let kept = GOOD.iter().filter(|(key, _)| !without.contains(key));
    let (mut core, mut hdfs) = (String::new(), String::new());
    for (key, value) in kept.chain(with) {
        let file = if key.starts_with("dfs.") { &mut hdfs } else { &mut core };
        let _ = writeln!(file, "<property><name>{key}</name><value>{value}</value></property>");
    }
    for (name, body) in [("core-site.xml", core), ("hdfs-site.xml", hdfs)] {
        // The files start with a byte order mark, like files saved on Windows.
        let text = format!("\u{feff}<configuration>\n{body}</configuration>\n");
        fs::write(folder.path().join(name), text.replace('\n', "\r\n")).unwrap();
    }
    folder
}

fn run(config: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_zkfc-rs"));
    command.env_clear().env("PATH", std::env::var_os("PATH").unwrap_or_default());
    command.args(arguments).arg("--config").arg(config).output().unwrap()
}

#[test]
#[expect(clippy::too_many_lines, reason = "a table of cases")]
fn the_first_line_names_the_key_the_file_and_the_remedy() {
    type Row<'a> = (&'a [&'a str], &'a [(&'a str, &'a str)], i32, [&'a str; 2]);
    let rows: [Row<'_>; 11] = [
        (
            &["dfs.nameservices"],
            &[],
            1,
            [
                "dfs.nameservices is empty; set it to the names of the cluster's nameservices",
                "hdfs-site.xml in DIR (from --config)",
            ],
        ),
        (
            &["dfs.nameservices"],
            &[("dfs.nameservice", "ns1")],
            1,
            [
                "DIR/hdfs-site.xml sets the unknown key dfs.nameservice;",
                "did you mean dfs.nameservices?",
            ],
        ),
        (
            &["dfs.ha.namenodes.ns1"],
            &[("dfs.ha.namenode.ns1", "nn1,nn2")],
            1,
            ["HA is not enabled for nameservice ns1", "sets the unknown key dfs.ha.namenode.ns1;"],
        ),
        (
            &["dfs.ha.automatic-failover.enabled"],
            &[("dfs.ha.automatic-failover.enabled.ns1", "false")],
            5,
            [
                "automatic failover is not enabled for ns1: set dfs.ha.automatic-failover.enabled",
                "dfs.ha.automatic-failover.enabled.ns1 is set by DIR/hdfs-site.xml",
            ],
        ),
        (
            &["ha.zookeeper.quorum"],
            &[],
            1,
            ["ha.zookeeper.quorum is not set", "belongs in core-site.xml in DIR (from --config)"],
        ),
        (
            &["ha.zookeeper.quorum"],
            &[("ha.zookeeper.qourum", "127.0.0.1:1")],
            1,
            [
                "ha.zookeeper.quorum is not set",
                "DIR/core-site.xml sets the unknown key ha.zookeeper.qourum",
            ],
        ),
        (
            &["ha.zookeeper.session-timeout.ms"],
            &[("ha.zookeeper.session-timeout.ms.ns1", "10s")],
            1,
            [
                "\"10s\", set by ha.zookeeper.session-timeout.ms.ns1 in DIR/core-site.xml",
                "expected",
            ],
        ),
        (
            &[],
            &[("ha.zookeeper.auth", "@/no/such/file")],
            1,
            ["ha.zookeeper.auth: /no/such/file: No such file", "is set by DIR/core-site.xml"],
        ),
        (
            &["dfs.ha.namenode.id"],
            &[],
            1,
            ["set dfs.ha.namenode.id", "dfs.ha.namenode.id belongs in hdfs-site.xml in DIR"],
        ),
        (
            &["dfs.namenode.rpc-address.ns1.nn2"],
            &[("dfs.namenode.rpc-adress.ns1.nn2", "127.0.0.12:20102")],
            1,
            [
                "HA is not enabled for nameservice ns1",
                "sets the unknown key dfs.namenode.rpc-adress.ns1.nn2; did you mean",
            ],
        ),
        (
            &[],
            &[],
            6,
            [
                "cannot connect to ZooKeeper at 127.0.0.1:1: no response from ZooKeeper (127.0.0.1:1: \
                 Connection refused",
                "ha.zookeeper.quorum is set by DIR/core-site.xml",
            ],
        ),
    ];
    for (without, with, status, texts) in rows {
        let config = site(without, with);
        let Output { status: ended, stderr, .. } = run(config.path(), &[]);
        let log = String::from_utf8(stderr).unwrap();
        let line = log.lines().next().unwrap_or_default();
        assert_eq!(ended.code(), Some(status), "{log}");
        assert!(line.contains("ERROR") && line.contains("failed to start: "), "{log}");
        for text in texts {
            let text = text.replace("DIR", config.path().to_str().unwrap());
            assert!(line.contains(&text), "no {text:?} in the first line of\n{log}");
        }
    }
}

#[test]
fn doctor_reports_configuration_errors_before_anything_is_started() {
    let config =
        site(&[], &[("dfs.ha.zkfc.prot", "8020"), ("ha.health-monitor.rpc-timeout.ms", "x")]);
    let Output { status, stdout, .. } = run(config.path(), &["doctor", "--json"]);
    assert_eq!(status.code(), Some(1));
    let report: serde_json::Value = serde_json::from_slice(&stdout).unwrap();
    let rows = report["findings"].as_array().unwrap();
    for (what, state, remedy) in [
        ("directory", "ok", ""),
        ("dfs.ha.zkfc.prot", "doubtful", "rename the key to dfs.ha.zkfc.port"),
        ("ha.health-monitor.rpc-timeout.ms", "bad", "core-site.xml"),
    ] {
        let row = rows.iter().find(|row| row["what"] == what).expect(what);
        let remedy_text = row["remedy"].as_str().unwrap_or_default();
        assert!(row["state"] == state && remedy_text.contains(remedy), "{row:#}");
    }
}
