//! Makes a node as hard to test for its peers as Hadoop's JournalNode.

use std::future::ready;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use hadoop_ipc::server::{Call, CallError, Protocol, ProtocolDescriptor};
use hadoop_peers::state::{DELAY_READS_METHOD, TEST_DISK_METHOD};

/// A protocol without the methods that test a node. The wrapper also withholds the IDs of the
/// clients, so that the node cannot report the writer's calls.
pub(super) struct UntestableProtocol(pub(super) Arc<dyn Protocol>);

impl Protocol for UntestableProtocol {
    fn descriptor(&self) -> &ProtocolDescriptor {
        self.0.descriptor()
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        match call.method.as_str() {
            DELAY_READS_METHOD | TEST_DISK_METHOD => Box::pin(ready(Err(CallError::NoSuchMethod))),
            _ => Arc::clone(&self.0).call(call),
        }
    }
}
