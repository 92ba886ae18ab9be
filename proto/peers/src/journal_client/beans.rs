use serde::Deserialize;
use serde_json::Value;

use crate::state::{
    Implementation, IndexProgress, JournalNodeDetails, JournalNodeInfo, Standing, SyncState,
};

/// The metrics of a journal on a JournalNode's `/jmx` page. Hadoop's JournalNode has fewer metrics
/// than `journalnode`.
#[derive(Clone, Debug, PartialEq)]
pub struct JournalBeans {
    journal: Value,
    /// The node-wide `JournalNodeInfo` bean; null if the page has no such bean.
    info: Value,
}

impl JournalBeans {
    /// The value of the header `Prefer` (RFC 7240) that makes `journalnode` include its text
    /// attributes in `/jmx`. Hadoop's JournalNode ignores the header.
    pub const TEXT_PREFERENCE: &str = "text-attributes";

    /// The URL path of the JMX query for the per-journal beans and `JournalNodeInfo`. Release 0.2.0
    /// sends its text attributes only for this exact query, and only without a `User-Agent`.
    pub(super) const PATH: &str = "/jmx?qry=Hadoop:service=JournalNode,name=Journal*";

    /// Returns the beans of a journal; `None` if the page has none.
    pub(crate) fn in_page(page: &[u8], journal: &str) -> Option<Self> {
        let page: Value = serde_json::from_slice(page).ok()?;
        let beans = page.get("beans")?.as_array()?;
        let named = |name: &str| {
            let name = format!("Hadoop:service=JournalNode,name={name}");
            beans.iter().find(|bean| bean["name"] == name.as_str()).cloned()
        };
        let info = named("JournalNodeInfo").unwrap_or_default();
        Some(Self { journal: named(&format!("Journal-{journal}"))?, info })
    }

    /// Returns a metric of the journal; `None` for a negative value, which means unknown.
    pub fn number(&self, name: &str) -> Option<u64> {
        self.journal[name].as_u64()
    }

    /// Returns a metric that uses 0 to mean that there is no value yet.
    pub fn positive(&self, name: &str) -> Option<u64> {
        self.number(name).filter(|value| *value > 0)
    }

    /// Returns a boolean attribute.
    pub fn flag(&self, name: &str) -> Option<bool> {
        self.journal[name].as_bool()
    }

    /// Returns a string attribute; `None` if it is empty.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.journal[name].as_str().filter(|text| !text.is_empty())
    }

    /// Returns a percentile of the sync latency, in microseconds; `None` if nothing was synced in
    /// the last minute.
    pub(crate) fn sync_micros(&self, percentile: u8) -> Option<u64> {
        let has_synced = self.number("Syncs60sNumOps") != Some(0);
        let time = self.number(&format!("Syncs60s{percentile}thPercentileLatencyMicros"));
        time.filter(|_| has_synced)
    }

    /// Whether the node has an in-progress segment open. Every segment begins with an edit, so no
    /// segment is open if the node has written no batch since startup. Promising an epoch to a new
    /// writer closes the old writer's segment.
    fn has_open_segment(&self) -> bool {
        self.positive("BatchesWritten").is_some()
            && self.number("LastWriterEpoch") == self.number("LastPromisedEpoch")
    }

    /// Builds the node's state from its JMX beans. Only `journalnode` has the attribute `Standing`.
    pub(crate) fn to_info(&self) -> JournalNodeInfo {
        let own_standing = Standing::deserialize(&self.journal["Standing"]).ok();
        let is_out_of_service = self.flag("OutOfService") == Some(true);
        JournalNodeInfo {
            state: Ok(if is_out_of_service { SyncState::OutOfService } else { SyncState::InSync }),
            standing: own_standing
                .or((!self.has_open_segment()).then_some(Standing::AwaitingWriter)),
            accepts_edits: own_standing.is_none().then(|| self.has_open_segment()),
            implementation: Some(
                own_standing.map_or(Implementation::Hadoop, |_| Implementation::Rust),
            ),
            // Both values are 0 until the first write after startup.
            last_txid: self.positive("LastWrittenTxId"),
            last_write_ms: self.positive("LastJournalTimestamp"),
            sync_p50_micros: self.sync_micros(50),
            sync_p99_micros: self.sync_micros(99),
            free_bytes: self.number("FreeSpaceBytes"),
            // The reserve only causes a warning. A new segment needs 1 MiB.
            reserve_bytes: self.number("FreeSpaceReserveBytes").map(|bytes| bytes.min(1 << 20)),
            details: Some(self.details()),
            ..JournalNodeInfo::default()
        }
    }

    fn details(&self) -> JournalNodeDetails {
        let number = |key: &str| self.info[key].as_u64();
        JournalNodeDetails {
            version: self.info["Version"].as_str().map(Into::into),
            writer_epoch: self.number("LastWriterEpoch"),
            last_writer: self.text("LastWriter").map(Into::into),
            last_written_txid: self.number("LastWrittenTxId"),
            current_lag_txns: self.number("CurrentLagTxns"),
            is_out_of_service: self.flag("OutOfService"),
            failed_segments: self.number("FailedSegments"),
            damaged_segments: self.number("DamagedSegments"),
            stalled_ms: self.number("StalledMillis"),
            index: self.info["IndexState"].as_str().map(|state| IndexProgress {
                state: state.into(),
                rebuilt: number("IndexSegmentsRebuilt").unwrap_or(0),
                needed: number("IndexSegmentsToRebuild").unwrap_or(0),
                seconds_left: number("IndexRebuildSecondsLeft"),
            }),
            ..JournalNodeDetails::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const JAVA: &[u8] =
        include_bytes!("../../../../journalnode/tests/golden/jn-jmx-hadoop-beans.json");

    #[test]
    fn the_beans_of_hadoops_journalnode_are_read() {
        let beans = JournalBeans::in_page(JAVA, "nsd1907").unwrap();
        let node = beans.to_info();
        assert_eq!((node.last_txid, node.sync_p99_micros), (Some(11822), Some(19573)));
        assert_eq!(node.last_write_ms, Some(1_795_397_753_847));
        assert_eq!(beans.number("FreeSpaceBytes"), None);
        assert!(beans.info["Version"].as_str().unwrap().starts_with("3.4.3"));
        assert_eq!(JournalBeans::in_page(JAVA, "other"), None);
        for page in ["", "{}", "[]", "null", r#"{"beans":{}}"#, r#"{"beans":[1]}"#] {
            assert_eq!(JournalBeans::in_page(page.as_bytes(), "nsd1907"), None, "{page}");
        }
    }

    #[test]
    fn the_attributes_of_journalnode_are_read_too() {
        let page = br#"{"beans":[{"name":"Hadoop:service=JournalNode,name=Journal-j",
        "FreeSpaceBytes":5,"OutOfService":true,"FailedSegments":2,"Standing":"idle",
        "DamagedSegments":1,"StalledMillis":0},
        {"name":"Hadoop:service=JournalNode,name=JournalNodeInfo","IndexState":"rebuilding",
        "IndexSegmentsRebuilt":3,"IndexSegmentsToRebuild":9,"IndexRebuildSecondsLeft":60}]}"#;
        let node = JournalBeans::in_page(page, "j").unwrap().to_info();
        assert_eq!(
            (node.state, node.standing),
            (Ok(SyncState::OutOfService), Some(Standing::Idle))
        );
        assert_eq!((node.free_bytes, node.implementation), (Some(5), Some(Implementation::Rust)));
        let details = node.details.unwrap();
        assert_eq!(
            (details.failed_segments, details.damaged_segments, details.stalled_ms),
            (Some(2), Some(1), Some(0))
        );
        let index = IndexProgress {
            state: "rebuilding".into(),
            rebuilt: 3,
            needed: 9,
            seconds_left: Some(60),
        };
        assert_eq!(details.index, Some(index));
    }

    #[test]
    fn values_that_are_not_known_yet_are_none() {
        let page = br#"{"beans":[{"name":"Hadoop:service=JournalNode,name=Journal-j",
            "Syncs60sNumOps":0,"Syncs60s99thPercentileLatencyMicros":0,"LastWriterEpoch":-1,
            "LastWriter":"","LastJournalTimestamp":0,"OutOfService":true}]}"#;
        let beans = JournalBeans::in_page(page, "j").unwrap();
        assert_eq!((beans.sync_micros(99), beans.number("LastWriterEpoch")), (None, None));
        assert_eq!((beans.text("LastWriter"), beans.flag("OutOfService")), (None, Some(true)));
        assert_eq!(beans.to_info().last_write_ms, None);
        assert_eq!(beans.info["IndexState"], Value::Null);
    }
}
