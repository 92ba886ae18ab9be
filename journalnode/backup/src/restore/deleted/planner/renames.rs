//! Decides whether a rename of Hadoop 2 has moved a path to the logged target, or into it.

use std::collections::HashSet;

use anyhow::Result;
use journalnode_log::types::TxId;

use super::files::Files;
use super::history::{AssumedRename, Departure, History, InodeId, NOW, Origin};
use super::sources::Surveyor;

/// The inodes whose later places may be wrong. A wrong assumption about a rename hides the place of
/// its inode, and of what is below that inode. The set grows as the renames are checked backwards.
struct Misplaced<'a> {
    history: &'a History,
    inodes: HashSet<InodeId>,
    /// The rename that is being checked. Only the places after this transaction count.
    txid: TxId,
    /// The departures up to `txid`.
    departures: Vec<Departure>,
}

impl<'a> Misplaced<'a> {
    fn new(history: &'a History) -> Self {
        Self { history, inodes: HashSet::new(), txid: NOW, departures: history.departures() }
    }

    fn contains(&self, id: InodeId) -> bool {
        self.inodes.contains(&id)
    }

    /// Adds an inode and its tree. No inode is visited twice, however often it has moved.
    fn add(&mut self, top: InodeId) {
        let mut pending = vec![top];
        while let Some(id) = pending.pop() {
            if self.inodes.insert(id) {
                pending.extend(self.history.children_since(id, self.txid));
            }
        }
    }

    /// Goes back to an earlier rename, and adds what has left a misplaced directory since then.
    fn rewind(&mut self, txid: TxId) {
        self.txid = txid;
        while let Some(departure) = self.departures.pop_if(|it| it.txid > txid) {
            if self.contains(departure.parent) {
                self.add(departure.child);
            }
        }
    }
}

/// Returns the last renames whose target has turned out to be an existing directory. Marks the
/// inodes of the later renames that cannot be decided.
pub(super) async fn find_moves_inside(
    surveyor: &mut Surveyor<'_, impl Files>,
) -> Result<Vec<TxId>> {
    let mut txids = Vec::new();
    let mut misplaced = Misplaced::new(&surveyor.history);
    for rename in surveyor.history.assumed_renames.iter().rev() {
        misplaced.rewind(rename.txid);
        let mut earlier = surveyor.views.iter().filter(|view| view.txid < rename.txid);
        let parent = earlier.find_map(|view| Some((view, surveyor.locate(view, rename.parent)?)));
        let was_directory = match parent {
            Some((view, parent)) if !misplaced.contains(view.top) => {
                let target = surveyor.files.find(&format!("{parent}/{}", rename.new_name)).await?;
                Some(target.is_some_and(|target| target.is_directory()))
            }
            None if !misplaced.contains(rename.moved) && !misplaced.contains(rename.parent) => {
                was_target_a_directory(surveyor, rename).await?
            }
            // The decision needs a place that only the next replay will show.
            _ => {
                misplaced.add(rename.moved);
                continue;
            }
        };
        match was_directory {
            Some(true) => {
                txids.push(rename.txid);
                misplaced.add(rename.moved);
            }
            Some(false) => {}
            None => drop(surveyor.unclear.insert(rename.moved)),
        }
    }
    Ok(txids)
}

/// Decides by what a later view has at the logged target. Returns `None` if that is ambiguous.
async fn was_target_a_directory(
    surveyor: &Surveyor<'_, impl Files>,
    rename: &AssumedRename,
) -> Result<Option<bool>> {
    let files = surveyor.files;
    let views = |is_later: bool| {
        surveyor.views.iter().filter(move |view| (view.txid >= rename.txid) == is_later)
    };
    let locate = |is_later, id| views(is_later).find_map(|view| surveyor.locate(view, id));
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
