//! Searches the timelines of an archive for a loss, and returns the plan for its recovery.

use anyhow::Result;

use crate::archive::{EditReader, Store};
use crate::commands::progress::with_progress;
use crate::commands::restore::point::format_ranges;
use crate::restore::deleted::hdfs::RunningHdfs;
use crate::restore::deleted::planner::{
    Listings, Loss, Losses, Pattern, Plan, Planner, Selection, digest, has_unarchived_changes,
};

pub(super) struct Search<'a> {
    pub(super) store: &'a Store,
    /// The newest first.
    pub(super) timelines: Vec<EditReader<'a>>,
    pub(super) files: &'a Listings<'a, RunningHdfs>,
    pub(super) pattern: &'a Pattern,
    /// The arguments from which `pattern` was parsed.
    pub(super) paths: &'a [String],
    /// The transactions or the moment that the operator has selected.
    pub(super) given: Option<&'a Selection>,
    pub(super) is_exhaustive: bool,
    /// Whether the running HDFS may have transactions that the archive lacks.
    pub(super) may_lag: bool,
}

/// The result of a search.
pub(super) enum Outcome {
    Plan(Box<TimelinePlan>),
    /// The data of all listed losses is back in place.
    Undone,
    /// The operator has to select one of the listed losses.
    NeedsSelection,
    NoLoss,
}

/// The plan for the selected losses of one timeline.
pub(super) struct TimelinePlan {
    pub(super) timeline: u64,
    pub(super) selection: Selection,
    pub(super) plan: Plan,
}

/// An intermediate result. It must not wait for the end of the search, because the DataNodes may
/// be deleting the blocks of a loss, and only the operator can stop them.
pub(super) enum Finding<'a> {
    /// The losses from which the search selects.
    Losses { timeline: u64, losses: &'a Losses },
    /// The losses of an older timeline, which only `--all` lists.
    OlderLosses { timeline: u64, losses: &'a Losses },
    /// The plan for a timeline in which the selection has removed nothing.
    EmptyPlan(&'a Plan),
}

impl Search<'_> {
    /// Works on the newest timeline in which the paths have lost anything.
    pub(super) async fn run(&self, report: impl AsyncFn(Finding<'_>)) -> Result<Outcome> {
        for (position, edits) in self.timelines.iter().enumerate() {
            let selection = match self.given {
                Some(selection) => selection.clone(),
                None => match self.list(edits, &self.timelines[position + 1..], &report).await? {
                    Losses { default: Some(selection), .. } => selection,
                    Losses { rows, .. } if rows.is_empty() => continue,
                    Losses { rows, gaps, .. } => {
                        let is_undone = rows.iter().all(Loss::is_undone)
                            && gaps.is_empty()
                            && !self.is_stale().await;
                        return Ok(if is_undone {
                            Outcome::Undone
                        } else {
                            Outcome::NeedsSelection
                        });
                    }
                },
            };
            let label = digest(&format!("{} {}", self.paths.join(" "), option(&selection)));
            let planner = Planner { edits, files: self.files, pattern: self.pattern };
            let plan = with_progress(self.store, None, planner.plan(&selection, &label)).await?;
            if plan.inventory.removed().count() + plan.inventory.count_missing() > 0 {
                let timeline = edits.timeline();
                return Ok(Outcome::Plan(Box::new(TimelinePlan { timeline, selection, plan })));
            }
            report(Finding::EmptyPlan(&plan)).await;
        }
        Ok(Outcome::NoLoss)
    }

    /// Whether the paths may have changed after the end of the archive.
    pub(super) async fn is_stale(&self) -> bool {
        let Self { timelines, files, pattern, .. } = self;
        self.may_lag && has_unarchived_changes(&timelines[0], files, pattern).await.unwrap_or(true)
    }

    /// Returns the losses of a timeline. With `--all`, also lists those of the `older` timelines.
    async fn list(
        &self,
        edits: &EditReader<'_>,
        older: &[EditReader<'_>],
        report: &impl AsyncFn(Finding<'_>),
    ) -> Result<Losses> {
        let Self { files, pattern, is_exhaustive, .. } = *self;
        let planner = Planner { edits, files, pattern };
        let losses = with_progress(self.store, None, planner.losses(is_exhaustive)).await?;
        report(Finding::Losses { timeline: edits.timeline(), losses: &losses }).await;
        for edits in older.iter().filter(|_| is_exhaustive && !losses.rows.is_empty()) {
            let losses = &Planner { edits, files, pattern }.losses(true).await?;
            report(Finding::OlderLosses { timeline: edits.timeline(), losses }).await;
        }
        Ok(losses)
    }
}

/// Returns the option with which the operator makes a selection.
pub(super) fn option(selection: &Selection) -> String {
    match selection {
        Selection::Moment(txid) => format!("--to-txid {txid}"),
        Selection::Only(ranges) => format!("--only {}", format_ranges(ranges)),
    }
}
