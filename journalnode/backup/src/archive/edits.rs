use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Error, Result, ensure};
use bytes::Bytes;
use hadoop_peers::web::HttpClient;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::{Response, StatusCode, Uri};
use journalnode_log::editlog::{
    BadOp, Batch, HEADER_BYTES, Header, Op, OpDecoder, encode_header, read_header,
};
use journalnode_log::types::{LayoutVersion, TxId};
use tokio::time::timeout;

use super::catalog::{Catalog, Piece};
use super::store::{Download, Store, Upload};

/// A longer operation is read twice: first for its checksum, and then, if that is correct, into
/// memory. A damaged length field therefore cannot exhaust the memory.
pub(super) const MAX_UNVERIFIED_OP_BYTES: usize = 8 << 20;

/// The size of a read from a local file, which fits into a CPU's cache.
const FILE_CHUNK_BYTES: usize = 128 << 10;

/// Streams the operations of an edits file, and verifies each operation.
pub(crate) struct OpStream {
    origin: Origin,
    source: Source,
    decoder: OpDecoder,
    layout_version: LayoutVersion,
    next: TxId,
    /// `None` if the stream ends wherever the file does.
    last: Option<TxId>,
    name: String,
}

/// The bytes of an edits file are not what its name promises.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct DamagedEdits(String);

/// The place from which an edits file can be read again.
pub(crate) enum Origin {
    Object(Store, String),
    /// A URL, with the timeout for the response and for each chunk of its body.
    Url(Arc<HttpClient>, Uri, Duration),
    File(PathBuf),
}

enum Source {
    Object(Box<Download>),
    Answer(Response<Incoming>, Duration),
    File(File, Vec<u8>),
}

impl Origin {
    async fn open(&self) -> Result<Source> {
        Ok(match self {
            Self::Object(store, name) => Source::Object(Box::new(store.download(name).await?)),
            Self::Url(client, url, limit) => {
                let answer = timeout(*limit, client.get(url.clone())).await??;
                ensure!(answer.status() == StatusCode::OK, "{url}: {}", answer.status());
                Source::Answer(answer, *limit)
            }
            Self::File(path) => {
                let file = File::open(path);
                let file = file.with_context(|| format!("cannot read {}", path.display()))?;
                Source::File(file, vec![0; FILE_CHUNK_BYTES])
            }
        })
    }
}

impl Source {
    /// Passes the next chunk to `receive`. Returns false at the end.
    async fn read(&mut self, receive: impl FnOnce(&[u8])) -> Result<bool> {
        let received = match self {
            Self::Object(download) => download.next().await?.map(|chunk| receive(&chunk)),
            Self::Answer(answer, limit) => next_part(answer, *limit).await?.map(|it| receive(&it)),
            Self::File(file, buffer) => {
                let length = file.read(buffer)?;
                (length > 0).then(|| receive(&buffer[..length]))
            }
        };
        Ok(received.is_some())
    }
}

/// Returns the next chunk of a response body; `None` at the end.
pub(super) async fn next_part(
    answer: &mut Response<Incoming>,
    read_timeout: Duration,
) -> Result<Option<Bytes>> {
    let frame = timeout(read_timeout, answer.frame()).await;
    let frame = frame.ok().with_context(|| format!("no data received for {read_timeout:?}"))?;
    Ok(frame.transpose()?.map(|frame| frame.into_data().unwrap_or_default()))
}

impl OpStream {
    /// Opens an archived range of edits. If a running archiver has replaced the object since the
    /// archive was listed, reads the finalized segment instead.
    pub(crate) async fn of_piece(timeline: &Store, piece: &Piece) -> Result<Self> {
        let origin = |piece: &Piece| Origin::Object(timeline.clone(), piece.name());
        let (source, stored) = match origin(piece).open().await {
            Ok(source) => (source, piece.clone()),
            Err(error) if piece.is_finished => return Err(error),
            Err(error) => {
                let segment =
                    Catalog::read(timeline).await?.replacement(piece).cloned().ok_or(error)?;
                (origin(&segment).open().await?, segment)
            }
        };
        let name = format!("{timeline}/{}", stored.name());
        let range = (stored.first, Some(piece.last));
        let mut ops = Self::open(origin(&stored), source, range, name).await?;
        ops.skip_to(piece.first).await?;
        Ok(ops)
    }

    /// Opens a segment from a JournalNode's response to a request for `origin`.
    pub(crate) async fn of_answer(
        origin: Origin,
        answer: Response<Incoming>,
        read_timeout: Duration,
        (first, last): (TxId, TxId),
        name: String,
    ) -> Result<Self> {
        Self::open(origin, Source::Answer(answer, read_timeout), (first, Some(last)), name).await
    }

    /// Opens a local file. Reading it blocks the thread.
    pub(crate) async fn of_file(path: &Path, first: TxId, last: Option<TxId>) -> Result<Self> {
        let origin = Origin::File(path.to_owned());
        let source = origin.open().await?;
        Self::open(origin, source, (first, last), path.display().to_string()).await
    }

    /// Returns the first transaction of a local file, if the file has any.
    pub(crate) async fn first_txid(path: &Path) -> Result<Option<TxId>> {
        let mut ops = Self::of_file(path, TxId(0), None).await?;
        Ok(ops.decode(OpDecoder::next_op).await?.map(|op| op.txid))
    }

    async fn open(
        origin: Origin,
        mut source: Source,
        (next, last): (TxId, Option<TxId>),
        name: String,
    ) -> Result<Self> {
        let mut begin = Vec::new();
        while begin.len() < HEADER_BYTES {
            let read = source.read(|chunk| begin.extend_from_slice(chunk)).await;
            let has_more = read.with_context(|| name.clone())?;
            ensure!(has_more, DamagedEdits(format!("{name} is too short to be an edit log")));
        }
        let Header::Intact { layout_version, .. } = read_header(&begin) else {
            return Err(DamagedEdits(format!("{name} has no valid edit log header")).into());
        };
        let mut decoder = OpDecoder::bounded(0, MAX_UNVERIFIED_OP_BYTES);
        decoder.feed(&begin);
        Ok(Self { origin, source, decoder, layout_version, next, last, name })
    }

    pub(crate) fn layout_version(&self) -> LayoutVersion {
        self.layout_version
    }

    /// Returns the next operation, or `None` at the end. Fails if an operation is missing or
    /// damaged.
    pub(crate) async fn next_op(&mut self) -> Result<Option<Op>> {
        let offset = self.decoder.offset();
        let Some(op) = self.decode(OpDecoder::next_op).await? else { return Ok(None) };
        self.advance(op.txid, op.txid, offset).map(|()| Some(op))
    }

    /// Like [`Self::next_op`], but returns all operations that have arrived.
    pub(crate) async fn next_batch(&mut self) -> Result<Option<Batch>> {
        let offset = self.decoder.offset();
        let Some(batch) = self.decode(OpDecoder::next_batch).await? else { return Ok(None) };
        self.advance(batch.first(), batch.last(), offset)?;
        Ok(batch.within(TxId(0), self.last.unwrap_or(TxId::MAX)))
    }

    fn advance(&mut self, first: TxId, last: TxId, offset: u64) -> Result<()> {
        if first != self.next {
            let why = format_args!("expected txid {}, found {first}", self.next);
            return Err(self.damage(why, offset.max(HEADER_BYTES as u64)));
        }
        self.next = last.next();
        Ok(())
    }

    fn damage(&self, why: impl std::fmt::Display, offset: u64) -> Error {
        DamagedEdits(format!("{}: {why}, at byte {offset}", self.name)).into()
    }

    /// Feeds the decoder until `next` returns something, or until the stream ends.
    async fn decode<T>(
        &mut self,
        next: impl Fn(&mut OpDecoder) -> Result<Option<T>, BadOp>,
    ) -> Result<Option<T>> {
        if self.last.is_some_and(|last| self.next > last) {
            return Ok(None);
        }
        let mut may_be_growing = self.last.is_none();
        loop {
            let damage = match next(&mut self.decoder) {
                Ok(Some(decoded)) => return Ok(Some(decoded)),
                Ok(None) => {
                    let read = self.source.read(|chunk| self.decoder.feed(chunk)).await;
                    if read.with_context(|| self.name.clone())? {
                        continue;
                    }
                    let Err(damage) = self.check_end() else { return Ok(None) };
                    damage
                }
                Err(BadOp::Oversized(bytes)) => {
                    self.reopen(bytes).await?;
                    continue;
                }
                // The transaction ID of a damaged operation cannot be trusted.
                Err(BadOp::Checksum(_)) => {
                    self.damage("an operation has a bad checksum", self.decoder.offset())
                }
                Err(bad) => self.damage(bad, self.decoder.offset()),
            };
            // A write to an in-progress file between two reads looks like damage.
            if !std::mem::take(&mut may_be_growing) {
                return Err(damage);
            }
            self.reopen(MAX_UNVERIFIED_OP_BYTES).await?;
        }
    }

    fn check_end(&self) -> Result<()> {
        let offset = self.decoder.offset();
        if !self.decoder.is_at_boundary() {
            Err(self.damage("the length of an operation exceeds the rest of the file", offset))
        } else if self.decoder.has_data_after_end() {
            Err(self.damage("data follows the end of the log", offset))
        } else if self.last.is_some() {
            let Self { name, next, .. } = self;
            let why = format!("{name} ends before transaction {next}, at byte {offset}");
            Err(DamagedEdits(why).into())
        } else {
            Ok(())
        }
    }

    /// Returns to the start of the next operation, and buffers it if it has at most this size.
    async fn reopen(&mut self, op_bytes: usize) -> Result<()> {
        let mut unwanted = self.decoder.offset();
        self.decoder = OpDecoder::bounded(unwanted, op_bytes);
        self.source = self.origin.open().await?;
        while unwanted > 0 {
            let read = self.source.read(|chunk| {
                let skipped = unwanted.min(chunk.len() as u64);
                unwanted -= skipped;
                self.decoder.feed(&chunk[skipped as usize..]);
            });
            ensure!(read.await?, "{} has changed while it was read", self.name);
        }
        Ok(())
    }

    /// Verifies and discards the operations before `txid`.
    pub(crate) async fn skip_to(&mut self, txid: TxId) -> Result<()> {
        while self.next < txid && self.next_op().await?.is_some() {}
        Ok(())
    }

    /// Verifies the rest of the stream, including the checksum at the end of an object.
    pub(crate) async fn check(mut self) -> Result<()> {
        self.skip_to(TxId::MAX).await?;
        while self.source.read(|_| {}).await? {}
        Ok(())
    }
}

/// Uploads a range of edits to the archive as one object.
pub(crate) struct PieceWriter(Upload);

impl PieceWriter {
    /// Starts an edits file with this layout version.
    pub(crate) async fn begin(
        timeline: &Store,
        piece: &Piece,
        layout_version: LayoutVersion,
    ) -> Result<Self> {
        let mut upload = timeline.upload(&piece.name())?;
        upload.write(&encode_header(layout_version)).await?;
        Ok(Self(upload))
    }

    pub(crate) async fn add(&mut self, op: &[u8]) -> Result<()> {
        self.0.write(op).await
    }

    /// Completes the upload, which makes the object visible in the archive.
    pub(crate) async fn finish(self) -> Result<()> {
        self.0.finish().await
    }

    /// Copies all operations, and returns the last operation. Fails if `check` rejects an
    /// operation, or if `confirm` fails after the last operation. A failed copy is discarded.
    pub(crate) async fn copy(
        mut self,
        mut ops: OpStream,
        check: impl Fn(&Op) -> Result<()>,
        confirm: impl Future<Output = Result<()>>,
    ) -> Result<Option<Op>> {
        let copied = async {
            let mut last = None;
            while let Some(op) = ops.next_op().await? {
                check(&op)?;
                self.add(&op.bytes).await?;
                last = Some(op);
            }
            confirm.await.map(|()| last)
        };
        let copied = copied.await;
        match copied {
            Ok(_) => self.finish().await?,
            Err(_) => self.0.abandon().await,
        }
        copied
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use journalnode_log::editlog::encode_op;

    use super::*;

    #[tokio::test]
    async fn a_file_that_grows_into_its_padding_is_not_damaged() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let start =
            [&encode_header(LayoutVersion::CURRENT)[..], &encode_op(3, TxId(1), &[])].concat();
        std::fs::write(&file, [&start[..], &[0xFF; 1 << 20]].concat()).unwrap();
        let mut ops = OpStream::of_file(file.path(), TxId(1), None).await.unwrap();
        let second = encode_op(3, TxId(2), &[7; 2 * FILE_CHUNK_BYTES]);
        file.as_file().write_all_at(&second, start.len() as u64).unwrap();
        for txid in [Some(TxId(1)), Some(TxId(2)), None] {
            assert_eq!(ops.next_op().await.unwrap().map(|op| op.txid), txid);
        }
    }
}
