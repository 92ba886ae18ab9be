//! `journalnode scrub`: makes a running JournalNode check its finalized segments immediately.

use std::io::{self, Write};

use clap::Args;
use hadoop_process::plural::counted;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::progress::Progress;
use hadoop_process::tools::size;
use hadoop_process::tools::terminal::{OutputStyle, Tone, printable};
use hadoop_proto::inspect::v1::scrub_finding::Verdict;
use hadoop_proto::inspect::v1::scrub_response::Event;
use hadoop_proto::inspect::v1::{ScrubFinding, ScrubRequest, ScrubSummary};
use journalnode_client::command::{block_on, failed, load_conf};
use serde_json::{Value, json};

use super::inspection::{NodeArguments, connect};
use crate::inspect::InspectClient;

/// Make a JournalNode check and repair its finalized segments.
///
/// The node must be a running `journalnode` daemon. Hadoop's JournalNode does not support
/// scrubbing.
///
/// Run this command on the JournalNode's host or in its container, as the JournalNode's user or as
/// root, and with the JournalNode's options. For another node, use ssh or kubectl exec.
///
/// Exit status: 0 if no damage was found, 1 if a segment was damaged (even if it was repaired), 2
/// if a segment could not be checked, or if the node has loaded no formatted journal.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  journalnode scrub
  journalnode scrub --journal nsd1907 --unpaced")]
pub struct ScrubArgs {
    /// Print JSON lines: one for each finding, and a summary.
    #[arg(long)]
    json: bool,
    /// Read at full disk speed, ignoring dfs.journalnode.scrub.bandwidthPerSec.
    #[arg(long)]
    unpaced: bool,
    #[command(flatten)]
    asked: NodeArguments,
}

/// Starts the scrub and prints its findings to standard output.
pub fn run(options: &ScrubArgs) -> ToolExit {
    block_on(options.scrub()).unwrap_or_else(failed)
}

impl ScrubArgs {
    async fn scrub(&self) -> anyhow::Result<ToolExit> {
        let conf = load_conf(&self.asked.generic, "scrub")?;
        let client = connect(&conf).await?;
        let progress = Progress::on_terminal();
        let summary = self.follow(client, &progress).await;
        progress.clear();
        let summary = summary?;
        let end =
            if self.json { summary_json(&summary).to_string() } else { summary_text(&summary) };
        Ok(exit(&summary).after_output("journalnode", print(&end)))
    }

    async fn follow(
        &self,
        mut client: InspectClient,
        progress: &Progress,
    ) -> anyhow::Result<ScrubSummary> {
        let request = ScrubRequest { journal: self.asked.journal.clone(), unpaced: self.unpaced };
        let mut events = client.scrub(request).await?;
        let interrupted = |status| client.failed(&status);
        while let Some(answer) = events.message().await.map_err(interrupted)? {
            match answer.event {
                Some(Event::Progress(so_far)) => {
                    let stage = format!("segments, {}", size(so_far.bytes));
                    progress.counted(
                        so_far.segments as usize,
                        so_far.segments_to_check as usize,
                        &stage,
                    );
                }
                Some(Event::Finding(finding)) => {
                    progress.clear();
                    self.report(&finding)?;
                }
                Some(Event::Summary(summary)) => return Ok(summary),
                // The node runs a newer version and sent an event type that this tool does not
                // recognize.
                None => {}
            }
        }
        anyhow::bail!("the JournalNode closed the stream before reporting the scrub result")
    }

    fn report(&self, finding: &ScrubFinding) -> io::Result<()> {
        let style = OutputStyle::of_stdout();
        print(&if self.json { finding_json(finding).to_string() } else { text(finding, style) })
    }
}

fn print(line: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    writeln!(out, "{line}")?;
    out.flush()
}

/// Returns the verdict's stable name, for use in scripts.
fn verdict_name(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Damaged => "damaged",
        Verdict::Healed => "healed",
        Verdict::Unknown | Verdict::Unspecified => "unknown",
    }
}

/// Returns a finding as text.
fn text(finding: &ScrubFinding, style: OutputStyle) -> String {
    let ScrubFinding { journal, first_txid, last_txid, what, .. } = finding;
    let tone = match finding.verdict() {
        Verdict::Damaged => Tone::Bad,
        Verdict::Healed | Verdict::Unknown | Verdict::Unspecified => Tone::Warning,
    };
    let verdict = style.paint(Some(tone), verdict_name(finding.verdict()));
    let rest = match (finding.verdict(), &finding.not_healed) {
        (Verdict::Healed, _) => {
            "; replaced with an intact copy (the damaged file is kept in the same directory)".into()
        }
        (_, Some(why)) => format!("; not replaced: {why}"),
        _ => String::new(),
    };
    let text = format!("journal {journal}, segment {first_txid}-{last_txid}: {what}{rest}");
    format!("{verdict}: {}", printable(&text))
}

/// Returns a finding as JSON.
fn finding_json(finding: &ScrubFinding) -> Value {
    json!({
        "journal": finding.journal,
        "first_txid": finding.first_txid,
        "last_txid": finding.last_txid,
        "verdict": verdict_name(finding.verdict()),
        "what": finding.what,
        "not_healed": finding.not_healed,
    })
}

/// Returns the summary as text.
fn summary_text(summary: &ScrubSummary) -> String {
    let ScrubSummary { segments, bytes, damaged, healed, unknown } = *summary;
    format!(
        "{}, {} read: {damaged} damaged, {healed} of them healed; {unknown} could not be read",
        counted(segments, "segment"),
        size(bytes)
    )
}

/// Returns the summary as JSON.
fn summary_json(summary: &ScrubSummary) -> Value {
    let ScrubSummary { segments, bytes, damaged, healed, unknown } = *summary;
    json!({
        "end": true,
        "segments": segments,
        "bytes": bytes,
        "damaged": damaged,
        "healed": healed,
        "unknown": unknown,
    })
}

/// Returns the exit status. Damage counts even if it was repaired: the disk may be failing.
fn exit(summary: &ScrubSummary) -> ToolExit {
    match (summary.damaged, summary.unknown) {
        (0, 0) => ToolExit::Clean,
        (0, _) => ToolExit::Failed,
        _ => ToolExit::Found,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(verdict: Verdict, not_healed: Option<&str>) -> ScrubFinding {
        ScrubFinding {
            journal: "j".into(),
            first_txid: 4,
            last_txid: 9,
            verdict: verdict.into(),
            what: "the checksum is wrong".into(),
            not_healed: not_healed.map(str::to_owned),
        }
    }

    #[test]
    fn a_finding_reports_whether_it_was_repaired() {
        let text = |verdict, why| text(&finding(verdict, why), OutputStyle::default());
        let healed = text(Verdict::Healed, None);
        assert!(healed.starts_with("healed: journal j, segment 4-9: the checksum is wrong; "));
        let damaged = text(Verdict::Damaged, Some("nobody has it"));
        assert!(damaged.ends_with("; not replaced: nobody has it"), "{damaged}");
        assert_eq!(finding_json(&finding(Verdict::Damaged, None))["verdict"], "damaged");
    }

    #[test]
    fn damage_is_a_finding_and_an_unreadable_segment_is_a_failure() {
        let exit = |damaged, healed, unknown| {
            exit(&ScrubSummary { segments: 3, bytes: 1, damaged, healed, unknown })
        };
        assert_eq!(exit(0, 0, 0), ToolExit::Clean);
        assert_eq!(exit(1, 1, 0), ToolExit::Found);
        assert_eq!(exit(1, 0, 1), ToolExit::Found);
        assert_eq!(exit(0, 0, 1), ToolExit::Failed);
    }
}
