//! `journalnode tail`: follows the committed transactions of a quorum or of one node.

use std::io::{self, Write, stdout};
use std::ops::ControlFlow;

use anyhow::{Result, bail};
use clap::Args;
use hadoop_conf::Configuration;
use hadoop_process::tools::{ToolExit, report};
use hadoop_proto::inspect::v1::TailRequest;
use journalnode_backup::reader::{self, Event, Gap, Range};
use journalnode_changes::{Change, Formatter, journal_source};
use journalnode_client::command::{block_on, failed, load_conf};
use journalnode_log::editlog::checksum;
use journalnode_log::types::TxId;

use super::inspection::NodeArguments;

/// Follow the edits as they are committed.
///
/// Prints one JSON line per transaction, with the keys of `changes --json`. By default, the tool follows the edits committed by a
/// majority of the JournalNodes in dfs.namenode.shared.edits.dir; this also works with Hadoop's
/// JournalNodes. With --node, it follows the edits that a single `journalnode` daemon knows to be
/// committed. The tool exits on SIGINT, when its output pipe is closed, or after --count lines.
///
/// Exit status: 0 on success, 2 if there is no node to follow, if the connection is lost, or if HDFS
/// has been restored or rolled back.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  journalnode tail --config /etc/hadoop/conf
  journalnode tail --node 127.0.0.1:8486 --from-start --count 100")]
pub(super) struct TailArgs {
    /// Start with this transaction instead of the next one that is committed.
    #[arg(long, value_name = "TXID", value_parser = clap::value_parser!(i64).range(1..),
        conflicts_with = "from_start")]
    since: Option<i64>,
    /// Start with the oldest available transaction.
    #[arg(long)]
    from_start: bool,
    /// Exit after this many transactions.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    count: Option<u64>,
    #[command(flatten)]
    asked: NodeArguments,
}

/// Follows the edits and prints them to standard output.
pub(super) fn run(options: &TailArgs) -> ToolExit {
    let lines = Lines { left: options.count, ..Lines::default() };
    let followed =
        load_conf(&options.asked.generic, "tail").and_then(|conf| match options.asked.node {
            Some(_) => block_on(until_interrupted(options.follow_node(&conf, lines))),
            None => options.follow_quorum(conf, lines),
        });
    match followed {
        Err(error) if !is_closed_pipe(&error) => failed(error),
        _ => ToolExit::Clean,
    }
}

async fn until_interrupted(follow: impl Future<Output = Result<()>>) -> Result<()> {
    tokio::select! {
        biased;
        interrupted = tokio::signal::ctrl_c() => Ok(interrupted?),
        followed = follow => followed,
    }
}

impl TailArgs {
    /// Returns the first transaction; `None` stands for the next one that is committed.
    fn first(&self) -> Option<TxId> {
        self.since.map(TxId).or(self.from_start.then_some(TxId(1)))
    }

    fn follow_quorum(&self, conf: Configuration, mut lines: Lines) -> Result<()> {
        let range = Range { first: self.first(), follows: true, ..Range::default() };
        let journal = self.asked.journal.clone();
        let events = reader::in_background(async move |events| {
            let source = journal_source(&conf, journal.as_deref())?;
            until_interrupted(reader::read(&source, range, events)).await
        })?;
        for event in events {
            match event? {
                Event::Edits(edits) => {
                    lines.latest_ms = edits.earlier_ms;
                    let segment = edits.end.segment().map(|first| first.0);
                    if lines
                        .print(edits.batch.ops().map(|(txid, op)| (txid, op, segment)))?
                        .is_break()
                    {
                        break;
                    }
                }
                Event::Gap(Gap::Missing(first, last)) => report_purge(first, last.next()),
                Event::Gap(gap) => report("journalnode", gap),
                Event::Retrying(why) => report("journalnode", format_args!("{why}; retrying")),
                Event::Note(text) => report("journalnode", text),
                Event::Started(..) | Event::Idle => {}
            }
        }
        Ok(())
    }

    /// Follows a single node, which streams its committed transactions.
    async fn follow_node(&self, conf: &Configuration, mut lines: Lines) -> Result<()> {
        let mut client = self.asked.connect(conf).await?;
        let journal = self.asked.journal(conf, &mut client).await?;
        let mut wanted = self.first();
        let since_txid = wanted.map(|txid| txid.0);
        let request = TailRequest { journal, since_txid, or_oldest: true, with_bytes: true };
        let mut answers = client.tail(request).await?;
        loop {
            let answer =
                answers.message().await.map_err(|status| client.failed("tail", &status))?;
            let Some(answer) = answer else { bail!("the JournalNode closed the stream") };
            let first = answer.transactions.first().map(|transaction| TxId(transaction.txid));
            if let Some((wanted, first)) =
                wanted.take().zip(first).filter(|(one, other)| one < other)
            {
                report_purge(wanted, first);
            }
            let ops = answer.transactions.iter();
            if lines.print(ops.map(|it| (TxId(it.txid), &it.operation[..], it.segment)))?.is_break()
            {
                return Ok(());
            }
        }
    }
}

/// Whether the error means that the process reading the output has exited (as with `| head`). The
/// tool does not treat this as a failure.
fn is_closed_pipe(error: &anyhow::Error) -> bool {
    let io = error.downcast_ref::<io::Error>();
    io.is_some_and(|error| error.kind() == io::ErrorKind::BrokenPipe)
}

fn report_purge(wanted: TxId, found: TxId) {
    let last = found.previous();
    let text = format!("transactions {wanted} to {last} have been purged; continuing from {found}");
    report("journalnode", text);
}

/// The state of the output.
#[derive(Debug, Default)]
struct Lines {
    formatter: Formatter,
    latest_ms: Option<u64>,
    /// The number of lines that remain to be printed.
    left: Option<u64>,
}

impl Lines {
    /// Prints operations, each with its ID and its segment. Returns `Break` once the requested
    /// number of lines has been printed.
    fn print<'a>(
        &mut self,
        ops: impl Iterator<Item = (TxId, &'a [u8], Option<i64>)>,
    ) -> io::Result<ControlFlow<()>> {
        let mut out = Vec::new();
        for (txid, op, segment) in ops.take(self.left.map_or(usize::MAX, |left| left as usize)) {
            self.formatter.open_json(&mut out, &Change::new(txid, op, &mut self.latest_ms));
            write!(
                out,
                ",\"length\":{},\"checksum\":\"{:08x}\",\"segment\":",
                op.len(),
                checksum(op)
            )?;
            serde_json::to_writer(&mut out, &segment)?;
            out.extend_from_slice(b"}\n");
            self.left = self.left.map(|left| left - 1);
        }
        stdout().write_all(&out)?;
        Ok(if self.left == Some(0) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }
}
