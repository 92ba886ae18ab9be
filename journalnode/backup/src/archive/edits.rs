use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::Response;
use hyper::body::Incoming;
use journalnode_log::editlog::{HEADER_BYTES, Header, Op, OpDecoder, encode_header, read_header};
use journalnode_log::types::{LayoutVersion, TxId};
use tokio::time::timeout;

use super::catalog::{Catalog, Piece};
use super::store::{Download, Store, Upload};

/// Streams the operations of an edits file, and verifies each operation.
pub(crate) struct OpStream {
    source: Source,
    decoder: OpDecoder,
    layout_version: LayoutVersion,
    next: TxId,
    last: TxId,
    name: String,
}

enum Source {
    Object(Box<Download>),
    /// An HTTP response, and the timeout for each chunk of its body.
    Answer(Response<Incoming>, Duration),
}

impl Source {
    async fn next(&mut self) -> Result<Option<Bytes>> {
        match self {
            Self::Object(download) => Ok(download.next().await?.map(Bytes::from)),
            Self::Answer(answer, read_timeout) => next_part(answer, *read_timeout).await,
        }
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
        let (download, stored) = match timeline.download(&piece.name()).await {
            Ok(download) => (download, piece.clone()),
            Err(error) if piece.is_finished => return Err(error),
            Err(error) => {
                let segment =
                    Catalog::read(timeline).await?.replacement(piece).cloned().ok_or(error)?;
                (timeline.download(&segment.name()).await?, segment)
            }
        };
        let name = format!("{timeline}/{}", stored.name());
        let mut ops =
            Self::open(Source::Object(Box::new(download)), stored.first, piece.last, name).await?;
        ops.skip_to(piece.first).await?;
        Ok(ops)
    }

    /// Opens a segment from a JournalNode's HTTP response.
    pub(crate) async fn of_answer(
        answer: Response<Incoming>,
        read_timeout: Duration,
        (first, last): (TxId, TxId),
        url: &str,
    ) -> Result<Self> {
        Self::open(Source::Answer(answer, read_timeout), first, last, url.to_owned()).await
    }

    async fn open(mut source: Source, first: TxId, last: TxId, name: String) -> Result<Self> {
        let mut begin = Vec::new();
        while begin.len() < HEADER_BYTES {
            let part = source.next().await.with_context(|| name.clone())?;
            begin.extend(part.with_context(|| format!("{name} is empty"))?);
        }
        let Header::Intact { layout_version, .. } = read_header(&begin) else {
            bail!("{name} has no valid edit log header");
        };
        let mut decoder = OpDecoder::default();
        decoder.feed(&begin);
        Ok(Self { source, decoder, layout_version, next: first, last, name })
    }

    pub(crate) fn layout_version(&self) -> LayoutVersion {
        self.layout_version
    }

    /// Returns the next operation, or `None` at the end. Fails if an operation is missing or
    /// damaged.
    pub(crate) async fn next_op(&mut self) -> Result<Option<Op>> {
        if self.next > self.last {
            return Ok(None);
        }
        loop {
            if let Some(op) = self.decoder.next_op().with_context(|| self.name.clone())? {
                let (found, expected) = (op.txid, self.next);
                ensure!(
                    found == expected,
                    "{}: expected txid {expected}, found {found}",
                    self.name
                );
                self.next = self.next.next();
                return Ok(Some(op));
            }
            match self.source.next().await.with_context(|| self.name.clone())? {
                Some(part) => self.decoder.feed(&part),
                None => bail!("{} ends before transaction {}", self.name, self.next),
            }
        }
    }

    /// Verifies and discards the operations before `txid`.
    pub(crate) async fn skip_to(&mut self, txid: TxId) -> Result<()> {
        while self.next < txid && self.next_op().await?.is_some() {}
        Ok(())
    }

    /// Verifies the rest of the stream, including the checksum at the end of an object.
    pub(crate) async fn check(mut self) -> Result<()> {
        self.skip_to(self.last.next()).await?;
        while self.source.next().await?.is_some() {}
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
