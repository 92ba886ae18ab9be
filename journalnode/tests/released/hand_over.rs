//! The messages of a hand-over, with this build on either side.

use std::fs::{self, File};
use std::io::Read;
use std::net::{TcpListener, TcpStream};
use std::os::fd::AsFd;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::net::UnixStream;
use std::process::{Child, Command};

use hadoop_proto::qjournal::GetJournalStateResponseProto;
use rustix::process::Signal;
use serde_json::{Value, json};
use test_support::fixtures::{assert_has_keys, assert_has_values, json_fixture, record_json};

use super::journal::{released_journal, write_journal};
use crate::support::hand_over::{frame, lock, receive, send, start_successor};
use crate::support::served::{J, finalized, segment};
use crate::support::site::await_text;
use crate::support::{Authority, ConfigDir, Node, RawConnection, bare_command, requests};

fn message(name: &str) -> Value {
    json_fixture(&format!("hand-over/{name}.json"))
}

#[track_caller]
fn assert_is_message(name: &str, actual: &Value, varying: &[&str]) {
    record_json(&format!("hand-over/{name}.json"), actual);
    assert_has_values(&message(name), actual, varying);
}

/// This build as the new process, after it has received the released journal.
struct Successor {
    config: ConfigDir,
    process: Child,
    channel: UnixStream,
    listener: TcpListener,
}

impl Successor {
    fn start() -> Self {
        let config = released_journal();
        let directory = config.edits().join(J);
        fs::remove_file(directory.join("clean-shutdown.json")).unwrap();
        File::create(directory.join("in_use.lock")).unwrap();
        let (process, channel) = start_successor(&config);
        let sockets = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        send(&channel, &message("hello"), &sockets.each_ref().map(AsFd::as_fd));
        let [listener, ..] = sockets;
        let successor = Self { config, process, channel, listener };
        assert_is_message("ready", &receive(&successor.channel), &[]);
        let mut journal = message("journal");
        *journal.pointer_mut("/Journal/directory").unwrap() = json!(directory);
        send(&successor.channel, &journal, &[lock(&successor.config).as_fd()]);
        successor
    }

    /// Returns both ends of a connection whose greeting has been read, as by the old process.
    fn connect(&self) -> (RawConnection, TcpStream) {
        let client = RawConnection::open(self.listener.local_addr().unwrap());
        let (mut server, _) = self.listener.accept().unwrap();
        let mut preamble_and_length = [0; 11];
        server.read_exact(&mut preamble_and_length).unwrap();
        let length = u32::from_be_bytes(*preamble_and_length.last_chunk().unwrap());
        server.read_exact(&mut vec![0; length as usize]).unwrap();
        (client, server)
    }
}

impl Drop for Successor {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn writes_the_messages_of_the_old_process() {
    let config = ConfigDir::new(&[]);
    let file = |name| config.path().join(name);
    symlink(bare_command().get_program(), file("journalnode")).unwrap();
    let mut command = Command::new(file("journalnode"));
    command.arg("--config").arg(config.path()).current_dir(config.path());
    let mut node = Node::start(command);
    let _writer = write_journal(&node);

    // The new process is a script, which sends both replies in advance and stores what it receives.
    fs::write(file("replies"), [frame(&message("ready")), frame(&message("verified"))].concat())
        .unwrap();
    fs::remove_file(file("journalnode")).unwrap();
    let script = "#!/bin/sh\ncat replies >&0 && cat > received && echo complete > status\n";
    fs::write(file("journalnode"), script).unwrap();
    fs::set_permissions(file("journalnode"), fs::Permissions::from_mode(0o755)).unwrap();
    node.signal(Signal::USR2);
    assert_eq!(node.wait().status, Some(0));
    await_text("complete", || fs::read_to_string(file("status")).unwrap_or_default());

    let received = File::open(file("received")).unwrap();
    // Without an inspection port, no socket is sent in that position.
    let mut hello = message("hello");
    hello["Hello"]["inspect"] = Value::Null;
    let sent = receive(&received);
    record_json("hand-over/hello.json", &sent);
    assert_has_values(&hello, &sent, &[]);
    for name in ["journal", "connection", "end", "go"] {
        assert_is_message(name, &receive(&received), &["directory", "at_ms", "secs", "nanos"]);
    }
}

#[test]
fn takes_over_a_journal_and_the_connection_of_its_writer() {
    let successor = Successor::start();
    let (mut client, server) = successor.connect();
    send(&successor.channel, &message("connection"), &[server.as_fd()]);
    send(&successor.channel, &message("end"), &[]);
    assert_is_message("verified", &receive(&successor.channel), &[]);
    send(&successor.channel, &message("go"), &[]);

    let state = client.call("getJournalState", &requests::journal_state(J));
    assert_eq!(state.ok::<GetJournalStateResponseProto>().last_promised_epoch, 1);
    let serial = message("journal")["Journal"]["ipc_serial"].as_u64().unwrap();
    let batch = |serial| requests::journal(requests::info(J, 1, serial), 4, 6, 1);
    let (_, refusal) = client.call("journal", &batch(serial)).refused();
    assert!(refusal.contains("IPC serial"), "{refusal}");
    client.call("journal", &batch(serial + 1)).ok::<()>();
    let finalize = requests::finalize(requests::info(J, 1, serial + 2), 4, 6);
    client.call("finalizeLogSegment", &finalize).ok::<()>();
    let stored = fs::read(successor.config.current(J).join(finalized(4, 6))).unwrap();
    assert_eq!(stored, segment(4, 6));
}

#[test]
fn takes_the_https_socket_that_follows_the_inspection_port() {
    let authority = Authority::new();
    let vouched = authority.vouch_for("node");
    let own = vouched.https();
    for (policy, serves_http) in [("HTTPS_ONLY", false), ("HTTP_AND_HTTPS", true)] {
        let mut settings = vec![("dfs.http.policy", policy)];
        settings.extend(own.iter().map(|(key, value)| (*key, value.as_str())));
        let config = ConfigDir::new(&settings);
        let (process, channel) = start_successor(&config);
        let [listener, http, inspect, https] =
            [(); 4].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let successor = Successor { config, process, channel, listener };
        let mut hello = message("hello");
        hello["Hello"]["http"] = json!(serves_http.then_some("127.0.0.1:0"));
        hello["Hello"]["https"] = json!("127.0.0.1:0");
        let sockets =
            [Some(&successor.listener), serves_http.then_some(&http), Some(&inspect), Some(&https)];
        let sockets: Vec<_> = sockets.into_iter().flatten().map(AsFd::as_fd).collect();
        send(&successor.channel, &hello, &sockets);
        assert_is_message("ready", &receive(&successor.channel), &[]);
        send(&successor.channel, &message("end"), &[]);
        assert_is_message("verified", &receive(&successor.channel), &[]);
        send(&successor.channel, &message("go"), &[]);

        let url = format!("https://{}/live", https.local_addr().unwrap());
        tokio::runtime::Runtime::new().unwrap().block_on(vouched.page(&url)).unwrap();
    }
}

/// A real security context needs a KDC. The refusal shows that the new process has parsed the keys.
#[test]
fn reads_the_keys_of_a_protected_connection() {
    let successor = Successor::start();
    let (_client, server) = successor.connect();
    let mut connection = message("connection");
    connection["Connection"]["protection"] =
        json!({"context": "AAAA", "confidential": true, "unwrapped_bytes": 1});
    send(&successor.channel, &connection, &[server.as_fd()]);
    let refusal = receive(&successor.channel);
    record_json("hand-over/refused.json", &refusal);
    assert_has_keys(&message("refused"), &refusal, &[]);
    assert!(refusal.to_string().contains("is truncated"), "{refusal}");
}
