//! All tests of the crate from outside that need no process of their own, in one program. Each
//! folder or file covers one subject: `cargo test -p journalnode --test all crash::` runs `crash`.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    missing_docs,
    unreachable_pub,
    reason = "a test may fail"
)]

mod conformance;
mod containment;
mod crash;
mod directory;
mod edits;
mod external_changes;
mod golden;
mod http;
mod hung_disk;
mod long_log;
mod quorum;
mod released;
mod scan_table;
#[allow(dead_code, unused_imports, reason = "the other program needs the rest")]
mod support;
mod sync;
