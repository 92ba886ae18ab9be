//! Performs the steps of a plan, parents first, with as many copies at a time as possible.

use std::collections::{BTreeMap, HashMap, HashSet};

use anyhow::{Context, Result, ensure};
use hadoop_ipc::client::ClientError;
use hadoop_peers::reason;
use hadoop_process::plural::counted;
use hadoop_process::tools::shell::quote;
use journalnode_log::editlog::operation::split_path;

use super::fs_shell::FsShell;
use super::staging::Staging;
use crate::archive::lineage;
use crate::commands::restore::console::{Stage, for_all_shown, say};
use crate::restore::deleted::hdfs::RunningHdfs;
use crate::restore::deleted::planner::{Action, Files, Listings, Step};

/// Returns the number of steps with problems. A copy can take hours, so it gets its name only if
/// `may_publish` still agrees afterwards.
pub(super) async fn run(
    files: &Listings<'_, RunningHdfs>,
    shell: Option<&FsShell<'_>>,
    steps: &[Step],
    is_forced: bool,
    may_publish: &impl AsyncFn() -> Result<bool>,
) -> Result<usize> {
    let hdfs = files.hdfs()?;
    let mut pending = Vec::from_iter(steps);
    let mut failures = 0;
    while !pending.is_empty() {
        let mut ready = Vec::new();
        for step in extract_ready(&mut pending) {
            // The step that should have created the parent directory may have failed.
            match failures == 0 || hdfs.find(split_path(&step.to).0).await?.is_some() {
                true => ready.push(step),
                false => failures += 1,
            }
        }
        let (moves, copies): (Vec<_>, Vec<_>) =
            ready.into_iter().partition(|step| step.entries.is_empty());
        let stage = Stage::new(moves.len(), "paths moved");
        let refusals =
            for_all_shown(moves, &stage, async |step| move_back(hdfs, step).await).await?;
        drop(stage);
        failures += refusals.iter().flatten().map(say).count();
        for group in group_by_zone(hdfs, copies).await? {
            let shell = shell.context("a copy needs `hdfs dfs`")?;
            say(format_args!("Copying {}", counted(group.len(), "path")));
            failures += Staging::new(files, shell, &group)?.run(is_forced, may_publish).await?;
        }
    }
    Ok(failures)
}

/// Extracts the steps whose parent directory exists. Copies wait until no other step is ready, so
/// that they can share their JVMs.
fn extract_ready<'a>(pending: &mut Vec<&'a Step>) -> Vec<&'a Step> {
    let targets: HashSet<_> = pending.iter().map(|step| step.to.as_str()).collect();
    let is_ready = |step: &Step| !lineage(split_path(&step.to).0).any(|up| targets.contains(up));
    let has_others = pending.iter().any(|step| step.action != Action::Copy && is_ready(step));
    pending
        .extract_if(.., |step| is_ready(step) && (step.action == Action::Copy) != has_others)
        .collect()
}

/// Groups steps by the encryption zone of their targets. HDFS cannot move a file into another zone.
async fn group_by_zone<'a>(hdfs: &RunningHdfs, steps: Vec<&'a Step>) -> Result<Vec<Vec<&'a Step>>> {
    let mut is_zone = HashMap::new();
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for step in steps {
        let mut zone = None;
        for ancestor in lineage(split_path(&step.to).0) {
            if !is_zone.contains_key(ancestor) {
                is_zone.insert(ancestor, hdfs.is_zone_root(ancestor).await?);
            }
            zone = is_zone[ancestor].then_some(ancestor).or(zone);
        }
        groups.entry(zone).or_default().push(step);
    }
    Ok(groups.into_values().collect())
}

/// Performs a step that needs no copy. Returns a message if the NameNode refused the step.
async fn move_back(
    hdfs: &RunningHdfs,
    Step { path, from, to, action, .. }: &Step,
) -> Result<Option<String>> {
    if matches!(action, Action::CreateParent | Action::CreateHidden) {
        ensure!(!hdfs.client.exists(to).await?, "{} was created in the meantime", quote(to));
        hdfs.client.create_private_directory(to).await?;
        if hdfs.is_superuser {
            hdfs.client.set_owner(to, &hdfs.status(from).await?).await?;
        }
        if *action == Action::CreateHidden {
            hdfs.copy_permissions(from, to).await?;
        }
        return Ok(None);
    }
    match hdfs.client.rename(from, to).await {
        Err(error @ ClientError::Remote(_)) => {
            Ok(Some(format!("{}: {}", quote(path), reason(&error))))
        }
        moved => Ok(moved.map(|()| None)?),
    }
}
