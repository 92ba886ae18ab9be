//! The inspection service of a running journalnode, over real connections.

mod inspected_node;
mod listening;
mod scrub;
mod status;

use crate::support;
