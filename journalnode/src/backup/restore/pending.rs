//! The record of an unfinished restore, and the check whether its plan still holds.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use crate::backup::archive::{Generation, Namespace, RollingUpgrade, is_epoch_of_restore};
use crate::backup::restore::local_namenode::LocalNameNode;
use crate::backup::restore::shared_journal::NodeState;

/// The record of a restore whose new directories have been written. It is kept in a file until the
/// journal and all directories have been replaced.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct PendingRestore {
    /// The command-line options that selected the restore point.
    pub(super) options: String,
    pub(super) started_ms: u64,
    pub(super) statement: Vec<String>,
    pub(super) namespace: Namespace,
    pub(super) rolling_upgrade: RollingUpgrade,
    pub(super) must_restart_datanodes: bool,
    pub(super) is_journal_replaced: bool,
    /// `None` if a release before version 0.1.2 wrote the record.
    #[serde(default)]
    pub(super) baseline: Option<Baseline>,
}

/// The state of the cluster on which the plan rests.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Baseline {
    pub(super) nodes: Vec<NodeState>,
    /// The generation that the restore starts.
    pub(super) generation: Generation,
    /// Whether a request to format the journal may have been sent.
    pub(super) may_have_formatted: bool,
    /// The command that restores the newest state from before this restore.
    pub(super) way_back: String,
}

/// What has happened to the journal since a restore was planned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum JournalChange {
    None,
    /// Only this restore has changed the journal.
    ByThisRestore,
    /// A NameNode has become active, or another restore has run.
    ByOthers,
}

impl Baseline {
    pub(super) fn compare(&self, nodes: &[NodeState]) -> JournalChange {
        let is_unchanged = |node: &NodeState| self.nodes.contains(node);
        let is_own = |node: &NodeState| {
            let is_uploaded = is_epoch_of_restore(node.epoch)
                && Generation::of_epoch(node.epoch) >= self.generation;
            self.may_have_formatted && (node.epoch == 0 || is_uploaded)
        };
        if nodes == self.nodes {
            JournalChange::None
        } else if nodes.iter().all(|node| is_unchanged(node) || is_own(node)) {
            JournalChange::ByThisRestore
        } else {
            JournalChange::ByOthers
        }
    }
}

impl PendingRestore {
    pub(super) fn read(local: &LocalNameNode) -> Result<Option<Self>> {
        let path = path(local);
        let content = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            content => content.with_context(|| format!("cannot read {}", path.display()))?,
        };
        serde_json::from_slice(&content).map(Some).with_context(|| {
            format!(
                "the record of an interrupted restore is damaged. To start a new restore, \
                delete {}",
                path.display()
            )
        })
    }

    pub(super) fn write(&self, local: &LocalNameNode) -> Result<()> {
        let unfinished = path(local).with_extension("tmp");
        let mut file = File::create(&unfinished)?;
        file.write_all(&serde_json::to_vec_pretty(self)?)?;
        file.sync_all()?;
        fs::rename(unfinished, path(local))?;
        Ok(File::open(&local.directories[0])?.sync_all()?)
    }

    pub(super) fn remove(local: &LocalNameNode) -> Result<()> {
        fs::remove_file(path(local))?;
        Ok(File::open(&local.directories[0])?.sync_all()?)
    }
}

fn path(local: &LocalNameNode) -> PathBuf {
    local.directories[0].join("restore-pending.json")
}
