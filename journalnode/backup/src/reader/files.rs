//! Finds the segments among local files.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use itertools::Itertools;
use journalnode_log::storage::layout;
use journalnode_log::types::{SegmentFile, TxId};

use crate::archive::OpStream;

/// The files that have the same part of the log.
pub(super) struct Copies {
    pub(super) segment: SegmentFile,
    /// The highest transaction that can be committed. What an in-progress segment holds beyond the
    /// start of the next segment was never committed.
    pub(super) limit: TxId,
    pub(super) paths: Vec<PathBuf>,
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
    files.sort_by_key(|(segment, _)| (segment.first, segment.last.is_none()));
    let groups = files.chunk_by(|one, other| one.0.first == other.0.first).collect_vec();
    let mut listed = Vec::new();
    for (index, group) in groups.iter().enumerate() {
        let segment = group[0].0;
        let paths = group.iter().filter(|file| file.0 == segment).map(|file| file.1.clone());
        if let Some(limit) = segment.last {
            listed.push(Copies { segment, limit, paths: paths.collect() });
        } else {
            let limit = groups.get(index + 1).map_or(TxId::MAX, |next| next[0].0.first.previous());
            // These files can have different lengths, so each is read.
            listed.extend(paths.map(|path| Copies { segment, limit, paths: vec![path] }));
        }
    }
    Ok(listed)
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
        let version = fs::read_to_string(directory.join("VERSION")).ok()?;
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
