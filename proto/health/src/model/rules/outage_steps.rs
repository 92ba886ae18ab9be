//! The steps that make a NameNode active again.
//!
//! The last active NameNode needs no fencing once it runs as a standby. If its host responds, the
//! steps therefore start that NameNode and its controller, and manual fencing is the last resort.

use hadoop_peers::ha_service::NameNodeState;

use super::commands::{Daemon, Verb};
use super::names::{advice, argument, brief, namenode, step};
use super::{Situation, edit_log, steps};
use crate::model::election::OngoingFailover;
use crate::model::namenode::NameNodeInfo;
use crate::model::verdict::Step;

/// Returns the repair steps for all servers, except for the NameNode with the ID `skipped`.
pub(super) fn repairs(situation: &Situation<'_>, skipped: Option<&str>) -> Vec<Step> {
    let ns = situation.ns;
    let old = last_active(situation).map(|old| &old.id);
    let mut nodes: Vec<_> = ns.namenodes.iter().filter(|node| skipped != Some(&*node.id)).collect();
    nodes.sort_by_key(|node| Some(&node.id) != old);
    let (silent, others): (Vec<_>, Vec<_>) =
        nodes.into_iter().partition(|node| ns.is_on_silent_host(&node.address));
    let mut steps = steps::servers(situation, None);
    steps.extend(others.iter().flat_map(|node| steps::namenode_and_host(situation, node)));
    // A controller that holds the lock is running, even if it does not respond.
    let stopped =
        others.iter().filter(|node| node.is_stopped() && situation.holder() != Some(&*node.id));
    let stopped = stopped.filter(|node| node.controller.is_down() && ns.needs_controller(node));
    steps.extend(stopped.map(|node| steps::start_controller(situation, node)));
    steps.extend(silent.iter().flat_map(|node| steps::namenode_and_host(situation, node)));
    steps.extend(edit_log::unknown_beginning(situation));
    steps.dedup();
    steps
}

/// Returns the steps for an outage in which no controller reports that fencing has failed.
pub(super) fn for_election(situation: &Situation<'_>, run: Option<&OngoingFailover>) -> Vec<Step> {
    let mut steps = repairs(situation, None);
    if situation.may_have_journal_quorum() {
        steps.extend(hung_controller(situation, run));
        steps.extend(unblock_hadoop_controllers(situation));
    }
    steps
}

/// Hadoop's ZKFC takes the lock again after each failure to fence, and reports no failure. A
/// takeover that looks new may therefore have been failing for hours.
pub(super) fn during_hadoop_takeover(situation: &Situation<'_>) -> Option<Vec<Step>> {
    let last_resort = unblock_hadoop_controllers(situation)?;
    let wait = advice(
        "Wait for the failover to complete. Hadoop's ZKFC does not report failed attempts, so \
         follow the next steps if HDFS has been unavailable for two minutes.",
    );
    Some([vec![wait], repairs(situation, None), vec![last_resort]].concat())
}

/// Returns the steps for a failover that is blocked because `old` cannot be fenced. `confirm-fenced`
/// is suggested only if `old` is unresponsive, and only after a step that ensures that it is down.
pub(super) fn after_failed_fencing(
    situation: &Situation<'_>,
    old: &str,
    run: &OngoingFailover,
) -> Vec<Step> {
    let name = brief(old);
    let next = namenode(&run.to);
    let target = situation.ns.namenode(old);
    let tests = target.iter().flat_map(|target| &target.fencing).filter(|test| *test.by == *next);
    let mut steps: Vec<_> = tests.filter_map(|test| steps::remedy(situation, test)).collect();
    if target.is_some_and(|target| target.role.is_ok() && !target.is_stopped_or_loading()) {
        steps.extend(repairs(situation, Some(old)));
        return steps;
    }
    let host = situation.host_of(old).map_or_else(|| format!("the host of {name}"), brief);
    let is_login_refused = run.reason.as_deref().is_some_and(is_login_refused);
    let is_stopped = target.is_some_and(NameNodeInfo::is_stopped_or_loading);
    if steps.is_empty() && (is_login_refused || is_stopped) {
        let failure = match is_login_refused {
            true => format!("The SSH login from {} to {host} failed.", brief(next)),
            false => format!("{host} responds, but fencing has failed."),
        };
        let text = format!("{failure} To find the cause, test fencing:");
        steps.push(step(text, "zkfc-rs check-fence", situation.host_of(next)));
    }
    if is_stopped {
        // A firewall can also refuse connections, and a large NameNode takes long to start.
        let stop = if target.is_some_and(NameNodeInfo::is_stopped) { "" } else { "stop it, and " };
        let text = format!(
            "If no NameNode becomes active, or you cannot wait for {name} to start, {stop}verify on \
             {host} that {name} is not running. Only then, mark it as fenced:"
        );
        return [repairs(situation, None), steps, vec![confirm(situation, old, text)]].concat();
    }
    steps.push(if is_login_refused {
        let text = format!("Alternatively, make sure that {name} is not running:");
        let unknown = NameNodeInfo::new(old.into(), "".into());
        let stop = situation.command(Daemon::NameNode(target.unwrap_or(&unknown)), Verb::Stop);
        step(text, stop, situation.host_of(old))
    } else {
        advice(format!("Power off {host} to make sure that it is down."))
    });
    let text = format!("Only after you have verified that {name} is down, mark it as fenced:");
    steps.push(confirm(situation, old, text));
    // If no standby can take over, the last active NameNode must return after all.
    let is_unusable = |node: &NameNodeInfo| super::host::fault(situation, node).is_some();
    let needs_old =
        situation.ns.is_every_standby_unhealthy() || candidates(situation).all(is_unusable);
    steps.extend(repairs(situation, (!needs_old).then_some(old)));
    steps
}

fn confirm(situation: &Situation<'_>, old: &str, text: String) -> Step {
    let nameservice = match situation.has_several_nameservices() {
        true => argument(&situation.ns.name, "NAMESERVICE") + "/",
        false => String::new(),
    };
    step(text, format!("zkfc-rs confirm-fenced {nameservice}{}", argument(old, "NAMENODE")), None)
}

/// Returns the step for a controller that has held the lock for too long without a promotion.
/// Hadoop's sshfence can hang forever, and so can a fencing script.
fn hung_controller(situation: &Situation<'_>, run: Option<&OngoingFailover>) -> Option<Step> {
    let holder = candidates(situation).find(|node| situation.holder() == Some(&*node.id))?;
    let id = brief(&holder.id);
    let at = situation.host_of(&holder.id);
    if holder.controller.is_hadoop() {
        let text = format!(
            "Hadoop's ZKFC for {id} holds the lock, but has not promoted its NameNode. If its log \
             shows no progress for two minutes, restart it:"
        );
        return Some(step(text, situation.command(Daemon::Controller(holder), Verb::Restart), at));
    }
    let text = format!(
        "The controller for {id} has not finished fencing. If its log shows a fencing script that \
         hangs, kill the script:"
    );
    let is_fencing = run?.phases.fence_ms.is_none() && situation.ns.to_be_fenced.is_some();
    is_fencing.then(|| step(text, situation.command(Daemon::Controller(holder), Verb::ShowLog), at))
}

/// Returns the last resort if only Hadoop's ZKFC can take over, which ignores `confirm-fenced`.
fn unblock_hadoop_controllers(situation: &Situation<'_>) -> Option<Step> {
    let is_absent =
        |old: &&NameNodeInfo| old.role.is_err() && !old.is_hidden() || old.is_stopped_or_loading();
    let old = last_active(situation).filter(is_absent)?;
    let are_all_hadoop = candidates(situation).next().is_some()
        && candidates(situation).all(|node| node.controller.is_hadoop());
    let text = format!(
        "If no NameNode becomes active, read the log of Hadoop's ZKFC. If it keeps failing to \
         fence {id}, and {id} cannot be started, verify that {id} is down. Only then, delete the \
         breadcrumb: see \"Confirm fencing manually\" in docs/recovery.md.",
        id = brief(&old.id)
    );
    are_all_hadoop.then(|| advice(text))
}

/// Returns the standbys whose controllers may take part in the election.
fn candidates<'a>(situation: &Situation<'a>) -> impl Iterator<Item = &'a NameNodeInfo> {
    let nodes = situation.ns.namenodes.iter();
    nodes.filter(|node| node.is(NameNodeState::Standby) && !node.controller.is_down())
}

fn last_active<'a>(situation: &Situation<'a>) -> Option<&'a NameNodeInfo> {
    situation.ns.namenode(namenode(situation.ns.to_be_fenced.as_deref()?))
}

/// Whether SSH reached the host, but the login failed.
fn is_login_refused(reason: &str) -> bool {
    let refusals = ["Permission denied", "Host key verification failed", "authentication failures"];
    refusals.iter().any(|refusal| reason.contains(refusal))
}
