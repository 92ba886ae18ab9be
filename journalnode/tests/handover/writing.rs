//! Three nodes, replaced one after the other within one segment (HDFS-15060).

use std::io;
use std::time::{Duration, Instant};

use hadoop_ipc::client::Target;
use journalnode_log::types::{JournalId, LayoutVersion, StorageInfo, TxId};
use journalnode_test_support::quorum::{NamespaceInfo, QuorumAdmin, QuorumOptions, QuorumWriter};
use prost::Message;
use tokio::sync::oneshot;
use tokio::sync::oneshot::error::TryRecvError;

use super::support::{ConfigDir, Node, Q_JOURNAL, RawConnection, RpcWriter, requests};

pub const J: &str = "j";

/// A writer of one node, which must never be refused: one transaction a batch, all in the
/// segment that starts with 1.
pub struct Writing {
    pub connection: RawConnection,
    serial: u64,
    pub last: u64,
}

impl Writing {
    /// Formats the journal and writes the first transaction.
    pub fn begin(node: &Node) -> Self {
        let mut writer = RpcWriter::formatted(node.rpc, J);
        writer.start_segment(1);
        let mut writing = Self { connection: writer.connection, serial: 0, last: 0 };
        writing.write();
        writing
    }

    /// The next request.
    pub fn next(&mut self) -> hadoop_proto::qjournal::JournalRequestProto {
        self.serial += 1;
        self.last += 1;
        requests::journal(requests::info(J, 1, self.serial), 1, self.last, 1)
    }

    /// Writes the next transaction and returns how long the write took.
    pub fn write(&mut self) -> Duration {
        let request = self.next();
        let asked = Instant::now();
        self.connection.call("journal", &request).ok::<()>();
        asked.elapsed()
    }

    /// Writes the next transaction, unless the connection fails.
    pub fn try_write(&mut self) -> io::Result<()> {
        let request = self.next().encode_to_vec();
        self.connection.send(Q_JOURNAL, "journal", &request)?;
        self.connection.reply()?.ok::<()>();
        Ok(())
    }

    /// Asserts that the in-progress segment contains everything that was written, plus padding.
    pub fn assert_all_there(&self, config: &ConfigDir) {
        let path = config.current(J).join("edits_inprogress_0000000000000000001");
        let bytes = std::fs::read(path).unwrap();
        let header = [0xff, 0xff, 0xff, 0xbd, 0, 0, 0, 0];
        let expected = [&header[..], &requests::records(1, self.last as u32)].concat();
        let (content, padding) = bytes.split_at(expected.len());
        assert!(content == expected, "not what was written");
        assert!(padding.iter().all(|byte| *byte == 0xff), "more than was written");
    }
}

const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

#[tokio::test(flavor = "multi_thread")]
async fn no_node_misses_a_batch_when_all_are_replaced_within_a_segment() {
    let configs = [(); 3].map(|()| ConfigDir::new(&[]));
    let mut nodes = configs.each_ref().map(|config| Node::start(config.command()));
    let targets: Vec<_> =
        nodes.iter().map(|node| Target::new("127.0.0.1", node.rpc.port())).collect();
    let mut writer = writer(&targets).await;
    writer.start_segment(TxId(1)).await.unwrap();
    let (done, mut replaced) = oneshot::channel();
    let replacing = tokio::task::spawn_blocking(move || {
        let output: Vec<_> =
            [0, 1, 2, 0, 1, 2].into_iter().map(|index| nodes[index].hand_over()).collect();
        let _ = done.send(());
        (nodes, output)
    });
    let (mut last, mut longest) = (0, Duration::ZERO);
    while replaced.try_recv() == Err(TryRecvError::Empty) {
        last += 1;
        let asked = Instant::now();
        let records = requests::records(last as u64, 1);
        writer.write(TxId(last), 1, records).await.unwrap();
        longest = longest.max(asked.elapsed());
    }
    let (_nodes, output) = replacing.await.unwrap();
    println!("{last} batches, the longest took {longest:?}");
    output.iter().for_each(|line| println!("{line}"));
    assert!(writer.settle(WAIT_TIMEOUT).await, "{:?}", writer.status());
    writer.finalize(TxId(1), TxId(last)).await.unwrap();
    assert!(writer.settle(WAIT_TIMEOUT).await, "{:?}", writer.status());
    for config in &configs {
        let segment = config.current(J).join(format!("edits_{:019}-{last:019}", 1));
        assert!(segment.exists(), "a node missed a batch: no {}", segment.display());
    }
}

async fn writer(targets: &[Target]) -> QuorumWriter {
    let journal = JournalId::new(J).unwrap();
    let namespace = NamespaceInfo::of_storage(StorageInfo {
        layout_version: LayoutVersion::CURRENT,
        namespace_id: requests::NAMESPACE_ID as i32,
        cluster_id: requests::CLUSTER_ID.to_owned(),
        c_time: 0,
    });
    let options = QuorumOptions { identity: Some("hdfs".to_owned()).into(), ..Default::default() };
    QuorumAdmin::new(&journal, targets, &namespace, options.clone())
        .format_all(false)
        .await
        .unwrap();
    QuorumWriter::open(&journal, targets, &namespace, options).await.unwrap()
}
