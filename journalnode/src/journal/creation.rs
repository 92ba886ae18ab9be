//! The conditions under which a journal may be created on this node.
//!
//! A node cannot tell a new disk from the mount point of a disk that is not mounted yet. If it
//! rejoined on the mount point, the real disk would later hide the edits that it has acknowledged
//! there. A rejoin therefore needs an operator's permit, unless the site has made it automatic.

use std::path::PathBuf;
use std::sync::Arc;

use journalnode_log::engine::Refusal;
use journalnode_log::storage::disk::{Blocking, HeldLock};
use journalnode_log::storage::{JournalFiles, StorageError};
use journalnode_log::types::JournalId;
use parking_lot::Mutex;
use tracing::{info, warn};

use super::JournalOptions;

/// Decides whether one journal may be created, and holds the operator's permit for a rejoin.
#[derive(Debug)]
pub(crate) struct CreationGate {
    id: JournalId,
    files: JournalFiles,
    blocking: Blocking,
    temporary_dir: Option<PathBuf>,
    /// Held from `journalnode rejoin` until the journal is formatted.
    permit: Mutex<Option<Arc<dyn HeldLock>>>,
}

impl CreationGate {
    pub(super) fn new(id: JournalId, files: JournalFiles, options: &JournalOptions) -> Self {
        let temporary_dir = options.temporary_dir.clone();
        Self { id, files, blocking: options.blocking, temporary_dir, permit: Mutex::default() }
    }

    /// Returns the reason why neither a format nor a rejoin may create this journal, if any.
    pub(crate) fn refusal(&self) -> Option<Refusal> {
        let directory = self.temporary_dir.as_ref()?;
        let is_temporary = self.files.root().parent() == Some(directory);
        is_temporary.then(|| Refusal::TemporaryDirectory { directory: directory.clone() })
    }

    /// Whether this process holds a permit from `journalnode rejoin`. The disk is not accessed.
    pub(crate) fn has_rejoin_permit(&self) -> bool {
        self.permit.lock().is_some()
    }

    /// Drops a permit whose directory was unmounted, covered or deleted.
    pub(crate) fn verify_rejoin_permit(&self) {
        // The mutex is not held during the disk call, because a status report must not block.
        let Some(permit) = self.permit.lock().clone() else { return };
        if !self.blocking.run(|| permit.is_in_place()) {
            warn!(journal = %self.id, "{} was unmounted, replaced or deleted, so `journalnode \
                rejoin` no longer applies", self.files.root().display());
            self.drop_rejoin_permit();
        }
    }

    /// Takes the permit if `journalnode rejoin` is waiting. A simulated disk has no such command.
    pub(crate) fn accept_rejoin_request(&self) -> Result<(), StorageError> {
        if self.blocking == Blocking::Inline || self.has_rejoin_permit() {
            return Ok(());
        }
        if let Some(permit) = self.blocking.run(|| self.files.accept_rejoin_request())? {
            info!(journal = %self.id, "an operator has allowed this node to rejoin the quorum");
            *self.permit.lock() = Some(permit.into());
        }
        Ok(())
    }

    /// Gives up the permit, and removes its file.
    pub(crate) fn drop_rejoin_permit(&self) {
        let Some(permit) = self.permit.lock().take() else { return };
        self.blocking.run(|| drop(permit));
    }
}
