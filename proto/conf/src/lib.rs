//! Hadoop's `Configuration`: reads the existing XML files of an HDFS cluster the way Hadoop does.
//!
//! [`GenericOptions`] turns a command line and an [`Environment`] into a [`Configuration`], which
//! has typed getters such as `string`, `int`, `boolean`, `duration` and `socket_address`.
//! [`nameservices`] implements the rules by which HDFS resolves a setting per nameservice and
//! NameNode. [`QuorumJournalUri`] is the `qjournal://` address of a set of JournalNodes.
//!
//! The corresponding Hadoop classes are `org.apache.hadoop.conf.Configuration`,
//! `HdfsConfiguration`, `GenericOptionsParser`, `DFSUtil` and `NetUtils` (`createSocketAddr`).

mod address;
mod advice;
mod configuration;
mod defaults;
mod encoding;
mod environment;
mod error;
mod generic_options;
mod password;
mod redaction;
mod typed;
mod values;
mod xml;

pub mod journal_nodes;
pub mod keys;
pub mod keystore;
pub mod nameservices;
mod own_journal;
pub mod properties;
mod quorum;
pub mod storage_directories;
pub mod suffixes;

pub use address::{HostPort, HostPortError, QuorumJournalUri, QuorumJournalUriError};
pub use advice::Misspelling;
pub use advice::fallbacks::Fallbacks;
pub use configuration::{Configuration, Property};
pub use environment::Environment;
pub use error::{
    ConfError, MAX_INCLUDE_DEPTH, MAX_INCLUDES, MAX_SUBSTITUTIONS, ProviderProblem, Warning,
};
pub use generic_options::GenericOptions;
pub use own_journal::{JournalLookupError, own_journal};
pub use quorum::{is_majority_lost, majority};
pub use redaction::{redact_command, redact_old_report, secret_keys};
pub use values::{TimeUnit, java_trim, trimmed_strings};
