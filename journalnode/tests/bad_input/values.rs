//! Epochs, txids, serials and counts that no NameNode sends, in every place where there is a
//! number, on a journal that is formatted and on one that is not. Journal ids, nameservices and
//! URLs that no client should send.

use std::fs;

use hadoop_proto::{Message, qjournal::*};

use super::{
    malformed::{Field, fields_at, with_fields_at},
    support::{Reply, requests},
    target::{METHODS, Method, Target, VICTIM, names},
};

const NO_TXID: u64 = -12345_i64 as u64;
/// A prime, so that every extreme number ends up in some journal that is kept on disk.
const LEFT_EVERY: usize = 7;
/// Each journal has a segment of a mebibyte.
const JOURNALS_PER_RESTART: usize = 40;
const EXTREMES: [u64; 12] = [
    0,
    1,
    4,
    i32::MAX as u64,
    i32::MAX as u64 + 1,
    u32::MAX as u64,
    i64::MAX as u64 - 1,
    i64::MAX as u64,
    i64::MIN as u64,
    i64::MIN as u64 + 1,
    u64::MAX,
    NO_TXID,
];

/// Exceptions that a JournalNode throws; any other would surprise its clients.
const CLASSES: [&str; 10] = [
    "org.apache.hadoop.hdfs.qjournal.protocol.JournalNotFormattedException",
    "org.apache.hadoop.hdfs.qjournal.protocol.JournalOutOfSyncException",
    "org.apache.hadoop.hdfs.qjournal.server.NewerTxnIdException",
    "org.apache.hadoop.hdfs.server.common.InconsistentFSStateException",
    "java.io.IOException",
    "java.io.FileNotFoundException",
    "java.net.ConnectException",
    "java.lang.IllegalArgumentException",
    "java.lang.IllegalStateException",
    "java.lang.AssertionError",
];

/// The request with each number replaced by each extreme, and what was replaced.
fn variants(method: &Method, serial: u64) -> Vec<(String, Vec<u8>)> {
    let body = (method.request)(VICTIM, serial);
    let mut variants = Vec::new();
    for path in method.paths() {
        let fields = fields_at(&body, path);
        for (index, field) in fields.iter().enumerate() {
            let Field::Number(number, _) = field else { continue };
            for value in EXTREMES {
                let mut changed = fields.clone();
                changed[index] = Field::Number(*number, value);
                let what = format!("{} {path:?}.{number} = {}", method.name, value as i64);
                variants.push((what, with_fields_at(&body, path, &changed)));
            }
        }
    }
    variants
}

#[track_caller]
fn assert_known(reply: &Reply, what: &str) {
    if let Reply::Exception { class, message, fatal } = reply {
        assert!(!fatal && CLASSES.contains(&class.as_str()), "{what}: {class}: {message}");
    }
}

#[test]
fn a_formatted_journal_replies_to_every_extreme_number() {
    let mut target = Target::start();
    for method in &METHODS {
        for (what, body) in variants(method, 2) {
            target.renew_victim();
            let reply = target.call(method, &body);
            assert_known(&reply, &what);
            // Repeating an accepted request must not break the node either.
            assert_known(&target.call(method, &body), &what);
        }
        target.assert_unharmed();
    }
    target.renew_victim();
    target.assert_nothing_else_happened();
}

#[test]
fn an_unformatted_journal_replies_to_every_extreme_number() {
    let mut target = Target::start();
    for method in METHODS.iter().filter(|method| method.name != "format") {
        for (what, body) in variants(method, 0) {
            assert_known(&target.call(method, &body), &what);
        }
        target.assert_unharmed();
    }
    target.assert_nothing_else_happened();
}

/// Journals that were written with extreme numbers can be loaded again.
#[test]
fn a_restart_finds_the_journals_that_extreme_numbers_left() {
    let mut target = Target::start();
    let mut left = Vec::new();
    for method in &METHODS {
        for (what, body) in variants(method, 2).into_iter().step_by(LEFT_EVERY) {
            let journal = format!("{VICTIM}-{}", left.len());
            target.renew(&journal);
            let id = [Field::Bytes(1, journal.clone().into_bytes())];
            target.call(method, &with_fields_at(&body, id_path(method), &id));
            left.push((journal, what));
            if left.len() == JOURNALS_PER_RESTART {
                assert_loaded_again(&mut target, &mut left);
            }
        }
    }
    assert_loaded_again(&mut target, &mut left);
    target.assert_nothing_else_happened();
}

/// Removes the journals afterwards.
fn assert_loaded_again(target: &mut Target, left: &mut Vec<(String, String)>) {
    target.restart();
    for (journal, what) in left.drain(..) {
        let reply = target.connection.call("isFormatted", &requests::is_formatted(&journal));
        assert!(matches!(reply, Reply::Success(_)), "after {what}: {reply:?}");
        fs::remove_dir_all(target.config.edits().join(journal)).unwrap();
    }
}

const ILLEGAL_ARGUMENT: &str = "java.lang.IllegalArgumentException";

/// The path of the id: in the journal id, or in the journal id of the request info.
fn id_path(method: &Method) -> &'static [u32] {
    if method.nested.contains(&&[1, 1][..]) { &[1, 1] } else { &[1] }
}

/// JN-041
#[test]
fn ids_that_would_leave_the_directory_are_refused_by_every_method() {
    let mut target = Target::start();
    let long = "x".repeat(256);
    for method in &METHODS {
        let body = (method.request)(VICTIM, 0);
        for id in ["", ".", "..", "../victim", "a/b", "/etc", ".hidden", "nul\0", &long] {
            let id_field = [Field::Bytes(1, id.as_bytes().to_vec())];
            let body = with_fields_at(&body, id_path(method), &id_field);
            let (class, message) = target.call(method, &body).refused();
            assert_eq!(class, ILLEGAL_ARGUMENT, "{} {id:?}", method.name);
            assert!(message.contains("bad journal id"), "{message}");
        }
    }
    target.assert_nothing_else_happened();
}

/// JN-042: a query creates nothing. `containment.rs` tests that the names are forgotten.
#[test]
fn unknown_ids_leave_no_trace() {
    let mut target = Target::start();
    for index in 0..200 {
        let ask = requests::is_formatted(&format!("unknown-{index}"));
        let answer: IsFormattedResponseProto = target.connection.call("isFormatted", &ask).ok();
        assert!(!answer.is_formatted);
    }
    target.assert_nothing_else_happened();
}

/// These IDs are unusual but valid.
#[test]
fn odd_ids_stay_in_their_directory_and_out_of_the_log_lines() {
    let mut target = Target::start();
    for id in ["a b", "ünï", "-rf", "a\nFORGED line", "\u{1b}[31mred", "a\\b", "~", "%2e%2e"] {
        target.connection.call("format", &requests::format(id, false)).ok::<()>();
        assert!(names(&target.config.edits()).contains(&id.to_owned()));
    }
    // The lines are written in order, so this waits for those of all IDs.
    target.node.line_with("%2e%2e");
    let log = target.node.log();
    assert!(!log.lines().any(|line| line.starts_with("FORGED")), "{log}");
    assert!(!log.contains('\u{1b}'), "{log}");
}

#[test]
fn a_nameservice_is_a_key_and_never_a_path() {
    let mut target = Target::start();
    for nameservice in ["", "../../escape", "/escape", "perm", "x\0", &"n".repeat(100_000)] {
        let mut format = requests::format(VICTIM, true);
        format.name_service_id = Some(nameservice.to_owned());
        target.connection.call("format", &format).ok::<()>();
    }
    target.assert_nothing_else_happened();
}

/// JN-092
#[test]
fn urls_that_cannot_be_fetched_are_refused_and_change_nothing() {
    let mut target = Target::start();
    target.renew_victim();
    let long = format!("http://127.0.0.1:1/{}", "x".repeat(100_000));
    let urls = [
        "",
        "http",
        "://",
        "no-scheme/x",
        "http://",
        "http://[::1",
        "http://127.0.0.1:99999/",
        "ftp://127.0.0.1/x",
        "file:///etc/passwd",
        "https://127.0.0.1:1/x",
        "gopher://x",
        "http:///x",
        "http://127.0.0.1:1/ space",
        "http://127.0.0.1:1/\r\nHost: x",
        "\0",
        &long,
    ];
    for (serial, url) in (2..).zip(urls) {
        let accept = requests::accept(requests::info(VICTIM, 1, serial), (1, 9), url);
        let (class, message) = target.connection.call("acceptRecovery", &accept).refused();
        let expected = [
            "java.net.MalformedURLException",
            "java.net.ConnectException",
            "java.net.UnknownHostException",
        ];
        assert!(expected.contains(&class.as_str()), "{url:.40}: {class} {message:.200}");
        target.assert_unharmed();
    }
    let paxos = target.config.current(VICTIM).join("paxos");
    assert!(names(&paxos).is_empty());
    target.assert_nothing_else_happened();
}

/// Java replaces invalid UTF-8; here the message is rejected.
#[test]
fn text_that_is_not_utf_8_is_refused() {
    let mut target = Target::start();
    for method in &METHODS {
        let body = (method.request)(VICTIM, 0);
        let id_field = [Field::Bytes(1, vec![0xff, 0xfe])];
        let reply = target.call(method, &with_fields_at(&body, id_path(method), &id_field));
        assert!(matches!(reply, Reply::Exception { fatal: false, .. }), "{reply:?}");
    }
    let mut format = requests::format(VICTIM, true);
    format.ns_info.storage_info.cluster_id = "a=b\n#c\u{7}\\ü\0".to_owned();
    target.connection.call_with(METHODS[10].protocol, "format", &format.encode_to_vec()).ok::<()>();
    target.assert_nothing_else_happened();
}
