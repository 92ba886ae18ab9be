//! `zkfc-rs status`: the state of every nameservice, with any kind of controller.

use std::io;
use std::io::Write;
use std::time::Duration;

use clap::Args;
use hadoop_common::overview::{Archive, Level, NameNode, Nameservice, Verdict};
use hadoop_common::tools::table::{Cell, shown};
use hadoop_common::tools::terminal::{OutputStyle, Tone, can_erase, line};
use hadoop_common::tools::time::{ago, utc};
use hadoop_common::tools::{ToolExit, table, time};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::cluster::{ElectionView, Member, Members, NameNodeView, NameserviceView, NodeRecord};
use super::{Context, unfinished_restore};
use crate::overview::{Condition, Conditions, Picture, Reader};
use crate::settings::NameserviceSettings;

const CLEAR_SCREEN: &str = "\x1b[H\x1b[2J";

/// Show NameNodes, lock, controllers and ZooKeeper's servers.
///
/// Exit status: 0 if nothing is to be done, 1 if something is, 2 if nothing answers.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  zkfc-rs status --config /etc/hadoop/conf
  zkfc-rs status --watch")]
pub struct Options {
    /// One JSON object instead of tables.
    #[arg(long)]
    json: bool,
    /// Repeat at this interval, in seconds, until interrupted; without a number every 2 s.
    #[arg(
        long,
        value_name = "SECONDS",
        num_args = 0..=1,
        default_missing_value = "2",
        value_parser = clap::value_parser!(u64).range(1..),
    )]
    watch: Option<u64>,
}

pub(super) async fn run(context: &Context, options: &Options) -> anyhow::Result<ToolExit> {
    let collector = context.collector(NameserviceSettings::all(&context.conf)?, Reader::Tool);
    loop {
        let mut picture = collector.collect_picture().await;
        unfinished_restore::flag(context, &mut picture).await;
        let printed = options.print(&picture).map(|()| exit(&picture));
        let Some(seconds) = options.watch.filter(|_| printed.is_ok()) else {
            return Ok(ToolExit::of("zkfc-rs", printed));
        };
        sleep(Duration::from_secs(seconds)).await;
    }
}

fn exit(picture: &Picture) -> ToolExit {
    let is_unreachable = |view: &NameserviceView| {
        view.election.is_err() && view.namenodes.iter().all(|namenode| namenode.status.is_err())
    };
    if picture.views.iter().all(is_unreachable) {
        ToolExit::Failed
    } else if picture.overview.nameservices.iter().any(asks_for_action) {
        ToolExit::Found
    } else {
        ToolExit::Clean
    }
}

fn asks_for_action(nameservice: &Nameservice) -> bool {
    nameservice.verdict.as_ref().is_some_and(Verdict::asks_for_action)
}

impl Options {
    fn print(&self, picture: &Picture) -> io::Result<()> {
        let mut out = io::stdout().lock();
        if self.json {
            writeln!(out, "{}", to_json(picture))?;
            return out.flush();
        }
        if self.watch.is_some() && can_erase(&out) {
            write!(out, "{CLEAR_SCREEN}")?;
        }
        let (now_ms, style) = (time::now_ms(), OutputStyle::of_stdout());
        let tables = picture
            .both()
            .map(|(view, shown)| render(view, shown, &picture.conditions, now_ms, style));
        let tables: Vec<_> = tables.collect();
        writeln!(out, "{}", tables.join("\n"))?;
        // The same sentences as on the overview page.
        write!(out, "{}", picture.overview.to_text())?;
        out.flush()
    }
}

/// Returns the state of a nameservice as text. The verdict follows below it.
fn render(
    view: &NameserviceView,
    overview: &Nameservice,
    conditions: &Conditions,
    now_ms: u64,
    style: OutputStyle,
) -> String {
    let mut text = headline(overview, style);
    let rows = view.namenodes.iter().zip(&overview.namenodes);
    let rows = rows.map(|(one, shown)| namenode_row(view, one, shown, conditions.get(&one.id)));
    let rows: Vec<_> = rows.collect();
    let head = ["NAMENODE", "ADDRESS", "STATE", "HEALTH", "READY", "BEHIND", "CONTROLLER", "LOCK"];
    text += &table::render(2, head, &rows, style);
    if let Ok(election) = &view.election {
        text.extend(election_lines(election, now_ms).iter().map(line));
    }
    text += &line(members(&view.members));
    if let Some(Archive { at_ms, last_txid, place, .. }) = &overview.journal.archive {
        let (age, last) = (ago(*at_ms, now_ms), last_txid.unwrap_or(0));
        text += &line(format_args!(
            "  backup at {place}: up to date as of {age}, up to transaction {last}"
        ));
    }
    let unguarded = overview.namenodes.iter().filter_map(|one| {
        let why = one.self_fencing_error.as_ref()?;
        Some(format!("self-fencing is off for {}: {why}", one.id))
    });
    let errors = errors(view).into_iter().chain(unguarded);
    text.extend(errors.map(|error| line(format_args!("  {error}"))));
    text
}

fn headline(overview: &Nameservice, style: OutputStyle) -> String {
    let verdict = overview.verdict.clone().unwrap_or_default();
    let (tone, word) = match verdict.level {
        Some(Level::Ok) => (Tone::Good, "all is well"),
        None | Some(Level::Warning) => (Tone::Warning, "see below"),
        Some(Level::Trouble) => (Tone::Bad, "see below"),
    };
    let headline = verdict.headline.trim_end_matches('.');
    format!("{}: {headline}; {}\n", overview.nameservice, style.paint(Some(tone), word))
}

/// Returns the servers' own messages where something is missing.
fn errors(view: &NameserviceView) -> Vec<String> {
    let mut errors: Vec<String> = view.election.as_ref().err().cloned().into_iter().collect();
    for namenode in &view.namenodes {
        let id = &namenode.id.namenode;
        errors.extend(match (&namenode.status, &namenode.health) {
            (Err(why), _) | (Ok(_), Err(why)) => Some(format!("{id}: {why}")),
            (Ok(status), Ok(())) if namenode.ready_word().is_some() => {
                status.not_ready_reason.as_ref().map(|why| format!("{id} is not ready: {why}"))
            }
            _ => None,
        });
        let controller = namenode.controller.as_ref().err();
        errors.extend(controller.map(|why| format!("controller of {id}: {why}")));
    }
    errors.extend(view.members.faults());
    errors
}

fn namenode_row(
    view: &NameserviceView,
    namenode: &NameNodeView,
    overview: &NameNode,
    condition: Option<&Condition>,
) -> [Cell; 8] {
    let holder = view.election.as_ref().ok().and_then(ElectionView::holder);
    let holds = holder.is_some_and(|holder| holder.id == namenode.id);
    let state = match &namenode.status {
        Err(_) => Some(Tone::Bad),
        Ok(_) => namenode.is_active().then_some(Tone::Good),
    };
    let is_ready = !matches!(namenode.ready_word(), Some("no" | "safe mode"));
    let either = |is_good, good, bad| match is_good {
        true => Cell::state(good, Tone::Good),
        false => Cell::state(bad, Tone::Bad),
    };
    let (state, health) = match condition {
        Some(Condition::Suspended(_)) => (Cell::state("SUSPENDED", Tone::Bad), "-".into()),
        Some(Condition::BecomingActive { .. }) => {
            (Cell::state("becoming active", Tone::Warning), "-".into())
        }
        None => (
            Cell::state(namenode.state_word(), state),
            either(namenode.health.is_ok(), "healthy", "UNHEALTHY"),
        ),
    };
    [
        namenode.id.namenode.as_str().into(),
        namenode.address.to_string().into(),
        state,
        health,
        Cell::state(shown(namenode.ready_word()), (!is_ready).then_some(Tone::Warning)),
        shown(overview.lag_txns).into(),
        either(namenode.controller.is_ok(), "listens", "UNREACHABLE"),
        if holds { "holds it" } else { "" }.into(),
    ]
}

fn election_lines(election: &ElectionView, now_ms: u64) -> Vec<String> {
    let znode = |named: &Option<NodeRecord>, none: &str| {
        named.as_ref().map_or_else(|| none.to_owned(), |named| described(named, now_ms))
    };
    let (parent, timeout) = (&election.paths.parent, election.negotiated_timeout);
    let breadcrumb = "none: the last active stopped cleanly, or there was none";
    let mut lines = vec![
        format!("  {parent} (sessions live {timeout:?} without contact)"),
        format!("    lock        {}", znode(&election.lock, "free")),
        format!("    breadcrumb  {}", znode(&election.breadcrumb, breadcrumb)),
    ];
    if let Some(paused) = &election.paused {
        let since = utc(paused.at_ms);
        lines.push(format!("    paused      by {} since {since}: {}", paused.by, paused.why));
    }
    if let Some(word) = &election.confirmation {
        let (namenode, by, at) = (&word.namenode, &word.by, utc(word.at_ms));
        lines.push(format!("    confirmed   {namenode} is gone, says {by} at {at}"));
    }
    if let Some(last) = &election.last_failover {
        let (at, to, outcome) = (utc(last.at_ms), &last.to.namenode, &last.outcome);
        lines.push(format!("    last        {at} to {to}: {outcome}; {}", last.why));
    }
    lines
}

fn described(named: &NodeRecord, now_ms: u64) -> String {
    let session = named.session.map(|id| format!(", session {id}")).unwrap_or_default();
    let (written, since) = (utc(named.written_ms), ago(named.written_ms, now_ms));
    format!("{}{session}, written {written} ({since})", named.text())
}

fn members(members: &Members) -> String {
    let seen = members.seen.iter().map(|member| format!("{} {}", member.address, member.word()));
    format!(
        "  ZooKeeper   {}; {} of {} voters answer, {} needed",
        seen.collect::<Vec<_>>().join(", "),
        members.voters_up(),
        members.voters(),
        members.majority(),
    )
}

/// Returns the state of all nameservices as JSON. Unknown values are null.
fn to_json(picture: &Picture) -> Value {
    let all: Vec<_> = picture.both().map(|(view, overview)| nameservice(view, overview)).collect();
    let well = !picture.overview.nameservices.iter().any(asks_for_action);
    json!({ "all_well": well, "nameservices": all })
}

/// Returns what a verdict complains of, as single texts.
fn problems(overview: &Nameservice) -> Vec<String> {
    let verdict = overview.verdict.as_ref().filter(|verdict| verdict.asks_for_action());
    let all = verdict.into_iter().flat_map(|verdict| {
        let first = format!("{} {}", verdict.headline, verdict.sentence);
        std::iter::once(first).chain(verdict.steps.iter().map(|step| step.text.to_string()))
    });
    all.collect()
}

fn nameservice(view: &NameserviceView, overview: &Nameservice) -> Value {
    let members = &view.members;
    let election = view.election.as_ref();
    let namenodes = view.namenodes.iter().zip(&overview.namenodes);
    let namenodes = namenodes.map(|(view, overview)| namenode(view, overview));
    json!({
        "nameservice": view.name,
        "verdict": overview.verdict,
        "problems": problems(overview),
        "to_be_fenced": view.to_be_fenced(),
        "namenodes": namenodes.collect::<Vec<_>>(),
        "election": election.ok().map(election_json),
        "election_error": election.err(),
        "zookeeper": {
            "servers": members.seen.iter().map(member).collect::<Vec<_>>(),
            "voters": members.voters(),
            "voters_up": members.voters_up(),
            "majority": members.majority(),
        },
    })
}

fn namenode(view: &NameNodeView, overview: &NameNode) -> Value {
    let status = view.status.as_ref();
    json!({
        "id": view.id.namenode,
        "address": view.address.to_string(),
        "state": status.ok().map(|status| status.state.to_string()),
        "state_error": status.err(),
        "ready": view.ready_word().map(|word| word == "yes"),
        "not_ready_reason": status.ok().and_then(|status| status.not_ready_reason.as_ref()),
        "safe_mode": view.is_in_safe_mode().then_some(true),
        "lag_txns": overview.lag_txns,
        "healthy": view.health.is_ok(),
        "health_error": view.health.as_ref().err(),
        "controller_listens": view.controller.is_ok(),
        "controller_error": view.controller.as_ref().err(),
        "self_fencing": overview.self_fencing,
        "self_fencing_error": overview.self_fencing_error,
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

fn member(member: &Member) -> Value {
    json!({
        "address": member.address.to_string(),
        "role": member.word(),
        "version": member.version.as_ref().map(|version| &version.0),
        "error": member.role.as_ref().err().map(ToString::to_string),
    })
}

#[cfg(test)]
mod tests {
    use hadoop_common::overview::Overview;

    use super::*;
    use crate::tools::cluster::tests::{healthy, nn1_down};

    const NOW_MS: u64 = 1_764_044_400_000 + 125_000;

    /// Returns the view as text, with a verdict of this level.
    fn rendered(view: &NameserviceView, level: Option<Level>, headline: &str) -> String {
        let verdict = Verdict { level, headline: headline.into(), ..Verdict::default() };
        let mut namenodes = vec![NameNode::default(); view.namenodes.len()];
        namenodes[1].lag_txns = Some(12);
        let overview = Nameservice {
            nameservice: view.name.as_str().into(),
            verdict: Some(verdict),
            namenodes,
            ..Nameservice::default()
        };
        render(view, &overview, &Conditions::new(), NOW_MS, OutputStyle::default())
    }

    #[test]
    fn a_healthy_nameservice_fits_on_a_screen() {
        let expected = "\
nsd1907: nn1 is active; all is well
  NAMENODE  ADDRESS    STATE    HEALTH   READY  BEHIND  CONTROLLER  LOCK
  nn1       nn01:8020  active   healthy  -      -       listens     holds it
  nn2       nn02:8020  standby  healthy  yes    12      listens
  /hadoop-ha/nsd1907 (sessions live 10s without contact)
    lock        nsd1907/nn1 at nn01:8020, session 0x10, written 2025-11-25 04:20:00Z (2 min 5 s ago)
    breadcrumb  nsd1907/nn1 at nn01:8020, written 2025-11-25 04:20:00Z (2 min 5 s ago)
  ZooKeeper   node1:2181 leader, node2:2181 follower, node3:2181 follower, nn01:2181 observer; 3 of 3 voters answer, 2 needed
";
        assert_eq!(rendered(&healthy(), Some(Level::Ok), "nn1 is active."), expected);
    }

    #[test]
    fn what_servers_say_for_themselves_stands_below_the_table() {
        let expected = "\
nsd1907: No NameNode is active; see below
  NAMENODE  ADDRESS    STATE    HEALTH     READY      BEHIND  CONTROLLER   LOCK
  nn1       nn01:8020  unknown  UNHEALTHY  -          -       UNREACHABLE
  nn2       nn02:8020  standby  healthy    safe mode  12      listens
  /hadoop-ha/nsd1907 (sessions live 10s without contact)
    lock        free
    breadcrumb  nsd1907/nn1 at nn01:8020, written 2025-11-25 04:20:00Z (2 min 5 s ago)
  ZooKeeper   node1:2181 leader, node2:2181 unreachable, node3:2181 follower, nn01:2181 observer; 2 of 3 voters answer, 2 needed
  nn1: cannot connect: refused
  controller of nn1: nothing listens at nn01:8019: refused
  nn2 is not ready: The NameNode is in safemode. 
  ZooKeeper node2:2181: unreachable: refused
";
        let text = rendered(&nn1_down(), Some(Level::Trouble), "No NameNode is active.");
        assert_eq!(text, expected);
    }

    /// `UPDATE_EXPECT=1` writes the file again.
    #[test]
    fn the_json_matches_its_golden_file() {
        let json = [healthy(), nn1_down()].map(|view| {
            let mut namenodes = vec![NameNode::default(); 2];
            namenodes[1].lag_txns = Some(12);
            nameservice(&view, &Nameservice { namenodes, ..Nameservice::default() })
        });
        expect_test::expect_file!["testdata/status.json"]
            .assert_eq(&format!("{:#}\n", json!(json)));
    }

    #[test]
    fn the_exit_status_follows_the_verdict() {
        let status = |level| {
            let verdict = Some(Verdict { level, ..Verdict::default() });
            let nameservice = Nameservice { verdict, ..Nameservice::default() };
            let overview = Overview { nameservices: vec![nameservice], ..Overview::default() };
            exit(&Picture { conditions: Conditions::new(), overview, views: vec![healthy()] })
        };
        assert_eq!(status(Some(Level::Ok)), ToolExit::Clean);
        assert_eq!(status(None), ToolExit::Clean, "Java's controllers test nothing");
        assert_eq!(status(Some(Level::Warning)), ToolExit::Found);
        assert_eq!(status(Some(Level::Trouble)), ToolExit::Found);
    }
}
