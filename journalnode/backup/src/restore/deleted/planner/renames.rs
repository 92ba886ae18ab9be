//! Decides whether a rename of Hadoop 2 has moved a path to the logged target, or into it.

use std::collections::HashSet;

use anyhow::Result;
use journalnode_log::types::TxId;

use super::files::Files;
use super::history::{AssumedRename, Origin};
use super::sources::Surveyor;

/// Returns the last renames whose target has turned out to be an existing directory. Marks the
/// inodes of the later renames that cannot be decided.
pub(super) async fn find_moves_inside(
    surveyor: &mut Surveyor<'_, impl Files>,
) -> Result<Vec<TxId>> {
    let mut txids = Vec::new();
    let mut misplaced = HashSet::new();
    for rename in surveyor.history.assumed_renames.clone().into_iter().rev() {
        // A wrong assumption about a later rename hides the place of what is below its inode, so
        // such a rename has to wait for the next replay.
        if surveyor.history.was_ever_within([rename.moved, rename.parent], &misplaced) {
            misplaced.insert(rename.moved);
            continue;
        }
        match was_target_a_directory(surveyor, &rename).await? {
            Some(true) => {
                txids.push(rename.txid);
                misplaced.insert(rename.moved);
            }
            Some(false) => {}
            None => drop(surveyor.unclear.insert(rename.moved)),
        }
    }
    Ok(txids)
}

async fn was_target_a_directory(
    surveyor: &Surveyor<'_, impl Files>,
    rename: &AssumedRename,
) -> Result<Option<bool>> {
    let files = surveyor.files;
    let views = |is_later: bool| {
        surveyor.views.iter().filter(move |view| (view.txid >= rename.txid) == is_later)
    };
    let locate = |is_later, id| views(is_later).find_map(|view| surveyor.locate(view, id));
    if let Some(parent) = locate(false, rename.parent) {
        let target = files.find(&format!("{parent}/{}", rename.new_name)).await?;
        return Ok(Some(target.is_some_and(|target| target.is_directory())));
    }
    // Without a later view, nothing is recovered from the target.
    let Some(target) = locate(true, rename.moved) else { return Ok(Some(false)) };
    let Some(status) = files.find(&target).await? else { return Ok(Some(false)) };
    if let Some(earlier) = locate(false, rename.moved)
        && let Some(earlier) = files.find(&earlier).await?
    {
        return Ok(Some(earlier.inode_id != status.inode_id));
    }
    // A rename sets the modification time of the new parent, and not that of the moved inode.
    if !status.is_directory() || Some(status.modification_time) < rename.at_ms {
        return Ok(Some(false));
    }
    let is_file = surveyor.history.inode(rename.moved).origin == Origin::NewFile;
    let is_named = surveyor.history.names(rename.moved).any(|name| *name == rename.old_name);
    let has_entry = files.find(&format!("{target}/{}", rename.old_name)).await?.is_some();
    if is_file || has_entry && Some(status.modification_time) == rename.at_ms {
        return Ok(Some(true));
    }
    Ok((!has_entry && !is_named).then_some(false))
}
