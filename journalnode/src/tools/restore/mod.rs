//! `journalnode restore`: makes a NameNode's directory from an archive.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use clap::Args;
use hadoop_common::tools::terminal::line;
use hadoop_common::tools::time::{parse_utc, utc};
use hadoop_common::tools::{ToolExit, report};

use super::{block_on, failed};
use crate::archive::{Change, Disappearance, Restored, Restorer, Store, Target};
use crate::types::TxId;

/// Make a NameNode's directory of any moment from an archive.
///
/// Needs nothing but the archive that `journalnode archive` keeps. Read docs/restore.md first: it says
/// what to stop, and what to check before a DataNode may delete a block.
///
/// Exit status: 0 if it did what was asked, 1 if nothing was found, 2 if it failed.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  journalnode restore --from /mnt/backup/hdfs --list
  journalnode restore --from /mnt/backup/hdfs --deleted /user/anna
  journalnode restore --from /mnt/backup/hdfs --without 5082 --into /var/hadoop/dfs/name
  journalnode restore --from s3://bucket/hdfs --to-txid 5081 --into /var/hadoop/dfs/name
  journalnode restore --from s3://bucket/hdfs --to-time '2026-12-24 09:11' --into /var/hadoop/dfs/name")]
pub struct Options {
    /// The archive: what --to of `journalnode archive` is.
    #[arg(long, value_name = "PLACE")]
    from: String,
    /// Show what can be restored.
    #[arg(long, group = "task")]
    list: bool,
    /// Show what made this path disappear; with 'DIRECTORY/*', anything in that directory.
    #[arg(long, value_name = "PATH", group = "task")]
    deleted: Option<String>,
    /// The directory of dfs.namenode.name.dir to fill.
    #[arg(long, value_name = "DIRECTORY", group = "task")]
    into: Option<PathBuf>,
    /// Restore the last transaction at this time instead of the newest one. In UTC, or with an offset
    /// such as +02:00.
    #[arg(long, value_name = "TIME", requires = "into", conflicts_with = "to_txid")]
    to_time: Option<String>,
    /// Restore this transaction instead of the newest one.
    #[arg(long, value_name = "TXID", requires = "into", value_parser = clap::value_parser!(i64).range(1..))]
    to_txid: Option<i64>,
    /// Leave out this deletion, and keep all that was done later.
    #[arg(long, value_name = "TXID", requires = "into", value_parser = clap::value_parser!(i64).range(1..))]
    without: Option<i64>,
    /// The namespace; required if there are several.
    #[arg(long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// The history to use, as --list shows it. After a restore, transaction ids come a second time.
    #[arg(long, value_name = "NUMBER", conflicts_with = "list")]
    timeline: Option<u64>,
}

/// Does what was asked and prints to standard output.
pub fn run(options: &Options) -> ToolExit {
    block_on(options.run()).unwrap_or_else(failed)
}

impl Options {
    async fn run(&self) -> Result<ToolExit> {
        let store = Store::open(&self.from)?;
        if self.list {
            return self.list(&store).await;
        }
        let mut restorer = Restorer::open(&store, self.namespace.as_deref()).await?;
        if let Some(number) = self.timeline {
            restorer.choose_timeline(number)?;
        }
        if let Some(path) = &self.deleted {
            return show_changes(&restorer, path).await;
        }
        let into = self
            .into
            .as_ref()
            .context("say what to do: --list, --deleted PATH or --into DIRECTORY")?;
        let restored = restorer.restore(self.target()?, self.without.map(TxId), into).await?;
        restored.warnings.iter().for_each(|warning| report("journalnode", warning));
        print!("{}", next_steps(&restored));
        Ok(ToolExit::Clean)
    }

    async fn list(&self, store: &Store) -> Result<ToolExit> {
        let all = match &self.namespace {
            Some(name) => vec![Restorer::open(store, Some(name)).await?],
            None => Restorer::open_all(store).await?,
        };
        let ranges = all.iter().flat_map(|one| one.moments().map(|range| (&one.name, range)));
        let mut ranges: Vec<_> = ranges.collect();
        ranges.sort_by_key(|(_, (_, range))| range.image.written_ms);
        for (name, (timeline, range)) in &ranges {
            let (since, until) = (utc(range.image.written_ms), utc(range.until_ms));
            let text = format!(
                "namespace {name}, timeline {timeline}: transactions {} to {}, archived from {since} until {until}",
                range.image.txid, range.last
            );
            print!("{}", line(text));
        }
        Ok(if ranges.is_empty() { ToolExit::Found } else { ToolExit::Clean })
    }

    fn target(&self) -> Result<Target> {
        Ok(match (&self.to_time, self.to_txid) {
            (Some(time), _) => Target::Time(parse_utc(time).with_context(|| {
                format!("--to-time {time:?}: write it as '2026-12-24 09:11', in UTC")
            })?),
            (None, Some(txid)) => Target::Transaction(TxId(txid)),
            (None, None) => Target::Newest,
        })
    }
}

async fn show_changes(restorer: &Restorer, path: &str) -> Result<ToolExit> {
    // As `hdfs dfs` takes it.
    let plain =
        path.split_once("://").map_or(path, |(_, rest)| rest.trim_start_matches(|c| c != '/'));
    ensure!(plain.starts_with('/'), "--deleted {path}: give the whole path, such as /user/anna");
    let plain = plain.trim_end_matches('/');
    let changes = restorer.changes(plain).await?;
    for Disappearance { timeline, txid, at_ms, change } in &changes {
        let at = at_ms.map_or_else(|| "at an unknown time".to_owned(), utc);
        print!("{}", line(format_args!("timeline {timeline}, transaction {txid}, {at}: {change}")));
    }
    let is_content = plain.ends_with("/*");
    let Some(Disappearance { timeline, txid, change, .. }) = changes.last() else {
        println!("nothing in the archive made {path} disappear");
        if !is_content {
            println!("--deleted '{plain}/*' shows what was deleted in it");
        }
        return Ok(ToolExit::Found);
    };
    if is_content && changes.len() > 1 {
        println!(
            "--to-txid with one less than the first wrong one restores the moment before them"
        );
        return Ok(ToolExit::Clean);
    }
    println!(
        "--to-txid {} --timeline {timeline} restores the moment before the last one",
        txid.previous()
    );
    if matches!(change, Change::Deleted(_)) {
        println!("--without {txid} --timeline {timeline} keeps what was done later");
    }
    Ok(ToolExit::Clean)
}

fn next_steps(restored: &Restored) -> String {
    let Restored { directory, timeline, last, at_ms, namespace, .. } = restored;
    let at = at_ms.map_or_else(String::new, |at_ms| format!(" ({})", utc(at_ms)));
    format!(
        "{} holds the namespace as of transaction {last}{at} in timeline {timeline}, of Hadoop {}.\n\
         Next, while all NameNodes and controllers are off (docs/restore.md):\n\
         \x20 1. on each JournalNode, stop it, move the journal's directory aside, and start it\n\
         \x20 2. here: hdfs namenode -initializeSharedEdits\n\
         \x20 3. start this NameNode, in safe mode until its files were checked\n\
         \x20 4. on the others: move `current` aside, hdfs namenode -bootstrapStandby -force, start\n",
        directory.display(),
        namespace.software_version,
    )
}
