//! The end of a process and what it leaves (JN-145). `kill -9` loses nothing that was acknowledged
//! (JN-148). A directory has one owner (JN-115).

use std::io::{Read, Write};
use std::net::TcpListener;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{fs, thread};

use hadoop_proto::qjournal::{NewEpochResponseProto, PrepareRecoveryResponseProto};
use rustix::process::Signal;

use super::support::{ConfigDir, Node, Q_JOURNAL, RawConnection, Reply, RpcWriter, requests};

/// Hadoop's scripts kill a daemon that has not stopped after 5 seconds.
const HADOOP_STOP_TIMEOUT: Duration = Duration::from_secs(5);

const POLL: Duration = Duration::from_millis(5);

const PADDED_BYTES: usize = 1 << 20;

/// A formatted journal with transactions 1 to 3 in an open segment.
fn write_something(node: &Node, journal: &str) {
    let mut writer = RpcWriter::formatted(node.rpc, journal);
    writer.start_segment(1);
    writer.write(1, 1, 3);
}

/// A test runner in the background ignores SIGINT, and the daemon would inherit that.
fn start_in_foreground(config: &ConfigDir) -> Node {
    let node = config.command();
    let mut command = Command::new("/usr/bin/env");
    command.env_clear().arg("--default-signal").arg(node.get_program()).args(node.get_args());
    Node::start(command)
}

#[test]
fn a_signal_leaves_the_segment_in_progress_and_unlocks_the_directory() {
    for (signal, status) in [(Signal::TERM, 143), (Signal::INT, 130)] {
        let config = ConfigDir::new(&[]);
        let node = start_in_foreground(&config);
        write_something(&node, "j");
        let lock = config.edits().join("j/in_use.lock");
        assert!(lock.exists(), "JN-116");

        let ended = node.stop(signal);
        assert_eq!(ended.status, Some(status), "{}", ended.log);
        assert!(!lock.exists(), "JN-116: the lock was left");
        let segment = fs::read(config.current("j").join("edits_inprogress_0000000000000000001"));
        let segment = segment.unwrap();
        assert_eq!(segment.len(), PADDED_BYTES);
        assert!(segment.ends_with(&[0xff; 1024]), "nothing is truncated");
    }
}

/// A journal that has its `edits.sync` or other files keeps them.
#[test]
fn shutdown_keeps_files_that_it_does_not_own() {
    let config = ConfigDir::new(&[]);
    let node = Node::start(config.command());
    write_something(&node, "j");
    let foreign = config.edits().join("j/edits.sync/edits_1-1");
    fs::create_dir_all(foreign.parent().unwrap()).unwrap();
    fs::write(&foreign, "x").unwrap();
    node.stop(Signal::TERM);
    assert!(foreign.exists());
}

#[test]
fn idle_and_half_open_connections_do_not_delay_shutdown() {
    let config = ConfigDir::new(&[]);
    let node = Node::start(config.command());
    let mut idle = RawConnection::open(node.rpc);
    idle.call("isFormatted", &requests::is_formatted("j"));
    let _silent = std::net::TcpStream::connect(node.rpc).unwrap();
    let _silent_http = std::net::TcpStream::connect(node.http).unwrap();
    let begin = Instant::now();
    assert_eq!(node.stop(Signal::TERM).status, Some(143));
    assert!(begin.elapsed() < HADOOP_STOP_TIMEOUT, "took {:?}", begin.elapsed());
}

/// An unresponsive peer blocks an `acceptRecovery` for a minute.
#[test]
fn a_hanging_download_does_not_delay_shutdown() {
    let config = ConfigDir::new(&[]);
    let node = Node::start(config.command());
    write_something(&node, "j");
    let peer = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/getJournal", peer.local_addr().unwrap());
    let mut connection = RawConnection::open(node.rpc);
    let accept = requests::accept(requests::info("j", 2, 0), (1, 9), &url);
    let body = prost::Message::encode_to_vec(&accept);
    connection.send(Q_JOURNAL, "acceptRecovery", &body).unwrap();
    let (mut asked, _) = peer.accept().unwrap();
    asked.read_exact(&mut [0; 4]).unwrap();
    asked.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\nthe first piece").unwrap();
    let download = config.current("j").join("edits_inprogress_0000000000000000001.epoch=2");
    while !download.exists() {
        thread::sleep(POLL);
    }

    let begin = Instant::now();
    assert_eq!(node.stop(Signal::TERM).status, Some(143));
    assert!(begin.elapsed() < HADOOP_STOP_TIMEOUT, "took {:?}", begin.elapsed());
    assert!(!config.edits().join("j/in_use.lock").exists(), "the lock was left");
    assert!(!download.exists(), "half a download was left");
}

#[test]
fn a_signal_right_after_startup_causes_a_clean_shutdown() {
    for _ in 0..5 {
        let config = ConfigDir::new(&[]);
        assert_eq!(Node::start(config.command()).stop(Signal::TERM).status, Some(143));
    }
}

/// Writes transactions until the connection breaks, and returns the last acknowledged one.
fn write_until_killed(mut connection: RawConnection, epoch: u64, first: u64) -> u64 {
    let body = |serial, txid| {
        let request = requests::journal(requests::info("j", epoch, serial), first, txid, 1);
        prost::Message::encode_to_vec(&request)
    };
    let mut acknowledged = 0;
    for (serial, txid) in (1..).zip(first..) {
        let sent = connection.send(super::support::Q_JOURNAL, "journal", &body(serial, txid));
        match sent.and_then(|()| connection.reply()) {
            Ok(Reply::Success(_)) => acknowledged = txid,
            // The node is shutting down.
            Ok(Reply::Exception { .. }) => break,
            Err(_) => break,
        }
    }
    acknowledged
}

fn start_writing(node: &Node, epoch: u64, first: u64) -> RawConnection {
    let mut connection = RawConnection::open(node.rpc);
    let start = requests::start_segment(requests::info("j", epoch, 0), first);
    connection.call("startLogSegment", &start).ok::<()>();
    connection
}

#[test]
fn every_acknowledged_transaction_survives_any_kind_of_exit() {
    let config = ConfigDir::new(&[]);
    let mut node = Node::start(config.command());
    let mut connection = RawConnection::open(node.rpc);
    connection.call("format", &requests::format("j", false)).ok::<()>();
    let mut first = 1;
    for (epoch, end) in (1..).zip([Signal::KILL, Signal::TERM, Signal::KILL, Signal::INT]) {
        let begun = connection.call("newEpoch", &requests::new_epoch("j", epoch));
        begun.ok::<NewEpochResponseProto>();
        let writer = start_writing(&node, epoch, first);
        let writing = thread::spawn(move || write_until_killed(writer, epoch, first));
        thread::sleep(Duration::from_millis(100));
        node.signal(end);
        node.wait();
        let acknowledged = writing.join().unwrap();
        assert!(acknowledged >= first, "nothing was written before the kill");

        node = start_in_foreground(&config);
        connection = RawConnection::open(node.rpc);
        let found = last_in_progress(&mut connection, epoch, first);
        assert!((acknowledged..=acknowledged + 1).contains(&found), "{acknowledged} {found}");
        let finalize = requests::finalize(requests::info("j", epoch, 101), first, found);
        connection.call("finalizeLogSegment", &finalize).ok::<()>();
        first = found + 1;
    }
}

/// The end of the open segment, as the next writer finds it: JN-059 (the promise survived), JN-085.
fn last_in_progress(connection: &mut RawConnection, epoch: u64, segment: u64) -> u64 {
    let again = connection.call("newEpoch", &requests::new_epoch("j", epoch)).refused();
    assert!(again.1.contains("<= last promise"), "{again:?}");
    let prepare = requests::prepare(requests::info("j", epoch, 100), segment);
    let prepared: PrepareRecoveryResponseProto = connection.call("prepareRecovery", &prepare).ok();
    assert_eq!(prepared.last_writer_epoch, epoch);
    prepared.segment_state.unwrap().end_tx_id
}

/// JN-115, JN-044
#[test]
fn a_second_process_is_kept_out_of_journals_in_use_and_of_nothing_else() {
    let config = ConfigDir::new(&[]);
    let first = Node::start(config.command());
    RawConnection::open(first.rpc).call("format", &requests::format("j", false)).ok::<()>();

    let second = Node::start(config.command());
    let mut connection = RawConnection::open(second.rpc);
    for _ in 0..2 {
        let (class, message) =
            connection.call("getJournalState", &requests::journal_state("j")).refused();
        assert_eq!(class, "java.io.IOException");
        assert!(message.contains("Cannot lock storage"), "{message}");
        assert!(message.contains(&first.pid().to_string()), "no process id: {message}");
    }
    connection.call("format", &requests::format("other", false)).ok::<()>();

    assert_eq!(first.stop(Signal::TERM).status, Some(143));
    let state = connection.call("getJournalState", &requests::journal_state("j"));
    assert!(matches!(state, Reply::Success(_)), "JN-044: {state:?}");
}
