//! Deprecated methods, kept at their original paths so that programs written against an earlier
//! release still compile. New code must not use them.

use std::time::Duration;

use crate::client::SecureClient;
use crate::server::{HandOverControl, Server};

impl SecureClient {
    /// The host whose address is the source of connections, unless any address is allowed.
    #[doc(hidden)]
    #[deprecated(note = "the client selects the source address itself")]
    pub fn own_host(&self) -> Option<&str> {
        self.own_host.as_deref()
    }
}

impl Server {
    /// Keeps all connections with the async workers.
    #[doc(hidden)]
    #[deprecated(note = "moved to `internal`")]
    pub fn disable_call_threads(&self) {
        crate::server::listener::disable_call_threads(self);
    }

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
