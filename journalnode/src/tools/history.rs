//! `journalnode history`: shows the events of a journal on one node, with the time and the caller
//! of each event.

use std::io::{self, Write};

use clap::Args;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::table::{self, Cell, shown};
use hadoop_process::tools::terminal::{OutputStyle, Tone};
use hadoop_process::tools::time::utc_with_ms;
use hadoop_proto::inspect::v1::{HistoryEvent, HistoryRequest};
use journalnode_client::command::{block_on, failed, load_conf};
use serde_json::{Value, json};

use super::inspection::{NodeArguments, connect};

/// Show the history of a journal: epochs, segments, recoveries.
///
/// Queries a single `journalnode` daemon. Hadoop's JournalNode does not keep a history.
///
/// Run this command on the JournalNode's host or in its container, as the JournalNode's user or as
/// root, and with the JournalNode's options. For another node, use ssh or kubectl exec.
///
/// Exit status: 0 on success, 2 on failure.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  journalnode history --limit 10
  journalnode history --journal nsd1907")]
pub struct HistoryArgs {
    /// Print one JSON line per event instead of a table.
    #[arg(long)]
    json: bool,
    /// Show only the newest N events.
    #[arg(long, value_name = "N", default_value_t = 50,
        value_parser = clap::value_parser!(u32).range(1..=1000))]
    limit: u32,
    #[command(flatten)]
    asked: NodeArguments,
}

/// Queries the node and prints to standard output.
pub fn run(options: &HistoryArgs) -> ToolExit {
    match block_on(options.events()) {
        Ok(events) => ToolExit::Clean.after_output("journalnode", options.print(&events)),
        Err(error) => failed(error),
    }
}

impl HistoryArgs {
    async fn events(&self) -> anyhow::Result<Vec<HistoryEvent>> {
        let conf = load_conf(&self.asked.generic, "history")?;
        let mut client = connect(&conf).await?;
        let journal = self.asked.journal(&conf, &mut client).await?;
        let request = HistoryRequest { journal, limit: self.limit };
        Ok(client.history(request).await?.events)
    }

    fn print(&self, events: &[HistoryEvent]) -> io::Result<()> {
        let mut out = io::stdout().lock();
        if self.json {
            events.iter().try_for_each(|event| writeln!(out, "{}", json(event)))?;
        } else {
            write!(out, "{}", render(events, OutputStyle::of_stdout()))?;
        }
        out.flush()
    }
}

const HEAD: [&str; 6] = ["TIME", "WHAT", "EPOCH", "TXIDS", "PEER", "NOTE"];

/// Formats events as a table, oldest first.
fn render(events: &[HistoryEvent], style: OutputStyle) -> String {
    table::render(0, HEAD, &events.iter().map(row).collect::<Vec<_>>(), style)
}

fn row(event: &HistoryEvent) -> [Cell; 6] {
    let tone = match event.what.as_str() {
        "segment-damaged" => Some(Tone::Bad),
        "segment-replaced" | "out-of-step" => Some(Tone::Warning),
        _ => None,
    };
    let what = match event.what.as_str() {
        "out-of-step" => "excluded",
        "in-step" => "in sync",
        other => other,
    };
    [
        utc_with_ms(event.at_ms).into(),
        Cell::state(what, tone),
        shown(event.epoch).into(),
        txids(event).into(),
        shown(event.peer.as_ref()).into(),
        event.note.clone().unwrap_or_default().into(),
    ]
}

fn txids(event: &HistoryEvent) -> String {
    match (event.first_txid, event.last_txid) {
        (Some(first), Some(last)) => format!("{first}-{last}"),
        (Some(first), None) => format!("{first}-"),
        (None, _) => "-".to_owned(),
    }
}

/// Returns an event as JSON. Unknown values are null.
fn json(event: &HistoryEvent) -> Value {
    json!({
        "seq": event.seq,
        "time": utc_with_ms(event.at_ms),
        "at_ms": event.at_ms,
        "what": event.what,
        "epoch": event.epoch,
        "first_txid": event.first_txid,
        "last_txid": event.last_txid,
        "peer": event.peer,
        "note": event.note,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_line_up() {
        let promised = HistoryEvent {
            seq: 1,
            at_ms: 1_795_397_546_541,
            what: "promised".into(),
            epoch: Some(3),
            peer: Some("10.0.0.1:41234".into()),
            ..HistoryEvent::default()
        };
        let damaged = HistoryEvent {
            what: "segment-damaged".into(),
            epoch: None,
            first_txid: Some(4),
            last_txid: Some(9),
            peer: None,
            note: Some("bad checksum".into()),
            ..promised.clone()
        };
        let expected = "\
TIME                      WHAT             EPOCH  TXIDS  PEER            NOTE
2026-11-23 01:32:26.541Z  promised         3      -      10.0.0.1:41234
2026-11-23 01:32:26.541Z  segment-damaged  -      4-9    -               bad checksum
";
        assert_eq!(render(&[promised.clone(), damaged], OutputStyle::default()), expected);
        assert_eq!(json(&promised)["first_txid"], Value::Null);
    }
}
