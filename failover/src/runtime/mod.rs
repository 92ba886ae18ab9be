//! The event loop that owns the [`engine`](crate::election), passes events to it and executes its
//! decisions.
//!
//! Each call has an ID. The calls of a ZooKeeper session run one after another, and every other call
//! runs in its own task. That task is cancelled when the loop exits or when the engine aborts the
//! call, which also terminates the child processes of a fencing attempt. The loop never blocks, so
//! the engine always learns of lost sessions, health changes and the passage of time.

mod commands;
mod decision_log;
mod divergence;
mod event_loop;
mod fence_attempt;
mod handle;
mod history;
mod namenodes;
mod operator_watch;
mod outage;
mod peer;
mod recorder;
mod sessions;
mod snapshot;
mod stall;
pub mod status;
mod surveyor;
mod takeover_delay;
mod timers;

pub use event_loop::{ControllerExit, EventLoop, EventLoopParts};
pub use handle::{ControllerHandle, Mailbox};
pub use namenodes::NameNodes;
pub(crate) use namenodes::Peers;
pub use recorder::Timeline;
pub(crate) use sessions::keep_lock_of_silent_namenode;
