//! Compares what the running NameNodes report about the same things. Either side may be wrong.

use hadoop_conf::keys::{AUTOMATIC_FAILOVER, SHARED_EDITS_DIR};
use hadoop_conf::majority;
use hadoop_peers::ha_service::NameNodeState;

use super::Situation;
use super::commands::{Daemon, Verb};
use super::names::{advice, brief, host, step};
use crate::model::namenode::NameNodeInfo;
use crate::model::progress::Fact;
use crate::model::verdict::Step;

pub(super) struct Difference {
    pub(super) found: String,
    pub(super) step: Step,
    /// Whether the other NameNode could not serve in place of the active NameNode.
    pub(super) prevents_takeover: bool,
}

/// Returns the most serious difference between a NameNode and the active NameNode.
pub(super) fn difference(situation: &Situation<'_>, node: &NameNodeInfo) -> Option<Difference> {
    let active = situation.ns.active()?;
    let [id, active_id] = [node, active].map(|one| brief(&one.id));
    let of_active = &active.facts()?.values;
    let values = node.facts()?.values.iter().filter_map(|(fact, own)| {
        let other = of_active.get(fact).filter(|other| *other != own)?;
        let prevents_takeover = match fact {
            Fact::Setting(AUTOMATIC_FAILOVER) if !situation.ns.needs_controller(node) => {
                return None;
            }
            Fact::Setting(AUTOMATIC_FAILOVER) => **own == *"false",
            Fact::Setting(SHARED_EDITS_DIR) => own.rsplit('/').next() != other.rsplit('/').next(),
            Fact::Setting(_) | Fact::Listener => false,
        };
        let found = format!("{fact} is {own} for {id}, but {other} for {active_id}");
        let files = if *fact == Fact::Listener { "/etc/hosts" } else { "the site files" };
        let text = format!("The NameNodes differ: {found}. Check {files}, and restart");
        let at = Some(host(&node.address));
        let step = match prevents_takeover {
            true => step(
                format!("{text} {id}:"),
                situation.command(Daemon::NameNode(node), Verb::Restart),
                at,
            ),
            false => {
                advice(format!("{text} the NameNode with the old or wrong value as a standby."))
            }
        };
        Some(Difference { found, step, prevents_takeover })
    });
    let datanodes = [(node, active), (active, node)].map(|(one, other)| datanodes(one, other));
    values.chain(datanodes.into_iter().flatten()).min_by_key(|found| !found.prevents_takeover)
}

fn datanodes(node: &NameNodeInfo, other: &NameNodeInfo) -> Option<Difference> {
    let missing = node.missing_datanodes(other);
    let first = missing.first().filter(|_| !node.has_just_started())?;
    let [id, other_id] = [node, other].map(|one| brief(&one.id));
    let count = missing.len();
    let total = other.facts()?.datanodes.as_ref()?.len();
    let found =
        format!("{id} does not use {count} of {other_id}'s {total} DataNodes, such as {first}");
    let step = advice(format!(
        "{found}. Compare the files in dfs.hosts and dfs.hosts.exclude on both hosts. Also check \
         that site files, DNS and firewalls let the DataNodes reach {}.",
        brief(&node.address)
    ));
    let prevents_takeover = node.is(NameNodeState::Standby) && count >= majority(total);
    Some(Difference { found, step, prevents_takeover })
}
