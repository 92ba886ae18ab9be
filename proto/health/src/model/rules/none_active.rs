//! The rules for a nameservice in which no NameNode reports that it is active.

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{PollError, PollErrorKind, Suspension, error_kind, is_restricted, list};

use super::margins::is_quorum_lost;
use super::names::{advice, argument, brief, namenode, step};
use super::{
    Opinion, Situation, host, not_serving, outage_steps, starting, steps, takeover, writes,
};
use crate::model::election::OngoingFailover;
use crate::model::namenode::{Condition, Health, NameNodeInfo};
use crate::model::verdict::{Level, Margin, Step};

/// A failover that takes longer than this needs an operator's attention.
const FAILOVER_TIMEOUT_MS: u64 = 60_000;

/// The threshold above which the duration of an ongoing transition to active is displayed.
const SLOW_TRANSITION_MS: u64 = 3000;

/// The time within which a planned failover passes the lock on, after the old active NameNode has
/// stepped down.
const HAND_OVER_TIMEOUT_MS: u64 = 5000;

pub(super) fn judge(situation: &Situation<'_>) -> Opinion {
    let nodes = &situation.ns.namenodes;
    // A NameNode that is known to be stopped cannot be active.
    let may_run = |node: &&NameNodeInfo| node.role.is_err() && !node.is_stopped();
    let silent: Vec<_> = nodes.iter().filter(may_run).collect();
    // A controller can still report its failed attempts after its own NameNode has exited.
    let is_abandoned = |run: &OngoingFailover| {
        let next = situation.ns.namenode(namenode(&run.to));
        run.reason.is_some() && next.is_some_and(NameNodeInfo::is_stopped)
    };
    if let Some(run) = situation.ns.failover.as_ref().filter(|run| !is_abandoned(run)) {
        let age_ms = situation.cluster.at_ms.saturating_sub(run.began_ms);
        // The timeout no longer applies once the transition has begun, because the controller
        // enforces its own.
        let is_in_time = age_ms <= FAILOVER_TIMEOUT_MS || run.transition_began_ms().is_some();
        return if run.reason.is_none() && is_in_time && situation.may_have_journal_quorum() {
            under_way(situation, run)
        } else {
            down(situation, &silent, Some(run))
        };
    }
    if silent.iter().any(|node| is_restricted(&node.role)) {
        return roles_unchecked(situation);
    }
    let has_failed = |node: &NameNodeInfo| node.role.as_ref().is_err_and(PollError::is_fault);
    if silent.len() == nodes.len() && !nodes.iter().any(has_failed) {
        return not_polled(situation);
    }
    if let [node] = silent[..]
        && let Some(Condition::Suspended(suspension)) = &node.condition
        && suspension.is_by_controller()
    {
        return self_fenced(situation, node, suspension);
    }
    let by = brief(&situation.cluster.by);
    if let Some(node) = nodes.iter().find(|node| node.is_presumed_active()) {
        let mut why = format!(
            "This NameNode was active at its last response, but is slow or unreachable from {by}."
        );
        if node.known_safe_mode().is_some() {
            why.push_str(" Its web page shows that it is in safe mode, so writes fail.");
        }
        return maybe(situation, brief(&node.id), why + &outlook(situation, &node.id));
    }
    let lacks_ticket =
        |node: &&NameNodeInfo| error_kind(&node.role) == Some(PollErrorKind::LateTicket);
    if !silent.is_empty() && silent.iter().all(lacks_ticket) {
        let why = format!("{by} has not obtained a Kerberos ticket for the NameNodes in time.");
        let mut opinion = unconfirmed(situation, String::new(), why);
        opinion.steps.insert(0, steps::check_kdc(situation));
        return Opinion { headline: "The active NameNode is unknown.".to_owned(), ..opinion };
    }
    if let Some(holder) = situation.holder().filter(|id| silent.iter().any(|node| *node.id == **id))
    {
        let why = format!("This NameNode holds the election lock but is not responding to {by}.");
        let is_gone =
            situation.host_of(holder).is_some_and(|it| situation.ns.is_on_silent_host(it));
        let opinion = if is_gone { unconfirmed } else { maybe };
        return opinion(situation, brief(holder), why + &outlook(situation, holder));
    }
    if situation.election().is_none() && !silent.is_empty() {
        if silent.len() == nodes.len() {
            let other =
                if situation.has_asked_zookeeper() { "ZooKeeper" } else { "any controller" };
            let why = format!(
                "{by} cannot reach {other} either, and may be isolated by a network partition."
            );
            let headline = "No NameNode is responding.".to_owned();
            return Opinion { headline, ..unconfirmed(situation, String::new(), why) };
        }
        let names: Vec<_> = silent.iter().map(|node| brief(&node.id)).collect();
        let why = format!(
            "Requests from {by} are getting no response, and the holder of the election lock is \
             unknown."
        );
        return unconfirmed(situation, list(&names, "or"), why);
    }
    stepped_down(situation).unwrap_or_else(|| down(situation, &silent, None))
}

/// Handles a poll that may have read the roles and the JournalNodes on both sides of a transition.
pub(super) fn in_transition(situation: &Situation<'_>, active: &[&NameNodeInfo]) -> Opinion {
    let names: Vec<_> = active.iter().map(|node| brief(&node.id)).collect();
    let sentence = format!(
        "{} reported the active state, but the other servers do not confirm that yet. This is \
         normal during a transition.",
        list(&names, "and")
    );
    changing(situation, "The active NameNode may be changing.", sentence, None)
}

/// Handles the moment of a planned failover in which no controller is taking over yet.
fn stepped_down(situation: &Situation<'_>) -> Option<Opinion> {
    let ns = situation.ns;
    let is_recent = |node: &&NameNodeInfo| {
        let since_ms = node.known_progress().since_ms;
        since_ms.is_some_and(|at| situation.cluster.at_ms.abs_diff(at) < HAND_OVER_TIMEOUT_MS)
    };
    let old = not_serving::candidates(situation).find(is_recent)?;
    let is_next =
        |node: &NameNodeInfo| node.id != old.id && takeover::readiness(situation, node).is_none();
    let can_take_over = situation.may_have_journal_quorum()
        && !ns.has_manual_failover()
        && situation.election().is_some_and(|election| election.paused.is_none())
        && ns.namenodes.iter().all(|node| node.role.is_ok())
        && not_serving::candidates(situation).any(is_next);
    let sentence = format!("{} has just become standby.", brief(&old.id));
    can_take_over.then(|| changing(situation, "No NameNode is active yet.", sentence, Some(-1)))
}

fn changing(
    situation: &Situation<'_>,
    headline: &str,
    sentence: String,
    spare: Option<i64>,
) -> Opinion {
    Opinion {
        level: Some(Level::Warning),
        headline: headline.to_owned(),
        sentence,
        namenodes: margin(situation, spare),
        steps: vec![step(
            "Wait for ten seconds, and check the status again:",
            "zkfc-rs status",
            None,
        )],
        ..Opinion::default()
    }
}

/// Handles the case where the NameNodes are running, but this user is not allowed to read their HA
/// states.
fn roles_unchecked(situation: &Situation<'_>) -> Opinion {
    let holder =
        situation.holder().map(|holder| format!(" {} holds the election lock.", brief(holder)));
    let mut steps =
        vec![step("Check the status again as the HDFS superuser:", "zkfc-rs status", None)];
    steps.extend(outage_steps::repairs(situation, None));
    let shortage = (!situation.may_have_journal_quorum())
        .then(|| format!(" {}", writes::describe_shortage(situation)));
    Opinion {
        level: match shortage {
            Some(_) => Some(Level::Trouble),
            None => (steps.len() > 1).then_some(Level::Warning),
        },
        headline: "The active NameNode is unknown.".to_owned(),
        sentence: format!(
            "The current user is not allowed to read the HA state of the NameNodes.{}{}",
            holder.unwrap_or_default(),
            shortage.unwrap_or_default()
        ),
        namenodes: margin(situation, None),
        steps,
        ..Opinion::default()
    }
}

/// Handles the case where self-fencing has suspended the only NameNode that could be active.
fn self_fenced(situation: &Situation<'_>, node: &NameNodeInfo, suspension: &Suspension) -> Opinion {
    let name = brief(&node.id);
    let mut steps = steps::servers(situation, None);
    steps.push(steps::end_suspension(node, suspension));
    Opinion {
        level: Some(Level::Trouble),
        headline: "No NameNode is serving.".to_owned(),
        sentence: format!("{name} was {}.", suspension.description()),
        since_ms: situation.ns.down_since_ms,
        namenodes: margin(situation, Some(-1)),
        steps,
    }
}

/// Handles the case where a standby is taking over and nothing has gone wrong so far.
fn under_way(situation: &Situation<'_>, run: &OngoingFailover) -> Opinion {
    let next = brief(namenode(&run.to));
    let sentence = match &run.from {
        Some(from) => format!("{next} is taking over from {}.", brief(namenode(from))),
        None => format!("{next} is taking over."),
    };
    let transition_ms =
        run.transition_began_ms().map(|at| situation.cluster.at_ms.saturating_sub(at));
    let (sentence, wait) = match transition_ms.filter(|ms| *ms >= SLOW_TRANSITION_MS) {
        Some(ms) => (
            format!("{next} is becoming active ({} s so far).", ms / 1000),
            "Wait for the transition to complete. On a large cluster, replaying edits and \
             computing quotas can take several minutes.",
        ),
        None => (sentence, "Wait for the failover to complete."),
    };
    let late = step(
        "If the failover takes longer than a minute, check the status again:",
        "zkfc-rs status",
        None,
    );
    let steps =
        outage_steps::during_hadoop_takeover(situation).unwrap_or_else(|| vec![advice(wait), late]);
    Opinion {
        level: Some(Level::Warning),
        headline: "No NameNode is active yet.".to_owned(),
        sentence,
        since_ms: Some(run.began_ms),
        namenodes: margin(situation, Some(-1)),
        steps,
    }
}

/// Describes what will happen if the lock holder stays unresponsive.
fn outlook(situation: &Situation<'_>, holder: &str) -> String {
    let Some(holder) = situation.ns.namenode(holder) else { return String::new() };
    if holder.health == Ok(Health::Healthy) {
        return " The NameNode is still passing its health checks, so no failover will occur."
            .to_owned();
    }
    let has_controller = holder.controller.listens.is_ok();
    let is_paused = situation.election().is_some_and(|election| election.paused.is_some());
    match situation.ns.health_timeout_ms.filter(|_| has_controller) {
        Some(_) if is_paused => {
            " If the NameNode has failed, no standby will take over, because automatic failover \
             is paused."
                .to_owned()
        }
        Some(limit_ms) => format!(
            " A failover begins only after the NameNode has not responded to its controller for at \
             least {} s.",
            limit_ms.div_ceil(1000)
        ),
        None => String::new(),
    }
}

/// Reports that the NameNodes in `who` are unresponsive but may still be active.
fn maybe(situation: &Situation<'_>, who: String, why: String) -> Opinion {
    let mut steps = vec![elsewhere(situation)];
    steps.extend(situation.ns.namenodes.iter().filter_map(|node| steps::hidden(situation, node)));
    steps.extend(steps::servers(situation, None));
    let (level, sentence) = match situation.may_have_journal_quorum() {
        true => (Level::Warning, why),
        false => (Level::Trouble, format!("{} {why}", writes::describe_shortage(situation))),
    };
    Opinion {
        level: Some(level),
        headline: format!("{who} may be active."),
        sentence,
        namenodes: margin(situation, None),
        steps,
        ..Opinion::default()
    }
}

/// Like [`maybe`], but without any sign of life from the NameNode's host. The severity is that of an
/// outage, because the loss of a further host must not make an outage look milder.
fn unconfirmed(situation: &Situation<'_>, who: String, why: String) -> Opinion {
    let mut opinion = Opinion { level: Some(Level::Trouble), ..maybe(situation, who, why) };
    let stopped = situation.ns.namenodes.iter().filter(|node| node.is_stopped());
    opinion.steps.extend(stopped.flat_map(|node| steps::namenode_and_host(situation, node)));
    opinion
}

/// Returns an assessment without a severity level.
fn not_polled(situation: &Situation<'_>) -> Opinion {
    Opinion {
        headline: "No status is available yet.".to_owned(),
        sentence: "No NameNode has been polled.".to_owned(),
        namenodes: margin(situation, None),
        steps: vec![elsewhere(situation)],
        ..Opinion::default()
    }
}

fn elsewhere(situation: &Situation<'_>) -> Step {
    let text = format!("Check the status from a host other than {}:", brief(&situation.cluster.by));
    step(text, "zkfc-rs status", None)
}

fn down(
    situation: &Situation<'_>,
    silent: &[&NameNodeInfo],
    run: Option<&OngoingFailover>,
) -> Opinion {
    let headline = match silent {
        _ if run.is_none() && situation.unreachable_holder().is_some() => {
            "No NameNode is known to be active."
        }
        [] => "No NameNode is active.",
        _ if run.is_some() => "No NameNode is active.",
        _ if silent.len() == situation.ns.namenodes.len() => "No NameNode is responding.",
        _ => "No NameNode is known to be active.",
    };
    let old = situation.ns.to_be_fenced.as_deref().map(namenode);
    let blocked = run.filter(|run| run.reason.is_some() && situation.may_have_journal_quorum());
    let (sentence, mut steps) = match old.zip(blocked) {
        Some((old, run)) => {
            let sentence = format!(
                "{} is waiting to take over because {} may still be running and cannot be fenced.",
                brief(namenode(&run.to)),
                brief(old)
            );
            (sentence, outage_steps::after_failed_fencing(situation, old, run))
        }
        None => (cause(situation, silent, run, old), outage_steps::for_election(situation, run)),
    };
    steps.extend(manual_transition(situation));
    Opinion {
        level: Some(Level::Trouble),
        headline: headline.to_owned(),
        sentence,
        since_ms: run.map(|run| run.began_ms).into_iter().chain(situation.ns.down_since_ms).min(),
        namenodes: margin(situation, Some(-1)),
        steps,
    }
}

/// Returns the step that makes a NameNode active if failover is manual.
fn manual_transition(situation: &Situation<'_>) -> Option<Step> {
    let ns = situation.ns;
    let is_ready = |node: &&NameNodeInfo| takeover::readiness(situation, node).is_none();
    let ready = not_serving::candidates(situation).find(is_ready)?;
    let force = match ns.namenodes.iter().all(NameNodeInfo::serves_rpc) {
        true => "",
        false => {
            " If another NameNode cannot be started, make sure that it is down, and add \
                  --forceactive."
        }
    };
    let command = format!(
        "hdfs haadmin{} -transitionToActive {}",
        situation.option("-ns "),
        argument(&ready.id, "NAMENODE")
    );
    let text = format!(
        "Failover is manual, because dfs.ha.automatic-failover.enabled is not true.{force} Make a \
         NameNode active:"
    );
    let has_quorum = situation.may_have_journal_quorum();
    (ns.has_manual_failover() && has_quorum).then(|| step(text, command, None))
}

fn describe_refusal(situation: &Situation<'_>, holder: &NameNodeInfo) -> String {
    format!(
        "{} holds the election lock, but {} refuses connections from {}.",
        brief(&holder.id),
        brief(&holder.address),
        brief(&situation.cluster.by)
    )
}

/// Returns the first cause that explains why no NameNode is active.
fn cause(
    situation: &Situation<'_>,
    silent: &[&NameNodeInfo],
    run: Option<&OngoingFailover>,
    old: Option<&str>,
) -> String {
    if !situation.may_have_journal_quorum() {
        return writes::describe_shortage(situation);
    }
    if let Some(holder) = situation.unreachable_holder().filter(|_| run.is_none()) {
        return describe_refusal(situation, holder);
    }
    let nodes = || situation.ns.namenodes.iter();
    let starts: Vec<_> = nodes().filter_map(|node| starting::describe(situation, node)).collect();
    if !starts.is_empty() && nodes().all(NameNodeInfo::is_stopped_or_loading) {
        return format!("No NameNode has loaded its namespace: {}.", starts.join("; "));
    }
    let election = situation.election();
    let is_none_running = situation.ns.namenodes.iter().all(NameNodeInfo::is_stopped);
    if is_none_running && election.is_none_or(|election| election.formatted != Some(false)) {
        return "None of the NameNodes is running.".to_owned();
    }
    if situation.ns.has_manual_failover() {
        return "Failover is manual, so no standby takes over by itself.".to_owned();
    }
    if election.is_some_and(|election| election.paused.is_some()) {
        return "Automatic failover is paused, so no standby will take over.".to_owned();
    }
    if situation.ns.is_every_standby_unhealthy() {
        return not_serving::why_none_is_healthy(situation);
    }
    if let Some(run) = run {
        let next = brief(namenode(&run.to));
        return match &run.reason {
            Some(reason) => format!("{next} cannot take over: {}.", reason.trim_end_matches('.')),
            None => format!("{next} has not finished taking over."),
        };
    }
    if let Some(why) = election_fault(situation) {
        return why.to_owned();
    }
    if let Some(fault) =
        not_serving::candidates(situation).find_map(|node| host::fault(situation, node))
    {
        return format!("No standby has taken over: {}.", fault.why);
    }
    // A NameNode that reports that it is not active needs no fencing.
    let may_be_active = |id: &&str| situation.ns.namenode(id).is_none_or(|it| !it.serves_rpc());
    if let Some(old) = old.filter(may_be_active) {
        let old = brief(old);
        return format!(
            "{old} was the last active NameNode and must be fenced before another can take over."
        );
    }
    if let Some(why) = missing_controllers(situation) {
        return why;
    }
    if silent.len() == situation.ns.namenodes.len() {
        let by = brief(&situation.cluster.by);
        return format!("All NameNodes are down or unreachable from {by}.");
    }
    let holder = situation.holder().and_then(|id| situation.ns.namenode(id));
    if let Some(holder) = holder.filter(|holder| holder.is_stopped()) {
        return describe_refusal(situation, holder);
    }
    match situation.holder().map(brief) {
        Some(holder) => format!("{holder} holds the election lock but has not become active."),
        None => "No NameNode holds the election lock.".to_owned(),
    }
}

/// Explains a free lock for which no controller competes.
fn missing_controllers(situation: &Situation<'_>) -> Option<String> {
    let standbys = situation.ns.namenodes.iter().filter(|node| node.is(NameNodeState::Standby));
    let names: Vec<_> = standbys.clone().map(|node| brief(&node.id)).collect();
    let are_all_down = standbys.into_iter().all(|node| node.controller.is_down());
    match &names[..] {
        _ if !are_all_down || situation.holder().is_some() => None,
        [] => None,
        [name] => Some(format!("{name} is running, but its controller is not responding.")),
        _ => Some(format!(
            "{} are running, but their controllers are not responding.",
            list(&names, "and")
        )),
    }
}

/// Explains an election that cannot be read or does not exist.
fn election_fault(situation: &Situation<'_>) -> Option<&'static str> {
    Some(match situation.election() {
        None if situation.lacks_zookeeper_quorum()
            && is_quorum_lost(&situation.cluster.zookeeper) =>
        {
            "ZooKeeper has no quorum, so no standby can take over."
        }
        None if !situation.has_asked_zookeeper() => {
            "The cause is unknown because no controller is reporting the election state."
        }
        None if is_restricted(&situation.ns.election) => {
            "The cause is unknown because this user cannot read the election state."
        }
        None => "The election state could not be read from ZooKeeper.",
        Some(election) if election.formatted == Some(false) => {
            "ZooKeeper is not formatted for automatic failover."
        }
        Some(_) => return None,
    })
}

/// Returns the margin of the NameNodes. `spare` is -1 if it is certain that none is active.
fn margin(situation: &Situation<'_>, spare: Option<i64>) -> Margin {
    let nodes = situation.ns.namenodes.iter();
    let is_ready = |node: &&NameNodeInfo| {
        node.is(NameNodeState::Standby) && takeover::readiness(situation, node).is_none()
    };
    let ready = nodes.clone().filter(is_ready).filter(|_| situation.may_have_journal_quorum());
    let ready: Vec<_> = ready.map(|node| brief(&node.id)).collect();
    let are = if ready.len() == 1 { "is" } else { "are" };
    Margin {
        spare,
        total: situation.members(),
        working: ready.len() as u64,
        silent: nodes.filter(|node| node.role.is_err()).count() as u64,
        needed: 1,
        summary: if spare.is_some() { "None is active" } else { "Unknown" }.into(),
        detail: match ready.as_slice() {
            [] if !situation.may_have_journal_quorum() => "a standby needs the JournalNodes".into(),
            [] => "no standby is ready".into(),
            ready => format!("{} {are} ready", list(ready, "and")).into(),
        },
    }
}
