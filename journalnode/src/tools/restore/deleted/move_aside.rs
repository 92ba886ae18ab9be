//! `journalnode restore --move-aside`: moves groups of newer files aside after a recovery.

use std::ops::RangeInclusive;

use anyhow::{Result, ensure};

use super::apply;
use super::newer_files::{NewerNotice, print_notice};
use crate::backup::restore::deleted::hdfs::RunningHdfs;
use crate::backup::restore::deleted::planner::{Action, Listings, Plan, group_newer, steps_aside};
use crate::tools::restore::console::Consent;

pub(super) struct MoveAside<'a> {
    pub(super) written_ms: &'a [RangeInclusive<u64>],
    pub(super) consent: Consent,
    pub(super) command: &'a str,
    pub(super) label: &'a str,
    pub(super) is_archived: bool,
}

impl MoveAside<'_> {
    /// Returns whether the selected files are aside, and the old files are in place.
    pub(super) async fn run(self, files: &Listings<'_, RunningHdfs>, plan: &Plan) -> Result<bool> {
        let Self { written_ms, consent, command, label, is_archived } = self;
        if !is_archived && plan.inventory.losses().next().is_some() {
            print_notice(NewerNotice::NotArchived);
            return Ok(false);
        } else if plan.placement.steps.iter().any(|step| step.action != Action::CreateHidden)
            || plan.inventory.removed().all(|(_, item)| item.source.is_none())
        {
            print_notice(NewerNotice::MovedAside { files: 0, label });
            print_notice(NewerNotice::NotInPlace { command });
            return Ok(false);
        }
        let groups = &group_newer(&plan.newer, |file| {
            written_ms.iter().any(|range| range.contains(&file.status.modification_time))
        });
        print_notice(NewerNotice::Planned { groups, is_decided: true });
        let newer = groups.iter().flat_map(|group| group.files.iter());
        let times_ms: Vec<_> = newer.map(|file| file.status.modification_time).collect();
        for range in unmatched(written_ms, &times_ms) {
            print_notice(NewerNotice::NoMatch { first_ms: *range.start(), last_ms: *range.end() });
        }
        let steps = steps_aside(files, groups, label).await?;
        if !steps.is_empty() {
            if !plan.placement.swaps.is_empty() {
                print_notice(NewerNotice::OldFilesHidden);
            }
            consent.confirm("Move these newer files aside?")?;
            let failures = apply::run(files, None, &steps, false).await?;
            ensure!(
                failures == 0,
                "not all files were moved aside; fix the problems above, and run this command again"
            );
        }
        let moved = steps.iter().filter(|step| step.action == Action::Move).count();
        print_notice(NewerNotice::MovedAside { files: moved, label });
        print_notice(NewerNotice::Finished { groups, command });
        if !plan.placement.swaps.is_empty() {
            print_notice(NewerNotice::NotInPlace { command });
        }
        Ok(plan.placement.swaps.is_empty())
    }
}

/// Returns the ranges that contain none of the times. Such a range is not an error, because a
/// successful command may be repeated.
fn unmatched(ranges: &[RangeInclusive<u64>], times_ms: &[u64]) -> Vec<RangeInclusive<u64>> {
    ranges.iter().filter(|range| !times_ms.iter().any(|ms| range.contains(ms))).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::unmatched;

    #[test]
    fn each_range_without_a_file_is_reported() {
        assert_eq!(unmatched(&[1..=2, 3..=3, 4..=6], &[3, 7]), [1..=2, 4..=6]);
        assert_eq!(unmatched(&[1..=2, 3..=3], &[]), [1..=2, 3..=3]);
    }
}
