//! `journalnode restore --dry-run` and `--into`, which do not change the cluster.

use std::path::PathBuf;

use anyhow::Result;
use hadoop_process::tools::{ToolExit, report};

use super::announcement::{Announced, RestoreOptions};
use super::console::say;
use super::json_result::record;
use super::statement::upgrade_advice;
use crate::archive::{Hold, NameDirectory, RollingUpgrade, Store};
use crate::commands::progress::with_progress;
use crate::restore::site::Site;

/// Prints the restore point, and what a restore would discard.
pub(crate) async fn dry_run(
    site: &Site,
    store: &Store,
    options: &RestoreOptions<'_>,
) -> Result<()> {
    let restorer = options.point.open(store, site).await?;
    options.announce(&restorer).await?;
    let (timeline, last) = restorer.end();
    say(format_args!(
        "The archive ends at transaction {last} of timeline {timeline}. Later changes were \
         not counted."
    ));
    say("Nothing was changed. To restore the cluster, use --in-place instead of --dry-run.");
    Ok(())
}

/// Writes the namespace into each of the directories. There must be at least one directory.
pub(crate) async fn restore_into(
    site: &Site,
    store: &Store,
    options: &RestoreOptions<'_>,
    directories: &[PathBuf],
) -> Result<ToolExit> {
    let restorer = options.point.open(store, site).await?;
    let Some(Announced { mut plan, .. }) = options.announce(&restorer).await? else {
        return Ok(ToolExit::Found);
    };
    let bytes = Some(plan.download_bytes());
    let written = with_progress(store, bytes, plan.write(&directories[0], Hold::REHEARSAL)).await?;
    plan.warnings.iter().for_each(|warning| report("journalnode", warning));
    directories[1..].iter().try_for_each(|other| written.directory.copy_to(other, true))?;
    for directory in directories {
        NameDirectory::activate(directory)?;
        let shown = directory.display();
        let version = &written.namespace.software_version;
        say(format_args!(
            "{shown} contains the namespace as of transaction {} (Hadoop {version}).",
            plan.last
        ));
    }
    upgrade_advice(written.rolling_upgrade).into_iter().for_each(say);
    record("archive_end_ms", restorer.windows().await.iter().map(|it| it.times_ms.1).max());
    record("is_rolling_upgrade", written.rolling_upgrade != RollingUpgrade::None);
    say("This copy is for rehearsal only. Its NameNode stays in safe mode. Do not let DataNodes \
         connect to it: they could delete all later blocks. See \"Rehearse a restore\" in \
         docs/backup.md.");
    say("To restore the cluster, use --in-place instead of --into.");
    Ok(ToolExit::Clean)
}
