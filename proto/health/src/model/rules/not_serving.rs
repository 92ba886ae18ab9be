//! The rules for NameNodes that are running but not serving writes.

use std::time::Duration;

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{is_restricted, list};
use hadoop_process::tools::time::span;

use super::commands::{Daemon, Verb};
use super::names::{brief, host, step};
use super::{Opinion, Situation};
use crate::model::namenode::{NameNodeInfo, SafeMode, Stall, StallSign};
use crate::model::verdict::{Level, Step};

/// Overrides the assessment of a nameservice if its active NameNode is not serving writes.
pub(super) fn overrule(
    situation: &Situation<'_>,
    active: &NameNodeInfo,
    usual: Opinion,
) -> Opinion {
    if situation.ns.has_unfinished_restore {
        return unfinished_restore(situation, active, usual);
    }
    let is_checked = !situation.ns.journal.nodes.iter().any(|node| is_restricted(&node.state));
    let lacks_quorum = is_checked && situation.journal.working < situation.journal.needed;
    if active.known_safe_mode().is_some() && lacks_quorum {
        return Opinion {
            level: Some(Level::Trouble),
            headline: format!("{} is active, but in safe mode.", brief(&active.id)),
            sentence: format!(
                "Do not leave safe mode, because the first write could abort the NameNode: {}.",
                situation.quorum()
            ),
            since_ms: situation.ns.down_since_ms,
            ..usual
        };
    }
    // A NameNode also stalls if it loses its JournalNode quorum, but the assessment in `usual`
    // already covers a lost quorum.
    if usual.level == Some(Level::Trouble) {
        return usual;
    }
    match (active.stall(), active.known_safe_mode()) {
        (Some(stall), _) if !stall.may_be_overload() => stalled(situation, active, stall, usual),
        (_, Some(safe_mode)) => in_safe_mode(situation, active, safe_mode, usual),
        (Some(stall), None) => slow(active, stall, usual),
        (None, None) => usual,
    }
}

fn in_safe_mode(
    situation: &Situation<'_>,
    active: &NameNodeInfo,
    safe_mode: &SafeMode,
    usual: Opinion,
) -> Opinion {
    let mut steps = super::safe_mode::steps(situation, active, safe_mode);
    // Omit only the steps that duplicate the command and the host of the first step.
    let first = (steps[0].command.clone(), steps[0].host.clone());
    let is_new =
        |step: &Step| first.0.is_none() || (&step.command, &step.host) != (&first.0, &first.1);
    steps.extend(usual.steps.into_iter().filter(is_new));
    Opinion {
        level: Some(Level::Trouble),
        headline: format!("{} is active, but in safe mode.", brief(&active.id)),
        sentence: format!("Writes are being rejected. {}", safe_mode.explanation),
        since_ms: situation.ns.down_since_ms,
        steps,
        ..usual
    }
}

/// Reports a request that has waited for long, but may still get its reply.
fn slow(active: &NameNodeInfo, stall: Stall, usual: Opinion) -> Opinion {
    let id = brief(&active.id);
    let text = format!(
        "A request to {id} has been waiting for {}. Check the NameNode's load and GC pauses. To see \
         whether the wait ends, watch the status:",
        span(Duration::from_millis(stall.duration_ms))
    );
    let mut steps = vec![step(text, "zkfc-rs status --watch", None)];
    steps.extend(usual.steps);
    Opinion {
        level: Some(Level::Warning),
        headline: format!("{id} is active, but is slow or has stalled."),
        steps,
        ..usual
    }
}

fn stalled(
    situation: &Situation<'_>,
    active: &NameNodeInfo,
    stall: Stall,
    usual: Opinion,
) -> Opinion {
    let id = brief(&active.id);
    let at = Some(host(&active.address));
    let duration = span(Duration::from_millis(stall.duration_ms));
    let (sign, check) = match stall.sign {
        StallSign::NoReply => (
            "A read request has received no reply. Either the namespace lock is being held or all \
             RPC handlers are busy.",
            step(
                format!(
                    "{id} has been stalled for at least {duration}. A stall caused by a large \
                     delete or a GC pause ends without intervention. To see what the NameNode is \
                     doing, write a thread dump to its .out file:"
                ),
                "pkill -QUIT -f proc_namenode",
                at,
            ),
        ),
        StallSign::UnsyncedEdits => (
            "The NameNode's edits are not being synced, so its local disk may be hung.",
            step(
                format!("{id} has been stalled for at least {duration}. Check for disk errors:"),
                "dmesg",
                at,
            ),
        ),
    };
    let stop = match stall.sign {
        StallSign::NoReply => {
            format!("If {id} does not recover, stop it so that a standby can take over:")
        }
        StallSign::UnsyncedEdits => format!(
            "Repair the disk if you can. Stopping or killing {id} can lose acknowledged edits, \
             because {id} answers a client's retry from memory. If the disk cannot recover and no \
             failover follows, stop {id}, and then check the results of the jobs that were writing:"
        ),
    };
    let stop = step(stop, situation.command(Daemon::NameNode(active), Verb::Stop), at);
    let outlook = active.stall_outlook.as_deref();
    let outlook = outlook
        .unwrap_or("No failover is expected as long as the NameNode passes its health checks.");
    let mut steps = vec![check];
    // The stop comes last, because it needs a standby, and can lose edits.
    steps.extend(usual.steps);
    steps.extend(situation.ns.failing_beside_active().is_none().then_some(stop));
    Opinion {
        level: Some(Level::Trouble),
        headline: format!("{id} is active, but has stalled."),
        sentence: format!("{sign} {outlook}"),
        since_ms: Some(situation.cluster.at_ms.saturating_sub(stall.duration_ms)),
        steps,
        ..usual
    }
}

/// Handles an unfinished restore. The usual advice for a stopped NameNode is to start it, but a
/// NameNode that has not joined the restore cannot load its namespace.
fn unfinished_restore(situation: &Situation<'_>, active: &NameNodeInfo, usual: Opinion) -> Opinion {
    let restored_txid = active.known_progress().last_txid;
    let namenodes = situation.ns.namenodes.iter();
    let journal = situation.option("--journal ");
    let mut steps: Vec<_> =
        namenodes.filter_map(|node| join_step(node, restored_txid, &journal)).collect();
    let finish = "Verify the restored files, then finish the restore, which allows the DataNodes \
         to delete the blocks that the restore discarded:";
    steps.push(step(finish, format!("journalnode restore --finish{journal}"), None));
    steps.extend(super::steps::servers(situation, Some(active)));
    Opinion {
        level: Some(Level::Trouble),
        sentence:
            "A restore has not been finished. The NameNodes will start in safe mode until you \
             finish it."
                .into(),
        since_ms: situation.ns.down_since_ms,
        steps,
        ..usual
    }
}

fn join_step(namenode: &NameNodeInfo, restored_txid: Option<u64>, journal: &str) -> Option<Step> {
    let id = brief(&namenode.id);
    let text = match namenode.known_progress().last_txid.zip(restored_txid) {
        Some((own, restored)) if own > restored => {
            format!(
                "{id} still has the namespace from before the restore. Stop {id}, run the \
                 following command, and then start {id} again:"
            )
        }
        _ if namenode.role.as_ref().is_err_and(|error| error.is_fault()) => format!(
            "{id} is not responding. A NameNode cannot start from a checkpoint of the abandoned \
             timeline. Unless {id} has already joined the restore and is still loading, run the \
             following command and then start {id}:"
        ),
        _ => return None,
    };
    Some(step(text, format!("journalnode restore --join{journal}"), Some(host(&namenode.address))))
}

/// Returns the NameNodes that respond and could become active.
pub(super) fn candidates<'a>(situation: &Situation<'a>) -> impl Iterator<Item = &'a NameNodeInfo> {
    situation.ns.namenodes.iter().filter(|node| node.is(NameNodeState::Standby))
}

/// Explains why no NameNode is active when all candidates fail their health checks.
pub(super) fn why_none_is_healthy(situation: &Situation<'_>) -> String {
    let in_safe_mode: Vec<_> =
        candidates(situation).filter_map(|node| Some((node, node.known_safe_mode()?))).collect();
    let Some((_, safe_mode)) = in_safe_mode.first() else {
        return "No NameNode is passing its health check.".to_owned();
    };
    let names: Vec<_> = in_safe_mode.iter().map(|(node, _)| brief(&node.id)).collect();
    let are = if names.len() == 1 { "is" } else { "are" };
    format!(
        "No NameNode is passing its health check, and {} {are} in safe mode. {}",
        list(&names, "and"),
        safe_mode.explanation
    )
}
