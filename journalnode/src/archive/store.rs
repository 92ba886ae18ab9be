use std::sync::Arc;
use std::{fs, io};

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt};
use object_store::buffered::BufWriter;
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt, ObjectStoreScheme, PutPayload, parse_url_opts};
use tokio::io::AsyncWriteExt;
use url::Url;

use super::cloud;
use crate::fetch::root_cause;

/// An object that is larger is sent in parts of this size.
const PART_BYTES: usize = 8 << 20;

/// A folder for objects: in a directory, or in a bucket of S3 and what speaks it, GCS or Azure.
#[derive(Clone, Debug, derive_more::Display)]
#[display("{shown}")]
pub(crate) struct Store {
    objects: Arc<dyn ObjectStore>,
    folder: Path,
    shown: String,
}

/// An object in a folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Object {
    /// Its name below the folder.
    pub(crate) name: String,
    /// Its size, compressed.
    pub(crate) bytes: u64,
    /// When it was written, by the clock of the store.
    pub(crate) written_ms: u64,
}

/// A store that does not answer, or refuses. It says nothing about the content of an object.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct StoreError(String);

impl Store {
    /// Opens a directory, or a URL such as `s3://bucket/folder`. Nothing is created: a directory that
    /// is missing may be a disk that is not mounted.
    pub(crate) fn open(target: &str) -> Result<Self> {
        let path = target.strip_prefix("file://").unwrap_or(target);
        let (objects, folder): (Arc<dyn ObjectStore>, _) = if path.contains("://") {
            let authority = target.split_once("://").and_then(|(_, rest)| rest.split_once('@'));
            ensure!(
                !target.contains('?') && authority.is_none_or(|(user, _)| !user.contains(':')),
                "the place must not contain credentials, which logs and process lists would show: \
                 docs/restore.md says where they go"
            );
            let invalid =
                || format!("{target} is not a valid place: use a directory, s3://, gs:// or az://");
            let url = Url::parse(target).with_context(invalid)?;
            let scheme = ObjectStoreScheme::parse(&url).ok();
            let options =
                scheme.and_then(|(scheme, _)| cloud::options(&scheme)).with_context(invalid)?;
            let unusable =
                format!("the credentials for {target} cannot be used (see docs/restore.md)");
            // One for the whole process; another part of it may have chosen the same before.
            let _ = rustls::crypto::ring::default_provider().install_default();
            let (objects, folder) =
                parse_url_opts(&url, options).map_err(|error| explained(&unusable, &error))?;
            (objects.into(), folder)
        } else {
            let is_there = fs::metadata(path).with_context(|| {
                format!("{path}: create it, or mount its disk; nothing is archived until then")
            })?;
            if !is_there.is_dir() {
                bail!("{path} is not a directory");
            }
            let directory = LocalFileSystem::new_with_prefix(path);
            let directory = directory.map_err(|error| explained(path, &error))?;
            // As in a bucket, a folder is gone with its last object.
            let directory = directory.with_fsync(true).with_automatic_cleanup(true);
            (Arc::new(directory), Path::default())
        };
        Ok(Self { objects, folder, shown: target.trim_end_matches('/').to_owned() })
    }

    /// Returns a folder in this one.
    pub(crate) fn folder(&self, name: &str) -> Self {
        let (objects, folder) = (Arc::clone(&self.objects), self.folder.clone().join(name));
        Self { objects, folder, shown: format!("{}/{name}", self.shown) }
    }

    /// Returns the names of the folders in this one, sorted.
    pub(crate) async fn folders(&self) -> Result<Vec<String>> {
        let found = self.objects.list_with_delimiter(Some(&self.folder)).await;
        let found = found.map_err(|error| self.failed("list", "", &error))?.common_prefixes;
        let mut names: Vec<_> =
            found.iter().filter_map(|path| path.filename()).map(decoded).collect();
        names.sort_unstable();
        Ok(names)
    }

    /// Returns all objects below this folder.
    pub(crate) async fn objects(&self) -> Result<Vec<Object>> {
        let listed = self.objects.list(Some(&self.folder)).map_ok(|found| {
            let parts = found.location.prefix_match(&self.folder);
            let names = parts.into_iter().flatten().map(|part| decoded(part.as_ref()));
            Object {
                name: names.collect::<Vec<_>>().join("/"),
                bytes: found.size,
                written_ms: found.last_modified.timestamp_millis().try_into().unwrap_or(0),
            }
        });
        listed.try_collect().await.map_err(|error| self.failed("list", "", &error))
    }

    /// Whether an object exists.
    pub(crate) async fn has(&self, name: &str) -> Result<bool> {
        match self.objects.head(&self.path(name)).await {
            Err(object_store::Error::NotFound { .. }) => Ok(false),
            found => found.map(|_| true).map_err(|error| self.failed("read", name, &error)),
        }
    }

    /// Writes a small object.
    pub(crate) async fn put(&self, name: &str, content: Vec<u8>) -> Result<()> {
        let written = self.objects.put(&self.path(name), PutPayload::from(content)).await;
        written.map(drop).map_err(|error| self.failed("write", name, &error))
    }

    /// Begins an object of any size. It is there once [`Upload::finish`] has returned.
    pub(crate) fn upload(&self, name: &str) -> Result<Upload> {
        let out = BufWriter::with_capacity(Arc::clone(&self.objects), self.path(name), PART_BYTES);
        let mut encoder = zstd::stream::write::Encoder::new(Vec::new(), LEVEL)?;
        // The header of an edits file has no checksum of its own.
        encoder.include_checksum(true)?;
        Ok(Upload {
            encoder,
            out: out.with_max_concurrency(1),
            shown: format!("{}/{name}", self.shown),
        })
    }

    /// Opens a compressed object.
    pub(crate) async fn download(&self, name: &str) -> Result<Download> {
        let found = self.objects.get(&self.path(name)).await;
        let found = found.map_err(|error| self.failed("read", name, &error))?;
        Ok(Download {
            content: found.into_stream().boxed(),
            decoder: zstd::stream::write::Decoder::new(Vec::new())?,
            shown: format!("{}/{name}", self.shown),
        })
    }

    /// Reads a small object that is not compressed.
    pub(crate) async fn get(&self, name: &str) -> Result<Bytes> {
        let found = async { self.objects.get(&self.path(name)).await?.bytes().await };
        found.await.map_err(|error| self.failed("read", name, &error))
    }

    /// Deletes an object; one that another archiver has deleted is no error.
    pub(crate) async fn delete(&self, name: &str) -> Result<()> {
        match self.objects.delete(&self.path(name)).await {
            Err(object_store::Error::NotFound { .. }) => Ok(()),
            deleted => deleted.map_err(|error| self.failed("delete", name, &error)),
        }
    }

    fn path(&self, name: &str) -> Path {
        name.split('/').fold(self.folder.clone(), |path, part| path.join(part))
    }

    fn failed(&self, what: &str, name: &str, error: &object_store::Error) -> anyhow::Error {
        let place = format!("{}/{name}", self.shown);
        explained(place.trim_end_matches('/'), error).context(format!("cannot {what}"))
    }
}

/// Returns a part of a path as it was before characters were replaced that a store does not take.
fn decoded(part: &str) -> String {
    percent_encoding::percent_decode_str(part).decode_utf8_lossy().into_owned()
}

/// The place and the innermost cause: what the libraries say around it names their own types.
fn explained(place: &str, error: &(dyn std::error::Error + 'static)) -> anyhow::Error {
    StoreError(format!("{place}: {}", plain(&root_cause(error).to_string()))).into()
}

/// Returns what a store says, without the XML around it.
fn plain(answer: &str) -> String {
    let part = |name: &str| {
        let (_, rest) = answer.split_once(&format!("<{name}>"))?;
        // Azure adds lines with the id of the request, so that no two errors would be the same.
        rest.split_once("</")?.0.lines().next()
    };
    match (part("Code"), part("Message")) {
        (Some(code), Some(message)) => format!("{code}: {message}"),
        _ => answer.to_owned(),
    }
}

/// Quick, and half the size of what is quickest.
const LEVEL: i32 = 3;

/// An object on its way into the store, which is compressed.
pub(crate) struct Upload {
    encoder: zstd::stream::write::Encoder<'static, Vec<u8>>,
    out: BufWriter,
    shown: String,
}

impl Upload {
    pub(crate) async fn write(&mut self, bytes: &[u8]) -> Result<()> {
        io::Write::write_all(&mut self.encoder, bytes)?;
        let ready = std::mem::take(self.encoder.get_mut());
        self.send(ready).await
    }

    /// Makes it visible.
    pub(crate) async fn finish(mut self) -> Result<()> {
        io::Write::flush(&mut self.encoder)?;
        self.encoder.do_finish()?;
        let ready = std::mem::take(self.encoder.get_mut());
        self.send(ready).await?;
        self.out.shutdown().await.map_err(|error| self.failed(&error))
    }

    /// Gives it up, so that no part of it is kept and paid for.
    pub(crate) async fn abandon(mut self) {
        // What cannot be removed now is removed by the rules of the bucket.
        let _ = self.out.abort().await;
    }

    async fn send(&mut self, bytes: Vec<u8>) -> Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        self.out.write_all(&bytes).await.map_err(|error| self.failed(&error))
    }

    fn failed(&self, error: &io::Error) -> anyhow::Error {
        explained(&self.shown, error).context("cannot write")
    }
}

/// The content of a compressed object, part by part.
pub(crate) struct Download {
    content: futures_util::stream::BoxStream<'static, object_store::Result<Bytes>>,
    decoder: zstd::stream::write::Decoder<'static, Vec<u8>>,
    shown: String,
}

impl Download {
    /// Returns the next part; `None` at the end.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<u8>>> {
        while let Some(part) = self.content.next().await {
            let part = part.map_err(|error| explained(&self.shown, &error))?;
            let decoded = io::Write::write_all(&mut self.decoder, &part)
                .and_then(|()| io::Write::flush(&mut self.decoder));
            decoded.with_context(|| format!("{} is damaged", self.shown))?;
            let ready = std::mem::take(self.decoder.get_mut());
            if !ready.is_empty() {
                return Ok(Some(ready));
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn what_was_stored_comes_back_in_parts() {
        let directory = tempfile::tempdir().unwrap();
        let store =
            Store::open(directory.path().to_str().unwrap()).unwrap().folder("a b%").folder("c");
        let content: Vec<u8> = (0..3_000_000_u32).flat_map(|value| value.to_be_bytes()).collect();
        let mut upload = store.upload("d/e").unwrap();
        for part in content.chunks(100_000) {
            upload.write(part).await.unwrap();
        }
        assert!(store.objects().await.unwrap().is_empty(), "half of it is nothing");
        upload.finish().await.unwrap();
        let listed = store.objects().await.unwrap();
        assert_eq!(listed.iter().map(|one| one.name.as_str()).collect::<Vec<_>>(), ["d/e"]);
        let mut download = store.download("d/e").await.unwrap();
        let mut read = Vec::new();
        while let Some(part) = download.next().await.unwrap() {
            read.extend(part);
        }
        assert!(read == content);
        let root = Store::open(&format!("file://{}", directory.path().display())).unwrap();
        assert_eq!(root.folders().await.unwrap(), ["a b%"]);
        store.delete("d/e").await.unwrap();
        store.delete("d/e").await.unwrap();
        assert!(store.objects().await.unwrap().is_empty());
    }

    #[test]
    fn a_missing_directory_is_not_created() {
        let error = Store::open("/no/such/place").unwrap_err();
        assert!(format!("{error:#}").contains("mount its disk"), "{error:#}");
        for place in ["ftp://x/y", "memory:///", "s4://x"] {
            assert!(Store::open(place).unwrap_err().to_string().contains("not a valid place"));
        }
    }

    #[test]
    fn credentials_in_the_place_are_refused_and_not_shown() {
        for place in ["s3://key:very/secret@bucket/x", "az://c/x?sig=secret"] {
            let error = format!("{:#}", Store::open(place).unwrap_err());
            assert!(error.contains("credentials") && !error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn a_refusal_is_readable() {
        let answer = "403 Forbidden: <?xml version=\"1.0\"?>\n<Error><Code>AccessDenied</Code><Message>No \
                      right.\nRequestId:1</Message></Error>";
        assert_eq!(plain(answer), "AccessDenied: No right.");
        assert_eq!(plain("Connection refused"), "Connection refused");
    }
}
