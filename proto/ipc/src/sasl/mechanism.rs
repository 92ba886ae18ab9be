use std::sync::Arc;

use bytes::Bytes;
use hadoop_proto::common::rpc_sasl_proto::SaslAuth;

use super::Qop;
use super::error::SaslError;
use crate::frame::{FrameDecoder, FrameError};

/// The single authentication method that a server advertises.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Offer {
    /// Hadoop's name, `KERBEROS`.
    pub method: String,
    /// SASL's name, `GSSAPI`.
    pub mechanism: String,
    /// First component of the server's principal, such as `jn`.
    pub protocol: String,
    /// Host component of the server's principal.
    pub server_id: String,
}

/// Starts negotiations; one for the whole server.
pub trait MechanismFactory: Send + Sync {
    /// The offer that the server advertises.
    fn offer(&self) -> &Offer;
    /// Begins a negotiation with one client.
    fn start(&self) -> Result<Box<dyn Mechanism>, SaslError>;
    /// Resumes the protection of a client's packets from another process.
    fn resume(&self, _exported: &ExportedContext) -> Result<Arc<dyn Wrapper>, SaslError> {
        Err(SaslError::sasl("this mechanism cannot import a context from another process"))
    }
}

/// One client's negotiation, from its first token until it is authenticated.
pub trait Mechanism: Send {
    /// Takes the client's token and returns the answer.
    fn step(&mut self, token: &[u8]) -> Result<Step, SaslError>;
}

/// The result of processing a token.
pub enum Step {
    /// The negotiation continues: the client must respond to this token.
    Challenge(Bytes),
    /// The client is authenticated.
    Complete(Established),
}

/// The outcome of a negotiation.
pub struct Established {
    /// Full principal of the peer.
    pub user: String,
    /// A last token for the client; Kerberos has none.
    pub token: Option<Bytes>,
    /// The protection of the packets from now on.
    pub qop: Qop,
    /// Wraps and unwraps packets. Used unless `qop` is [`Qop::Auth`].
    pub wrapper: Arc<dyn Wrapper>,
}

/// Signs or encrypts the packets of one connection. Sequence numbers may depend on the order
/// of calls: the caller keeps `wrap` and the write that follows it together.
pub trait Wrapper: Send + Sync {
    /// Protects bytes that are sent.
    fn wrap(&self, plain: &[u8]) -> Result<Bytes, SaslError>;
    /// Verifies and unwraps received bytes.
    fn unwrap(&self, token: &[u8]) -> Result<Bytes, SaslError>;
    /// Exports the state that another process needs to continue wrapping and unwrapping.
    fn export(&self) -> Result<ExportedContext, SaslError> {
        Err(SaslError::sasl("these keys cannot be exported"))
    }
}

/// The protection of a connection's packets, exported for another process.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
pub struct ExportedContext {
    /// The library's serialized context, including the keys.
    #[debug(skip)]
    pub token: Bytes,
    /// Whether packets are encrypted too.
    pub confidential: bool,
}

impl Offer {
    /// The advertisement on the wire. A client echoes it field by field.
    pub fn to_proto(&self) -> SaslAuth {
        SaslAuth {
            method: self.method.clone(),
            mechanism: self.mechanism.clone(),
            protocol: Some(self.protocol.clone()),
            server_id: Some(self.server_id.clone()),
            challenge: None,
        }
    }
}

/// Recovers packets from wrapped tokens. What the tokens hold is a byte stream: one may carry
/// several packets, and a packet may be spread over several (JN-032).
pub struct Unwrapper {
    wrapper: Arc<dyn Wrapper>,
    packets: FrameDecoder,
    plain: Bytes,
}

impl Unwrapper {
    /// An empty stream whose packets are at most `limit_bytes` long.
    pub fn new(wrapper: Arc<dyn Wrapper>, limit_bytes: usize) -> Self {
        Self { wrapper, packets: FrameDecoder::new(limit_bytes), plain: Bytes::new() }
    }

    /// Continues with the bytes that another process has unwrapped and not consumed.
    pub fn resume(wrapper: Arc<dyn Wrapper>, limit_bytes: usize, undecoded: &[u8]) -> Self {
        let packets = FrameDecoder::resume(limit_bytes, undecoded);
        Self { wrapper, packets, plain: Bytes::new() }
    }

    /// The protection of the packets, and the bytes that were unwrapped and not taken.
    pub fn carry(&self) -> Result<(ExportedContext, Vec<u8>), SaslError> {
        let undecoded = [&self.packets.undecoded()[..], &self.plain].concat();
        Ok((self.wrapper.export()?, undecoded))
    }

    /// Unwraps a token. Call this only when [`next_packet`](Self::next_packet) has nothing left.
    pub fn unwrap(&mut self, token: &[u8]) -> Result<(), SaslError> {
        debug_assert!(self.plain.is_empty(), "the packets of the last token come first");
        self.plain = self.wrapper.unwrap(token)?;
        Ok(())
    }

    /// The next complete packet, without its length field.
    pub fn next_packet(&mut self) -> Result<Option<Bytes>, FrameError> {
        loop {
            if let Some(packet) = self.packets.next_frame()? {
                return Ok(Some(packet));
            }
            if self.plain.is_empty() {
                return Ok(None);
            }
            let taken = self.packets.push(&self.plain);
            self.plain = self.plain.slice(taken..);
        }
    }
}

/// The authentication of clients (`hadoop.security.authentication`).
#[derive(Clone)]
pub enum Auth {
    /// Clients claim a name without proof.
    Simple,
    /// Clients must authenticate with SASL. A merely claimed name is rejected.
    Sasl(Arc<dyn MechanismFactory>),
}

impl Auth {
    pub(crate) fn factory(&self) -> Option<Arc<dyn MechanismFactory>> {
        match self {
            Self::Simple => None,
            Self::Sasl(factory) => Some(factory.clone()),
        }
    }
}
