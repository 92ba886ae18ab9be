//! `journalnode restore --finish`: checks the restored cluster, and lets it leave safe mode.

use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use hadoop_conf::keys::SAFE_MODE_THRESHOLD;
use hadoop_ipc::client::ClientError;
use hadoop_peers::file_system::{FileSystemClient, HOLD_FILE_PREFIX, roll_edits};
use hadoop_peers::namenode::{MissingBlocks, NameNodePages};
use hadoop_peers::reason;
use hadoop_process::plural::counted;
use hadoop_process::tools::shell::quote;

use super::console::{Consent, say};
use crate::archive::{Cluster, ClusterNameNode};

const PAGE_TIMEOUT: Duration = Duration::from_secs(20);

/// A NameNode that responded to the poll.
struct RunningNameNode<'a> {
    namenode: &'a ClusterNameNode,
    client: FileSystemClient,
    pages: NameNodePages,
    is_active: bool,
}

/// Finishes the restore. `options` select the nameservice in a command for another host.
pub(crate) async fn run(cluster: &Cluster, consent: Consent, options: &str) -> Result<()> {
    let (running, mut problems) = poll(cluster, options).await;
    let active = running.iter().find(|one| one.is_active).context(
        "no NameNode is active. Start the restored NameNode and its controller. If the \
         controller does not start because ZooKeeper is empty, run `zkfc-rs -formatZK`",
    )?;
    let hold_files = active.client.hold_files().await.map_err(|error| active.failure(&error))?;
    if hold_files.is_empty() {
        let name = cluster.owner().nameservice;
        say(format_args!("No restore is in progress in {name}, so there is nothing to finish."));
        return Ok(());
    }
    // Each block of a hold file is one byte long.
    let hold_blocks = hold_files.iter().map(|file| file.bytes).sum();
    let missing = active.missing_blocks(hold_blocks).await;
    if active.client.is_in_safe_mode().await.map_err(|error| active.failure(&error))? {
        problems.extend(check_timelines(&running, active, options).await?);
        problems.extend(check_blocks(&running, active, hold_blocks, &cluster.uri()).await);
        problems.iter().for_each(say);
        ensure!(
            problems.is_empty() || consent.is_forced,
            "the restore was not finished, and no blocks were deleted. To finish despite the \
             problems above, add --force"
        );
        consent.confirm(
            "The DataNodes will permanently delete the blocks that are not part of the restored \
             namespace.",
        )?;
    }
    // A standby does not leave safe mode when the active NameNode does.
    for one in running.iter().filter(|one| !one.is_active).chain([active]) {
        let has_left = one.client.leave_safe_mode().await.map_err(|error| one.failure(&error))?;
        ensure!(
            has_left,
            "NameNode {} refused to leave safe mode; see its log. A NameNode refuses if \
             DataNodes have blocks that are newer than its namespace. Do not use -forceExit, which \
             deletes those blocks, if the archive has a newer state to restore",
            one.namenode.name
        );
        say(format_args!("{} has left safe mode.", one.namenode.name));
    }
    for file in &hold_files {
        let deleted = active.client.delete_file(&format!("/{}", file.name)).await;
        deleted.map_err(|error| active.failure(&error))?;
    }
    // Roll the edit log, because a standby that restarts reads only finalized segments. It would
    // otherwise miss the deletions, and wait for the hold files' blocks.
    let rolled = roll_edits(active.namenode.target(), cluster.to_namenodes.clone()).await;
    rolled.map_err(|error| active.failure(&error))?;
    say("The restore is finished.");
    if let Some(missing) = missing.filter(|missing| missing.count > 0) {
        report_missing(missing, active, &cluster.uri()).await;
    }
    Ok(())
}

async fn report_missing(missing: MissingBlocks, active: &RunningNameNode<'_>, uri: &str) {
    say(format_args!(
        "No DataNode has reported {} of {}, so some files cannot be read. List them with `hdfs fsck \
         {}/ -list-corruptfileblocks`.",
        missing.count,
        counted(missing.total, "block"),
        quote(uri),
    ));
    let settings = active.pages.settings().await.unwrap_or_default();
    let threshold =
        settings.get(SAFE_MODE_THRESHOLD).and_then(|it| it.trim_end_matches('f').parse().ok());
    if missing.keeps_safe_mode(threshold.unwrap_or(MissingBlocks::DEFAULT_THRESHOLD)) {
        say(
            "Until those files are deleted or their blocks return, a NameNode that starts stays in safe mode.",
        );
    }
}

/// Returns the NameNodes that respond, and an error message for each NameNode that does not.
async fn poll<'a>(cluster: &'a Cluster, options: &str) -> (Vec<RunningNameNode<'a>>, Vec<String>) {
    let mut running = Vec::new();
    let mut problems = Vec::new();
    for namenode in &cluster.namenodes {
        let client = namenode.file_system();
        let pages =
            NameNodePages::new(namenode.servers.clone(), PAGE_TIMEOUT, &cluster.credentials);
        match client.is_active().await {
            Ok(is_active) => running.push(RunningNameNode { namenode, client, pages, is_active }),
            Err(error) => problems.push(format!(
                "NameNode {} is not responding ({}). Run `journalnode restore --join{options}` \
                 on its host, then start the NameNode.",
                namenode.name,
                reason(&error)
            )),
        }
    }
    (running, problems)
}

/// Fails if another NameNode is ahead of the active NameNode. The active NameNode writes nothing in
/// safe mode, so a NameNode that is ahead of it must be on a different timeline. Returns an error
/// message for each NameNode that could not be checked.
async fn check_timelines(
    running: &[RunningNameNode<'_>],
    active: &RunningNameNode<'_>,
    options: &str,
) -> Result<Vec<String>> {
    let mut txids = Vec::new();
    for one in running.iter().filter(|one| !one.is_active) {
        txids.push((&one.namenode.name, one.last_txid().await));
    }
    let restored = active.last_txid().await;
    let mut problems = Vec::new();
    for (name, txid) in &txids {
        match (txid, &restored) {
            (Ok(txid), Ok(restored)) => ensure!(
                txid <= restored,
                "NameNode {name} is still on the abandoned timeline. Stop the NameNode, run \
                 `journalnode restore --join{options}` on its host, and start it again"
            ),
            (Err(why), _) | (_, Err(why)) => problems.push(format!(
                "Cannot check whether NameNode {name} has joined the restore: {why}."
            )),
        }
    }
    Ok(problems)
}

async fn check_blocks(
    running: &[RunningNameNode<'_>],
    active: &RunningNameNode<'_>,
    hold_blocks: u64,
    uri: &str,
) -> Vec<String> {
    // In safe mode, `-list-corruptfileblocks` lists nothing.
    let fsck = format!("hdfs fsck {}/ -includeSnapshots | grep ': MISSING'", quote(uri));
    let text = active.pages.safe_mode_text().await.unwrap_or_else(|error| error);
    let Some((missing, total)) = block_counts(&text, hold_blocks) else {
        return vec![format!(
            "Cannot count the missing blocks ({text}). Check for missing blocks with `{fsck}`."
        )];
    };
    let mut problems = Vec::new();
    if missing > 0 {
        problems.push(format!(
            "No replica has been reported for {missing} of {}. Wait until all DataNodes have \
             reported, then run `{fsck}` to list the files that have lost data. Ignore the files \
             /{HOLD_FILE_PREFIX}…, and delete no file while a DataNode may still return.",
            counted(total, "block")
        ));
    } else {
        say(format_args!(
            "The DataNodes have reported all blocks of the restored namespace ({total} in total)."
        ));
    }
    // A standby that left safe mode without knowing the block locations could not take over.
    for standby in running.iter().filter(|one| !one.is_active) {
        let name = &standby.namenode.name;
        match standby.pages.safe_mode_text().await.map(|text| block_counts(&text, hold_blocks)) {
            Ok(Some((lacking, _))) if lacking > missing => {
                problems.push(format!("{name} is still waiting for block reports."));
            }
            Ok(_) => {}
            Err(why) => problems.push(format!("Cannot check the block reports of {name}: {why}.")),
        }
    }
    problems
}

/// Returns the number of missing blocks and the total, excluding the blocks of hold files.
fn block_counts(safe_mode_text: &str, hold_blocks: u64) -> Option<(u64, u64)> {
    let all = MissingBlocks::from_safe_mode_text(safe_mode_text)
        .filter(|all| all.total >= hold_blocks)?;
    let MissingBlocks { count, total } = without_hold_blocks(all, hold_blocks);
    Some((count, total))
}

fn without_hold_blocks(all: MissingBlocks, hold_blocks: u64) -> MissingBlocks {
    let [count, total] = [all.count, all.total].map(|blocks| blocks.saturating_sub(hold_blocks));
    MissingBlocks { count, total }
}

impl RunningNameNode<'_> {
    /// Counts the missing blocks, without those of the hold files. In safe mode, only the message
    /// has the count.
    async fn missing_blocks(&self, hold_blocks: u64) -> Option<MissingBlocks> {
        let text = self.pages.safe_mode_text().await.ok()?;
        let all = match MissingBlocks::from_safe_mode_text(&text) {
            Some(all) => all,
            None => self.pages.missing_blocks().await?,
        };
        Some(without_hold_blocks(all, hold_blocks))
    }

    async fn last_txid(&self) -> Result<u64, String> {
        let txid = self.pages.figures().await?.last_txid;
        txid.ok_or_else(|| format!("{} did not report a transaction ID", self.namenode.name))
    }

    fn failure(&self, error: &ClientError) -> anyhow::Error {
        anyhow!(
            "{}: {}. Run this command again as an HDFS superuser",
            self.namenode.name,
            reason(error)
        )
    }
}
