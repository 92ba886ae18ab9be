use thiserror::Error;

/// The exception that JournalNodes throw if a protocol invariant is violated. Hadoop's client
/// aborts on this exception, regardless of the other nodes' responses
/// (`QuorumCall.checkAssertionErrors`).
const ASSERTION: &str = "java.lang.AssertionError";

/// The messages from `Journal.checkRequest`, `Journal.checkWriteRequest` and `Journal.newEpoch`
/// that indicate a newer writer.
const FENCED: [&str; 3] =
    ["is less than the last promised epoch", "is not the current writer epoch", "<= last promise"];

/// The reason why an operation failed on one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Error)]
pub enum NodeFailure {
    /// The node refused the request.
    #[error("{class}: {message}")]
    Refused {
        /// The class of the Java exception.
        class: String,
        /// The message of the exception.
        message: String,
    },
    /// No valid response arrived. The node may still have executed the request.
    #[error("{reason}")]
    Unanswered {
        /// The connection error, or the reason why the response is invalid.
        reason: String,
    },
    /// The request was not sent, because the node missed part of this segment
    /// (`JournalOutOfSyncException`).
    #[error("out of sync: the writer has excluded this node until the next segment starts")]
    OutOfSync,
    /// The request was not sent, because the node's queue is full (`LoggerTooFarBehindException`).
    #[error("too far behind: {queued_bytes} bytes of edits are queued for this node")]
    TooFarBehind {
        /// The size of the queued edits, in bytes.
        queued_bytes: usize,
    },
}

impl NodeFailure {
    /// Whether the node has promised a higher epoch to a newer writer.
    pub fn is_fenced(&self) -> bool {
        let Self::Refused { message, .. } = self else { return false };
        FENCED.iter().any(|text| message.contains(text))
    }

    /// Whether the node detected a violated invariant.
    pub fn is_assertion(&self) -> bool {
        matches!(self, Self::Refused { class, .. } if class == ASSERTION)
    }
}
