//! How a NameNode changes its namespace for a client that may send the same call again.

use std::sync::Arc;

use super::{NameNode, STARTING_DURATION};
use crate::ha::hosts::edits::Edit;

/// A change of the namespace. Every attempt of a client carries the same value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::ha::hosts) struct Operation {
    pub(in crate::ha::hosts) client: u8,
    pub(in crate::ha::hosts) call: u32,
    /// Whether a retry finds the result in the retry cache, as for `rename` and `delete`. Otherwise
    /// the retry finds the change in the namespace, as for `mkdirs`.
    pub(in crate::ha::hosts) uses_retry_cache: bool,
}

impl NameNode {
    /// Executes a call. Returns the edit for which it reports success, or `None` for an exception.
    pub(in crate::ha::hosts) async fn execute(
        self: Arc<Self>,
        operation: Operation,
    ) -> Option<Edit> {
        let conditions = self.state().conditions;
        if conditions.is_overloaded || !self.has_listened_for(STARTING_DURATION) {
            return None;
        }
        let pool = if conditions.has_service_port { &self.client_handlers } else { &self.handlers };
        let handler = pool.acquire().await;
        self.writer()?;
        let applied = || self.state().operations.get(&operation).copied();
        if let Some(edit) = applied().filter(|_| operation.uses_retry_cache) {
            // The cache has the result as soon as the first handler has returned. With the
            // asynchronous edit log, that handler does not wait for the sync.
            if conditions.has_synchronous_log {
                self.log_sync(edit.txid).await;
            }
            return Some(edit);
        }
        let namespace = self.namespace_lock.lock().await;
        let epoch = self.writer().filter(|_| !self.is_in_safe_mode())?.status().epoch?;
        if let Some(edit) = applied() {
            return Some(edit);
        }
        let txid = self.log_edit();
        self.state().operations.insert(operation, Edit { txid, epoch });
        drop(namespace);
        let _handler = conditions.has_synchronous_log.then_some(handler);
        self.log_sync(txid).await;
        Some(Edit { txid, epoch })
    }
}
