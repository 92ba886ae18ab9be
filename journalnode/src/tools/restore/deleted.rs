//! `journalnode restore --deleted`: finds a deletion, and undoes it while HDFS keeps running.

mod access;
mod capacity;
mod fs_shell;
mod hdfs;
mod plan;
mod report;
mod sources;
mod staging;

use std::cell::RefCell;
use std::fs::File;
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use hadoop_cluster::internal::is_access_denied;
use hadoop_cluster::reason;
use hadoop_common::internal::{counted, quote};
use hadoop_common::tools::{ToolExit, report};
use hadoop_ipc::client::ClientError;
use itertools::Itertools;
use tokio::time::{Instant, sleep};

use self::fs_shell::FsShell;
use self::hdfs::{RunningHdfs, describe};
use self::plan::{Action, Step};
use self::sources::{SourceFinder, affected};
use self::staging::Staging;
use super::console::{Consent, say, time_and_age};
use super::point::{RestorePoint, format_ranges};
use super::site::Site;
use crate::archive::{
    Cluster, Disappearance, PathQuery, Restorer, SearchEvent, SearchResult, Store,
};
use crate::types::TxId;

/// How long to wait for a running archiver to copy the latest edits.
const ARCHIVER_TIMEOUT: Duration = Duration::from_secs(4);
const ARCHIVER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A search for deleted files, as specified on the command line.
pub(super) struct Recovery<'a> {
    pub(super) site: &'a Site,
    pub(super) store: Store,
    pub(super) point: &'a RestorePoint,
    pub(super) path: &'a str,
    pub(super) hdfs_program: &'a Path,
    pub(super) is_exhaustive: bool,
    pub(super) only: &'a [RangeInclusive<TxId>],
    /// `None` without `--apply`.
    pub(super) apply: Option<Consent>,
}

/// The nameservice that serves the archived namespace.
struct Connection<'a> {
    cluster: &'a Cluster,
    hdfs: RunningHdfs,
    /// Whether the archive has every transaction from before the start of the command.
    is_archived: bool,
}

impl Recovery<'_> {
    pub(super) async fn run(&self) -> Result<ToolExit> {
        let query = PathQuery { txids: self.only.to_vec(), ..parse_query(self.path)? };
        let mut restorer = self.point.open(&self.store, self.site).await?;
        let connection = self.connect(&mut restorer).await;
        let found = search(&restorer, &query, self.is_exhaustive).await?;
        if found.has_gaps {
            say("Some edits are missing or damaged, so this search is incomplete.");
        }
        if found.accident.is_empty() {
            report::print_no_match(&query, found.has_gaps);
            if let Err(error) = connection {
                say(format_args!(
                    "Not checked: whether the archive is up to date ({}).",
                    describe(&error)
                ));
            }
            return Ok(ToolExit::Found);
        }
        match async { self.recover(&connection?, &restorer, &query, &found).await }.await {
            Ok(exit) => Ok(exit),
            Err(error) if self.apply.is_some() => Err(anyhow!(describe(&error))),
            Err(error) => {
                say(format_args!(
                    "The trash and the snapshots were not checked: {}",
                    describe(&error)
                ));
                say(
                    "The files may still be there. To find out, run this command as an HDFS superuser while",
                );
                say("HDFS is running. A path that was only moved needs no restore.");
                let is_removed = |one: &&Disappearance| affected(&query, &one.change).1.is_none();
                let removed: Vec<_> = found.accident.iter().rev().filter(is_removed).collect();
                report::print_restore(&removed, &self.command());
                Ok(ToolExit::Clean)
            }
        }
    }

    /// Connects to the active NameNode, and lets the archive catch up with it.
    async fn connect(&self, restorer: &mut Restorer) -> Result<Connection<'_>> {
        let cluster = self.site.running(&restorer.name).await?;
        let client = cluster.active().await?;
        let last = match client.last_txid().await {
            Err(error) if is_access_denied(&error) => None,
            last => Some(last?.cast_signed()),
        };
        let deadline = Instant::now() + ARCHIVER_TIMEOUT;
        while last > Some(restorer.end().1.0) && Instant::now() < deadline {
            sleep(ARCHIVER_POLL_INTERVAL).await;
            *restorer = self.point.open(&self.store, self.site).await?;
        }
        let end = restorer.end().1.0;
        match last {
            None => say(
                "Not checked: whether the archive is up to date (this user is not an HDFS superuser).",
            ),
            Some(last) if last > end => {
                say(format_args!(
                    "Transactions {} to {last} are not archived, and were not searched. To archive them, run:",
                    end + 1
                ));
                let (place, options) =
                    (quote(&self.store.to_string()), self.site.options_for(cluster));
                say(format_args!("  journalnode archive --to {place} --once{options}"));
            }
            Some(_) => {}
        }
        let hdfs =
            RunningHdfs { client, is_superuser: last.is_some(), later_access: RefCell::default() };
        Ok(Connection { cluster, hdfs, is_archived: last.is_some_and(|last| last <= end) })
    }

    async fn recover(
        &self,
        connection: &Connection<'_>,
        restorer: &Restorer,
        query: &PathQuery,
        found: &SearchResult,
    ) -> Result<ToolExit> {
        let Connection { cluster, hdfs, is_archived } = connection;
        // A copy that is still running would change the quota usage while the plan is being made.
        let lock = self.apply.map(|_| fs_shell::lock(hdfs.client.address())).transpose()?;
        let mut finder = SourceFinder::new(hdfs, restorer, query, found).await?;
        let (mut sources, remaining) = finder.find_all().await?;
        // Next to deletions, a move is more likely the work of a job than part of the accident.
        if self.only.is_empty() && sources.iter().any(|source| !source.is_plain_move()) {
            sources
                .extract_if(.., |source| source.is_plain_move())
                .for_each(|source| report::print_kept_move(&source));
        }
        let mut steps = plan::plan(hdfs, &mut finder, &sources).await?;
        steps.iter().for_each(report::print_step);
        steps.retain(|step| step.action != Action::Nothing);
        let timeline = found.accident[0].timeline;
        report::print_snapshots(&finder, &sources);
        if timeline != restorer.end().0 {
            say("These operations are in an earlier timeline, so a restore may have undone them.");
        }
        if !remaining.is_empty() {
            let is_certain = *is_archived && !found.has_gaps && timeline == restorer.end().0;
            report::print_unrecoverable(query, &remaining, is_certain);
            report::print_restore(&remaining, &self.command());
        }
        let dfsadmin = format!("hdfs dfsadmin -fs {}", quote(&cluster.uri()));
        let has_capacity = capacity::check(hdfs, &steps, &dfsadmin).await?;
        let Some((consent, lock)) = self.apply.zip(lock) else {
            if !steps.is_empty() {
                say("To recover the files, run the following command as an HDFS superuser:");
                say(format_args!("  {}", self.apply_command()));
            }
            return Ok(ToolExit::Clean);
        };
        ensure!(has_capacity, "there is not enough room for the files; nothing was changed");
        let failures =
            if steps.is_empty() { 0 } else { self.apply(hdfs, &steps, consent, &lock).await? };
        if !remaining.is_empty() {
            say(format_args!(
                "No source was found for {}; see above.",
                counted(remaining.len(), "path")
            ));
        }
        Ok(if failures == 0 && remaining.is_empty() { ToolExit::Clean } else { ToolExit::Found })
    }

    /// Performs the steps, and returns the number of steps with problems.
    async fn apply(
        &self,
        hdfs: &RunningHdfs,
        steps: &[Step],
        consent: Consent,
        lock: &File,
    ) -> Result<usize> {
        let mut shell = None;
        if steps.iter().any(|step| step.staging().is_some()) {
            ensure!(
                hdfs.is_superuser,
                "only an HDFS superuser can copy owners, quotas and encrypted files. Run this \
                 command as the NameNode's user; nothing was changed"
            );
            let (conf, namenode) = (self.site.conf()?, hdfs.client.address());
            shell = Some(FsShell::open(self.hdfs_program, conf, namenode, lock).await?);
        }
        consent.confirm(&format!("Recover {}?", counted(steps.len(), "path")))?;
        let mut failures = 0;
        for group in
            steps.chunk_by(|one, next| one.staging().is_some() && one.staging() == next.staging())
        {
            let done = match group[0].staging().zip(shell.as_ref()) {
                Some((directory, shell)) => {
                    say(format_args!(
                        "Copying {} through {}",
                        counted(group.len(), "path"),
                        quote(&directory)
                    ));
                    Staging::new(hdfs, shell, directory, group).run(consent.is_forced).await
                }
                None => move_back(hdfs, &group[0]).await,
            };
            let done = done.map_err(|error| anyhow!(describe(&error)));
            failures +=
                done.context("the recovery is incomplete; run this command again to continue")?;
        }
        let compared = if shell.is_some() {
            " The copies have the content and the attributes of their sources."
        } else {
            ""
        };
        say(match (failures, consent.is_forced) {
            (0, _) => format!("Recovered {}.{compared}", counted(steps.len(), "path")),
            (_, true) => {
                "The recovery has finished, with the problems that are listed above.".to_owned()
            }
            (_, false) => format!(
                "Not recovered: {failures} of {}. Fix the problems above, and run this command \
                 again. To accept incomplete copies, add --force.",
                counted(steps.len(), "path")
            ),
        });
        Ok(failures)
    }

    /// Returns the command line that selects the archive and the namespace.
    fn command(&self) -> String {
        format!("{}{}", self.site.restore_command(&self.store), self.point.namespace_option())
    }

    fn apply_command(&self) -> String {
        let program = Some(self.hdfs_program.to_string_lossy()).filter(|program| program != "hdfs");
        let program =
            program.map_or_else(String::new, |program| format!(" --hdfs {}", quote(&program)));
        let (restore, point) = (self.site.restore_command(&self.store), self.point.as_options());
        let only = if self.only.is_empty() {
            String::new()
        } else {
            format!(" --only {}", format_ranges(self.only))
        };
        format!("{restore}{point}{program} --deleted {}{only} --apply", quote(self.path))
    }
}

/// Performs a step that needs no copy. Returns 1 if the NameNode refused it, and otherwise 0.
async fn move_back(
    hdfs: &RunningHdfs,
    Step { path, from, to, action, .. }: &Step,
) -> Result<usize> {
    if *action == Action::CreateParent {
        ensure!(!hdfs.client.exists(to).await?, "{} was created in the meantime", quote(to));
        hdfs.client.create_private_directory(to).await?;
        if hdfs.is_superuser {
            hdfs.client.set_owner(to, &hdfs.status(from).await?).await?;
        }
        return Ok(0);
    }
    match hdfs.client.rename(from, to).await {
        Err(error @ ClientError::Remote(_)) => {
            say(format_args!("{}: {}", quote(path), reason(&error)));
        }
        moved => return Ok(moved.map(|()| 0)?),
    }
    Ok(1)
}

/// Parses a path in the forms that `hdfs dfs` accepts.
fn parse_query(text: &str) -> Result<PathQuery> {
    let path =
        text.split_once("://").map_or(text, |(_, rest)| rest.trim_start_matches(|c| c != '/'));
    ensure!(
        path.starts_with('/'),
        "--deleted {text}: expected an absolute path, such as /user/anna"
    );
    let mut names: Vec<_> = path.split('/').filter(|name| !["", "."].contains(name)).collect();
    let is_content = names.pop_if(|name| *name == "*").is_some();
    Ok(PathQuery {
        path: names.iter().map(|name| format!("/{name}")).join(""),
        is_content,
        txids: Vec::new(),
    })
}

/// Prints each operation as soon as it is found.
async fn search(
    restorer: &Restorer,
    query: &PathQuery,
    is_exhaustive: bool,
) -> Result<SearchResult> {
    let print = |event: SearchEvent<'_>| match event {
        SearchEvent::Found(Disappearance { timeline, txid, at_ms, change }) => {
            let at = at_ms.map_or_else(|| "at an unknown time".to_owned(), time_and_age);
            say(format_args!("timeline {timeline}, transaction {txid}, {at}: {change}"));
        }
        SearchEvent::Skipped(damage) => {
            report("journalnode", format_args!("skipped a damaged segment: {damage:#}"));
        }
    };
    let result = restorer.search(query, is_exhaustive, print).await?;
    if result.has_stopped_early {
        say("The search stopped here. Use --all to show older operations as well.");
    }
    Ok(result)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::Change;

    #[test]
    fn missing_path_is_found_below_a_moved_directory() {
        let moved = Change::Renamed("/a".to_owned(), "/t/a".to_owned());
        let place = |text| affected(&parse_query(text).unwrap(), &moved);
        assert_eq!(place("hdfs://ns//a/b/"), ("/a/b".to_owned(), Some("/t/a/b".to_owned())));
        assert_eq!(place("/a/b/*"), ("/a/b".to_owned(), Some("/t/a/b".to_owned())));
        assert_eq!(place("/*"), ("/a".to_owned(), Some("/t/a".to_owned())));
    }
}
