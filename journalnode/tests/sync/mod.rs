//! The syncer between daemons in one process: missing segments come from peers, a wiped node
//! comes back and does not help an old writer on its way, a damaged segment is healed.

use crate::support;

mod after_rejoin;
mod hadoop_2;
mod member;
mod rejoin_command;
mod segments;
mod stale_state;
mod wiped_node;
