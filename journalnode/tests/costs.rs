//! Compares the daemon's memory and I/O, as the kernel counts them, with the configured limits.
//! All limits are upper bounds, so a slow machine cannot fail these tests.
//!
//! `JOURNALNODE_BIN` selects another binary, and `COSTS_DIR` selects a directory on another disk.

use std::fs::{self, File};
use std::io::Write;
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, thread};

use hadoop_proto::qjournal::{GetJournaledEditsResponseProto, JournalRequestProto};
use journalnode_log::editlog::{MIN_OP_BYTES, encode_header, encode_op};
use journalnode_log::types::{LayoutVersion, TxId};
use tempfile::TempDir;

use crate::support::{ConfigDir, Node, RawConnection, requests};

const TOLERANCE: f64 = 1.3;
const MIB: u64 = 1 << 20;
const WAIT_TIMEOUT: Duration = Duration::from_secs(40);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A throttle starts with the quota for this time.
const BURST_INTERVAL: Duration = Duration::from_millis(500);
const NO_INDEX: (&str, &str) = ("dfs.journalnode.index.dir", "off");
const NO_SCRUB: (&str, &str) = ("dfs.journalnode.scrub.interval", "0");
const SCRUB_RATE: &str = "dfs.journalnode.scrub.bandwidthPerSec";

fn start(config: &ConfigDir) -> Node {
    let Some(binary) = env::var_os("JOURNALNODE_BIN") else { return Node::start(config.command()) };
    let mut command = Command::new(binary);
    command.env_clear().arg("--config").arg(config.path());
    Node::start(command)
}

/// Returns a number from a file in the node's `/proc` directory.
fn kernel_counter(node: &Node, file: &str, name: &str) -> u64 {
    let text = fs::read_to_string(format!("/proc/{}/{file}", node.pid())).unwrap();
    let rest = text.lines().find_map(|line| line.strip_prefix(name)).unwrap();
    rest.split_whitespace().next().unwrap().parse().unwrap()
}

fn metric(node: &Node, name: &str) -> Option<u64> {
    let text = String::from_utf8(node.get("/metrics")).unwrap();
    text.lines().find(|line| line.starts_with(name))?.rsplit(' ').next()?.parse().ok()
}

fn wait_until(what: &str, is_done: impl Fn() -> bool) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while !is_done() {
        assert!(Instant::now() < deadline, "timed out waiting for {what}");
        thread::sleep(POLL_INTERVAL);
    }
}

fn assert_within(what: &str, bytes: u64, limit_bytes: u64) {
    let ratio = bytes as f64 / limit_bytes as f64;
    println!("{what}: {bytes} bytes, {ratio:.2} times the limit");
    assert!(ratio <= TOLERANCE, "{what}: {bytes} bytes exceed the limit of {limit_bytes}");
}

/// Returns the number of bytes that a rate limit has allowed since `started`.
fn quota(bytes_per_second: u64, started: Instant) -> u64 {
    (bytes_per_second as f64 * (started.elapsed() + BURST_INTERVAL).as_secs_f64()) as u64
}

fn op(txid: u64, len_bytes: u64) -> Vec<u8> {
    encode_op(3, TxId(txid as i64), &vec![7; len_bytes as usize - MIN_OP_BYTES])
}

/// A journal on a real disk that has only finalized segments.
struct StoredJournal {
    directory: TempDir,
}

impl StoredJournal {
    fn new(segments: u64, ops_per_segment: u64) -> Self {
        Self::with_op_size(segments, ops_per_segment, 1024)
    }

    fn with_op_size(segments: u64, ops_per_segment: u64, op_bytes: u64) -> Self {
        let parent = env::var_os("COSTS_DIR").unwrap_or_else(|| env!("CARGO_TARGET_TMPDIR").into());
        let journal = Self { directory: TempDir::new_in(parent).unwrap() };
        let config = journal.config(&[]);
        let node = start(&config);
        RawConnection::open(node.rpc).call("format", &requests::format("j", false)).ok::<()>();
        drop(node);
        for first in (0..segments).map(|number| number * ops_per_segment + 1) {
            let last = first + ops_per_segment - 1;
            let mut file = File::create(journal.segment(first, last)).unwrap();
            file.write_all(&encode_header(LayoutVersion::CURRENT)).unwrap();
            (first..=last).for_each(|txid| file.write_all(&op(txid, op_bytes)).unwrap());
            // The kernel cannot evict dirty pages.
            file.sync_data().unwrap();
        }
        let committed = journal.directory.path().join("edits/j/current/committed-txid");
        fs::write(committed, (segments * ops_per_segment).to_be_bytes()).unwrap();
        journal
    }

    fn segment(&self, first: u64, last: u64) -> PathBuf {
        self.directory.path().join(format!("edits/j/current/edits_{first:019}-{last:019}"))
    }

    fn config(&self, settings: &[(&str, &str)]) -> ConfigDir {
        let edits = self.directory.path().join("edits");
        let edits = [("dfs.journalnode.edits.dir", edits.to_str().unwrap())];
        ConfigDir::new(&[&edits, settings].concat())
    }
}

/// Starts a node and makes it load the journal.
fn start_loaded(config: &ConfigDir) -> Node {
    let node = start(config);
    RawConnection::open(node.rpc).call("isFormatted", &requests::is_formatted("j")).ok::<()>();
    node
}

fn disk_read_bytes(node: &Node) -> u64 {
    kernel_counter(node, "io", "read_bytes:")
}

/// Scrubs all segments, and returns the number of bytes that the node read from disk.
fn scrub(config: &ConfigDir, node: &Node) -> u64 {
    let before = disk_read_bytes(node);
    config.assert_scrubs();
    disk_read_bytes(node) - before
}

fn wait_for_index(node: &Node, segments: u64) {
    wait_until("the index", || metric(node, "journalnode_index_segments") == Some(segments));
}

#[test]
fn scrub_reads_each_byte_from_disk_once() {
    let journal = StoredJournal::new(2, 12 << 10);
    let started = Instant::now();
    let config = journal.config(&[NO_INDEX, NO_SCRUB]);
    let read_bytes = scrub(&config, &start_loaded(&config));
    assert_within("scrub, total", read_bytes, 24 * MIB);
    assert_within("scrub, rate", read_bytes, quota(8 * MIB, started));
    // The kernel counts no reads on tmpfs.
    assert!(read_bytes >= 24 * MIB || read_bytes == 0, "the scrub read from the page cache");
}

#[test]
fn scrub_counts_a_whole_page_for_a_tiny_segment() {
    let journal = StoredJournal::with_op_size(100, 1, MIN_OP_BYTES as u64);
    let started = Instant::now();
    let config = journal.config(&[NO_INDEX, NO_SCRUB, (SCRUB_RATE, "64k")]);
    let read_bytes = scrub(&config, &start_loaded(&config));
    assert_within("scrub of tiny segments, rate", read_bytes, quota(MIB / 16, started));
}

#[test]
fn scrub_limits_its_second_pass_over_a_changed_segment() {
    let journal = StoredJournal::new(1, 2048);
    let config = journal.config(&[NO_SCRUB, (SCRUB_RATE, "512k")]);
    let node = start_loaded(&config);
    wait_for_index(&node, 1);
    let mut file = File::options().append(true).open(journal.segment(1, 2048)).unwrap();
    file.write_all(&[0xff; 100]).unwrap();
    file.sync_data().unwrap();
    let started = Instant::now();
    let read_bytes = scrub(&config, &node);
    assert_within("scrub of a changed segment, rate", read_bytes, quota(MIB / 2, started));
}

#[test]
fn index_reads_each_byte_from_disk_once() {
    let journal = StoredJournal::new(4, 6 << 10);
    let config = journal.config(&[NO_SCRUB, ("dfs.journalnode.index.bandwidthPerSec", "4m")]);
    let started = Instant::now();
    let node = start_loaded(&config);
    wait_for_index(&node, 4);
    let read_bytes = disk_read_bytes(&node);
    // The newest segment is read from the page cache.
    assert_within("index, total", read_bytes, 18 * MIB);
    assert_within("index, rate", read_bytes, quota(4 * MIB, started));
}

#[test]
fn segment_is_sent_within_the_bandwidth_limit() {
    let journal = StoredJournal::new(1, 8192);
    let config =
        journal.config(&[NO_INDEX, NO_SCRUB, ("dfs.image.transfer.bandwidthPerSec", "2m")]);
    let node = start(&config);
    let started = Instant::now();
    let sent_bytes = node.get("/getJournal?jid=j&segmentTxId=1").len() as u64;
    assert!(sent_bytes > 8 * MIB);
    assert_within("sending, rate", sent_bytes, quota(2 * MIB, started));
}

#[test]
fn missed_segments_are_fetched_within_the_bandwidth_limit() {
    let complete = StoredJournal::new(3, 4096);
    let peer_config = complete.config(&[NO_INDEX, NO_SCRUB]);
    let peer = start(&peer_config);
    let lagging = StoredJournal::new(3, 4096);
    let missed = lagging.segment(4097, 8192);
    fs::remove_file(&missed).unwrap();
    let reserved = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("127.0.0.2:{}", reserved.local_addr().unwrap().port());
    let config = lagging.config(&[
        NO_INDEX,
        NO_SCRUB,
        ("dfs.journalnode.rpc-address", &address),
        ("dfs.namenode.shared.edits.dir", &format!("qjournal://{address};{}/j", peer.rpc)),
        ("dfs.journalnode.sync.interval", "100"),
        ("dfs.edit.log.transfer.bandwidthPerSec", "1048576"),
    ]);
    let started = Instant::now();
    let _node = start(&config);
    wait_until("the missed segment", || missed.exists());
    assert_within("fetching, rate", 4 * MIB, quota(MIB, started));
}

/// Fills a cache `fills` times with batches of these sizes in turn, each time through a new
/// connection. Then checks the cache's memory and content. The measurement includes up to 3 MiB of
/// other memory, such as the stacks of new threads.
fn check_cache(capacity_bytes: u64, batch_bytes: &[u64], fills: usize) {
    let journal = StoredJournal::new(0, 0);
    let config = journal.config(&[
        NO_INDEX,
        ("dfs.ha.tail-edits.in-progress", "true"),
        ("dfs.journalnode.edit-cache-size.bytes", &capacity_bytes.to_string()),
    ]);
    let node = start(&config);
    let mut writer = RawConnection::open(node.rpc);
    writer.call("newEpoch", &requests::new_epoch("j", 1)).ok::<()>();
    let request = requests::start_segment(requests::info("j", 1, 1), 1);
    writer.call("startLogSegment", &request).ok::<()>();
    let mut txid = 0;
    let mut write_round = |writer: &mut RawConnection| {
        for len_bytes in batch_bytes {
            txid += 1;
            let mut info = requests::info("j", 1, txid + 1);
            // The node does not sync a committed batch, which makes the test faster.
            info.committed_tx_id = Some(txid);
            let request = requests::journal(info, 1, txid, 1);
            let request = JournalRequestProto { records: op(txid, *len_bytes).into(), ..request };
            writer.call("journal", &request).ok::<()>();
        }
    };
    write_round(&mut writer);
    let before_kib = kernel_counter(&node, "status", "RssAnon:");
    let rounds_held = capacity_bytes / batch_bytes.iter().sum::<u64>();
    let mut grown_kib = 0;
    let mut connections: Vec<_> = (0..fills).map(|_| RawConnection::open(node.rpc)).collect();
    for connection in &mut connections {
        (0..rounds_held).for_each(|_| write_round(connection));
        let resident_kib = kernel_counter(&node, "status", "RssAnon:");
        grown_kib = grown_kib.max(resident_kib.saturating_sub(before_kib));
    }
    assert_within(&format!("cache, batches of {batch_bytes:?}"), grown_kib << 10, capacity_bytes);

    let oldest = txid + 1 - rounds_held * batch_bytes.len() as u64;
    let reply = writer.call("getJournaledEdits", &requests::journaled_edits("j", oldest, 1));
    assert_eq!(reply.ok::<GetJournaledEditsResponseProto>().txn_count, 1);
    assert_eq!(metric(&node, "journalnode_edits_from_cache_total"), Some(1));
}

#[test]
fn cache_of_small_batches_stays_within_its_size() {
    check_cache(4 * MIB, &[100], 1);
}

#[test]
fn cache_of_larger_and_mixed_batches_stays_within_its_size() {
    for batch_bytes in [&[4095][..], &[17, 4096], &[140_000]] {
        check_cache(24 * MIB, batch_bytes, 2);
    }
}

/// Each connection may get another thread, which must be able to reuse the evicted memory.
#[test]
fn cache_stays_within_its_size_when_the_writer_reconnects() {
    check_cache(24 * MIB, &[50_000], 8);
}
