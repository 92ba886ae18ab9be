//! `journalnode rejoin`: allows the running daemon to fetch a lost journal from its peers.

use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use clap::Args;
use hadoop_conf::Configuration;
use hadoop_peers::configured::ConfiguredJournal;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::terminal::line;
use journalnode_client::command::{failed, load_conf};
use journalnode_log::engine::Refusal;
use journalnode_log::storage::rejoin_files::RejoinRequest;
use journalnode_log::types::JournalId;

use crate::settings::{EDITS_DIR, Settings};

/// How long the daemon may take to accept the request. It checks at least every 10 s.
const ACCEPT_TIMEOUT: Duration = Duration::from_secs(20);

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Let this host's JournalNode fetch its journal after a disk replacement.
///
/// First check that the disk is mounted. If the node rejoins on an empty mount point, the real disk
/// later hides the edits that the node has acknowledged there, and those edits can be lost.
///
/// Run this command on the JournalNode's host, as the JournalNode's user and with its options,
/// while the daemon is running. The daemon then fetches the journal from its peers in the
/// background. The permission applies once, and only to the disk that is mounted now. It also ends
/// if the daemon is restarted or reloaded.
///
/// Exit status: 0 if the daemon has accepted the request or already has the journal, 2 otherwise.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  sudo -u hdfs journalnode rejoin
  kubectl exec journalnode-2 -- journalnode rejoin")]
pub(super) struct RejoinArgs {
    /// The journal ID or the nameservice; required if there are several journals.
    #[arg(long, value_name = "JOURNAL")]
    journal: Option<String>,
    /// Hadoop's generic options: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(last = true, hide = true)]
    generic: Vec<String>,
}

/// Places the request, and prints the result to standard output.
pub(super) fn run(options: &RejoinArgs) -> ToolExit {
    match rejoin(options) {
        Ok(result) => {
            print!("{}", line(format_args!("{result}")));
            ToolExit::Clean
        }
        Err(error) => failed(error),
    }
}

fn rejoin(options: &RejoinArgs) -> anyhow::Result<String> {
    let conf = load_conf(&options.generic, "rejoin")?;
    let settings = Settings::from_conf(&conf)?;
    let journal = select(&conf, options.journal.as_deref())?;
    let own =
        journal.nameservice.as_ref().and_then(|it| settings.edits_dirs_by_nameservice.get(it));
    let directory = own.unwrap_or(&settings.edits_dir);
    let root = directory.join(JournalId::new(journal.id())?.as_str());
    if is_formatted(&root) {
        return Ok(format!("{} already contains the journal; nothing was changed", root.display()));
    }
    if settings.journals.temporary_dir.as_ref() == Some(directory) {
        bail!(Refusal::TemporaryDirectory { directory: directory.clone() });
    }
    ensure!(
        settings.sync.enabled,
        "the JournalNode cannot fetch the journal, because dfs.journalnode.enable.sync is false; \
         set that key to true, and restart the JournalNode"
    );
    request(&root)?;
    Ok(format!(
        "the JournalNode will fetch the journal into {}; `journalnode status` shows the progress",
        root.display()
    ))
}

fn select(conf: &Configuration, wanted: Option<&str>) -> anyhow::Result<ConfiguredJournal> {
    let (mut journals, errors) = ConfiguredJournal::readable(conf);
    let configured = journals.iter().map(ConfiguredJournal::id).collect::<Vec<_>>().join(", ");
    if let Some(wanted) = wanted {
        let is_id = journals.iter().any(|journal| journal.id() == wanted);
        journals.retain(|journal| match is_id {
            true => journal.id() == wanted,
            false => journal.nameservice.as_deref() == Some(wanted),
        });
    }
    match (journals.pop(), errors.into_iter().next()) {
        (Some(journal), _) if journals.is_empty() => Ok(journal),
        (None, Some(error)) => Err(error.into()),
        (None, None) if configured.is_empty() => bail!(
            "the site files name no journal, so the JournalNode has no peers to fetch it from; set \
             dfs.namenode.shared.edits.dir as on the NameNodes, and restart the JournalNode"
        ),
        _ => bail!("select one of the configured journals with --journal: {configured}"),
    }
}

fn is_formatted(root: &Path) -> bool {
    root.join("current/VERSION").is_file()
}

/// Waits until the daemon has accepted a request for the journal in `root`.
fn request(root: &Path) -> anyhow::Result<()> {
    let shown = root.display();
    let request = RejoinRequest::place(root).with_context(|| {
        format!(
            "cannot place a request next to {shown}; run this command on the JournalNode's host, \
             as its user and with its value of {EDITS_DIR}"
        )
    })?;
    let deadline = Instant::now() + ACCEPT_TIMEOUT;
    // A small journal can be complete before this command has seen the permit.
    while !request.is_accepted() && !is_formatted(root) {
        ensure!(
            Instant::now() < deadline,
            "no JournalNode has accepted the request for {shown} within {ACCEPT_TIMEOUT:?}, so it \
             was withdrawn. Check that `journalnode status` shows this node as not formatted, and \
             run this command as the JournalNode's user. If the disk was mounted after the \
             JournalNode started, restart the JournalNode first"
        );
        sleep(POLL_INTERVAL);
    }
    Ok(())
}
