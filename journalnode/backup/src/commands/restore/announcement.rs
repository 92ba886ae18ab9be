//! Plans a restore, gets the operator's decision on the newer files, and prints the plan.

use anyhow::Result;
use hadoop_process::tools::shell::quote;

use super::console::{Consent, say};
use super::deleted::newer_files::{self, Choice, NewerOptions};
use super::point::RestorePoint;
use super::statement::{describe, record_plan};
use crate::archive::{RestorePlan, Restorer};
use crate::commands::progress::with_progress;
use crate::restore::deleted::planner::Mixture;

/// The options that determine the result of a restore.
pub(crate) struct RestoreOptions<'a> {
    pub(crate) point: &'a RestorePoint,
    pub(crate) newer: NewerOptions<'a>,
    pub(crate) is_exhaustive: bool,
    pub(crate) consent: Consent,
    /// The command line up to the restore point, including the action.
    pub(crate) command: String,
}

/// A plan that may be carried out, and the lines that describe it.
pub(super) struct Announced<'a> {
    pub(super) plan: RestorePlan<'a>,
    pub(super) statement: Vec<String>,
}

impl RestoreOptions<'_> {
    /// Formats the options as command-line text, each preceded by a space.
    pub(super) fn as_options(&self) -> String {
        self.point.as_options() + &self.newer.as_options()
    }

    /// Returns `None` if the operator has to choose between the printed commands first.
    pub(super) async fn announce<'a>(
        &self,
        restorer: &'a Restorer,
    ) -> Result<Option<Announced<'a>>> {
        let store = restorer.store()?;
        let mut plan = with_progress(store, None, restorer.plan(&self.point.request()?)).await?;
        let losses = with_progress(store, None, restorer.losses(&plan)).await?;
        let mixture = with_progress(store, None, Mixture::find(&plan)).await?;
        let choice = self.decide(&mixture)?;
        let replaced = mixture.placement.newer.select(choice.as_ref().map_or(&[], Choice::groups));
        plan.renames = mixture.renames(&replaced)?;
        let mut statement = describe(restorer, &plan, &losses);
        statement.extend(mixture.unchecked.iter().map(|why| {
            format!("Not checked: whether newer files have replaced the recovered files ({why}).")
        }));
        if let Some((path, txid)) = mixture.second_version.as_ref().filter(|_| choice.is_some()) {
            statement.push(format!(
                "WARNING: {} may have replaced the data that transaction {txid} removed. Because of \
                 --force, both come back.",
                quote(path)
            ));
        }
        if choice.is_some() && !mixture.placement.newer.files.is_empty() {
            statement.push(newer_files::describe_choice(&mixture.placement.newer, &replaced));
        }
        statement.extend(plan.renames.first().map(|(_, hidden)| {
            format!("The replaced files will have hidden names, such as {}.", quote(hidden))
        }));
        statement.iter().for_each(say);
        record_plan(restorer, &plan, &losses);
        if choice.is_none() {
            self.print_choices(&mixture);
        }
        Ok(choice.map(|_| Announced { plan, statement }))
    }

    fn decide(&self, mixture: &Mixture) -> Result<Option<Choice>> {
        let placement = &mixture.placement;
        if self.joins_versions(mixture) || self.newer.objection(&placement.newer, true).is_some() {
            return Ok(None);
        }
        Ok(match self.newer.choice() {
            None if !mixture.needs_choice() => Some(Choice::KeepAll),
            None if self.consent.is_interactive() && !placement.newer.files.is_empty() => {
                newer_files::print(placement, self.is_exhaustive);
                Some(newer_files::ask_choice(&placement.newer)?)
            }
            given => given,
        })
    }

    fn joins_versions(&self, mixture: &Mixture) -> bool {
        mixture.second_version.is_some() && !self.consent.is_forced
    }

    fn print_choices(&self, mixture: &Mixture) {
        let (placement, point) = (&mixture.placement, self.point.as_options());
        let command = format!("{}{point}", self.command);
        if let Some((path, txid)) = &mixture.second_version
            && self.joins_versions(mixture)
        {
            newer_files::print_second_version(path, *txid);
            say(
                "If so, pass only one of the two deletions to --without. If their files belong together, run:",
            );
            return say(format_args!("  {command} --force{}", self.newer.as_options()));
        }
        if let Some(why) = self.newer.objection(&placement.newer, true) {
            say(format_args!("The groups of --move-aside are not accepted, because {why}."));
        }
        let force = if self.consent.is_forced { " --force" } else { "" };
        newer_files::print(placement, self.is_exhaustive);
        newer_files::print_commands(placement, &(command + force), self.is_exhaustive);
    }
}
