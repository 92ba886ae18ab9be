//! Backward compatibility with earlier releases: deprecated methods, and the old views of the cluster
//! model. Each item is still reachable at its old path, so programs written against those releases
//! still compile. New code must not use these items.

mod step;
pub(crate) mod views;

use std::panic::{RefUnwindSafe, UnwindSafe};

use crate::http::StatusServer;
use crate::tools::Tools;

// Its old path is in `coordination::ledger`, which the ZooKeeper implementation itself imports.
pub use crate::coordination::zookeeper::ledger::ZooKeeperLedger;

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
