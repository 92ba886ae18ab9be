//! A blocking writer of one journal on a JournalNode process.

use std::net::SocketAddr;

use hadoop_proto::qjournal::{JournalRequestProto, RequestInfoProto};
use hadoop_proto::{Bytes, Message};

use super::{RawConnection, Reply, requests};

/// A writer in epoch 1. Every method panics if the JournalNode refuses the request.
pub struct RpcWriter {
    pub connection: RawConnection,
    journal: String,
    next_serial: u64,
}

impl RpcWriter {
    pub fn connect(address: SocketAddr, journal: &str) -> Self {
        Self {
            connection: RawConnection::open(address),
            journal: journal.to_owned(),
            next_serial: 0,
        }
    }

    /// Connects, formats the journal and obtains the promise of epoch 1.
    pub fn formatted(address: SocketAddr, journal: &str) -> Self {
        let mut writer = Self::connect(address, journal);
        writer.format();
        writer.new_epoch();
        writer
    }

    pub fn format(&mut self) {
        self.send("format", &requests::format(&self.journal, false));
    }

    pub fn new_epoch(&mut self) {
        self.send("newEpoch", &requests::new_epoch(&self.journal, 1));
    }

    pub fn start_segment(&mut self, first: u64) {
        let request = requests::start_segment(self.next_info(0), first);
        self.send("startLogSegment", &request);
    }

    /// Writes `count` transactions, and reports all earlier transactions as committed.
    pub fn write(&mut self, segment: u64, first: u64, count: u32) {
        self.write_records(segment, first, count, requests::records(first, count));
    }

    pub fn write_records(&mut self, segment: u64, first: u64, count: u32, records: Bytes) {
        let batch = requests::journal(self.next_info(first - 1), segment, first, count);
        self.send("journal", &JournalRequestProto { records, ..batch });
    }

    /// Reports the committed transaction in an empty batch.
    pub fn commit(&mut self, segment: u64, committed: u64) {
        self.write(segment, committed + 1, 0);
    }

    /// Writes a finalized, fully committed segment.
    pub fn segment(&mut self, first: u64, last: u64) {
        self.start_segment(first);
        self.write(first, first, (last - first + 1) as u32);
        self.finalize(first, last);
    }

    /// Finalizes a segment, and reports all its transactions as committed.
    pub fn finalize(&mut self, first: u64, last: u64) {
        let request = requests::finalize(self.next_info(last), first, last);
        self.send("finalizeLogSegment", &request);
    }

    pub fn send(&mut self, method: &str, request: &impl Message) {
        let reply = self.connection.call(method, request);
        assert!(matches!(reply, Reply::Success(_)), "{method}: {reply:?}");
    }

    /// Takes the next serial number. If `committed` is 0, the request reports no commit.
    pub fn next_info(&mut self, committed: u64) -> RequestInfoProto {
        let info = requests::info(&self.journal, 1, self.next_serial);
        self.next_serial += 1;
        RequestInfoProto { committed_tx_id: Some(committed).filter(|txid| *txid > 0), ..info }
    }
}
