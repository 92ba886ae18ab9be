//! Reports what happens to the newer files, and performs `--move-aside`.

use std::ops::RangeInclusive;

use anyhow::{Result, ensure};

use super::apply;
use super::hdfs::RunningHdfs;
use super::planner::{Action, Listings, NewerGroup, Plan, group_newer, steps_aside};
use crate::backup::restore::console::Consent;

/// What the operator has to know about the newer files. `command` is the command line of the
/// recovery, without `--apply`.
#[derive(Clone, Copy)]
pub(crate) enum NewerNotice<'a> {
    /// Unless `is_decided`, the groups show the effect of `--newer replace`.
    Planned {
        groups: &'a [NewerGroup<'a>],
        is_decided: bool,
    },
    /// The recovery has nothing more to print.
    Finished {
        groups: &'a [NewerGroup<'a>],
        command: &'a str,
    },
    MovedAside {
        files: usize,
        label: &'a str,
    },
    NotInPlace {
        command: &'a str,
    },
    /// Newer files are about to move, although some old files still wait in a hidden directory.
    OldFilesHidden,
    /// The archive lacks the edits that show where the old files are now.
    NotArchived,
}

pub(super) struct MoveAside<'a> {
    pub(super) written_ms: &'a [RangeInclusive<u64>],
    pub(super) consent: Consent,
    pub(super) command: &'a str,
    pub(super) label: &'a str,
    pub(super) is_archived: bool,
    pub(super) notify: fn(NewerNotice<'_>),
}

impl MoveAside<'_> {
    /// Returns whether the selected files are aside, and the old files are in place.
    pub(super) async fn run(self, files: &Listings<'_, RunningHdfs>, plan: &Plan) -> Result<bool> {
        let Self { written_ms, consent, command, label, is_archived, notify } = self;
        if !is_archived && plan.inventory.losses().next().is_some() {
            notify(NewerNotice::NotArchived);
            return Ok(false);
        } else if plan.placement.steps.iter().any(|step| step.action != Action::CreateHidden)
            || plan.inventory.removed().all(|(_, item)| item.source.is_none())
        {
            notify(NewerNotice::MovedAside { files: 0, label });
            notify(NewerNotice::NotInPlace { command });
            return Ok(false);
        }
        let groups = &group_newer(&plan.newer, |file| {
            written_ms.iter().any(|range| range.contains(&file.status.modification_time))
        });
        notify(NewerNotice::Planned { groups, is_decided: true });
        let steps = steps_aside(files, groups, label).await?;
        if !steps.is_empty() {
            if !plan.placement.swaps.is_empty() {
                notify(NewerNotice::OldFilesHidden);
            }
            consent.confirm("Move these newer files aside?")?;
            let failures = apply::run(files, None, &steps, false).await?;
            ensure!(
                failures == 0,
                "not all files were moved aside; fix the problems above, and run this command again"
            );
        }
        let moved = steps.iter().filter(|step| step.action == Action::Move).count();
        notify(NewerNotice::MovedAside { files: moved, label });
        notify(NewerNotice::Finished { groups, command });
        if !plan.placement.swaps.is_empty() {
            notify(NewerNotice::NotInPlace { command });
        }
        Ok(plan.placement.swaps.is_empty())
    }
}
