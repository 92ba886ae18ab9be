//! The progress of work that reads the archive.

use std::time::Duration;

use hadoop_process::tools::progress::Progress;
use tokio::time::timeout;

use crate::archive::Store;

const INTERVAL: Duration = Duration::from_millis(100);

/// Runs `work`, and shows its progress on a terminal. `bytes` is the approximate size of the
/// download, if that is known.
pub(super) async fn with_progress<T>(
    store: &Store,
    bytes: Option<u64>,
    work: impl Future<Output = T>,
) -> T {
    let progress = Progress::on_terminal();
    let before = store.downloaded_bytes();
    progress.expect(bytes.unwrap_or(0));
    let mut work = Box::pin(work);
    loop {
        if let Ok(result) = timeout(INTERVAL, &mut work).await {
            progress.clear();
            return result;
        }
        match (bytes, store.downloaded_bytes() - before) {
            (Some(_), done) => progress.reached(done),
            (None, done) => progress.read(done),
        }
    }
}
