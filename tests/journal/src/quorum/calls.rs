//! Calls all nodes of a quorum at once.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use journalnode_client::quorum::NodeClient;
use tokio::time::{Instant, timeout_at};

use super::engine::{NodeFailure, NodeIndex, Operation, QuorumError, QuorumLost, Tally, Verdict};

/// Calls all nodes in parallel, until `tally` is decided or the timeout expires. Calls that are
/// still running are then abandoned, so this function is suitable only for reads and for operations
/// that must succeed on all nodes.
pub(super) async fn call_nodes<T, F>(
    nodes: &[Arc<NodeClient>],
    operation: Operation,
    mut tally: Tally<T>,
    limit: Duration,
    call: impl Fn(Arc<NodeClient>) -> F,
) -> Result<Tally<T>, QuorumError>
where
    F: Future<Output = Result<T, NodeFailure>>,
{
    let call = &call;
    let numbered = |(index, node): (usize, &Arc<NodeClient>)| {
        let node = Arc::clone(node);
        async move { (NodeIndex(index), call(node).await) }
    };
    let mut calls: FuturesUnordered<_> = nodes.iter().enumerate().map(numbered).collect();
    let deadline = Instant::now() + limit;
    while tally.verdict() == Verdict::Open {
        match timeout_at(deadline, calls.next()).await {
            Ok(Some((node, answer))) => tally.note(node, answer),
            Ok(None) | Err(_) => tally.expire(),
        };
    }
    match tally.verdict() {
        Verdict::Won => Ok(tally),
        _ => Err(QuorumLost::of(operation, &tally, &names(nodes)).into()),
    }
}

/// Returns the `host:port` of each node.
pub(super) fn names(nodes: &[Arc<NodeClient>]) -> Vec<String> {
    nodes.iter().map(|node| node.name().to_owned()).collect()
}
