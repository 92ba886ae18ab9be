//! The rules for a nameservice with exactly one active NameNode.

use std::collections::BTreeSet;

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{JournalQuorum, PartFailure, PollError, SyncState, is_restricted, list};

use super::names::{advice, brief, step};
use super::{
    Opinion, Situation, agreement, blocks, checkpoints, edit_log, following, pressure, steps,
    takeover, writes,
};
use crate::model::namenode::{Health, NameNodeInfo};
use crate::model::verdict::{Level, Margin, Step, Writes};
use crate::model::zookeeper::ZooKeeperRole;

pub(super) fn judge(situation: &Situation<'_>, active: &NameNodeInfo) -> Opinion {
    let (namenodes, obstacles) = takeover::of_namenodes(situation, active);
    let mut findings = Findings::default();
    if situation.lacks_zookeeper_quorum() && writes::judge(situation) == Writes::Possible {
        findings.warn("HDFS still serves reads and writes.");
    }
    health(active, &mut findings);
    let is_automatic = !situation.ns.has_manual_failover();
    if is_automatic {
        lock(situation, active, &mut findings);
        if active.controller.is_down() {
            findings.warn("The controller of the active NameNode is not responding.");
        }
    }
    journal(situation, &mut findings);
    findings.warnings.extend(situation.ns.mismatch().map(|why| format!("However, {why}.")));
    let why: Vec<_> = obstacles.into_iter().map(|obstacle| obstacle.why).collect();
    // A standby in safe mode does take over if no other standby is ready.
    let is_in_safe_mode =
        |node: &NameNodeInfo| node.is(NameNodeState::Standby) && node.known_safe_mode().is_some();
    let is_diverged = |node| edit_log::is_diverged(situation, node);
    let ability = if situation.ns.namenodes.iter().any(is_diverged) {
        "take over without losing data"
    } else if situation.ns.namenodes.iter().any(is_in_safe_mode) {
        "accept writes"
    } else {
        "take over"
    };
    let is_late =
        |node: &&NameNodeInfo| node.is(NameNodeState::Standby) && node.is_health_check_late();
    for node in situation.ns.namenodes.iter().filter(is_late) {
        findings.warn(format!("The health check of {} has no result.", brief(&node.id)));
    }
    let will = match situation.ns.namenodes.iter().any(may_run_unseen) {
        true => "is known to be able to",
        false => "will",
    };
    match namenodes.spare {
        Some(0) => findings.warn(format!(
            "If the active NameNode fails, no standby {will} {ability}: {}.",
            why.join("; ")
        )),
        Some(_) => {}
        None => findings.missing.extend(why),
    }
    if is_automatic {
        failing_fencing(situation, active, &mut findings);
        zookeeper(situation, &mut findings);
    }

    let mut steps = steps::repairs(situation, active);
    let differences = situation.ns.namenodes.iter().map(|it| agreement::difference(situation, it));
    for difference in differences.flatten().filter(|found| !found.prevents_takeover) {
        findings.warn(format!("The NameNodes differ: {}.", difference.found));
        steps.push(difference.step);
    }
    steps.extend(datanodes(situation, active, &mut findings));
    steps.extend(vitals(situation, active, &mut findings));
    steps.extend(failed_parts(situation, &mut findings));
    let is_broken = !steps.is_empty();
    steps.extend(steps::fencing_tests(situation, active));
    let level = match findings.level() {
        None | Some(Level::Ok) if is_broken => Some(Level::Warning),
        Some(Level::Ok) if !steps.is_empty() => Some(Level::Warning),
        level => level,
    };
    let sentence = findings.sentence().unwrap_or_else(|| survival(situation, &namenodes));
    let id = brief(&active.id);
    let headline = match situation.journal_quorum {
        JournalQuorum::Lost => format!("{id} is active, but cannot write."),
        JournalQuorum::Unknown => format!("{id} is active, but may be unable to write."),
        JournalQuorum::Present | JournalQuorum::NotChecked => format!("{id} is active."),
    };
    Opinion { level, headline, sentence, namenodes, steps, ..Opinion::default() }
}

/// Whether an unresponsive NameNode may be slow, or may listen on another address, without a
/// controller that could report it.
fn may_run_unseen(node: &NameNodeInfo) -> bool {
    let may_be_slow = node.role.as_ref().is_err_and(PollError::may_be_overload);
    may_be_slow && node.controller.is_hadoop() || node.is_stopped() && node.controller.is_down()
}

/// The problems that the rules have found, and the information that is missing.
#[derive(Default)]
struct Findings {
    faults: Vec<String>,
    warnings: Vec<String>,
    missing: Vec<String>,
}

impl Findings {
    fn warn(&mut self, sentence: impl Into<String>) {
        self.warnings.push(sentence.into());
    }

    fn level(&self) -> Option<Level> {
        match self {
            _ if !self.faults.is_empty() => Some(Level::Trouble),
            _ if !self.warnings.is_empty() => Some(Level::Warning),
            _ if !self.missing.is_empty() => None,
            _ => Some(Level::Ok),
        }
    }

    /// Returns the findings of the highest severity as text, or `None` if there are no findings.
    fn sentence(&self) -> Option<String> {
        let worst = if self.faults.is_empty() { &self.warnings } else { &self.faults };
        match worst.as_slice() {
            [] if self.missing.is_empty() => None,
            [] => Some(format!(
                "Cannot determine whether HDFS can tolerate another failure: {}.",
                self.missing.join("; ")
            )),
            worst => Some(worst.join(" ")),
        }
    }
}

/// Returns a step for each failed part. The verdict's sentence, which the alerts quote, has room for
/// only one cause, and self-fencing matters most.
fn failed_parts(situation: &Situation<'_>, findings: &mut Findings) -> Vec<Step> {
    let mut failures = situation.ns.failed_parts();
    failures.sort_by_key(|(_, failure)| &*failure.part != PartFailure::SELF_FENCING);
    if let Some((daemon, first)) = failures.first() {
        let names = failures.iter().map(|(_, failure)| &*failure.part);
        let others: BTreeSet<_> = names.filter(|name| *name != &*first.part).collect();
        let others = match Vec::from_iter(others).join(", ") {
            names if names.is_empty() => names,
            names => format!(" Other failed parts: {names}."),
        };
        findings.warn(format!("In {daemon}, {first}.{others}"));
    }
    let remedy = PartFailure::REMEDY;
    failures
        .iter()
        .map(|(daemon, failure)| advice(format!("In {daemon}, {failure}; {remedy}.")))
        .collect()
}

/// Reports missing blocks, checkpoints that have stopped, stopped observers and pressure.
fn vitals(situation: &Situation<'_>, active: &NameNodeInfo, findings: &mut Findings) -> Vec<Step> {
    let nodes = &situation.ns.namenodes;
    let (sentence, first_steps) = blocks::finding(situation, active).unzip();
    findings.warnings.extend(sentence);
    let found = checkpoints::finding(situation, active)
        .into_iter()
        .chain(nodes.iter().filter_map(following::stopped_observer))
        .chain(nodes.iter().flat_map(pressure::findings));
    let (sentences, steps): (Vec<_>, Vec<_>) = found.unzip();
    findings.warnings.extend(sentences);
    first_steps.into_iter().flatten().chain(steps).collect()
}

/// Only the tools read the list of DataNodes. Safe mode has its own step for them.
fn datanodes(
    situation: &Situation<'_>,
    active: &NameNodeInfo,
    findings: &mut Findings,
) -> Option<Step> {
    if !active.has_lost_all_datanodes() || active.known_safe_mode().is_some() {
        return None;
    }
    findings.warn("No DataNode has sent a heartbeat for 30 s or more, so writes of data may fail.");
    let text = format!(
        "Check that the DataNodes are running, and that no firewall keeps them from {}:",
        brief(&active.address)
    );
    Some(step(text, situation.datanode_status(), Some("each DataNode host")))
}

fn health(active: &NameNodeInfo, findings: &mut Findings) {
    if let Some(error) = active.service_check.as_ref().err().filter(|error| error.is_fault()) {
        findings.missing.push(format!("a call to the client RPC port has failed ({error})"));
    }
    match &active.health {
        Ok(Health::Healthy) => {}
        Ok(Health::Unhealthy(why)) => {
            findings
                .warn(format!("The active NameNode is unhealthy: {}.", steps::stated_reason(why)));
        }
        Err(error) if error.is_restriction() => {}
        Err(error) if error.may_be_overload() => {
            findings
                .warn(format!("The health check of the active NameNode has no result: {error}."));
        }
        Err(error) if error.is_fault() => {
            findings.warn(format!("The health check of the active NameNode failed: {error}."));
        }
        Err(_) => {
            findings.missing.push("the active NameNode has not reported its health".to_owned());
        }
    }
}

/// Checks that the active NameNode holds the lock. An unreadable election is not reported by this
/// check, because it is already listed as an obstacle for the standbys.
fn lock(situation: &Situation<'_>, active: &NameNodeInfo, findings: &mut Findings) {
    let Some(election) = situation.election() else { return };
    let may_compete = |node: &NameNodeInfo| {
        node.id != active.id
            && (!node.controller.is_down() || takeover::may_controller_run(situation, node))
    };
    match situation.holder() {
        Some(holder) if *holder == *active.id => {}
        Some(holder) => {
            findings.warn(format!("However, {} holds the election lock.", brief(holder)));
        }
        // No controller takes the lock while automatic failover is paused.
        None if election.lock.is_none() && election.paused.is_some() => {}
        None if election.lock.is_none() && !situation.ns.namenodes.iter().any(may_compete) => {
            findings.warn("However, no NameNode holds the election lock.");
        }
        None if election.lock.is_none() => {
            findings.warn(
                "However, no NameNode holds the election lock, so a standby may take over at any \
                 moment.",
            );
        }
        None => findings.missing.push("the holder of the election lock is unknown".to_owned()),
    }
}

/// Warns about failing fencing methods if self-fencing or `shell(true)` still allows a failover.
fn failing_fencing(situation: &Situation<'_>, active: &NameNodeInfo, findings: &mut Findings) {
    let successors = situation.ns.namenodes.iter().filter(|other| {
        other.is(NameNodeState::Standby) && !takeover::is_blocked(situation, active, other)
    });
    for other in successors {
        let obstacle = takeover::fencing(situation, active, other);
        let Some(obstacle) = obstacle.filter(|obstacle| obstacle.is_known) else { continue };
        let consequence = match takeover::waits_for_self_fencing(active, other) {
            true => "so a failover will take several seconds longer",
            false if !other.skips_fencing_of(active) => continue,
            false => "but shell(true) will let a failover continue, which can cause split-brain",
        };
        findings.warn(format!("{}, {consequence}.", obstacle.why));
    }
}

fn journal(situation: &Situation<'_>, findings: &mut Findings) {
    let Margin { spare, silent, .. } = situation.journal;
    let journal = &situation.ns.journal;
    // A lagging node makes the result uncertain, because the writer may still be sending to it.
    let is_certain = silent == 0
        && !journal
            .nodes
            .iter()
            .any(|node| node.is(SyncState::Lagging) || node.is(SyncState::Resuming));
    let is_unchecked = journal.configuration_error.is_some()
        || journal.nodes.iter().any(|node| is_restricted(&node.state));
    match spare {
        Some(spare) if spare < 0 => {
            let abort = match situation.journal_quorum {
                JournalQuorum::Lost if silent == 0 => "The NameNode aborts",
                JournalQuorum::Lost => {
                    "Unless only a firewall rejects this host, the NameNode aborts"
                }
                _ => "The NameNode may abort",
            };
            let shortage = writes::describe_shortage(situation);
            findings.faults.push(format!("{shortage} {abort} at its next write."));
        }
        Some(0) => findings.warn(match is_certain {
            true => "Losing one more JournalNode would make HDFS unavailable.",
            false => "Losing one more JournalNode could make HDFS unavailable.",
        }),
        Some(_) => {}
        None if is_unchecked => {}
        None => findings.missing.push("the list of JournalNodes is unknown".to_owned()),
    }
}

/// Checks how many more ZooKeeper servers may fail. A lost quorum is already listed as an obstacle
/// for the standbys.
fn zookeeper(situation: &Situation<'_>, findings: &mut Findings) {
    let Margin { spare, silent, total, .. } = situation.zookeeper;
    let servers = &situation.cluster.zookeeper.servers;
    let is_unchecked = is_restricted(&situation.ns.election) && servers.is_empty()
        || servers.iter().any(|server| server.role == ZooKeeperRole::Restricted);
    match spare {
        Some(0) => findings.warn(match silent {
            0 => "Losing one more ZooKeeper server would disable automatic failover.",
            _ => "Losing one more ZooKeeper server could disable automatic failover.",
        }),
        Some(_) => {}
        None if is_unchecked => {}
        None if total > 0 && silent == total => {
            findings.missing.push("no ZooKeeper server has reported its role".to_owned());
        }
        None => findings.missing.push("not all ZooKeeper voters could be checked".to_owned()),
    }
}

/// Returns a sentence that states how many more failures the nameservice can tolerate. Each margin
/// must be either unknown or at least one.
fn survival(situation: &Situation<'_>, namenodes: &Margin) -> String {
    let kinds = [
        (namenodes.spare, "NameNode"),
        (situation.journal.spare, "JournalNode"),
        (situation.zookeeper.spare, "ZooKeeper server"),
    ];
    let least = kinds.iter().filter_map(|(spare, _)| *spare).min().unwrap_or(0);
    let weakest = kinds.iter().filter(|(spare, _)| *spare == Some(least));
    let weakest: Vec<_> = weakest
        .map(|(_, kind)| if least == 1 { (*kind).to_owned() } else { format!("{kind}s") })
        .collect();
    let number = match least {
        1 => "one".to_owned(),
        2 => "two".to_owned(),
        _ => least.to_string(),
    };
    let servers = list(&weakest, "or");
    let mut sentence = format!("HDFS can tolerate the loss of {number} more {servers}.");
    if situation.ns.has_manual_failover() {
        sentence += " Failover is manual: if the active NameNode fails, HDFS is down until you \
            make a standby active.";
    }
    format!("Based on the checks that could be run, {sentence} Writes to DataNodes are not tested.")
}
