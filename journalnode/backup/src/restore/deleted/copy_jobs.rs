//! Divides the files of a recovery among few runs of `hdfs dfs -cp`.
//!
//! One run copies entries of one directory, with everything below them, and writes all files with
//! the same block layout. It skips an entry only if a file has that name in the target. A job
//! therefore has a placeholder for each entry that it must not copy.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use anyhow::Result;
use journalnode_log::editlog::operation::split_path;

use super::hdfs::for_all;
use super::planner::{Files, Listings, Source};
use crate::archive::{common_ancestor, is_within, lineage};

/// A directory with more unwanted entries gets its own job, which is cheaper than the placeholders.
const MAX_PLACEHOLDERS: usize = 1000;

/// `-cp` appends `._COPYING_` to a name, and a NameNode accepts 255 bytes by default.
const MAX_NAME_BYTES: usize = 245;

/// One run of `hdfs dfs -cp`.
#[derive(Default)]
pub(crate) struct CopyJob<'a> {
    /// The directory that contains `arguments`, or a single file whose copy gets a shorter name.
    pub(crate) base: &'a str,
    pub(crate) arguments: Vec<&'a str>,
    pub(crate) files: Vec<&'a Source>,
    /// The number of directories at and below `arguments` that the job enters.
    pub(crate) directories: usize,
    pub(crate) placeholders: Vec<String>,
}

/// Returns jobs with about `share` files at most. No job enters a directory that contains `target`.
pub(crate) async fn divide<'a>(
    listings: &Listings<'_, impl Files>,
    files: impl IntoIterator<Item = &'a Source>,
    target: &str,
    share: usize,
) -> Result<Vec<CopyJob<'a>>> {
    let mut jobs = Vec::new();
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for file in files {
        let base = file.location.as_str();
        let status = &file.status;
        if split_path(base).1.len() > MAX_NAME_BYTES {
            jobs.push(CopyJob {
                base,
                arguments: vec![base],
                files: vec![file],
                ..CopyJob::default()
            });
        } else {
            let policies = (status.erasure_coding_name(), status.storage_policy);
            let kind = (&file.snapshot, status.block_size, status.replication, policies);
            groups.entry(kind).or_default().push(file);
        }
    }
    for files in groups.into_values() {
        let mut tree = Tree::new(&files);
        tree.examine(listings, target, share).await?;
        jobs.extend(tree.jobs(share));
    }
    Ok(jobs)
}

/// Files that can share a job, and the directories above them.
struct Tree<'a> {
    /// The parent of the deepest directory that contains all files.
    top: &'a str,
    files: HashMap<&'a str, &'a Source>,
    children: HashMap<&'a str, BTreeSet<&'a str>>,
    /// The number of files at and below each path.
    counts: HashMap<&'a str, usize>,
    /// The directories that a job may enter, each with its unwanted entries.
    enterable: HashMap<&'a str, Vec<String>>,
}

impl<'a> Tree<'a> {
    fn new(files: &[&'a Source]) -> Self {
        let common = common_ancestor(files.iter().map(|file| split_path(&file.location).0));
        let (children, counts, enterable) = Default::default();
        let files = files.iter().map(|file| (file.location.as_str(), *file)).collect();
        let mut tree = Self { top: split_path(common).0, files, children, counts, enterable };
        for path in tree.files.keys().flat_map(|file| lineage(file)) {
            if path.len() > tree.top.len() {
                tree.children.entry(split_path(path).0).or_default().insert(path);
                *tree.counts.entry(path).or_default() += 1;
            }
        }
        tree
    }

    async fn examine(
        &mut self,
        listings: &Listings<'_, impl Files>,
        target: &str,
        share: usize,
    ) -> Result<()> {
        let examine = async |(&directory, wanted): (&&'a str, &BTreeSet<&str>)| {
            // The copy of an encryption zone would be a zone too, which no file could leave.
            if directory == self.top
                || self.counts[directory] > share
                || is_within(target, directory)
                || listings.hdfs()?.is_zone_root(directory).await?
            {
                return Ok(None);
            }
            let listing = listings.list(directory).await?;
            let entries = listing.keys().map(|name| format!("{directory}/{name}"));
            let unwanted = entries.filter(|entry| !wanted.contains(entry.as_str()));
            let unwanted: Vec<_> = unwanted.take(MAX_PLACEHOLDERS + 1).collect();
            Ok((unwanted.len() <= MAX_PLACEHOLDERS).then_some((directory, unwanted)))
        };
        self.enterable = for_all(&self.children, examine).await?.into_iter().flatten().collect();
        Ok(())
    }

    fn jobs(&self, share: usize) -> Vec<CopyJob<'a>> {
        let mut jobs = Vec::new();
        let bases = self.children.iter().filter(|(base, _)| !self.enterable.contains_key(*base));
        for (base, children) in BTreeMap::from_iter(bases) {
            let mut job = CopyJob { base, ..CopyJob::default() };
            for child in children {
                if self.is_reachable(child) {
                    job.arguments.push(child);
                    self.add(&mut job, child);
                }
                if job.files.len() >= share {
                    jobs.push(std::mem::replace(&mut job, CopyJob { base, ..CopyJob::default() }));
                }
            }
            jobs.extend((!job.files.is_empty()).then_some(job));
        }
        jobs
    }

    /// Whether a job that is given this path finds a wanted file.
    fn is_reachable(&self, path: &str) -> bool {
        self.files.contains_key(path)
            || self.enterable.contains_key(path)
                && self.children[path].iter().any(|child| self.is_reachable(child))
    }

    fn add(&self, job: &mut CopyJob<'a>, path: &str) {
        if let Some(file) = self.files.get(path) {
            return job.files.push(file);
        }
        job.directories += 1;
        job.placeholders.extend_from_slice(&self.enterable[path]);
        for child in &self.children[path] {
            match self.is_reachable(child) {
                true => self.add(job, child),
                false => job.placeholders.push((*child).to_owned()),
            }
        }
    }
}
