use std::time::{Duration, SystemTime, UNIX_EPOCH};

use hadoop_common::tools::table::{Cell, shown};
use hadoop_common::tools::terminal::{OutputStyle, Tone, line};
use hadoop_common::tools::time::span;
use hadoop_common::tools::{ToolExit, table};
use serde_json::{Value, json};

use super::view::exit;
use super::{Answer, IndexView, JmxFigures, NodeState, NodeView, QuorumView};
use crate::types::TxId;

/// A disk that hangs for this long, in milliseconds, is reported.
const WORTH_A_REMARK_MS: u64 = 1000;

const HEAD: [&str; 13] = [
    "NODE",
    "STATE",
    "EPOCH",
    "WRITER",
    "SEGMENT",
    "LAST TXID",
    "COMMITTED",
    "LAG",
    "SYNC P99",
    "WROTE",
    "FREE",
    "INDEX",
    "VERSION",
];

/// Returns a quorum as text.
pub(super) fn render(view: &QuorumView, style: OutputStyle) -> String {
    let rows: Vec<_> = view.nodes.iter().map(|node| row(view, node)).collect();
    let mut text = headline(view, style) + &table::render(2, HEAD, &rows, style);
    for node in &view.nodes {
        let mut remarks = remarks(node);
        if let Some(fault) = view.fault(node) {
            remarks.push(match view.state(node) {
                NodeState::OutOfStep => format!("{fault}; remedy: {}", roll(view)),
                _ => fault,
            });
        }
        text.extend(
            remarks.iter().map(|remark| line(format_args!("  {}: {remark}", node.address))),
        );
    }
    text
}

fn headline(view: &QuorumView, style: OutputStyle) -> String {
    let nameservice = view.quorum.nameservice.as_deref().unwrap_or("(no nameservice)");
    let (quorum, tone) =
        if view.has_quorum() { ("quorum", Tone::Good) } else { ("NO QUORUM", Tone::Bad) };
    format!(
        "{nameservice}, journal {}: {} of {} in step, {} needed: {}; committed {}\n",
        view.quorum.uri.journal_id,
        view.in_step(),
        view.nodes.len(),
        view.majority(),
        style.paint(Some(tone), quorum),
        shown(view.committed),
    )
}

fn row(view: &QuorumView, node: &NodeView) -> [Cell; 13] {
    let state = view.state(node);
    let tone = match state {
        NodeState::Ok => Tone::Good,
        NodeState::OutOfStep | NodeState::Behind { .. } => Tone::Warning,
        NodeState::Unreachable | NodeState::NotFormatted | NodeState::OutOfService => Tone::Bad,
    };
    let (answer, jmx) = node.figures();
    let lag = answer.formatted.then(|| answer.lag_txns(view.committed));
    let sync_p99 = jmx.sync_p99_micros.map(Duration::from_micros);
    let version = jmx.version.as_deref().map(|version| version.chars().take(24));
    [
        node.address.to_string().into(),
        Cell::state(state.word(), tone),
        shown(answer.promised_epoch).into(),
        shown(jmx.writer_epoch).into(),
        shown(answer.segment).into(),
        shown(answer.last).into(),
        shown(answer.committed).into(),
        shown(lag).into(),
        shown(sync_p99.map(|time| format!("{time:?}"))).into(),
        shown(jmx.last_write_ms.map(|millis| ago(millis, SystemTime::now()))).into(),
        shown(jmx.free_bytes.map(size)).into(),
        shown(jmx.index.as_ref()).into(),
        shown(version.map(String::from_iter)).into(),
    ]
}

/// Remarks that do not fit into the table.
fn remarks(node: &NodeView) -> Vec<String> {
    let mut remarks = match &node.answer {
        Err(reason) => vec![reason.clone()],
        Ok(Answer { formatted: true, jmx: Err(reason), .. }) => {
            vec![format!("figures are missing: {reason}")]
        }
        Ok(Answer { jmx: Ok(jmx), .. }) => remarks_of(jmx),
        Ok(_) => Vec::new(),
    };
    remarks.extend(node.answer.iter().flat_map(|answer| answer.refusals.iter().cloned()));
    remarks
}

fn remarks_of(jmx: &JmxFigures) -> Vec<String> {
    let mut remarks = Vec::new();
    if jmx.failed_segments > Some(0) {
        remarks.push("its disk failed in at least one segment".to_owned());
    }
    if let Some(damaged @ 1..) = jmx.damaged_segments {
        remarks.push(format!("{damaged} of its finished segments are damaged"));
    }
    if let Some(millis @ WORTH_A_REMARK_MS..) = jmx.stalled_ms {
        remarks.push(format!("its disk has not got on for {}s", millis / 1000));
    }
    if let Some(IndexView { rebuilt, needed: needed @ 1.., .. }) = &jmx.index {
        let left = jmx.index_seconds_left.map(Duration::from_secs);
        let left = left.map(|left| format!(", {} left", span(left))).unwrap_or_default();
        remarks.push(format!("{} % of its index is built{left}", 100 * rebuilt / needed));
    }
    remarks
}

/// Returns the command that makes the active NameNode start a new segment on all nodes.
fn roll(view: &QuorumView) -> String {
    let of = view.quorum.nameservice.as_ref().map(|id| format!("-fs hdfs://{id} "));
    format!("hdfs dfsadmin {}-rollEdits", of.unwrap_or_default())
}

/// Returns the time since then, in the largest suitable unit.
fn ago(millis: u64, now: SystemTime) -> String {
    let then = UNIX_EPOCH + Duration::from_millis(millis);
    match now.duration_since(then).unwrap_or_default().as_secs() {
        seconds @ 0..120 => format!("{seconds}s"),
        seconds @ 120..7200 => format!("{}m", seconds / 60),
        seconds @ 7200..172_800 => format!("{}h", seconds / 3600),
        seconds => format!("{}d", seconds / 86_400),
    }
}

fn size(bytes: u64) -> String {
    match bytes {
        0..0x4000_0000 => format!("{} MiB", bytes >> 20),
        _ => format!("{} GiB", bytes >> 30),
    }
}

/// Returns all quorums as JSON. Unknown values are null.
pub(super) fn to_json(views: &[QuorumView]) -> Value {
    let quorums: Vec<Value> = views.iter().map(quorum_json).collect();
    json!({ "all_in_step": exit(views) == ToolExit::Clean, "quorums": quorums })
}

fn quorum_json(view: &QuorumView) -> Value {
    let nodes: Vec<Value> = view.nodes.iter().map(|node| node_json(view, node)).collect();
    let last = view.nodes.iter().filter_map(|node| node.answer.as_ref().ok()?.last).max();
    json!({
        "nameservice": view.quorum.nameservice,
        "journal": view.quorum.uri.journal_id,
        "has_quorum": view.has_quorum(),
        "in_step": view.in_step(),
        "needed": view.majority(),
        "committed_txid": number(view.committed),
        "last_txid": number(last),
        "nodes": nodes,
    })
}

fn node_json(view: &QuorumView, node: &NodeView) -> Value {
    let (answer, jmx) = node.figures();
    let is_asked = answer.formatted;
    let state = view.state(node);
    json!({
        "address": node.address.to_string(),
        "state": state.word(),
        "reachable": state != NodeState::Unreachable,
        "reason": node.answer.as_ref().err(),
        "refusals": answer.refusals,
        "formatted": node.answer.as_ref().ok().map(|answer| answer.formatted),
        "promised_epoch": answer.promised_epoch.map(|epoch| epoch.0),
        "writer_epoch": jmx.writer_epoch.map(|epoch| epoch.0),
        "last_segment": number(answer.segment),
        "last_txid": number(answer.last),
        "committed_txid": number(answer.committed),
        "lag_txns": is_asked.then(|| answer.lag_txns(view.committed)),
        "last_written_txid": number(jmx.last_written),
        "current_lag_txns": jmx.lag_txns,
        "sync_p99_micros": jmx.sync_p99_micros,
        "free_bytes": jmx.free_bytes,
        "reserve_bytes": jmx.reserve_bytes,
        "out_of_service": jmx.out_of_service,
        "failed_segments": jmx.failed_segments,
        "damaged_segments": jmx.damaged_segments,
        "stalled_ms": jmx.stalled_ms,
        "last_write_ms": jmx.last_write_ms,
        "standing": jmx.standing,
        "last_writer": jmx.last_writer,
        "index_state": jmx.index.as_ref().map(|index| &index.state),
        "index_segments_rebuilt": jmx.index.as_ref().map(|index| index.rebuilt),
        "index_segments_to_rebuild": jmx.index.as_ref().map(|index| index.needed),
        "version": jmx.version,
        "http": answer.http,
        "jmx_error": answer.jmx.as_ref().err().filter(|_| is_asked),
    })
}

fn number(txid: Option<TxId>) -> Option<i64> {
    txid.map(|txid| txid.0)
}

#[cfg(test)]
mod tests {
    use hadoop_common::conf::{HostPort, QuorumJournalUri};

    use super::*;
    use crate::tools::status::Quorum;
    use crate::types::Epoch;

    #[test]
    fn columns_line_up_and_reasons_follow() {
        let uri = QuorumJournalUri::parse("qjournal://n1:8485;node2:8485/j").unwrap();
        let jmx = JmxFigures {
            version: Some("3.4.3, r1".to_owned()),
            sync_p99_micros: Some(1250),
            free_bytes: Some(5 << 30),
            writer_epoch: Some(Epoch(2)),
            standing: Some("out-of-step".to_owned()),
            stalled_ms: Some(3100),
            index: Some(IndexView { state: "rebuilding".to_owned(), rebuilt: 3, needed: 9 }),
            index_seconds_left: Some(125),
            ..JmxFigures::default()
        };
        let answer = Answer {
            formatted: true,
            promised_epoch: Some(Epoch(2)),
            segment: Some(TxId(8)),
            last: Some(TxId(40)),
            committed: Some(TxId(40)),
            jmx: Ok(jmx),
            ..Answer::not_formatted()
        };
        let nodes = vec![
            NodeView { address: host("n1"), answer: Ok(answer) },
            NodeView { address: host("node2"), answer: Err("cannot connect: refused".into()) },
        ];
        let quorum = Quorum { nameservice: Some("j".to_owned()), uri };
        let view = QuorumView { quorum, committed: Some(TxId(40)), nodes };
        let expected = "\
j, journal j: 0 of 2 in step, 2 needed: NO QUORUM; committed 40
  NODE        STATE        EPOCH  WRITER  SEGMENT  LAST TXID  COMMITTED  LAG  SYNC P99  WROTE  FREE   INDEX              VERSION
  n1:8485     out-of-step  2      2       8        40         40         0    1.25ms    -      5 GiB  rebuilding 3 of 9  3.4.3, r1
  node2:8485  unreachable  -      -       -        -          -          -    -         -      -      -                  -
  n1:8485: its disk has not got on for 3s
  n1:8485: 33 % of its index is built, 2 min 5 s left
  n1:8485: its writer continues without it; remedy: hdfs dfsadmin -fs hdfs://j -rollEdits
  node2:8485: cannot connect: refused
";
        assert_eq!(render(&view, OutputStyle::default()), expected);
        // `UPDATE_EXPECT=1` writes the file again.
        let json = format!("{:#}\n", to_json(&[view]));
        expect_test::expect_file!["testdata/status.json"].assert_eq(&json);
    }

    #[test]
    fn ages_are_short() {
        let now = UNIX_EPOCH + Duration::from_secs(1_000_000);
        let shown = |seconds: u64| ago((1_000_000 - seconds) * 1000, now);
        assert_eq!([0, 119, 120, 7200, 200_000].map(shown), ["0s", "119s", "2m", "2h", "2d"]);
        assert_eq!(ago(2_000_000_000, now), "0s");
    }

    fn host(name: &str) -> HostPort {
        HostPort { host: name.to_owned(), port: 8485 }
    }
}
