use std::time::{Duration, SystemTime, UNIX_EPOCH};

use hadoop_conf::majority;
use hadoop_peers::state::{
    IndexProgress, JournalInfo, JournalNode, JournalNodeDetails, JournalNodeInfo, JournalQuorum,
    PollError, PollErrorKind, Standing, SyncState,
};
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::size;
use hadoop_process::tools::table::{self, Cell, shown};
use hadoop_process::tools::terminal::{OutputStyle, Tone, line};
use hadoop_process::tools::time::span;
use journalnode_client::quorums::Quorum;
use serde_json::{Value, json};

/// A disk stall is reported once it has lasted this many milliseconds.
const STALL_THRESHOLD_MS: u64 = 1000;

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

/// The result of polling the JournalNodes of one journal.
#[derive(Clone, Debug)]
pub(super) struct QuorumStatus {
    pub(super) quorum: Quorum,
    pub(super) journal: JournalInfo,
}

impl QuorumStatus {
    fn majority(&self) -> usize {
        majority(self.journal.nodes.len())
    }

    fn has_quorum(&self) -> bool {
        self.state() == JournalQuorum::Present
    }

    fn state(&self) -> JournalQuorum {
        self.journal.quorum(true, |_| false)
    }
}

/// Returns the node's error if the node denied access.
fn denial(node: &JournalNodeInfo) -> Option<&PollError> {
    node.state.as_ref().err().filter(|error| error.is_restriction())
}

pub(super) fn exit(statuses: &[QuorumStatus]) -> ToolExit {
    let nodes = statuses.iter().flat_map(|status| &status.journal.nodes);
    let others: Vec<_> = nodes.filter(|node| !node.is(SyncState::InSync)).collect();
    match others.as_slice() {
        _ if statuses.iter().any(|status| status.journal.gap().is_some()) => ToolExit::Found,
        [] => ToolExit::Clean,
        nodes if nodes.iter().all(|node| denial(node).is_some()) => ToolExit::Failed,
        _ => ToolExit::Found,
    }
}

/// Returns a quorum as text.
pub(super) fn render(status: &QuorumStatus, style: OutputStyle) -> String {
    let nodes = &status.journal.nodes;
    let rows: Vec<_> = nodes.iter().map(row).collect();
    let mut text = headline(status, style) + &table::render(2, HEAD, &rows, style);
    for node in nodes {
        let remarks = remarks(node).into_iter().chain(fault(status, node));
        text.extend(remarks.map(|remark| line(format_args!("  {}: {remark}", node.address))));
    }
    text.extend(shortage(status).map(|advice| line(format_args!("  {advice}"))));
    if let Some(gap) = status.journal.gap() {
        text += &line(format_args!(
            "  Transactions {} to {} are missing on every JournalNode. See \"Fill a gap in the \
             journal\" in docs/recovery.md.",
            gap.start(),
            gap.end()
        ));
    }
    if status.journal.has_empty_majority() {
        text += &line(
            "  The empty nodes cannot recover by themselves. For the next steps, run `zkfc-rs status`.",
        );
    }
    if let Some(denial) = nodes.iter().find_map(denial) {
        text += &line(format_args!(
            "  Not checked: {denial}. Run this command as the NameNode user. Without Kerberos, \
             any user listed in security.qjournal.service.protocol.acl can run it."
        ));
    }
    text
}

/// Says what a missing or unknown quorum means for clients.
fn shortage(status: &QuorumStatus) -> Option<&'static str> {
    let is_refused = |error: &PollError| error.kind == PollErrorKind::Refused;
    let has_refusal =
        status.journal.nodes.iter().any(|it| it.state.as_ref().is_err_and(is_refused));
    Some(match status.state() {
        JournalQuorum::Present | JournalQuorum::NotChecked => return None,
        JournalQuorum::Unknown if status.journal.is_written_despite_refusals => {
            "Edits are still arriving, so a firewall may reject this host. Check from another host."
        }
        JournalQuorum::Unknown => {
            "A NameNode may still be able to write to these nodes. Check from a NameNode's host."
        }
        JournalQuorum::Lost if has_refusal => {
            "HDFS cannot write, unless only a firewall rejects this host. For the next steps, run \
             `zkfc-rs status`."
        }
        JournalQuorum::Lost => "HDFS cannot write. For the next steps, run `zkfc-rs status`.",
    })
}

fn headline(status: &QuorumStatus, style: OutputStyle) -> String {
    let QuorumStatus { quorum, journal } = status;
    let nameservice = quorum.nameservice.as_deref().unwrap_or("(no nameservice)");
    let (verdict, tone) = match status.state() {
        JournalQuorum::Present => ("quorum", Tone::Good),
        JournalQuorum::NotChecked => ("not checked", Tone::Warning),
        JournalQuorum::Unknown => ("quorum unknown from this host", Tone::Bad),
        JournalQuorum::Lost => ("NO QUORUM", Tone::Bad),
    };
    format!(
        "{nameservice}, journal {}: {} of {} in sync, {} needed: {}; committed {}\n",
        quorum.uri.journal_id,
        journal.in_sync(),
        journal.nodes.len(),
        status.majority(),
        style.paint(Some(tone), verdict),
        shown(journal.committed_txid),
    )
}

fn row(node: &JournalNodeInfo) -> [Cell; 13] {
    let state = match node.state {
        _ if denial(node).is_some() => "not checked".into(),
        Err(PollError { kind: PollErrorKind::Failed | PollErrorKind::Busy, .. }) => {
            Cell::state("unknown", Tone::Bad)
        }
        Err(_) => Cell::state("unreachable", Tone::Bad),
        Ok(state) => {
            let tone = match state {
                SyncState::InSync => Tone::Good,
                SyncState::Lagging | SyncState::Excluded | SyncState::Resuming => Tone::Warning,
                SyncState::OutOfService | SyncState::NotFormatted => Tone::Bad,
            };
            Cell::state(state.to_string(), tone)
        }
    };
    let details = node.details.clone().unwrap_or_default();
    let sync_p99 = node.sync_p99_micros.map(Duration::from_micros);
    let version = details.version.as_deref().map(|version| version.chars().take(24));
    let index = details.index.map(|IndexProgress { state, rebuilt, needed, .. }| match needed {
        0 => state.to_string(),
        _ => format!("{state} {rebuilt} of {needed}"),
    });
    [
        node.address.to_string().into(),
        state,
        shown(node.promised_epoch).into(),
        shown(details.writer_epoch).into(),
        shown(details.segment).into(),
        shown(positive(node.last_txid)).into(),
        shown(positive(node.committed_txid)).into(),
        shown(node.lag_txns).into(),
        shown(sync_p99.map(|time| format!("{time:?}"))).into(),
        shown(node.last_write_ms.map(|millis| ago(millis, SystemTime::now()))).into(),
        shown(node.free_bytes.map(size)).into(),
        shown(index).into(),
        shown(version.map(String::from_iter)).into(),
    ]
}

/// Filters out 0, because transaction IDs start at 1.
fn positive(txid: Option<u64>) -> Option<u64> {
    txid.filter(|txid| *txid > 0)
}

/// Returns the node's error if the node gave no usable response at all.
fn failure(node: &JournalNodeInfo) -> Option<&PollError> {
    node.state.as_ref().err().filter(|_| node.details.is_none())
}

/// Describes the calls that a node has refused. For a rejoining node, also reports the condition
/// that the node is waiting for.
fn refusals(node: &JournalNodeInfo) -> Vec<String> {
    let awaited = node.reason.as_ref().filter(|_| node.is(SyncState::NotFormatted));
    let refused = node.details.iter().flat_map(|details| details.refusals.clone());
    refused.chain(awaited.map(|what| format!("rejoining: {what}"))).collect()
}

/// Returns the remarks that do not fit into the table.
fn remarks(node: &JournalNodeInfo) -> Vec<String> {
    let failure = failure(node).filter(|error| error.is_fault()).map(ToString::to_string);
    failure
        .into_iter()
        .chain(node.details.iter().flat_map(detail_remarks))
        .chain(refusals(node))
        .chain(node.failed_parts.own.iter().map(ToString::to_string))
        .chain(node.failed_parts.archiver.iter().map(|part| format!("in the archiver, {part}")))
        .collect()
}

fn detail_remarks(details: &JournalNodeDetails) -> Vec<String> {
    let mut remarks: Vec<_> =
        details.beans_error.iter().map(|why| format!("metrics are unavailable: {why}")).collect();
    if details.failed_segments > Some(0) {
        remarks.push("a disk error occurred in at least one segment".to_owned());
    }
    if let Some(damaged @ 1..) = details.damaged_segments {
        remarks.push(format!("damaged finalized segments: {damaged}"));
    }
    if let Some(millis @ STALL_THRESHOLD_MS..) = details.stalled_ms {
        remarks.push(format!("the disk has been stalled for {}s", millis / 1000));
    }
    if let Some(IndexProgress { rebuilt, needed: needed @ 1.., seconds_left, .. }) = details.index {
        let left = seconds_left.map(|left| format!(", {} left", span(Duration::from_secs(left))));
        remarks.push(format!(
            "the index is {}% built{}",
            100 * rebuilt / needed,
            left.unwrap_or_default()
        ));
    }
    remarks
}

/// Returns the problem, if any, found by comparing the node with the other nodes.
fn fault(status: &QuorumStatus, node: &JournalNodeInfo) -> Option<String> {
    if node.is(SyncState::NotFormatted) && node.failed_parts.is_rejoin_off {
        return (!status.journal.has_empty_majority()).then(|| missing_journal(status, node));
    }
    let reason = node.reason.as_ref().filter(|_| !node.is(SyncState::NotFormatted))?;
    if !node.is(SyncState::Excluded) {
        return Some(reason.to_string());
    }
    if !status.has_quorum() {
        return Some(format!(
            "{reason}; without a quorum, do not roll the edit log or leave safe mode"
        ));
    }
    if node.requests_roll() {
        return Some(format!(
            "{reason}; if the node does not rejoin within a few seconds, check its log"
        ));
    }
    let file_system = status.quorum.nameservice.as_ref().map(|id| format!("-fs hdfs://{id} "));
    Some(format!(
        "{reason}; remedy: hdfs dfsadmin {}-rollEdits, but only if `journalnode ok-to-stop {}` succeeds",
        file_system.unwrap_or_default(),
        node.address
    ))
}

/// Returns the advice for a node that stays without its journal until an operator acts.
fn missing_journal(status: &QuorumStatus, node: &JournalNodeInfo) -> String {
    let remedy = if node.failed_parts.awaits_rejoin_command {
        format!(
            "Only if the disk was replaced or emptied, run `journalnode rejoin --journal {}` on \
             that host, as the JournalNode's user",
            status.quorum.uri.journal_id
        )
    } else {
        "The node cannot fetch the journal; see \"New or empty disk\" in docs/recovery.md".into()
    };
    format!("first check that the disk is mounted. {remedy}")
}

/// Formats the time elapsed since `millis`, in the largest suitable unit.
fn ago(millis: u64, now: SystemTime) -> String {
    let then = UNIX_EPOCH + Duration::from_millis(millis);
    match now.duration_since(then).unwrap_or_default().as_secs() {
        seconds @ 0..120 => format!("{seconds}s"),
        seconds @ 120..7200 => format!("{}m", seconds / 60),
        seconds @ 7200..172_800 => format!("{}h", seconds / 3600),
        seconds => format!("{}d", seconds / 86_400),
    }
}

/// Returns all quorums as JSON. Unknown values are null.
pub(super) fn to_json(statuses: &[QuorumStatus]) -> Value {
    let quorums: Vec<Value> = statuses.iter().map(quorum_json).collect();
    json!({ "all_in_step": exit(statuses) == ToolExit::Clean, "quorums": quorums })
}

fn quorum_json(status: &QuorumStatus) -> Value {
    let QuorumStatus { quorum, journal } = status;
    json!({
        "nameservice": quorum.nameservice,
        "journal": quorum.uri.journal_id,
        "gap": journal.gap().map(|gap| [*gap.start(), *gap.end()]),
        "has_quorum": status.has_quorum(),
        "is_quorum_lost": status.state() == JournalQuorum::Lost,
        "in_step": journal.in_sync(),
        "needed": status.majority(),
        "committed_txid": journal.committed_txid,
        "last_txid": journal.nodes.iter().filter_map(|node| positive(node.last_txid)).max(),
        "nodes": journal.nodes.iter().map(|node| node_json(journal, node)).collect::<Value>(),
    })
}

fn node_json(journal: &JournalInfo, node: &JournalNodeInfo) -> Value {
    let details = node.details.clone().unwrap_or_default();
    let is_formatted = failure(node).is_none().then(|| !node.is(SyncState::NotFormatted));
    let lag_txns = journal.committed_txid.unwrap_or(0).saturating_sub(node.last_txid.unwrap_or(0));
    let standing =
        if node.is(SyncState::Excluded) { Some(Standing::Excluded) } else { node.standing };
    let overview = json!(JournalNode::from(node));
    let mut json = json!({
        "address": node.address,
        "state": overview["state"],
        "sync_state": overview["sync_state"],
        "reachable": node.state.is_ok(),
        "access_denied": denial(node).is_some(),
        "reason": failure(node).map(|error| &error.message),
        "refusals": refusals(node),
        "formatted": is_formatted,
        "promised_epoch": node.promised_epoch,
        "writer_epoch": details.writer_epoch,
        "last_segment": details.segment,
        "last_txid": positive(node.last_txid),
        "committed_txid": positive(node.committed_txid),
        "lag_txns": (is_formatted == Some(true)).then_some(lag_txns),
        "last_written_txid": details.last_written_txid,
        "current_lag_txns": details.current_lag_txns,
        "sync_p99_micros": node.sync_p99_micros,
        "free_bytes": node.free_bytes,
        "reserve_bytes": node.reserve_bytes,
        "out_of_service": details.is_out_of_service,
        "failed_segments": details.failed_segments,
        "damaged_segments": details.damaged_segments,
        "stalled_ms": details.stalled_ms,
        "last_write_ms": node.last_write_ms,
        "standing": standing,
        "last_writer": details.last_writer,
        "index_state": details.index.as_ref().map(|index| &index.state),
        "index_segments_rebuilt": details.index.as_ref().map(|index| index.rebuilt),
        "index_segments_to_rebuild": details.index.as_ref().map(|index| index.needed),
        "version": details.version,
        "http": node.web_address,
        "jmx_error": details.beans_error,
    });
    if !node.failed_parts.own.is_empty() {
        json["failed_parts"] = json!(node.failed_parts.own);
    }
    json
}

#[cfg(test)]
mod tests {
    use hadoop_conf::QuorumJournalUri;

    use super::*;

    fn status(nodes: Vec<JournalNodeInfo>) -> QuorumStatus {
        let uri = QuorumJournalUri::parse("qjournal://n1:8485;node2:8485/j").unwrap();
        let quorum = Quorum { nameservice: Some("j".to_owned()), uri };
        QuorumStatus { quorum, journal: JournalInfo::compare(nodes, Some(40), false, 0) }
    }

    fn failed(kind: PollErrorKind, message: &str) -> JournalNodeInfo {
        let state = Err(PollError::new(kind, message));
        JournalNodeInfo { address: "node2:8485".into(), state, ..JournalNodeInfo::default() }
    }

    #[test]
    fn a_denial_is_reported_once_and_is_not_a_lost_quorum() {
        let denied = status(vec![failed(PollErrorKind::Denied, "not authorized"); 3]);
        let text = render(&denied, OutputStyle::default());
        assert_eq!(text.matches("not authorized").count(), 1, "{text}");
        assert!(!text.contains("NO QUORUM") && !text.contains("unreachable"), "{text}");
        assert_eq!(exit(&[denied]), ToolExit::Failed);
    }

    #[test]
    fn a_node_that_responds_with_an_error_is_not_called_unreachable() {
        use PollErrorKind::{Busy, Failed, Refused, Silent};
        for (kind, state) in [
            (Failed, "unknown"),
            (Busy, "unknown"),
            (Refused, "unreachable"),
            (Silent, "unreachable"),
        ] {
            let text = render(&status(vec![failed(kind, "the cause")]), OutputStyle::default());
            assert!(text.contains(&format!("node2:8485  {state}")), "{text}");
            assert!(text.contains("the cause"), "{text}");
        }
    }

    #[test]
    fn only_responses_rule_out_a_quorum() {
        use PollErrorKind::{Busy, Refused, Silent, Unresolved};
        for (kinds, is_written, expected) in [
            ([Refused, Refused], false, "NO QUORUM"),
            ([Refused, Refused], true, "unknown from this host"),
            ([Refused, Silent], false, "unknown from this host"),
            ([Busy, Unresolved], false, "unknown from this host"),
        ] {
            let visible = JournalNodeInfo { state: Ok(SyncState::InSync), ..Default::default() };
            let mut view = status([&[visible][..], &kinds.map(|kind| failed(kind, ""))].concat());
            view.journal.is_written_despite_refusals = is_written;
            assert!(headline(&view, OutputStyle::default()).contains(expected), "{kinds:?}");
            assert_eq!(exit(&[view]), ToolExit::Found);
        }
    }

    #[test]
    fn columns_line_up_and_reasons_follow() {
        let details = JournalNodeDetails {
            segment: Some(8),
            version: Some("3.4.3, r1".into()),
            writer_epoch: Some(2),
            stalled_ms: Some(3100),
            index: Some(IndexProgress {
                state: "rebuilding".into(),
                rebuilt: 3,
                needed: 9,
                seconds_left: Some(125),
            }),
            ..JournalNodeDetails::default()
        };
        let excluded = JournalNodeInfo {
            address: "n1:8485".into(),
            state: Ok(SyncState::InSync),
            standing: Some(Standing::Excluded),
            promised_epoch: Some(2),
            last_txid: Some(40),
            committed_txid: Some(40),
            sync_p99_micros: Some(1250),
            free_bytes: Some(5 << 30),
            details: Some(details),
            ..JournalNodeInfo::default()
        };
        let view =
            status(vec![excluded, failed(PollErrorKind::Refused, "cannot connect: refused")]);
        let expected = "\
j, journal j: 0 of 2 in sync, 2 needed: NO QUORUM; committed 40
  NODE        STATE        EPOCH  WRITER  SEGMENT  LAST TXID  COMMITTED  LAG  SYNC P99  WROTE  FREE     INDEX              VERSION
  n1:8485     excluded     2      2       8        40         40         0    1.25ms    -      5.0 GiB  rebuilding 3 of 9  3.4.3, r1
  node2:8485  unreachable  -      -       -        -          -          -    -         -      -        -                  -
  n1:8485: the disk has been stalled for 3s
  n1:8485: the index is 33% built, 2 min 5 s left
  n1:8485: the writer has excluded this node; without a quorum, do not roll the edit log or leave safe mode
  node2:8485: cannot connect: refused
  HDFS cannot write, unless only a firewall rejects this host. For the next steps, run `zkfc-rs status`.
";
        assert_eq!(render(&view, OutputStyle::default()), expected);
        // Set `UPDATE_EXPECT=1` to regenerate the expected output.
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
}
