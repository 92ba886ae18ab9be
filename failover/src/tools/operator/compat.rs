//! The released check of a fencing confirmation. The tool itself uses the cluster model.

#![allow(deprecated, reason = "the check takes a view from another `compat` module")]

use super::{Refusal, breadcrumb_to_confirm};
use crate::tools::cluster::{NameserviceView, NodeRecord};
use crate::types::NameNodeId;

/// Returns the breadcrumb to which a fencing confirmation for this NameNode would apply, or the
/// reason to refuse the confirmation.
pub fn check_target<'a>(
    view: &'a NameserviceView,
    namenode: &NameNodeId,
) -> Result<&'a NodeRecord, Refusal> {
    let is_active = view.namenodes.iter().any(|found| found.id == *namenode && found.is_active());
    breadcrumb_to_confirm(&view.election, namenode, is_active)
}
