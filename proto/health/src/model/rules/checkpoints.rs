//! The rule for checkpoints that have stopped.

use std::time::Duration;

use hadoop_peers::ha_service::NameNodeState;
use hadoop_process::tools::time::span;

use super::Situation;
use super::names::{advice, brief, host};
use crate::model::namenode::NameNodeInfo;
use crate::model::tailing::{CHECKPOINT_TIMEOUT_MS, TailingPolicy};
use crate::model::verdict::Step;

/// These limits are minimums, because a client's site files may lack the checkpoint settings.
const OLD_CHECKPOINT_MS: u64 = 6 * 3_600_000;
pub(super) const MAX_TXNS_SINCE_CHECKPOINT: u64 = 5_000_000;

/// Returns a sentence and a step if the active NameNode receives no checkpoints.
pub(super) fn finding(situation: &Situation<'_>, active: &NameNodeInfo) -> Option<(String, Step)> {
    let id = brief(&active.id);
    let progress = active.known_progress();
    let age = |at_ms| situation.cluster.at_ms.saturating_sub(at_ms);
    let age_ms = progress.checkpoint_ms.map_or(0, age);
    // A standby restarts its timer when it starts, and after a failover.
    let uptimes = situation.ns.namenodes.iter().filter_map(|node| node.known_progress().uptime_ms);
    let timer_ms = uptimes.chain(progress.since_ms.map(age)).fold(age_ms, u64::min);
    // A standby that crashes in every checkpoint must not restart the timer for ever.
    let timer_ms = timer_ms.max(age_ms / 3);
    // The site files of the standby's host may be the cause, so they must not set the limits.
    let policy = active.vitals.settings.map_or(situation.ns.tailing, |settings| settings.tailing);
    let limit_ms = policy.checkpoint_period_ms.saturating_mul(2).max(OLD_CHECKPOINT_MS);
    let max_txns = policy.checkpoint_txns.saturating_mul(5).max(MAX_TXNS_SINCE_CHECKPOINT);
    let symptom = match progress.txns_since_checkpoint {
        _ if timer_ms.saturating_sub(CHECKPOINT_TIMEOUT_MS) > limit_ms => {
            format!("{id} has received no checkpoint for {}.", span(Duration::from_millis(age_ms)))
        }
        Some(txns) if txns > max_txns => {
            format!("{id} has written {txns} transactions since its last checkpoint.")
        }
        _ => return None,
    };
    let cause = cause(situation, active, policy);
    let text = format!("{symptom} A NameNode's next start therefore takes longer. {cause}");
    Some((format!("{id} receives no checkpoints."), advice(text)))
}

/// A standby saves a checkpoint before it uploads it, so its own fsimage shows which step fails.
fn cause(situation: &Situation<'_>, active: &NameNodeInfo, policy: TailingPolicy) -> String {
    let standbys = || situation.ns.namenodes.iter().filter(|node| node.is(NameNodeState::Standby));
    let own = standbys().filter_map(|node| Some((node, node.known_progress().own_checkpoint?)));
    let Some((standby, (txid, at_ms))) = own.max_by_key(|(_, checkpoint)| *checkpoint) else {
        return match standbys().next() {
            Some(_) => "Search the standby NameNode's log for StandbyCheckpointer.".to_owned(),
            None => "Only a standby creates checkpoints, and no standby is responding.".to_owned(),
        };
    };
    let (id, at) = (brief(&standby.id), brief(host(&standby.address)));
    let age_ms = situation.cluster.at_ms.saturating_sub(at_ms);
    let age = span(Duration::from_millis(age_ms));
    let progress = active.known_progress();
    let is_newer = progress.own_checkpoint.is_some_and(|(uploaded, _)| txid > uploaded);
    let is_current = age_ms <= policy.checkpoint_period_ms.saturating_add(CHECKPOINT_TIMEOUT_MS)
        && progress.last_txid.unwrap_or(0).saturating_sub(txid)
            <= MAX_TXNS_SINCE_CHECKPOINT.max(policy.checkpoint_txns);
    if is_newer && is_current {
        return format!(
            "{id} saved a checkpoint {age} ago, but has not uploaded it. Search its log for \
             `Exception in doCheckpoint`. Check that no firewall keeps {at} from the web server of \
             {active}, and that {active} can write to its directories.",
            active = brief(&active.id)
        );
    }
    let is_rarer = |own: &TailingPolicy| {
        own.checkpoint_period_ms > policy.checkpoint_period_ms
            || own.checkpoint_txns > policy.checkpoint_txns
    };
    let remedy = match standby.vitals.settings.map(|settings| settings.tailing).filter(is_rarer) {
        Some(own) => format!(
            "It runs with dfs.namenode.checkpoint.period={} and dfs.namenode.checkpoint.txns={}. \
             Lower them on {at}, and restart {id}.",
            own.checkpoint_period_ms / 1000,
            own.checkpoint_txns
        ),
        None => format!(
            "Search its log for StandbyCheckpointer, and check its disks and \
             dfs.ha.standby.checkpoints on {at}."
        ),
    };
    let uptime_ms = standby.known_progress().uptime_ms.filter(|ms| *ms < age_ms);
    let since =
        uptime_ms.map(|ms| format!(", and it started {} ago", span(Duration::from_millis(ms))));
    format!("{id} has created no checkpoint for {age}{}. {remedy}", since.unwrap_or_default())
}
