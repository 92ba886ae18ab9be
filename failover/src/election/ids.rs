//! The IDs by which the engine distinguishes calls, requests and sessions.

/// The ID of a call. A response is dropped if its call is no longer pending.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct CallId(pub u64);

/// The ID of a request from an RPC caller or an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct RequestId(pub u64);

/// The sequence number of a ZooKeeper session, assigned by the engine. Events of any session other
/// than the current session are dropped.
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
