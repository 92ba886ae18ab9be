//! Deprecated names, kept at their original paths so that programs written against an earlier
//! release still compile. New code must not use them.

use std::time::Duration;

use crate::server::{HandOverControl, Server};

pub(crate) mod kerberos {
    pub use crate::kerberos::StartedContext as Initiated;
    pub use hadoop_common::security::KerberosCause as Trouble;
}

pub(crate) mod root {
    pub use hadoop_common::{conf, keystore, logging, prometheus, security, supervisor, tools};
}

pub(crate) mod server {
    pub use crate::server::CallerState as CarriedCaller;
    pub use crate::server::ConnectionState as Carried;
    pub use crate::server::ExportedConnection as PassedConnection;
    pub use crate::server::HandOverControl as Passage;
}

impl Server {
    /// The former name of [`Self::hand_over_control`].
    #[deprecated(note = "renamed to `hand_over_control`")]
    pub fn passage(&self) -> HandOverControl {
        self.hand_over_control()
    }

    /// The former name of [`Self::with_heartbeat`].
    #[deprecated(note = "renamed to `with_heartbeat`")]
    #[must_use]
    pub fn telling_turns(
        self,
        every: Duration,
        turned: impl FnMut() + Send + Sync + 'static,
    ) -> Self {
        self.with_heartbeat(every, turned)
    }
}
