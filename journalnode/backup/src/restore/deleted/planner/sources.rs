//! Lists what was removed, as it was at some moment, and finds the newest source of each entry.

use std::collections::{BTreeSet, HashSet};
use std::mem::take;
use std::ops::RangeInclusive;
use std::rc::Rc;

use anyhow::Result;
use itertools::Itertools;
use journalnode_log::editlog::operation::{Change, split_path};
use journalnode_log::types::TxId;

use super::copies::find_copy;
use super::files::{Files, Listings, Snapshot, Source};
use super::history::{BEGINNING, History, InodeId, NOW, Origin, ROOT};
use super::inventory::{Inventory, Item};
use super::losses::{Amount, Loss, group};
use super::names::{
    STAGING_PREFIX, UPLOAD_SUFFIX, is_auxiliary, is_hidden, is_pointer, is_scratch, is_staged_copy,
    table_of,
};
use super::pattern::Pattern;
use super::removal::{Removal, RemovalKind, is_named};
use crate::archive::{PathMap, lineage};
use crate::input::glob::Relation;
use crate::restore::deleted::attributes::apply_to_status;

/// The longest time for which a pointer is absent while a table format rewrites it.
const POINTER_GAP_MS: u64 = 5_000;

/// The namespace as it is now, or a snapshot.
pub(super) struct View {
    /// The transaction after which the view shows the namespace.
    pub(super) txid: TxId,
    pub(super) top: InodeId,
    snapshot: Option<Rc<Snapshot>>,
    /// The path of a snapshot that has expired. Only the copies of earlier runs remain of it.
    expired: Option<String>,
}

pub(super) struct Surveyor<'a, F> {
    pub(super) files: &'a Listings<'a, F>,
    pub(super) pattern: &'a Pattern,
    pub(super) history: History,
    /// The newest first.
    pub(super) views: Vec<View>,
    /// The expired snapshots, the newest first.
    expired_views: Vec<View>,
    /// The inodes whose place after a rename is unknown.
    pub(super) unclear: HashSet<InodeId>,
    /// Whether earlier edits may reveal a source or a size, or may decide a rename.
    pub(super) needs_earlier_edits: bool,
    /// Whether a source is a snapshot that is older than the window.
    pub(super) uses_old_snapshot: bool,
    visited: HashSet<InodeId>,
    inventory: Inventory,
}

impl<'a, F: Files> Surveyor<'a, F> {
    /// A snapshot that is older than the window is used only if the window cannot be extended, and
    /// only if it is the newest of that kind, because it may have files that were removed since.
    pub(super) fn new(
        files: &'a Listings<'a, F>,
        pattern: &'a Pattern,
        mut history: History,
        snapshots: &[Snapshot],
        is_window_final: bool,
    ) -> Self {
        let mut views = vec![View { txid: NOW, top: ROOT, snapshot: None, expired: None }];
        let mut newest_first: Vec<_> = snapshots.iter().collect();
        newest_first.sort_by_key(|snapshot| std::cmp::Reverse(snapshot.created_ms));
        for snapshot in newest_first {
            let Some(top) = history.find(&snapshot.root, NOW) else { continue };
            let created = history.snapshots.get(&(top, snapshot.name.clone())).copied();
            let has_old = || views.iter().any(|view| view.top == top && view.txid == BEGINNING);
            if let Some(txid) = created.or((is_window_final && !has_old()).then_some(BEGINNING)) {
                views.push(View {
                    txid,
                    top,
                    snapshot: Some(Rc::new(snapshot.clone())),
                    expired: None,
                });
            }
        }
        views.sort_by_key(|view| std::cmp::Reverse(view.txid));
        let expired = history.expired_snapshots.iter().filter_map(|it| {
            let txid = it.created.or(is_window_final.then_some(BEGINNING))?;
            Some(View { txid, top: it.top, snapshot: None, expired: Some(it.path.clone()) })
        });
        let expired_views = expired.sorted_by_key(|view| std::cmp::Reverse(view.txid)).collect();
        let (unclear, needs_earlier_edits, visited, inventory) = Default::default();
        Self {
            files,
            pattern,
            history,
            views,
            expired_views,
            unclear,
            needs_earlier_edits,
            uses_old_snapshot: false,
            visited,
            inventory,
        }
    }

    /// Returns the path at which a view shows an inode, if it does.
    pub(super) fn locate(&self, view: &View, id: InodeId) -> Option<String> {
        let below = self.history.path_below(view.top, id, view.txid)?;
        let top = view.snapshot.as_deref().map(Snapshot::path).or_else(|| view.expired.clone());
        Some(top.unwrap_or_default() + &below)
    }

    /// Finds an inode in a view, or its copy if the view has expired.
    async fn find_in(&self, view: &View, id: InodeId, moment: TxId) -> Result<Option<Source>> {
        let locate = |id| self.locate(view, id);
        if view.expired.is_some() {
            return find_copy(self.files, &self.history, id, moment, locate).await;
        }
        let Some(location) = locate(id) else { return Ok(None) };
        let status = self.files.find(&location).await?;
        Ok(status.map(|status| Source { location, status, ..Source::default() }))
    }

    /// Groups the removals into rows, each with the amount that its own command finds.
    ///
    /// A rename loses nothing, but its measurement visits the whole renamed tree. Therefore a row is
    /// omitted if all of its inodes were renamed again, unless `is_exhaustive` is set and no data was
    /// lost.
    pub(super) async fn rows(
        &mut self,
        removals: &[Removal],
        is_exhaustive: bool,
    ) -> Result<Vec<Loss>> {
        let repeated = self.repeated_renames(removals);
        let mut rows = group(self.measure(removals, &repeated).await?, removals, &self.history);
        if is_exhaustive && !repeated.is_empty() && !rows.iter().any(Loss::has_lost_data) {
            rows = group(self.measure(removals, &HashSet::new()).await?, removals, &self.history);
        } else {
            rows.retain(|row| row.operations.iter().any(|one| !is_among(one, &repeated)));
        }
        for row in &mut rows {
            let selected = row.txids.iter().flat_map(|range| {
                let rest = &removals[removals.partition_point(|one| one.txid < *range.start())..];
                rest.iter().take_while(|one| one.txid <= *range.end()).cloned()
            });
            let amount = self.take(&selected.collect_vec(), None, &row.txids).await?.verdict();
            if amount.has_data() == row.amount.has_data() {
                row.amount = amount;
            }
        }
        Ok(rows)
    }

    /// Returns each rename of an inode that was renamed again later.
    fn repeated_renames(&self, removals: &[Removal]) -> HashSet<TxId> {
        let mut renamed = HashSet::new();
        let is_repeated = |one: &&Removal| {
            one.kind == RemovalKind::Renamed
                && self.history.known(&one.path, one.moment).is_some_and(|id| !renamed.insert(id))
        };
        removals.iter().rev().filter(is_repeated).map(|one| one.txid).collect()
    }

    /// Recognizes the deletion with which `hdfs dfs -put -f` overwrites a file.
    fn classify(&self, removal: &Removal) -> Removal {
        let upload = self.history.known(&format!("{}{UPLOAD_SUFFIX}", removal.path), removal.txid);
        let is_upload = upload.is_some() && matches!(removal.change, Change::Deleted(_));
        Removal {
            kind: if is_upload { RemovalKind::Overwritten } else { removal.kind },
            ..removal.clone()
        }
    }

    /// Returns the loss of each operation by itself. A `skipped` operation gets no amount, but still
    /// separates the rows.
    async fn measure(
        &mut self,
        removals: &[Removal],
        skipped: &HashSet<TxId>,
    ) -> Result<Vec<Loss>> {
        let mut losses = Vec::new();
        for removal in removals {
            let Removal { path, txid, .. } = removal;
            // Table formats rewrite their pointers all the time.
            if is_pointer(path) && !self.pattern.is_exactly(path) && self.is_rewritten(removal) {
                continue;
            }
            self.visited = HashSet::new();
            let is_skipped = is_among(removal, skipped);
            if !is_skipped {
                self.add_removal(removal, false).await?;
            }
            let mut inventory = take(&mut self.inventory);
            // Only the presence of data matters here, and an open file can seem empty.
            self.mark_open_files(&mut inventory, |source| source.status.length == 0).await?;
            let amount = inventory.verdict();
            let since = inventory.removed().filter_map(|(_, item)| item.complete_since).max();
            if is_skipped || amount.has_data() || since.is_some() {
                let mut complete_since = since.unwrap_or(BEGINNING);
                for path in lineage(&removal.path) {
                    let Some(id) = self.history.find(path, removal.moment) else { break };
                    complete_since =
                        complete_since.max(self.history.inode(id).placed_at(removal.moment));
                }
                losses.push(Loss {
                    operations: vec![self.classify(removal)],
                    amount,
                    txids: vec![*txid..=*txid],
                    complete_since,
                });
            }
        }
        Ok(losses)
    }

    /// Whether a new file took the removed name at once.
    fn is_rewritten(&self, removal: &Removal) -> bool {
        let (parent, name) = split_path(&removal.path);
        let directory = self.history.known(parent, removal.moment);
        let refilled =
            directory.and_then(|id| self.history.inode(id).refilled_at(name, removal.txid));
        refilled.is_some_and(|txid| {
            self.history.time_ms(txid) <= self.history.time_ms(removal.txid) + POINTER_GAP_MS
        })
    }

    /// Lists what the operations have removed. With a `moment`, lists only what was there at that
    /// moment, under the paths of that moment. `ranges` is the value of `--only`.
    pub(super) async fn take(
        &mut self,
        removals: &[Removal],
        moment: Option<TxId>,
        ranges: &[RangeInclusive<TxId>],
    ) -> Result<Inventory> {
        self.visited = HashSet::new();
        let mut tops = match moment {
            Some(moment) => self.rewind(removals, moment),
            None => removals.iter().map(|removal| self.classify(removal)).collect(),
        };
        let has_deletion = tops.iter().any(|top| top.kind == RemovalKind::Deleted);
        for top in &tops {
            // If a rename has overwritten data, the renamed file is the successor of that data.
            if let (Change::Replaced(_, to), None) = (&top.change, moment)
                && self.inventory.amount(to).has_data()
            {
                continue;
            }
            let is_selected = moment.is_none() && (!has_deletion || is_named(ranges, top.txid));
            self.add_removal(top, is_selected).await?;
        }
        tops.retain(|top| self.inventory.items.within(&top.path).next().is_some());
        for top in &tops {
            self.add_parents(top).await?;
        }
        let mut inventory = take(&mut self.inventory);
        self.mark_open_files(&mut inventory, |_| true).await?;
        self.count_returned(&mut inventory).await?;
        // Unless the recovery is meant to undo moves, a job may have moved the files on purpose.
        let is_move =
            |top: &Removal| matches!(top.kind, RemovalKind::MovedAway | RemovalKind::Renamed);
        let undoes_moves =
            if moment.is_some() { tops.iter().all(is_move) } else { tops.iter().any(is_move) };
        if !undoes_moves {
            for (path, item) in &mut inventory.items.0 {
                item.is_movable &=
                    item.source.as_ref().is_some_and(|Source { location, .. }| {
                        location.split('/').any(is_auxiliary)
                            || self.pattern.covers(location) && table_of(location) == table_of(path)
                    });
            }
        }
        tops.sort_by_key(|top| top.txid);
        for (position, top) in tops.iter().enumerate() {
            inventory.positions.0.entry(top.path.clone()).or_insert(position);
        }
        Ok(Inventory { operations: tops, ..inventory })
    }

    /// Returns a removal for each removed inode that was in place at `moment`, parents first.
    fn rewind(&mut self, removals: &[Removal], moment: TxId) -> Vec<Removal> {
        let mut tops = PathMap::default();
        for removal in removals {
            let history = &mut self.history;
            let mut pending = Vec::from_iter(history.find(&removal.path, removal.moment));
            while let Some(id) = pending.pop() {
                pending.extend(history.children(id, removal.moment).map(|(_, child)| child));
                if let Some(path) = history.path_below(ROOT, id, moment)
                    && self.pattern.concerns(&path)
                    && tops.above(&path).next().is_none()
                {
                    tops.0.insert(path.clone(), Removal { path, moment, ..removal.clone() });
                }
            }
        }
        tops.0.into_values().collect()
    }

    /// Marks the files that were open for writing when they were removed. Neither a snapshot nor the
    /// edit log shows how much had been written to their last block.
    async fn mark_open_files(
        &self,
        inventory: &mut Inventory,
        is_checked: fn(&Source) -> bool,
    ) -> Result<()> {
        let items = inventory.items.0.values_mut().filter_map(|Item { source, amount, .. }| {
            let source = source.as_mut().filter(|it| it.snapshot.is_some() && is_checked(it))?;
            (!source.status.is_directory() && !source.is_incomplete).then_some((source, amount))
        });
        let items = items.collect_vec();
        let open = self.files.open_files(items.iter().map(|(it, _)| it.location.as_str())).await?;
        for (source, amount) in items.into_iter().filter(|(it, _)| open.contains(&it.location)) {
            source.is_incomplete = true;
            amount.unknown_paths = usize::from(amount.files == 0);
            (amount.recoverable_files, amount.partial_files) = (0, amount.files);
        }
        Ok(())
    }

    async fn count_returned(&self, inventory: &mut Inventory) -> Result<()> {
        for (path, item) in &mut inventory.items.0 {
            if item.amount.recoverable_files + item.amount.partial_files > 0 {
                let found = self.files.find(path).await?;
                item.amount.returned_files = found.is_some_and(|it| item.is_same_file(&it)).into();
            }
        }
        Ok(())
    }

    /// `is_selected` means that the operator has chosen this operation, whether or not it lost data.
    async fn add_removal(&mut self, removal: &Removal, is_selected: bool) -> Result<()> {
        let path = &removal.path;
        let Some(id) = self.history.find(path, removal.moment) else { return Ok(()) };
        if self.inventory.items.0.contains_key(path) {
            return Ok(());
        }
        Box::pin(self.add_tree(removal, id, path)).await?;
        // Jobs replace empty markers such as `_SUCCESS`, and empty directories, all the time.
        let Some(item) = self.inventory.items.0.get(path) else { return Ok(()) };
        let is_uncertain = item.is_uncertain && item.source.is_none();
        let is_marker = is_hidden(split_path(path).1);
        if !is_selected
            && !self.pattern.is_exactly(path)
            && !self.inventory.amount(path).has_data()
            && (is_uncertain
                || (is_marker || item.source.is_none()) && self.history.find(path, NOW).is_some())
        {
            self.inventory.items.delete(path);
            self.inventory.unchecked.extend((!is_marker).then(|| path.clone()));
        }
        Ok(())
    }

    /// Whether a view shows that an inode, which the history only assumes, did not exist.
    async fn is_absent(&self, id: InodeId, removal: &Removal) -> Result<bool> {
        let origin = self.history.inode(id).origin;
        let is_assumed = |view: &&View| {
            matches!(origin, Origin::Old | Origin::Uncertain)
                && !matches!(removal.change, Change::SnapshotDeleted(_))
                && (BEGINNING.next()..=removal.moment).contains(&view.txid)
        };
        match self.views.iter().filter(is_assumed).find_map(|view| self.locate(view, id)) {
            Some(location) => Ok(self.files.find(&location).await?.is_none()),
            None => Ok(false),
        }
    }

    async fn add_parents(&mut self, removal: &Removal) -> Result<()> {
        for parent in lineage(split_path(&removal.path).0) {
            if !self.inventory.items.0.contains_key(parent)
                && let Some(id) = self.history.find(parent, removal.moment)
            {
                let source = self.source(id, removal).await?;
                let item = Item { is_parent: true, source, ..Item::default() };
                self.inventory.items.0.insert(parent.to_owned(), item);
            }
        }
        Ok(())
    }

    /// Adds what the pattern matches at or below an inode. If two operations have removed the same
    /// path, the earlier one counts.
    async fn add_tree(&mut self, removal: &Removal, id: InodeId, path: &str) -> Result<()> {
        if self.inventory.items.0.contains_key(path) || !self.visited.insert(id) {
            return Ok(());
        }
        // Most new files have overwritten nothing, and one snapshot is enough to show that.
        let is_uncertain = self.history.inode(id).origin == Origin::Uncertain;
        if is_uncertain && self.is_absent(id, removal).await? {
            return Ok(());
        }
        let source = self.source(id, removal).await?;
        if source.as_ref().is_none_or(|it| it.is_unchecked) && self.is_absent(id, removal).await? {
            return Ok(());
        } else if self.unclear.contains(&id) {
            self.needs_earlier_edits = true;
            self.inventory.unclear_moves.push(path.to_owned());
            return Ok(());
        }
        self.uses_old_snapshot |= source.as_ref().is_some_and(|it| it.is_unchecked);
        if source.as_ref().is_some_and(|it| it.may_lack_entries) {
            self.needs_earlier_edits = true;
            self.inventory.unlisted.push(path.to_owned());
        }
        let is_above = self.pattern.relation(path) == Relation::Above;
        let mut entries = self.entries(id, path, source.as_ref(), removal.moment).await?;
        if is_above {
            self.pattern.prefer_literal(&mut entries, |(path, _)| path);
        }
        for (path, child) in entries {
            if is_scratch(split_path(&path).1) && self.pattern.excludes(&path) {
                self.inventory.scratch.push(path);
            } else {
                Box::pin(self.add_tree(removal, child, &path)).await?;
            }
        }
        let inode = self.history.inode(id);
        let is_unknown = source.is_none() && inode.origin == Origin::Old;
        self.needs_earlier_edits |=
            is_unknown || source.is_none() && is_uncertain && self.pattern.is_exactly(path);
        // If a copy has no mark, earlier edits may still show that its file was open.
        self.needs_earlier_edits |= inode.origin == Origin::Old
            && source.as_ref().is_some_and(|it| it.copied_names.is_some());
        let item = if is_above && !is_unknown {
            Item { is_parent: true, source, ..Item::default() }
        } else {
            Item {
                is_parent: false,
                amount: self.amount(id, source.as_ref(), removal.moment),
                is_uncertain,
                remains: if source.is_none() {
                    self.remains(id, path, removal).await?
                } else {
                    None
                },
                may_have_copy: false,
                is_movable: self.is_movable(path, source.as_ref()).await?,
                appended_copy: self.find_appended_copy(path, source.as_ref()).await?,
                complete_since: Some(inode.placed_at(removal.moment)),
                source,
            }
        };
        self.inventory.items.0.insert(path.to_owned(), item);
        Ok(())
    }

    /// Returns the HDFS inode ID of the file at `path`, if an earlier run has copied that file from
    /// `source`, and the file has only been appended to since.
    async fn find_appended_copy(&self, path: &str, source: Option<&Source>) -> Result<Option<u64>> {
        let history = &self.history;
        let Some((id, source)) = history.known(path, NOW).zip(source) else { return Ok(None) };
        let inode = history.inode(id);
        let last_write = inode.writes.last().filter(|_| inode.truncations.is_empty());
        let mut txid = last_write.map_or(BEGINNING, |(txid, _)| *txid);
        while txid > BEGINNING {
            txid = history.last_move(id, txid).0.previous();
            let Some(earlier) = history.path_below(ROOT, id, txid) else { break };
            if is_staged_copy(&earlier, &source.location) {
                return Ok(self.files.find(path).await?.map(|status| status.inode_id));
            }
        }
        Ok(None)
    }

    fn amount(&self, id: InodeId, source: Option<&Source>, moment: TxId) -> Amount {
        let inode = self.history.inode(id);
        let complete = source.filter(|source| !source.is_incomplete);
        let length = match inode.origin {
            Origin::NewDirectory | Origin::Uncertain if source.is_none() => Some(0),
            _ => complete.map(|source| source.status.length).or(inode.length_at(moment)),
        };
        let has_bytes = length > Some(0);
        Amount {
            files: has_bytes.into(),
            bytes: length.unwrap_or(0),
            unknown_paths: length.is_none().into(),
            recoverable_files: (has_bytes && complete.is_some()).into(),
            partial_files: source.is_some_and(|it| it.is_incomplete && it.status.length > 0).into(),
            recoverable_bytes: source.map_or(0, |source| source.status.length),
            ..Amount::default()
        }
    }

    /// Finds the target of a concatenation, or an older version of a file that was truncated or that
    /// an earlier recovery has copied.
    async fn remains(&self, id: InodeId, path: &str, removal: &Removal) -> Result<Option<String>> {
        if let Change::Merged(_, target) = &removal.change {
            return Ok(Some(target.clone()));
        }
        let inode = self.history.inode(id);
        let written =
            inode.writes.first().and_then(|(at, _)| self.history.path_below(ROOT, id, *at));
        let is_copy = written.is_some_and(|written| written.contains(STAGING_PREFIX));
        let locate = |view: &View| match &view.snapshot {
            Some(snapshot) if is_copy => Some(snapshot.path() + path.strip_prefix(&snapshot.root)?),
            _ => self.locate(view, id).filter(|_| !inode.truncations.is_empty()),
        };
        for location in self.views.iter().rev().filter_map(locate) {
            if self.files.find(&location).await?.is_some_and(|status| status.length > 0) {
                return Ok(Some(location));
            }
        }
        Ok(None)
    }

    /// Whether a source is in the namespace, and contains only what belongs at `path`.
    async fn is_movable(&self, path: &str, source: Option<&Source>) -> Result<bool> {
        let Some(Source { location, status, snapshot: None, .. }) = source else {
            return Ok(false);
        };
        if !status.is_directory() {
            return Ok(true);
        }
        Ok(self.files.list(location).await?.keys().all(|name| {
            let item = self.inventory.items.0.get(&format!("{path}/{name}"));
            let source = item.filter(|item| item.is_movable).and_then(|item| item.source.as_ref());
            is_scratch(name)
                || source.is_some_and(|it| split_path(&it.location) == (location, name))
        }))
    }

    /// Returns the entries that a directory had at `moment`, with their paths.
    async fn entries(
        &mut self,
        id: InodeId,
        path: &str,
        source: Option<&Source>,
        moment: TxId,
    ) -> Result<Vec<(String, InodeId)>> {
        let mut names: BTreeSet<_> = self.history.names(id).cloned().collect();
        if let Some(copied) = source.and_then(|source| source.copied_names.clone()) {
            names.extend(copied);
        } else if let Some(source) = source.filter(|source| source.status.is_directory()) {
            names.extend(self.files.list(&source.location).await?.keys().cloned());
        }
        let entry = |name| Some((format!("{path}/{name}"), self.history.entry(id, name, moment)?));
        Ok(names.iter().map(String::as_str).filter_map(entry).collect())
    }

    /// Finds the newest view that has the inode as it was before a removal, or at least its
    /// beginning.
    async fn source(&self, id: InodeId, removal: &Removal) -> Result<Option<Source>> {
        let inode = self.history.inode(id);
        for view in
            self.views.iter().merge_by(&self.expired_views, |one, other| one.txid >= other.txid)
        {
            let before = removal.moment;
            let is_between =
                |txid: &TxId| view.txid.min(before) < *txid && *txid <= view.txid.max(before);
            let is_later = view.txid > before;
            if inode.truncations.iter().any(is_between) || is_later && self.unclear.contains(&id) {
                continue;
            }
            let Some(found) = self.find_in(view, id, before).await? else { continue };
            let is_unchecked = view.txid == BEGINNING;
            // A snapshot whose creation is not archived may also be newer than the archive.
            if is_unchecked
                && view.expired.is_none()
                && removal.at_ms.is_some_and(|at_ms| found.status.modification_time > at_ms)
            {
                continue;
            }
            let changes = inode.attributes.iter().filter(|(txid, _)| is_between(txid));
            let mut changes = changes.map(|(_, change)| change);
            let is_written = inode.writes.iter().any(|(txid, _)| is_between(txid));
            let mut source = Source { snapshot: view.snapshot.clone(), is_unchecked, ..found };
            if is_later {
                source.has_later_changes = is_written || changes.any(|change| !change.is_read());
                return Ok(Some(source));
            }
            source.is_incomplete |= is_written || inode.is_open_at(before);
            source.may_be_incomplete &= !source.is_incomplete;
            source.attribute_changes = changes.cloned().collect();
            // The copy from an expired snapshot has received these changes already.
            for change in source.attribute_changes.iter().filter(|_| view.expired.is_none()) {
                apply_to_status(Rc::make_mut(&mut source.status), change);
            }
            return Ok(Some(source));
        }
        Ok(None)
    }
}

/// Whether a removal is one of these renames. A rename shares its transaction with the removal of
/// the file that it overwrites.
fn is_among(removal: &Removal, renames: &HashSet<TxId>) -> bool {
    removal.kind == RemovalKind::Renamed && renames.contains(&removal.txid)
}
