//! The parts of a daemon that are configured to run, but do not work. The daemon continues without
//! such a part, and names the part in its report.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;

use hadoop_process::logging::without_error_codes;
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};

use super::text::Text;

/// A part that does not work. The name is free text, so that a tool can also show the parts of a
/// later release.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, derive_more::Display)]
#[display("{part} is not working: {cause}")]
#[serde(default)]
pub struct PartFailure {
    /// The name of the part, as the subject of a sentence.
    pub part: Text,
    /// The error that has caused the failure.
    pub cause: Text,
}

impl PartFailure {
    /// The name of the part that offers a lease, or that lets a standby rely on a lease. Other
    /// daemons compare this name, so it must not change.
    pub const SELF_FENCING: &'static str = "self-fencing";

    /// The advice for any failed part.
    pub const REMEDY: &'static str = "correct the cause, and if the fault remains, reload the daemon (an archiver needs a \
         restart)";

    /// Describes the failure of a part.
    pub fn new(part: &str, cause: impl Display) -> Self {
        let cause = without_error_codes(&format!("{cause:#}"));
        let cause = Vec::from_iter(cause.split_whitespace()).join(" ");
        Self { part: part.into(), cause: cause.trim_end_matches('.').into() }
    }

    /// Returns the certificates that this process has failed to reload.
    pub async fn of_certificates() -> Vec<Self> {
        let causes = hadoop_security::tls::reload_failures().await;
        causes.iter().map(|cause| Self::new("the certificate reload", cause)).collect()
    }
}

/// The parts in a JournalNode's report that have failed, or that the operator has turned off.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct JournalPartFailures {
    /// The failed parts of the JournalNode.
    pub own: Vec<PartFailure>,
    /// The failed parts in the archiver's last report.
    pub archiver: Vec<PartFailure>,
    /// Whether the node stays excluded until somebody else rolls the edit log.
    pub are_roll_requests_off: bool,
    /// Whether a node without its journal stays empty until an operator acts.
    pub is_rejoin_off: bool,
    /// Whether `journalnode rejoin` would let such a node fetch the journal. If not, an operator
    /// must copy the journal.
    pub awaits_rejoin_command: bool,
}

/// Keeps the current failure of each part. Clones share their state.
#[derive(Clone, Debug, Default)]
pub struct FailedParts(Arc<Mutex<BTreeMap<&'static str, PartFailure>>>);

impl FailedParts {
    /// Records that a part does not work.
    pub fn set(&self, part: &'static str, cause: impl Display) {
        self.lock().insert(part, PartFailure::new(part, cause));
    }

    /// Records that a part works, or is no longer needed.
    pub fn clear(&self, part: &'static str) {
        self.lock().remove(part);
    }

    /// Records the error of a part's latest attempt; `None` if the attempt has succeeded.
    pub fn record(&self, part: &'static str, error: Option<impl Display>) {
        match error {
            Some(cause) => self.set(part, cause),
            None => self.clear(part),
        }
    }

    /// Returns the current failures.
    pub fn list(&self) -> Vec<PartFailure> {
        self.lock().values().cloned().collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<&'static str, PartFailure>> {
        self.0.lock()
    }
}
