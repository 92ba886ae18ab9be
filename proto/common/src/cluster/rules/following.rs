//! The rules for what a standby really receives: the edit log, and the DataNodes' heartbeats. They
//! check the outcome, so they also find faults whose cause is unknown.

use std::time::Duration;

use super::names::{advice, brief};
use super::{Obstacle, Situation};
use crate::cluster::host::AccessResult;
use crate::cluster::namenode::NameNodeInfo;
use crate::cluster::tailing::TailingDelay;
use crate::cluster::verdict::Step;
use crate::tools::time::span;

fn delay(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<TailingDelay> {
    situation.ns.tailing_delay(node, situation.cluster.at_ms)
}

pub(super) fn obstacle(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<Obstacle> {
    let id = brief(&node.id);
    if let Some(delay) = delay(situation, node) {
        let idle = span(Duration::from_millis(delay.idle_ms));
        return Some(match delay.may_be_checkpointing {
            true => Obstacle::missing(format!(
                "{id} has loaded no edits for {idle}, and may be writing a checkpoint"
            )),
            false => Obstacle::known(format!("{id} is not following the edit log")),
        });
    }
    let (own, of_active) = situation.ns.missing_datanodes(node)?;
    Some(Obstacle::known(format!("only {own} of {of_active} DataNodes report to {id}")))
}

/// Returns the step for a NameNode whose host shows no cause.
pub(super) fn repair(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<Step> {
    let id = brief(&node.id);
    let Some(delay) = delay(situation, node).filter(|delay| !delay.may_be_checkpointing) else {
        let (own, of_active) = situation.ns.missing_datanodes(node)?;
        return Some(advice(format!(
            "Only {own} of {of_active} DataNodes report to {id}, so {id} could not serve most \
             files. Check that the DataNodes' site files list {}, that no firewall blocks that \
             address, and that dfs.hosts.exclude of {id} does not list them.",
            brief(&node.address)
        )));
    };
    let TailingDelay { own_txid, finalized_txid, .. } = delay;
    let idle = span(Duration::from_millis(delay.idle_ms));
    let text = format!(
        "{id} has been at transaction {own_txid} for {idle}, although the journal is finalized up \
         to transaction {finalized_txid}. {} For the reason, search the NameNode's log for \
         EditLogTailer.",
        likely_cause(situation, node)
    );
    Some(advice(text))
}

fn likely_cause(situation: &Situation<'_>, node: &NameNodeInfo) -> String {
    let faults = &node.controller.host_faults;
    if let Some(access) = faults.with_result(AccessResult::Unknown).next() {
        return format!("A test download on its host has failed ({}).", access.error);
    }
    let mut nodes = situation.ns.journal.nodes.iter();
    match nodes.find_map(|one| one.web_address.as_ref()) {
        Some(url) if !faults.has_majority(AccessResult::Works) => format!(
            "Check that no firewall keeps its host from the JournalNodes' RPC and web servers, \
             such as {url}."
        ),
        _ => "If the cause has been removed, restart the NameNode.".to_owned(),
    }
}
