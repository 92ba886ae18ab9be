mod backend;
mod download;

use std::collections::HashMap;
use std::path::Path as LocalPath;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use std::{fs, io};

use anyhow::{Result, ensure};
use bytes::Bytes;
use futures_util::TryStreamExt;
use hadoop_peers::web::root_cause;
use hadoop_process::tools::size;
use object_store::buffered::BufWriter;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt, PutPayload};
use parking_lot::{Mutex, MutexGuard};
use tokio::io::AsyncWriteExt;
use tracing::info;

use self::backend::Backend;

pub(crate) use self::download::Download;

/// The temporary file of an upload is considered abandoned if it has not been modified for this
/// long. A running upload writes to its file more frequently.
const ABANDONED_UPLOAD_AGE: Duration = Duration::from_secs(3600);

/// The part size of a multipart upload, which is used for objects larger than this size.
const PART_BYTES: usize = 8 << 20;

/// The size limit for the metadata of an fsimage, which is usually below a kilobyte.
const MAX_SMALL_OBJECT_BYTES: u64 = 16 << 20;

/// A folder of objects, located in a local directory or in an S3, S3-compatible, GCS or Azure
/// bucket.
#[derive(Clone, Debug, derive_more::Display)]
#[display("{shown}")]
pub(crate) struct Store {
    location: Arc<Location>,
    folder: Path,
    shown: String,
    /// The names that stand for objects of other folders.
    links: Arc<HashMap<String, Path>>,
}

/// The state shared by all folders of a store.
#[derive(Debug)]
struct Location {
    target: String,
    backend: Mutex<Backend>,
    downloaded_bytes: AtomicU64,
}

/// An object in a folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Object {
    /// The name, relative to the folder.
    pub(crate) name: String,
    /// The compressed size.
    pub(crate) bytes: u64,
    /// The modification time, by the clock of the store.
    pub(crate) written_ms: u64,
}

/// The store did not respond, or refused a request. This error does not imply that an object is
/// damaged.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct StoreError(String);

/// Whether the error is caused by the content of an object, rather than by the store or the local
/// disk.
pub(crate) fn is_damage(error: &anyhow::Error) -> bool {
    let of_disk = error.root_cause().downcast_ref::<io::Error>().and_then(io::Error::raw_os_error);
    !error.is::<StoreError>() && of_disk.is_none()
}

impl Store {
    /// Opens a directory, or a URL such as `s3://bucket/folder`. A missing directory is not
    /// created, because it may be on a disk that is not mounted.
    pub(crate) fn open(target: &str) -> Result<Self> {
        let backend = Backend::open(target, false)?;
        let (folder, shown) = (backend.root.clone(), target.trim_end_matches('/').to_owned());
        let (target, backend) = (target.to_owned(), Mutex::new(backend));
        let location = Location { target, backend, downloaded_bytes: AtomicU64::new(0) };
        Ok(Self { location: Arc::new(location), folder, shown, links: Arc::default() })
    }

    /// Opens a simulated bucket.
    #[cfg(feature = "testing")]
    pub(crate) fn of_client(client: Arc<dyn ObjectStore>) -> Self {
        let backend =
            Backend { client, root: Path::default(), directory: None, sends_checksums: false };
        let (target, backend) = ("simulated://".to_owned(), Mutex::new(backend));
        let location = Location { target, backend, downloaded_bytes: AtomicU64::new(0) };
        Self {
            location: Arc::new(location),
            folder: Path::default(),
            shown: "bucket".to_owned(),
            links: Arc::default(),
        }
    }

    /// Recreates the client after a failure, so that rotated credentials are picked up. Returns
    /// true if the new client is certain to fix the failure, which is the case if upload checksums
    /// had to be enabled.
    pub(super) fn reconnect(&self, failure: &anyhow::Error) -> bool {
        let had_checksums = self.backend().sends_checksums;
        // A bucket with Object Lock rejects an upload without a checksum, and its error message
        // mentions the Content-MD5 header.
        let needs_checksums = format!("{failure:#}").to_ascii_lowercase().contains("content-md5");
        let Ok(backend) = Backend::open(&self.location.target, had_checksums || needs_checksums)
        else {
            return false;
        };
        *self.backend() = backend;
        needs_checksums && !had_checksums
    }

    /// Returns a subfolder.
    pub(crate) fn folder(&self, name: &str) -> Self {
        let (location, folder) = (Arc::clone(&self.location), self.folder.clone().join(name));
        Self { location, folder, shown: format!("{}/{name}", self.shown), links: Arc::default() }
    }

    /// Lets this value read some objects of another folder, under the same names.
    pub(super) fn link(&mut self, other: &Self, names: impl Iterator<Item = String>) {
        Arc::make_mut(&mut self.links).extend(names.map(|name| (name.clone(), other.path(&name))));
    }

    /// Returns the number of compressed bytes that all downloads have received.
    pub(crate) fn downloaded_bytes(&self) -> u64 {
        self.location.downloaded_bytes.load(Relaxed)
    }

    /// Deletes the temporary files that interrupted uploads have left in a local directory. These
    /// files do not appear in listings.
    pub(super) fn remove_abandoned_uploads(&self) -> io::Result<()> {
        let Some(directory) = self.backend().directory.clone() else { return Ok(()) };
        remove_abandoned_uploads(&directory.join(self.folder.as_ref()))
    }

    /// Returns the sorted names of the subfolders.
    pub(crate) async fn folders(&self) -> Result<Vec<String>> {
        let found = self.client().list_with_delimiter(Some(&self.folder)).await;
        let found = found.map_err(|error| self.failed("list", "", &error))?.common_prefixes;
        let mut names: Vec<_> =
            found.iter().filter_map(|path| path.filename()).map(decoded).collect();
        names.sort_unstable();
        Ok(names)
    }

    /// Returns all objects below this folder.
    pub(crate) async fn objects(&self) -> Result<Vec<Object>> {
        let listed = self.client().list(Some(&self.folder)).map_ok(|found| {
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
        match self.client().head(&self.path(name)).await {
            Err(object_store::Error::NotFound { .. }) => Ok(false),
            found => found.map(|_| true).map_err(|error| self.failed("read", name, &error)),
        }
    }

    /// Writes a small object.
    pub(crate) async fn put(&self, name: &str, content: Vec<u8>) -> Result<()> {
        let written = self.client().put(&self.path(name), PutPayload::from(content)).await;
        written.map(drop).map_err(|error| self.failed("write", name, &error))
    }

    /// Starts the upload of an object of any size. The object becomes visible when
    /// [`Upload::finish`] returns.
    pub(crate) fn upload(&self, name: &str) -> Result<Upload> {
        let out = BufWriter::with_capacity(self.client(), self.path(name), PART_BYTES);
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
        Download::open(self, name).await
    }

    /// Reads a small object that is not compressed.
    pub(crate) async fn get(&self, name: &str) -> Result<Bytes> {
        let failed = |error| self.failed("read", name, &error);
        let found = self.client().get(&self.path(name)).await.map_err(failed)?;
        ensure!(
            found.meta.size <= MAX_SMALL_OBJECT_BYTES,
            "{self}/{name} is damaged: it is larger than {}",
            size(MAX_SMALL_OBJECT_BYTES)
        );
        found.bytes().await.map_err(failed)
    }

    /// Deletes an object. It is not an error if another archiver has already deleted the object.
    pub(crate) async fn delete(&self, name: &str) -> Result<()> {
        match self.client().delete(&self.path(name)).await {
            Err(object_store::Error::NotFound { .. }) => Ok(()),
            deleted => deleted.map_err(|error| self.failed("delete", name, &error)),
        }
    }

    fn backend(&self) -> MutexGuard<'_, Backend> {
        self.location.backend.lock()
    }

    fn client(&self) -> Arc<dyn ObjectStore> {
        Arc::clone(&self.backend().client)
    }

    fn count_download(&self, bytes: u64) {
        self.location.downloaded_bytes.fetch_add(bytes, Relaxed);
    }

    fn path(&self, name: &str) -> Path {
        let own = || name.split('/').fold(self.folder.clone(), Path::join);
        self.links.get(name).cloned().unwrap_or_else(own)
    }

    fn failed(&self, what: &str, name: &str, error: &object_store::Error) -> anyhow::Error {
        let place = format!("{}/{name}", self.shown);
        located_error(place.trim_end_matches('/'), error).context(format!("cannot {what}"))
    }
}

fn remove_abandoned_uploads(directory: &LocalPath) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            remove_abandoned_uploads(&entry.path())?;
        } else if is_upload(&entry.file_name().to_string_lossy())
            && entry.metadata()?.modified()?.elapsed().is_ok_and(|age| age > ABANDONED_UPLOAD_AGE)
        {
            fs::remove_file(entry.path())?;
            info!(target: crate::LOG_TARGET,
                "deleted {}, which was left behind by an interrupted upload",
                entry.path().display()
            );
        }
    }
    Ok(())
}

/// Whether `name` is an unfinished upload. `object_store` writes to `NAME#NUMBER`, and renames the
/// file when it is complete.
fn is_upload(name: &str) -> bool {
    name.rsplit_once('#').is_some_and(|(object, number)| {
        (object.ends_with(".zst") || object.ends_with(".json")) && number.parse::<u32>().is_ok()
    })
}

/// Decodes a path component. `object_store` percent-encodes characters that a store does not
/// accept.
fn decoded(part: &str) -> String {
    percent_encoding::percent_decode_str(part).decode_utf8_lossy().into_owned()
}

/// Returns an error with the location and the root cause. The wrapping errors are omitted, because
/// they add only type names from third-party libraries.
fn located_error(place: &str, error: &(dyn std::error::Error + 'static)) -> anyhow::Error {
    StoreError(format!("{place}: {}", plain(&root_cause(error).to_string()))).into()
}

/// Extracts the error code and message from a store's XML response.
fn plain(answer: &str) -> String {
    let part = |name: &str| {
        let (_, rest) = answer.split_once(&format!("<{name}>"))?;
        // Azure appends lines with the request ID, which would make every error unique.
        rest.split_once("</")?.0.lines().next()
    };
    match (part("Code"), part("Message")) {
        (Some(code), Some(message)) => format!("{code}: {message}"),
        _ => answer.to_owned(),
    }
}

/// The zstd compression level. Level 3 is fast, and compresses to half the size that the fastest
/// level produces.
const LEVEL: i32 = 3;

/// The upload of an object, which is compressed on the fly.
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

    /// Completes the upload, which makes the object visible.
    pub(crate) async fn finish(mut self) -> Result<()> {
        io::Write::flush(&mut self.encoder)?;
        self.encoder.do_finish()?;
        let ready = std::mem::take(self.encoder.get_mut());
        self.send(ready).await?;
        self.out.shutdown().await.map_err(|error| self.failed(&error))
    }

    /// Aborts the upload, so that the provider does not retain the uploaded parts and bill for
    /// them.
    pub(crate) async fn abandon(mut self) {
        // If the abort fails, the bucket's lifecycle rules have to remove the parts.
        let _ = self.out.abort().await;
    }

    async fn send(&mut self, bytes: Vec<u8>) -> Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        self.out.write_all(&bytes).await.map_err(|error| self.failed(&error))
    }

    fn failed(&self, error: &io::Error) -> anyhow::Error {
        located_error(&self.shown, error).context("cannot write")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn stored_object_is_downloaded_in_parts() {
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
    fn only_old_files_of_interrupted_uploads_are_deleted() {
        let directory = tempfile::tempdir().unwrap();
        let images = directory.path().join("images");
        fs::create_dir(&images).unwrap();
        let names = ["1.zst#1", "2.zst", "notes#1", "3.zst#1"];
        for (name, age) in names.into_iter().zip([2, 2, 2, 0]) {
            let written = std::time::SystemTime::now() - ABANDONED_UPLOAD_AGE * age;
            fs::File::create(images.join(name)).unwrap().set_modified(written).unwrap();
        }
        Store::open(directory.path().to_str().unwrap())
            .unwrap()
            .remove_abandoned_uploads()
            .unwrap();
        assert_eq!(names.map(|name| images.join(name).exists()), [false, true, true, true]);
    }

    #[test]
    fn a_missing_directory_is_not_created() {
        let error = Store::open("/no/such/place").unwrap_err();
        assert!(format!("{error:#}").contains("mount its disk"), "{error:#}");
        for place in ["ftp://x/y", "memory:///", "s4://x"] {
            assert!(
                Store::open(place).unwrap_err().to_string().contains("not a valid backup location")
            );
        }
    }

    #[test]
    fn credentials_in_the_location_are_rejected_and_not_shown() {
        for place in ["s3://key:very/secret@bucket/x", "az://c/x?sig=secret"] {
            let error = format!("{:#}", Store::open(place).unwrap_err());
            assert!(error.contains("credentials") && !error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn rejected_request_has_a_readable_error() {
        let answer = "403 Forbidden: <?xml version=\"1.0\"?>\n<Error><Code>AccessDenied</Code><Message>No \
                      right.\nRequestId:1</Message></Error>";
        assert_eq!(plain(answer), "AccessDenied: No right.");
        assert_eq!(plain("Connection refused"), "Connection refused");
    }
}
