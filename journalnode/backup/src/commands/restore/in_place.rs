//! `journalnode restore --in-place`: replaces the journal and this host's copy of the namespace.
//!
//! The restore has two stages. The first writes complete directories next to the old directories,
//! which changes nothing. The second stores a [`PendingRestore`], and then replaces the journal and
//! the directories. Every step of the second stage can be repeated, and this host's NameNode has no
//! `current` directory until the journal is complete.
//!
//! The task yields between the steps, so that the simulation can interrupt it at each step.

mod abandon;

use std::io::ErrorKind;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use hadoop_conf::properties;
use hadoop_ipc::client::Target;
use hadoop_ipc::net::connect_within;
use hadoop_process::tools::shell::quote;
use hadoop_process::tools::time::now_ms;
use hadoop_process::tools::{ToolExit, report};
use journalnode_log::storage::layout::before_restore;
use journalnode_log::types::TxId;
use tokio::task::yield_now;
use url::Url;

use super::announcement::{Announced, RestoreOptions};
use super::console::{say, say_moved, time_and_age, upload_progress_bar};
use super::statement::{next_steps, upgrade_advice};
use crate::archive::{
    Archiver, ArchiverOptions, CURRENT, Cluster, Generation, Hold, NameDirectory, Restorer, Store,
    UNFINISHED,
};
use crate::commands::progress::with_progress;
use crate::restore::local_namenode::{LocalNameNode, move_current_aside};
use crate::restore::pending::{Baseline, JournalChange, PendingRestore};
use crate::restore::shared_journal::{NodeState, SharedJournal};
use crate::restore::site::Site;

pub(crate) use self::abandon::abandon;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// The parameters of a restore that only the simulation changes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Parameters {
    /// Safety margins for transaction IDs that the old active NameNode may have assigned but that
    /// are not in the archive. The first applies if the latest edits were archived.
    pub(crate) margins: [i64; 2],
    /// False imitates a release before version 0.1.2.
    pub(crate) starts_generation: bool,
}

impl Default for Parameters {
    fn default() -> Self {
        Self { margins: [1000, 100_000], starts_generation: true }
    }
}

/// An in-place restore, as specified on the command line.
pub(crate) struct InPlaceRestore<'a> {
    pub(crate) site: &'a Site,
    pub(crate) local: &'a LocalNameNode,
    pub(crate) store: Store,
    pub(crate) options: RestoreOptions<'a>,
    pub(crate) parameters: Parameters,
}

impl InPlaceRestore<'_> {
    pub(crate) async fn run(&self) -> Result<ToolExit> {
        let _lock = self.local.lock()?;
        let journal = SharedJournal::new(self.site.conf()?, &self.local.cluster)?;
        let interrupted = PendingRestore::read(self.local)?;
        if let Some(pending) = &interrupted {
            self.ensure_resumable(&journal, pending).await?;
        }
        self.ensure_namenodes_stopped().await?.iter().for_each(say);
        // A NameNode that is waiting for its restart looks stopped.
        say(
            "If systemd runs the NameNodes, their units must be disabled and stopped on all hosts.",
        );
        say("See \"Keep a NameNode from starting\" in docs/install.md.");
        let mut pending = match interrupted {
            Some(pending) => {
                say(format_args!(
                    "Resuming the restore from {} with the following plan:",
                    time_and_age(pending.started_ms)
                ));
                pending.statement.iter().for_each(say);
                pending
            }
            None => match self.prepare(&journal).await? {
                Some(pending) => pending,
                None => return Ok(ToolExit::Found),
            },
        };
        self.replace(&journal, &mut pending).await.with_context(|| {
            format!(
                "the restore is incomplete; before you start any NameNode, run this command again, or run {}",
                self.abandon_command()
            )
        })?;
        say("The namespace has been restored. Next steps:");
        for (number, step) in (1..).zip(next_steps(&self.site.shared_options())) {
            say(format_args!("  {number}. {step}"));
        }
        upgrade_advice(pending.rolling_upgrade).into_iter().for_each(say);
        if pending.must_restart_datanodes {
            say(
                "Restart all DataNodes. The restore point is so far back that they will ignore the \
                 NameNode's commands until they are restarted.",
            );
        }
        say("If ZooKeeper has lost its data, run `zkfc-rs -formatZK` before step 1.");
        Ok(ToolExit::Clean)
    }

    async fn ensure_resumable(
        &self,
        journal: &SharedJournal,
        pending: &PendingRestore,
    ) -> Result<()> {
        let abandon = self.abandon_command();
        self.ensure_plan_holds(journal, pending).await?;
        ensure!(
            pending.options == self.options.as_options(),
            "an earlier restore to a different restore point was interrupted. To complete it, run \
             `{} --in-place{}`. To give it up, run {abandon}",
            self.site.restore_command(&self.store),
            pending.options
        );
        ensure!(
            pending.baseline.is_some() || self.options.consent.is_forced,
            "an earlier release started this restore, so it is unknown whether a NameNode has been \
             active since {}. Resuming would discard everything that such a NameNode has written. If \
             no NameNode has been active, add --force. Otherwise, run {abandon}",
            time_and_age(pending.started_ms)
        );
        let has =
            |name: &str, position: usize| self.local.directories[position].join(name).exists();
        ensure!(
            (0..self.local.directories.len())
                .all(|at| has(UNFINISHED, at) || pending.is_journal_replaced && has(CURRENT, at)),
            "the interrupted restore cannot be resumed, because a directory named {UNFINISHED} is missing. Run {abandon}"
        );
        Ok(())
    }

    async fn ensure_plan_holds(
        &self,
        journal: &SharedJournal,
        pending: &PendingRestore,
    ) -> Result<()> {
        let Some(baseline) = &pending.baseline else { return Ok(()) };
        ensure!(
            baseline.compare(&journal.states().await?) != JournalChange::ByOthers,
            "the journal has changed since the restore was planned at {}, probably because a \
             NameNode has been active. Continuing would discard those changes. Run {}",
            time_and_age(pending.started_ms),
            self.abandon_command()
        );
        Ok(())
    }

    fn abandon_command(&self) -> String {
        format!("`journalnode restore --abandon{}`", self.site.options())
    }

    /// Writes the new directories next to the old directories. Returns `None` if the operator has to
    /// decide on the newer files first.
    async fn prepare(&self, journal: &SharedJournal) -> Result<Option<PendingRestore>> {
        let nodes = journal.states().await?;
        let has_journal = !journal.formatted_nodes().await?.is_empty();
        let copied = if has_journal { self.copy_last_edits().await? } else { None };
        let restorer = self.options.point.open(&self.store, self.site).await?;
        self.ensure_same_namespace(&restorer)?;
        let Some(Announced { mut plan, mut statement }) = self.options.announce(&restorer).await?
        else {
            return Ok(None);
        };
        let is_counted = copied.as_ref() == Some(&restorer.name);
        if !is_counted {
            let end = restorer.end().1;
            statement.push(format!("Anything that the cluster wrote after transaction {end} is not in this archive, and will be discarded too."));
            statement.last().into_iter().for_each(say);
        }
        let (name, nameservice) = (&self.local.name, self.local.cluster.owner().nameservice);
        self.options.consent.confirm(&format!(
            "Replace the journal of {nameservice} and the namespace of {name}?"
        ))?;
        let hold = self.hold(&restorer, self.parameters.margins[usize::from(!is_counted)]);
        let first = &self.local.directories[0];
        say(format_args!("Writing {}", first.join(UNFINISHED).display()));
        let written =
            with_progress(&self.store, Some(plan.download_bytes()), plan.write(first, hold))
                .await?;
        plan.warnings.iter().for_each(|warning| report("journalnode", warning));
        for (index, other) in self.local.directories.iter().enumerate().skip(1) {
            say(format_args!("Writing {}", other.join(UNFINISHED).display()));
            written.directory.copy_to(other, index < self.local.image_directories)?;
        }
        // Check again, because the confirmation prompt and the download may have taken a long time.
        self.ensure_namenodes_stopped().await?;
        let pending = PendingRestore {
            options: self.options.as_options(),
            started_ms: self.unused_time_ms(),
            statement,
            namespace: written.namespace,
            rolling_upgrade: written.rolling_upgrade,
            must_restart_datanodes: !hold.pads(plan.last),
            is_journal_replaced: false,
            baseline: Some(self.baseline(journal, nodes, &restorer).await?),
        };
        pending.write(self.local)?;
        Ok(Some(pending))
    }

    fn hold(&self, restorer: &Restorer, margin: i64) -> Hold {
        let seen = self.local.read_current("seen_txid").filter_map(|text| text.trim().parse().ok());
        let highest_txid =
            TxId(seen.fold(restorer.highest_txid().0, i64::max).saturating_add(margin));
        Hold {
            safe_mode_threshold: self.local.safe_mode_threshold,
            highest_txid: Some(highest_txid),
        }
    }

    /// Returns the current time, or a later time if an earlier restore has used that time as a name.
    fn unused_time_ms(&self) -> u64 {
        let mut at_ms = now_ms();
        while self
            .local
            .directories
            .iter()
            .any(|directory| before_restore(directory, at_ms).exists())
        {
            at_ms += 1000;
        }
        at_ms
    }

    async fn baseline(
        &self,
        journal: &SharedJournal,
        nodes: Vec<NodeState>,
        restorer: &Restorer,
    ) -> Result<Baseline> {
        let (earlier, nodes) = (nodes, journal.states().await?);
        ensure!(
            nodes.iter().max() == earlier.iter().max(),
            "a NameNode wrote to the journal while the restore was being prepared. Nothing was \
             replaced. Stop all NameNodes and run this command again"
        );
        let generation =
            highest_generation(&nodes).max(restorer.highest_generation().await?).next();
        let (restore, name) = (self.site.restore_command(&self.store), quote(&restorer.name));
        let way_back = format!(
            "{restore} --namespace {name} --timeline {} --in-place --force",
            restorer.end().0
        );
        Ok(Baseline { nodes, generation, may_have_formatted: false, way_back })
    }

    async fn replace(&self, journal: &SharedJournal, pending: &mut PendingRestore) -> Result<()> {
        let directories = &self.local.directories;
        let unfinished: Vec<_> =
            directories.iter().filter(|one| one.join(UNFINISHED).exists()).collect();
        for directory in &unfinished {
            yield_now().await;
            move_current_aside(directory, pending.started_ms, say_moved)?;
        }
        if !pending.is_journal_replaced {
            journal.keep_copies(pending.started_ms, print_journal_copy).await?;
            self.ensure_plan_holds(journal, pending).await?;
            let generation = match &mut pending.baseline {
                Some(baseline) => {
                    baseline.may_have_formatted = true;
                    baseline.generation
                }
                None => highest_generation(&journal.states().await?).next(),
            };
            pending.write(self.local)?;
            say("Replacing the journal");
            let generation = self.parameters.starts_generation.then_some(generation);
            let source = directories[0].join(UNFINISHED);
            journal.replace(&source, &pending.namespace, generation, upload_progress_bar()).await?;
            pending.is_journal_replaced = true;
            pending.write(self.local)?;
        }
        for directory in unfinished {
            yield_now().await;
            NameDirectory::activate(directory)?;
        }
        yield_now().await;
        PendingRestore::remove(self.local)
    }

    /// Copies the latest edits and returns the name of their namespace. Returns `None` if the copy
    /// failed and the operator chose to continue.
    async fn copy_last_edits(&self) -> Result<Option<String>> {
        say("Copying the latest edits from the JournalNodes to the archive");
        let options = ArchiverOptions { keep: None, is_once: true, checked_segments: 0 };
        let mut archiver = Archiver::new(&self.local.cluster, self.store.clone(), options);
        match archiver.copy().await {
            Ok(_) => Ok(archiver.folder().map(str::to_owned)),
            Err(error) if self.options.consent.is_forced => {
                say(format_args!("The latest edits were not copied: {error:#}"));
                Ok(None)
            }
            Err(error) => bail!(
                "cannot copy the latest edits from the JournalNodes, so the archive may be missing \
                 some edits: {error:#}. This is expected if the NameNode was reformatted, the \
                 quorum was lost, or nothing has been archived since an earlier restore. To restore without these edits, add --force"
            ),
        }
    }

    /// Guards against restoring from another nameservice's archive.
    fn ensure_same_namespace(&self, restorer: &Restorer) -> Result<()> {
        let id = restorer.name.rsplit('.').next().unwrap_or_default();
        let is_same = |version: String| {
            let version = properties::parse(version.as_bytes()).unwrap_or_default();
            version.get("namespaceID").is_some_and(|found| found.trim() == id)
        };
        let (name, title, own) = (&self.local.name, restorer.title(), self.local.cluster.owner());
        let matches: Vec<_> = self.local.read_current("VERSION").map(is_same).collect();
        let has_other_namespace = matches.contains(&false);
        match &restorer.owner {
            Some(owner) => ensure!(
                owner.nameservice == own.nameservice || !has_other_namespace,
                "{title} does not belong to nameservice {}. If you really want to replace the \
                 namespace of {name}, move the directories named {CURRENT} aside first",
                own.nameservice
            ),
            None if !matches.contains(&true) => say(format_args!(
                "Not checked: whether this namespace belongs to nameservice {}. The archive does not record its nameservice.",
                own.nameservice
            )),
            None => {}
        }
        ensure!(
            self.options.point.namespace.is_some() || !has_other_namespace,
            "NameNode {name} has a different namespace from the archive. If the NameNode was \
             reformatted, add --namespace {}",
            quote(&restorer.name)
        );
        Ok(())
    }

    /// Returns a warning for each NameNode whose state is unknown.
    async fn ensure_namenodes_stopped(&self) -> Result<Vec<String>> {
        self.local.ensure_stopped()?;
        ensure_none_listens(&self.local.cluster).await
    }
}

fn highest_generation(nodes: &[NodeState]) -> Generation {
    Generation::of_epoch(nodes.iter().map(|node| node.epoch).max().unwrap_or(0))
}

/// Fails if any NameNode accepts connections. The web ports are checked too, because a starting
/// NameNode opens them before its RPC port.
async fn ensure_none_listens(cluster: &Cluster) -> Result<Vec<String>> {
    let mut warnings = Vec::new();
    for namenode in &cluster.namenodes {
        let (name, rpc, mut is_refused) = (&namenode.name, &namenode.configured.address, false);
        let web = namenode.servers.iter().filter_map(|url| {
            let url = Url::parse(url).ok()?;
            Some((
                url.host_str()?.trim_matches(['[', ']']).to_owned(),
                url.port_or_known_default()?,
            ))
        });
        for (host, port) in web.chain([(rpc.host.to_string(), rpc.port)]) {
            match connect_within(CONNECT_TIMEOUT, &host, port).await {
                Ok(_) => bail!(
                    "NameNode {name} is running ({host}:{port} is accepting connections). Stop all \
                     NameNodes of the nameservice and their controllers first"
                ),
                Err(error) => is_refused = error.kind() == ErrorKind::ConnectionRefused,
            }
        }
        warnings.extend((!is_refused).then(|| {
            format!("Not checked: whether NameNode {name} is stopped. Its host does not respond.")
        }));
    }
    Ok(warnings)
}

fn print_journal_copy(node: &Target, copy: Option<&str>) {
    match copy {
        Some(copy) => say(format_args!("{node} saved the old journal in {copy}")),
        None => say(format_args!(
            "{node} cannot save the old journal; the old edits will remain only in the archive"
        )),
    }
}
