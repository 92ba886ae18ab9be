use hadoop_conf::nameservices::{internal_nameservices, namenode_ids};
use hadoop_conf::{ConfError, Configuration};
use itertools::Itertools;

use super::{
    NameNodeSettings, StartFailure, ZooKeeperSettings, keys, local_namenode, namenodes, zookeeper,
};
use crate::types::NameNodeId;

/// The host-independent configuration of a nameservice. It is used by the tools, which may run on
/// any host.
#[derive(Debug)]
pub struct NameserviceSettings {
    /// One of `dfs.nameservices`.
    pub name: String,
    /// The NameNodes in configuration order, each with its settings or a configuration error.
    pub namenodes: Vec<(NameNodeId, Result<NameNodeSettings, StartFailure>)>,
    /// The ZooKeeper settings for each NameNode's controller, or a configuration error. If the
    /// controllers have different logins, the controller of this host comes first.
    pub zookeeper: Vec<(NameNodeId, Result<ZooKeeperSettings, StartFailure>)>,
    /// Whether automatic failover is enabled, for each NameNode.
    pub automatic_failover: Vec<(NameNodeId, Result<bool, ConfError>)>,
}

impl NameserviceSettings {
    /// Returns every nameservice of this cluster that has more than one NameNode.
    pub fn all(conf: &Configuration) -> Result<Vec<Self>, ConfError> {
        let mut found = Vec::new();
        for name in internal_nameservices(conf)? {
            let ids = namenode_ids(conf, &name)?;
            if ids.len() > 1 {
                found.push(Self::read(conf, name, ids));
            }
        }
        Ok(found)
    }

    /// Returns the NameNodes whose settings are valid.
    pub(crate) fn good_namenodes(&self) -> impl Iterator<Item = &NameNodeSettings> {
        self.namenodes.iter().filter_map(|(_, settings)| settings.as_ref().ok())
    }

    /// Whether the site files disable automatic failover for every NameNode.
    pub(crate) fn is_failover_manual(&self) -> bool {
        let switches = &self.automatic_failover;
        !switches.is_empty() && switches.iter().all(|(_, is_on)| matches!(is_on, Ok(false)))
    }

    /// Returns the first valid ZooKeeper settings of a controller.
    pub(crate) fn first_zookeeper(&self) -> Result<&ZooKeeperSettings, String> {
        let read = self.zookeeper.iter().map(|(_, settings)| settings.as_ref());
        let mut failure = "dfs.ha.namenodes is empty".to_owned();
        for settings in read {
            match settings {
                Ok(settings) => return Ok(settings),
                Err(error) => failure = error.to_string(),
            }
        }
        Err(failure)
    }

    fn read(conf: &Configuration, name: String, ids: Vec<String>) -> Self {
        let ids: Vec<_> = ids.into_iter().map(|id| NameNodeId::new(&name, id)).collect();
        let mut zookeeper = each(&ids, |id| {
            let own = namenodes::promoted_for_controller(conf, id)?;
            zookeeper::settings(&own, &name)
        });
        // Another controller's keytab or JAAS file may not be usable on this host.
        if !zookeeper.iter().flat_map(|(_, read)| read).map(|it| &it.sasl).all_equal() {
            let local = local_namenode(conf);
            zookeeper.sort_by_key(|(id, _)| Some(id) != local.as_ref());
        }
        Self {
            namenodes: each(&ids, |id| namenodes::settings_of(conf, id)),
            zookeeper,
            automatic_failover: each(&ids, |id| {
                let own = namenodes::promoted_for_controller(conf, id)?;
                own.boolean_or(keys::AUTOMATIC_FAILOVER, false)
            }),
            name,
        }
    }
}

fn each<T>(ids: &[NameNodeId], read: impl Fn(&NameNodeId) -> T) -> Vec<(NameNodeId, T)> {
    ids.iter().map(|id| (id.clone(), read(id))).collect()
}
