use std::sync::Arc;

use bytes::Bytes;
use hadoop_proto::common::{
    RpcSaslProto,
    rpc_sasl_proto::{SaslAuth, SaslState},
};

use super::{
    Established, GssContext, Mechanism, MechanismFactory, Offer, QopMask, SaslError, Step,
    gssapi::GssClient,
};

/// Hadoop's name for the method without authentication.
const SIMPLE: &str = "SIMPLE";
/// The names of Kerberos in Hadoop and in SASL.
const KERBEROS: (&str, &str) = ("KERBEROS", "GSSAPI");

/// The client side of a SASL negotiation, up to the point where the client is authenticated.
/// Source: `SaslRpcClient.saslConnect`.
pub struct SaslClient {
    protections: QopMask,
    stage: Stage,
}

enum Stage {
    /// The client has not received the server's offer yet.
    Asking,
    /// The client is creating a security context for this offer.
    Initiating(SaslAuth),
    Proving(GssClient),
}

/// The client's next step after it has processed a server message.
pub enum SaslProgress {
    /// Check the server's principal, initiate a security context with the server, and then call
    /// [`SaslClient::initiate`].
    Initiate(Offer),
    /// Send this message and wait for the server.
    Respond(RpcSaslProto),
    /// The server does not require authentication. Send the message first, if there is one.
    SwitchToSimple(Option<RpcSaslProto>),
    /// Both sides are authenticated; wrapping, if any, begins.
    Established(Established),
}

impl SaslClient {
    /// A client that accepts these protections, in order of preference.
    pub fn new(protections: QopMask) -> Self {
        Self { protections, stage: Stage::Asking }
    }

    /// Returns the message that starts the negotiation.
    pub fn negotiate(&self) -> RpcSaslProto {
        reply(SaslState::Negotiate, None)
    }

    /// Processes any message except WRAP. An error closes the connection.
    pub fn process(&mut self, message: RpcSaslProto) -> Result<SaslProgress, SaslError> {
        match (SaslState::try_from(message.state), &mut self.stage) {
            (Ok(SaslState::Negotiate), Stage::Asking) => self.choose(&message.auths),
            (Ok(SaslState::Success), Stage::Asking) => Ok(SaslProgress::SwitchToSimple(None)),
            (Ok(SaslState::Challenge), Stage::Proving(client)) => {
                let token = message.token.unwrap_or_default();
                let answer = client.respond(&token, self.protections)?;
                Ok(SaslProgress::Respond(reply(SaslState::Response, Some(answer))))
            }
            (Ok(SaslState::Success), Stage::Proving(client)) => {
                client.established().map(SaslProgress::Established)
            }
            (Ok(state), _) => {
                let state = state.as_str_name();
                Err(SaslError::sasl(format!("the server sent the unexpected SASL state {state}")))
            }
            (Err(_), _) => Err(SaslError::sasl("the server sent an unknown SASL state")),
        }
    }

    /// Returns the INITIATE message, given the security context that the caller created and its
    /// first token.
    pub fn initiate(&mut self, context: Arc<dyn GssContext>, token: Bytes) -> RpcSaslProto {
        let asked = std::mem::replace(&mut self.stage, Stage::Proving(GssClient::new(context)));
        let auths = match asked {
            Stage::Initiating(auth) => vec![auth],
            Stage::Asking | Stage::Proving(_) => Vec::new(),
        };
        RpcSaslProto { auths, ..reply(SaslState::Initiate, Some(token)) }
    }

    fn choose(&mut self, auths: &[SaslAuth]) -> Result<SaslProgress, SaslError> {
        for auth in auths {
            if auth.method == SIMPLE {
                let answer = reply(SaslState::Initiate, Some(Bytes::new()));
                let answer = RpcSaslProto { auths: vec![auth.clone()], ..answer };
                return Ok(SaslProgress::SwitchToSimple(Some(answer)));
            }
            if (auth.method.as_str(), auth.mechanism.as_str()) == KERBEROS {
                let offer = Offer {
                    method: auth.method.clone(),
                    mechanism: auth.mechanism.clone(),
                    protocol: auth.protocol.clone().unwrap_or_default(),
                    server_id: auth.server_id.clone().unwrap_or_default(),
                };
                self.stage = Stage::Initiating(auth.clone());
                return Ok(SaslProgress::Initiate(offer));
            }
        }
        let methods: Vec<&str> = auths.iter().map(|auth| auth.method.as_str()).collect();
        let methods = methods.join(", ");
        Err(SaslError::AccessControl(format!("Client cannot authenticate via:[{methods}]")))
    }
}

/// The server side of a SASL negotiation, which ends when the user is authenticated or the client
/// switches to SIMPLE. Source: `Server.Connection.processSaslMessage`.
pub struct SaslServer {
    factory: Option<Arc<dyn MechanismFactory>>,
    sent_negotiate: bool,
    mechanism: Option<Box<dyn Mechanism>>,
}

/// The server's next step after it has processed a client message.
pub enum SaslReply {
    /// Send this message and wait for the client.
    Continue(RpcSaslProto),
    /// Send this message. The client continues without SASL.
    SwitchToSimple(RpcSaslProto),
    /// Send this message. The client is authenticated, and any wrapping starts after the message.
    Established(RpcSaslProto, Established),
}

impl SaslServer {
    /// Creates the server side. Without a factory, the server tells every client to switch to
    /// SIMPLE.
    pub fn new(factory: Option<Arc<dyn MechanismFactory>>) -> Self {
        Self { factory, sent_negotiate: false, mechanism: None }
    }

    /// Processes any message except WRAP. An error closes the connection.
    pub fn process(&mut self, message: RpcSaslProto) -> Result<SaslReply, SaslError> {
        match SaslState::try_from(message.state) {
            Ok(SaslState::Negotiate) if self.sent_negotiate => {
                Err(SaslError::AccessControl("Client already attempted negotiation".into()))
            }
            Ok(SaslState::Negotiate) => Ok(self.negotiate()),
            Ok(SaslState::Initiate) => self.initiate(message),
            Ok(SaslState::Response) => self.process_token(message.token),
            Ok(other) => Err(SaslError::sasl(format!(
                "Client sent unsupported state {}",
                other.as_str_name()
            ))),
            Err(_) => Err(SaslError::sasl("Client sent unsupported state")),
        }
    }

    fn negotiate(&mut self) -> SaslReply {
        let Some(factory) = &self.factory else {
            return SaslReply::SwitchToSimple(reply(SaslState::Success, None));
        };
        self.sent_negotiate = true;
        let auths = vec![factory.offer().to_proto()];
        SaslReply::Continue(RpcSaslProto { auths, ..reply(SaslState::Negotiate, None) })
    }

    fn initiate(&mut self, message: RpcSaslProto) -> Result<SaslReply, SaslError> {
        let [auth] = message.auths.as_slice() else {
            return Err(SaslError::sasl("Client mechanism is malformed"));
        };
        let factory = match &self.factory {
            Some(factory) if *auth == factory.offer().to_proto() => factory,
            Some(factory) if self.sent_negotiate => {
                return Err(SaslError::AccessControl(format!(
                    "{} authentication is not enabled.  Available:[{}]",
                    auth.method,
                    factory.offer().method
                )));
            }
            _ => return Ok(self.negotiate()),
        };
        self.mechanism = Some(factory.start()?);
        self.process_token(message.token)
    }

    fn process_token(&mut self, token: Option<Bytes>) -> Result<SaslReply, SaslError> {
        let token = token.ok_or_else(|| SaslError::sasl("Client did not send a token"))?;
        // Hadoop throws a NullPointerException here, and closes the connection without a reply.
        let mechanism =
            self.mechanism.as_mut().ok_or_else(|| SaslError::sasl("Client did not initiate"))?;
        Ok(match mechanism.step(&token)? {
            Step::Challenge(token) => SaslReply::Continue(reply(SaslState::Challenge, Some(token))),
            Step::Complete(established) => SaslReply::Established(
                reply(SaslState::Success, established.token.clone()),
                established,
            ),
        })
    }
}

fn reply(state: SaslState, token: Option<Bytes>) -> RpcSaslProto {
    RpcSaslProto { state: state as i32, token, ..Default::default() }
}
