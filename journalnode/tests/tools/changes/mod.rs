//! `journalnode changes`. The comparisons with real Hadoop are in `tests/compat/readers`.

mod archive;
mod clocks;
mod copies;
mod files;
mod following;
mod paths;
mod sick_nodes;
mod streaming;

use journalnode_log::editlog::encode_op;
use journalnode_log::types::TxId;
use test_support::edits::{Client, Edit};

use super::live::Ran;

/// 2026-01-01 00:00 UTC.
const MIDNIGHT_MS: u64 = 1_767_225_600_000;

const ANNA: Client = Client(1);
const BEN: Client = Client(2);

fn minute(number: u64) -> u64 {
    MIDNIGHT_MS + number * 60_000
}

fn records(first: u64, edits: &[Edit]) -> Vec<u8> {
    let ops = edits.iter().zip(first as i64..);
    ops.flat_map(|(edit, txid)| encode_op(edit.opcode, TxId(txid), &edit.body)).collect()
}

fn txids(ran: &Ran) -> Vec<u64> {
    ran.json_lines().iter().map(|line| line["txid"].as_u64().unwrap()).collect()
}

#[track_caller]
fn assert_reports(ran: &Ran, status: i32, text: &str) {
    assert!(ran.status == status && ran.err.contains(text), "no {text:?} in {ran:?}");
}
