//! Builds copies in a private directory, and renames each copy into place once it equals its source.
//! Users therefore never see a partial copy, and a later run continues with the files that are there.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use anyhow::{Result, bail, ensure};
use hadoop_common::internal::quote;
use hadoop_proto::internal::FileStatus;
use itertools::Itertools;

use super::fs_shell::{FilePair, FsShell};
use super::hdfs::{Entry, RunningHdfs, describe, for_all};
use super::plan::Step;
use crate::archive::{lineage, split_path};
use crate::tools::restore::console::say;

/// A staging directory, and the steps that share it.
pub(super) struct Staging<'a> {
    hdfs: &'a RunningHdfs,
    shell: &'a FsShell<'a>,
    directory: String,
    steps: &'a [Step],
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

/// The lengths of the files and directories in the staging directory.
type Staged = HashMap<String, u64>;

/// The messages about whatever was not copied, for each position in `steps`.
type Problems = BTreeMap<usize, Vec<String>>;

impl<'a> Staging<'a> {
    pub(super) fn new(
        hdfs: &'a RunningHdfs,
        shell: &'a FsShell<'a>,
        directory: String,
        steps: &'a [Step],
    ) -> Self {
        let items = steps.iter().enumerate().flat_map(|(step, Step { from, entries, .. })| {
            let root = format!("{directory}/{}", split_path(from).1);
            entries.iter().map(move |entry| Item {
                step,
                entry,
                copy: format!("{root}{}", entry.path),
            })
        });
        let items = items.sorted_by_cached_key(Item::depth).collect();
        Self { hdfs, shell, directory, steps, items }
    }

    /// Performs the steps, and returns the number of steps with problems. An incomplete copy stays
    /// in the staging directory unless `is_forced`.
    pub(super) async fn run(&self, is_forced: bool) -> Result<usize> {
        self.create().await?;
        let staged = self.remove_leftovers().await?;
        self.create_directories(&staged).await?;
        let errors = self.copy_files(&staged).await?;
        let (staged, mut problems) = (self.remove_leftovers().await?, Problems::new());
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
        for level in ready.chunk_by(|one, next| one.depth() == next.depth()) {
            let copy = async |item: &&Item<'_>| {
                self.hdfs.copy_attributes(&self.source(item), &item.entry.status, &item.copy).await
            };
            for (item, differences) in level.iter().zip(for_all(level, copy).await?) {
                differences.iter().for_each(|text| self.note(&mut problems, item, text));
            }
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
        self.remove_if_empty().await?;
        Ok(problems.len())
    }

    async fn create(&self) -> Result<()> {
        let Self { hdfs, directory, .. } = self;
        hdfs.client.create_private_directory(directory).await?;
        // The name is predictable, and a user who has created the directory could read the copies. A new
        // entry shows under which name the NameNode knows this user.
        let probe = format!("{directory}/{:x}", rand::random::<u128>());
        hdfs.client.create_private_directory(&probe).await?;
        let (user, owner) = (hdfs.status(&probe).await?.owner, hdfs.status(directory).await?.owner);
        hdfs.client.delete_file(&probe).await?;
        ensure!(
            user == owner,
            "the staging directory {} belongs to {}; delete it, or continue as that user",
            quote(directory),
            quote(&owner)
        );
        // The copies must not inherit the default ACL of the target's parent.
        if hdfs.status(directory).await?.has_acl() {
            hdfs.client.set_acl(directory, &[]).await?;
        }
        Ok(hdfs.client.set_mode(directory, 0o700).await?)
    }

    /// Deletes partial files and placeholders, and returns the rest.
    async fn remove_leftovers(&self) -> Result<Staged> {
        let wanted: HashMap<_, _> =
            self.items.iter().map(|item| (&item.copy, &item.entry.status)).collect();
        let mut staged = Staged::new();
        for Entry { path, status } in
            self.hdfs.walk(&self.directory).await?.into_iter().skip(1).rev()
        {
            let path = format!("{}{path}", self.directory);
            let is_complete = |source: &&FileStatus| {
                source.file_type == status.file_type && source.length <= status.length
            };
            match wanted.get(&path).is_some_and(is_complete) {
                true => drop(staged.insert(path, status.length)),
                false => self.hdfs.client.delete_file(&path).await?,
            }
        }
        Ok(staged)
    }

    /// Creates the directories with their storage policies, which determine where blocks are written.
    async fn create_directories(&self, staged: &Staged) -> Result<()> {
        let create = async |Item { copy, entry, .. }: &Item<'_>| {
            self.hdfs.client.create_private_directory(copy).await?;
            let policy = entry.status.storage_policy;
            if policy != 0 && self.hdfs.status(copy).await?.storage_policy != policy {
                // The comparison of the attributes reports a failure.
                let _ = self.hdfs.client.set_storage_policy(copy, policy).await;
            }
            Ok(())
        };
        for level in self.items.chunk_by(|one, next| one.depth() == next.depth()) {
            let missing = level.iter().filter(|item| {
                item.entry.status.is_directory() && !staged.contains_key(&item.copy)
            });
            for_all(missing, &create).await?;
        }
        Ok(())
    }

    /// Copies the missing files, and returns the error messages of `hdfs dfs`.
    ///
    /// `hdfs dfs -cp` writes all files with the same block layout, so it runs once for each layout.
    /// Until the turn of a file has come, a directory occupies the file's name.
    async fn copy_files(&self, staged: &Staged) -> Result<Vec<String>> {
        let client = &self.hdfs.client;
        let files = self
            .items
            .iter()
            .filter(|item| !item.entry.status.is_directory() && !staged.contains_key(&item.copy));
        let by_layout = files.into_group_map_by(|item| {
            let status = &item.entry.status;
            (status.erasure_coding_name(), status.block_size, status.replication)
        });
        let rounds: Vec<_> =
            by_layout.into_iter().sorted_by_key(|(_, files)| files.len()).rev().collect();
        let occupy =
            async |item: &&Item<'_>| Ok(client.create_private_directory(&item.copy).await?);
        for_all(rounds.iter().skip(1).flat_map(|(_, files)| files), occupy).await?;
        let mut errors = Vec::new();
        for (round, ((policy, block_size, replication), files)) in rounds.iter().enumerate() {
            if round > 0 {
                for_all(files, async |item| Ok(client.delete_file(&item.copy).await?)).await?;
            }
            // If the policy has been disabled, the comparison of the attributes names the files.
            errors.extend(self.use_erasure_coding(*policy).await.err().as_ref().map(describe));
            let roots: BTreeSet<_> =
                files.iter().map(|item| self.steps[item.step].from.as_str()).collect();
            errors.extend(
                self.shell
                    .copy(&Vec::from_iter(roots), &self.directory, *block_size, *replication)
                    .await?,
            );
        }
        let parent = self.hdfs.status(split_path(&self.directory).0).await?;
        self.use_erasure_coding(parent.erasure_coding_name()).await?;
        Ok(errors)
    }

    async fn use_erasure_coding(&self, policy: Option<&str>) -> Result<()> {
        if self.hdfs.status(&self.directory).await?.erasure_coding_name() != policy {
            self.hdfs.client.set_erasure_coding(&self.directory, policy).await?;
        }
        Ok(())
    }

    async fn compare_contents(&self, items: &[&Item<'_>], staged: &Staged) -> Result<()> {
        let pair = |item: &&Item<'_>| FilePair {
            source: self.source(item),
            copy: item.copy.clone(),
            bytes: staged[&item.copy],
        };
        let pairs: Vec<_> = items.iter().map(pair).filter(|pair| pair.bytes > 0).collect();
        let Some(FilePair { source, copy, .. }) = self.shell.find_difference(&pairs).await? else {
            return Ok(());
        };
        self.hdfs.client.delete_file(copy).await?;
        bail!(
            "the copy of {} differs from its source, or one of the two cannot be read",
            quote(source)
        )
    }

    async fn remove_if_empty(&self) -> Result<()> {
        match self.hdfs.client.list(&self.directory, "").await?.is_empty() {
            true => self.hdfs.client.delete_file(&self.directory).await?,
            false => say(format_args!("The incomplete copies are in {}.", quote(&self.directory))),
        }
        Ok(())
    }

    fn source(&self, item: &Item<'_>) -> String {
        format!("{}{}", self.steps[item.step].from, item.entry.path)
    }

    fn note(&self, problems: &mut Problems, item: &Item<'_>, text: &str) {
        let path = quote(&format!("{}{}", self.steps[item.step].path, item.entry.path));
        problems.entry(item.step).or_default().push(format!("{path}: {text}"));
    }
}

impl Item<'_> {
    fn depth(&self) -> usize {
        lineage(&self.entry.path).count()
    }
}
