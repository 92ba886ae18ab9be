//! Plans the renames that put the old files of a table into place, from their hidden directories.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use anyhow::Result;
use hadoop_proto::internal::FileStatus;

use super::files::{Files, Listings};
use super::names::{
    DELTA_LOG, RECOVERED_PREFIX, REPLACED_PREFIX, is_log_entry, is_marker, is_scratch,
};
use super::steps::Tree;
use crate::backup::archive::{PathMap, lineage, split_path};

/// Paths by the directory into which they move.
pub(crate) type Moves = BTreeMap<String, BTreeSet<String>>;

#[derive(Debug, Default)]
pub(crate) struct Exchange {
    /// The empty hidden directories that this exchange does not need.
    pub(crate) unused: Vec<String>,
    /// The newer entries that are moved aside.
    pub(crate) outgoing: Moves,
    /// The later work in a recreated directory that protects its files differently. That work moves
    /// into the old directory, which then replaces the recreated directory.
    pub(crate) carried: Moves,
    /// The recreated directories that are moved aside afterwards.
    pub(crate) emptied: Moves,
    pub(crate) incoming: Moves,
    /// The hidden directories that have nothing of value in the end.
    pub(crate) finished: Vec<String>,
    /// The old entries that stay in the hidden directories.
    pub(crate) withheld: Vec<String>,
    /// The files that are moved aside, without markers and uncommitted output.
    pub(crate) displaced: BTreeMap<String, FileStatus>,
}

impl Exchange {
    /// Returns the renames in an order in which no query reads both versions.
    pub(crate) fn moves(&self) -> impl Iterator<Item = (&String, &BTreeSet<String>)> {
        [&self.outgoing, &self.carried, &self.emptied, &self.incoming].into_iter().flatten()
    }

    pub(super) fn replaced_directories(&self) -> impl Iterator<Item = &String> {
        self.outgoing.keys().chain(self.emptied.keys())
    }
}

/// Which of the present files give way.
#[derive(Clone, Copy)]
pub(super) enum Yielding<'a> {
    Nothing,
    /// These files, and the files that have the names of old entries.
    Files(&'a BTreeSet<String>),
    /// These entries, and the entries that have the names of old entries, with all that they contain.
    Trees(&'a BTreeSet<String>),
}

pub(super) struct ExchangePlanner<'a, F> {
    pub(super) files: &'a Listings<'a, F>,
    pub(super) tree: &'a Tree<'a, F>,
    pub(super) label: &'a str,
    /// The paths that the steps of the recovery move away before the exchange.
    pub(super) vacated: &'a HashSet<&'a str>,
    pub(super) yielding: Yielding<'a>,
}

#[derive(Default)]
struct Draft {
    exchange: Exchange,
    /// The entries to move aside, each with whether later work is first carried out of the entry.
    aside: PathMap<bool>,
    /// The new directories that have been checked for later work.
    checked: HashSet<String>,
    is_impossible: bool,
}

fn add(moves: &mut Moves, path: &str, directory: &str) {
    moves.entry(directory.to_owned()).or_default().insert(path.to_owned());
}

impl<F: Files> ExchangePlanner<'_, F> {
    /// Returns `None` if the old entries `tops` cannot return in this way.
    pub(super) async fn plan(&self, tops: &[&str]) -> Result<Option<Exchange>> {
        let mut draft = Draft::default();
        if let Yielding::Files(paths) | Yielding::Trees(paths) = self.yielding {
            for path in paths {
                self.evict(path, &mut draft).await?;
            }
        }
        let mut waiting = Moves::new();
        for top in tops {
            let (parent, name) = split_path(top);
            let hidden = format!("{parent}/{RECOVERED_PREFIX}{}", self.label);
            self.put_back(top, &format!("{hidden}/{name}"), &mut draft).await?;
            add(&mut waiting, name, &hidden);
        }
        let Draft { mut exchange, aside, is_impossible, .. } = draft;
        let in_use: HashSet<_> = exchange.withheld.iter().flat_map(|path| lineage(path)).collect();
        for (hidden, names) in waiting {
            if self.files.list(&hidden).await?.keys().all(|name| names.contains(name))
                && !in_use.contains(&*hidden)
            {
                exchange.finished.push(hidden);
            }
        }
        for (path, is_emptied) in &aside.0 {
            let moves = if *is_emptied { &mut exchange.emptied } else { &mut exchange.outgoing };
            add(moves, path, &format!("{}/{REPLACED_PREFIX}{}", split_path(path).0, self.label));
        }
        let carried: HashSet<_> = exchange.carried.values().flatten().collect();
        let mut pending = Vec::from_iter(aside.0.into_keys());
        while let Some(path) = pending.pop() {
            match self.content(&path).await?.filter(|_| !carried.contains(&path)) {
                Some(status) if status.is_directory() => pending.extend(self.entries(&path).await?),
                Some(status) => _ = exchange.displaced.insert(path, status),
                None => {}
            }
        }
        Ok((!is_impossible).then_some(exchange))
    }

    async fn present(&self, path: &str) -> Result<Option<FileStatus>> {
        Ok(self
            .files
            .find(path)
            .await?
            .filter(|_| !lineage(path).any(|it| self.vacated.contains(it))))
    }

    /// Like [`Self::present`], but ignores what no query reads.
    async fn content(&self, path: &str) -> Result<Option<FileStatus>> {
        let name = split_path(path).1;
        let is_ignored = is_scratch(name) || name.strip_prefix(REPLACED_PREFIX) == Some(self.label);
        Ok(self.present(path).await?.filter(|status| !is_ignored && !is_marker(name, status)))
    }

    async fn entries(&self, directory: &str) -> Result<Vec<String>> {
        Ok(self
            .files
            .list(directory)
            .await?
            .keys()
            .map(|name| format!("{directory}/{name}"))
            .collect())
    }

    /// Whether anything at or below `path` has to stay in place.
    async fn must_stay(&self, path: &str) -> Result<bool> {
        // A job that is still appending needs its scratch directory.
        if is_scratch(split_path(path).1) && !self.tree.wanted.contains_key(path) {
            return Ok(!matches!(self.yielding, Yielding::Trees(_)));
        }
        let Some(status) = self.content(path).await? else { return Ok(false) };
        let is_wanted = self.tree.wanted.contains_key(path);
        let is_shared = status.is_directory() && self.tree.is_directory(path);
        match self.yielding {
            Yielding::Trees(_) => return Ok(false),
            Yielding::Files(_) if is_wanted && !is_shared => {
                return Ok(self.tree.is_back(path, &status));
            }
            Yielding::Files(paths) if paths.contains(path) => return Ok(false),
            _ if !status.is_directory() => return Ok(true),
            _ => {}
        }
        let entries = self.entries(path).await?;
        for entry in &entries {
            if Box::pin(self.must_stay(entry)).await? {
                return Ok(true);
            }
        }
        Ok(entries.is_empty() && !is_wanted)
    }

    /// Moves an entry aside, together with the directories that would be left empty.
    async fn evict(&self, mut path: &str, draft: &mut Draft) -> Result<()> {
        if draft.aside.above(path).next().is_some() || self.present(path).await?.is_none() {
            return Ok(());
        }
        while let (Yielding::Files(_), (parent, _)) = (self.yielding, split_path(path))
            && !parent.is_empty()
            && !self.tree.wanted.contains_key(parent)
            && draft.checked.insert(parent.to_owned())
            && !self.must_stay(parent).await?
        {
            path = parent;
        }
        draft.aside.0.insert(path.to_owned(), false);
        Ok(())
    }

    /// Plans the return of the old entry `path`, which waits at `hidden`.
    async fn put_back(&self, path: &str, hidden: &str, draft: &mut Draft) -> Result<()> {
        let (parent, name) = split_path(path);
        if let Some(status) = self.present(path).await? {
            let is_keeping = matches!(self.yielding, Yielding::Nothing);
            let is_shared = status.is_directory() && self.tree.is_directory(path);
            let must_stay = self.must_stay(path).await?;
            // Two logs of Delta Lake cannot be merged, even if their versions do not overlap.
            draft.is_impossible |=
                is_keeping && must_stay && name == DELTA_LOG && !self.has_returned(path).await?;
            if self.tree.is_back(path, &status) {
                return Ok(());
            } else if is_shared
                && (is_keeping || must_stay)
                && self.tree.is_alike(path, path, &status).await?
            {
                return self.merge(path, hidden, draft).await;
            } else if is_shared && must_stay {
                self.carry(path, hidden, draft).await?;
            } else if !is_shared && (is_keeping || must_stay) {
                draft.is_impossible |= is_log_entry(path);
                draft.exchange.withheld.push(hidden.to_owned());
                return Ok(());
            } else {
                draft.aside.delete(path);
            }
            draft.aside.0.insert(path.to_owned(), must_stay);
        }
        add(&mut draft.exchange.incoming, hidden, parent);
        Ok(())
    }

    /// Whether an interrupted exchange has put old files into a directory.
    async fn has_returned(&self, path: &str) -> Result<bool> {
        let listing = self.files.list(path).await?;
        Ok(listing
            .iter()
            .any(|(name, status)| self.tree.is_back(&format!("{path}/{name}"), status)))
    }

    async fn merge(&self, path: &str, hidden: &str, draft: &mut Draft) -> Result<()> {
        // An interrupted exchange may have carried later work into the hidden directory.
        let listing = self.files.list(hidden).await?;
        let waiting = listing.keys().map(String::as_str).filter(|name| !is_scratch(name));
        let old = self.tree.children(path).iter().map(|child| split_path(child).1);
        for name in BTreeSet::from_iter(old.chain(waiting)) {
            Box::pin(self.put_back(&format!("{path}/{name}"), &format!("{hidden}/{name}"), draft))
                .await?;
        }
        Ok(())
    }

    async fn carry(&self, path: &str, hidden: &str, draft: &mut Draft) -> Result<()> {
        // No file can change its encryption zone, and a directory without a source is private.
        let hdfs = self.files.hdfs()?;
        draft.is_impossible |= match &self.tree.item(path).source {
            Some(old) => hdfs.is_zone_root(&old.location).await? || hdfs.is_zone_root(path).await?,
            None => true,
        };
        for (name, status) in self.files.list(path).await?.iter() {
            let entry = format!("{path}/{name}");
            if !self.must_stay(&entry).await? {
                draft.aside.delete(&entry);
            } else if !self.tree.wanted.contains_key(&*entry) {
                add(&mut draft.exchange.carried, &entry, hidden);
            } else if status.is_directory() && self.tree.is_directory(&entry) && name != DELTA_LOG {
                Box::pin(self.carry(&entry, &format!("{hidden}/{name}"), draft)).await?;
            } else {
                draft.is_impossible |= !self.tree.is_back(&entry, status);
            }
        }
        Ok(())
    }
}
