//! `journalnode restore --deleted`: shows what was lost, and recovers it while HDFS keeps running.

mod apply;
mod capacity;
mod deletion_queue;
mod exchange;
mod fs_shell;
mod mirror;
pub(super) mod newer_files;
mod printer;
mod recover;
mod remaining_blocks;
mod report;
mod search;
mod staging;

use std::fs::File;
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, anyhow};
use hadoop_peers::poll_error::is_access_denied;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::shell::quote;
use itertools::Itertools;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use journalnode_log::types::TxId;

use self::newer_files::NewerOptions;
use self::printer::Printer;
use self::recover::Task;
use self::search::{Outcome, Search, option};
use super::console::{Consent, say};
use super::json_result::record;
use super::point::RestorePoint;
use crate::archive::{Cluster, Restorer, Store};
use crate::restore::deleted::hdfs::{RunningHdfs, describe};
use crate::restore::deleted::planner::{Listings, Pattern, Selection};
use crate::restore::site::Site;

/// How long to wait for a running archiver to copy the latest edits.
const ARCHIVER_TIMEOUT: Duration = Duration::from_secs(4);
const ARCHIVER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Without `--all`, the output has at most this many lines in each list.
const SHOWN_LINES: usize = 3;

/// A search for deleted files, as specified on the command line.
pub(crate) struct Recovery<'a> {
    pub(crate) site: &'a Site,
    pub(crate) store: Store,
    pub(crate) point: &'a RestorePoint,
    pub(crate) paths: &'a [String],
    pub(crate) hdfs_program: &'a Path,
    pub(crate) is_exhaustive: bool,
    pub(crate) only: &'a [RangeInclusive<TxId>],
    /// `None` without `--apply`.
    pub(crate) apply: Option<Consent>,
    pub(crate) is_forced: bool,
    pub(crate) newer: NewerOptions<'a>,
}

/// The nameservice that serves the archived namespace.
struct Connection<'a> {
    cluster: &'a Cluster,
    hdfs: RunningHdfs,
    /// Whether the archive has every transaction from before the start of the command.
    is_archived: bool,
    /// The lines that say what the archive may lack. They follow the answer.
    remarks: Vec<String>,
    /// The lock that keeps other recoveries out; `None` without `--apply`.
    lock: Option<File>,
}

impl Recovery<'_> {
    pub(crate) async fn run(&self) -> Result<ToolExit> {
        let pattern = Pattern::parse(self.paths)?;
        record("has_gaps", false);
        let mut restorer = self.point.open(&self.store, self.site).await?;
        let connection = self.connect(&mut restorer).await;
        let moment = self.point.choose_moment(&mut restorer).await?;
        let only = (!self.only.is_empty()).then(|| Selection::Only(self.only.to_vec()));
        let given = moment.map(Selection::Moment).or(only);
        let recover =
            async |connection| self.recover(&restorer, &pattern, connection, given.as_ref()).await;
        let result = match &connection {
            Ok(connection) => recover(Some(connection)).await.map_err(|error| describe(&error)),
            Err(error) => Err(describe(error)),
        };
        connection.iter().flat_map(|connection| &connection.remarks).for_each(say);
        match result {
            Err(why) if self.apply.is_none() => {
                say(format_args!("The trash and the snapshots were not checked: {why}"));
                say("The files may still be there. To find out, run this command as an HDFS");
                say(
                    "superuser while HDFS is running. A path that was only moved needs no restore.",
                );
                say(
                    "If a recent deletion has bypassed both, first see \"Stop the deletion of blocks\" in",
                );
                say("docs/restore.md.");
                record("losses", Value::Array(Vec::new()));
                recover(None).await
            }
            result => result.map_err(|why| anyhow!(why)),
        }
    }

    /// Searches for the loss, prints its plan, and carries out that plan with `--apply`.
    async fn recover(
        &self,
        restorer: &Restorer,
        pattern: &Pattern,
        connection: Option<&Connection<'_>>,
        given: Option<&Selection>,
    ) -> Result<ToolExit> {
        let files = &Listings::new(connection.map(|connection| &connection.hdfs));
        let search = Search {
            store: &self.store,
            timelines: restorer.edit_readers().collect(),
            files,
            pattern,
            paths: self.paths,
            given,
            is_exhaustive: self.is_exhaustive,
            may_lag: connection.is_some_and(|it| !it.is_archived),
        };
        let printer = Printer::new(self, connection, restorer.end().0);
        let found = match search.run(async |finding| printer.print_finding(finding).await).await? {
            Outcome::Plan(found) => found,
            Outcome::Undone => return Ok(ToolExit::Clean),
            Outcome::NeedsSelection => return Ok(ToolExit::Found),
            Outcome::NoLoss => {
                printer.print_no_loss(given);
                return Ok(ToolExit::Found);
            }
        };
        let is_selected = given.is_some();
        printer.print_plan(&found, is_selected).await;
        let Some(connection) = connection else { return Ok(ToolExit::Clean) };
        let timeline = printer.named_timeline(found.timeline);
        let force = if self.is_forced { " --force" } else { "" };
        let task = Task {
            recovery: self,
            connection,
            files,
            pattern,
            plan: &found.plan,
            command: &(self.command(timeline, &found.selection) + force),
            search_command: &|paths| self.search_command(timeline, paths),
            selection: &option(&found.selection),
            is_stale: search.is_stale().await,
            is_selected,
        };
        task.run().await
    }

    /// Connects to the active NameNode, and lets the archive catch up with it.
    async fn connect(&self, restorer: &mut Restorer) -> Result<Connection<'_>> {
        let cluster = self.site.running(&restorer.name).await?;
        let client = cluster.active().await?;
        // A copy that is still running would change the files while the plan is being made.
        let lock = self.apply.map(|_| fs_shell::lock(client.address())).transpose()?;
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
        let remarks = match last {
            None => vec![
                "Not checked: whether the archive is up to date (this user is not an HDFS superuser)."
                    .to_owned(),
            ],
            Some(last) if last > end => {
                let (first, place) = (end + 1, quote(&self.store.to_string()));
                vec![
                    format!(
                        "Transactions {first} to {last} are not archived, and were not searched. To \
                         archive them, run:"
                    ),
                    format!("  journalnode archive --to {place} --once{}", self.site.options_for(cluster)),
                ]
            }
            Some(_) => Vec::new(),
        };
        let hdfs = RunningHdfs { client, is_superuser: last.is_some() };
        let is_archived = last.is_some_and(|last| last <= end);
        Ok(Connection { cluster, hdfs, is_archived, remarks, lock })
    }

    fn shown_lines(&self) -> usize {
        if self.is_exhaustive { usize::MAX } else { SHOWN_LINES }
    }

    fn quoted_paths(&self) -> String {
        self.paths.iter().map(|path| quote(path)).join(" ")
    }

    fn restore_command(&self, timeline: Option<u64>) -> String {
        let timeline = timeline.map_or_else(String::new, |number| format!(" --timeline {number}"));
        self.site.restore_command(&self.store) + &self.point.namespace_option() + &timeline
    }

    /// Returns the command line that shows the plan for a selection.
    fn command(&self, timeline: Option<u64>, selection: &Selection) -> String {
        format!("{} {}", self.search_command(timeline, &self.quoted_paths()), option(selection))
    }

    fn search_command(&self, timeline: Option<u64>, quoted_paths: &str) -> String {
        let program = Some(self.hdfs_program.to_string_lossy()).filter(|program| program != "hdfs");
        let program =
            program.map_or_else(String::new, |program| format!(" --hdfs {}", quote(&program)));
        let restore = self.restore_command(timeline);
        format!("{restore}{program} --deleted {quoted_paths}")
    }
}
