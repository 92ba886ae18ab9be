//! Downloads a finalized segment from any JournalNode that has it, and tries failed nodes last.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Error, Result, anyhow};
use itertools::Itertools;
use journalnode_log::editlog::Batch;
use tokio::time::{Instant, timeout};

use crate::archive::{DamagedEdits, JournalSource, OpStream, SegmentCopy};

/// How long a node may send nothing if another node, which has not failed, has the segment too.
const STALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The state of the web server of each JournalNode, by its address.
#[derive(Default)]
pub(super) struct Servers(RefCell<HashMap<String, Rc<Server>>>);

/// Each download holds a reference to its server, so the reference count measures the load.
#[derive(Default)]
struct Server {
    has_failed: Cell<bool>,
    /// A node that alternately fails and recovers is reported only once.
    is_reported: Cell<bool>,
}

impl Servers {
    fn of(&self, copy: &SegmentCopy) -> Rc<Server> {
        Rc::clone(self.0.borrow_mut().entry(copy.server.clone()).or_default())
    }
}

/// Reads a segment. After a failure, it starts again with the next copy.
pub(super) struct NodeCopies<'a> {
    journal: &'a JournalSource,
    servers: &'a Servers,
    untried: Vec<&'a SegmentCopy>,
    /// The copies that were abandoned after [`STALL_TIMEOUT`]. Their nodes may only be slow, so
    /// these copies get the full timeout if all other copies fail.
    stalled: Vec<&'a SegmentCopy>,
    download: Option<Download<'a>>,
    opened_at: Instant,
    failure: Option<Error>,
    failed_nodes: Vec<String>,
}

struct Download<'a> {
    copy: &'a SegmentCopy,
    server: Rc<Server>,
    /// Whether the node had already failed when the download began.
    is_retry: bool,
    ops: Option<OpStream>,
}

impl<'a> NodeCopies<'a> {
    pub(super) fn new(
        journal: &'a JournalSource,
        servers: &'a Servers,
        copies: &'a [SegmentCopy],
    ) -> Self {
        Self {
            journal,
            servers,
            untried: copies.iter().collect(),
            stalled: Vec::new(),
            download: None,
            opened_at: Instant::now(),
            failure: None,
            failed_nodes: Vec::new(),
        }
    }

    /// Returns the time at which the response for the current copy arrived.
    pub(super) fn opened_at(&self) -> Instant {
        self.opened_at
    }

    /// Returns the errors of the nodes whose first failure was a download of this segment.
    pub(super) fn take_failed_nodes(&mut self) -> Vec<String> {
        std::mem::take(&mut self.failed_nodes)
    }

    /// Returns the next operations; `None` at the end.
    pub(super) async fn next(&mut self) -> Result<Option<Batch>> {
        while let Some(mut download) = self.download.take().or_else(|| self.choose()) {
            let has_spare = self.untried.iter().any(|it| !self.servers.of(it).has_failed.get());
            let limit = if has_spare { STALL_TIMEOUT } else { Duration::MAX };
            match timeout(limit, self.read(&mut download)).await {
                Ok(Ok(batch)) => {
                    if download.is_retry && batch.is_none() {
                        download.server.has_failed.set(false);
                    }
                    self.download = Some(download);
                    return Ok(batch);
                }
                Ok(Err(error)) => {
                    if !error.is::<DamagedEdits>() {
                        self.record_failure(&download.server, format!("{error:#}"));
                    }
                    // A segment counts as damaged only if all copies are.
                    if self.failure.as_ref().is_none_or(Error::is::<DamagedEdits>) {
                        self.failure = Some(error);
                    }
                }
                Err(_) => {
                    let server = &download.copy.server;
                    let why = format!("{server} has sent no data for {STALL_TIMEOUT:?}");
                    self.record_failure(&download.server, why);
                    self.stalled.push(download.copy);
                }
            }
        }
        Err(self.failure.take().unwrap_or_else(|| anyhow!("no JournalNode has the segment")))
    }

    /// Prefers the least busy node. Hadoop's JournalNode lists its directory under a lock for each
    /// download, so concurrent requests to a single node would only wait for each other.
    fn choose(&mut self) -> Option<Download<'a>> {
        let best = self.untried.iter().position_min_by_key(|copy| {
            let server = self.servers.of(copy);
            (server.has_failed.get(), Rc::strong_count(&server))
        });
        let copy = best.map(|index| self.untried.remove(index)).or_else(|| self.stalled.pop())?;
        let server = self.servers.of(copy);
        Some(Download { copy, is_retry: server.has_failed.get(), server, ops: None })
    }

    async fn read(&mut self, download: &mut Download<'_>) -> Result<Option<Batch>> {
        let ops = match &mut download.ops {
            Some(ops) => ops,
            unopened => {
                let ops = self.journal.open(download.copy, None).await?;
                self.opened_at = Instant::now();
                unopened.insert(ops)
            }
        };
        ops.next_batch().await
    }

    fn record_failure(&mut self, server: &Server, why: String) {
        server.has_failed.set(true);
        if !server.is_reported.replace(true) {
            self.failed_nodes.push(why);
        }
    }
}
