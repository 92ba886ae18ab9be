//! Reads a NameNode's use of its heap and its RPC queue, and its counts of blocks. None
//! of these attributes takes the namespace lock.

use serde::Serialize;
use serde_json::Value;

use super::NameNodePages;

/// The pattern matches `G1 Old Gen`, `PS Old Gen`, `CMS Old Gen`, `Tenured Gen` and `ZGC Old
/// Generation`. Hadoop's servlet fails the whole request if any matching pool lacks the attribute.
const OLD_GENERATION: &str = "java.lang:type=MemoryPool,name=*d%20Gen*";
const GC_TIME: &str = "java.lang:type=GarbageCollector,name=*::CollectionTime";
const MISSING_BLOCKS: &str = "NameNodeInfo::NumberOfMissingBlocks";
const TOTAL_BLOCKS: &str = "NameNodeInfo::TotalBlocks";
const TOP_CALLS: &str = "FSNamesystemState::TopUserOpCounts";

/// The use of the old generation, which holds the namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeapUse {
    /// The bytes that the last collection has left.
    pub used: u64,
    /// The size to which the old generation can grow.
    pub max: u64,
}

impl HeapUse {
    /// Returns the used share, in percent.
    pub fn percent(self) -> u64 {
        self.used.saturating_mul(100).checked_div(self.max).unwrap_or(0)
    }
}

/// The blocks without any intact replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct MissingBlocks {
    /// The number of missing blocks.
    pub count: u64,
    /// The number of all blocks. It is read only if a block is missing.
    pub total: u64,
}

impl MissingBlocks {
    /// Hadoop's default for the threshold of safe mode.
    pub const DEFAULT_THRESHOLD: f32 = 0.999;

    /// Whether a NameNode that starts would stay in safe mode. `threshold` is the value of
    /// `dfs.namenode.safemode.threshold-pct`.
    pub fn keeps_safe_mode(self, threshold: f32) -> bool {
        // Hadoop multiplies in single precision, and rounds down.
        self.total.saturating_sub(self.count) < (self.total as f32 * threshold) as u64
    }

    /// Reads the counts from the message of a NameNode that waits for block reports.
    pub fn from_safe_mode_text(text: &str) -> Option<Self> {
        let number_after = |words| {
            let (_, rest) = text.split_once(words)?;
            rest.split(|c: char| !c.is_ascii_digit()).next()?.parse::<u64>().ok()
        };
        let total = number_after("of total blocks ")?;
        Some(Self { count: total.saturating_sub(number_after("reported blocks ")?), total })
    }
}

/// How often one user has made one kind of call.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct UserCalls {
    /// The name of the user.
    pub user: String,
    /// The name of the call in the audit log.
    pub call: String,
    /// The number of calls in the window.
    pub count: u64,
    /// The length of the window.
    pub window_ms: u64,
}

impl NameNodePages {
    /// Returns the old generation after its last collection. G1 updates that value only in some
    /// collections, so the current use is returned instead if it is lower.
    pub async fn heap_use(&self, min_percent: u64) -> Option<HeapUse> {
        let read = async |attribute| {
            let usage = self.figure(&format!("{OLD_GENERATION}::{attribute}")).await.ok()??;
            Some(HeapUse { used: usage["used"].as_u64()?, max: usage["max"].as_u64()? })
        };
        let collected = read("CollectionUsage").await?;
        if collected.percent() < min_percent {
            return Some(collected);
        }
        Some(HeapUse { used: collected.used.min(read("Usage").await?.used), ..collected })
    }

    /// Returns the time that the JVM has spent in GC pauses, in milliseconds.
    pub async fn gc_paused_ms(&self) -> Option<u64> {
        paused_ms(&self.beans(GC_TIME).await.ok()?)
    }

    /// Returns the number of calls that wait for a handler of the RPC server on this port. Hadoop
    /// caches the value for ten seconds.
    pub async fn queue_length(&self, port: u16) -> Option<u64> {
        self.number(&format!("RpcActivityForPort{port}::CallQueueLength")).await
    }

    /// Returns the missing blocks. Only an active NameNode counts them.
    pub async fn missing_blocks(&self) -> Option<MissingBlocks> {
        let count = self.number(MISSING_BLOCKS).await?;
        let total = if count > 0 { self.number(TOTAL_BLOCKS).await? } else { 0 };
        Some(MissingBlocks { count, total })
    }

    /// Returns the users and calls of the shortest window, the most frequent first. Only a command
    /// may show them, because pages and metrics have other readers than the NameNode's `/jmx`.
    pub async fn top_calls(&self) -> Option<Vec<UserCalls>> {
        top_calls(&self.text(TOP_CALLS).await.ok()??)
    }
}

/// ZGC and Shenandoah count their concurrent work in beans whose names contain `Cycles`.
fn paused_ms(page: &[u8]) -> Option<u64> {
    let page: Value = serde_json::from_slice(page).ok()?;
    let is_pause = |bean: &&Value| bean["name"].as_str().is_some_and(|it| !it.contains("Cycles"));
    let collectors = page["beans"].as_array()?.iter().filter(is_pause);
    collectors.filter_map(|bean| bean["CollectionTime"].as_u64()).reduce(u64::saturating_add)
}

fn top_calls(json: &str) -> Option<Vec<UserCalls>> {
    let top: Value = serde_json::from_str(json).ok()?;
    let window = top["windows"].as_array()?.iter().min_by_key(|it| it["windowLenMs"].as_u64())?;
    let mut calls = Vec::new();
    // The call `*` is the sum of all calls.
    for call in window["ops"].as_array()?.iter().filter(|call| call["opType"] != "*") {
        for user in call["topUsers"].as_array()? {
            calls.push(UserCalls {
                user: user["user"].as_str()?.to_owned(),
                call: call["opType"].as_str()?.to_owned(),
                count: user["count"].as_u64()?,
                window_ms: window["windowLenMs"].as_u64()?,
            });
        }
    }
    calls.sort_by_key(|one| std::cmp::Reverse(one.count));
    Some(calls)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn concurrent_collections_are_no_pauses() {
        let bean =
            |name, ms| json!({"name": format!("java.lang:name={name}"), "CollectionTime": ms});
        let beans = [bean("ZGC Major Cycles", 900), bean("ZGC Major Pauses", 3), bean("Copy", 4)];
        assert_eq!(paused_ms(json!({"beans": beans}).to_string().as_bytes()), Some(7));
        assert_eq!(paused_ms(br#"{"beans": []}"#), None);
    }

    #[test]
    fn the_next_start_waits_only_below_the_threshold() {
        let keeps = |count, total| MissingBlocks { count, total }.keeps_safe_mode(0.999);
        assert_eq!([keeps(1, 40), keeps(2, 40), keeps(18, 40)], [false, true, true]);
        assert_eq!([keeps(18, 1_000_000), keeps(1100, 1_000_000)], [false, true]);
    }

    #[test]
    fn the_counts_of_safe_mode_do_not_depend_on_the_release() {
        for needs in ["needs additional 18 blocks to reach", "has reached"] {
            let text =
                format!("The reported blocks 22 {needs} the threshold 0.9990 of total blocks 40.");
            let expected = MissingBlocks { count: 18, total: 40 };
            assert_eq!(MissingBlocks::from_safe_mode_text(&text), Some(expected));
        }
        assert_eq!(MissingBlocks::from_safe_mode_text("It was turned on manually."), None);
    }

    #[test]
    fn the_top_calls_come_from_the_shortest_window() {
        let call = |name, user, count| json!({"opType": name, "topUsers": [{"user": user, "count": count}]});
        let short = [call("*", "ann", 9), call("open", "bob", 2), call("listStatus", "ann", 7)];
        let windows = [
            json!({"windowLenMs": 300_000, "ops": [call("mkdirs", "old", 99)]}),
            json!({"windowLenMs": 60_000, "ops": short}),
        ];
        let calls = top_calls(&json!({"windows": windows}).to_string()).unwrap();
        let calls: Vec<_> = calls.iter().map(|one| (&*one.user, &*one.call, one.count)).collect();
        assert_eq!(calls, [("ann", "listStatus", 7), ("bob", "open", 2)]);
    }
}
