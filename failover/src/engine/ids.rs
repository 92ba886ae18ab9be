//! The numbers by which the engine tells calls, requests and sessions apart.

/// The number of a call. An answer is dropped if its call is no longer pending.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct CallId(pub u64);

/// The number of a request by a caller or an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct RequestId(pub u64);

/// The number of a session with ZooKeeper, assigned by the engine. Events of other sessions are
/// dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct SessionSeq(pub u64);

impl SessionSeq {
    /// The session that is opened at start-up, before there is an engine.
    pub const FIRST: Self = Self(0);
}

/// The session id that ZooKeeper assigned, as shown in `ephemeralOwner`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, derive_more::Display)]
#[display("0x{_0:x}")]
pub struct SessionId(pub i64);
