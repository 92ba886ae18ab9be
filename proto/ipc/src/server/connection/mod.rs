//! Every rule of a connection, without its socket: bytes in, [`Action`]s out. One file per
//! kind of packet.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod hand_over;
mod packets;
mod sasl;

use std::{
    collections::VecDeque,
    io::{self, Read},
    net::SocketAddr,
    sync::Arc,
};

use bytes::{Bytes, BytesMut, buf::Limit};
use thiserror::Error;

use super::Caller;
use crate::{
    call::{Response, ResponseTo},
    frame::{FrameDecoder, FrameError},
    sasl::{MechanismFactory, SaslError, SaslServer, Unwrapper, Wrapper},
};

pub use hand_over::{CallerState, CarriedProtection, ConnectionState};

/// The server's settings that a connection needs.
#[derive(Clone)]
pub struct ConnectionSettings {
    /// Longest request, in bytes.
    pub max_data_length_bytes: usize,
    /// The mechanism of authentication; `None` for SIMPLE.
    pub mechanism: Option<Arc<dyn MechanismFactory>>,
    /// Whether [`Action::Authorize`] is to be asked.
    pub authorize: bool,
}

/// Every rule of a connection, without its socket: bytes in, [`Action`]s out.
///
/// Read into [`room`](Self::room), then take actions until there are none.
/// Source: `Server.Connection`.
pub struct Connection {
    settings: ConnectionSettings,
    peer: SocketAddr,
    packets: FrameDecoder,
    unwrapper: Option<Unwrapper>,
    phase: Phase,
    auth: AuthState,
    caller: Option<Arc<Caller>>,
    actions: VecDeque<Action>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Preamble,
    Open,
    Authorizing,
    Closed,
}

enum AuthState {
    Simple,
    Negotiating(SaslServer),
    Authenticated(String),
}

impl Connection {
    /// A connection nothing was read from yet.
    pub fn new(settings: ConnectionSettings, peer: SocketAddr) -> Self {
        let packets = FrameDecoder::new(settings.max_data_length_bytes);
        Self {
            settings,
            peer,
            packets,
            unwrapper: None,
            phase: Phase::Preamble,
            auth: AuthState::Simple,
            caller: None,
            actions: VecDeque::new(),
        }
    }

    /// The address of the client.
    pub fn peer(&self) -> SocketAddr {
        self.peer
    }

    /// Room for the next bytes from the client; never empty.
    pub fn room(&mut self) -> Limit<&mut BytesMut> {
        self.packets.room()
    }

    /// Reads once from a source that blocks; returns how many bytes came.
    pub fn read_from(&mut self, source: &mut impl Read) -> io::Result<usize> {
        self.packets.read_from(source)
    }

    /// Copies bytes that are already in memory; returns how many were taken.
    pub fn push(&mut self, bytes: &[u8]) -> usize {
        self.packets.push(bytes)
    }

    /// The next thing to do, or `None` until more bytes (or the verdict asked for) arrive.
    pub fn next_action(&mut self) -> Option<Action> {
        loop {
            if let Some(action) = self.actions.pop_front() {
                return Some(action);
            }
            match self.phase {
                Phase::Closed | Phase::Authorizing => return None,
                Phase::Preamble => {
                    let preamble = self.packets.take_preamble()?;
                    self.accept_preamble(preamble);
                }
                Phase::Open => match self.next_packet() {
                    Ok(None) => return None,
                    Ok(Some((packet, wrapped))) => self.accept_packet(packet, wrapped),
                    Err(error) => self.close(error.into()),
                },
            }
        }
    }

    /// The next call, if nothing else is to be done before it.
    pub fn next_call(&mut self) -> Option<IncomingCall> {
        match self.next_action()? {
            Action::Dispatch(call) => Some(call),
            other => {
                self.actions.push_front(other);
                None
            }
        }
    }

    /// Whether there is something to do that is known already.
    pub fn has_actions(&self) -> bool {
        !self.actions.is_empty()
    }

    /// Whether packets may be wrapped, so that replies must be.
    pub fn is_wrapped(&self) -> bool {
        self.unwrapper.is_some()
    }

    /// The verdict [`Action::Authorize`] asked for; ignored if it did not.
    pub fn authorized(&mut self, verdict: Result<(), String>) {
        if self.phase != Phase::Authorizing {
            return;
        }
        self.phase = Phase::Open;
        match (verdict, self.caller.clone()) {
            (Ok(()), Some(caller)) => self.actions.push_back(Action::Established(caller)),
            (Ok(()), None) => {}
            (Err(message), _) => self.refuse_user(message),
        }
    }

    /// Bytes of memory held for what arrived.
    pub fn allocated_bytes(&self) -> usize {
        self.packets.allocated_bytes()
    }
}

/// A step that a [`Connection`](super::Connection) requests. Steps are run in this order.
pub enum Action {
    /// Write a connection-level reply.
    Reply(Response),
    /// Wrap everything written after this.
    Wrap(Arc<dyn Wrapper>),
    /// Ask whether the caller may speak its protocol, and report back with
    /// [`Connection::authorized`](super::Connection::authorized). Nothing follows until then.
    Authorize(Arc<Caller>),
    /// Run a call and write its reply whenever it is done.
    Dispatch(IncomingCall),
    /// The connection's user is known and allowed.
    Established(Arc<Caller>),
    /// A negotiation ended well.
    Authenticated,
    /// A negotiation ended badly; `Reply` and `Close` are next.
    AuthenticationFailed,
    /// The user may not do this; `Reply` and `Close` are next.
    AuthorizationFailed,
    /// Close the connection. What was written before leaves first. Nothing follows.
    Close(CloseReason),
}

/// A call as it came in, its body not yet decoded.
pub struct IncomingCall {
    /// The fields that the reply echoes.
    pub to: ResponseTo,
    /// The packet after its RPC header: the delimited method header and request.
    pub body: Bytes,
    /// The client that made the call.
    pub caller: Arc<Caller>,
}

/// The reason why the server closes a connection.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum CloseReason {
    /// The client was notified with a FATAL reply.
    #[error("{0}")]
    Fatal(String),
    /// A web browser used the wrong port.
    #[error("HTTP request on the RPC port")]
    Http,
    /// The client speaks something else.
    #[error("client speaks RPC version {0}")]
    BadVersion(i8),
    /// The length field makes no sense, or the frame is too long.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// A wrapped packet is not what the client wrapped.
    #[error("cannot unwrap a packet: {0}")]
    Unwrap(SaslError),
    /// Another process admitted the client under a different authentication setting.
    #[error("the way to authenticate has changed")]
    OtherRules,
    /// The connection context names a user without a name.
    #[error("empty user name in the connection context")]
    EmptyUser,
}

impl CloseReason {
    /// The remedy by which an operator gets a well-meaning client served. A NameNode sends the same
    /// edits to all JournalNodes: none takes them, and it ends itself.
    pub(super) fn remedy(&self) -> Option<String> {
        let Self::Frame(FrameError::TooLong { length, .. }) = self else { return None };
        let enough = length.unsigned_abs().next_power_of_two().min(i32::MAX.unsigned_abs());
        Some(format!(
            "A NameNode whose edits are refused ends itself: set ipc.maximum.data.length to \
             {enough} on this node and its peers, and restart them one after the other"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn remedy(length: i32) -> Option<String> {
        CloseReason::Frame(FrameError::TooLong { length, limit_bytes: 100 }).remedy()
    }

    #[test]
    fn a_request_that_is_too_long_names_the_key_and_a_value_that_would_do() {
        for (length, enough) in [
            (101, "ipc.maximum.data.length to 128 "),
            (134_217_729, "ipc.maximum.data.length to 268435456 "),
            (i32::MAX, "ipc.maximum.data.length to 2147483647 "),
        ] {
            assert!(remedy(length).unwrap().contains(enough), "{length}");
        }
        assert_eq!(CloseReason::Http.remedy(), None);
    }
}
