//! Deprecated methods, kept at their original paths so that programs written against an earlier
//! release still compile. New code must not use them.

use std::time::Duration;

use crate::server::{HandOverControl, Server};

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
