//! Hadoop's wire messages.
//!
//! The `.proto` files under `hadoop/` are written from Hadoop's field tables, one file per Hadoop
//! protocol. They keep Hadoop's `required` labels. prost does not enforce those labels, so
//! [`decode`] checks them first, as Hadoop does. [`inspect`] is specific to this project.

pub mod client_protocol;
mod required;

pub use bytes::Bytes;
pub use prost::Message;
pub use required::{DecodeError, Required, Schema, decode};

/// `hadoop.common`: RPC headers, connection context, SASL, protocol info, the HA protocols.
#[allow(missing_docs, unreachable_pub, clippy::all, clippy::too_many_lines)]
pub mod common {
    include!(concat!(env!("OUT_DIR"), "/hadoop.common.rs"));
}

/// `hadoop.hdfs`: storage info, namespace info, edit log manifests, the active node.
#[allow(missing_docs, unreachable_pub, clippy::all, clippy::too_many_lines)]
pub mod hdfs {
    include!(concat!(env!("OUT_DIR"), "/hadoop.hdfs.rs"));

    /// `hadoop.hdfs.qjournal`: the JournalNode protocols. The module is nested because the
    /// generated code refers to its parent package as `super::`.
    pub mod qjournal {
        include!(concat!(env!("OUT_DIR"), "/hadoop.hdfs.qjournal.rs"));
    }
}

pub use hdfs::qjournal;

/// `journalnode.inspect`: the gRPC interface of `journalnode` for `history` and `scrub`.
pub mod inspect {
    /// The first version.
    #[allow(missing_docs, unreachable_pub, clippy::all, clippy::too_many_lines)]
    pub mod v1 {
        include!(concat!(env!("OUT_DIR"), "/journalnode.inspect.v1.rs"));
    }
}

/// The request or response of a method that only this project's daemons have. It usually carries
/// one JSON object. Readers ignore fields that they do not know.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct JsonProto {
    /// The JSON text.
    #[prost(string, tag = "1")]
    pub json: String,
}

impl Required for JsonProto {
    const SCHEMA: &'static Schema = &Schema { name: "JsonProto", required: &[], nested: &[] };
}
