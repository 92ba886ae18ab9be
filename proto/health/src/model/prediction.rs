//! What would happen if the active NameNode failed now. `status`, the overview page and `doctor`
//! all display this prediction.

use hadoop_peers::state::list;

/// The prediction for a nameservice that has an active NameNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// Whether a standby would take over if the active NameNode crashed.
    pub takeover: Takeover,
    /// A quorum that a takeover needs, and that would be lost with the active NameNode's host.
    pub lost_with_host: Option<QuorumKind>,
}

/// Whether a standby would take over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Takeover {
    /// No check has found an obstacle. Contains the preconditions that were not checked, for the
    /// standby with the fewest of them. A skipped check raises no alarm, so that standby still
    /// counts towards the margin.
    Expected(Vec<Precondition>),
    /// A server that could show an obstacle has not responded.
    Unknown,
    /// A takeover would wait for the end of a pause, or would promote a standby that is not ready.
    Postponed,
    /// No standby would take over, because none can use a majority of the JournalNodes.
    NoJournalQuorum,
    /// No standby would take over, because of another fault.
    Blocked,
}

impl Takeover {
    /// Returns the preconditions of an expected takeover that were not checked.
    pub fn unchecked(&self) -> &[Precondition] {
        match self {
            Self::Expected(unchecked) => unchecked,
            _ => &[],
        }
    }
}

/// A precondition of a takeover that not every poller can check. The `Display` text is a clause
/// that follows "a standby would take over if".
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
pub enum Precondition {
    /// A majority of the JournalNodes can serve a new writer.
    #[display("a majority of the JournalNodes works")]
    JournalQuorum,
    /// The standby's controller can fence the active NameNode, or can rely on its lease.
    #[display("fencing works")]
    Fencing,
    /// A controller whose health checks are denied never joins the election.
    #[display("it passes its controller's health checks")]
    Health,
    /// The standby's host reaches the JournalNodes.
    #[display("its host can read the journal")]
    JournalAccess,
    /// The standby loads the finalized segments.
    #[display("it follows the edit log")]
    Tailing,
    /// No operator has paused automatic failover.
    #[display("automatic failover is not paused")]
    NoPause,
}

impl Precondition {
    /// Says in one sentence why the precondition was not checked.
    pub fn why_unchecked(self) -> &'static str {
        match self {
            Self::JournalQuorum => "The state of too many JournalNodes is unknown.",
            Self::Fencing => "Its controller reports no successful fencing test.",
            Self::Health => {
                "The standby denies this user's health check, and its controller must be an HDFS \
                 superuser."
            }
            Self::JournalAccess => "Hadoop's ZKFC does not test the access to the journal.",
            Self::Tailing => "The standby's web server could not be read.",
            Self::NoPause => "The election state in ZooKeeper could not be read.",
        }
    }

    /// Returns a clause that begins with " if", or nothing if there are no preconditions.
    pub fn clause(preconditions: &[Self]) -> String {
        let texts: Vec<_> = preconditions.iter().map(ToString::to_string).collect();
        if texts.is_empty() { String::new() } else { format!(" if {}", list(&texts, "and")) }
    }
}

/// A quorum that a takeover needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
pub enum QuorumKind {
    /// A majority of the JournalNodes.
    #[display("the quorum of JournalNodes")]
    Journal,
    /// A majority of ZooKeeper's voters.
    #[display("ZooKeeper's quorum")]
    ZooKeeper,
}
