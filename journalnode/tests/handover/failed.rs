//! A new process that cannot take over: the old one continues, and the writer notices nothing.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::PathBuf;
use std::process::Command;

use rustix::process::Signal;

use super::support::{ConfigDir, Node, Q_JOURNAL, RawConnection, requests, site_file};
use super::writing::Writing;

/// A node whose binary can be replaced.
struct Upgraded {
    config: ConfigDir,
    node: Node,
    writing: Writing,
}

impl Upgraded {
    fn begin() -> Self {
        let config = ConfigDir::new(&[]);
        let binary = config.path().join("journalnode");
        symlink(env!("CARGO_BIN_EXE_journalnode"), &binary).unwrap();
        let mut command = Command::new(&binary);
        command.arg("--config").arg(config.path());
        let node = Node::start(command);
        let writing = Writing::begin(&node);
        Self { config, node, writing }
    }

    fn binary(&self) -> PathBuf {
        self.config.path().join("journalnode")
    }

    /// Replaces the file at the binary's path.
    fn install(&self, content: &str) {
        fs::remove_file(self.binary()).unwrap();
        fs::write(self.binary(), content).unwrap();
        fs::set_permissions(self.binary(), fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Requests a hand-over, which must fail for this reason.
    fn fails_with(mut self, why: &str) {
        self.node.signal(Signal::USR2);
        let output = self.node.line_with("hand-over failed, this process continues to serve");
        assert!(output.contains(why), "{output}");
        assert!(self.node.is_running());
        self.writing.write();
        self.writing.assert_all_there(&self.config);
        // A test may have broken the site files.
        let edits = self.config.edits();
        ConfigDir::new(&[("dfs.journalnode.edits.dir", edits.to_str().unwrap())]).assert_scrubs();
    }
}

#[test]
fn an_invalid_binary_is_not_started() {
    let upgraded = Upgraded::begin();
    upgraded.install("junk\n");
    upgraded.fails_with("cannot start ");
}

#[test]
fn a_binary_that_exits_at_once_does_not_take_over() {
    let upgraded = Upgraded::begin();
    upgraded.install("#!/bin/sh\nexit 3\n");
    upgraded.fails_with("did not become ready");
}

#[test]
fn a_process_killed_before_it_is_ready_does_not_take_over() {
    let upgraded = Upgraded::begin();
    upgraded.install("#!/bin/sh\nkill -9 $$\n");
    upgraded.fails_with("did not become ready");
}

#[test]
fn a_process_that_would_serve_no_segments_does_not_take_over() {
    let upgraded = Upgraded::begin();
    let mistyped = site_file(&[("hadoop.http.authentication.type", "simpel")]);
    upgraded.config.write("core-site.xml", &mistyped);
    upgraded.fails_with("NameNodes cannot download edits");
}

#[test]
fn a_hand_over_succeeds_after_a_failed_one() {
    let mut upgraded = Upgraded::begin();
    let binary = upgraded.binary();
    upgraded.install("junk\n");
    upgraded.node.signal(Signal::USR2);
    upgraded.node.line_with("hand-over failed, this process continues to serve");
    fs::remove_file(&binary).unwrap();
    symlink(env!("CARGO_BIN_EXE_journalnode"), &binary).unwrap();
    upgraded.node.hand_over();
    upgraded.writing.write();
    upgraded.writing.assert_all_there(&upgraded.config);
}

#[test]
fn an_invalid_configuration_is_reported_and_not_applied() {
    let upgraded = Upgraded::begin();
    let path = upgraded.config.path().join("hdfs-site.xml");
    let good = fs::read_to_string(&path).unwrap();
    let bad = good.replace("127.0.0.1:0", "127.0.0.1:0:0");
    fs::write(path, bad).unwrap();
    upgraded.fails_with("rpc-address");
}

#[test]
fn a_changed_edits_directory_is_reported_and_not_used() {
    let upgraded = Upgraded::begin();
    let path = upgraded.config.path().join("hdfs-site.xml");
    let edits = upgraded.config.edits().display().to_string();
    let elsewhere = upgraded.config.path().join("elsewhere").display().to_string();
    let moved = fs::read_to_string(&path).unwrap().replace(&edits, &elsewhere);
    fs::write(path, moved).unwrap();
    upgraded.fails_with("the configuration specifies a different directory");
}

/// A recovery that downloads from an unresponsive peer may take a minute.
#[test]
fn a_hanging_call_cancels_the_hand_over() {
    let upgraded = Upgraded::begin();
    let peer = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/getJournal", peer.local_addr().unwrap());
    let mut recovering = RawConnection::open(upgraded.node.rpc);
    recovering.call("format", &requests::format("other", false)).ok::<()>();
    recovering.call("newEpoch", &requests::new_epoch("other", 1)).ok::<()>();
    let accept = requests::accept(requests::info("other", 1, 0), (1, 9), &url);
    let body = prost::Message::encode_to_vec(&accept);
    recovering.send(Q_JOURNAL, "acceptRecovery", &body).unwrap();
    let _silent = peer.accept().unwrap();
    upgraded.fails_with("calls in flight did not finish");
}

#[test]
fn stopping_the_service_does_not_wait_for_a_hand_over() {
    let upgraded = Upgraded::begin();
    let started = upgraded.config.path().join("started");
    upgraded.install(&format!("#!/bin/sh\necho $$ > {}\nexec sleep 600\n", started.display()));
    let Upgraded { node, .. } = upgraded;
    node.signal(Signal::USR2);
    let pid = loop {
        if let Some(pid) = fs::read_to_string(&started).ok().filter(|pid| pid.ends_with('\n')) {
            break pid;
        }
        std::thread::yield_now();
    };
    assert_eq!(node.stop(Signal::TERM).status, Some(143));
    assert!(!fs::exists(format!("/proc/{}", pid.trim())).unwrap(), "the new process is left");
}
