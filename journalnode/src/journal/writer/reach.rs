//! This node's part in a test that a peer or `ok-to-stop` runs before it relies on the quorum.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use crate::journal::Journal;

/// The time that the writer gets to authenticate to the slowest node. Hadoop's client cancels the
/// remaining calls of `getJournaledEdits` as soon as a majority has responded.
const READ_DELAY: Duration = Duration::from_millis(500);

impl Journal {
    /// Delays the responses to the writer's next reads. Standbys and observers are not affected.
    pub(crate) fn delay_writer_reads(&self) {
        self.writer_watch().reads_delayed_until = Some(Instant::now() + READ_DELAY);
    }

    /// Records a call of `getJournaledEdits`, and waits if the call is to be delayed.
    pub(crate) async fn admit_read(&self, from: SocketAddr, client: &[u8]) {
        let delayed_until = {
            let mut watch = self.writer_watch();
            let is_writer = watch.record_call(from, client, Instant::now());
            watch.reads_delayed_until.filter(|_| is_writer)
        };
        if let Some(until) = delayed_until {
            sleep_until(until).await;
        }
    }
}
