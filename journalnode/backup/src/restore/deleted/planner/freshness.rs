//! Checks whether the edits that a lagging archive lacks can concern the given paths.

use std::ops::ControlFlow;

use anyhow::Result;

use super::files::{Files, Listings};
use super::pattern::Pattern;
use super::removal::Edits;
use crate::archive::Found;

/// Whether a matching path may have changed after the last archived edit. Every deletion and every
/// rename sets the modification time of the parent directory.
pub(crate) async fn has_unarchived_changes(
    edits: &impl Edits,
    files: &Listings<'_, impl Files>,
    pattern: &Pattern,
) -> Result<bool> {
    let mut end_ms = None;
    let visit = |found| {
        if let Found::Edit(edit) = found {
            end_ms = edit.at_ms;
        }
        if end_ms.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    let _ = edits.backward(visit).await?;
    let mut pending = pattern.descend("");
    while let Some(path) = pending.pop() {
        let (existing, status) = files.find_nearest(&path).await?;
        if Some(status.modification_time) > end_ms {
            return Ok(true);
        } else if existing == path && status.is_directory() {
            let listing = files.list(&path).await?;
            let entries = listing.keys().map(|name| format!("{path}/{name}"));
            pending.extend(entries.filter(|entry| pattern.concerns(entry)));
        }
    }
    Ok(false)
}
