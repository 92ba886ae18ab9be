use std::sync::Arc;

use bytes::Bytes;

use super::{
    Established, ExportedContext, Mechanism, Qop, QopMask, SaslError, SecurityLayerChoice, Step,
    Wrapper, security_layer_offer,
};

/// A Kerberos library's security context, on a server or a client. It provides the cryptography,
/// but not the SASL negotiation.
pub trait GssContext: Send + Sync {
    /// Processes one token from the peer. The first token that a server receives is the AP-REQ.
    fn step(&self, token: &[u8]) -> Result<GssStep, SaslError>;
    /// Returns the full principal of the peer. It is called once the context is complete.
    fn peer(&self) -> Result<String, SaslError>;
    /// Signs the data, and also encrypts it if `confidential` is set.
    fn wrap(&self, plain: &[u8], confidential: bool) -> Result<Bytes, SaslError>;
    /// Verifies a token, and returns the original data.
    fn unwrap(&self, token: &[u8]) -> Result<Bytes, SaslError>;
    /// Exports a server's context, including its keys, for another process. The context remains
    /// usable in this process.
    fn export(&self) -> Result<Bytes, SaslError> {
        Err(SaslError::sasl("this security context cannot be exported"))
    }
}

/// The effect of a token on the context.
pub struct GssStep {
    /// The token for the peer, such as the AP-REP.
    pub token: Option<Bytes>,
    /// Whether the context is complete, so that no more tokens are needed.
    pub complete: bool,
}

/// The server side of RFC 4752, which establishes the context and then negotiates a security layer.
pub struct GssMechanism {
    context: Arc<dyn GssContext>,
    offered: QopMask,
    stage: ServerStage,
}

enum ServerStage {
    Accepting,
    /// The context is complete, and its last token has been sent.
    AwaitingEmpty,
    AwaitingChoice,
    Done,
}

impl GssMechanism {
    /// Starts a negotiation that uses a new context and offers the protection levels in `offered`.
    pub fn new(context: Arc<dyn GssContext>, offered: QopMask) -> Self {
        Self { context, offered, stage: ServerStage::Accepting }
    }

    fn accept(&mut self, token: &[u8]) -> Result<Step, SaslError> {
        let GssStep { token, complete } = self.context.step(token)?;
        match (token, complete) {
            (Some(token), true) => {
                self.stage = ServerStage::AwaitingEmpty;
                Ok(Step::Challenge(token))
            }
            (None, true) => self.offer(),
            (token, false) => Ok(Step::Challenge(token.unwrap_or_default())),
        }
    }

    fn offer(&mut self) -> Result<Step, SaslError> {
        self.stage = ServerStage::AwaitingChoice;
        let offer = security_layer_offer(self.offered);
        self.context.wrap(&offer, false).map(Step::Challenge)
    }

    fn choose(&mut self, token: &[u8]) -> Result<Step, SaslError> {
        let answer = self.context.unwrap(token)?;
        let choice = SecurityLayerChoice::parse(&answer, self.offered)?;
        let user = self.context.peer()?;
        choice.check_authorization_id(&user)?;
        self.stage = ServerStage::Done;
        let confidential = choice.qop == Qop::AuthConf;
        let wrapper = Arc::new(GssWrapper { context: self.context.clone(), confidential });
        Ok(Step::Complete(Established { user, token: None, qop: choice.qop, wrapper }))
    }
}

impl Mechanism for GssMechanism {
    fn step(&mut self, token: &[u8]) -> Result<Step, SaslError> {
        match self.stage {
            ServerStage::Accepting => self.accept(token),
            ServerStage::AwaitingEmpty if token.is_empty() => self.offer(),
            ServerStage::AwaitingEmpty => {
                Err(SaslError::sasl("the client sent an unexpected token"))
            }
            ServerStage::AwaitingChoice => self.choose(token),
            ServerStage::Done => Err(SaslError::sasl("GSSAPI authentication already complete")),
        }
    }
}

/// Protects packets with an established security context.
pub(crate) struct GssWrapper {
    context: Arc<dyn GssContext>,
    confidential: bool,
}

impl GssWrapper {
    /// Signs packets, and encrypts them too if `confidential`.
    pub(crate) fn new(context: Arc<dyn GssContext>, confidential: bool) -> Self {
        Self { context, confidential }
    }
}

impl Wrapper for GssWrapper {
    fn wrap(&self, plain: &[u8]) -> Result<Bytes, SaslError> {
        self.context.wrap(plain, self.confidential)
    }

    fn unwrap(&self, token: &[u8]) -> Result<Bytes, SaslError> {
        self.context.unwrap(token)
    }

    fn export(&self) -> Result<ExportedContext, SaslError> {
        Ok(ExportedContext { token: self.context.export()?, confidential: self.confidential })
    }
}

/// The client side of RFC 4752, which establishes the context and then negotiates a security layer.
pub(super) struct GssClient {
    context: Arc<dyn GssContext>,
    stage: ClientStage,
}

enum ClientStage {
    Initiating,
    AwaitingOffer,
    Chosen(Qop),
}

impl GssClient {
    /// Creates the client for a context whose first token has already been generated.
    pub(super) fn new(context: Arc<dyn GssContext>) -> Self {
        Self { context, stage: ClientStage::Initiating }
    }

    /// Answers a challenge.
    pub(super) fn respond(
        &mut self,
        token: &[u8],
        protections: QopMask,
    ) -> Result<Bytes, SaslError> {
        match self.stage {
            ClientStage::Initiating => {
                let GssStep { token, complete } = self.context.step(token)?;
                if complete {
                    self.stage = ClientStage::AwaitingOffer;
                }
                Ok(token.unwrap_or_default())
            }
            ClientStage::AwaitingOffer => {
                let offer = self.context.unwrap(token)?;
                let choice = SecurityLayerChoice::of_client(&offer, protections)?;
                self.stage = ClientStage::Chosen(choice.qop);
                self.context.wrap(&choice.to_bytes(), false)
            }
            ClientStage::Chosen(_) => {
                Err(SaslError::sasl("the server sent a challenge after the final response"))
            }
        }
    }

    /// Returns the outcome once the server has reported success. A server that reports success too
    /// early may be an impostor.
    pub(super) fn established(&self) -> Result<Established, SaslError> {
        let ClientStage::Chosen(qop) = self.stage else {
            return Err(SaslError::sasl("the server ended the SASL negotiation prematurely"));
        };
        let context = self.context.clone();
        let user = context.peer()?;
        let wrapper = Arc::new(GssWrapper { context, confidential: qop == Qop::AuthConf });
        Ok(Established { user, token: None, qop, wrapper })
    }
}
