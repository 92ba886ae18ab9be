use futures_util::future::join;

use crate::controller::namenodes::NameNodes;
use crate::evidence::namespace_info;
use crate::fence::is_plain_host;
use crate::settings::{ControllerSettings, NameNodeSettings, SystemHost, UnknownNode};
use crate::types::ActiveNode;

/// The NameNode that a breadcrumb names, as it is fenced.
pub(super) struct OldActive {
    pub(super) namenode: NameNodeSettings,
    /// How the configuration differs from the breadcrumb, if the NameNode is not there any more.
    ///
    /// Java fences nothing then, until an operator deletes the breadcrumb. But after NameNodes were
    /// renamed or moved, no breadcrumb fits, and the process that it names may still run.
    pub(super) difference: Option<UnknownNode>,
}

impl OldActive {
    /// Finds the NameNode of a breadcrumb; `None`: the local one, by another name of this host. The
    /// error is the reason why no method may run. Resolving blocks.
    pub(super) fn find(
        settings: &ControllerSettings,
        node: &ActiveNode,
    ) -> Result<Option<Self>, String> {
        let host = SystemHost::default();
        if node.id == settings.local.id && settings.is_this_host(&node.hostname, &host) {
            return Ok(None);
        }
        Ok(Some(match settings.target(node, &host) {
            Ok(namenode) => Self { namenode, difference: None },
            Err(difference) => {
                let mut names = vec![&node.hostname];
                if matches!(difference, UnknownNode::Unknown { .. }) {
                    names.extend([&node.id.nameservice, &node.id.namenode]);
                }
                // Scripts get them, and the configuration does not vouch for them.
                if let Some(name) = names.into_iter().find(|name| !is_plain_host(name)) {
                    return Err(format!(
                        "{name:?} is not a valid name; find out what wrote the breadcrumb"
                    ));
                }
                let namenode = settings.target_elsewhere(node).map_err(|why| why.to_string())?;
                Self { namenode, difference: Some(difference) }
            }
        }))
    }

    /// Describes the NameNode that answers at an address without a place in the configuration, if
    /// it belongs to another namespace. It got the address later, and must not be fenced.
    pub(super) async fn stranger(&self, namenodes: &NameNodes) -> Option<String> {
        self.difference.as_ref()?;
        let limit = namenodes.settings.transitions.graceful_fence_timeout;
        let (here, there) =
            (&namenodes.settings.local.service_address, &self.namenode.service_address);
        let read = |address| namespace_info(address, &namenodes.options, limit);
        let (ours, its) = join(read(here), read(there)).await;
        let (ours, its) = (ours.ok()?.storage_info, its.ok()?.storage_info);
        let is_ours = (&ours.cluster_id, ours.namespce_id) == (&its.cluster_id, its.namespce_id);
        (!is_ours).then(|| {
            format!(
                "the NameNode at {there} belongs to another namespace, with cluster ID {}",
                its.cluster_id
            )
        })
    }
}
