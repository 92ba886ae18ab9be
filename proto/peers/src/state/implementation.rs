/// The implementation of a JournalNode or a controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Implementation {
    /// Hadoop's JournalNode or ZKFC.
    Hadoop,
    /// `journalnode` or `zkfc-rs`.
    Rust,
}
