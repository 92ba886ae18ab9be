//! The rules for a NameNode that is short of heap, or whose RPC queue is full.

use hadoop_process::tools::size;

use super::names::{advice, brief, host};
use crate::model::namenode::NameNodeInfo;
use crate::model::verdict::Step;

/// Returns a sentence and a step for each lasting problem. Neither names a user.
pub(super) fn findings(node: &NameNodeInfo) -> Vec<(String, Step)> {
    let Some(pressure) = node.vitals.pressure else { return Vec::new() };
    let (id, at) = (brief(&node.id), brief(host(&node.address)));
    let heap = pressure.heap.map(|heap| {
        let (percent, used, max) = (heap.percent(), size(heap.used), size(heap.max));
        format!("its old generation is {percent}% full after garbage collection ({used} of {max})")
    });
    let gc =
        pressure.gc_percent.map(|percent| format!("it spends {percent}% of its time in GC pauses"));
    let memory = heap.into_iter().chain(gc).reduce(|heap, gc| format!("{heap}, and {gc}"));
    let memory = memory.map(|symptoms| {
        let (sentence, remedy) = match pressure.heap {
            Some(_) => (format!("{id} is short of heap."), "Raise the heap"),
            None => (format!("{id} has long GC pauses."), "Read its GC log, and adjust the heap"),
        };
        let text = format!(
            "{id} is under memory pressure: {symptoms}. {remedy} in hadoop-env.sh on every NameNode \
             host, including {at}. Restart a standby first, wait until it is ready, and fail over \
             to it before you restart the active NameNode."
        );
        (sentence, advice(text))
    });
    let queue = pressure.queue_length.map(|length| {
        let text = format!(
            "{length} calls are waiting in the RPC queue of {id}. `zkfc-rs status` lists the most \
             frequent users and calls. Stop or slow down the job that makes them. A failover does \
             not help, because the clients would follow."
        );
        (format!("The RPC queue of {id} is full."), advice(text))
    });
    memory.into_iter().chain(queue).collect()
}
