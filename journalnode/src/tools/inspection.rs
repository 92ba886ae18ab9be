//! Code shared by the tools that use a node's inspection service.

use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt;

use anyhow::bail;
use clap::Args;
use hadoop_conf::{Configuration, GenericOptions};
use journalnode_client::quorums::quorums;

use crate::inspect::InspectClient;
use crate::settings::inspect_options;

/// Connects to the JournalNode that runs on this host with this configuration.
pub(super) async fn connect(conf: &Configuration) -> anyhow::Result<InspectClient> {
    Ok(InspectClient::connect(&inspect_options(conf)?).await?)
}

/// The node and the journal that a tool queries.
#[derive(Clone, Debug, Args)]
pub(super) struct NodeArguments {
    /// The journal ID; required if there are several journals.
    #[arg(long, value_name = "JOURNAL")]
    pub(super) journal: Option<String>,
    /// Hadoop's generic options: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(last = true, hide = true)]
    pub(super) generic: Vec<String>,
}

impl NodeArguments {
    /// Returns the journal to query: the value of `--journal`, otherwise the node's only journal,
    /// otherwise the only journal in the configuration.
    pub(super) async fn journal(
        &self,
        conf: &Configuration,
        client: &mut InspectClient,
    ) -> anyhow::Result<String> {
        if let Some(journal) = &self.journal {
            return Ok(journal.clone());
        }
        match client.journals().await?.as_slice() {
            [only] => return Ok(only.clone()),
            [] => {}
            several => bail!(
                "the JournalNode has several journals; select one with --journal: {}",
                several.join(", ")
            ),
        }
        match quorums(conf)?.as_slice() {
            [only] => Ok(only.uri.journal_id.clone()),
            _ => bail!(
                "the JournalNode has not loaded any formatted journal; specify a journal with --journal"
            ),
        }
    }
}

/// Reorders the arguments so that Hadoop's generic options follow the tool's own options. The user
/// may give generic options anywhere after the program name.
pub(super) fn sort_arguments(arguments: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut arguments = arguments.into_iter();
    let mut sorted: Vec<OsString> = arguments.by_ref().take(1).collect();
    let arguments: Vec<_> = arguments.collect();
    let (mut generic, mut own) = GenericOptions::split(&arguments);
    if own.first().is_some_and(|tool| *tool == "changes") {
        // Hadoop reads `--files` as its option for jobs, but this tool has an option of that name.
        let is_files =
            |word: &OsString| word == "--files" || word.as_bytes().starts_with(b"--files=");
        (generic, own) = (Vec::new(), Vec::new());
        for part in arguments.chunk_by(|_, next| !is_files(next)) {
            let (option, rest) = part.split_at(usize::from(is_files(&part[0])));
            let (found, others) = GenericOptions::split(rest);
            own.extend(option.iter().chain(others));
            generic.extend(found);
        }
    }
    sorted.extend(own.into_iter().cloned());
    if !generic.is_empty() && !sorted.iter().any(|argument| argument == "--") {
        sorted.push("--".into());
    }
    sorted.extend(generic.into_iter().cloned());
    sorted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generic_options_are_moved_to_the_end() {
        let sorted = |arguments: &[&str]| {
            let arguments = ["journalnode", "scrub"].iter().chain(arguments);
            let sorted = sort_arguments(arguments.map(OsString::from));
            sorted.iter().skip(2).map(|a| a.to_str().unwrap().to_owned()).collect::<Vec<_>>()
        };
        let mixed = ["--config", "d", "--json", "-D", "a=b", "--journal", "j", "-Dc=d", "-conf=f"];
        let expected = ["--json", "--journal", "j", "--", "--config", "d", "-D", "a=b", "-Dc=d"];
        assert_eq!(sorted(&mixed)[..9], expected);
        assert_eq!(sorted(&["--json"]), ["--json"]);
        assert_eq!(sorted(&["-D"]), ["--", "-D"]);
        assert!(sort_arguments([OsString::from("journalnode")]).len() == 1);
    }
}
