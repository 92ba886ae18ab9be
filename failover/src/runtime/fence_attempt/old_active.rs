use futures_util::future::join;

use crate::fence::is_plain_host;
use crate::namenode::namespace_info;
use crate::runtime::namenodes::NameNodes;
use crate::settings::{ControllerSettings, NameNodeSettings, SystemHost, UnknownNode};
use crate::types::ActiveNode;

/// The NameNode that a breadcrumb names, as the target of fencing.
pub(super) struct OldActive {
    pub(super) namenode: NameNodeSettings,
    /// How the configuration differs from the breadcrumb, if the NameNode is no longer configured
    /// at that address.
    ///
    /// In that case, Hadoop's ZKFC fences nothing until an operator deletes the breadcrumb. But
    /// after NameNodes have been renamed or moved, the breadcrumb never matches, and the process
    /// that it names may still be running.
    pub(super) difference: Option<UnknownNode>,
}

impl OldActive {
    /// Finds the NameNode that a breadcrumb names. Returns `None` if it is the local NameNode under
    /// a different host name. An error explains why no fencing method may run. This function blocks
    /// on DNS lookups.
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
                // These names are passed to fencing scripts, and they do not come from the trusted
                // configuration.
                if let Some(name) = names.into_iter().find(|name| !is_plain_host(name)) {
                    return Err(format!(
                        "{name:?} is not a valid name; find out which ZooKeeper client wrote the \
                         breadcrumb"
                    ));
                }
                let namenode = settings.target_elsewhere(node).map_err(|why| why.to_string())?;
                Self { namenode, difference: Some(difference) }
            }
        }))
    }

    /// Describes the NameNode that responds at an unconfigured address, if it belongs to another
    /// namespace. Such a NameNode is reusing the old address, and must not be fenced.
    pub(super) async fn foreign_namenode(&self, namenodes: &NameNodes) -> Option<String> {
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
                "the NameNode at {there} belongs to a different namespace (cluster ID {})",
                its.cluster_id
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use hadoop_conf::{Configuration, Environment};

    use super::*;
    use crate::types::NameNodeId;

    fn needs_fencing(namenode: &str, host: &str, port: i32) -> Result<bool, String> {
        let mut conf = Configuration::empty(Environment::empty());
        for (key, value) in [
            ("dfs.nameservices", "ns"),
            ("dfs.ha.namenodes.ns", "nn1,nn2"),
            ("dfs.ha.namenode.id", "nn1"),
            ("dfs.namenode.rpc-address.ns.nn1", "127.0.0.1:1"),
            ("dfs.namenode.rpc-address.ns.nn2", "127.0.0.1:2"),
            ("dfs.ha.automatic-failover.enabled", "true"),
            ("ha.zookeeper.quorum", "127.0.0.1:3"),
        ] {
            conf.set(key, value, "test");
        }
        let id = NameNodeId::new("ns", namenode);
        let node = ActiveNode { id, hostname: host.to_owned(), port, zkfc_port: 8019 };
        Ok(OldActive::find(&ControllerSettings::from_conf(&conf).unwrap(), &node)?.is_some())
    }

    #[test]
    fn only_the_local_namenode_is_spared() {
        assert_eq!(needs_fencing("nn1", "localhost", 1), Ok(false));
        assert_eq!(needs_fencing("nn2", "127.0.0.1", 2), Ok(true));
    }

    #[test]
    fn a_breadcrumb_cannot_pass_shell_syntax_to_a_script() {
        assert_eq!(needs_fencing("old", "127.0.0.1", 4), Ok(true));
        assert!(needs_fencing("a;b", "127.0.0.1", 4).unwrap_err().contains("not a valid name"));
    }
}
