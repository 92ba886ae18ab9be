//! Methods and trait implementations that are kept so that programs written against an earlier
//! release still compile.

mod step;

use std::panic::{RefUnwindSafe, UnwindSafe};
use std::time::Duration;

use crate::engine::FlapGuard;
use crate::http::StatusServer;
use crate::tools::Tools;

// In the first release, `StatusServer` was automatically `UnwindSafe` and `RefUnwindSafe`. The
// explicit implementations are correct, because the server never changes the state that it shares
// through its trait objects.
impl UnwindSafe for StatusServer {}
impl RefUnwindSafe for StatusServer {}

impl StatusServer {
    /// The former name of [`Self::open_to_others`].
    #[deprecated(note = "renamed to `open_to_others`")]
    pub fn telling_others(self, pages: Vec<String>) -> Self {
        self.open_to_others(pages)
    }
}

impl Tools {
    /// The former name of [`Self::is_tool_command`].
    #[deprecated(note = "renamed to `is_tool_command`")]
    pub fn are_meant(arguments: &[String]) -> bool {
        Self::is_tool_command(arguments)
    }
}

impl FlapGuard {
    /// Returns an exponential backoff for `recent` activations. The engine does not use it.
    pub fn wait(&self, recent: usize) -> Duration {
        let Some(doublings) = recent.checked_sub(self.activations + 1) else {
            return Duration::ZERO;
        };
        let factor = 1 << doublings.min(16);
        self.first_wait.saturating_mul(factor).min(self.longest_wait)
    }
}
