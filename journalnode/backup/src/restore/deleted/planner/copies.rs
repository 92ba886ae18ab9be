//! Finds the copies that an earlier run has made, because their snapshot may have expired since.

use anyhow::Result;
use itertools::Itertools;
use journalnode_log::editlog::operation::split_path;
use journalnode_log::types::TxId;

use super::files::{Files, Listings, Source};
use super::history::{History, InodeId, NOW, Origin, ROOT};
use super::inventory::Inventory;
use super::names::{RECOVERED_PREFIX, STAGING_PREFIX, digest, final_path, is_marker};
use crate::archive::lineage;

/// Returns the copy of an inode as a source. `locate` returns the path that an inode had in the
/// expired snapshot. A copied tree has the names that its entries had at `moment`.
pub(super) async fn find_copy(
    files: &Listings<'_, impl Files>,
    history: &History,
    id: InodeId,
    moment: TxId,
    locate: impl Fn(InodeId) -> Option<String>,
) -> Result<Option<Source>> {
    let Some((original, path)) = locate(id).zip(history.path_below(ROOT, id, moment)) else {
        return Ok(None);
    };
    let published = lineage(&path).rev().find_map(|top| {
        let from = locate(history.known(top, moment)?)?;
        let (parent, name) = split_path(&from);
        let (to, txid) = history.copies.get(&digest(parent))?.get(name)?;
        let to = format!("{to}{}", &path[top.len()..]);
        Some((history.known(&to, *txid)?, *txid, to, top == path))
    });
    let location = match &published {
        Some((copy, _, to, _)) => {
            history.path_below(ROOT, *copy, NOW).unwrap_or_else(|| final_path(to))
        }
        None => path.clone(),
    };
    let Some(status) = files.find(&location).await? else { return Ok(None) };
    let mut names = separately_copied(history, &path, &original);
    let mut is_whole = !status.is_directory();
    // A recovery reuses a directory or a marker that a job has created again.
    let is_marker =
        is_marker(split_path(&path).1, &status) && history.inode(id).length_at(moment) <= Some(0);
    let is_incomplete =
        published.as_ref().is_some_and(|(copy, ..)| history.inode(*copy).has_mark());
    let may_be_incomplete = !status.is_directory()
        && !history.inode(id).is_closed_at(moment)
        && published.as_ref().is_some_and(|(copy, txid, ..)| !uses_marks(history, *copy, *txid));
    let is_valid = match published {
        None => is_marker || status.is_directory() && !names.is_empty(),
        Some((copy, txid, to, is_top)) => {
            let inode = history.inode(copy);
            is_whole |= !is_top || history.children(copy, txid).next().is_some();
            names.extend(history.children(copy, txid).map(|(name, _)| name.to_owned()));
            let is_directory = status.is_directory() && inode.origin == Origin::NewDirectory;
            match history.path_below(ROOT, copy, NOW) {
                Some(_) => inode.truncations.is_empty(),
                None => is_marker || is_directory && location != to,
            }
        }
    };
    Ok(is_valid.then(|| Source {
        location,
        status,
        is_incomplete,
        may_be_incomplete,
        copied_names: Some(names),
        may_lack_entries: !is_whole && history.inode(id).origin == Origin::Old,
        ..Source::default()
    }))
}

/// Whether the run that published `copy` in transaction `txid` has marked its incomplete copies.
fn uses_marks(history: &History, copy: InodeId, txid: TxId) -> bool {
    let staged = history.path_below(ROOT, copy, txid.previous()).unwrap_or_default();
    lineage(&staged)
        .filter(|directory| split_path(directory).1.starts_with(STAGING_PREFIX))
        .filter_map(|directory| history.known(directory, txid.previous()))
        .any(|directory| history.inode(directory).has_mark())
}

/// Returns the entries of `path` at or below which a step has put a copy from `original`.
fn separately_copied(history: &History, path: &str, original: &str) -> Vec<String> {
    let direct =
        history.copies.get(&digest(original)).into_iter().flat_map(|it| it.keys().cloned());
    let deeper = history.copy_targets.within(path).filter_map(|(directory, digests)| {
        let below = &directory[path.len()..];
        let name = below.split('/').nth(1)?;
        digests.contains(&digest(&format!("{original}{below}"))).then(|| name.to_owned())
    });
    direct.chain(deeper).collect()
}

/// Points each entry without a source to what may be its copy. Such a copy is not a source, because
/// the copy was never verified, or the archive does not show its origin.
pub(super) async fn add_remains(
    files: &Listings<'_, impl Files>,
    history: &History,
    inventory: &mut Inventory,
) {
    let lost = inventory.losses().filter(|(_, it)| it.remains.is_none() && it.amount.has_data());
    for path in lost.map(|(path, _)| path.clone()).collect_vec() {
        let lost_ms = inventory.removal_of(&path).and_then(|removal| removal.at_ms);
        let mut remains = find_in_work_directories(files, &path).await;
        if history.known(&path, NOW).is_none()
            && let Ok(Some(status)) = files.find(&path).await
            && Some(status.modification_time) <= lost_ms
        {
            remains = Some(path.clone());
        }
        inventory.items.0.entry(path).and_modify(|item| {
            item.may_have_copy = remains.is_some();
            item.remains = remains;
        });
    }
}

async fn find_in_work_directories(files: &Listings<'_, impl Files>, path: &str) -> Option<String> {
    let list = async |directory: &str, prefix: &str| {
        // A user other than a superuser may be unable to list an ancestor.
        let listing = files.list(directory).await.unwrap_or_default();
        let names = listing.range(prefix.to_owned()..).take_while(|it| it.0.starts_with(prefix));
        names.map(|(name, _)| format!("{directory}/{name}")).collect_vec()
    };
    let mut targets = vec![path.to_owned()];
    for parent in lineage(split_path(path).0) {
        for hidden in list(parent, RECOVERED_PREFIX).await {
            let target = hidden + &path[parent.len()..];
            if let Ok(Some(_)) = files.find(&target).await {
                return Some(target);
            }
            targets.push(target);
        }
    }
    for parent in targets.iter().flat_map(|target| lineage(split_path(target).0).rev()) {
        for staging in list(parent, STAGING_PREFIX).await {
            if files.list(&staging).await.is_ok_and(|listing| !listing.is_empty()) {
                return Some(staging);
            }
        }
    }
    None
}
