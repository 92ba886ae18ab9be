//! A node without `dfs.journalnode.edits.dir`, whose edits directory is Hadoop's default in `/tmp`.

use std::fs;
use std::process::Command;

use hadoop_proto::qjournal::IsFormattedResponseProto;
use rustix::process::{Signal, geteuid};

use super::support::{ConfigDir, Node, RawConnection, requests, site_file};

const CHOSEN: &str = "-Ddfs.journalnode.edits.dir=/tmp/hadoop/dfs/journalnode/";
const REFUSAL: &str = "Cannot create a journal in /tmp/hadoop/dfs/journalnode";
const ENTER: &str =
    r#"mkdir -p /tmp/hadoop && mount --bind "$1" /tmp/hadoop && shift && exec "$@""#;

fn without_edits_dir() -> ConfigDir {
    let config = ConfigDir::new(&[]);
    let settings = [
        ("dfs.journalnode.rpc-address", "127.0.0.1:0"),
        ("dfs.journalnode.http-address", "127.0.0.1:0"),
        ("dfs.namenode.shared.edits.dir", "qjournal://127.0.0.1:1;127.0.0.1:2/j"),
    ];
    config.write("hdfs-site.xml", &site_file(&settings));
    fs::create_dir(config.edits()).unwrap();
    config
}

/// Returns `journalnode` in a mount namespace, in which `/tmp/hadoop` is the test's own directory.
fn journalnode(config: &ConfigDir, arguments: &[&str]) -> Command {
    let (mut unshare, command) = (Command::new("unshare"), config.command());
    unshare.env_clear().env("PATH", std::env::var_os("PATH").unwrap_or_default());
    unshare.arg("--mount").args((!geteuid().is_root()).then_some("--map-root-user"));
    unshare.args(["--", "sh", "-c", ENTER, "enter"]).arg(config.edits());
    unshare.arg(command.get_program()).args(command.get_args()).args(arguments);
    unshare
}

#[test]
fn no_journal_is_created_in_the_default_directory() {
    let config = without_edits_dir();
    let node = Node::start(journalnode(&config, &["-Ddfs.journalnode.enable.sync.format=true"]));
    let mut connection = RawConnection::open(node.rpc);
    for force in [false, true] {
        let refusal = connection.call("format", &requests::format("j", force)).refused();
        assert!(refusal.1.contains(REFUSAL), "{refusal:?}");
    }
    let uri = format!("-Ddfs.namenode.shared.edits.dir=qjournal://{}/j", node.rpc);
    let status = journalnode(&config, &["status", &uri]).output().unwrap();
    let expected = format!("the rejoin is not working: {REFUSAL}");
    assert!(String::from_utf8_lossy(&status.stdout).contains(&expected), "{status:?}");

    let rejoin = journalnode(&config, &["rejoin"]).output().unwrap();
    assert_eq!(rejoin.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&rejoin.stderr).contains(REFUSAL), "{rejoin:?}");
    assert!(!config.edits().join("dfs/journalnode/j").exists());
}

#[test]
fn an_existing_journal_in_the_default_directory_opens_but_is_rated_bad() {
    let config = without_edits_dir();
    let node = Node::start(journalnode(&config, &[CHOSEN]));
    RawConnection::open(node.rpc).call("format", &requests::format("j", false)).ok::<()>();
    node.stop(Signal::TERM);

    let node = Node::start(journalnode(&config, &[]));
    let answer = RawConnection::open(node.rpc).call("isFormatted", &requests::is_formatted("j"));
    assert!(answer.ok::<IsFormattedResponseProto>().is_formatted);
    let check = journalnode(&config, &["check"]).output().unwrap();
    let printed = String::from_utf8_lossy(&check.stdout);
    assert_eq!(check.status.code(), Some(1), "{printed}");
    assert!(printed.contains("dfs.journalnode.edits.dir is not set"), "{printed}");
    assert!(journalnode(&config, &["check", CHOSEN]).output().unwrap().status.success());
}
