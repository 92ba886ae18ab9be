//! This node's part in a test that a peer or `ok-to-stop` runs before it relies on the quorum.

use std::net::SocketAddr;
use std::time::Duration;

use journalnode_log::engine::{Failure, Fault};
use tokio::time::{Instant, sleep_until, timeout};
use tracing::error;

use crate::journal::{Journal, Owner, closed, fault};

/// The time that the writer gets to authenticate to the slowest node. Hadoop's client cancels the
/// remaining calls of `getJournaledEdits` as soon as a majority has responded.
const READ_DELAY: Duration = Duration::from_millis(500);

/// How long a disk test waits for other work, so that tests do not pile up behind a hung disk.
const LOCK_TIMEOUT: Duration = Duration::from_millis(1500);

impl Journal {
    /// Writes and syncs padding in the open segment, or a scratch file. A failure has the same effect
    /// as a failed batch.
    pub(crate) async fn test_disk(&self) -> Result<(), Failure> {
        let Ok(mut owner) = timeout(LOCK_TIMEOUT, self.turn()).await else {
            let message = "an earlier disk operation has not completed".to_owned();
            return Err(Fault { java_class: "java.io.IOException", message }.into());
        };
        let Owner::Serving(storage) = &mut *owner else { return Err(closed().into()) };
        let _running = self.waiting.in_flight.begin("testing the disk");
        if let Err(error) = self.options.blocking.run(|| storage.test_disk()) {
            error!(journal = %self.id, "testing the disk failed: {error}");
            self.isolate_failure(&error.to_string(), &error);
            self.publish_progress();
            return Err(fault(&error).into());
        }
        self.state_mut().note_settled();
        Ok(())
    }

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
