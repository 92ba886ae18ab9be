//! Recognizes the entries of `dfs.nameservices` that this cluster does not run.

use hadoop_peers::state::{PollErrorKind, Text, error_kind};

use crate::model::nameservice::{ClusterInfo, ForeignKind, ForeignNameservice, NameserviceInfo};

/// Moves Routers and remote clusters from `nameservices` to `foreign`.
pub(super) fn set_aside(cluster: &mut ClusterInfo) {
    let kinds: Vec<_> = cluster.nameservices.iter().map(|ns| kind(cluster, ns)).collect();
    for (ns, kind) in std::mem::take(&mut cluster.nameservices).into_iter().zip(kinds) {
        match kind {
            Some(kind) => cluster.foreign.push(ForeignNameservice { name: ns.name, kind }),
            None => cluster.nameservices.push(ns),
        }
    }
}

fn kind(cluster: &ClusterInfo, ns: &NameserviceInfo) -> Option<ForeignKind> {
    let mut errors = ns.namenodes.iter().map(|node| error_kind(&node.role));
    let has_router = errors.any(|kind| kind == Some(PollErrorKind::UnknownProtocol));
    if has_router && ns.namenodes.iter().all(|node| node.role.is_err()) {
        return Some(ForeignKind::Routers);
    }
    is_remote(cluster, ns).then_some(ForeignKind::RemoteCluster)
}

/// Whether a nameservice belongs to a remote cluster. Two conditions are checked: the site files
/// name no journal for the nameservice, and its NameNodes have a different cluster ID. One
/// condition is enough if the nameservice is absent from this cluster's ZooKeeper. Both are
/// required if ZooKeeper could not be read. A nameservice that is declared internal, or that has
/// this cluster's ID, is never remote.
fn is_remote(cluster: &ClusterInfo, ns: &NameserviceInfo) -> bool {
    let others = || cluster.nameservices.iter().filter(|other| other.name != ns.name);
    let own_ids: Vec<_> = others().filter(|other| is_local(other)).filter_map(cluster_id).collect();
    let has_other_id =
        cluster_id(ns).is_some_and(|id| !own_ids.is_empty() && !own_ids.contains(&id));
    let has_same_id = cluster_id(ns).is_some_and(|id| own_ids.contains(&id));
    let is_unconfigured = ns.journal.nodes.is_empty() && others().any(is_local);
    match has_znode(ns) {
        _ if ns.is_declared_internal || has_same_id => false,
        Some(true) => false,
        Some(false) => is_unconfigured || has_other_id,
        None => is_unconfigured && has_other_id,
    }
}

fn has_znode(ns: &NameserviceInfo) -> Option<bool> {
    let is_absent = error_kind(&ns.election) == Some(PollErrorKind::Contradicted);
    if is_absent { Some(false) } else { ns.election.as_ref().ok()?.formatted }
}

fn is_local(ns: &NameserviceInfo) -> bool {
    has_znode(ns).unwrap_or(!ns.journal.nodes.is_empty())
}

fn cluster_id(ns: &NameserviceInfo) -> Option<&Text> {
    ns.namenodes.iter().find_map(|node| node.progress.as_ref().ok()?.cluster_id.as_ref())
}
