//! Tells Hadoop's daemons from this project's daemons.

/// The implementation of a JournalNode or a controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Implementation {
    /// Hadoop's JournalNode or ZKFC.
    Hadoop,
    /// `journalnode` or `zkfc-rs`.
    Rust,
}

impl Implementation {
    /// Converts the value of a JSON key such as `java`.
    pub fn from_java_flag(is_java: bool) -> Self {
        if is_java { Self::Hadoop } else { Self::Rust }
    }
}
