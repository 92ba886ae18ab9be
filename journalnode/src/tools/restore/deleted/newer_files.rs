//! Prints the newer files that `--deleted` finds next to the old files. No list is shortened,
//! because only the operator can tell a wrong reload from good later work.

use hadoop_common::internal::{counted, quote};
use itertools::Itertools;

use super::report::describe_files;
use crate::backup::restore::deleted::planner::{NewerGroup, REPLACED_PREFIX};
use crate::tools::restore::console::say;

/// With more groups, adjacent groups share a range, so that the command can still be pasted.
const MAX_PRINTED_RANGES: usize = 100;

/// What the operator has to know about the newer files. `command` is the command line of the
/// recovery, without `--apply`.
#[derive(Clone, Copy)]
pub(super) enum NewerNotice<'a> {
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
    /// A range of `--move-aside` selects no file.
    NoMatch {
        first_ms: u64,
        last_ms: u64,
    },
    /// Newer files are about to move, although some old files still wait in a hidden directory.
    OldFilesHidden,
    /// The archive lacks the edits that show where the old files are now.
    NotArchived,
}

pub(super) fn print_notice(notice: NewerNotice<'_>) {
    match notice {
        NewerNotice::Planned { groups, is_decided } => print_groups(groups, is_decided),
        NewerNotice::Finished { groups, command } => print_command(groups, command),
        NewerNotice::MovedAside { files: 0, .. } => say("No file was moved aside."),
        NewerNotice::MovedAside { files, label } => say(format_args!(
            "Moved {} aside. The only copy of each file is now in the subdirectory \
             {REPLACED_PREFIX}{label} of its directory.",
            counted(files, "newer file")
        )),
        NewerNotice::NotInPlace { command } => {
            say("Some old files are NOT IN PLACE YET. To continue the recovery, run:");
            say(format_args!("  {command} --apply"));
        }
        NewerNotice::NoMatch { first_ms, last_ms } => say(format_args!(
            "WARNING: --move-aside {first_ms}-{last_ms} matches no newer file. Unless an earlier \
             run has already moved those files, check the numbers of the group."
        )),
        NewerNotice::OldFilesHidden => say(
            "WARNING: some old files are not in place yet. Until you finish the recovery, queries \
             will find neither those files nor the files that move aside.",
        ),
        NewerNotice::NotArchived => {
            say(
                "No file was moved aside, because the archive may lack the edits of the recovery. \
             Update the archive, and run this command again as an HDFS superuser.",
            );
        }
    }
}

fn print_groups(groups: &[NewerGroup<'_>], is_decided: bool) {
    if !groups.is_empty() {
        say("The directories that get old files back have these newer files:");
    }
    for NewerGroup { files, written_ms, stays } in groups {
        let statuses = files.iter().map(|file| &file.status).collect_vec();
        let summary = describe_files(&statuses, "file").unwrap_or_default();
        say(format_args!("  {summary}, group {}-{}:", written_ms.start(), written_ms.end()));
        let fate = match (stays, is_decided) {
            (true, _) => "stays",
            (false, true) => "moves aside",
            (false, false) => "moves aside if you choose to replace",
        };
        files.iter().for_each(|file| say(format_args!("    {fate}: {}", quote(&file.path))));
    }
    if let Some(staying) = describe_staying(groups) {
        say(format_args!("WARNING: {staying} next to the old files, so queries may read both."));
    }
}

fn print_command(groups: &[NewerGroup<'_>], command: &str) {
    let Some(staying) = describe_staying(groups) else { return };
    // A wider range could include the files of a job that commits after this listing.
    let must_merge = groups.len() > MAX_PRINTED_RANGES;
    let runs = groups.chunk_by(|one, next| must_merge && one.stays == next.stays);
    let ranges = runs
        .filter(|run| run[0].stays)
        .map(|run| format!("{}-{}", run[0].written_ms.start(), run[run.len() - 1].written_ms.end()))
        .join(",");
    say(format_args!("WARNING: {staying} in place; see the list above."));
    say("If those files are good later work, or belong to Delta Lake or Iceberg, leave them.");
    say("If they are wrong, run this command after the recovery. It deletes nothing:");
    // Scripts run the commands that are indented by two spaces, but this command is optional.
    say(format_args!("    {command} --apply --move-aside {ranges}"));
    say("To move only some groups, pass their numbers instead, separated by commas.");
}

fn describe_staying(groups: &[NewerGroup<'_>]) -> Option<String> {
    match groups.iter().filter(|group| group.stays).map(|group| group.files.len()).sum::<usize>() {
        0 => None,
        1 => Some("1 newer file stays".to_owned()),
        count => Some(format!("{count} newer files stay")),
    }
}
