//! Shows the newer files, and gets the operator's decision on them.

use std::collections::BTreeSet;
use std::str::FromStr;

use anyhow::{Context, Error, Result};
use clap::ValueEnum;
use hadoop_process::plural::counted;
use hadoop_process::tools::shell::quote;
use itertools::Itertools;
use journalnode_log::types::TxId;

use super::report::{describe_files, print_list};
use crate::archive::common_ancestor;
use crate::commands::restore::console::{ask, say};
use crate::restore::deleted::hdfs::or_root;
use crate::restore::deleted::planner::{GroupName, Newer, NewerFile, Obstacle, Placement};

/// Without `--all`, at most this many groups are shown, and a question names this many files.
const SHOWN_GROUPS: usize = 5;
const SHOWN_FILES: usize = 3;

/// With more groups, the printed command has a single range, so that it can still be pasted.
const MAX_PRINTED_RANGES: usize = 100;

/// The value of `--newer`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum NewerFiles {
    Replace,
    Keep,
}

/// One value of `--move-aside`.
#[derive(Clone, Debug)]
pub(crate) struct ListedGroup {
    group: GroupName,
    /// The [`Newer::list_id`] of the list on which the operator has decided.
    list_id: String,
}

impl FromStr for ListedGroup {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let parse = || {
            let (times, list_id) = text.split_once('@')?;
            let (first, last) = times.split_once('-').unwrap_or((times, times));
            let group = first.parse().ok()?..=last.parse().ok()?;
            (!group.is_empty()).then(|| Self { group, list_id: list_id.to_owned() })
        };
        parse().context("copy a whole name from the list of newer files that --deleted prints")
    }
}

/// The values of `--newer` and `--move-aside`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NewerOptions<'a> {
    pub(crate) newer: Option<NewerFiles>,
    pub(crate) move_aside: &'a [ListedGroup],
}

impl NewerOptions<'_> {
    /// Returns the decision; `None` if the options do not contain one.
    pub(crate) fn choice(self) -> Option<Choice> {
        let groups = self.move_aside.iter().map(|it| it.group.clone()).collect_vec();
        match self.newer {
            Some(NewerFiles::Keep) => Some(Choice::KeepAll),
            _ => (!groups.is_empty()).then_some(Choice::Replace(groups)),
        }
    }

    /// Returns the reason why `--move-aside` does not fit these files. With `compares_list`, the
    /// files must be those that the operator has seen.
    pub(crate) fn objection(self, newer: &Newer, compares_list: bool) -> Option<String> {
        if let Some(it) = self.move_aside.iter().find(|it| !newer.has_group(&it.group)) {
            return Some(format!("group {} has no newer file", name(&it.group, &it.list_id)));
        }
        let list_id = (compares_list && !newer.files.is_empty()).then(|| newer.list_id())?;
        let has_changed = self.move_aside.iter().any(|it| it.list_id != list_id);
        has_changed.then(|| "the newer files have changed since they were listed".to_owned())
    }

    /// Formats the decision as command-line text, preceded by a space.
    pub(crate) fn as_options(self) -> String {
        let names = self.move_aside.iter().map(|it| name(&it.group, &it.list_id));
        self.choice().map_or_else(String::new, |choice| choice.format(names))
    }
}

/// The operator's decision on the newer files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Choice {
    /// All newer files stay, including those that arrive during the recovery.
    KeepAll,
    /// These groups move aside, and the other files of the plan stay.
    Replace(Vec<GroupName>),
}

impl Choice {
    pub(crate) fn groups(&self) -> &[GroupName] {
        match self {
            Self::KeepAll => &[],
            Self::Replace(groups) => groups,
        }
    }

    /// Formats the choice as command-line text, preceded by a space.
    pub(super) fn as_options(&self, newer: &Newer) -> String {
        let list_id = newer.list_id();
        self.format(self.groups().iter().map(|group| name(group, &list_id)))
    }

    fn format(&self, mut names: impl Iterator<Item = String>) -> String {
        match self {
            Self::KeepAll => " --newer keep".to_owned(),
            // No option keeps only the listed files, so the tool has to ask again.
            Self::Replace(groups) if groups.is_empty() => String::new(),
            Self::Replace(_) => format!(" --newer replace --move-aside {}", names.join(",")),
        }
    }
}

/// Returns the line that sums up a choice.
pub(crate) fn describe_choice(newer: &Newer, replaced: &BTreeSet<&str>) -> String {
    let kept = newer.files.len() - replaced.len();
    format!("Newer files to move aside: {}. Newer files to keep: {kept}.", replaced.len())
}

/// Says that a recovered file may be a second version of the data that `txid` removed.
pub(crate) fn print_second_version(path: &str, txid: TxId) {
    say(format_args!(
        "Nothing was changed, because {} may have replaced the data that transaction {txid} removed.",
        quote(path)
    ));
}

fn name(group: &GroupName, list_id: &str) -> String {
    format!("{}-{}@{list_id}", group.start(), group.end())
}

fn describe_group(name: &str, files: &[NewerFile]) -> String {
    let summary = describe_files(&files.iter().map(|file| &*file.status).collect_vec(), "file");
    let place = match files {
        [only] => quote(&only.path),
        _ => format!("in {}", quote(or_root(common_ancestor(files.iter().map(|it| &*it.path))))),
    };
    let when = if files[0].is_after_loss { "after" } else { "before" };
    format!("group {name}, {when} the loss: {} {place}", summary.unwrap_or_default())
}

/// Prints why the old files cannot simply return. Of many groups, those around the loss are shown.
pub(crate) fn print(Placement { newer, obstacles, .. }: &Placement, is_exhaustive: bool) {
    let mut groups = newer.groups();
    let (total, list_id) = (groups.len(), newer.list_id());
    if total > 0 {
        let files = counted(newer.files.len(), "newer file");
        say(format_args!("Queries may read the old files together with {files}:"));
    }
    if !is_exhaustive {
        let after_loss = groups.iter().position(|(_, files)| files[0].is_after_loss);
        let end = (after_loss.unwrap_or(total) + SHOWN_GROUPS - 1).min(total);
        groups = groups.drain(end.saturating_sub(SHOWN_GROUPS)..).take(SHOWN_GROUPS).collect();
    }
    for (group, files) in &groups {
        say(format_args!("  {}", describe_group(&name(group, &list_id), files)));
        for file in files.iter().filter(|_| is_exhaustive) {
            say(format_args!(
                "    {}@{list_id} {}",
                file.status.modification_time,
                quote(&file.path)
            ));
        }
    }
    if total > groups.len() {
        say(format_args!(
            "  and {}, which --all shows",
            counted(total - groups.len(), "more group")
        ));
    }
    let reasons = obstacles.iter().filter_map(|obstacle| match obstacle {
        Obstacle::Job(path) => {
            Some(format!("A job is writing to {}, or has failed there.", quote(or_root(path))))
        }
        Obstacle::NameInUse(_) if total > 0 => None,
        Obstacle::NameInUse(path) => Some(format!("{} has been created again.", quote(path))),
        Obstacle::OtherParent(path) => {
            Some(format!("{} may have other permissions now.", quote(path)))
        }
    });
    let limit = if is_exhaustive { usize::MAX } else { 1 };
    print_list("Stop the jobs that may be replacing the lost files:", limit, reasons);
}

/// Prints the commands between which the operator chooses. `command` includes the action.
pub(crate) fn print_commands(
    Placement { newer, obstacles, .. }: &Placement,
    command: &str,
    is_exhaustive: bool,
) {
    let mut groups = newer.groups().into_iter().map(|(group, _)| group).collect_vec();
    if obstacles.iter().any(|obstacle| matches!(obstacle, Obstacle::Job(_))) {
        say("Nothing was changed. If a job is still running, let it end and repeat this command.");
        say("If the job has failed, or its output and all newer files are good, run:");
    } else {
        say("Nothing was changed. If all newer files are good, keep them:");
    }
    say(format_args!("  {command}{}", Choice::KeepAll.as_options(newer)));
    if groups.len() > SHOWN_GROUPS && !is_exhaustive {
        say("If any are wrong, or contain the old rows, list all groups:");
        say(format_args!("  {command} --newer replace --all"));
    } else if let Some((first, last)) = groups.first().zip(groups.last()) {
        if groups.len() > MAX_PRINTED_RANGES {
            let whole = *first.start()..=*last.end();
            groups = vec![whole];
        }
        say(
            "If they are wrong, or contain the old rows, move them aside. Leave out the good groups:",
        );
        say(format_args!("  {command}{}", Choice::Replace(groups).as_options(newer)));
    }
}

/// Asks about each group on the terminal, the newest first.
pub(crate) fn ask_choice(newer: &Newer) -> Result<Choice> {
    let mut groups = newer.groups();
    let (mut replaced, list_id) = (Vec::new(), newer.list_id());
    while let Some((group, files)) = groups.pop() {
        print_list(
            &describe_group(&name(&group, &list_id), files),
            SHOWN_FILES,
            files.iter().map(|it| quote(&it.path)),
        );
        let rest = match groups.len() {
            0 => String::new(),
            count => format!(" (add \"all\" to include {})", counted(count, "older group")),
        };
        let question =
            format!("Type keep if these files are good, or replace to move them aside{rest}:");
        let answer = loop {
            let answer = ask(&question)?;
            if ["keep", "replace"].contains(&answer.trim_end_matches(" all")) {
                break answer;
            }
        };
        let undecided = if answer.ends_with(" all") { 0 } else { groups.len() };
        let oldest = groups.drain(undecided..).next().map_or(*group.start(), |(it, _)| *it.start());
        replaced.extend(answer.starts_with("replace").then(|| oldest..=*group.end()));
    }
    Ok(Choice::Replace(replaced))
}
