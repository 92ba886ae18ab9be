//! Margins: the number of JournalNodes and ZooKeeper servers that can still fail.

use hadoop_conf::is_majority_lost;
use hadoop_peers::state::{JournalQuorum, PollErrorKind, is_restricted};

use super::names::{holder, namenode};
use crate::model::namenode::NameNodeInfo;
use crate::model::nameservice::NameserviceInfo;
use crate::model::verdict::Margin;
use crate::model::zookeeper::{EnsembleInfo, ZooKeeperRole};

const UNKNOWN_FROM_HERE: &str = "Unknown from this host";

/// Whether a NameNode is active, or does not report its role and may be active. If a failover is in
/// progress or an unresponsive NameNode has lost the lock, only the next writer matters.
pub(super) fn may_have_writer(ns: &NameserviceInfo) -> bool {
    let may_be_active = |node: &NameNodeInfo| {
        let may_hold_lock = ns.election.is_err() || holder(ns) == Some(&*node.id);
        let is_plausible = may_hold_lock || node.is_presumed_active() || is_restricted(&node.role);
        node.role.is_err() && !node.is_stopped() && is_plausible
    };
    let may_write =
        |node: &NameNodeInfo| node.is_active() || ns.failover.is_none() && may_be_active(node);
    ns.namenodes.is_empty() || !ns.may_be_in_transition && ns.namenodes.iter().any(may_write)
}

/// Whether an old active NameNode that has not been fenced yet may still be writing. It may be using
/// fewer JournalNodes than the next writer could.
fn may_have_old_writer(ns: &NameserviceInfo) -> bool {
    let fencing = ns.failover.as_ref().filter(|run| run.transition_began_ms().is_none());
    let old = ns.to_be_fenced.as_ref().or_else(|| fencing?.from.as_ref());
    // If fencing fails although the port refuses connections, a firewall may be refusing them.
    let is_blocked = fencing.is_some_and(|run| run.reason.is_some());
    let may_run = |node: &NameNodeInfo| node.role.is_err() && (is_blocked || !node.is_stopped());
    old.is_some_and(|old| ns.namenode(namenode(old)).is_none_or(may_run))
}

/// Returns the label for JournalNodes that count as working: "in sync" or "available".
pub(super) fn working_state(ns: &NameserviceInfo) -> &'static str {
    if may_have_writer(ns) { "in sync" } else { "available" }
}

/// Returns how many more JournalNodes may fail.
pub(super) fn of_journalnodes(ns: &NameserviceInfo) -> Margin {
    let nodes = &ns.journal.nodes;
    let has_writer = may_have_writer(ns);
    let margin = Margin {
        total: count(nodes.iter()),
        working: count(nodes.iter().filter(|node| node.works(has_writer))),
        silent: count(nodes.iter().filter(|node| node.state.is_err())),
        needed: ns.journal.needed.unwrap_or(0),
        ..Margin::default()
    };
    let quorum = ns.journal_quorum(has_writer);
    let is_short = matches!(quorum, JournalQuorum::Lost | JournalQuorum::Unknown);
    if !is_short && nodes.iter().any(|node| is_restricted(&node.state)) {
        return unchecked(margin);
    }
    let detail = match margin.total {
        0 => "the list of JournalNodes is unknown".to_owned(),
        total => format!("{} of {total} {}{}", margin.working, working_state(ns), needed(&margin)),
    };
    let margin = complete(margin, detail);
    let unknown = |margin| Margin { spare: None, summary: summary(None).into(), ..margin };
    match quorum {
        JournalQuorum::Unknown => Margin { summary: UNKNOWN_FROM_HERE.into(), ..margin },
        JournalQuorum::NotChecked => unknown(margin),
        JournalQuorum::Present if !has_writer && may_have_old_writer(ns) => unknown(margin),
        JournalQuorum::Present | JournalQuorum::Lost => margin,
    }
}

/// Marks a margin as unknown because this user is not allowed to read the state of every server.
fn unchecked(margin: Margin) -> Margin {
    let summary = summary(None).into();
    let detail = "not all servers could be checked".into();
    Margin { spare: None, summary, detail, ..margin }
}

/// Returns the margin of the ensemble. If the election could be read, the ensemble has a quorum,
/// regardless of the roles that its servers report.
pub(super) fn of_zookeeper(zookeeper: &EnsembleInfo, was_read: bool) -> Margin {
    let (Some(total), Some(working)) = (zookeeper.voters, zookeeper.voters_up) else {
        return complete(
            Margin::default(),
            "the voting members of the ensemble are unknown".to_owned(),
        );
    };
    let servers = zookeeper.servers.iter();
    let silent = servers.filter(|one| one.error.is_some() && one.role != ZooKeeperRole::NotServing);
    let margin = Margin {
        total,
        working,
        silent: count(silent).min(total.saturating_sub(working)),
        needed: zookeeper.majority.unwrap_or(0),
        ..Margin::default()
    };
    if zookeeper.servers.iter().any(|server| server.role == ZooKeeperRole::Restricted) {
        return unchecked(margin);
    }
    let detail = format!("{working} of {total} voters available{}", needed(&margin));
    let margin = complete(margin, detail);
    let has_unlisted_voters = (1..total).contains(&count(zookeeper.servers.iter()));
    if was_read && margin.spare.is_some_and(|spare| spare < i64::from(has_unlisted_voters)) {
        return Margin { spare: None, summary: summary(None).into(), ..margin };
    }
    if margin.spare.is_none_or(|spare| spare >= 0) {
        return margin;
    }
    // A server without a quorum runs, but reports no role. It is therefore unknown how many of the
    // running servers have a vote, and how many more are needed.
    let is_running = |role: &ZooKeeperRole| !matches!(role, ZooKeeperRole::Unreachable(_));
    let running = zookeeper.servers.iter().filter(|server| is_running(&server.role)).count();
    let summary = if is_quorum_lost(zookeeper) { "No quorum" } else { UNKNOWN_FROM_HERE };
    let detail = format!("{running} of {} servers responding", zookeeper.servers.len());
    let is_stopped =
        |role: &ZooKeeperRole| *role == ZooKeeperRole::Unreachable(PollErrorKind::Refused);
    let stopped = count(zookeeper.servers.iter().filter(|server| is_stopped(&server.role)));
    let working = (running as u64).min(margin.needed.saturating_sub(1));
    let silent = total.saturating_sub(working + stopped);
    Margin {
        spare: Some(-1),
        working,
        silent,
        summary: summary.into(),
        detail: detail.into(),
        ..margin
    }
}

/// Whether no server is serving, and some response shows that the ensemble has no quorum.
pub(super) fn is_quorum_lost(zookeeper: &EnsembleInfo) -> bool {
    let roles = || zookeeper.servers.iter().map(|server| &server.role);
    let refusing = roles().filter(|it| **it == ZooKeeperRole::Unreachable(PollErrorKind::Refused));
    let has_evidence = roles().any(|role| *role == ZooKeeperRole::NotServing)
        || is_majority_lost(refusing.count(), zookeeper.servers.len());
    has_evidence && !roles().any(|role| matches!(role, ZooKeeperRole::Serving(_)))
}

/// Returns the margin of the ensemble for a nameservice with manual failover.
pub(super) fn of_unused_zookeeper() -> Margin {
    Margin { summary: "Not used".into(), detail: "failover is manual".into(), ..Margin::default() }
}

/// Computes the `spare` and `summary` fields from the server counts.
fn complete(margin: Margin, detail: String) -> Margin {
    let is_known = margin.needed > 0 && margin.total > 0;
    let signed = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
    let spare = is_known.then(|| signed(margin.working) - signed(margin.needed));
    Margin { spare, summary: summary(spare).into(), detail: detail.into(), ..margin }
}

/// Formats the number of spare servers for an operator.
pub(super) fn summary(spare: Option<i64>) -> String {
    match spare {
        None => "Unknown".to_owned(),
        Some(0) => "None can fail".to_owned(),
        Some(spare) if spare < 0 => format!("{} more needed", spare.unsigned_abs()),
        Some(spare) => format!("{spare} more can fail"),
    }
}

fn needed(margin: &Margin) -> String {
    if margin.needed > 0 { format!(", {} needed", margin.needed) } else { String::new() }
}

pub(super) fn count<T>(items: impl Iterator<Item = T>) -> u64 {
    items.count() as u64
}
