//! `journalnode status`: shows all JournalNodes of a cluster, including Java's.

mod print;
mod probe;
mod view;

use std::io;
use std::io::Write;
use std::time::Duration;

use clap::Args;
use futures_util::future::join_all;
use hadoop_common::tools::ToolExit;
use hadoop_common::tools::terminal::{OutputStyle, can_erase};
use probe::ExclusionCheck;
use tokio::time::sleep;
use view::exit;

use super::{block_on, load_conf};
use crate::restart::ClusterAccess;
use crate::settings::user_access;

pub use view::{Answer, IndexView, JmxFigures, NodeState, NodeView, Quorum, QuorumView, quorums};

const CLEAR_SCREEN: &str = "\x1b[H\x1b[2J";

/// Show all JournalNodes of the cluster, including Java's.
///
/// They are those of dfs.namenode.shared.edits.dir.
///
/// Exit status: 0 if all are in step, 1 if one is not or there is no quorum, 2 if no node is
/// configured.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  journalnode status --config /etc/hadoop/conf
  journalnode status --watch 5")]
pub struct Options {
    /// One JSON object instead of a table.
    #[arg(long)]
    json: bool,
    /// Repeat at this interval, in seconds, until interrupted.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..))]
    watch: Option<u64>,
    /// Hadoop's: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, hide = true)]
    generic: Vec<String>,
}

/// Queries the nodes and prints to standard output.
pub fn run(options: &Options) -> ToolExit {
    block_on(query(options)).unwrap_or_else(|error| ToolExit::failed("journalnode", error))
}

async fn query(options: &Options) -> anyhow::Result<ToolExit> {
    let options = options.clone().with_trailing()?;
    let conf = load_conf(&options.generic, "status")?;
    let access = user_access(&conf)?;
    let quorums = quorums(&conf)?;
    if quorums.is_empty() {
        anyhow::bail!(
            "dfs.namenode.shared.edits.dir is not set: no JournalNodes to query (--config DIR?)"
        );
    }
    let with_check = |quorum| (ExclusionCheck::new(&conf, &quorum, &access), quorum);
    let quorums: Vec<_> = quorums.into_iter().map(with_check).collect();
    Ok(ToolExit::of("journalnode", options.repeat(&quorums, &access).await))
}

impl Options {
    /// Extracts the tool's own options from those after the first generic one.
    fn with_trailing(mut self) -> anyhow::Result<Self> {
        let mut arguments = std::mem::take(&mut self.generic).into_iter();
        while let Some(argument) = arguments.next() {
            match argument.split_once('=').unwrap_or((&argument, "")) {
                ("--json", "") => self.json = true,
                ("--watch", "") => {
                    self.watch = Some(seconds(&arguments.next().unwrap_or_default())?);
                }
                ("--watch", value) => self.watch = Some(seconds(value)?),
                _ => self.generic.push(argument),
            }
        }
        Ok(self)
    }

    async fn repeat(
        &self,
        quorums: &[(Option<ExclusionCheck>, Quorum)],
        access: &ClusterAccess,
    ) -> io::Result<ToolExit> {
        loop {
            let surveys =
                quorums.iter().map(|(check, quorum)| probe::survey(quorum, access, check.as_ref()));
            let views = join_all(surveys).await;
            self.print(&views)?;
            let Some(seconds) = self.watch else { return Ok(exit(&views)) };
            sleep(Duration::from_secs(seconds)).await;
        }
    }

    fn print(&self, views: &[QuorumView]) -> io::Result<()> {
        let mut out = io::stdout().lock();
        if self.json {
            writeln!(out, "{}", print::to_json(views))?;
            return out.flush();
        }
        if self.watch.is_some() && can_erase(&out) {
            write!(out, "{CLEAR_SCREEN}")?;
        }
        let style = OutputStyle::of_stdout();
        let tables: Vec<_> = views.iter().map(|view| print::render(view, style)).collect();
        write!(out, "{}", tables.join("\n"))?;
        out.flush()
    }
}

fn seconds(text: &str) -> anyhow::Result<u64> {
    let seconds = text.parse().ok().filter(|seconds| *seconds > 0);
    seconds.ok_or_else(|| anyhow::anyhow!("--watch wants a number of seconds, not {text:?}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(generic: &[&str]) -> anyhow::Result<Options> {
        let generic = generic.iter().map(|argument| (*argument).to_owned()).collect();
        Options { json: false, watch: None, generic }.with_trailing()
    }

    #[test]
    fn our_options_may_come_before_and_behind_those_of_hadoop() {
        let taken = options(&["--config", "d", "--json", "-D", "a=b", "--watch", "3"]).unwrap();
        assert_eq!((taken.json, taken.watch), (true, Some(3)));
        assert_eq!(taken.generic, ["--config", "d", "-D", "a=b"]);
        assert_eq!(options(&["-Da=b", "--watch=7"]).unwrap().watch, Some(7));
        for bad in [&["-Da=b", "--watch"][..], &["--watch=0"], &["--watch", "soon"]] {
            assert!(options(bad).is_err(), "{bad:?}");
        }
    }
}
