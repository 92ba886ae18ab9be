//! SASL for Hadoop RPC, as state machines that exchange tokens and do no I/O. [`SaslServer`] and
//! [`SaslClient`] are the two ends. The cryptography is provided by [`Mechanism`] or, for Kerberos,
//! by [`GssContext`].

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod error;
mod gssapi;
mod mechanism;
mod negotiation;
mod qop;

pub use error::SaslError;
pub(crate) use gssapi::GssWrapper;
pub use gssapi::{GssContext, GssMechanism, GssStep};
pub use hadoop_security::UnknownProtection;
pub use mechanism::{
    Auth, Established, ExportedContext, Mechanism, MechanismFactory, Offer, Step, Unwrapper,
    Wrapper,
};
pub use negotiation::{SaslClient, SaslProgress, SaslReply, SaslServer};
pub(crate) use qop::SecurityLayerChoice;
pub use qop::{Qop, QopMask, security_layer_offer};
