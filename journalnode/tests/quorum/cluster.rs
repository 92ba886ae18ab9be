use std::time::Duration;

use hadoop_ipc::client::Target;
use hadoop_proto::qjournal::*;
use hadoop_proto::{Bytes, Message, Required};
use journalnode_log::types::{JournalId, LayoutVersion, StorageInfo, TxId};
use journalnode_test_support::quorum::*;

use super::support::requests;
use super::support::served::Served;

pub const J: &str = "j";
/// Much longer than any operation in these tests takes.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

/// Daemons in this process, each with a directory of its own, that keep the journal `j`.
pub struct Cluster {
    nodes: Vec<Served>,
    targets: Vec<Target>,
}

impl Cluster {
    /// Three nodes, with `j` formatted.
    pub async fn formatted() -> Self {
        Self::formatted_with(&[]).await
    }

    /// Like `formatted`, with these additional settings.
    pub async fn formatted_with(settings: &[(&str, &str)]) -> Self {
        let cluster = Self::start(settings).await;
        cluster.admin().format_all(false).await.unwrap();
        cluster
    }

    pub async fn start(settings: &[(&str, &str)]) -> Self {
        let mut cluster = Self { nodes: Vec::new(), targets: Vec::new() };
        for _ in 0..3 {
            let mut node = Served::start_with(settings).await;
            let rpc = format!("127.0.0.1:{}", node.rpc_port());
            let http = format!("127.0.0.1:{}", node.http_port());
            let ports =
                [("dfs.journalnode.rpc-address", &*rpc), ("dfs.journalnode.http-address", &*http)];
            node.configure(&[&ports, settings].concat());
            cluster.targets.push(Target::new("127.0.0.1", node.rpc_port()));
            cluster.nodes.push(node);
        }
        cluster
    }

    /// Starts a stopped node on its previous ports.
    pub async fn run(&mut self, index: usize) {
        self.nodes[index].run().await;
    }

    pub async fn stop(&mut self, index: usize) {
        self.nodes[index].stop().await;
    }

    pub fn targets(&self) -> Vec<Target> {
        self.targets.clone()
    }

    pub fn admin(&self) -> QuorumAdmin {
        QuorumAdmin::new(&journal(), &self.targets(), &namespace(), options())
    }

    pub fn reader(&self) -> QuorumReader {
        QuorumReader::new(&journal(), &self.targets(), &namespace(), options())
    }

    pub async fn writer(&self) -> QuorumWriter {
        self.try_writer(options()).await.unwrap()
    }

    pub async fn try_writer(&self, options: QuorumOptions) -> Result<QuorumWriter, QuorumError> {
        QuorumWriter::open(&journal(), &self.targets(), &namespace(), options).await
    }

    /// The names of the segments of a node.
    pub fn segments(&self, index: usize) -> Vec<String> {
        self.nodes[index].segments()
    }

    /// Asserts that a node's segment contains these transactions, followed by nothing but padding.
    #[track_caller]
    pub fn assert_holds(&self, index: usize, segment: &str, first: i64, last: i64) {
        let path = self.nodes[index].file(segment);
        let (bytes, expected) = (std::fs::read(path).unwrap(), file(first, last));
        let (content, padding) = bytes.split_at(expected.len().min(bytes.len()));
        assert_eq!(content, expected);
        assert!(padding.iter().all(|byte| *byte == 0xFF), "more than {first}-{last}");
    }

    /// Damages the middle of a segment of a node.
    pub fn flip_a_bit(&self, index: usize, segment: &str) {
        let path = self.nodes[index].file(segment);
        let mut bytes = std::fs::read(&path).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        std::fs::write(path, bytes).unwrap();
    }

    /// Sends a request directly to one node, bypassing the quorum client.
    pub async fn call<R: Required>(
        &self,
        index: usize,
        method: &str,
        request: &impl Message,
    ) -> Result<R, hadoop_ipc::client::ClientError> {
        self.nodes[index].call(method, request).await
    }
}

pub fn journal() -> JournalId {
    JournalId::new(J).unwrap()
}

pub fn namespace() -> NamespaceInfo {
    NamespaceInfo::of_storage(StorageInfo {
        layout_version: LayoutVersion::CURRENT,
        namespace_id: requests::NAMESPACE_ID as i32,
        cluster_id: requests::CLUSTER_ID.to_owned(),
        c_time: 0,
    })
}

/// Options for these tests, in which a stopped node never returns while a call waits for it.
pub fn options() -> QuorumOptions {
    QuorumOptions {
        identity: Some("hdfs".to_owned()).into(),
        connect_retries: 0,
        ..Default::default()
    }
}

pub fn records(first: i64, count: u32) -> Bytes {
    requests::records(first as u64, count)
}

/// Appends `first` to `last` as one batch.
pub async fn write(writer: &mut QuorumWriter, first: i64, last: i64) -> Result<(), QuorumError> {
    let count = (last - first + 1) as u32;
    writer.write(TxId(first), count, records(first, count)).await
}

/// A finalized segment.
pub async fn segment(writer: &mut QuorumWriter, first: i64, last: i64) {
    writer.start_segment(TxId(first)).await.unwrap();
    write(writer, first, last).await.unwrap();
    writer.finalize(TxId(first), TxId(last)).await.unwrap();
}

pub async fn settle(writer: &mut QuorumWriter) {
    assert!(writer.settle(WAIT_TIMEOUT).await, "a node does not answer: {:?}", writer.status());
}

/// The bytes of a segment file.
fn file(first: i64, last: i64) -> Vec<u8> {
    let header = [0xff, 0xff, 0xff, 0xbd, 0, 0, 0, 0];
    [&header[..], &records(first, (last - first + 1) as u32)].concat()
}

pub fn finalized(first: i64, last: i64) -> String {
    format!("edits_{first:019}-{last:019}")
}

pub fn in_progress(first: i64) -> String {
    format!("edits_inprogress_{first:019}")
}

/// A write of an old writer that reached one node only.
pub fn journal_request(
    epoch: i64,
    serial: u64,
    segment: u64,
    first: u64,
    count: u32,
) -> JournalRequestProto {
    requests::journal(requests::info(J, epoch as u64, serial), segment, first, count)
}
