//! The inspection service of a running journalnode, over real connections.

mod history;
mod inspected_node;
mod listening;
mod other_users;
mod scrub;

use crate::support;
