//! `zkfc-rs status`: shows the state of every nameservice, under `zkfc-rs` or Hadoop's ZKFC.

use std::io::{self, Write};
use std::time::Duration;

use clap::Args;
use hadoop_health::model::{Condition, Health, Level, NameNodeInfo, NameserviceInfo, Readiness};
use hadoop_peers::namenode::UserCalls;
use hadoop_peers::state::{Archive, PollError, PollErrorKind, Polled};
use hadoop_process::logging::without_error_codes;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::table::{self, Cell, shown};
use hadoop_process::tools::terminal::{OutputStyle, Tone, can_erase, line};
use hadoop_process::tools::time::{self, ago, utc};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::Context;
use crate::monitor::cluster::{ElectionView, Member, Members, NameserviceSnapshot, NodeRecord};
use crate::monitor::overview::{ClusterSnapshot, Collector, Reader};
use crate::settings::NameserviceSettings;

const CLEAR_SCREEN: &str = "\x1b[H\x1b[2J";

/// The number of users and calls that are shown for a full RPC queue.
const TOP_CALLS: usize = 5;

/// The callers of a NameNode whose RPC queue is full. They are kept out of the cluster model, which
/// the daemons publish.
#[derive(Serialize)]
struct TopCalls {
    nameservice: String,
    namenode: String,
    /// `None` if the NameNode does not count its calls, or has not responded.
    calls: Option<Vec<UserCalls>>,
}

/// Show the state of the NameNodes, the lock, the controllers and ZooKeeper.
///
/// Exit status: 0 if no action is needed, 1 if action is needed, 2 if neither ZooKeeper nor any
/// NameNode responds.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  zkfc-rs status --config /etc/hadoop/conf
  zkfc-rs status --watch")]
pub struct StatusArgs {
    /// Print one JSON object instead of tables.
    #[arg(long)]
    json: bool,
    /// Refresh at this interval until interrupted. Without a value, refresh every 2 seconds.
    #[arg(
        long,
        value_name = "SECONDS",
        num_args = 0..=1,
        default_missing_value = "2",
        value_parser = clap::value_parser!(u64).range(1..),
    )]
    watch: Option<u64>,
}

pub(super) async fn run(context: &Context, options: &StatusArgs) -> anyhow::Result<ToolExit> {
    let collector = context.collector(NameserviceSettings::all(&context.conf)?, Reader::Tool);
    let mut snapshot = match options.json {
        true => collector.poll_until_certain().await,
        false => collector.poll_with_progress().await,
    };
    loop {
        let printed = options.print(&snapshot, &top_calls(&collector, &snapshot).await);
        let seconds = match options.watch {
            Some(seconds) if printed.is_ok() => seconds,
            Some(_) => return Ok(ToolExit::Clean.after_output("zkfc-rs", printed)),
            None => return Ok(exit(&snapshot.nameservices).after_output("zkfc-rs", printed)),
        };
        sleep(Duration::from_secs(seconds)).await;
        snapshot = collector.poll_until_certain().await;
    }
}

async fn top_calls(collector: &Collector, snapshot: &ClusterSnapshot) -> Vec<TopCalls> {
    let is_full =
        |node: &&NameNodeInfo| node.vitals.pressure.is_some_and(|it| it.queue_length.is_some());
    let mut all = Vec::new();
    for info in &snapshot.cluster.nameservices {
        for node in info.namenodes.iter().filter(is_full) {
            let mut calls = collector.top_calls(&info.name, &node.id).await;
            calls.iter_mut().for_each(|calls| calls.truncate(TOP_CALLS));
            all.push(TopCalls {
                nameservice: info.name.to_string(),
                namenode: node.id.to_string(),
                calls,
            });
        }
    }
    all
}

fn render_top_calls(top: &TopCalls, style: OutputStyle) -> String {
    let name = format!("{}/{}", top.nameservice, top.namenode);
    let Some(calls @ [first, ..]) = top.calls.as_deref() else {
        return line(format_args!(
            "The users and calls of {name} are unknown. They need dfs.namenode.top.enabled, and \
             access to its /jmx."
        ));
    };
    let window = time::span(Duration::from_millis(first.window_ms));
    let row = |one: &UserCalls| {
        [one.user.clone(), one.call.clone(), one.count.to_string()].map(Cell::from)
    };
    let rows: Vec<_> = calls.iter().map(row).collect();
    line(format_args!("The most frequent calls that {name} has completed in the last {window}:"))
        + &table::render(2, ["USER", "CALL", "COUNT"], &rows, style)
}

fn exit(nameservices: &[NameserviceSnapshot]) -> ToolExit {
    let is_unreachable = |snapshot: &NameserviceSnapshot| {
        snapshot.election.is_err() && snapshot.info.namenodes.iter().all(|node| node.role.is_err())
    };
    if nameservices.iter().all(is_unreachable) {
        ToolExit::Failed
    } else if nameservices.iter().any(|snapshot| snapshot.info.verdict.asks_for_action()) {
        ToolExit::Found
    } else {
        ToolExit::Clean
    }
}

impl StatusArgs {
    fn print(&self, snapshot: &ClusterSnapshot, top: &[TopCalls]) -> io::Result<()> {
        let mut out = io::stdout().lock();
        if self.json {
            writeln!(out, "{}", without_error_codes(&to_json(snapshot, top).to_string()))?;
            return out.flush();
        }
        if self.watch.is_some() && can_erase(&out) {
            write!(out, "{CLEAR_SCREEN}")?;
        }
        let now_ms = time::now_ms();
        let style = OutputStyle::of_stdout();
        let tables: Vec<_> =
            snapshot.nameservices.iter().map(|one| render(one, now_ms, style)).collect();
        writeln!(out, "{}", without_error_codes(&tables.join("\n")))?;
        // The overview page shows the same messages.
        write!(out, "{}", snapshot.cluster)?;
        top.iter().try_for_each(|top| write!(out, "{}", render_top_calls(top, style)))?;
        out.flush()
    }
}

/// Formats the state of a nameservice as text. The overall health summary is printed separately.
fn render(snapshot: &NameserviceSnapshot, now_ms: u64, style: OutputStyle) -> String {
    let NameserviceSnapshot { info, election, members: ensemble } = snapshot;
    let mut text = headline(info, style);
    let holder = election.as_ref().ok().and_then(ElectionView::holder);
    let holds_lock =
        |node: &NameNodeInfo| holder.is_some_and(|holder| *holder.id.namenode == *node.id);
    let rows: Vec<_> =
        info.namenodes.iter().map(|node| namenode_row(info, node, holds_lock(node))).collect();
    let head = ["NAMENODE", "ADDRESS", "STATE", "HEALTH", "READY", "BEHIND", "CONTROLLER", "LOCK"];
    text += &table::render(2, head, &rows, style);
    let is_automatic = !info.has_manual_failover();
    if let (Ok(election), true) = (election, is_automatic) {
        text.extend(election_lines(election, now_ms).iter().map(line));
        let has_hadoop_zkfc = info.namenodes.iter().any(|node| node.controller.is_hadoop());
        if election.last_failover.is_some() && has_hadoop_zkfc {
            text += &line("                (failovers by Hadoop's ZKFC are not recorded)");
        }
    }
    if is_automatic {
        text.extend(controllers(info).map(line));
        text += &line(members(ensemble));
    }
    if let Some(Archive { at_ms, last_txid, place, .. }) = &info.journal.archive {
        let age = ago(*at_ms, now_ms);
        let last = last_txid.unwrap_or(0);
        text += &line(format_args!(
            "  backup at {place}: up to date as of {age} (last transaction: {last})"
        ));
    }
    text.extend(errors(snapshot).iter().map(|error| line(format_args!("  {error}"))));
    text
}

fn headline(info: &NameserviceInfo, style: OutputStyle) -> String {
    let (tone, word) = match info.verdict.level {
        Some(Level::Ok) => (Tone::Good, "no problem found with high availability"),
        None | Some(Level::Warning) => (Tone::Warning, "see below"),
        Some(Level::Trouble) => (Tone::Bad, "see below"),
    };
    let headline = info.verdict.headline.trim_end_matches('.');
    format!("{}: {headline}; {}\n", info.name, style.paint(Some(tone), word))
}

/// Returns the error if the server is at fault. Denied calls are listed in the health summary
/// instead.
fn fault<T>(fact: &Polled<T>) -> Option<&PollError> {
    fact.as_ref().err().filter(|error| error.is_fault())
}

fn is_refused<T>(fact: &Polled<T>) -> bool {
    fact.as_ref().is_err_and(|error| error.kind == PollErrorKind::Refused)
}

fn health_error(node: &NameNodeInfo) -> Option<&str> {
    match &node.health {
        Ok(Health::Unhealthy(why)) => Some(why),
        health => fault(health).map(|error| &*error.message),
    }
}

/// Returns the error messages of the servers, which are printed below the table.
fn errors(snapshot: &NameserviceSnapshot) -> Vec<String> {
    let NameserviceSnapshot { info, members, .. } = snapshot;
    let is_automatic = !info.has_manual_failover();
    let election = fault(&info.election).filter(|_| is_automatic);
    let mut errors = Vec::from_iter(info.describe_silent_hosts());
    errors.extend(election.map(|why| format!("the election cannot be read: {why}")));
    errors.extend(info.pause().filter(|_| info.election.is_err()).map(|pause| {
        format!(
            "automatic failover was paused by {} at {}: {}",
            pause.by,
            utc(pause.at_ms),
            pause.why
        )
    }));
    for node in info.namenodes.iter().filter(|node| !info.is_on_silent_host(&node.address)) {
        let id = &node.id;
        let failure = fault(&node.role).map(|error| &*error.message).or(health_error(node));
        let verb = if node.is_ready().is_some() { "is not" } else { "may not be" };
        let not_ready = node.not_ready_reason().map(|why| format!("{id} {verb} ready: {why}"));
        errors.extend(failure.map(|why| format!("{id}: {why}")).or(not_ready));
        let controller = fault(&node.controller.listens).filter(|_| info.needs_controller(node));
        errors.extend(controller.map(|why| format!("controller of {id}: {why}")));
    }
    errors.extend(members.seen.iter().filter(|_| is_automatic).filter_map(|member| {
        let fault = member.role.as_ref().err()?;
        let address = member.address.to_string();
        (!info.is_on_silent_host(&address)).then(|| format!("ZooKeeper {address}: {fault}"))
    }));
    errors.extend(info.namenodes.iter().filter_map(|node| {
        Some(format!(
            "self-fencing is off for {}: {}",
            node.id,
            node.controller.self_fencing_error()?
        ))
    }));
    // The steps of the verdict omit the failed parts during an outage.
    if info.verdict.level == Some(Level::Trouble) || info.active().is_none() {
        errors.extend(
            info.failed_parts().iter().map(|(daemon, part)| format!("in {daemon}, {part}")),
        );
    }
    errors
}

fn namenode_row(info: &NameserviceInfo, node: &NameNodeInfo, holds_lock: bool) -> [Cell; 8] {
    let state = match (&node.condition, &node.role) {
        (Some(Condition::Suspended(_)), _) => Cell::state("SUSPENDED", Tone::Bad),
        (Some(Condition::BecomingActive { .. }), _) => {
            Cell::state("becoming active", Tone::Warning)
        }
        _ if node.vitals.startup.is_some() => Cell::state("starting", Tone::Warning),
        (None, Ok(role)) => Cell::state(role.to_string(), node.is_active().then_some(Tone::Good)),
        (None, Err(error)) => Cell::state("unknown", error.is_fault().then_some(Tone::Bad)),
    };
    let health = match &node.health {
        _ if node.condition.is_some() || node.vitals.startup.is_some() => "-".into(),
        _ if node.is_hidden() => "not checked".into(),
        Err(error) if error.may_be_overload() => Cell::state("unknown", Tone::Warning),
        _ if health_error(node).is_some() => Cell::state("UNHEALTHY", Tone::Bad),
        _ if node.stall().is_some_and(|stall| stall.may_be_overload()) => {
            Cell::state("SLOW", Tone::Warning)
        }
        _ if node.stall().is_some() => Cell::state("STALLED", Tone::Bad),
        _ if node.is_active() && node.known_safe_mode().is_some() => {
            Cell::state("SAFE MODE", Tone::Bad)
        }
        Ok(_) => Cell::state("healthy", Tone::Good),
        Err(_) => "not checked".into(),
    };
    let readiness = match &node.readiness {
        _ if node.has_diverged => Cell::state("DIVERGED", Tone::Bad),
        Ok(Readiness::Ready) => match node.is_ready() {
            Some(true) => "yes".into(),
            Some(false) => Cell::state("NO", Tone::Bad),
            None => Cell::state("unknown", Tone::Warning),
        },
        Ok(_) if node.known_safe_mode().is_some() => Cell::state("safe mode", Tone::Warning),
        Ok(_) => Cell::state("no", Tone::Warning),
        Err(_) => "-".into(),
    };
    [
        node.id.to_string().into(),
        node.address.to_string().into(),
        state,
        health,
        readiness,
        shown(node.known_progress().lag_txns).into(),
        match node.controller.listens {
            Ok(()) => Cell::state("listening", Tone::Good),
            Err(_) if !info.needs_controller(node) => "-".into(),
            Err(_) => Cell::state("UNREACHABLE", Tone::Bad),
        },
        if holds_lock { "held" } else { "" }.into(),
    ]
}

fn election_lines(election: &ElectionView, now_ms: u64) -> Vec<String> {
    let znode = |named: &Option<NodeRecord>, none: &str| {
        named.as_ref().map_or_else(|| none.to_owned(), |named| described(named, now_ms))
    };
    let parent = &election.paths.parent;
    let timeout = election.negotiated_timeout;
    let breadcrumb =
        "none (the last active NameNode stopped cleanly, or no NameNode has been active yet)";
    let mut lines = vec![
        format!("  {parent} (session timeout {timeout:?})"),
        format!("    lock        {}", znode(&election.lock, "free")),
        format!("    breadcrumb  {}", znode(&election.breadcrumb, breadcrumb)),
    ];
    if let Some(paused) = &election.paused {
        let since = utc(paused.at_ms);
        let why = if paused.why.is_empty() { String::new() } else { format!(": {}", paused.why) };
        lines.push(format!("    paused      by {} since {since}{why}", paused.by));
    }
    if let Some(word) = &election.confirmation {
        let namenode = &word.namenode;
        let by = &word.by;
        let at = utc(word.at_ms);
        lines.push(format!("    confirmed   {namenode} was reported as down by {by} at {at}"));
    }
    if let Some(last) = &election.last_failover {
        let at = utc(last.at_ms);
        let to = &last.to.namenode;
        let outcome = &last.outcome;
        lines.push(format!("    last        {at} to {to}: {outcome}; {}", last.why));
    }
    lines
}

fn described(named: &NodeRecord, now_ms: u64) -> String {
    let session = named.session.map(|id| format!(", session {id}")).unwrap_or_default();
    let written = utc(named.written_ms);
    let since = ago(named.written_ms, now_ms);
    format!("{}{session}, written {written} ({since})", named.text())
}

fn controllers(info: &NameserviceInfo) -> Option<String> {
    let programs = info.namenodes.iter();
    let programs: Vec<_> = programs
        .filter_map(|node| Some(format!("{} {}", node.id, node.controller.program()?)))
        .collect();
    (!programs.is_empty()).then(|| format!("  controllers {}", programs.join(", ")))
}

fn members(members: &Members) -> String {
    let seen = members.seen.iter().map(|member| {
        let note = if members.is_removed(member) { " without a vote" } else { "" };
        format!("{} {}{note}", member.address, member.word())
    });
    format!(
        "  ZooKeeper   {}; {} of {} voters serving, {} needed",
        seen.collect::<Vec<_>>().join(", "),
        members.voters_up(),
        members.voters(),
        members.majority(),
    )
}

/// Returns the state of all nameservices as JSON. Unknown values are null.
fn to_json(ClusterSnapshot { cluster, nameservices }: &ClusterSnapshot, top: &[TopCalls]) -> Value {
    json!({
        "all_well": !nameservices.iter().any(|one| one.info.verdict.asks_for_action()),
        "nameservices": nameservices.iter().map(nameservice).collect::<Value>(),
        "top_calls": top,
        "notes": cluster.foreign.iter().map(ToString::to_string).collect::<Value>(),
    })
}

/// Returns the problems of a nameservice as a list of strings.
fn problems(NameserviceInfo { verdict, .. }: &NameserviceInfo) -> Vec<String> {
    let first = format!("{} {}", verdict.headline, verdict.sentence);
    let all = std::iter::once(first).chain(verdict.steps.iter().map(|step| step.text.to_string()));
    all.filter(|_| verdict.asks_for_action()).collect()
}

fn nameservice(NameserviceSnapshot { info, election, members }: &NameserviceSnapshot) -> Value {
    json!({
        "nameservice": info.name,
        "verdict": info.verdict,
        "problems": problems(info),
        "silent_hosts": info.silent_hosts,
        "unchecked": info.unchecked,
        "to_be_fenced": info.to_be_fenced,
        "namenodes": info.namenodes.iter().map(|node| namenode(info, node)).collect::<Value>(),
        "election": election.as_ref().ok().map(election_json),
        "election_error": election.as_ref().err(),
        "zookeeper": {
            "servers": members.seen.iter().map(|it| member(members, it)).collect::<Vec<_>>(),
            "voters": members.voters(),
            "voters_up": members.voters_up(),
            "majority": members.majority(),
        },
    })
}

fn namenode(info: &NameserviceInfo, node: &NameNodeInfo) -> Value {
    let is_health_known =
        !node.health.as_ref().is_err_and(PollError::is_restriction) && !node.is_health_check_late();
    json!({
        "id": node.id,
        "address": node.address,
        "state": node.role.as_ref().ok(),
        "state_error": node.role.as_ref().err().map(|error| &error.message),
        "refuses_connections": is_refused(&node.role),
        "ready": node.is_ready(),
        "not_ready_reason": node.not_ready_reason(),
        "safe_mode": node.known_safe_mode().map(|_| true),
        "stalled_ms": node.stall().map(|stall| stall.duration_ms),
        "startup": info.describe_start(node),
        "failed_starts": node.vitals.failed_starts.map(|failed| failed.count),
        "missing_blocks": node.vitals.missing_blocks.map(|missing| missing.count),
        "pressure": node.vitals.lasting_pressure().collect::<Value>(),
        "has_stopped_following": node.vitals.has_stopped_following(),
        "lag_txns": node.known_progress().lag_txns,
        "healthy": is_health_known.then(|| node.health == Ok(Health::Healthy)),
        "health_error": health_error(node),
        "controller_listens": node.controller.listens.is_ok(),
        "controller_error": fault(&node.controller.listens).map(|error| &error.message),
        "controller_refuses_connections": is_refused(&node.controller.listens),
        "controller_java": node.controller.program().map(|_| node.controller.is_hadoop()),
        "controller_version": node.controller.version,
        "self_fencing": node.controller.has_self_fencing(),
        "self_fencing_error": node.controller.self_fencing_error(),
    })
}

fn election_json(view: &ElectionView) -> Value {
    json!({
        "znode": view.paths.parent,
        "formatted": view.is_formatted,
        "session_timeout_ms": u64::try_from(view.negotiated_timeout.as_millis()).ok(),
        "lock": view.lock.as_ref().map(named),
        "breadcrumb": view.breadcrumb.as_ref().map(named),
        "paused": view.paused,
        "confirmed_fenced": view.confirmation,
        "last_failover": view.last_failover,
    })
}

fn named(view: &NodeRecord) -> Value {
    let node = view.node.as_ref();
    json!({
        "namenode": node.ok().map(|node| node.id.to_string()),
        "host": node.ok().map(|node| &node.hostname),
        "port": node.ok().map(|node| node.port),
        "controller_port": node.ok().map(|node| node.zkfc_port),
        "error": node.err(),
        "session": view.session.map(|session| session.to_string()),
        "version": view.version,
        "written_ms": view.written_ms,
    })
}

fn member(members: &Members, member: &Member) -> Value {
    json!({
        "address": member.address.to_string(),
        "role": member.word(),
        "has_vote": member.role.is_ok().then(|| members.has_vote(member)),
        "version": member.version.as_ref().map(|version| &version.0),
        "error": member.role.as_ref().err().map(ToString::to_string),
    })
}

#[cfg(test)]
mod tests {
    use hadoop_health::model::Verdict;
    use hadoop_peers::state::{Implementation, PollErrorKind};

    use super::*;
    use crate::tools::cluster::tests::{healthy, nn1_down};

    const NOW_MS: u64 = 1_764_044_400_000 + 125_000;

    /// Renders the snapshot as text, with an overall health summary of the given level.
    fn rendered(snapshot: &NameserviceSnapshot, level: Option<Level>, headline: &str) -> String {
        let mut snapshot = snapshot.clone();
        snapshot.info.verdict = Verdict { level, headline: headline.into(), ..Verdict::default() };
        render(&snapshot, NOW_MS, OutputStyle::default())
    }

    #[test]
    fn a_health_check_that_was_denied_is_not_a_failed_one() {
        let mut snapshot = healthy();
        let denied = PollError::new(PollErrorKind::Denied, "Superuser privilege is required");
        snapshot.info.namenodes[0].health = Err(denied);
        let text = rendered(&snapshot, Some(Level::Ok), "nn1 is active.");
        assert!(text.contains("active   not checked") && !text.contains("Superuser"), "{text}");
        assert_eq!(namenode(&snapshot.info, &snapshot.info.namenodes[0])["healthy"], Value::Null);
    }

    #[test]
    fn a_standby_that_may_have_missed_a_rollback_is_not_shown_as_ready() {
        let mut snapshot = healthy();
        snapshot.info.namenodes[1].controller.host_faults.is_rollback_suspected = true;
        for (has_diverged, cell, line, ready) in [
            (false, "healthy  unknown", "nn2 may not be ready: it still reports", Value::Null),
            (true, "healthy  DIVERGED", "nn2 is not ready: it has transactions", false.into()),
        ] {
            snapshot.info.namenodes[1].has_diverged = has_diverged;
            let text = rendered(&snapshot, None, "nn1 is active.");
            assert!(text.contains(cell) && text.contains(line), "{text}");
            assert_eq!(namenode(&snapshot.info, &snapshot.info.namenodes[1])["ready"], ready);
        }
    }

    #[test]
    fn a_healthy_nameservice_fits_on_a_screen() {
        let expected = "\
nsd1907: nn1 is active; no problem found with high availability
  NAMENODE  ADDRESS    STATE    HEALTH   READY  BEHIND  CONTROLLER  LOCK
  nn1       nn01:8020  active   healthy  -      -       listening   held
  nn2       nn02:8020  standby  healthy  yes    12      listening
  /hadoop-ha/nsd1907 (session timeout 10s)
    lock        nsd1907/nn1 at nn01:8020, session 0x10, written 2025-11-25 04:20:00Z (2 min 5 s ago)
    breadcrumb  nsd1907/nn1 at nn01:8020, written 2025-11-25 04:20:00Z (2 min 5 s ago)
  ZooKeeper   node1:2181 leader, node2:2181 follower, node3:2181 follower, nn01:2181 observer; 3 of 3 voters serving, 2 needed
";
        assert_eq!(rendered(&healthy(), Some(Level::Ok), "nn1 is active."), expected);
    }

    #[test]
    fn each_controller_is_named_with_its_release() {
        let mut snapshot = healthy();
        let [first, second] = &mut snapshot.info.namenodes[..] else { panic!() };
        first.controller.implementation = Ok(Implementation::Rust);
        first.controller.version = Some("0.2.0".into());
        second.controller.implementation = Ok(Implementation::Hadoop);
        let text = rendered(&snapshot, Some(Level::Ok), "nn1 is active.");
        assert!(text.contains("  controllers nn1 zkfc-rs 0.2.0, nn2 Hadoop's ZKFC\n"), "{text}");
    }

    #[test]
    fn the_errors_of_silent_hosts_are_one_line() {
        let mut snapshot = nn1_down();
        snapshot.info.silent_hosts = vec!["node2".to_owned(), "nn01".to_owned()];
        let expected =
            ["node2 and nn01 do not respond", "nn2 is not ready: The NameNode is in safemode."];
        assert_eq!(errors(&snapshot), expected);
    }

    #[test]
    fn server_errors_are_printed_below_the_table() {
        let expected = "\
nsd1907: No NameNode is active; see below
  NAMENODE  ADDRESS    STATE    HEALTH     READY      BEHIND  CONTROLLER   LOCK
  nn1       nn01:8020  unknown  UNHEALTHY  -          -       UNREACHABLE
  nn2       nn02:8020  standby  healthy    safe mode  12      listening
  /hadoop-ha/nsd1907 (session timeout 10s)
    lock        free
    breadcrumb  nsd1907/nn1 at nn01:8020, written 2025-11-25 04:20:00Z (2 min 5 s ago)
  ZooKeeper   node1:2181 leader, node2:2181 unreachable, node3:2181 follower, nn01:2181 observer; 2 of 3 voters serving, 2 needed
  nn1: cannot connect: refused
  controller of nn1: nothing listens at nn01:8019: refused
  nn2 is not ready: The NameNode is in safemode.
  ZooKeeper node2:2181: unreachable: refused
";
        let text = rendered(&nn1_down(), Some(Level::Trouble), "No NameNode is active.");
        assert_eq!(text, expected);
    }

    /// Set `UPDATE_EXPECT=1` to regenerate the expected output.
    #[test]
    fn the_json_matches_its_golden_file() {
        let json = [healthy(), nn1_down()].each_ref().map(nameservice);
        expect_test::expect_file!["testdata/status.json"]
            .assert_eq(&format!("{:#}\n", json!(json)));
    }

    #[test]
    fn the_exit_status_follows_the_verdict() {
        let status = |level| {
            let mut snapshot = healthy();
            snapshot.info.verdict.level = level;
            exit(&[snapshot])
        };
        assert_eq!(status(Some(Level::Ok)), ToolExit::Clean);
        assert_eq!(status(None), ToolExit::Clean);
        assert_eq!(status(Some(Level::Warning)), ToolExit::Found);
        assert_eq!(status(Some(Level::Trouble)), ToolExit::Found);
    }
}
