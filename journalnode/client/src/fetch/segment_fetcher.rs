use std::time::{Duration, Instant};

use hadoop_peers::web::{Credentials, HttpClient, causes};
use hadoop_process::logging::without_error_codes;
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::header::{CONTENT_LENGTH, HeaderMap};
use hyper::{Response, StatusCode, Uri};
use journalnode_log::engine::{Fault, Fetch, ScanTarget};
use journalnode_log::storage::disk::Blocking;
use journalnode_log::storage::{DownloadFile, JournalFiles, StorageError};
use journalnode_log::throttle::Throttle;
use journalnode_log::types::{SegmentFile, TxId};
use md5::{Digest, Md5};
use parking_lot::Mutex;
use thiserror::Error;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::info;

/// The maximum number of bytes to read from an error page.
const MAX_PAGE_BYTES: usize = 64 * 1024;

/// Hadoop sends this header if it has a digest of the file (`TransferFsImage.MD5_HEADER`).
const MD5_HEADER: &str = "x-md5-digest";

/// A fetcher of segments over HTTP (`TransferFsImage.doGetUrl`), shared by all journals.
#[derive(Debug)]
pub struct SegmentFetcher {
    client: HttpClient,
    io_timeout: Duration,
    throttle: Option<Mutex<Throttle>>,
    reserve_bytes: u64,
    stopping: CancellationToken,
}

impl SegmentFetcher {
    /// Creates a fetcher with this timeout for connecting and for each chunk of a file
    /// (`dfs.image.transfer.timeout`).
    pub fn new(io_timeout: Duration) -> Self {
        Self::throttled(io_timeout, None)
    }

    /// Like [`new`](Self::new), but limits the total bandwidth of all transfers
    /// (`dfs.edit.log.transfer.timeout` and `.bandwidthPerSec`).
    pub fn throttled(io_timeout: Duration, bytes_per_second: Option<u64>) -> Self {
        let client = HttpClient::new(io_timeout, &Credentials::default());
        let throttle = bytes_per_second.map(|rate| Mutex::new(Throttle::new(rate, Instant::now())));
        let stopping = CancellationToken::new();
        Self { client, io_timeout, throttle, reserve_bytes: 0, stopping }
    }

    /// Sets the credentials with which to authenticate to peers.
    #[must_use]
    pub fn with_credentials(self, credentials: &Credentials) -> Self {
        Self { client: HttpClient::new(self.io_timeout, credentials), ..self }
    }

    /// Refuses any download that would leave less than `reserve_bytes` of free disk space.
    #[must_use]
    pub fn with_reserve(self, reserve_bytes: u64) -> Self {
        Self { reserve_bytes, ..self }
    }

    /// Aborts all current and future downloads with [`FetchError::Stopping`].
    pub fn stop(&self) {
        self.stopping.cancel();
    }

    /// Fetches a segment into its temporary file, checks that it matches the segment chosen by the
    /// recovery, and syncs it. Deletes the temporary file on failure.
    pub async fn fetch(
        &self,
        files: &JournalFiles,
        fetch: &Fetch,
        blocking: Blocking,
    ) -> Result<(), FetchError> {
        let (first, epoch, url) = (fetch.segment.start, fetch.epoch, &fetch.url);
        info!(segment = first.0, epoch = epoch.0, "fetching segment {} from {url}", fetch.segment);
        let verify = || {
            let found = files.scan(ScanTarget::Download { first, epoch })?.whole;
            let expected = fetch.segment.end;
            if found != Some(expected) {
                return Err(FetchError::OtherSegment { url: url.clone(), found, expected });
            }
            Ok(())
        };
        self.download(files, url, blocking, || files.create_download(first, epoch), verify).await
    }

    /// Fetches a finalized segment into `edits.sync/`, checks that its transactions match its name,
    /// and syncs it. Deletes the file on failure.
    pub async fn fetch_finalized(
        &self,
        files: &JournalFiles,
        segment: SegmentFile,
        url: &str,
        blocking: Blocking,
    ) -> Result<(), FetchError> {
        let verify = || Ok(files.verify_synced(segment)?);
        self.download(files, url, blocking, || files.create_synced(segment), verify).await
    }

    /// Fetches one peer's copy of a damaged segment, checks that its transactions match its name,
    /// and syncs it. Deletes the file on failure.
    pub async fn fetch_copy(
        &self,
        files: &JournalFiles,
        segment: SegmentFile,
        peer: usize,
        url: &str,
        blocking: Blocking,
    ) -> Result<(), FetchError> {
        let verify = || Ok(files.verify_copy(segment, peer)?);
        self.download(files, url, blocking, || files.create_copy(segment, peer), verify).await
    }

    /// Returns the body of a peer's error response, or of any other small page.
    pub async fn refusal_page(&self, url: &str) -> Result<String, FetchError> {
        let refused = |error: &dyn std::error::Error| FetchError::Connect {
            url: url.to_owned(),
            reason: causes(error),
        };
        let read = async {
            let uri =
                url.parse().map_err(|_| FetchError::UnsupportedUrl { url: url.to_owned() })?;
            let response = self.client.get(uri).await.map_err(|error| refused(&error))?;
            let body = Limited::new(response.into_body(), MAX_PAGE_BYTES).collect().await;
            let page = body.map_err(|error| refused(error.as_ref()))?.to_bytes();
            Ok(String::from_utf8_lossy(&page).into_owned())
        };
        timeout(self.io_timeout, read).await.map_err(|_| self.timed_out(url))?
    }

    /// Fetches into a new file, which is synced and kept only if it passes `verify`.
    async fn download(
        &self,
        files: &JournalFiles,
        url: &str,
        blocking: Blocking,
        create: impl FnOnce() -> Result<DownloadFile, StorageError>,
        verify: impl FnOnce() -> Result<(), FetchError>,
    ) -> Result<(), FetchError> {
        let fetched = self.stopping.run_until_cancelled(async {
            let response = self.request(url).await?;
            let advertised = content_length(response.headers())
                .ok_or_else(|| FetchError::NoContentLength { url: url.to_owned() })?;
            let mut file = blocking.run(|| {
                self.check_space(files, url, advertised)?;
                Ok::<_, FetchError>(create()?)
            })?;
            self.receive(url, response, advertised, &mut file, blocking).await?;
            blocking.run(|| {
                verify()?;
                Ok(file.finish().map_err(StorageError::from)?)
            })
        });
        fetched.await.unwrap_or(Err(FetchError::Stopping))
    }

    /// Checks the free space before a download starts, because filling the disk would also block
    /// writes to the journal. Without a reserve, as in a recovery, the download is always tried.
    fn check_space(
        &self,
        files: &JournalFiles,
        url: &str,
        needed_bytes: u64,
    ) -> Result<(), FetchError> {
        let Ok(free_bytes) = files.free_space_bytes() else { return Ok(()) };
        let reserve_bytes = self.reserve_bytes;
        if reserve_bytes == 0 || free_bytes >= needed_bytes.saturating_add(reserve_bytes) {
            return Ok(());
        }
        Err(FetchError::NoSpace { url: url.to_owned(), needed_bytes, free_bytes, reserve_bytes })
    }

    async fn request(&self, url: &str) -> Result<Response<Incoming>, FetchError> {
        let unsupported = || FetchError::UnsupportedUrl { url: url.to_owned() };
        let uri: Uri = url.parse().map_err(|_| unsupported())?;
        if !matches!(uri.scheme_str(), Some("http" | "https")) {
            return Err(unsupported());
        }
        let answer = timeout(self.io_timeout, self.client.get(uri)).await;
        let response = answer.map_err(|_| self.timed_out(url))?.map_err(|error| {
            FetchError::Connect { url: url.to_owned(), reason: error.to_string() }
        })?;
        if response.status() != StatusCode::OK {
            let status = response.status();
            let reason = status.canonical_reason().unwrap_or_default().to_owned();
            return Err(FetchError::Status {
                url: url.to_owned(),
                status: status.as_u16(),
                reason,
            });
        }
        Ok(response)
    }

    /// Writes the body to the file, and checks its length and, if the peer sent one, its digest.
    async fn receive(
        &self,
        url: &str,
        response: Response<Incoming>,
        advertised: u64,
        file: &mut DownloadFile,
        blocking: Blocking,
    ) -> Result<(), FetchError> {
        let mut digests = response.headers().get(MD5_HEADER).map(|sent| (sent.clone(), Md5::new()));
        let mut body = response.into_body();
        loop {
            let piece = timeout(self.io_timeout, body.frame()).await;
            // A broken connection ends the body; the length check detects it.
            let Some(Ok(frame)) = piece.map_err(|_| self.timed_out(url))? else { break };
            let Ok(data) = frame.into_data() else { continue };
            if let Some((_, digest)) = &mut digests {
                digest.update(&data);
            }
            blocking.run(|| file.write(&data)).map_err(StorageError::from)?;
            self.wait(data.len()).await;
        }
        let (url, received) = (url.to_owned(), file.len_bytes());
        if received != advertised {
            return Err(FetchError::Length { url, received, advertised });
        }
        let Some((advertised, digest)) = digests else { return Ok(()) };
        let advertised = advertised.to_str().unwrap_or_default().to_owned();
        let computed = hex::encode(digest.finalize());
        if !computed.eq_ignore_ascii_case(&advertised) {
            return Err(FetchError::Digest { url, computed, advertised });
        }
        Ok(())
    }

    /// Sleeps as long as the bandwidth limit requires. TCP flow control then slows the peer down
    /// too.
    async fn wait(&self, bytes: usize) {
        let Some(throttle) = &self.throttle else { return };
        let wait = {
            let mut throttle = throttle.lock();
            throttle.sent(bytes, Instant::now())
        };
        sleep(wait).await;
    }

    fn timed_out(&self, url: &str) -> FetchError {
        FetchError::Timeout { url: url.to_owned(), after: self.io_timeout }
    }
}

fn content_length(headers: &HeaderMap) -> Option<u64> {
    headers.get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

/// The reason why a segment could not be fetched. No part of it remains on disk.
#[derive(Debug, Error)]
pub enum FetchError {
    /// The URL is not an HTTP or HTTPS URL. Hadoop checks the scheme first.
    #[error("cannot fetch from {url}: only http and https URLs are supported")]
    UnsupportedUrl {
        /// The URL as the writer sent it.
        url: String,
    },
    /// The connection failed.
    #[error("cannot connect to {url}: {}", without_error_codes(reason))]
    Connect {
        /// The requested URL.
        url: String,
        /// The error reported by the system.
        reason: String,
    },
    /// The peer stopped sending.
    #[error(
        "timed out after receiving no data from {url} for {after:?} (see \
         dfs.image.transfer.timeout, or dfs.edit.log.transfer.timeout for syncing between \
         JournalNodes)"
    )]
    Timeout {
        /// The requested URL.
        url: String,
        /// The timeout.
        after: Duration,
    },
    /// The peer returned an HTTP error.
    #[error(
        "Image transfer servlet at {url} failed with status code {status}\nResponse message:\n{reason}"
    )]
    Status {
        /// The requested URL.
        url: String,
        /// The HTTP status.
        status: u16,
        /// The reason phrase.
        reason: String,
    },
    /// The response has no `Content-Length`, so a truncated transfer could not be detected.
    #[error("Content-Length header is not provided by the server when trying to fetch {url}")]
    NoContentLength {
        /// The requested URL.
        url: String,
    },
    /// The download would use up the reserved disk space.
    #[error(
        "not enough disk space to fetch {url}: the segment needs {needed_bytes} bytes, \
         {free_bytes} bytes are free, and {reserve_bytes} bytes must stay free for new edits; \
         free some space so that the segment can be fetched"
    )]
    NoSpace {
        /// The requested URL.
        url: String,
        /// Length of the file.
        needed_bytes: u64,
        /// Free space of the file system.
        free_bytes: u64,
        /// The space that must stay free.
        reserve_bytes: u64,
    },
    /// The connection broke during the transfer.
    #[error("File {url} received length {received} is not of the advertised size {advertised}")]
    Length {
        /// The requested URL.
        url: String,
        /// Bytes received.
        received: u64,
        /// Bytes announced by the peer.
        advertised: u64,
    },
    /// The digest of the received data differs from the digest that the peer announced.
    #[error("File {url} has digest {computed}, but the advertised digest is {advertised}")]
    Digest {
        /// The requested URL.
        url: String,
        /// MD5 of the received bytes, in hex.
        computed: String,
        /// MD5 announced by the peer, in hex.
        advertised: String,
    },
    /// The transfer completed, but the intact part of the segment does not end at the transaction
    /// that the recovery specified. Hadoop's JournalNode would accept such a segment.
    #[error(
        "{url} served a segment whose last txid is {} instead of {expected}",
        found.map_or("none".to_owned(), |last| last.to_string())
    )]
    OtherSegment {
        /// The requested URL.
        url: String,
        /// The last transaction received before any damage.
        found: Option<TxId>,
        /// The last transaction of the segment according to the `acceptRecovery` request.
        expected: TxId,
    },
    /// This node is shutting down.
    #[error("cannot fetch the segment because this JournalNode is shutting down")]
    Stopping,
    /// The disk failed, or the fetched file is corrupt.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl From<&FetchError> for Fault {
    fn from(error: &FetchError) -> Self {
        let java_class = match error {
            FetchError::UnsupportedUrl { .. } => "java.net.MalformedURLException",
            FetchError::Connect { .. } => "java.net.ConnectException",
            FetchError::Timeout { .. } => "java.net.SocketTimeoutException",
            FetchError::Status { .. } => {
                "org.apache.hadoop.hdfs.server.common.HttpGetFailedException"
            }
            FetchError::Storage(error) => error.java_class(),
            _ => "java.io.IOException",
        };
        Self { java_class, message: error.to_string() }
    }
}
