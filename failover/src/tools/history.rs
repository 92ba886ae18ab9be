//! `zkfc-rs history`: shows the failovers that `zkfc-rs` controllers have recorded in ZooKeeper.

use clap::Args;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::table::{self, Cell, shown};
use hadoop_process::tools::terminal::{OutputStyle, Tone, line};
use hadoop_process::tools::time::utc;
use serde_json::json;

use super::Context;
use super::context::{with_ledger, write_output};
use crate::zookeeper::ledger::{FailoverRecord, Outcome};

/// Show the recorded failovers, newest first.
///
/// Each entry shows the time, the cause, the old and the new active NameNode, the duration of each
/// phase, and how the old active NameNode was fenced. TOTAL is the time without an active NameNode,
/// including earlier failed attempts. The value is marked "at least" if the controller did not
/// observe the start of the outage.
///
/// A controller also promotes the same NameNode again, after a restart of the controller, of
/// ZooKeeper or of the NameNode. These reactivations are not failovers, and are listed separately.
///
/// Exit status: 0 if the latest failover or reactivation succeeded or none is recorded, 1 if it
/// failed, 2 if ZooKeeper could not be read.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Example:
  zkfc-rs history --limit 5")]
pub struct HistoryArgs {
    /// Print one JSON object instead of a table.
    #[arg(long)]
    json: bool,
    /// Show at most this many failovers per nameservice.
    #[arg(long, value_name = "N", default_value_t = 20)]
    limit: usize,
}

type Histories<'a> = Vec<(&'a str, Vec<FailoverRecord>)>;

pub(super) async fn run(context: &Context, options: &HistoryArgs) -> anyhow::Result<ToolExit> {
    let mut histories = Vec::new();
    for settings in &context.nameservices {
        let history = with_ledger(settings, async |ledger| ledger.history().await).await?;
        histories.push((settings.name.as_str(), history));
    }
    let mut latest = histories.iter().filter_map(|(_, history)| history.first());
    let failed = latest.any(|record| !record.outcome.is_activated());
    let exit = if failed { ToolExit::Found } else { ToolExit::Clean };
    Ok(exit.after_output("zkfc-rs", write_output(&output(&histories, options))))
}

fn output(histories: &Histories<'_>, options: &HistoryArgs) -> String {
    let newest = |history, is_failover| newest(history, is_failover, options.limit);
    if options.json {
        let all = histories.iter().map(|(name, history)| {
            let (failovers, reactivations) = (newest(history, true), newest(history, false));
            json!({ "nameservice": name, "failovers": failovers, "reactivations": reactivations })
        });
        return format!("{}\n", json!({ "nameservices": all.collect::<Vec<_>>() }));
    }
    let style = OutputStyle::of_stdout();
    let tables = histories.iter().map(|(name, history)| match options.limit {
        0 if !history.is_empty() => {
            line(format_args!("{name}: --limit 0 hides all recorded failovers"))
        }
        _ => render(name, &newest(history, true), style) + &reactivations(&newest(history, false)),
    });
    tables.collect::<Vec<_>>().join("\n")
}

fn newest(history: &[FailoverRecord], is_failover: bool, limit: usize) -> Vec<&FailoverRecord> {
    history.iter().filter(|record| record.is_own() != is_failover).take(limit).collect()
}

const HEAD: [&str; 9] =
    ["WHEN", "FROM", "TO", "OUTCOME", "LOCK", "FENCE", "CRUMB", "ACTIVATE", "TOTAL"];

/// Returns the failovers of a nameservice as text.
fn render(nameservice: &str, history: &[&FailoverRecord], style: OutputStyle) -> String {
    if history.is_empty() {
        return line(format_args!("{nameservice}: no failovers have been recorded"));
    }
    let rows: Vec<_> = history.iter().copied().map(row).collect();
    let mut text = line(format_args!("{nameservice}, newest first"));
    text += &table::render(2, HEAD, &rows, style);
    for record in history {
        text += &line(format_args!("  {} by {}: {}", utc(record.at_ms), record.by, record.why));
        if let Outcome::Failed(why) = &record.outcome {
            text += &line(format_args!("    failed: {why}"));
        }
        if let Some(fencing) = &record.fencing {
            text += &line(format_args!("    fencing: {fencing}"));
        }
    }
    text
}

fn reactivations(records: &[&FailoverRecord]) -> String {
    let lines = records.iter().map(|record| {
        let (at, namenode, total) = (utc(record.at_ms), &record.to.namenode, total(record));
        let outcome = &record.outcome;
        line(format_args!("    {at} {namenode}, after {total}: {outcome}; {}", record.why))
    });
    let title = "  Reactivations (if the NameNode stayed active, the duration is not downtime):\n";
    records.first().map(|_| title.to_owned()).into_iter().chain(lines).collect()
}

fn row(record: &FailoverRecord) -> [Cell; 9] {
    let phases = &record.phases;
    [
        utc(record.at_ms).into(),
        shown(record.from.as_ref().map(|from| &from.namenode)).into(),
        record.to.namenode.as_str().into(),
        match record.outcome.is_activated() {
            true => Cell::state("active", Tone::Good),
            false => Cell::state("FAILED", Tone::Bad),
        },
        time(phases.lock_ms).into(),
        time(phases.fence_ms).into(),
        time(phases.breadcrumb_ms).into(),
        time(phases.transition_ms).into(),
        total(record).into(),
    ]
}

fn total(record: &FailoverRecord) -> String {
    let bound = if record.why.is_lower_bound { "at least " } else { "" };
    format!("{bound}{}", time(Some(record.phases.total_ms)))
}

fn time(ms: Option<u64>) -> String {
    shown(ms.map(|ms| match ms {
        0..10_000 => format!("{ms} ms"),
        _ => format!("{:.1} s", ms as f64 / 1e3),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::NameNodeId;
    use crate::zookeeper::ledger::Phases;

    #[test]
    fn each_failover_is_a_row_and_its_reasons_follow() {
        let done = FailoverRecord {
            at_ms: 1_764_044_400_000,
            from: Some(NameNodeId::new("nsd1907", "nn1")),
            to: NameNodeId::new("nsd1907", "nn2"),
            why: "the lock was free".into(),
            outcome: Outcome::Activated,
            by: "nn02".to_owned(),
            phases: Phases {
                lock_ms: Some(4),
                fence_ms: Some(410),
                breadcrumb_ms: Some(9),
                transition_ms: Some(230),
                total_ms: 655,
            },
            fencing: Some("sshfence: 1 process killed".to_owned()),
        };
        let failed = FailoverRecord {
            at_ms: 1_764_044_390_000,
            outcome: Outcome::Failed("not fenced".to_owned()),
            phases: Phases { fence_ms: Some(30_200), total_ms: 30_220, ..Phases::default() },
            fencing: None,
            ..done.clone()
        };
        let again = FailoverRecord {
            at_ms: 1_764_044_380_000,
            from: Some(done.to.clone()),
            phases: Phases { lock_ms: Some(3), total_ms: 40, ..Phases::default() },
            fencing: None,
            ..done.clone()
        };
        let expected = "\
nsd1907, newest first
  WHEN                  FROM  TO   OUTCOME  LOCK  FENCE   CRUMB  ACTIVATE  TOTAL
  2025-11-25 04:20:00Z  nn1   nn2  active   4 ms  410 ms  9 ms   230 ms    655 ms
  2025-11-25 04:19:50Z  nn1   nn2  FAILED   -     30.2 s  -      -         30.2 s
  2025-11-25 04:20:00Z by nn02: the lock was free
    fencing: sshfence: 1 process killed
  2025-11-25 04:19:50Z by nn02: the lock was free
    failed: not fenced
  Reactivations (if the NameNode stayed active, the duration is not downtime):
    2025-11-25 04:19:40Z nn2, after 40 ms: active; the lock was free
";
        let histories = vec![("a", vec![done.clone()])];
        let hidden = |json| output(&histories, &HistoryArgs { json, limit: 0 });
        assert_eq!(hidden(false), "a: --limit 0 hides all recorded failovers\n");
        assert!(hidden(true).contains(r#""failovers":[]"#));
        let mut unobserved = done.clone();
        unobserved.why.is_lower_bound = true;
        assert_eq!(total(&unobserved), "at least 655 ms");
        let style = OutputStyle::default();
        assert_eq!(
            render("nsd1907", &[&done, &failed], style) + &reactivations(&[&again]),
            expected
        );
        assert_eq!(render("a", &[], style), "a: no failovers have been recorded\n");
        let after_reloads = [again.clone(), again, done.clone()];
        assert_eq!(newest(&after_reloads, true, 1), [&done]);
    }
}
