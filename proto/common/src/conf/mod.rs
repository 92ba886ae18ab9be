//! Hadoop's `Configuration`: the XML files an HDFS cluster already has, read as Java reads them.
//!
//! [`GenericOptions`] turns a command line and an [`Environment`] into a [`Configuration`];
//! typed readers (`string`, `int`, `boolean`, `duration`, `socket_address`, …) are methods of it.
//! [`nameservices`] holds the rules by which HDFS spreads one setting over nameservices and
//! NameNodes, [`QuorumJournalUri`] the `qjournal://` address of a set of JournalNodes.
//!
//! Java's classes: `org.apache.hadoop.conf.Configuration`, `HdfsConfiguration`,
//! `GenericOptionsParser`, `DFSUtil`, `NetUtils.createSocketAddr`.

mod address;
mod advice;
mod configuration;
mod defaults;
mod encoding;
mod environment;
mod error;
mod generic_options;
mod password;
mod typed;
mod values;
mod xml;

pub mod nameservices;
pub(crate) mod own_journal;

pub use address::{HostPort, HostPortError, QuorumJournalUri, QuorumJournalUriError};
pub use advice::Misspelling;
pub use configuration::{Configuration, Property};
pub use environment::Environment;
pub use error::{
    ConfError, MAX_FILE_BYTES, MAX_INCLUDE_DEPTH, MAX_INCLUDES, MAX_SUBSTITUTIONS, ProviderProblem,
    Warning,
};
pub use generic_options::GenericOptions;
pub use values::{TimeUnit, java_trim, trimmed_strings};
