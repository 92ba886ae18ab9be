//! The items of `types` in `journalnode`.

use journalnode::types::{
    BadJournalId, Epoch, JournalId, LayoutVersion, PaxosRecord, SegmentFile, SegmentState,
    StorageInfo, TxId,
};

fields!(BadJournalId { 0: String });
fields!(Epoch { 0: i64 });
fields!(LayoutVersion { 0: i32 });
constant!(LayoutVersion::CURRENT: LayoutVersion);
constant!(LayoutVersion::ADD_LAYOUT_FLAGS: LayoutVersion);
constant!(LayoutVersion::EDITLOG_LENGTH: LayoutVersion);
constant!(LayoutVersion::OLDEST_READABLE: LayoutVersion);
fields!(PaxosRecord { segment: SegmentState, accepted_in: Epoch });
fields!(SegmentFile { first: TxId, last: Option<TxId> });
fields!(SegmentState { start: TxId, end: TxId, in_progress: bool });
fields!(StorageInfo {
    layout_version: LayoutVersion,
    namespace_id: i32,
    cluster_id: String,
    c_time: i64,
});
fields!(TxId { 0: i64 });
signatures! {
    JournalId::new(&str) -> Result<JournalId, BadJournalId>;
    JournalId::as_str(&JournalId) -> &str;
    LayoutVersion::supports(LayoutVersion, LayoutVersion) -> bool;
    SegmentFile::in_progress(TxId) -> SegmentFile;
    SegmentFile::finalized(TxId, TxId) -> SegmentFile;
    SegmentFile::is_in_progress(&SegmentFile) -> bool;
    TxId::from_wire(u64) -> Option<TxId>;
    TxId::from_java(i64) -> Option<TxId>;
    TxId::to_wire(Option<TxId>) -> u64;
    TxId::to_java(Option<TxId>) -> i64;
    TxId::next(TxId) -> TxId;
    TxId::previous(TxId) -> TxId;
}
