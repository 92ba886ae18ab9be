//! `journalnode restore --abandon`: gives up an interrupted restore. It never changes the journal.

use std::fs::{self, File};

use anyhow::{Context, Result};
use hadoop_process::tools::ToolExit;
use journalnode_log::storage::layout::before_restore;
use tokio::task::yield_now;

use crate::archive::{CURRENT, UNFINISHED};
use crate::commands::restore::console::say;
use crate::restore::local_namenode::LocalNameNode;
use crate::restore::pending::{JournalChange, PendingRestore};
use crate::restore::shared_journal::SharedJournal;
use crate::restore::site::Site;

/// Returns [`ToolExit::Found`] if this host's NameNode needs another step before it can start.
pub(crate) async fn abandon(site: &Site, local: &LocalNameNode) -> Result<ToolExit> {
    let _lock = local.lock()?;
    let Some(pending) = PendingRestore::read(local)? else {
        remove_unfinished(local)?;
        say(format_args!(
            "{} has no interrupted restore. To undo a complete restore, restore the earlier timeline.",
            local.name
        ));
        if local.directories.iter().any(|directory| directory.join(CURRENT).exists()) {
            return Ok(ToolExit::Clean);
        }
        say(
            "It has no namespace, so it cannot start. If another NameNode is active, use --join. Otherwise,",
        );
        say("restore the archive with --in-place --force.");
        return Ok(ToolExit::Found);
    };
    let change = match &pending.baseline {
        Some(baseline) if baseline.may_have_formatted => Some(
            baseline.compare(&SharedJournal::new(site.conf()?, &local.cluster)?.states().await?),
        ),
        Some(_) => Some(JournalChange::None),
        None => None,
    };
    remove_unfinished(local)?;
    if change == Some(JournalChange::None) {
        move_back(local, pending.started_ms).await?;
        PendingRestore::remove(local)?;
        say(format_args!(
            "The restore is abandoned. It had not changed the journal, and {} has its old directories again.",
            local.name
        ));
        return Ok(ToolExit::Clean);
    }
    advise(site, local, &pending, change);
    PendingRestore::remove(local)?;
    Ok(ToolExit::Found)
}

fn advise(
    site: &Site,
    local: &LocalNameNode,
    pending: &PendingRestore,
    change: Option<JournalChange>,
) {
    let is_only_change = change == Some(JournalChange::ByThisRestore);
    say(match is_only_change {
        true => {
            "The restore is abandoned, but it had already formatted the journal. DO NOT START ANY NAMENODE."
        }
        false => "The restore is abandoned. It may have formatted the journal.",
    });
    match &pending.baseline {
        Some(baseline) => {
            say(
                "To return to the last archived state from before the restore, run the following command",
            );
            say("while all NameNodes are stopped. It shows what it would discard:");
            say(format_args!("  {}", baseline.way_back));
        }
        None => say("If no NameNode has been active, start a new restore with --in-place --force."),
    }
    if !is_only_change {
        say(
            "A NameNode that has been active since then may lack older changes. If you keep its namespace,",
        );
        say(
            "THE DATA OF THE MISSING FILES IS DELETED, and new blocks can collide with their replicas. To",
        );
        say(
            "keep it anyway, start that NameNode. If it does not start, you need the restore above.",
        );
        say(format_args!(
            "If it starts and is not {}, run the following command on this host:",
            local.name
        ));
        say(format_args!("  journalnode restore --join --force{}", site.options()));
    }
}

fn remove_unfinished(local: &LocalNameNode) -> Result<()> {
    for unfinished in local.directories.iter().map(|directory| directory.join(UNFINISHED)) {
        // A partly deleted directory must not be mistaken for a complete directory.
        let doomed = unfinished.with_extension("abandoned");
        let remove = || if doomed.exists() { fs::remove_dir_all(&doomed) } else { Ok(()) };
        let rename =
            |()| if unfinished.exists() { fs::rename(&unfinished, &doomed) } else { Ok(()) };
        remove()
            .and_then(rename)
            .and_then(|()| remove())
            .with_context(|| format!("cannot delete {}", unfinished.display()))?;
    }
    Ok(())
}

async fn move_back(local: &LocalNameNode, started_ms: u64) -> Result<()> {
    for directory in &local.directories {
        let (aside, current) = (before_restore(directory, started_ms), directory.join(CURRENT));
        if aside.exists() && !current.exists() {
            let moved =
                fs::rename(&aside, &current).and_then(|()| File::open(directory)?.sync_all());
            moved.with_context(|| format!("cannot move {} back", aside.display()))?;
            say(format_args!("Moved {} to {}", aside.display(), current.display()));
        }
        yield_now().await;
    }
    Ok(())
}
