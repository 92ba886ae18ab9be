//! `journalnode tail`: follows the committed transactions of a quorum or of one node.

use std::io::{self, Write, stdout};
use std::ops::ControlFlow;
use std::time::Duration;

use clap::Args;
use hadoop_conf::Configuration;
use hadoop_ipc::class_name::AUTHORIZATION;
use hadoop_ipc::client::{Identity, Target};
use hadoop_process::tools::{ToolExit, report};
use hadoop_proto::inspect::v1::{TailRequest, Transaction};
use journalnode_client::command::{block_on, failed, load_conf};
use journalnode_client::quorum::{
    CommittedEdits, QuorumError, QuorumOptions, QuorumReader, ReadError,
};
use journalnode_client::quorums::{chosen, quorums};
use journalnode_log::editlog::{Op, opcode_name};
use journalnode_log::types::{JournalId, TxId};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::inspection::NodeArguments;
use crate::inspect::TransactionDescriber;
use crate::settings::{PRINCIPAL, user_credentials};

/// Follow the edits as they are committed.
///
/// Prints one JSON line per transaction. By default, the tool follows the edits committed by a
/// majority of the JournalNodes in dfs.namenode.shared.edits.dir; this also works with Hadoop's
/// JournalNodes. With --node, it follows the edits that a single `journalnode` daemon knows to be
/// committed. The tool exits on SIGINT, when its output pipe is closed, or after --count lines.
///
/// Exit status: 0 on success, 2 if there is no node to follow or the connection is lost.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  journalnode tail --config /etc/hadoop/conf
  journalnode tail --node 127.0.0.1:8486 --from-start --count 100")]
pub struct TailArgs {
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
pub fn run(options: &TailArgs) -> ToolExit {
    match block_on(options.until_interrupted()) {
        Ok(()) => ToolExit::Clean,
        Err(error) if is_closed_pipe(&error) => ToolExit::Clean,
        Err(error) => failed(error),
    }
}

impl TailArgs {
    async fn until_interrupted(&self) -> anyhow::Result<()> {
        tokio::select! {
            interrupted = tokio::signal::ctrl_c() => Ok(interrupted?),
            followed = self.follow() => followed,
        }
    }

    async fn follow(&self) -> anyhow::Result<()> {
        let conf = load_conf(&self.asked.generic, "tail")?;
        // `None` stands for the next transaction that is committed.
        let since = self.since.map(TxId).or(self.from_start.then_some(TxId(1)));
        let lines = Lines::new(stdout().lock(), self.count);
        if self.asked.node.is_some() {
            return follow(&self.asked, &conf, since, lines).await;
        }
        let quorum = QuorumTail::open(&conf, self.asked.journal.as_deref())?;
        quorum.follow(since, lines).await
    }
}

/// Whether the error means that the process reading the output has exited (as with `| head`). The
/// tool does not treat this as a failure.
fn is_closed_pipe(error: &anyhow::Error) -> bool {
    let io = error.downcast_ref::<io::Error>();
    io.is_some_and(|error| error.kind() == io::ErrorKind::BrokenPipe)
}

/// Reports a gap before the next transaction, if there is one.
fn report_gap(wanted: TxId, found: TxId) {
    if let Some(notice) = skipped(wanted, found) {
        report("journalnode", notice);
    }
}

/// Returns the message for a gap before the next transaction, if any.
fn skipped(wanted: TxId, found: TxId) -> Option<String> {
    (found > wanted).then(|| {
        format!(
            "transactions {wanted} to {} have been purged; continuing from {found}",
            found.previous()
        )
    })
}

/// Formats a transaction as a line of JSON.
fn json(transaction: &Transaction) -> Value {
    let Transaction { txid, opcode, length_bytes, checksum, segment, .. } = transaction;
    let name = u8::try_from(*opcode).ok().and_then(opcode_name);
    json!({
        "txid": txid,
        "opcode": opcode,
        "operation": name.map_or_else(|| format!("opcode {opcode}"), str::to_owned),
        "length": length_bytes,
        "checksum": format!("{checksum:08x}"),
        "segment": segment,
    })
}

/// The output stream, and the number of lines that remain to be printed.
#[derive(Debug)]
struct Lines<W> {
    out: W,
    left: Option<u64>,
}

impl<W: Write> Lines<W> {
    fn new(out: W, count: Option<u64>) -> Self {
        Self { out, left: count }
    }

    /// Prints the transactions. Returns `Break` once the requested number of lines has been
    /// printed.
    fn print(&mut self, transactions: &[Transaction]) -> io::Result<ControlFlow<()>> {
        for transaction in transactions {
            if self.left == Some(0) {
                break;
            }
            writeln!(self.out, "{}", json(transaction))?;
            self.left = self.left.map(|left| left - 1);
        }
        self.out.flush()?;
        Ok(if self.left == Some(0) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }
}

/// Follows a single node, which streams its committed transactions.
async fn follow(
    asked: &NodeArguments,
    conf: &Configuration,
    since: Option<TxId>,
    mut lines: Lines<impl Write>,
) -> anyhow::Result<()> {
    let mut client = asked.connect(conf).await?;
    let journal = asked.journal(conf, &mut client).await?;
    let request = TailRequest {
        journal,
        since_txid: since.map(|txid| txid.0),
        or_oldest: true,
        with_bytes: false,
    };
    let mut answers = client.tail(request).await?;
    let mut wanted = since;
    loop {
        let answer = answers.message().await.map_err(|status| client.failed("tail", &status))?;
        let Some(answer) = answer else { anyhow::bail!("the JournalNode closed the stream") };
        let first = answer.transactions.first().map(|transaction| TxId(transaction.txid));
        if let Some((wanted, first)) = wanted.take().zip(first) {
            report_gap(wanted, first);
        }
        if lines.print(&answer.transactions)?.is_break() {
            return Ok(());
        }
    }
}

/// The minimum interval between polls of the quorum.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The pause after a read that found no new edits, as a multiple of the read's duration. A segment
/// file is always read from its beginning, so the pause limits file reads to a tenth of the elapsed
/// time.
const PAUSE_FACTOR: u32 = 9;

/// Follows the transactions that are stored on a majority of a journal's nodes.
struct QuorumTail {
    reader: QuorumReader,
    describer: TransactionDescriber,
    /// The last error that was printed, so that it is not printed again.
    notice: String,
}

impl QuorumTail {
    /// Finds the nodes to query.
    fn open(conf: &Configuration, journal: Option<&str>) -> anyhow::Result<Self> {
        let quorum = chosen(quorums(conf)?, journal)?;
        let options = QuorumOptions {
            identity: Identity::of_user(conf, PRINCIPAL)?,
            name_service_id: quorum.nameservice.clone(),
            // Connections need no retries, because the next poll tries again.
            connect_retries: 0,
            credentials: user_credentials(conf)?,
            ..QuorumOptions::from_configuration(conf)?
        };
        let journal = JournalId::new(&quorum.uri.journal_id)?;
        let nodes = quorum.uri.journal_nodes.iter();
        let nodes: Vec<_> = nodes.map(|node| Target::new(&node.host, node.port)).collect();
        // Only JournalNodes may make the call that returns the namespace, and only NameNodes may
        // make the call that returns edits. The tool therefore reads without knowing the namespace.
        let reader = QuorumReader::of_any_namespace(&journal, &nodes, options);
        Ok(Self { reader, describer: TransactionDescriber::default(), notice: String::new() })
    }

    /// Follows the journal until the requested number of lines has been printed. If the quorum is
    /// lost, waits until it is available again.
    async fn follow(
        mut self,
        since: Option<TxId>,
        mut lines: Lines<impl Write>,
    ) -> anyhow::Result<()> {
        let mut next = match since {
            Some(since) => since,
            None => self.end().await.map_err(explain)?.next(),
        };
        let mut is_first = true;
        loop {
            let asked = Instant::now();
            match self.reader.committed_edits(next).await {
                Ok(edits) => {
                    self.notice.clear();
                    next = edits.last().map_or(next, TxId::next);
                    if lines.print(&self.describe(&edits))?.is_break() {
                        return Ok(());
                    }
                    if edits.is_empty() {
                        sleep(POLL_INTERVAL.max(asked.elapsed() * PAUSE_FACTOR)).await;
                    }
                }
                Err(ReadError::Gone { since, oldest }) => {
                    report_gap(since, oldest);
                    next = oldest;
                }
                Err(error) if is_first => return Err(explain(error)),
                Err(error) => self.wait(&error).await,
            }
            is_first = false;
        }
    }

    /// Returns the last transaction known to be committed.
    async fn end(&self) -> Result<TxId, ReadError> {
        // Only the committed transaction ID is needed. The highest possible `since` leaves out the
        // finalized segments, of which there may be many.
        let manifests = self.reader.manifest(TxId(i64::MAX), true).await?;
        let committed = manifests.iter().filter_map(|manifest| manifest.committed).max();
        Ok(committed.unwrap_or(TxId(0)).max(TxId(0)))
    }

    fn describe(&mut self, edits: &CommittedEdits) -> Vec<Transaction> {
        let ops = edits.ops().map(|(txid, bytes)| Op { txid, bytes: bytes.clone() });
        ops.map(|op| self.describer.describe(&op, false)).collect()
    }

    async fn wait(&mut self, error: &ReadError) {
        let text = error.to_string();
        if text != self.notice {
            report("journalnode", format_args!("{text}; retrying"));
            self.notice = text;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Adds an explanation to an authorization error. If service authorization is enabled, a
/// JournalNode accepts only the NameNode's principal.
fn explain(error: ReadError) -> anyhow::Error {
    match &error {
        ReadError::Quorum(QuorumError::NoQuorum(lost)) if lost.is_refused_with(AUTHORIZATION) => {}
        _ => return error.into(),
    }
    anyhow::Error::from(error).context(
        "the JournalNodes send edits only to the NameNode's principal. Run this command on a \
         NameNode host after logging in with kinit -kt, using the keytab in \
         dfs.namenode.keytab.file and the principal in dfs.namenode.kerberos.principal. \
         Alternatively, follow a single node with --node HOST:PORT",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn purged_transactions_are_reported() {
        let notice = skipped(TxId(1), TxId(21)).unwrap();
        assert_eq!(notice, "transactions 1 to 20 have been purged; continuing from 21");
        assert_eq!(skipped(TxId(21), TxId(21)), None);
    }

    #[test]
    fn an_operation_is_named_as_hadoop_names_it() {
        let transaction = Transaction {
            txid: 7,
            opcode: 24,
            length_bytes: 17,
            checksum: 0xab,
            segment: Some(7),
            operation: Default::default(),
        };
        let expected = json!({
            "txid": 7, "opcode": 24, "operation": "OP_START_LOG_SEGMENT", "length": 17,
            "checksum": "000000ab", "segment": 7,
        });
        assert_eq!(json(&transaction), expected);
        let newer = Transaction { opcode: 300, segment: None, ..transaction };
        assert_eq!(json(&newer)["operation"], "opcode 300");
        assert_eq!(json(&newer)["segment"], Value::Null);
    }

    #[test]
    fn output_stops_at_the_requested_count() {
        let transactions = [Transaction::default(), Transaction::default()];
        let mut out = Vec::new();
        let mut lines = Lines::new(&mut out, Some(3));
        assert!(lines.print(&transactions).unwrap().is_continue());
        assert!(lines.print(&transactions).unwrap().is_break());
        assert_eq!(out.iter().filter(|byte| **byte == b'\n').count(), 3);
        let mut endless = Lines::new(Vec::new(), None);
        assert!(endless.print(&transactions).unwrap().is_continue());
    }
}
