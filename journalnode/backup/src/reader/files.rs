//! Finds the segments among local files, and merges the copies of a segment.
//!
//! After a crash, a NameNode finalizes its own copy of a segment at whatever length that copy has.
//! The copy can be shorter or longer than the journal's, so only the start of the next segment shows
//! where the committed transactions end.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result, bail, ensure};
use hadoop_process::host::files;
use itertools::Itertools;
use journalnode_log::editlog::Batch;
use journalnode_log::storage::layout;
use journalnode_log::types::{SegmentFile, TxId};

use crate::archive::OpStream;

/// The files that begin with the same transaction.
pub(super) struct Copies {
    pub(super) first: TxId,
    /// The transaction before the next segment. Later transactions were never committed.
    pub(super) limit: TxId,
    files: Vec<(SegmentFile, PathBuf)>,
}

/// Two copies of a segment have different operations under one transaction ID.
#[derive(Debug, thiserror::Error)]
#[error(
    "{} and {} differ in transaction {txid}, so they belong to different histories; search them \
     separately",
    one.display(),
    other.display()
)]
pub(super) struct ConflictingCopies {
    txid: TxId,
    one: PathBuf,
    other: PathBuf,
}

impl Copies {
    /// Returns the last transaction that can be read, unless a copy is in progress.
    pub(super) fn last(&self) -> Option<TxId> {
        let ends: Option<Vec<_>> = self.files.iter().map(|(segment, _)| segment.last).collect();
        ends?.into_iter().max().map(|last| last.min(self.limit))
    }
}

/// Reads all copies of a segment side by side, as far as any copy reaches.
pub(super) struct MergedCopies<'a> {
    next: TxId,
    limit: TxId,
    /// The copies that have neither ended nor failed.
    copies: Vec<FileReader<'a>>,
    /// The error of each copy that has failed, with the last transaction that its name allows.
    failures: Vec<(TxId, Error)>,
}

struct FileReader<'a> {
    segment: SegmentFile,
    path: &'a Path,
    ops: Option<OpStream>,
    /// The operations that have been read from the file, but have not been returned yet.
    unread: Option<Batch>,
}

impl FileReader<'_> {
    /// Reads further operations unless some are left. Returns false at the end of the file.
    async fn fill(&mut self) -> Result<bool> {
        if self.unread.is_none() {
            let ops = match self.ops.take() {
                Some(ops) => ops,
                None => OpStream::of_file(self.path, self.segment.first, self.segment.last).await?,
            };
            self.unread = self.ops.insert(ops).next_batch().await?;
        }
        Ok(self.unread.is_some())
    }
}

impl<'a> MergedCopies<'a> {
    pub(super) fn new(Copies { first, limit, files }: &'a Copies) -> Self {
        let reader = |(segment, path): &'a (SegmentFile, PathBuf)| FileReader {
            segment: *segment,
            path,
            ops: None,
            unread: None,
        };
        let copies = files.iter().map(reader).collect();
        Self { next: *first, limit: *limit, copies, failures: Vec::new() }
    }

    /// Returns the next operations; `None` at the end. A damaged copy causes an error only if that
    /// copy may have more transactions than the other copies.
    pub(super) async fn next(&mut self) -> Result<Option<Batch>> {
        if self.next > self.limit {
            self.copies.clear();
            return Ok(None);
        }
        for mut copy in std::mem::take(&mut self.copies) {
            match copy.fill().await {
                Ok(true) => self.copies.push(copy),
                Ok(false) => {}
                Err(error) => self.failures.push((copy.segment.last.unwrap_or(TxId::MAX), error)),
            }
        }
        let Some(batch) = self.common_operations()? else {
            let failure = self.failures.drain(..).rfind(|(last, _)| *last >= self.next);
            return failure.map_or(Ok(None), |(_, error)| Err(error));
        };
        self.next = batch.last().next();
        for copy in &mut self.copies {
            copy.unread = copy.unread.take().and_then(|it| it.within(self.next, TxId::MAX));
        }
        Ok(Some(batch))
    }

    /// Returns the unread operations that all remaining copies have. Fails if the copies differ in
    /// the next operation.
    fn common_operations(&self) -> Result<Option<Batch>> {
        let mut unread = self.copies.iter().filter_map(|it| Some((it.path, it.unread.as_ref()?)));
        let Some((path, batch)) = unread.next() else { return Ok(None) };
        let mut last = batch.last().min(self.limit);
        for (other_path, other) in unread {
            let common = batch.ops().zip(other.ops()).take_while(|(one, other)| one == other);
            let Some(((txid, _), _)) = common.last() else {
                let one = path.to_owned();
                bail!(ConflictingCopies { txid: self.next, one, other: other_path.to_owned() });
            };
            last = last.min(txid);
        }
        Ok(batch.clone().within(self.next, last))
    }
}

/// Returns the segments in these files and directories, the oldest first.
pub(super) async fn list(paths: &[PathBuf]) -> Result<Vec<Copies>> {
    let mut files = Vec::new();
    for path in paths {
        let failed = || format!("cannot read {}", path.display());
        if path.metadata().with_context(failed)?.is_dir() {
            files.extend(segments_in(path)?);
        } else if let Some(segment) = segment_of(path) {
            files.push((segment, path.clone()));
        } else if let Some(first) = OpStream::first_txid(path).await? {
            files.push((SegmentFile::in_progress(first), path.clone()));
        }
    }
    ensure_one_namespace(files.iter().filter_map(|(_, path)| path.parent()))?;
    files.sort();
    files.dedup();
    let groups = files.chunk_by(|one, other| one.0.first == other.0.first).collect_vec();
    let limits = groups.iter().skip(1).map(|next| next[0].0.first.previous()).chain([TxId::MAX]);
    let copies = |(files, limit): (&&[(SegmentFile, PathBuf)], TxId)| Copies {
        first: files[0].0.first,
        limit,
        files: files.to_vec(),
    };
    Ok(groups.iter().zip(limits).map(copies).collect())
}

fn segment_of(path: &Path) -> Option<SegmentFile> {
    layout::segment(path.file_name()?.to_str()?)
}

fn segments_in(directory: &Path) -> Result<Vec<(SegmentFile, PathBuf)>> {
    let current = directory.join("current");
    let directory = if current.is_dir() { &current } else { directory };
    let paths: Vec<_> = fs::read_dir(directory)
        .and_then(|entries| entries.map_ok(|entry| entry.path()).collect())
        .with_context(|| format!("cannot read {}", directory.display()))?;
    let segments = paths.into_iter().filter_map(|path| Some((segment_of(&path)?, path)));
    let segments = segments.collect_vec();
    ensure!(
        !segments.is_empty(),
        "{} contains no edits files; specify a directory of dfs.namenode.name.dir, or a journal's \
         directory in dfs.journalnode.edits.dir",
        directory.display()
    );
    Ok(segments)
}

/// Two namespaces use the same transaction IDs, so one would hide the other.
fn ensure_one_namespace<'a>(directories: impl Iterator<Item = &'a Path>) -> Result<()> {
    let namespaces = directories.dedup().filter_map(|directory| {
        let version = files::read_small_text(directory.join("VERSION")).ok()?;
        let id = version.lines().find_map(|line| line.strip_prefix("namespaceID="))?;
        Some((id.trim().to_owned(), directory))
    });
    if let Some(((_, one), (_, other))) = namespaces.tuple_windows().find(|(a, b)| a.0 != b.0) {
        bail!(
            "{} and {} belong to different namespaces; search them separately",
            one.display(),
            other.display()
        );
    }
    Ok(())
}
