//! Runs the copy jobs in a private directory, where the files have the names of their sources. A
//! later run finds the same jobs, and keeps the files that are there.
//!
//! `hdfs dfs -cp` cannot rename or filter what it copies, and a JVM takes seconds to start. The
//! tool therefore lets one JVM copy many files into a mirror of the source, in which empty
//! placeholder files block the unwanted entries, and then moves the copies.

use std::collections::HashMap;
use std::pin::pin;
use std::time::Duration;

use anyhow::Result;
use futures_util::{StreamExt, TryStreamExt, stream};
use hadoop_ipc::client::ClientError;
use tokio::time::timeout;

use super::fs_shell::{FsShell, max_jvms};
use crate::commands::restore::console::{Stage, for_all_shown};
use crate::restore::deleted::copy_jobs::{CopyJob, divide};
use crate::restore::deleted::hdfs::{RunningHdfs, describe, for_all};
use crate::restore::deleted::planner::{Action, Listings, Source, Step, digest};
use crate::restore::deleted::work_paths::mirror_directory;

/// How often the progress is measured. Each measurement makes the NameNode walk the mirror.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct Mirror<'a> {
    pub(super) files: &'a Listings<'a, RunningHdfs>,
    pub(super) shell: &'a FsShell<'a>,
    pub(super) directory: String,
    /// The path that each missing copy gets in the end, by the location of its source.
    pub(super) targets: HashMap<&'a str, &'a str>,
}

fn sources<'a>(steps: &[&'a Step]) -> Vec<&'a Source> {
    let entries = steps.iter().flat_map(|step| &step.entries);
    entries.map(|entry| &entry.source).filter(|source| !source.status.is_directory()).collect()
}

/// Returns how many entries the mirror has besides the copies.
pub(super) async fn count_names(
    files: &Listings<'_, RunningHdfs>,
    steps: &[Step],
) -> Result<usize> {
    let copies: Vec<_> = steps.iter().filter(|step| step.action == Action::Copy).collect();
    let jobs = divide(files, sources(&copies), &mirror_directory(&copies), usize::MAX).await?;
    let names: usize = jobs.iter().map(|job| 1 + job.directories + job.placeholders.len()).sum();
    // Parallel JVMs may split the jobs further.
    Ok(if names == 0 { 0 } else { 1 + names + max_jvms() })
}

impl Mirror<'_> {
    /// Copies the missing files of `steps` to their targets. Returns the error messages of
    /// `hdfs dfs`.
    pub(super) async fn copy(&self, steps: &[&Step]) -> Result<Vec<String>> {
        let hdfs = self.files.hdfs()?;
        let sources = sources(steps);
        let mut errors = Vec::new();
        if !self.targets.is_empty() {
            hdfs.create_work_directory(&self.directory).await?;
            let share = self.shell.share(sources.len());
            let mut jobs = divide(self.files, sources, &self.directory, share).await?;
            jobs.retain(|job| job.files.iter().any(|file| self.is_missing(file)));
            for job in &jobs {
                errors.extend(self.prepare(job).await?);
            }
            errors.extend(self.run(&jobs).await?);
            self.collect(&jobs).await?;
        }
        if hdfs.client.exists(&self.directory).await? {
            hdfs.client.delete_tree(&self.directory).await?;
        }
        Ok(errors)
    }

    fn is_missing(&self, file: &Source) -> bool {
        self.targets.contains_key(file.location.as_str())
    }

    fn job_directory(&self, job: &CopyJob<'_>) -> String {
        format!("{}/{}", self.directory, digest(&job.files[0].location))
    }

    /// Returns the path at which a job puts `location`.
    fn path(&self, job: &CopyJob<'_>, location: &str) -> String {
        let below = if location == job.base { "/file" } else { &location[job.base.len()..] };
        format!("{}{below}", self.job_directory(job))
    }

    /// Creates the directory of a job with the policies that determine where blocks are written,
    /// and creates the placeholders. If a policy is refused, the comparison of attributes names the
    /// files.
    async fn prepare(&self, job: &CopyJob<'_>) -> Result<Vec<String>> {
        let hdfs = self.files.hdfs()?;
        let directory = self.job_directory(job);
        let model = &job.files[0].status;
        let client = &hdfs.client;
        client.create_private_directory(&directory).await?;
        let status = hdfs.status(&directory).await?;
        let mut errors = Vec::new();
        if status.erasure_coding_name() != model.erasure_coding_name() {
            errors.extend(
                client.set_erasure_coding(&directory, model.erasure_coding_name()).await.err(),
            );
        }
        if ![0, status.storage_policy].contains(&model.storage_policy) {
            errors.extend(client.set_storage_policy(&directory, model.storage_policy).await.err());
        }
        let copied =
            job.files.iter().filter(|file| !self.is_missing(file)).map(|file| &file.location);
        let occupy = async |location: &String| {
            Ok(client.create_placeholder(&self.path(job, location), model).await?)
        };
        for_all(job.placeholders.iter().chain(copied), occupy).await?;
        Ok(errors.into_iter().map(|error| describe(&error.into())).collect())
    }

    async fn run(&self, jobs: &[CopyJob<'_>]) -> Result<Vec<String>> {
        let copy = async |job: &CopyJob<'_>| {
            let is_single = job.arguments == [job.base];
            let target = if is_single { self.path(job, job.base) } else { self.job_directory(job) };
            self.shell.copy(&job.arguments, &target, &job.files[0].status).await
        };
        let mut copies =
            pin!(stream::iter(jobs).map(copy).buffer_unordered(max_jvms()).try_concat());
        let overhead: usize = jobs.iter().map(|job| 1 + job.placeholders.len()).sum();
        let stage = Stage::new(
            jobs.iter().map(|job| job.files.len() + job.directories).sum(),
            "entries copied",
        );
        loop {
            if let Ok(errors) = timeout(PROGRESS_INTERVAL, &mut copies).await {
                return errors;
            }
            if stage.is_shown()
                && let Ok(usage) = self.files.hdfs()?.client.content_summary(&self.directory).await
            {
                stage.reach(usize::try_from(usage.names)?.saturating_sub(1 + overhead));
            }
        }
    }

    /// Moves the copies to their targets. The caller notices which copies are missing.
    async fn collect(&self, jobs: &[CopyJob<'_>]) -> Result<()> {
        let stage = Stage::new(self.targets.len(), "files collected");
        let files =
            jobs.iter().flat_map(|job| job.files.iter().map(move |file| (job, &file.location)));
        let collect = async |(job, location): (&CopyJob<'_>, &String)| {
            let Some(target) = self.targets.get(location.as_str()) else { return Ok(()) };
            match self.files.hdfs()?.client.rename(&self.path(job, location), target).await {
                Err(ClientError::Remote(remote))
                    if remote.exception.simple_name() == "FileNotFoundException" =>
                {
                    Ok(())
                }
                moved => Ok(moved?),
            }
        };
        for_all_shown(files, &stage, collect).await.map(drop)
    }
}
