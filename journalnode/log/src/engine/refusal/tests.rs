use super::Refusal::{self, *};
use crate::engine::fixture::{file, segment};
use crate::types::{Epoch, TxId};

const NOT_FORMATTED: &str = "org.apache.hadoop.hdfs.qjournal.protocol.JournalNotFormattedException";
const OUT_OF_SYNC: &str = "org.apache.hadoop.hdfs.qjournal.protocol.JournalOutOfSyncException";
const NEWER_TXN_ID: &str = "org.apache.hadoop.hdfs.qjournal.server.NewerTxnIdException";
const CACHE_MISS: &str =
    "org.apache.hadoop.hdfs.qjournal.server.JournaledEditsCache$CacheMissException";
const INCONSISTENT: &str = "org.apache.hadoop.hdfs.server.common.InconsistentFSStateException";
const IO: &str = "java.io.IOException";
const ARGUMENT: &str = "java.lang.IllegalArgumentException";
const STATE: &str = "java.lang.IllegalStateException";
const ASSERTION: &str = "java.lang.AssertionError";

/// Checks that each refusal has the exception class that `Journal.java` throws, and the text that
/// Hadoop's tools and tests match on.
#[track_caller]
fn all_are(class: &str, cases: &[(Refusal, &str)]) {
    for (refusal, text) in cases {
        assert_eq!(refusal.java_class(), class, "{refusal:?}");
        let is_out_of_sync = class == OUT_OF_SYNC || matches!(refusal, NotWriterEpoch { .. });
        assert_eq!(refusal.is_out_of_sync(), is_out_of_sync, "{refusal:?}");
        assert!(refusal.to_string().contains(text), "{refusal}");
    }
}

fn directory() -> std::path::PathBuf {
    "/jn/ns1".into()
}

#[test]
fn jn_045_not_formatted_refusal_matches_hadoop() {
    all_are(NOT_FORMATTED, &[(NotFormatted { directory: directory() }, "not formatted")]);
}

#[test]
fn jn_048_070_072_078_080_out_of_sync_refusals_match_hadoop() {
    let (first, end, written, on_disk) = (TxId(1), TxId(6), TxId(3), Some(TxId(3)));
    let segment = file(1, None);
    let failed = SegmentFailed { segment: first, reason: "EIO".into() };
    all_are(
        OUT_OF_SYNC,
        &[
            (StaleSerial { serial: 1, highest: 2 }, "was not higher than prior highest IPC"),
            (NoSegmentOpen, "Can't write, no segment open"),
            (failed, "Can't write, segment 1 was closed after a disk failure (EIO)"),
            (OtherSegment { theirs: first, ours: end }, "Writer out of sync"),
            (TxIdGap { first, expected: end }, "Can't write txid 1 expecting nextTxId=6"),
            (WrittenShort { first, end, written }, "but only written up to txid 3"),
            (DiskShort { first, end, segment, on_disk }, "disk only contains up to txid 3"),
            (
                NotRecoveredHere { first, epoch: Epoch(3), ours: Epoch(1) },
                "missed the recovery in epoch 3, and its copy of the segment is from epoch 1",
            ),
            (NothingToFinalize(TxId(1000)), "No log file to finalize at transaction ID 1000"),
        ],
    );
}

#[test]
fn jn_046_057_058_068_100_io_refusals_match_hadoop() {
    let (epoch, promised) = (Epoch(1), Epoch(3));
    let cluster = |name: &str| format!("CID-{name}");
    let (theirs, ours) = (cluster("y"), cluster("x"));
    all_are(
        IO,
        &[
            (OldEpoch { epoch, promised }, "epoch 1 is less than the last promised epoch 3"),
            (NotWriterEpoch { epoch, writer: promised }, "is not the current writer epoch"),
            (ProposedEpoch { epoch: promised, promised }, "Proposed epoch 3 <= last promise 3"),
            (
                NamespaceId { directory: directory(), theirs: 1, ours: 2 },
                "Incompatible namespaceID",
            ),
            (ClusterId { directory: directory(), theirs, ours }, "Incompatible clusterID"),
            (OutOfService { reason: "EIO".into() }, "out of service"),
            (SegmentDamaged { segment: file(1, 4), what: "EIO".into() }, "damaged on this"),
            (CacheDisabled, "dfs.ha.tail-edits.in-progress"),
            (RollbackVersion { previous: -65, target: -66 }, "Cannot rollback to storage"),
        ],
    );
}

#[test]
fn jn_049_081_092_102_illegal_argument_refusals_match_hadoop() {
    let (from, to) = (TxId(5), TxId(4));
    let bad = segment(5, 0);
    all_are(
        ARGUMENT,
        &[
            (
                CommittedBackward { from, to },
                "Client trying to move committed txid backward from 5 to 4",
            ),
            (BadTransactionCount(u32::MAX), "invalid number of transactions"),
            (
                OtherEnd { segment: file(1, 4), end: to },
                "Trying to re-finalize already finalized log",
            ),
            (
                BadRecoveryState { segment: bad },
                "bad recovery state for segment 5: startTxId: 5 endTxId: 0 isInProgress: true",
            ),
            (BadMaxTxns(0), "maxTxns"),
        ],
    );
}

#[test]
fn jn_056_064_098_105_illegal_state_refusals_match_hadoop() {
    let (previous, next) = ("[1,5]".to_owned(), "[5,9]".to_owned());
    let (segment, first, end) = (file(1, 4), TxId(1), TxId(9));
    let other = file(5, 9);
    all_are(
        STATE,
        &[
            (AlreadyFinalized { segment, first }, "have a finalized segment"),
            (HoldsTransactions(segment), "seems to contain valid transactions"),
            (MoreThanOneSegment(first), "More than one log segment"),
            (OverlapsFinalized { segment, end, other }, "would overlap"),
            (SyncedNotCommitted { first, last: end, committed: 3 }, "known to be committed is 3"),
            (SyncedIsHere { first, last: end, ours: other }, "overlaps the local segment"),
            (AlreadyFormatted { directory: directory() }, "does not need to rejoin"),
            (NotDamaged(segment), "not marked as damaged"),
            (ManifestOverlap { previous, next }, "Invalid log manifest (log [5,9] overlaps [1,5])"),
            (DiscardInsideSegment, "java.lang.IllegalStateException"),
            (UninitializedNamespace, "can't format with uninitialized namespace info"),
        ],
    );
}

#[test]
fn jn_093_094_broken_invariant_refusals_match_hadoop() {
    let (ours, theirs, committed) = (segment(1, 9), segment(1, 4), TxId(6));
    let (old, new) = (Epoch(4), Epoch(3));
    all_are(
        ASSERTION,
        &[
            (OutOfOrderEpochs { old, new }, "Bad paxos transition, out-of-order epochs."),
            (
                WouldDiscardCommitted { ours, theirs, committed },
                "would discard already-committed txn 6",
            ),
            (OverFinalized, "on top of an already-finalized segment"),
        ],
    );
}

#[test]
fn jn_054_101_103_109_remaining_refusals_match_hadoop() {
    let (highest, since) = (TxId(5), TxId(7));
    let reason = "cluster Id is incompatible with others.".to_owned();
    let text = "Cache is empty".to_owned();
    all_are(NEWER_TXN_ID, &[(NewerTxnId { highest, since }, "starting at 7.")]);
    all_are(CACHE_MISS, &[(CacheMiss { text, missed_by_txns: 0 }, "Cache is empty")]);
    all_are(
        INCONSISTENT,
        &[(
            Inconsistent { directory: directory(), reason },
            "Directory /jn/ns1 is in an inconsistent state: cluster Id is incompatible",
        )],
    );
    all_are(
        "java.io.FileNotFoundException",
        &[(NoVersionFile { directory: directory() }, "/jn/ns1/current/VERSION")],
    );
}
