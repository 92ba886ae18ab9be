//! The controller's clients for the JournalNodes.

mod journal_quorum;
mod node_report;
mod node_status;

pub(crate) use journal_quorum::{JournalEnd, JournalQuorum, journal_of_lease};
pub(crate) use node_report::HadoopNodes;
