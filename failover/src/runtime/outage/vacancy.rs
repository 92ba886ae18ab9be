//! Uses the lock and the breadcrumb to rule out promotions by other controllers.
//!
//! Every controller, including Hadoop's ZKFC, takes the lock and writes the breadcrumb before it
//! promotes its NameNode. So no other NameNode was promoted while this controller saw the lock
//! free, or between two reads that returned the same version of the breadcrumb.

use bytes::Bytes;
use tokio::time::Instant;

use crate::election::Breadcrumb;

/// The evidence from ZooKeeper that no other controller has promoted a NameNode.
#[derive(Debug, Default)]
pub(super) struct Vacancy {
    /// The start of the current period in which this controller has observed no other lock holder.
    free_since: Option<Instant>,
    /// Whether another controller holds the lock, according to this controller's watch.
    is_held_elsewhere: bool,
    /// The last time at which another controller was known to hold the lock.
    held_elsewhere_until: Option<Instant>,
    /// The breadcrumb as this controller last read or wrote it.
    breadcrumb: Option<Breadcrumb>,
    /// The time since which no other controller has written the breadcrumb.
    unchanged_since: Option<Instant>,
    /// Whether the breadcrumb appears to be unchanged since the last read.
    is_breadcrumb_current: bool,
}

impl Vacancy {
    /// Records that the lock is free, or that this controller holds it.
    pub(super) fn note_no_other_holder(&mut self, now: Instant) {
        self.end_other_holder(now);
        self.free_since.get_or_insert(now);
    }

    pub(super) fn note_other_holder(&mut self) {
        (self.free_since, self.is_breadcrumb_current) = (None, false);
        self.is_held_elsewhere = true;
    }

    /// Records that this controller has released the lock, and will try again shortly.
    pub(super) fn note_retry(&mut self) {
        self.free_since = None;
    }

    /// Records that the watch is lost, so this controller may miss changes to the lock.
    pub(super) fn note_lost_watch(&mut self, now: Instant) {
        self.end_other_holder(now);
        (self.free_since, self.is_breadcrumb_current) = (None, false);
    }

    fn end_other_holder(&mut self, now: Instant) {
        if std::mem::take(&mut self.is_held_elsewhere) {
            self.held_elsewhere_until = Some(now);
        }
    }

    /// Records the breadcrumb that was read under the lock. Returns whether it has changed.
    pub(super) fn note_read(&mut self, breadcrumb: Option<&Breadcrumb>) -> bool {
        let has_changed = self.breadcrumb.as_ref() != breadcrumb;
        // A missing breadcrumb proves nothing, because a controller deletes it when it steps down.
        if has_changed || breadcrumb.is_none() {
            self.unchanged_since = self.free_since;
        }
        (self.breadcrumb, self.is_breadcrumb_current) = (breadcrumb.cloned(), true);
        has_changed
    }

    /// Records that this controller has overwritten the breadcrumb that it last read.
    pub(super) fn note_written(&mut self, data: Bytes) {
        let version = self.breadcrumb.as_ref().map_or(0, |read| read.version.wrapping_add(1));
        self.breadcrumb = Some(Breadcrumb { data, version });
    }

    /// Returns the time since which no other controller has promoted a NameNode, if it is known.
    pub(super) fn since(&self) -> Option<Instant> {
        let unchanged_since = self.unchanged_since.filter(|_| self.is_breadcrumb_current);
        unchanged_since.into_iter().chain(self.free_since).min()
    }

    /// Returns the last time at which another controller was known to hold the lock.
    pub(super) fn held_elsewhere_until(&self, now: Instant) -> Option<Instant> {
        if self.is_held_elsewhere { Some(now) } else { self.held_elsewhere_until }
    }
}
