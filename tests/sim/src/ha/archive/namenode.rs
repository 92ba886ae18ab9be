//! A NameNode whose namespace is simply the list of all operations that it has applied. It loads
//! its fsimage from a real directory, replays the journal, and then writes, rolls and checkpoints.

use std::cell::{Cell, RefCell};
use std::error::Error;
use std::fs;
use std::future::pending;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use hadoop_ipc::client::{Client, ClientOptions, Identity};
use hadoop_ipc::net::listen;
use hadoop_ipc::server::{Call, CallError, Protocol, ProtocolDescriptor, Server, ServerOptions};
use hadoop_process::task;
use hadoop_process::tools::time::now_ms;
use hadoop_proto::Message;
use hadoop_proto::hdfs::{NamespaceInfoProto, VersionResponseProto};
use hadoop_proto::qjournal::{
    GetJournalStateRequestProto, GetJournalStateResponseProto, NewEpochRequestProto,
    NewEpochResponseProto,
};
use journalnode_log::editlog::{Op, OpDecoder, encode_header, encode_op};
use journalnode_log::types::{LayoutVersion, TxId};
use journalnode_test_support::quorum::{QuorumOptions, QuorumReader, QuorumWriter};
use md5::{Digest, Md5};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::sleep;

use crate::ha::topology::{NAMENODE_HTTP_PORT, NAMENODE_PORT, any_address};
use crate::ha::{kernel, record};
use crate::hosts::{JOURNAL, journal, namespace, targets};

const QJOURNAL_PROTOCOL: &str = "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol";

const ADD: u8 = 0;
pub(super) const DELETE: u8 = 2;
const MKDIR: u8 = 3;
const SET_PERMISSIONS: u8 = 7;
const CLOSE: u8 = 9;
const END_SEGMENT: u8 = 23;
const START_SEGMENT: u8 = 24;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// One run of a NameNode.
#[derive(Default)]
pub(super) struct NameNode {
    /// The operations from transaction 1 on. The last operation may not have been acknowledged.
    pub(super) history: RefCell<Vec<Bytes>>,
    /// The last transaction that this run has written successfully.
    pub(super) acknowledged: Cell<Option<TxId>>,
}

/// Decodes an edits file. The model's fsimages have the same format.
pub(super) fn decode(file: &[u8]) -> Vec<Op> {
    let mut decoder = OpDecoder::default();
    decoder.feed(file);
    std::iter::from_fn(|| decoder.next_op().expect("the file is intact")).collect()
}

pub(super) fn save_image(directory: &Path, history: &[Bytes]) {
    let (current, header) = (directory.join("current"), encode_header(LayoutVersion::CURRENT));
    fs::create_dir_all(&current).unwrap();
    fs::write(
        current.join(format!("fsimage_{:019}", history.len())),
        [&header[..], &history.concat()].concat(),
    )
    .unwrap();
}

/// Returns the name and the content of the newest fsimage.
pub(super) fn newest_image(directory: &Path) -> Option<(String, Vec<u8>)> {
    let current = directory.join("current");
    let names =
        fs::read_dir(&current).ok()?.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    let name = names.filter(|name| name.starts_with("fsimage_") && !name.contains('.')).max()?;
    Some((name.clone(), fs::read(current.join(name)).ok()?))
}

pub(super) fn reader() -> QuorumReader {
    QuorumReader::new(&journal().unwrap(), &targets(), &namespace(), QuorumOptions::default())
}

impl NameNode {
    pub(super) async fn run(self: Rc<Self>, directory: PathBuf, fences_early: bool) {
        if let Err(error) = self.serve(directory, fences_early).await {
            record::note(format_args!("** exited: {error}"));
        }
    }

    async fn serve(&self, directory: PathBuf, fences_early: bool) -> Result<()> {
        let (_, image) = newest_image(&directory).ok_or("the directory is not formatted")?;
        self.history.replace(decode(&image).into_iter().map(|op| op.bytes).collect());
        self.replay().await?;
        let protocols: Vec<Arc<dyn Protocol>> = vec![Arc::new(Versions)];
        task::spawn(
            Server::bind(any_address(NAMENODE_PORT), ServerOptions::default(), protocols)
                .await?
                .serve(pending()),
        );
        task::spawn(serve_images(directory.clone()));
        if fences_early {
            raise_epoch().await;
            sleep(kernel::choose(|seed| seed.millis(0, 8000))).await;
        }
        // The NameNode is standby for a while.
        sleep(kernel::choose(|seed| seed.millis(0, 1500))).await;
        let mut writer =
            QuorumWriter::open(&journal()?, &targets(), &namespace(), QuorumOptions::default())
                .await?;
        self.replay().await?;
        loop {
            self.write_segment(&mut writer).await?;
            if kernel::choose(|seed| seed.percent(20)) {
                save_image(&directory, &self.history.borrow());
            }
        }
    }

    /// Applies the finalized segments.
    async fn replay(&self) -> Result<()> {
        let reader = reader();
        let nodes = reader.manifest(TxId(1), false).await?;
        let end =
            nodes.iter().flat_map(|node| &node.segments).filter_map(|segment| segment.end).max();
        while end >= Some(self.next_txid()) {
            let edits = reader.committed_edits(self.next_txid()).await?;
            edits.last().ok_or("the edit log has a gap")?;
            let mut history = self.history.borrow_mut();
            for (_, op) in edits.ops().filter(|(txid, _)| Some(*txid) <= end) {
                // The inode ID follows the header of the operation.
                if op[0] == CLOSE
                    && !history.iter().any(|old| old[0] == ADD && old[13..21] == op[13..21])
                {
                    return Err("the hold file does not exist".into());
                }
                history.push(Bytes::copy_from_slice(op));
            }
        }
        Ok(())
    }

    async fn write_segment(&self, writer: &mut QuorumWriter) -> Result<()> {
        let first = self.next_txid();
        writer.start_segment(first).await?;
        self.write(writer, START_SEGMENT, &[]).await?;
        for _ in 0..kernel::choose(|seed| seed.within(1, 12)) {
            sleep(kernel::choose(|seed| seed.millis(1, 700))).await;
            let (path, now) = (
                format!("\0\x02/{}", kernel::choose(|seed| seed.within(0, 4))),
                now_ms().to_be_bytes(),
            );
            let path = path.as_bytes();
            let names_path = |op: &&Bytes| {
                [MKDIR, DELETE].contains(&op[0]) && op.windows(4).any(|part| part == path)
            };
            let exists =
                self.history.borrow().iter().rfind(names_path).is_some_and(|op| op[0] == MKDIR);
            match (kernel::choose(|seed| seed.percent(30)), exists) {
                // This operation is identical in all histories.
                (true, _) => self.write(writer, SET_PERMISSIONS, &[]).await?,
                (_, true) => self.write(writer, DELETE, &[path, &now].concat()).await?,
                (_, false) => self.write(writer, MKDIR, &[&now, path, &now].concat()).await?,
            }
        }
        self.write(writer, END_SEGMENT, &[]).await?;
        Ok(writer.finalize(first, self.next_txid().previous()).await?)
    }

    async fn write(&self, writer: &mut QuorumWriter, opcode: u8, fields: &[u8]) -> Result<()> {
        let txid = self.next_txid();
        let op = Bytes::from(encode_op(opcode, txid, fields));
        self.history.borrow_mut().push(op.clone());
        writer.write(txid, 1, op).await?;
        self.acknowledged.set(Some(txid));
        Ok(())
    }

    fn next_txid(&self) -> TxId {
        TxId(self.history.borrow().len() as i64 + 1)
    }
}

/// Fences the writer without recovering its segment, as a controller does.
async fn raise_epoch() {
    let options = ClientOptions::new(QJOURNAL_PROTOCOL, 1, Identity::Claimed(None));
    let clients = targets().into_iter().map(|target| Client::new(target, options.clone()));
    let (clients, mut request) = (Vec::from_iter(clients), NewEpochRequestProto::default());
    (request.jid.identifier, request.ns_info) = (JOURNAL.to_owned(), namespace_info());
    let query = GetJournalStateRequestProto { jid: request.jid.clone(), name_service_id: None };
    for client in &clients {
        let state = client.call::<_, GetJournalStateResponseProto>("getJournalState", &query).await;
        request.epoch = request.epoch.max(state.map_or(0, |it| it.last_promised_epoch + 1));
    }
    for client in &clients {
        // One JournalNode may be down.
        let _ = client.call::<_, NewEpochResponseProto>("newEpoch", &request).await;
    }
}

fn namespace_info() -> NamespaceInfoProto {
    let (mut info, own) = (NamespaceInfoProto::default(), namespace().storage);
    let storage = &mut info.storage_info;
    storage.layout_version = own.layout_version.0.cast_unsigned();
    (storage.namespce_id, storage.cluster_id) = (own.namespace_id.cast_unsigned(), own.cluster_id);
    info
}

async fn serve_images(directory: PathBuf) {
    let listener = listen(any_address(NAMENODE_HTTP_PORT), 8, true).expect("the web port is free");
    while let Ok((mut stream, _)) = listener.accept().await {
        let Some((name, image)) = newest_image(&directory) else { continue };
        task::spawn(async move {
            let _request = stream.read(&mut [0; 1024]).await;
            let (length, md5) = (image.len(), hex::encode(Md5::digest(&image)));
            let head = format!(
                "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {length}\r\n\
                 X-MD5-Digest: {md5}\r\nX-Image-Edits-Name: {name}\r\n\r\n"
            );
            stream.write_all(&[head.as_bytes(), &image].concat()).await
        });
    }
}

/// Answers `versionRequest`.
struct Versions;

impl Protocol for Versions {
    fn descriptor(&self) -> &ProtocolDescriptor {
        const NAME: &str = "org.apache.hadoop.hdfs.server.protocol.NamenodeProtocol";
        &ProtocolDescriptor { name: NAME, version: 1, pb_class: NAME, method_hashes: &[] }
    }

    fn call(self: Arc<Self>, _: Call) -> BoxFuture<'static, std::result::Result<Bytes, CallError>> {
        let response = VersionResponseProto { info: namespace_info() };
        Box::pin(async move { Ok(response.encode_to_vec().into()) })
    }
}
