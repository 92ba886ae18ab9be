//! The steps for live DataNodes whose block reports a NameNode lacks.

use super::names::{advice, brief};
use crate::model::namenode::NameNodeInfo;
use crate::model::verdict::Step;

/// The log message of a NameNode that refuses a block report as too large.
pub(super) const REFUSAL: &str = "longer than maximum configured RPC length";

/// The part of a step's text that is available for the names of DataNodes.
const MAX_LIST_CHARS: usize = 200;

/// Returns the steps, if any DataNode has data that the NameNode does not know. `finding` is the
/// first sentence.
pub(super) fn steps(node: &NameNodeInfo, finding: &str) -> Option<Vec<Step>> {
    let unreported = &node.vitals.live_datanodes.as_ref()?.unreported;
    let (first, rest) = unreported.split_first()?;
    let mut list = brief(first);
    for (index, name) in rest.iter().map(|name| brief(name)).enumerate() {
        if list.len() + name.len() > MAX_LIST_CHARS {
            list += &format!(" and {} more", rest.len() - index);
            break;
        }
        list += &format!(", {name}");
    }
    let id = brief(&node.id);
    let cause = format!(
        "{finding} Those blocks may be intact, because {id} has no complete block report from \
         these live DataNodes, which hold data: {list}."
    );
    let remedy = format!(
        "If the block reports do not reach {id} within several minutes, read the logs of those \
         DataNodes. If the log of {id} says \"{REFUSAL}\", a report is too large: see \"Blocks are \
         missing\" in docs/recovery.md. If a DataNode cannot be repaired, stop it, and wait until \
         {id} lists it as dead."
    );
    Some(vec![advice(cause), advice(remedy)])
}
