//! The properties that must hold. The checks compare the responses that clients received with the
//! contents of the disks, and do not depend on the code under test.

mod final_log;
mod nodes;
mod writers;

pub use crate::history::{Attempt, Ledger, Opened};
pub use final_log::{acknowledged_is_kept, reader_saw_the_log, replicas_agree};
pub use nodes::{CommittedTxIds, NodeEpochs};
pub use writers::{
    epoch_is_won_once, no_success_after_fencing, one_content, recovery_had_what_was_acknowledged,
    recovery_has_what_was_acknowledged,
};
