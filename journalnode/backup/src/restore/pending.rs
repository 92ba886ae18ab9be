//! The record of an unfinished restore, and the check whether its plan still holds.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::local_namenode::LocalNameNode;
use super::shared_journal::NodeState;
use crate::archive::{Generation, Namespace, RollingUpgrade, is_epoch_of_restore};

/// The record of a restore whose new directories have been written. It is kept in a file until the
/// journal and all directories have been replaced.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct PendingRestore {
    /// The command-line options that selected the restore point.
    pub(crate) options: String,
    pub(crate) started_ms: u64,
    pub(crate) statement: Vec<String>,
    pub(crate) namespace: Namespace,
    pub(crate) rolling_upgrade: RollingUpgrade,
    pub(crate) must_restart_datanodes: bool,
    pub(crate) is_journal_replaced: bool,
    /// `None` if a release before version 0.1.2 wrote the record.
    #[serde(default)]
    pub(crate) baseline: Option<Baseline>,
}

/// The state of the cluster on which the plan rests.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Baseline {
    pub(crate) nodes: Vec<NodeState>,
    /// The generation that the restore starts.
    pub(crate) generation: Generation,
    /// Whether a request to format the journal may have been sent.
    pub(crate) may_have_formatted: bool,
    /// The command that restores the newest state from before this restore.
    pub(crate) way_back: String,
}

/// What has happened to the journal since a restore was planned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JournalChange {
    None,
    /// Only this restore has changed the journal.
    ByThisRestore,
    /// A NameNode has become active, or another restore has run.
    ByOthers,
}

impl Baseline {
    pub(crate) fn compare(&self, nodes: &[NodeState]) -> JournalChange {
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
    pub(crate) fn read(local: &LocalNameNode) -> Result<Option<Self>> {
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

    pub(crate) fn write(&self, local: &LocalNameNode) -> Result<()> {
        let unfinished = path(local).with_extension("tmp");
        let mut file = File::create(&unfinished)?;
        file.write_all(&serde_json::to_vec_pretty(self)?)?;
        file.sync_all()?;
        fs::rename(unfinished, path(local))?;
        Ok(File::open(&local.directories[0])?.sync_all()?)
    }

    pub(crate) fn remove(local: &LocalNameNode) -> Result<()> {
        fs::remove_file(path(local))?;
        Ok(File::open(&local.directories[0])?.sync_all()?)
    }
}

fn path(local: &LocalNameNode) -> PathBuf {
    local.directories[0].join("restore-pending.json")
}
