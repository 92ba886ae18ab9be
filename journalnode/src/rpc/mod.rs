//! Implements the RPC protocols used by NameNodes and other JournalNodes, and translates their
//! calls into engine requests.

mod inter_qjournal;
mod qjournal;

use std::sync::Arc;

use bytes::Bytes;
use hadoop_ipc::call::{RpcException, class_name};
use hadoop_ipc::server::CallError;
use hadoop_proto::Message;
use hadoop_proto::qjournal::JournalIdProto;
use journalnode_log::engine::{Decision, Facts, Failure, Refusal, State};
use journalnode_log::types::JournalId;

use crate::journal::Journal;
use crate::node::{DirectoryError, JournalNode, NodeError};

pub use inter_qjournal::{HttpAddress, InterQJournalProtocol};
pub use qjournal::QJournalProtocol;

/// Returns the journal that a request names, or the exception that Hadoop would throw.
async fn find(
    node: &JournalNode,
    id: &JournalIdProto,
    nameservice: Option<&str>,
) -> Result<Arc<Journal>, CallError> {
    node.journal(&id.identifier, nameservice).await.map_err(|error| {
        let class = match &error {
            NodeError::BadId(_) | NodeError::Directory(DirectoryError::NotAbsolute(_)) => {
                class_name::ILLEGAL_ARGUMENT
            }
            NodeError::Directory(_) | NodeError::TooMany | NodeError::Left => class_name::IO,
            NodeError::Journal(failure) => failure.java_class(),
        };
        RpcException::new(class, error.to_string()).into()
    })
}

async fn read<R>(
    journal: &Journal,
    decide: impl Fn(&State, &Facts) -> Decision<R>,
) -> Result<R, CallError> {
    journal.read(decide).await.map_err(|failure| exception(journal.id(), &failure))
}

/// Converts a journal's refusal or failure to an exception. Hadoop's exception texts end with the
/// journal ID.
fn exception(id: &JournalId, failure: &Failure) -> CallError {
    let message = match failure {
        // Hadoop throws this exception without a message.
        Failure::Refused(Refusal::DiscardInsideSegment) => failure.to_string(),
        _ => format!("{failure} ; journal id: {id}"),
    };
    RpcException::new(failure.java_class(), message).into()
}

fn encode(answer: Result<impl Message, CallError>) -> Result<Bytes, CallError> {
    answer.map(|message| message.encode_to_vec().into())
}

/// The protocols whose access lists can admit a caller.
pub(crate) const SERVED_PROTOCOLS: [&str; 2] =
    [qjournal::DESCRIPTOR.name, inter_qjournal::DESCRIPTOR.name];
