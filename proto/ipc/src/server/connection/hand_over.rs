use std::{net::SocketAddr, sync::Arc};

use tracing::debug;

use super::{AuthState, Connection, ConnectionSettings, Phase};
use crate::{
    frame::FrameDecoder,
    sasl::{ExportedContext, Unwrapper},
    server::{Action, Caller, CloseReason},
};

/// The state that another process needs to continue a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnectionState {
    /// Whether the client has sent its preamble, with protocol and version.
    pub greeted: bool,
    /// The authenticated principal, in a secure cluster.
    pub proved: Option<String>,
    /// The caller, once the connection context has arrived.
    pub caller: Option<CallerState>,
    /// Received bytes that do not form a complete packet yet.
    pub undecoded: Vec<u8>,
}

/// The caller, as identified by the connection context.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CallerState {
    /// The user; `None` for anonymous.
    pub user: Option<String>,
    /// The protocol.
    pub protocol: Option<String>,
}

/// The SASL protection state of a connection that is being handed over.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CarriedProtection {
    /// The exported security context, including its keys.
    pub context: ExportedContext,
    /// Unwrapped bytes that do not form a complete packet yet.
    pub undecoded: Vec<u8>,
}

impl Connection {
    /// Returns the state that a successor process needs, with the SASL protection, if any. Returns
    /// `None` if the connection is closing or negotiating, or if its protection cannot be exported.
    pub(crate) fn carry_all(&self) -> Option<(ConnectionState, Option<CarriedProtection>)> {
        let carried = self.carry_plain()?;
        let Some(unwrapper) = &self.unwrapper else { return Some((carried, None)) };
        match unwrapper.carry() {
            Ok((context, undecoded)) => {
                Some((carried, Some(CarriedProtection { context, undecoded })))
            }
            Err(error) => {
                debug!(peer = %self.peer, %error, "cannot hand over a connection");
                None
            }
        }
    }

    fn carry_plain(&self) -> Option<ConnectionState> {
        let greeted = match self.phase {
            Phase::Preamble => false,
            Phase::Open => true,
            Phase::Authorizing | Phase::Closed => return None,
        };
        let proved = match &self.auth {
            AuthState::Simple => None,
            AuthState::Negotiating(_) => return None,
            AuthState::Authenticated(user) => Some(user.clone()),
        };
        let caller = self.caller.as_ref().map(|caller| CallerState {
            user: caller.user.clone(),
            protocol: caller.protocol.clone(),
        });
        let undecoded = self.packets.undecoded();
        self.actions.is_empty().then_some(ConnectionState { greeted, proved, caller, undecoded })
    }

    /// Resumes a connection that another process handed over. The caller is authorized again,
    /// because the rules may have changed.
    pub fn resume(
        settings: ConnectionSettings,
        peer: SocketAddr,
        carried: ConnectionState,
    ) -> Self {
        let ConnectionState { greeted, proved, caller, undecoded } = carried;
        let mut connection = Self::new(settings, peer);
        let limit_bytes = connection.settings.max_data_length_bytes;
        connection.packets = FrameDecoder::resume(limit_bytes, &undecoded);
        if greeted {
            connection.phase = Phase::Open;
            // The client must be authenticated if and only if this server requires authentication.
            if connection.settings.mechanism.is_some() != proved.is_some() {
                connection.close(CloseReason::OtherRules);
                return connection;
            }
        }
        if let Some(user) = proved {
            connection.auth = AuthState::Authenticated(user);
        }
        if let Some(CallerState { user, protocol }) = caller {
            connection.establish(Arc::new(Caller { user, address: peer, protocol }));
        }
        connection
    }

    /// Like `resume`, for a connection with SASL protection.
    pub fn resume_protected(
        settings: ConnectionSettings,
        peer: SocketAddr,
        carried: ConnectionState,
        protection: CarriedProtection,
    ) -> Self {
        let limit_bytes = settings.max_data_length_bytes;
        let mechanism = settings.mechanism.clone();
        let mut connection = Self::resume(settings, peer, carried);
        let Some(mechanism) = mechanism else { return connection };
        match mechanism.resume(&protection.context) {
            Ok(wrapper) => {
                let undecoded = &protection.undecoded;
                let unwrapper = Unwrapper::resume(Arc::clone(&wrapper), limit_bytes, undecoded);
                connection.unwrapper = Some(unwrapper);
                // Wrapping must be enabled before any reply is sent.
                connection.actions.push_front(Action::Wrap(wrapper));
            }
            Err(error) => connection.close(CloseReason::Unwrap(error)),
        }
        connection
    }
}
