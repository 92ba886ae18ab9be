//! Decides where each recovered path goes, so that it overwrites nothing and is protected by the
//! same kind of parent directories as before.

use std::collections::{HashMap, HashSet};

use anyhow::Result;
use hadoop_proto::internal::FileStatus;
use md5::{Digest, Md5};

use super::hdfs::{Entry, RunningHdfs};
use super::sources::{Source, SourceFinder};
use crate::archive::{STAGING_PREFIX, lineage, recovered_path, split_path};
use crate::types::TxId;

/// One path of a recovery.
pub(super) struct Step {
    /// The path before the accident.
    pub(super) path: String,
    pub(super) from: String,
    pub(super) to: String,
    pub(super) action: Action,
    /// The tree to copy.
    pub(super) entries: Vec<Entry>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Action {
    /// An earlier run, or the operator, has recovered the path.
    Nothing,
    Move,
    Copy,
    /// Recreates a parent directory with its attributes, but without its content.
    CopyParent,
    /// Creates a parent directory whose attributes are unknown. Only the owner of `from` gets access.
    CreateParent,
}

impl Step {
    /// Returns the directory in which a copy is prepared. It is next to the target, and therefore in
    /// the same encryption zone. Entries that come from one directory share it.
    pub(super) fn staging(&self) -> Option<String> {
        let id = hex::encode(&Md5::digest(split_path(&self.from).0)[..6]);
        (!self.entries.is_empty())
            .then(|| format!("{}/{STAGING_PREFIX}{id}", split_path(&self.to).0))
    }
}

/// The directory that takes the place of an original directory.
#[derive(Clone)]
struct Placed {
    to: String,
    /// The directory that already has the entries that `to` will have; `None` if there are none.
    content: Option<String>,
    /// Whether the directory is in an encryption zone that was created for the recovery. HDFS
    /// cannot move a file into another zone.
    is_in_new_zone: bool,
}

struct Planner<'a, 'b> {
    hdfs: &'a RunningHdfs,
    finder: &'a mut SourceFinder<'b>,
    placed: HashMap<String, Placed>,
    taken: HashSet<String>,
    steps: Vec<Step>,
}

/// Returns the steps, parents first. Steps that share a staging directory are adjacent.
pub(super) async fn plan(
    hdfs: &RunningHdfs,
    finder: &mut SourceFinder<'_>,
    sources: &[Source],
) -> Result<Vec<Step>> {
    let mut planner =
        Planner { hdfs, finder, placed: HashMap::new(), taken: HashSet::new(), steps: Vec::new() };
    let mut locations = HashSet::new();
    let mut sources: Vec<_> =
        sources.iter().filter(|one| locations.insert(&one.location)).collect();
    sources.sort_by_key(|source| &source.path);
    for source in sources {
        let mut parent =
            Placed { to: String::new(), content: Some(String::new()), is_in_new_zone: false };
        for ancestor in lineage(split_path(&source.path).0).skip(1) {
            parent = match planner.placed.get(ancestor) {
                Some(placed) => placed.clone(),
                None => planner.place_ancestor(source, ancestor, &parent).await?,
            };
            planner.placed.insert(ancestor.to_owned(), parent.clone());
        }
        let placed = planner.place(source, &parent).await?;
        planner.placed.entry(source.path.clone()).or_insert(placed);
    }
    planner.steps.sort_by_cached_key(|step| (lineage(&step.to).count(), step.staging()));
    Ok(planner.steps)
}

impl Planner<'_, '_> {
    async fn place_ancestor(
        &mut self,
        source: &Source,
        path: &str,
        parent: &Placed,
    ) -> Result<Placed> {
        let (hdfs, model) = (self.hdfs, self.finder.find_ancestor(source, path).await?);
        let is_suitable = async |occupant: &str, status: &FileStatus| match &model {
            Some(model) if status.is_directory() => hdfs.protects_like(occupant, model).await,
            _ => Ok(status.is_directory()),
        };
        let mut placed = self.choose_name(path, source.txid, parent, is_suitable).await?;
        let (action, from, entries) = match model {
            Some(model) => {
                let status = hdfs.status(&model).await?;
                let is_same = match &placed.content {
                    Some(content) => hdfs.status(content).await?.inode_id == status.inode_id,
                    None => false,
                };
                placed.is_in_new_zone |= !is_same && hdfs.zone_key(&model).await?.is_some();
                (Action::CopyParent, model, vec![Entry { path: String::new(), status }])
            }
            None => (Action::CreateParent, source.location.clone(), Vec::new()),
        };
        if placed.content.is_none() {
            self.steps.push(Step {
                path: path.to_owned(),
                from,
                to: placed.to.clone(),
                action,
                entries,
            });
        }
        Ok(placed)
    }

    async fn place(&mut self, source: &Source, parent: &Placed) -> Result<Placed> {
        let (hdfs, from) = (self.hdfs, &source.location);
        let is_move = source.snapshot.is_none() && !parent.is_in_new_zone;
        let entries = if is_move { Vec::new() } else { hdfs.walk(from).await? };
        let is_recovered = async |occupant: &str, _: &FileStatus| {
            Ok(occupant == from
                || !is_move
                    && hdfs.protects_like(occupant, from).await?
                    && contains(&hdfs.walk(occupant).await?, &entries))
        };
        let mut placed = self.choose_name(&source.path, source.txid, parent, is_recovered).await?;
        let (action, entries) = match &placed.content {
            // The path comes back as part of an ancestor.
            Some(content) if *content != placed.to => return Ok(placed),
            Some(_) => (Action::Nothing, Vec::new()),
            None => (if is_move { Action::Move } else { Action::Copy }, entries),
        };
        placed.content.get_or_insert_with(|| from.clone());
        self.steps.push(Step {
            path: source.path.clone(),
            from: from.clone(),
            to: placed.to.clone(),
            action,
            entries,
        });
        Ok(placed)
    }

    /// Tries `NAME`, `NAME.recovered-TXID`, `NAME.recovered-TXID-2` and so on, until a name is free
    /// or has an acceptable occupant.
    async fn choose_name(
        &mut self,
        path: &str,
        txid: TxId,
        parent: &Placed,
        accepts: impl AsyncFn(&str, &FileStatus) -> Result<bool>,
    ) -> Result<Placed> {
        let (original, mut attempt) = (format!("/{}", split_path(path).1), 0);
        loop {
            let name = match attempt {
                0 => original.clone(),
                1 => recovered_path(&original, txid),
                _ => recovered_path(&original, format!("{txid}-{attempt}")),
            };
            attempt += 1;
            let free = Placed { to: format!("{}{name}", parent.to), content: None, ..*parent };
            if let Some(occupant) =
                parent.content.as_ref().map(|content| format!("{content}{name}"))
                && let Some(status) = self.hdfs.client.status(&occupant).await?
            {
                if accepts(&occupant, &status).await? {
                    return Ok(Placed { content: Some(occupant), ..free });
                }
            } else if self.taken.insert(free.to.clone()) {
                return Ok(free);
            }
        }
    }
}

/// Whether `tree` has all of `entries`. A copy has the modification time of its source, to the
/// millisecond. It is longer than the source's listed length if the source was open for writing.
fn contains(tree: &[Entry], entries: &[Entry]) -> bool {
    let tree: HashMap<_, _> = tree.iter().map(|entry| (&entry.path, &entry.status)).collect();
    entries.iter().all(|Entry { path, status }| {
        tree.get(path).is_some_and(|found| {
            let is_copy = found.modification_time == status.modification_time
                && found.length >= status.length;
            found.file_type == status.file_type && (status.is_directory() || is_copy)
        })
    })
}
