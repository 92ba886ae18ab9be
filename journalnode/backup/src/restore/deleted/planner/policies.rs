//! Passes storage and erasure coding policies down a recovered tree. If an ancestor got another
//! policy after the snapshot, or an entry was moved, the policy that the entry inherited has changed.
//!
//! HDFS shows only the effective policy. An entry that had its parent's policy in the snapshot is
//! therefore assumed to have inherited that policy.

use std::rc::Rc;

use anyhow::Result;
use hadoop_proto::client_protocol::FileStatus;
use itertools::Itertools;
use journalnode_log::editlog::operation::{AttributeChange, split_path};

use super::files::{Files, Listings, Source};
use super::inventory::Inventory;

/// Corrects the policies in the status of each source that is in a snapshot.
pub(super) async fn inherit(
    files: &Listings<'_, impl Files>,
    inventory: &mut Inventory,
) -> Result<()> {
    let items = &mut inventory.items.0;
    // A directory sorts before its entries.
    let is_in_snapshot = |source: &Source| source.snapshot.is_some();
    let copied = items.iter().filter(|(_, item)| item.source.as_ref().is_some_and(is_in_snapshot));
    for path in copied.map(|(path, _)| path.clone()).collect_vec() {
        let parent = items.get(split_path(&path).0).and_then(|item| item.source.as_ref());
        let Some(parent) = parent.map(|source| Rc::clone(&source.status)) else { continue };
        if let Some(source) = items.get_mut(&path).and_then(|item| item.source.as_mut())
            && (differs_in_storage(&source.status, &parent)
                || differs_in_coding(&source.status, &parent))
            && let Some(old_parent) = files.find(split_path(&source.location).0).await?
        {
            follow_parent(source, &old_parent, &parent);
        }
    }
    Ok(())
}

/// `old_parent` is the parent in the snapshot, and `parent` is the parent at the time of the loss.
fn follow_parent(source: &mut Source, old_parent: &FileStatus, parent: &FileStatus) {
    let mut inherits_storage = !differs_in_storage(&source.status, old_parent);
    let mut inherits_coding = !differs_in_coding(&source.status, old_parent);
    for change in &source.attribute_changes {
        match change {
            AttributeChange::StoragePolicy(id) => inherits_storage = id.is_none(),
            AttributeChange::ErasureCoding(name) => inherits_coding = name.is_none(),
            _ => {}
        }
    }
    if inherits_storage && differs_in_storage(&source.status, parent) {
        let status = Rc::make_mut(&mut source.status);
        // HDFS ignores some storage policies for an erasure-coded file, so none is demanded.
        let is_striped = !status.is_directory() && status.erasure_coding_name().is_some();
        status.storage_policy = if is_striped { 0 } else { parent.storage_policy };
    }
    if inherits_coding && differs_in_coding(&source.status, parent) {
        Rc::make_mut(&mut source.status).erasure_coding.clone_from(&parent.erasure_coding);
    }
}

fn differs_in_storage(entry: &FileStatus, parent: &FileStatus) -> bool {
    entry.storage_policy != parent.storage_policy
}

/// A file keeps the erasure coding policy with which it was created.
fn differs_in_coding(entry: &FileStatus, parent: &FileStatus) -> bool {
    entry.is_directory() && entry.erasure_coding_name() != parent.erasure_coding_name()
}
