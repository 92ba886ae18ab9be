use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use hadoop_proto::{Message, qjournal::*};
use rustix::process::Signal;

use super::support::{ConfigDir, Node, Q_JOURNAL, RawConnection, Reply, requests};

/// A journal that receives no bad requests.
pub const HEALTHY: &str = "healthy";

/// The journal that receives the bad requests.
pub const VICTIM: &str = "victim";

/// Nothing that is sent here is larger than a few megabytes.
const MAX_GROWTH_KIB: u64 = 64 << 10;

/// A node that receives bad input, with the state that must not change.
pub struct Target {
    pub config: ConfigDir,
    pub node: Node,
    pub connection: RawConnection,
    /// Files of the healthy journal.
    healthy: BTreeMap<PathBuf, Vec<u8>>,
    resident_kib: u64,
}

impl Target {
    pub fn start() -> Self {
        let config = ConfigDir::new(&[]);
        let node = Node::start(config.command());
        node.line_with(" index in ");
        let mut connection = RawConnection::open(node.rpc);
        write(&mut connection, HEALTHY);
        let healthy = files(&config.current(HEALTHY));
        assert!(healthy.len() >= 4, "{:?}", healthy.keys());
        let resident_kib = node.resident_kib();
        Self { config, node, connection, healthy, resident_kib }
    }

    /// Resets the victim: epoch 1, transactions 1 to 3 in an open segment, serial 2 next.
    pub fn renew_victim(&mut self) {
        self.renew(VICTIM);
    }

    pub fn renew(&mut self, journal: &str) {
        write(&mut self.connection, journal);
    }

    pub fn call(&mut self, method: &Method, body: &[u8]) -> Reply {
        self.connection.call_with(method.protocol, method.name, body)
    }

    /// Kills the node and starts it on the same directory.
    pub fn restart(&mut self) {
        self.node.signal(Signal::KILL);
        self.node.wait();
        assert!(!self.node.log().contains("panicked"), "{}", self.node.log());
        self.node = Node::start(self.config.command());
        self.connection = RawConnection::open(self.node.rpc);
    }

    /// Asserts that the same connection still works and that the healthy journal is unchanged.
    pub fn assert_unharmed(&mut self) {
        let answer = self.connection.call("isFormatted", &requests::is_formatted(HEALTHY));
        assert!(answer.ok::<hadoop_proto::qjournal::IsFormattedResponseProto>().is_formatted);
    }

    /// Runs the final checks at the end of a test.
    pub fn assert_nothing_else_happened(mut self) {
        self.assert_unharmed();
        assert!(self.node.is_running());
        assert!(!self.node.log().contains("panicked"), "{}", self.node.log());
        let grown = self.node.resident_kib().saturating_sub(self.resident_kib);
        assert!(grown < MAX_GROWTH_KIB, "{grown} KiB more memory than before");
        assert_eq!(files(&self.config.current(HEALTHY)), self.healthy);
        assert_eq!(
            names(self.config.path()),
            ["edits", "edits-0.sock", "edits-index", "hdfs-site.xml"]
        );
        assert_eq!(names(&self.config.path().join("edits-index")), ["rocksdb"]);
        let journals = names(&self.config.edits());
        let known = |name: &String| name == HEALTHY || name == VICTIM;
        assert!(journals.iter().all(known), "{journals:?}");
    }
}

fn write(connection: &mut RawConnection, journal: &str) {
    let info = |serial| requests::info(journal, 1, serial);
    for reply in [
        connection.call("format", &requests::format(journal, true)),
        connection.call("newEpoch", &requests::new_epoch(journal, 1)),
        connection.call("startLogSegment", &requests::start_segment(info(0), 1)),
        connection.call("journal", &requests::journal(info(1), 1, 1, 3)),
    ] {
        assert!(matches!(reply, Reply::Success(_)), "{reply:?}");
    }
}

pub fn names(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).unwrap();
    let mut names: Vec<_> =
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

fn files(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.append(&mut files(&path));
        } else {
            let bytes = fs::read(&path).unwrap();
            found.insert(path, bytes);
        }
    }
    found
}

/// SplitMix64: the same seed makes the same noise, on every machine.
pub struct Random(u64);

impl Random {
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// From 0 to `limit` - 1.
    pub fn below(&mut self, limit: usize) -> usize {
        (self.next() % limit.max(1) as u64) as usize
    }

    pub fn bytes(&mut self, length: usize) -> Vec<u8> {
        (0..length).map(|_| self.next() as u8).collect()
    }

    /// Flips, overwrites, removes, repeats or inserts something.
    pub fn mutate(&mut self, packet: &mut Vec<u8>) {
        let at = self.below(packet.len());
        let length = 1 + self.below(8);
        match self.below(6) {
            0 if !packet.is_empty() => packet[at] ^= 1 << self.below(8),
            1 if !packet.is_empty() => packet[at] = [0, 0x7f, 0x80, 0xff][self.below(4)],
            2 => packet.truncate(at),
            3 => {
                packet.drain(at..(at + length).min(packet.len()));
            }
            4 => {
                let again = packet[at..(at + length).min(packet.len())].to_vec();
                packet.splice(at..at, again);
            }
            _ => {
                let noise = self.bytes(length);
                packet.splice(at..at, noise);
            }
        }
    }
}

pub const INTER_Q_JOURNAL: &str = "org.apache.hadoop.hdfs.qjournal.protocol.InterQJournalProtocol";

pub struct Method {
    pub protocol: &'static str,
    pub name: &'static str,
    /// Builds a request in epoch 1 from a journal ID and a serial number, if the method takes one.
    pub request: fn(&str, u64) -> Vec<u8>,
    /// The paths of the messages nested in it, besides the message itself.
    pub nested: &'static [&'static [u32]],
}

impl Method {
    /// The paths of all messages that have fields.
    pub fn paths(&self) -> impl Iterator<Item = &'static [u32]> {
        std::iter::once(&[][..]).chain(self.nested.iter().copied())
    }
}

const JID: &[&[u32]] = &[&[1]];
const INFO: &[&[u32]] = &[&[1], &[1, 1]];
const JID_AND_NAMESPACE: &[&[u32]] = &[&[1], &[2], &[2, 4]];

fn info(journal: &str, serial: u64) -> RequestInfoProto {
    requests::info(journal, 1, serial)
}

const fn q(
    name: &'static str,
    nested: &'static [&'static [u32]],
    request: fn(&str, u64) -> Vec<u8>,
) -> Method {
    Method { protocol: Q_JOURNAL, name, request, nested }
}

pub const METHODS: [Method; 22] = [
    q("isFormatted", JID, |j, _| requests::is_formatted(j).encode_to_vec()),
    q("getJournalCTime", JID, |j, _| {
        GetJournalCTimeRequestProto { jid: requests::jid(j), name_service_id: None }.encode_to_vec()
    }),
    q("doPreUpgrade", JID, |j, _| {
        DoPreUpgradeRequestProto { jid: requests::jid(j) }.encode_to_vec()
    }),
    q("doUpgrade", &[&[1], &[2]], |j, _| {
        DoUpgradeRequestProto { jid: requests::jid(j), s_info: requests::storage() }.encode_to_vec()
    }),
    q("doFinalize", JID, |j, _| {
        DoFinalizeRequestProto { jid: requests::jid(j), name_service_id: None }.encode_to_vec()
    }),
    q("canRollBack", &[&[1], &[2], &[3]], |j, _| can_roll_back(j).encode_to_vec()),
    q("doRollback", JID, |j, _| {
        DoRollbackRequestProto { jid: requests::jid(j), nameservice_id: None }.encode_to_vec()
    }),
    q("discardSegments", JID, |j, _| discard(j).encode_to_vec()),
    q("getJournalState", JID, |j, _| requests::journal_state(j).encode_to_vec()),
    q("newEpoch", JID_AND_NAMESPACE, |j, _| requests::new_epoch(j, 2).encode_to_vec()),
    q("format", JID_AND_NAMESPACE, |j, _| {
        FormatRequestProto { force: None, ..requests::format(j, false) }.encode_to_vec()
    }),
    q("journal", INFO, |j, serial| requests::journal(info(j, serial), 1, 4, 2).encode_to_vec()),
    q("heartbeat", INFO, |j, serial| {
        HeartbeatRequestProto { req_info: info(j, serial) }.encode_to_vec()
    }),
    q("startLogSegment", INFO, |j, serial| {
        StartLogSegmentRequestProto { req_info: info(j, serial), txid: 4, layout_version: None }
            .encode_to_vec()
    }),
    q("finalizeLogSegment", INFO, |j, serial| {
        requests::finalize(info(j, serial), 1, 3).encode_to_vec()
    }),
    q("purgeLogs", INFO, |j, serial| {
        PurgeLogsRequestProto { req_info: info(j, serial), min_tx_id_to_keep: 1 }.encode_to_vec()
    }),
    q("getEditLogManifest", JID, |j, _| manifest(j).encode_to_vec()),
    q("getJournaledEdits", JID, |j, _| requests::journaled_edits(j, 1, 10).encode_to_vec()),
    q("prepareRecovery", INFO, |j, serial| requests::prepare(info(j, serial), 1).encode_to_vec()),
    q("acceptRecovery", &[&[1], &[1, 1], &[2]], |j, serial| {
        requests::accept(info(j, serial), (1, 3), "http://127.0.0.1:1/").encode_to_vec()
    }),
    Method {
        protocol: INTER_Q_JOURNAL,
        name: "getEditLogManifestFromJournal",
        request: |j, _| manifest(j).encode_to_vec(),
        nested: JID,
    },
    Method {
        protocol: INTER_Q_JOURNAL,
        name: "getStorageInfo",
        request: |j, _| {
            GetStorageInfoRequestProto { jid: requests::jid(j), name_service_id: None }
                .encode_to_vec()
        },
        nested: JID,
    },
];

fn manifest(journal: &str) -> GetEditLogManifestRequestProto {
    GetEditLogManifestRequestProto { in_progress_ok: None, ..requests::manifest(journal, 1, false) }
}

fn can_roll_back(journal: &str) -> CanRollBackRequestProto {
    CanRollBackRequestProto {
        jid: requests::jid(journal),
        storage: requests::storage(),
        prev_storage: requests::storage(),
        target_layout_version: requests::LAYOUT_VERSION,
        name_service_id: None,
    }
}

fn discard(journal: &str) -> DiscardSegmentsRequestProto {
    DiscardSegmentsRequestProto {
        jid: requests::jid(journal),
        start_tx_id: 4,
        name_service_id: None,
    }
}
