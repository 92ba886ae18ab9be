//! Builds copies in a private directory, and renames each copy into place once it equals its
//! source. Users therefore never see a partial copy, and a later run continues with the files that
//! are there.
//!
//! The comparison covers the content and the attributes, so the data passes through `hdfs dfs`
//! three times.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use anyhow::{Result, bail};
use hadoop_process::tools::shell::quote;
use hadoop_proto::client_protocol::FileStatus;
use itertools::Itertools;
use journalnode_log::editlog::operation::split_path;

use super::fs_shell::{FilePair, FsShell};
use super::mirror::Mirror;
use crate::archive::lineage;
use crate::commands::restore::console::{Stage, for_all_shown, say};
use crate::restore::deleted::hdfs::{RunningHdfs, TreeEntry, describe, for_all, or_root};
use crate::restore::deleted::planner::{Entry, Listings, STAGING_PREFIX, Step};
use crate::restore::deleted::work_paths::{mirror_directory, staging_directory};

/// Steps whose targets are in the same encryption zone, and their staging directories.
pub(super) struct Staging<'a> {
    files: &'a Listings<'a, RunningHdfs>,
    hdfs: &'a RunningHdfs,
    shell: &'a FsShell<'a>,
    directories: BTreeSet<String>,
    steps: &'a [&'a Step],
    /// All entries to copy, sorted by depth.
    items: Vec<Item<'a>>,
}

struct Item<'a> {
    /// The position in `steps`.
    step: usize,
    entry: &'a Entry,
    /// The path in the staging directory.
    copy: String,
}

/// The files and directories in the staging directories.
type Staged = HashMap<String, FileStatus>;

/// The messages about whatever was not copied, for each position in `steps`.
type Problems = BTreeMap<usize, Vec<String>>;

impl<'a> Staging<'a> {
    pub(super) fn new(
        files: &'a Listings<'a, RunningHdfs>,
        shell: &'a FsShell<'a>,
        steps: &'a [&'a Step],
    ) -> Result<Self> {
        let items = steps.iter().enumerate().flat_map(|(position, step)| {
            let root = format!("{}/{}", staging_directory(step), split_path(&step.from).1);
            let item = move |entry: &'a Entry| Item {
                step: position,
                entry,
                copy: format!("{root}{}", entry.path),
            };
            step.entries.iter().map(item)
        });
        let items = items.sorted_by_cached_key(Item::depth).collect();
        let directories = steps.iter().map(|step| staging_directory(step)).collect();
        Ok(Self { files, hdfs: files.hdfs()?, shell, directories, steps, items })
    }

    /// Performs the steps, and returns the number of steps with problems. An incomplete copy stays
    /// in the staging directory unless `is_forced`.
    pub(super) async fn run(
        &self,
        is_forced: bool,
        may_publish: &impl AsyncFn() -> Result<bool>,
    ) -> Result<usize> {
        for_all(&self.directories, async |one| self.hdfs.create_work_directory(one).await).await?;
        let staged = self.remove_leftovers().await?;
        self.create_directories(&staged).await?;
        let errors = self.copy_files(&staged).await?;
        let staged = self.remove_leftovers().await?;
        let mut problems = Problems::new();
        for item in self.items.iter().filter(|item| !staged.contains_key(&item.copy)) {
            self.note(&mut problems, item, "cannot copy the content");
        }
        if !problems.is_empty() {
            errors.iter().for_each(|error| say(format_args!("hdfs dfs reported: {error}")));
        }
        let is_ready = |item: &&Item<'_>| {
            staged.contains_key(&item.copy) && (is_forced || !problems.contains_key(&item.step))
        };
        let ready: Vec<_> = self.items.iter().filter(is_ready).collect();
        self.compare_contents(&ready, &staged).await?;
        self.copy_attributes(&ready, &staged, &mut problems).await?;
        if !may_publish().await? {
            return Ok(self.steps.len());
        }
        for item in ready.iter().filter(|item| item.entry.path.is_empty()) {
            if (is_forced || !problems.contains_key(&item.step))
                && let Err(error) =
                    self.hdfs.client.rename(&item.copy, &self.steps[item.step].to).await
            {
                self.note(&mut problems, item, &describe(&error.into()));
            }
        }
        problems.values().flatten().for_each(say);
        self.clean_up().await?;
        Ok(problems.len())
    }

    /// Deletes partial and unwanted files, and returns the rest.
    async fn remove_leftovers(&self) -> Result<Staged> {
        let wanted: HashMap<_, _> =
            self.items.iter().map(|item| (&item.copy, &*item.entry.source.status)).collect();
        let trees = for_all(&self.directories, async |one| self.hdfs.walk(one).await).await?;
        let mut staged = Staged::new();
        for (directory, tree) in self.directories.iter().zip(trees) {
            for TreeEntry { path, status } in tree.into_iter().skip(1).rev() {
                let path = format!("{directory}{path}");
                let is_complete = |source: &&FileStatus| {
                    source.file_type == status.file_type && source.length <= status.length
                };
                match wanted.get(&path).is_some_and(is_complete) {
                    true => drop(staged.insert(path, status)),
                    false => self.hdfs.client.delete_file(&path).await?,
                }
            }
        }
        Ok(staged)
    }

    async fn create_directories(&self, staged: &Staged) -> Result<()> {
        let create = async |item: &Item<'_>| {
            Ok(self.hdfs.client.create_private_directory(&item.copy).await?)
        };
        for level in self.items.chunk_by(|one, next| one.depth() == next.depth()) {
            let missing =
                level.iter().filter(|item| item.is_directory() && !staged.contains_key(&item.copy));
            for_all(missing, &create).await?;
        }
        Ok(())
    }

    /// Copies the missing files, and returns the error messages of `hdfs dfs`.
    async fn copy_files(&self, staged: &Staged) -> Result<Vec<String>> {
        let missing = self
            .items
            .iter()
            .filter(|item| !item.is_directory() && !staged.contains_key(&item.copy));
        let targets =
            missing.map(|item| (item.entry.source.location.as_str(), item.copy.as_str())).collect();
        let directory = mirror_directory(self.steps);
        Mirror { files: self.files, shell: self.shell, directory, targets }.copy(self.steps).await
    }

    async fn copy_attributes(
        &self,
        items: &[&Item<'_>],
        staged: &Staged,
        problems: &mut Problems,
    ) -> Result<()> {
        let stage = Stage::new(items.len(), "entries given their attributes");
        let copy = async |Item { entry, copy, .. }: &&Item<'_>| {
            // The status shows the policies that an entry has just inherited from its parent.
            let status = match entry.source.status.is_directory()
                || entry.source.status.storage_policy != 0
            {
                true => self.hdfs.status(copy).await?,
                false => staged[copy].clone(),
            };
            self.hdfs.copy_attributes(&entry.source, copy, status).await
        };
        for level in items.chunk_by(|one, next| one.depth() == next.depth()) {
            for (item, differences) in level.iter().zip(for_all_shown(level, &stage, &copy).await?)
            {
                differences.iter().for_each(|text| self.note(problems, item, text));
            }
        }
        Ok(())
    }

    async fn compare_contents(&self, items: &[&Item<'_>], staged: &Staged) -> Result<()> {
        let pair = |item: &&Item<'_>| FilePair {
            source: item.entry.source.location.clone(),
            copy: item.copy.clone(),
            bytes: staged[&item.copy].length,
        };
        let pairs: Vec<_> = items.iter().map(pair).filter(|pair| pair.bytes > 0).collect();
        let Some(FilePair { source, copy, .. }) = self.shell.find_difference(&pairs).await? else {
            return Ok(());
        };
        // If the snapshot has expired, the copy may be all that is left.
        self.hdfs.status(source).await?;
        self.hdfs.client.delete_file(copy).await?;
        bail!(
            "the copy of {} differs from its source, or one of the two cannot be read",
            quote(source)
        )
    }

    /// Removes the empty staging directories, and names the others, including those of other
    /// attempts.
    async fn clean_up(&self) -> Result<()> {
        let client = &self.hdfs.client;
        let mirror = mirror_directory(self.steps);
        let remove_if_empty =
            async |directory: &String| match client.list(directory, "").await?.is_empty() {
                true => Ok(client.delete_file(directory).await?),
                false => Ok(()),
            };
        for_all(&self.directories, remove_if_empty).await?;
        let parents =
            self.directories.iter().chain([&mirror]).map(|one| split_path(one).0).unique();
        let list = async |parent: &str| {
            for left in client.list(or_root(parent), STAGING_PREFIX).await? {
                say(format_args!(
                    "There are incomplete copies in {}.",
                    quote(&format!("{parent}/{}", left.name))
                ));
            }
            Ok(())
        };
        for_all(parents, list).await.map(drop)
    }

    fn note(&self, problems: &mut Problems, item: &Item<'_>, text: &str) {
        let path = quote(&format!("{}{}", self.steps[item.step].path, item.entry.path));
        problems.entry(item.step).or_default().push(format!("{path}: {text}"));
    }
}

impl Item<'_> {
    fn is_directory(&self) -> bool {
        self.entry.source.status.is_directory()
    }

    fn depth(&self) -> usize {
        lineage(&self.entry.path).count()
    }
}
