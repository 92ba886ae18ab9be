//! Margins: the number of JournalNodes and servers of ZooKeeper that may still fail.

use crate::cluster::verdict::Margin;
use crate::overview::model::{JournalNode, JournalNodeState, Nameservice, ZooKeeper};

/// Whether a writer counts on a JournalNode.
pub(super) fn is_in_step(node: &JournalNode) -> bool {
    node.state == Some(JournalNodeState::Ok) && node.standing.as_deref() != Some("out-of-step")
}

/// Whether a JournalNode has said how it is.
pub(super) fn has_answered(node: &JournalNode) -> bool {
    !matches!(node.state, None | Some(JournalNodeState::Unreachable))
}

pub(super) fn of_journalnodes(ns: &Nameservice) -> Margin {
    let nodes = &ns.journal.nodes;
    let margin = Margin {
        total: count(nodes.iter()),
        working: count(nodes.iter().filter(|node| is_in_step(node))),
        silent: count(nodes.iter().filter(|node| !has_answered(node))),
        needed: ns.journal.needed.unwrap_or(0),
        ..Margin::default()
    };
    let detail = match margin.total {
        0 => "no JournalNode is known".to_owned(),
        total => format!("{} of {total} in step{}", margin.working, needed(&margin)),
    };
    complete(margin, detail)
}

/// An election that could be read proves a majority, whatever the servers say of themselves.
pub(super) fn of_zookeeper(zookeeper: &ZooKeeper, was_read: bool) -> Margin {
    let (Some(total), Some(working)) = (zookeeper.voters, zookeeper.voters_up) else {
        return complete(Margin::default(), "the voters are not known".to_owned());
    };
    let is_silent = |role: Option<&str>| role != Some("not serving");
    let servers = zookeeper.servers.iter();
    let silent = servers.filter(|one| one.error.is_some() && is_silent(one.role.as_deref()));
    let margin = Margin {
        total,
        working,
        silent: count(silent).min(total.saturating_sub(working)),
        needed: zookeeper.majority.unwrap_or(0),
        ..Margin::default()
    };
    let detail = format!("{working} of {total} vote{}", needed(&margin));
    let margin = complete(margin, detail);
    if was_read && margin.spare.is_some_and(|spare| spare < 0) {
        return Margin { spare: None, summary: summary(None).into(), ..margin };
    }
    margin
}

/// Fills in what follows from the counts.
fn complete(margin: Margin, detail: String) -> Margin {
    // If no server answers, the fault may be on the side that asks.
    let is_known = margin.needed > 0 && margin.total > 0 && margin.silent < margin.total;
    let signed = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
    let spare = is_known.then(|| signed(margin.working) - signed(margin.needed));
    Margin { spare, summary: summary(spare).into(), detail: detail.into(), ..margin }
}

/// `spare` in words.
pub(super) fn summary(spare: Option<i64>) -> String {
    match spare {
        None => "Not known".to_owned(),
        Some(0) => "None can fail".to_owned(),
        Some(spare) if spare < 0 => format!("{} too few", spare.unsigned_abs()),
        Some(spare) => format!("{spare} more can fail"),
    }
}

fn needed(margin: &Margin) -> String {
    if margin.needed > 0 { format!(", {} needed", margin.needed) } else { String::new() }
}

pub(super) fn count<T>(items: impl Iterator<Item = T>) -> u64 {
    items.count() as u64
}
