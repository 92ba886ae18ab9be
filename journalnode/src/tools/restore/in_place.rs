//! `journalnode restore --in-place`: replaces the journal and this host's copy of the namespace.
//!
//! The restore has two stages. The first writes complete directories next to the old directories,
//! which changes nothing. The second stores a [`PendingRestore`], and then replaces the journal and
//! the directories. Every step of the second stage can be repeated, and this host's NameNode has no
//! `current` directory until the journal is complete.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use hadoop_common::conf::Configuration;
use hadoop_common::tools::report;
use hadoop_common::tools::time::now_ms;
use serde::{Deserialize, Serialize};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::console::{confirm, say, with_progress};
use super::local_namenode::{LocalNameNode, move_current_aside};
use super::point::RestorePoint;
use super::shared_journal::SharedJournal;
use super::statement::{NEXT_STEPS, upgrade_advice};
use crate::archive::{
    Archiver, ArchiverOptions, Cluster, Hold, NameDirectory, Namespace, Restorer, RollingUpgrade,
    Store, UNFINISHED,
};
use crate::types::TxId;

const PENDING_FILE: &str = "restore-pending.json";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Safety margins for transaction IDs that the old active NameNode may have assigned but that are
/// not in the archive. `UNCOMMITTED_TXNS` applies if the latest edits were archived, and
/// `UNARCHIVED_TXNS` applies otherwise.
const UNCOMMITTED_TXNS: i64 = 1000;
const UNARCHIVED_TXNS: i64 = 100_000;

/// An in-place restore, as specified on the command line.
pub(super) struct InPlaceRestore<'a> {
    pub(super) conf: &'a Configuration,
    pub(super) local: LocalNameNode,
    pub(super) store: Store,
    pub(super) point: &'a RestorePoint,
    pub(super) has_agreed: bool,
    pub(super) is_forced: bool,
}

/// The record of a restore whose new directories have been written. It is kept in a file until the
/// journal and all directories have been replaced.
#[derive(Debug, Serialize, Deserialize)]
struct PendingRestore {
    /// The command-line options that selected the restore point.
    options: String,
    started_ms: u64,
    statement: Vec<String>,
    namespace: Namespace,
    rolling_upgrade: RollingUpgrade,
    must_restart_datanodes: bool,
    is_journal_replaced: bool,
}

impl InPlaceRestore<'_> {
    pub(super) async fn run(&self) -> Result<()> {
        let _lock = self.local.lock()?;
        let journal = SharedJournal::new(self.conf, &self.local.cluster)?;
        self.ensure_namenodes_stopped().await?;
        let has_journal = !journal.formatted_nodes().await?.is_empty();
        let mut pending = match self.read_pending()? {
            Some(pending) => {
                say("Resuming the interrupted restore with the following plan:");
                pending.statement.iter().for_each(say);
                pending
            }
            None => self.prepare(has_journal).await?,
        };
        let replaced = self.replace(&journal, &mut pending).await;
        replaced.context(
            "the restore is incomplete; run this command again before you start any NameNode",
        )?;
        say("The namespace has been restored. Next steps:");
        (1..).zip(NEXT_STEPS).for_each(|(number, step)| say(format_args!("  {number}. {step}")));
        upgrade_advice(pending.rolling_upgrade).into_iter().for_each(say);
        if pending.must_restart_datanodes {
            say(
                "Restart all DataNodes. The restore point is so far back that they will ignore the \
                 NameNode's commands until they are restarted.",
            );
        }
        say("If ZooKeeper has lost its data, run `zkfc-rs -formatZK` before step 1.");
        Ok(())
    }

    /// Writes the new directories next to the old directories.
    async fn prepare(&self, has_journal: bool) -> Result<PendingRestore> {
        let copied = if has_journal { self.copy_last_edits().await? } else { None };
        let restorer = self.point.open(&self.store).await?;
        self.ensure_same_namespace(&restorer)?;
        let (mut plan, statement) = self.point.announce(&restorer).await?;
        confirm(
            &format!("Replace the journal and the namespace of {}?", self.local.name),
            self.has_agreed,
        )?;

        let margin = if copied.is_some() { UNCOMMITTED_TXNS } else { UNARCHIVED_TXNS };
        let seen = self.local.read_current("seen_txid").filter_map(|text| text.trim().parse().ok());
        let highest_txid =
            TxId(seen.fold(restorer.highest_txid().0, i64::max).saturating_add(margin));
        let hold = Hold { safe_mode_threshold: self.local.safe_mode_threshold, highest_txid };
        let first = &self.local.directories[0];
        say(format_args!("Writing {}", first.join(UNFINISHED).display()));
        let written =
            with_progress(&self.store, plan.download_bytes(), plan.write(first, Some(hold)))
                .await?;
        plan.warnings.iter().for_each(|warning| report("journalnode", warning));
        for (index, other) in self.local.directories.iter().enumerate().skip(1) {
            say(format_args!("Writing {}", other.join(UNFINISHED).display()));
            written.directory.copy_to(other, index < self.local.image_directories)?;
        }
        // Check again, because the confirmation prompt and the download may have taken a long time.
        self.ensure_namenodes_stopped().await?;
        if let Some(last) = copied {
            ensure!(
                self.archiver().copy().await?.last == last,
                "a NameNode wrote to the journal while the restore was being prepared. Nothing was \
                 replaced. Stop all NameNodes and run this command again"
            );
        }
        let pending = PendingRestore {
            options: self.point.as_options(),
            started_ms: now_ms(),
            statement,
            namespace: written.namespace,
            rolling_upgrade: written.rolling_upgrade,
            must_restart_datanodes: !hold.pads(plan.last),
            is_journal_replaced: false,
        };
        self.write_pending(&pending)?;
        Ok(pending)
    }

    async fn replace(&self, journal: &SharedJournal, pending: &mut PendingRestore) -> Result<()> {
        let directories = &self.local.directories;
        let is_written = |directory: &&PathBuf| directory.join(UNFINISHED).exists();
        if !pending.is_journal_replaced {
            ensure!(
                directories.iter().all(|directory| is_written(&directory)),
                "a directory named {UNFINISHED} is missing; delete {} to start over",
                self.pending_path().display()
            );
            directories.iter().try_for_each(|one| move_current_aside(one, pending.started_ms))?;
            journal.keep_copies(pending.started_ms).await?;
            say("Replacing the journal");
            journal.replace(&directories[0].join(UNFINISHED), &pending.namespace).await?;
            pending.is_journal_replaced = true;
            self.write_pending(pending)?;
        }
        directories.iter().filter(is_written).try_for_each(|one| NameDirectory::activate(one))?;
        fs::remove_file(self.pending_path())?;
        Ok(File::open(&self.local.directories[0])?.sync_all()?)
    }

    /// Copies the latest edits and returns the last archived transaction. Returns `None` if the
    /// copy failed and the operator chose to continue.
    async fn copy_last_edits(&self) -> Result<Option<TxId>> {
        say("Copying the latest edits from the JournalNodes to the archive");
        match self.archiver().copy().await {
            Ok(progress) => Ok(Some(progress.last)),
            Err(error) if self.is_forced => {
                report("journalnode", format_args!("the latest edits were not copied: {error:#}"));
                Ok(None)
            }
            Err(error) => bail!(
                "cannot copy the latest edits from the JournalNodes, so the archive may be missing \
                 some edits: {error:#}. This is expected if the NameNode was reformatted or the \
                 quorum was lost. To restore without these edits, add --force"
            ),
        }
    }

    fn archiver(&self) -> Archiver {
        let options = ArchiverOptions { keep: None, is_once: true, checked_segments: 0 };
        Archiver::new(&self.local.cluster, self.store.clone(), options)
    }

    /// Guards against restoring from another nameservice's archive.
    fn ensure_same_namespace(&self, restorer: &Restorer) -> Result<()> {
        let id = restorer.name.rsplit('.').next().unwrap_or_default();
        let is_same = |version: String| {
            version.lines().any(|line| line.trim() == format!("namespaceID={id}"))
        };
        ensure!(
            self.point.names_namespace() || self.local.read_current("VERSION").all(is_same),
            "NameNode {} has a different namespace from the archive. If the NameNode was \
             reformatted, add --namespace {}",
            self.local.name,
            restorer.name
        );
        Ok(())
    }

    async fn ensure_namenodes_stopped(&self) -> Result<()> {
        self.local.ensure_stopped()?;
        ensure_none_listens(&self.local.cluster).await
    }

    fn pending_path(&self) -> PathBuf {
        self.local.directories[0].join(PENDING_FILE)
    }

    fn read_pending(&self) -> Result<Option<PendingRestore>> {
        let path = self.pending_path();
        let content = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            content => content.with_context(|| format!("cannot read {}", path.display()))?,
        };
        let anew = format!("To start a new restore, delete {} and add --force", path.display());
        let pending: PendingRestore = serde_json::from_slice(&content)
            .with_context(|| format!("the record of an interrupted restore is damaged. {anew}"))?;
        ensure!(
            pending.options == self.point.as_options(),
            "an earlier restore to a different restore point was interrupted. To complete it, run \
             `journalnode restore --from {} --in-place{}`. {anew}",
            self.store,
            pending.options
        );
        Ok(Some(pending))
    }

    fn write_pending(&self, pending: &PendingRestore) -> Result<()> {
        let (path, unfinished) = (self.pending_path(), self.pending_path().with_extension("tmp"));
        let mut file = File::create(&unfinished)?;
        file.write_all(&serde_json::to_vec_pretty(pending)?)?;
        file.sync_all()?;
        fs::rename(unfinished, path)?;
        Ok(File::open(&self.local.directories[0])?.sync_all()?)
    }
}

/// Fails if any NameNode accepts connections. The web ports are checked too, because a starting
/// NameNode opens them before its RPC port.
async fn ensure_none_listens(cluster: &Cluster) -> Result<()> {
    for namenode in &cluster.namenodes {
        let web =
            namenode.servers.iter().filter_map(|url| Some(url.split_once("://")?.1.to_owned()));
        for address in web.chain([namenode.configured.address.to_string()]) {
            if let Ok(Ok(_)) = timeout(CONNECT_TIMEOUT, TcpStream::connect(&address)).await {
                bail!(
                    "NameNode {} is running ({address} is accepting connections). Stop all \
                     NameNodes of the nameservice and their controllers first",
                    namenode.name
                );
            }
        }
    }
    Ok(())
}
