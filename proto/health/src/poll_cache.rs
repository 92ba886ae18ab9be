//! Shares one poll among all readers of a page.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::RwLock;
use tokio::sync::Mutex;

/// The TTL of a cached result. The page reloads its data every 2 s.
pub(crate) const POLL_TTL: Duration = Duration::from_millis(1500);

/// The cached result of the latest poll. A poll runs only when the result is read.
#[derive(Debug)]
pub struct PollCache<T> {
    /// Held by the reader that runs the poll. All other readers wait on this lock.
    poller: Mutex<()>,
    latest: RwLock<Option<(Arc<T>, Instant)>>,
}

impl<T> Default for PollCache<T> {
    fn default() -> Self {
        Self { poller: Mutex::default(), latest: RwLock::default() }
    }
}

impl<T> PollCache<T> {
    /// Returns the latest result, after running `poll` if that result has expired.
    pub async fn read(&self, poll: impl Future<Output = T>) -> Arc<T> {
        let _poller = self.poller.lock().await;
        if let Some((latest, _)) = self.latest().filter(|(_, age)| *age < POLL_TTL) {
            return latest;
        }
        let result = Arc::new(poll.await);
        let latest = Some((Arc::clone(&result), Instant::now()));
        *self.latest.write() = latest;
        result
    }

    /// Returns the latest result with its age, without waiting.
    pub fn latest(&self) -> Option<(Arc<T>, Duration)> {
        let latest = self.latest.read();
        latest.as_ref().map(|(result, at)| (Arc::clone(result), at.elapsed()))
    }
}
