//! Backward compatibility with earlier releases: deprecated names, and the old views of the cluster
//! model. Each item is still reachable at its old path, so programs written against those releases
//! still compile. New code must not use these items.

mod step;
pub(crate) mod views;

use std::panic::{RefUnwindSafe, UnwindSafe};

use crate::http::StatusServer;
use crate::tools::Tools;

pub(crate) mod controller {
    pub use crate::controller::ControllerExit as Ended;
    pub use crate::controller::EventLoopParts as Parts;
}

pub(crate) mod coordination_ledger {
    pub use crate::coordination::ledger::OperatorRequests as Standing;
    pub use crate::coordination::ledger::Pause as Paused;
    pub use crate::coordination::zookeeper::ledger::ZooKeeperLedger;
}

pub(crate) mod engine {
    pub use crate::engine::CallId as CallNo;
    pub use crate::engine::LeaveReason as Leaving;
    pub use crate::engine::LockError as LockFault;
    pub use crate::engine::RequestId as RequestNo;
    pub use crate::engine::SessionId as OwnerId;
    pub use crate::engine::SessionSeq as SessionNo;
}

pub(crate) mod fence {
    pub use crate::fence::PreparedLogin as HeadStart;
}

pub(crate) mod root {
    pub use crate::coordination as lock;
    pub use crate::coordination::ledger;
}

pub(crate) mod settings {
    pub use crate::settings::UnknownNode as StrangeNode;
}

pub(crate) mod tools_cluster {
    pub use super::views::read_view as look;
    pub use super::views::{NameNodeView, NameserviceView, read_view};
    pub use crate::tools::cluster::NodeRecord as Named;
}

pub(crate) mod tools {
    pub use crate::tools::operator as wishes;
}

pub(crate) mod tools_check_fence {
    pub use crate::tools::check_fence::CheckFenceArgs as Options;
}

pub(crate) mod tools_doctor {
    pub use crate::tools::doctor::DoctorArgs as Options;
}

pub(crate) mod tools_history {
    pub use crate::tools::history::HistoryArgs as Options;
}

pub(crate) mod tools_observe {
    pub use crate::tools::observe::ObserveArgs as Options;
}

pub(crate) mod tools_status {
    pub use crate::tools::status::StatusArgs as Options;
}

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
