//! Reads a compressed object, and resumes the download if the connection breaks.

use std::time::Duration;

use anyhow::{Context, Result};
use bytes::{Buf, Bytes};
use futures_util::StreamExt;
use futures_util::stream::BoxStream;
use object_store::{GetOptions, GetRange};
use tokio::time::sleep;
use zstd::stream::raw::{Decoder, InBuffer, Operation, OutBuffer};

use super::Store;

/// The maximum number of attempts to resume a download without receiving any data. `object_store`
/// resumes a download only during its first three minutes, and a large fsimage takes longer.
const RESUME_ATTEMPTS: u32 = 5;
const RESUME_DELAY: Duration = Duration::from_millis(500);

/// The most that is decompressed at a time. A few compressed bytes can stand for gigabytes.
const CHUNK_BYTES: usize = 128 << 10;

/// Streams the content of a compressed object in chunks.
pub(crate) struct Download {
    store: Store,
    name: String,
    /// The object's ETag, which ensures that a resumed download reads the same object.
    e_tag: Option<String>,
    received_bytes: u64,
    content: BoxStream<'static, object_store::Result<Bytes>>,
    /// The received bytes that have not been decompressed yet.
    pending: Bytes,
    decoder: Decoder<'static>,
}

impl Download {
    pub(super) async fn open(store: &Store, name: &str) -> Result<Self> {
        let found = store.client().get_opts(&store.path(name), GetOptions::default()).await;
        let found = found.map_err(|error| store.failed("read", name, &error))?;
        Ok(Self {
            store: store.clone(),
            name: name.to_owned(),
            e_tag: found.meta.e_tag.clone(),
            received_bytes: 0,
            content: found.into_stream(),
            pending: Bytes::new(),
            decoder: Decoder::new()?,
        })
    }

    /// Returns the next chunk, or `None` at the end of the object.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<u8>>> {
        let mut chunk = Vec::with_capacity(CHUNK_BYTES);
        loop {
            let mut input = InBuffer::around(&self.pending);
            let decoded = self.decoder.run(&mut input, &mut OutBuffer::around(&mut chunk));
            decoded.with_context(|| format!("{}/{} is damaged", self.store, self.name))?;
            self.pending.advance(input.pos());
            if !chunk.is_empty() {
                return Ok(Some(chunk));
            } else if self.pending.is_empty() {
                let Some(part) = self.receive().await? else { return Ok(None) };
                self.pending = part;
            }
        }
    }

    async fn receive(&mut self) -> Result<Option<Bytes>> {
        let mut received = self.content.next().await.transpose();
        for attempt in 0..RESUME_ATTEMPTS {
            if received.is_ok() {
                break;
            }
            sleep(RESUME_DELAY * attempt).await;
            received = self.resume().await;
        }
        let part = received.map_err(|error| self.store.failed("read", &self.name, &error))?;
        let bytes = part.as_ref().map_or(0, |part| part.len() as u64);
        self.received_bytes += bytes;
        self.store.count_download(bytes);
        Ok(part)
    }

    async fn resume(&mut self) -> object_store::Result<Option<Bytes>> {
        let options = GetOptions {
            range: Some(GetRange::Offset(self.received_bytes)),
            if_match: self.e_tag.clone(),
            ..GetOptions::default()
        };
        let path = self.store.path(&self.name);
        self.content = self.store.client().get_opts(&path, options).await?.into_stream();
        self.content.next().await.transpose()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_broken_download_resumes_at_the_next_byte() {
        let directory = tempfile::tempdir().unwrap();
        let store = Store::open(directory.path().to_str().unwrap()).unwrap();
        let content: Vec<u8> = (0..1_000_000_u32).flat_map(u32::to_be_bytes).collect();
        store.put("image", zstd::encode_all(&content[..], 1).unwrap()).await.unwrap();
        let (mut download, mut read) = (store.download("image").await.unwrap(), Vec::new());
        while let Some(part) = download.next().await.unwrap() {
            read.extend(part);
            if read.len() < content.len() / 2 {
                let broken = object_store::Error::Generic { store: "test", source: "reset".into() };
                download.content = futures_util::stream::iter([Err(broken)]).boxed();
            }
        }
        assert!(read == content);
        assert_eq!(store.downloaded_bytes(), store.objects().await.unwrap()[0].bytes);
    }
}
