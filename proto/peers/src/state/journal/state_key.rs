//! The values of a JournalNode's key `state` in the reports, `/overview.json` and
//! `journalnode status --json`. Scripts and other releases read them, so they must not change.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::state::{PollError, PollErrorKind, Polled, SyncState};

pub(super) fn serialize<S: Serializer>(
    state: &Option<Polled<SyncState>>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let value = state.as_ref().map(|state| match state {
        Ok(SyncState::InSync) => "ok",
        Ok(SyncState::Lagging) => "behind",
        Ok(SyncState::Excluded | SyncState::Resuming) => "out-of-step",
        Ok(SyncState::OutOfService) => "out-of-service",
        Ok(SyncState::NotFormatted) => "not-formatted",
        Err(_) => "unreachable",
    });
    value.serialize(serializer)
}

/// Reads a value that only a later release knows like `unreachable`. The message of the error is in
/// the key `reason`.
pub(super) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Polled<SyncState>>, D::Error> {
    Ok(Option::<String>::deserialize(deserializer)?.map(|value| match value.as_str() {
        "ok" => Ok(SyncState::InSync),
        "behind" => Ok(SyncState::Lagging),
        "out-of-step" => Ok(SyncState::Excluded),
        "out-of-service" => Ok(SyncState::OutOfService),
        "not-formatted" => Ok(SyncState::NotFormatted),
        _ => Err(PollError::new(PollErrorKind::Silent, "")),
    }))
}
