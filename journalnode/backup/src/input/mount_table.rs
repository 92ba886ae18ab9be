//! The mount tables of ViewFs and of the Router. A client's path can lead through such a table to
//! another path, and the edit log has only that other path.

use hadoop_conf::Configuration;
use hadoop_conf::nameservices::namenode_rpc_addresses;
use itertools::Itertools;

use super::glob::{Glob, Location, Relation, names, relation};

const TABLES: &str = "fs.viewfs.mounttable.";
/// The file from which ViewFs loads its tables, instead of from the site files.
const TABLES_FILE: &str = "fs.viewfs.mounttable.path";
const HDFS_CLASS: &str = "fs.hdfs.impl";
const ROUTER_KEYS: &str = "dfs.federation.router.";
const ROUTER_PORT: u16 = 8888;

/// Where a path of a file system leads.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Route {
    /// No mount point applies to the path.
    Direct,
    /// A mount point leads to this URI.
    Mounted(String),
    /// The path covers several mount points, or the table is not in the site files.
    Unknown,
}

/// Follows `path`, whose patterns are `globs`, through the ViewFs table of `file_system`.
pub(super) fn viewfs_route(
    conf: &Configuration,
    file_system: Location<'_>,
    path: &str,
    globs: &[Glob],
) -> Route {
    let is_viewfs = file_system.scheme == "viewfs";
    let is_overloaded = conf.raw(HDFS_CLASS).is_some_and(|class| class.contains(".View"));
    if !(is_viewfs || is_overloaded && file_system.scheme == "hdfs") {
        return Route::Direct;
    }
    let name = Some(file_system.host()).filter(|name| !name.is_empty()).unwrap_or("default");
    let prefix = format!("{TABLES}{name}.link");
    let (mut links, mut fallback) = (Vec::new(), None);
    for (key, _) in conf.written() {
        let Some(kind) = key.strip_prefix(&prefix) else { continue };
        match (kind.strip_prefix('.'), conf.trimmed(key)) {
            (Some(point), Ok(Some(target))) => links.push((point, target)),
            (None, Ok(target)) if ["Fallback", "MergeSlash"].contains(&kind) => fallback = target,
            _ => return Route::Unknown,
        }
    }
    if conf.raw(TABLES_FILE).is_some() || is_viewfs && links.is_empty() && fallback.is_none() {
        return Route::Unknown;
    }
    links.retain(|(point, _)| globs.iter().any(|glob| relation(glob, point) != Relation::Outside));
    let path = names(path).collect_vec();
    // The innermost mount point applies.
    links.sort_by_key(|(point, _)| names(point).count());
    if !links.iter().all(|(point, _)| path.starts_with(&names(point).collect_vec())) {
        return Route::Unknown;
    }
    links.pop().or(fallback.map(|target| ("/", target))).map_or(Route::Direct, |(point, target)| {
        let rest = path[names(point).count()..].join("/");
        let uri = format!("{}/{rest}", target.trim_end_matches('/'));
        let is_root = names(Location::of(&uri).path).next().is_none();
        Route::Mounted(if is_root { uri } else { uri.trim_end_matches('/').to_owned() })
    })
}

/// Whether the site files show that `file_system`, which has no journal here, is a Router.
pub(super) fn is_router(conf: &Configuration, file_system: Location<'_>) -> bool {
    let mut servers = namenode_rpc_addresses(conf).unwrap_or_default().into_iter();
    file_system.authority.ends_with(&format!(":{ROUTER_PORT}"))
        || conf.written().any(|(key, _)| key.starts_with(ROUTER_KEYS))
        || servers.any(|server| {
            server.nameservice.as_deref() == Some(file_system.host())
                && server.address.port == ROUTER_PORT
        })
}
