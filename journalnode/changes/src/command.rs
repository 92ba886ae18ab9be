//! The arguments of `journalnode changes`.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use clap::Args;
use hadoop_conf::{Configuration, Environment};
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::time::{now_ms, utc};
use journalnode_backup::input::nameservice::select_nameservice;
use journalnode_backup::input::time::parse_bound;
use journalnode_backup::reader::{self, Events, Range, Source};
use journalnode_client::command::{failed, load_conf, parse_generic};
use journalnode_client::quorums::{chosen, quorums};
use journalnode_log::types::TxId;
use tokio::signal::unix::{SignalKind, signal};

use crate::cursor::Cursor;
use crate::operations::{self, Opcodes};
use crate::period::Period;
use crate::search::Search;
use crate::selection::Selection;
use crate::top::{Grouping, Top};

/// How long the output may take to accept the remaining lines after a signal.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// Search, count or follow the changes to HDFS.
///
/// Reads the edit log from a majority of the JournalNodes, from an archive or from local files, and
/// prints one line per operation. A time that ends with ~ is that of an earlier operation, because
/// many operations have no timestamp.
///
/// Exit status: 0 if the whole range was read, 1 if a part of the range is missing or damaged or if
/// HDFS was restored or rolled back meanwhile, 2 on failure.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  journalnode changes /data/sales --since '09:00 +0100' --until '10:30 +0100'
  journalnode changes /data/sales --op delete,rename,concat_delete
  journalnode changes /warehouse/sales --exclude '.hive-staging*'
  journalnode changes --since '1 hour ago' --top directory
  journalnode changes --follow --json --cursor-file changes.cursor
  journalnode changes /data/x --from s3://bucket/hdfs
  journalnode changes /data/x --files /var/hadoop/dfs/name/current")]
pub struct ChangesArgs {
    /// Show the changes at or below these paths, and the deletions and renames of their ancestors.
    /// Accepts the glob patterns of `hdfs dfs`.
    #[arg(value_name = "PATH")]
    paths: Vec<String>,
    /// Leave out the operations whose paths are all at or below this path or glob pattern. A pattern
    /// without a slash, such as '.hive-staging*', matches a name at any depth. Can be repeated.
    #[arg(long, value_name = "PATTERN")]
    exclude: Vec<String>,
    /// Begin at this time, such as '2026-12-24 09:11 +0800', '09:00 UTC' or '1 hour ago'. A date,
    /// 'today' or 'yesterday' means midnight.
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// End at this time. A time without a date means its first occurrence after --since.
    #[arg(long, value_name = "TIME", conflicts_with_all = ["follow", "cursor_file"])]
    until: Option<String>,
    /// Show one transaction (5082), a range (5082-5090), or all from one on (5082-).
    #[arg(long, value_name = "TXIDS", value_parser = parse_txids)]
    txid: Option<(TxId, Option<TxId>)>,
    /// Show only these operations, such as create, close, mkdir, delete, rename, set_permissions or
    /// set_owner.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = operations::parse)]
    op: Vec<Opcodes>,
    /// Show only the operations that record this client name, IP address or RPC client ID.
    #[arg(long, value_name = "CLIENT")]
    client: Option<String>,
    /// Count the operations instead of printing them.
    #[arg(long, value_name = "GROUP", conflicts_with_all = ["follow", "cursor_file"])]
    top: Option<Grouping>,
    /// Print one JSON object per line.
    #[arg(long)]
    json: bool,
    /// Wait for new changes until SIGINT or SIGTERM. Without a start, only new changes are shown.
    #[arg(long, conflicts_with_all = ["from", "files"])]
    follow: bool,
    /// Record the position in this file. If the file exists, continue from its position instead of
    /// --since or the start of --txid.
    #[arg(long, value_name = "FILE")]
    cursor_file: Option<PathBuf>,
    /// The nameservice or its journal ID; required if there are several.
    #[arg(long, value_name = "JOURNAL", conflicts_with = "files")]
    journal: Option<String>,
    /// Read an archive: the value that was passed to `journalnode archive --to`.
    #[arg(long, value_name = "PLACE", conflicts_with = "files")]
    from: Option<String>,
    /// The archived namespace, as shown by `journalnode restore --list`.
    #[arg(long, value_name = "NAMESPACE", requires = "from")]
    namespace: Option<String>,
    /// The archived timeline. The default is the newest.
    #[arg(long, value_name = "NUMBER", requires = "from")]
    timeline: Option<u64>,
    /// Read these edits files, or these directories of a NameNode or a journal. Put the HDFS paths
    /// before this option.
    #[arg(long, value_name = "FILE", num_args = 1..)]
    files: Vec<PathBuf>,
    /// Hadoop's generic options: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(last = true, hide = true)]
    generic: Vec<String>,
}

/// Runs the command, and prints to standard output.
pub fn run(options: &ChangesArgs) -> ToolExit {
    options.search().unwrap_or_else(failed)
}

/// Returns the JournalNodes of the named or only journal. Reading them uses only the tickets that
/// the user has obtained with `kinit`, and never a keytab.
fn journal_source(conf: &Configuration, journal: Option<&str>) -> Result<Source> {
    Source::journal(&chosen(quorums(conf)?, journal)?, conf)
}

fn parse_txids(text: &str) -> Result<(TxId, Option<TxId>), String> {
    let parse = |text: &str| match text.trim().parse() {
        Ok(txid @ 1..) => Ok(TxId(txid)),
        _ => Err("expected a transaction ID such as 5082, or a range such as 5082-5090".to_owned()),
    };
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let first = parse(first)?;
    match (!last.is_empty()).then(|| parse(last)).transpose()? {
        Some(last) if last < first => Err("the range ends before it begins".to_owned()),
        last => Ok((first, last)),
    }
}

impl ChangesArgs {
    fn search(&self) -> Result<ToolExit> {
        parse_generic(&self.generic, "changes")?;
        let cursor = self.cursor_file.as_deref().map(Cursor::open).transpose()?;
        let mut range = self.range()?;
        if let Some(position) = cursor.as_ref().and_then(|cursor| cursor.saved) {
            range = Range { after: Some(position), first: None, since_ms: None, ..range };
        }
        let selection = Selection::new(&self.paths, &self.exclude, &self.op, self.client.clone())?;
        let period = Period { since_ms: range.since_ms, until_ms: range.until_ms };
        let options = self.clone();
        let events = reader::in_background(async move |events| options.read(range, events).await)?;
        Search::new(selection, period, self.top.map(Top::new), cursor, self.json).run(events)
    }

    fn range(&self) -> Result<Range> {
        let now_ms = now_ms();
        let parse = |option, text: &Option<String>, after_ms| {
            text.as_ref().map(|text| parse_bound(option, text, now_ms, after_ms)).transpose()
        };
        let since_ms = parse("--since", &self.since, None)?.map(|since| since.at_ms);
        let until = parse("--until", &self.until, since_ms)?;
        let until_ms = until.map(|until| until.at_ms);
        if let Some(since_ms) = since_ms {
            let since = utc(since_ms);
            ensure!(since_ms <= now_ms, "--since is in the future ({since}); check its time zone");
            if let Some(until) = until_ms.filter(|until_ms| *until_ms < since_ms).map(utc) {
                bail!("--until ({until}) is before --since ({since}); swap the two times");
            }
            ensure!(
                !until.is_some_and(|until| until.is_day && until.at_ms == since_ms),
                "the range is empty, because a day means its midnight ({since}); to search that \
                 whole day, give the next day to --until"
            );
        }
        let first = self.txid.map(|(first, _)| first);
        let last = self.txid.and_then(|(_, last)| last);
        Ok(Range { after: None, first, last, since_ms, until_ms, follows: self.follow })
    }

    async fn read(&self, range: Range, events: Events) -> Result<()> {
        let read = async { reader::read(&self.source().await?, range, events).await };
        if !self.follow {
            return read.await;
        }
        let mut interrupt = signal(SignalKind::interrupt())?;
        let mut terminate = signal(SignalKind::terminate())?;
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
            result = read => return result,
        }
        // The main thread may be blocked in a write to a pipe that nobody reads.
        std::thread::Builder::new().spawn(|| {
            std::thread::sleep(STOP_TIMEOUT);
            std::process::exit(2);
        })?;
        Ok(())
    }

    async fn source(&self) -> Result<Source> {
        let conf = if self.files.is_empty() {
            load_conf(&self.generic, "changes")
        } else {
            // Local files need no site files, so a warning about those would mislead.
            let options = parse_generic(&self.generic, "changes")?;
            options.load(Environment::of_process()).map_err(Into::into)
        };
        let (journal, archive) = (self.journal.as_deref(), self.from.as_deref());
        let journal = select_nameservice(&self.paths, journal, conf.as_ref().ok(), archive).await?;
        match archive {
            Some(place) => {
                Source::archive(place, conf, journal, self.namespace.as_deref(), self.timeline)
                    .await
            }
            None if self.files.is_empty() => journal_source(&conf?, journal.as_deref()),
            None => Ok(Source::files(self.files.clone())),
        }
    }
}
