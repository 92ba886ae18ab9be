//! A part of the daemon fails, and the daemon continues without it.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::live::{Ran, tool};
use super::support::{Authority, ConfigDir, Node, RpcWriter, unprivileged};

const SHARED_EDITS: &str = "dfs.namenode.shared.edits.dir";

struct RunningNode {
    node: Node,
    writer: RpcWriter,
    config: ConfigDir,
}

impl RunningNode {
    fn start(settings: &[(&str, &str)]) -> Self {
        Self::start_in(ConfigDir::new(settings))
    }

    fn start_in(config: ConfigDir) -> Self {
        let node = Node::start(unprivileged(config.command()));
        let mut writer = RpcWriter::formatted(node.rpc, "j");
        writer.segment(1, 2);
        writer.segment(3, 4);
        Self { node, writer, config }
    }

    fn run(&self, command: &str) -> Ran {
        let address = format!("-Ddfs.journalnode.rpc-address={}", self.node.rpc);
        let journal = format!("-D{SHARED_EDITS}=qjournal://{}/j", self.node.rpc);
        tool([command, "--config", self.config.path().to_str().unwrap(), &address, &journal])
    }

    fn await_output(&self, is_expected: impl Fn(&str) -> bool) {
        let deadline = Instant::now() + Duration::from_secs(30);
        for command in ["status", "check"] {
            while !is_expected(&self.run(command).out) {
                assert!(Instant::now() < deadline, "{:?}\n{}", self.run(command), self.node.log());
                sleep(Duration::from_millis(100));
            }
        }
    }

    fn await_failure(&self, part: &str, cause: &str) {
        let subject = format!("{part} is not working: ");
        self.await_output(|out| {
            out.lines().any(|line| line.contains(&subject) && line.contains(cause))
        });
    }

    fn await_no_failure(&self) {
        self.await_output(|out| !out.is_empty() && !out.contains("is not working"));
    }
}

#[test]
fn a_part_that_cannot_start_is_named_and_the_node_stays_in_sync() {
    let running = RunningNode::start(&[
        ("dfs.journalnode.index.dir", "/proc/index"),
        (SHARED_EDITS, "qjournal://127.0.0.1:port/j"),
    ]);
    running.await_failure("the index", "/proc/index");
    running.await_failure("the syncer", SHARED_EDITS);
    running.await_failure("the coordination of restarts", SHARED_EDITS);
    assert_eq!(running.run("status").status, 0);
}

#[test]
fn the_inspection_service_is_named_until_it_has_a_socket() {
    let config = ConfigDir::new(&[("dfs.journalnode.index.dir", "/proc/index")]);
    let obstacle = config.path().join("edits-0.sock");
    fs::create_dir(&obstacle).unwrap();
    let running = RunningNode::start_in(config);
    running.await_failure("the inspection service", "/proc/index/inspect-0.sock");
    assert_eq!(running.run("status").status, 0);
    fs::remove_dir(obstacle).unwrap();
    running.await_output(|out| !out.is_empty() && !out.contains("the inspection service"));
}

#[test]
fn the_https_client_is_named_if_its_ca_is_missing() {
    let authority = Authority::new();
    let own = authority.vouch_for("one").https();
    let mut settings: Vec<_> = own.iter().map(|(key, value)| (*key, value.as_str())).collect();
    settings.retain(|(key, _)| !key.ends_with(".ca"));
    settings.push(("dfs.journalnode.https.tls.ca", "/no/such/ca.pem"));
    settings.push(("dfs.http.policy", "HTTPS_ONLY"));
    RunningNode::start(&settings).await_failure("the HTTPS client", "/no/such/ca.pem");
}

#[test]
fn a_disabled_part_has_not_failed() {
    let config = ConfigDir::new(&[
        ("dfs.journalnode.index.dir", "off"),
        ("dfs.journalnode.enable.sync", "false"),
    ]);
    // Without an index, the inspection socket is optional too.
    fs::create_dir(config.path().join("edits-0.sock")).unwrap();
    let running = RunningNode::start_in(config);
    running.await_no_failure();
}

#[test]
fn the_scrubber_is_named_while_it_cannot_open_a_segment() {
    let running = RunningNode::start(&[("dfs.journalnode.scrub.interval", "1s")]);
    let segment = running.config.current("j").join(format!("edits_{:019}-{:019}", 1, 2));
    fs::set_permissions(&segment, fs::Permissions::from_mode(0o0)).unwrap();
    running.await_failure("the scrubber", "Permission denied");
    fs::remove_file(segment).unwrap();
    running.await_no_failure();
}

#[test]
fn the_directory_watch_is_named_while_the_directory_is_away() {
    let mut running = RunningNode::start(&[]);
    running.writer.start_segment(5);
    let journal = running.config.edits().join("j");
    let away = running.config.path().join("away");
    fs::rename(&journal, &away).unwrap();
    running.await_failure("the directory watch", "moved or unmounted");
    fs::rename(away, journal).unwrap();
    running.await_no_failure();
}
