use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::thread;

use hadoop_proto::qjournal::{JournalRequestProto, PrepareRecoveryResponseProto, RequestInfoProto};
use journalnode_log::editlog::encode_op;
use journalnode_log::types::TxId;

use super::host::{Host, JOURNAL, Segment, finalized_name};
use crate::support::requests;
use crate::support::served::HEADER;

const OP_MKDIR: u8 = 3;
pub const EDIT_BYTES: usize = 3000;

/// A request that changes the journal.
#[derive(Clone, Copy, Debug)]
pub enum Step {
    NewEpoch,
    Start,
    /// Writes a batch of this many edits.
    Append(u32),
    /// Accepts a recovery whose segment is longer than the node's copy by this many edits.
    Accept(i64),
    Finalize,
}

/// Acts as a series of NameNodes, and records what the node has acknowledged.
#[derive(Default)]
pub struct Writer {
    /// The last proposed epoch, which the node may not have promised.
    epoch: u64,
    serial: u64,
    promised_epoch: u64,
    writer_epoch: u64,
    finalized: Vec<Segment>,
    /// The last transaction that the node must have.
    last_txid: u64,
    /// The epoch in which the node has accepted a recovery of the in-progress segment.
    accepted_epoch: Option<u64>,
}

impl Writer {
    /// Sends a request. Returns `None` if the node has not acknowledged it.
    pub fn send(&mut self, host: &mut Host, step: Step) -> Option<()> {
        let first = self.segment_start();
        let last = self.last_txid;
        let info = self.next_info();
        match step {
            Step::NewEpoch => {
                self.epoch += 1;
                host.call("newEpoch", &requests::new_epoch(JOURNAL, self.epoch))?;
                self.promised_epoch = self.epoch;
            }
            Step::Start => {
                host.call("startLogSegment", &requests::start_segment(info, first))?;
                self.writer_epoch = self.epoch;
            }
            Step::Append(count) => {
                let end = last + u64::from(count);
                let info = RequestInfoProto { committed_tx_id: Some(last), ..info };
                let batch = requests::journal(info, first, last + 1, count);
                let records = encode_edits(last + 1, end).into();
                host.call("journal", &JournalRequestProto { records, ..batch })?;
                self.last_txid = end;
            }
            Step::Accept(difference) => {
                let end = last.checked_add_signed(difference).unwrap();
                // A recovery may drop uncommitted edits even if its response never arrives.
                self.last_txid = last.min(end);
                let url = serve_once(encode_segment(first, end));
                host.call("acceptRecovery", &requests::accept(info, (first, end), &url))?;
                self.last_txid = end;
                self.accepted_epoch = Some(self.epoch);
            }
            Step::Finalize => {
                host.call("finalizeLogSegment", &requests::finalize(info, first, last))?;
                self.finalized.push(Segment { first, last, content: encode_segment(first, last) });
                self.accepted_epoch = None;
            }
        }
        Some(())
    }

    /// Checks that a restarted node has everything that it has acknowledged, and then recovers and
    /// finalizes the last segment in a new epoch.
    pub fn verify_and_recover(&mut self, host: &mut Host) {
        host.assert_promised(self.promised_epoch);
        host.assert_finalized(&self.finalized);
        self.send(host, Step::NewEpoch).unwrap();
        let first = self.segment_start();
        let reply = host.call("prepareRecovery", &requests::prepare(self.next_info(), first));
        let found: PrepareRecoveryResponseProto = reply.unwrap().ok();
        assert!(found.last_writer_epoch >= self.writer_epoch, "lost the writer epoch: {found:?}");
        let end = found.segment_state.as_ref().map_or(first - 1, |state| state.end_tx_id);
        assert!(end >= self.last_txid, "lost edits up to {}: {found:?}", self.last_txid);
        let Some(state) = &found.segment_state else { return };

        if let Some(epoch) = self.accepted_epoch {
            let is_decided = !state.is_in_progress || found.accepted_in_epoch >= Some(epoch);
            assert!(is_decided && end == self.last_txid, "lost an accepted recovery: {found:?}");
        }
        let name = match state.is_in_progress {
            true => format!("edits_inprogress_{first:019}"),
            false => finalized_name(first, end),
        };
        host.assert_content(&name, &encode_segment(first, end));
        self.last_txid = end;
        self.send(host, Step::Accept(0)).unwrap();
        self.send(host, Step::Finalize).unwrap();
    }

    fn segment_start(&self) -> u64 {
        self.finalized.last().map_or(1, |segment| segment.last + 1)
    }

    fn next_info(&mut self) -> RequestInfoProto {
        self.serial += 1;
        requests::info(JOURNAL, self.epoch, self.serial)
    }
}

fn encode_edits(first: u64, last: u64) -> Vec<u8> {
    let encode = |txid: u64| {
        encode_op(OP_MKDIR, TxId(txid as i64), &txid.to_be_bytes().repeat(EDIT_BYTES / 8))
    };
    (first..=last).map(encode).collect::<Vec<_>>().concat()
}

fn encode_segment(first: u64, last: u64) -> Vec<u8> {
    [&HEADER[..], &encode_edits(first, last)].concat()
}

/// Offers a segment for one download, as a peer does in a recovery, and returns the URL.
fn serve_once(segment: Vec<u8>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/getJournal", listener.local_addr().unwrap());
    thread::spawn(move || {
        let (mut stream, _) = listener.accept()?;
        BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
        let length = segment.len();
        let head = format!("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {length}");
        stream.write_all(&[head.as_bytes(), b"\r\n\r\n", &segment].concat())
    });
    url
}
