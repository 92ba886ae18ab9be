//! Shared parts of the tests against a real journalnode: the process and its configuration, a
//! connection that sends anything, and the requests of a writer.

mod authority;
pub mod directories;
pub mod hand_over;
pub mod hooked_disk;
mod node;
pub mod quorum;
mod raw_connection;
pub mod requests;
mod rpc_writer;
pub mod served;
pub mod site;
pub mod writer;

pub use authority::{Authority, Vouched};
pub use directories::{ConfigDir, bare_command, site_file, unprivileged};
pub use node::{Ended, Node, assert_ended, is_running, run_to_the_end};
pub use raw_connection::{Q_JOURNAL, RawConnection, Reply};
pub use rpc_writer::RpcWriter;
