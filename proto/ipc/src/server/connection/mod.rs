//! The protocol state machine of a connection. It does no I/O: it consumes bytes and produces
//! [`Action`]s. Each kind of packet has its own file.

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
    /// The maximum size of a request, in bytes.
    pub max_data_length_bytes: usize,
    /// The mechanism of authentication; `None` for SIMPLE.
    pub mechanism: Option<Arc<dyn MechanismFactory>>,
    /// Whether the connection emits [`Action::Authorize`].
    pub authorize: bool,
}

/// The protocol state machine of a connection. It consumes bytes and produces [`Action`]s.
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
    /// Creates the state of a new connection.
    pub fn new(mut settings: ConnectionSettings, peer: SocketAddr) -> Self {
        settings.mechanism =
            settings.mechanism.map(|general| general.for_client(peer.ip()).unwrap_or(general));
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

    /// Returns buffer space for the next bytes from the client. The space is never empty.
    pub fn room(&mut self) -> Limit<&mut BytesMut> {
        self.packets.room()
    }

    /// Reads once from a blocking source, and returns the number of bytes read.
    pub(crate) fn read_from(&mut self, source: &mut impl Read) -> io::Result<usize> {
        self.packets.read_from(source)
    }

    /// Copies bytes that are already in memory, and returns the number of bytes consumed.
    pub fn push(&mut self, bytes: &[u8]) -> usize {
        self.packets.push(bytes)
    }

    /// Returns the next action, or `None` until more bytes or the authorization result arrive.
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

    /// Returns the next call, unless another action must be performed first.
    pub fn next_call(&mut self) -> Option<IncomingCall> {
        match self.next_action()? {
            Action::Dispatch(call) => Some(call),
            other => {
                self.actions.push_front(other);
                None
            }
        }
    }

    /// Whether any actions are queued.
    pub(crate) fn has_actions(&self) -> bool {
        !self.actions.is_empty()
    }

    /// Whether the connection has SASL protection, so that replies must be wrapped.
    pub fn is_wrapped(&self) -> bool {
        self.unwrapper.is_some()
    }

    /// Supplies the result of [`Action::Authorize`]. It is ignored if no authorization is pending.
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

    /// Returns the memory allocated for received data, in bytes.
    pub fn allocated_bytes(&self) -> usize {
        self.packets.allocated_bytes()
    }
}

/// A step that a [`Connection`](super::Connection) requests. The steps must be performed in the
/// order in which the connection returns them.
pub enum Action {
    /// Write a connection-level reply.
    Reply(Response),
    /// Wrap all subsequent replies with SASL protection.
    Wrap(Arc<dyn Wrapper>),
    /// Check whether the caller may use its protocol, and report the result with
    /// [`Connection::authorized`](super::Connection::authorized). No action follows until then.
    Authorize(Arc<Caller>),
    /// Run a call and write its reply whenever it is done.
    Dispatch(IncomingCall),
    /// The connection's user has been identified and authorized.
    Established(Arc<Caller>),
    /// SASL authentication succeeded.
    Authenticated,
    /// SASL authentication failed; `Reply` and `Close` follow.
    AuthenticationFailed,
    /// Authorization failed; `Reply` and `Close` follow.
    AuthorizationFailed,
    /// Close the connection after sending the earlier replies. This is the last action.
    Close(CloseReason),
}

/// A received call whose body is not yet decoded.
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
    #[error("received an HTTP request on the RPC port")]
    Http,
    /// The client uses another protocol or RPC version.
    #[error("client uses unsupported RPC version {0}")]
    BadVersion(i8),
    /// The length field is invalid, or the frame is too long.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// A SASL-wrapped packet failed verification.
    #[error("cannot unwrap a packet: {0}")]
    Unwrap(SaslError),
    /// The previous process accepted the client under a different authentication setting.
    #[error("the authentication method has changed")]
    OtherRules,
    /// The connection context contains an empty user name.
    #[error("empty user name in the connection context")]
    EmptyUser,
}

impl CloseReason {
    /// Returns advice for the operator if a legitimate request was too large. A NameNode sends the
    /// same edits to all JournalNodes, so all of them reject the request and the NameNode aborts.
    pub(super) fn remedy(&self) -> Option<String> {
        let Self::Frame(FrameError::TooLong { length, .. }) = self else { return None };
        let enough = length.unsigned_abs().next_power_of_two().min(i32::MAX.unsigned_abs());
        Some(format!(
            "A NameNode aborts if its edits are rejected. Set ipc.maximum.data.length to {enough} \
             on this node and its peers, and restart them one at a time"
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
