//! A check that a poll could not run.

use hadoop_peers::state::Text;
use serde::Serialize;

/// A skipped check. The JSON outputs have its `Display` text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, derive_more::Display)]
#[display("{subject}. {reason}")]
#[serde(into = "Text")]
pub struct SkippedCheck {
    /// What was not checked, without a full stop.
    pub subject: Text,
    /// Why the check was skipped, or who can run it, in full sentences.
    pub reason: Text,
    /// For a check of fencing, the IDs of the NameNodes whose controllers would fence.
    pub fencing_by: Vec<Text>,
}

impl SkippedCheck {
    pub(super) fn new(subject: impl Into<Text>, reason: impl Into<Text>) -> Self {
        Self { subject: subject.into(), reason: reason.into(), fencing_by: Vec::new() }
    }

    /// Whether a test of fencing by this NameNode's controller makes up for the whole check.
    pub fn is_fencing_only_by(&self, namenode: &str) -> bool {
        matches!(self.fencing_by.as_slice(), [only] if **only == *namenode)
    }
}

impl From<SkippedCheck> for Text {
    fn from(check: SkippedCheck) -> Self {
        check.to_string().into()
    }
}
