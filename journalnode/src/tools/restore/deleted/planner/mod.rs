//! Decides what a recovery brings back, from where, and to where. It does no I/O of its own.
//!
//! The goal is the tree as it was just before the accident. Each file of that tree is either taken
//! from the newest source that has it, or is named as lost. Nothing else appears.
//!
//! 1. [`accident`] chooses the operations that were the accident.
//! 2. [`window`] collects the edits that concern their paths, and [`history`] replays those edits. The
//!    history knows where each file was at any transaction, and therefore in any snapshot.
//! 3. [`inventory`] lists the tree, and finds a source for each entry.
//! 4. [`placement`] chooses a target that overwrites nothing, and the steps that fill it.

mod accident;
mod files;
mod history;
mod inventory;
mod pattern;
mod placement;
mod renames;
#[cfg(test)]
mod tests;
mod window;

use std::collections::HashSet;

use anyhow::Result;

pub(crate) use self::accident::{Choice, Removal, RemovalKind, STAGING_PREFIX, Search};
pub(crate) use self::files::{Files, Listings, Snapshot, Source};
use self::history::History;
use self::inventory::Surveyor;
pub(crate) use self::inventory::{Inventory, Item};
pub(crate) use self::pattern::Pattern;
pub(crate) use self::placement::{Action, Entry, Placement, Step};
pub(crate) use self::window::Edits;
use self::window::{Reach, Window};

/// What a recovery does, and what it cannot do.
pub(super) struct Plan {
    pub(super) inventory: Inventory,
    pub(super) placement: Placement,
    /// Whether edits after the start of the accident are missing or damaged.
    pub(super) has_gaps: bool,
}

/// Plans the recovery of what `accident` has removed. The operations must be in transaction order.
pub(super) async fn plan(
    edits: &impl Edits,
    files: &Listings<'_, impl Files>,
    snapshots: &[Snapshot],
    pattern: &Pattern,
    accident: &[Removal],
) -> Result<Plan> {
    let mut reach = Reach::NewestSnapshots;
    loop {
        let window = Window::read(edits, snapshots, accident, reach).await?;
        let inventory = take_inventory(&window, files, snapshots, pattern, accident).await?;
        // A file may have come from the directory of another snapshot, and earlier edits may decide
        // a rename.
        let may_find_more = !snapshots.is_empty() && inventory.losses().next().is_some();
        if window.is_final || !may_find_more && inventory.unclear_moves.is_empty() {
            let placement = placement::place(files, &inventory, accident).await?;
            return Ok(Plan { inventory, placement, has_gaps: window.has_gaps });
        }
        reach = Reach::Limit;
    }
}

async fn take_inventory(
    window: &Window,
    files: &Listings<'_, impl Files>,
    snapshots: &[Snapshot],
    pattern: &Pattern,
    accident: &[Removal],
) -> Result<Inventory> {
    let mut moves_inside = HashSet::new();
    loop {
        let history = History::replay(&window.edits, &moves_inside);
        let mut surveyor = Surveyor::new(files, history, snapshots, window.is_final);
        match renames::find_move_inside(&mut surveyor).await? {
            Some(txid) => moves_inside.insert(txid),
            None => return surveyor.survey(pattern, accident).await,
        };
    }
}
