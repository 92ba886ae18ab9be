//! The rules for a NameNode that is loading its namespace, or that exits while it does so.

use hadoop_peers::namenode::StartupPhase;

use super::commands::{Daemon, Verb};
use super::names::{advice, brief, host, step};
use super::{Situation, safe_mode};
use crate::model::namenode::NameNodeInfo;
use crate::model::slow_commands::NO_CALL_TIMEOUT;
use crate::model::starts::FailedStarts;
use crate::model::verdict::Step;

/// Returns the failed starts of a NameNode, unless another rule knows their cause.
fn failed_starts(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<FailedStarts> {
    let is_explained = !situation.may_have_journal_quorum()
        || situation.ns.needed_gap().is_some()
        || situation.ns.has_unfinished_restore
        || super::host::fault(situation, node).is_some();
    node.vitals.failed_starts.filter(|_| !is_explained)
}

/// Says why a NameNode is not available, if it is starting or its starts fail. The text becomes a
/// label of a metric, so it omits the progress.
pub(super) fn describe(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<String> {
    let id = brief(&node.id);
    let starting = || Some(format!("{id} is starting ({})", node.vitals.startup?.phase));
    failed_starts(situation, node).map(|failed| failed.describe(&id)).or_else(starting)
}

/// Returns the warning that precedes all other steps.
pub(super) fn warning(situation: &Situation<'_>) -> Option<Step> {
    let failing = brief(&situation.ns.failing_beside_active()?.id);
    let active = brief(&situation.ns.active()?.id);
    Some(advice(format!(
        "Do not stop or restart {active}. As long as {failing} cannot start, the memory of {active} \
         may hold the only usable namespace."
    )))
}

/// Returns the steps for a NameNode that is starting or whose starts fail. They replace the step
/// that starts the NameNode.
pub(super) fn steps(situation: &Situation<'_>, node: &NameNodeInfo) -> Vec<Step> {
    let id = brief(&node.id);
    let wait = situation.ns.describe_start(node).map(|progress| {
        advice(format!(
            "Wait for {id}, which is {progress}. A restart would begin the loading again."
        ))
    });
    let Some(failed) = failed_starts(situation, node) else { return Vec::from_iter(wait) };
    let read_log = advice(format!(
        "Read the end of the log of {id} on {}, because {}. `OutOfMemoryError` means that the heap \
         is too small. Without that error, `Encountered exception on operation` or `Error \
         replaying edit log` means that an edit cannot be replayed, and `Failed to load image` \
         that the fsimage is damaged.",
        brief(host(&node.address)),
        failed.describe(&id),
    ));
    let start = || {
        let text = format!(
            "For any other cause, remove that cause, for example by raising the heap in \
             hadoop-env.sh. Then start {id}:"
        );
        step(
            text,
            situation.command(Daemon::NameNode(node), Verb::Start),
            Some(host(&node.address)),
        )
    };
    [vec![read_log], cure(situation, node, failed), vec![wait.unwrap_or_else(start)]].concat()
}

/// Returns the steps that give a NameNode an fsimage that is newer than the bad edit.
fn cure(situation: &Situation<'_>, node: &NameNodeInfo, failed: FailedStarts) -> Vec<Step> {
    const MANUAL: &str = "\"A NameNode exits while it loads\" in docs/recovery.md";
    let Some(active) = situation.ns.active() else {
        return vec![advice(format!(
            "If an edit cannot be replayed, do not format, recover or bootstrap any NameNode while \
             none is active. Follow {MANUAL}."
        ))];
    };
    // The steps would end a safe mode that has another purpose.
    let may_save = active.safe_mode == Ok(None) && situation.ns.is_restore_ruled_out;
    if !may_save || failed.furthest.phase != StartupPhase::ReplayingEdits {
        let text = format!("If an edit or the fsimage cannot be loaded, follow {MANUAL}.");
        return vec![advice(text)];
    }
    let (id, active_id) = (brief(&node.id), brief(&active.id));
    let dfsadmin = |arguments: &str| safe_mode::dfsadmin_at(active, arguments);
    let save = format!(
        "Only if an edit cannot be replayed, save the namespace of {active_id} as the HDFS \
         superuser. Writes fail until the next step:"
    );
    let leave = format!(
        "After the previous step, let {active_id} leave safe mode, even if saving has failed:"
    );
    let save_command = dfsadmin(&format!("{NO_CALL_TIMEOUT} -saveNamespace"));
    vec![
        step(save, format!("{} && {save_command}", dfsadmin("-safemode enter")), None),
        step(leave, dfsadmin("-safemode leave"), None),
        advice(format!(
            "If the namespace has been saved, follow \"Replace a NameNode's namespace\" in \
             docs/recovery.md for {id}."
        )),
    ]
}
