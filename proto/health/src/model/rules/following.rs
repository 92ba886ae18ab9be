//! Checks that a standby really follows the edit log, which also finds faults of unknown cause.

use std::time::Duration;

use hadoop_process::tools::time::span;

use super::names::{advice, brief, host};
use super::{Obstacle, Situation};
use crate::model::namenode::NameNodeInfo;
use crate::model::tailing::TailingDelay;
use crate::model::verdict::Step;

pub(super) fn obstacle(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<Obstacle> {
    let id = brief(&node.id);
    let delay = situation.ns.tailing_delay(node, situation.cluster.at_ms)?;
    let idle = span(Duration::from_millis(delay.idle_ms));
    Some(match delay.may_be_checkpointing {
        true => Obstacle::missing(format!(
            "{id} has loaded no edits for {idle}, and may be writing a checkpoint"
        )),
        false => Obstacle::known(format!("{id} is not following the edit log")),
    })
}

/// Returns a sentence and a step for an observer that should read each edit within seconds.
pub(super) fn stopped_observer(node: &NameNodeInfo) -> Option<(String, Step)> {
    let lag = node.vitals.observer_lag.filter(|lag| lag.is_confirmed())?;
    let (id, at) = (brief(&node.id), brief(host(&node.address)));
    let text = format!(
        "The observer {id} has been at transaction {} for at least {}, although transaction {} is \
         committed. Search its log for EditLogTailer, and check that no firewall keeps {at} from \
         the RPC and HTTP ports of the JournalNodes. Stopping {id} sends its readers to the other \
         NameNodes.",
        lag.own_txid,
        span(Duration::from_millis(lag.duration_ms)),
        lag.committed_txid,
    );
    let sentence =
        format!("The observer {id} has stopped following the edit log, so its readers wait.");
    Some((sentence, advice(text)))
}

/// Returns the step for a NameNode whose host shows no cause.
pub(super) fn repair(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<Step> {
    let delay = situation.ns.tailing_delay(node, situation.cluster.at_ms);
    let TailingDelay { own_txid, finalized_txid, idle_ms, .. } =
        delay.filter(|delay| !delay.may_be_checkpointing)?;
    let url = situation.ns.journal.nodes.iter().find_map(|one| one.web_address.as_deref());
    Some(advice(format!(
        "{} has been at transaction {own_txid} for {}, although the journal is finalized up to \
         transaction {finalized_txid}. Search its log for EditLogTailer and StandbyCheckpointer, \
         and check that no firewall keeps its host from {}.",
        brief(&node.id),
        span(Duration::from_millis(idle_ms)),
        url.unwrap_or("the JournalNodes")
    )))
}
