//! Puts recovered files into place, or prints the commands with which the operator does so.

use anyhow::{Context, Result, anyhow};
use hadoop_common::internal::{counted, quote};
use itertools::Itertools;

use super::fs_shell::escape_glob;
use super::report::{describe_files, print_list};
use crate::backup::archive::split_path;
use crate::backup::restore::deleted::hdfs::{RunningHdfs, describe, for_all, or_root};
use crate::backup::restore::deleted::newer_files::NewerFiles;
use crate::backup::restore::deleted::planner::{Exchange, Obstacle, Swap};
use crate::tools::restore::console::{Consent, say};

/// If the printed `hdfs dfs` commands would exceed either limit, the tool offers `--newer` instead.
const MAX_JVMS: usize = 12;
const MAX_COMMAND_BYTES: usize = 8 << 10;

pub(super) struct SwapCommands<'a> {
    /// The command `hdfs dfs` with the options that select the nameservice.
    pub(super) dfs: String,
    /// The command line of this recovery, without `--apply`.
    pub(super) recovery: &'a str,
    /// The maximum number of lines in a list.
    pub(super) limit: usize,
}

impl SwapCommands<'_> {
    pub(super) fn print(&self, swaps: &[Swap]) {
        let is_short = [NewerFiles::Replace, NewerFiles::Keep].iter().all(|choice| {
            let commands = self.shell_commands(&choice.exchanges(swaps));
            commands.len() <= MAX_JVMS && commands.concat().len() <= MAX_COMMAND_BYTES
        });
        for swaps in swaps.chunks(if is_short { 1 } else { swaps.len() }) {
            print_waiting(swaps, self.limit);
            let print_command = |choice: NewerFiles| {
                let exchanges = choice.exchanges(swaps);
                say(match is_short {
                    true => format!("  {}", self.shell_commands(&exchanges).join(" && ")),
                    false => format!("  {} --apply --newer {choice}", self.recovery),
                });
                self.print_effects(&exchanges);
            };
            let replacements = NewerFiles::Replace.exchanges(swaps);
            match summarize(&replacements) {
                _ if replacements.is_empty() => continue,
                Some(newer) => say(format_args!("To REPLACE {newer}, which deletes nothing, run:")),
                None => say("Unless a job is overwriting the table, run:"),
            }
            print_command(NewerFiles::Replace);
            if swaps.iter().any(|swap| swap.keep.is_some()) {
                say(
                    "Or, if a job has only appended the newer files, KEEP them, and run this instead:",
                );
                print_command(NewerFiles::Keep);
            } else if NewerFiles::Keep.exchanges(swaps).is_empty() {
                say(
                    "If you need the newer files too, move the old files to another path instead. The two",
                );
                say(
                    "sets have the same names, or differ in their table logs or in their protection.",
                );
            }
        }
    }

    /// Performs the exchanges, and returns whether all old files are in place.
    pub(super) async fn run(
        &self,
        hdfs: &RunningHdfs,
        swaps: &[Swap],
        choice: NewerFiles,
        consent: Consent,
    ) -> Result<bool> {
        let exchanges = choice.exchanges(swaps);
        if !exchanges.is_empty() {
            summarize(&exchanges)
                .iter()
                .for_each(|newer| say(format_args!("This will REPLACE {newer}.")));
            self.print_effects(&exchanges);
            consent.confirm("Move the old files into place?")?;
            for exchange in &exchanges {
                let result = perform(hdfs, exchange, consent.is_forced).await;
                let result = result.map_err(|error| anyhow!(describe(&error)));
                result.context("not all files are in place; run this command again to continue")?;
            }
            say(format_args!(
                "Moved the old files into place in {}.",
                counted(exchanges.len(), "table")
            ));
        }
        for swap in swaps.chunks(1).filter(|swap| choice.exchanges(swap).is_empty()) {
            say(format_args!(
                "--newer {choice} is not possible in {}.",
                quote(or_root(&swap[0].table))
            ));
            self.print(swap);
        }
        Ok(exchanges.len() == swaps.len() && exchanges.iter().all(|it| it.withheld.is_empty()))
    }

    fn print_effects(&self, exchanges: &[&Exchange]) {
        let displaced = exchanges.iter().flat_map(|it| it.displaced.keys());
        print_list(
            "The command moves these files aside:",
            usize::MAX,
            displaced.map(|it| quote(it)),
        );
        let withheld = exchanges.iter().flat_map(|it| &it.withheld);
        print_list(
            "These old files stay hidden, because their names are in use:",
            self.limit,
            withheld.map(|it| quote(it)),
        );
        let emptied = exchanges.iter().flat_map(|it| it.emptied.values().flatten());
        print_list(
            "These directories get their old owners and permissions, which then apply to the later \
             files too:",
            self.limit,
            emptied.map(|it| quote(it)),
        );
    }

    /// The commands use no glob, because a glob would match the files that arrive in the meantime.
    fn shell_commands(&self, exchanges: &[&Exchange]) -> Vec<String> {
        let mut commands = Vec::new();
        let mut add = |name: &str, paths: Vec<&String>| {
            let arguments = paths.iter().map(|path| quote(&escape_glob(or_root(path)))).join(" ");
            commands
                .extend((!paths.is_empty()).then(|| format!("{} {name} {arguments}", self.dfs)));
        };
        for exchange in exchanges {
            // The line must fail if it is repeated after an old entry has returned.
            if exchange.moves().count() > exchange.incoming.len() {
                add("-ls -d", exchange.incoming.values().flatten().take(1).collect());
            }
            add("-rmdir", exchange.unused.iter().collect());
            exchange.moves().for_each(|(to, paths)| add("-mv", paths.iter().chain([to]).collect()));
            add("-rm -r", exchange.finished.iter().collect());
        }
        commands
    }
}

fn print_waiting(swaps: &[Swap], limit: usize) {
    let mut hidden = swaps.iter().flat_map(|swap| &swap.hidden);
    let shown = hidden.by_ref().take(limit).map(|path| quote(path)).join(", ");
    let rest = match hidden.count() {
        0 => String::new(),
        count => format!(" and {count} more, which --all shows"),
    };
    say(format_args!("The old files are NOT IN PLACE YET; see {shown}{rest}."));
    for swap in swaps {
        if let Obstacle::OtherParent(path) = &swap.obstacle {
            say(format_args!(
                "Compare the owner, permissions and encryption zone of {} with the directory of \
                 that name in {}, before you move the files into place.",
                quote(path),
                quote(&swap.hidden[0])
            ));
        }
    }
}

async fn perform(hdfs: &RunningHdfs, exchange: &Exchange, is_forced: bool) -> Result<()> {
    let client = &hdfs.client;
    for_all(&exchange.unused, async |path| Ok(client.delete_file(path).await?)).await?;
    for (directory, paths) in exchange.moves() {
        let rename = async |path: &String| {
            // With `--force`, a file that could not be copied is absent.
            if !is_forced || client.exists(path).await? {
                client.rename(path, &format!("{directory}/{}", split_path(path).1)).await?;
            }
            Ok(())
        };
        for_all(paths, rename).await?;
    }
    for_all(&exchange.finished, async |path| Ok(client.delete_tree(path).await?)).await.map(drop)
}

/// Describes the files that are moved aside; `None` if there are none.
fn summarize(exchanges: &[&Exchange]) -> Option<String> {
    let files = exchanges.iter().flat_map(|it| it.displaced.values()).collect_vec();
    describe_files(&files, "newer file")
}
