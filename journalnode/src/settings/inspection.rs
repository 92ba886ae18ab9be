//! Where the socket of the inspection service can be.

use std::path::PathBuf;

use hadoop_conf::Configuration;

use super::journals::{beside, index_directory, without_dots};
use super::{SettingsError, keys, suffixed_edits_dirs};
use crate::inspect::InspectOptions;

/// Returns the places for the socket: `/data/jn-8485.sock` for the edits directory `/data/jn`, and
/// then `inspect-8485.sock` in the index directory. The RPC port in the name separates daemons that
/// share a directory.
///
/// The tools call this function too, so it must not need the daemon's keys, files or host name.
pub fn inspect_options(conf: &Configuration) -> Result<InspectOptions, SettingsError> {
    let port = conf.socket_address(keys::RPC_ADDRESS, 0)?.port;
    let default_dir = PathBuf::from(conf.required(keys::EDITS_DIR)?);
    let by_nameservice = suffixed_edits_dirs(conf)?;
    // An invalid value disables the index, which `Settings` reports.
    let index_dir = index_directory(conf, &default_dir, &by_nameservice).ok().flatten();
    // Hadoop's default is in `/tmp`, where any user can create it.
    let is_default_used = by_nameservice.is_empty() || !conf.is_default(keys::EDITS_DIR);
    let all_dirs = || [&default_dir].into_iter().chain(by_nameservice.values());
    let edits_dirs: Vec<_> = all_dirs().skip(usize::from(!is_default_used)).cloned().collect();
    let suffix = format!("-{port}.sock");
    let is_outside = |path: &PathBuf| {
        !all_dirs().any(|edits| without_dots(path).starts_with(without_dots(edits)))
    };
    let siblings = edits_dirs.iter().filter_map(|edits| beside(edits, &suffix)).filter(is_outside);
    let in_index = index_dir.as_ref().map(|index| index.join(format!("inspect{suffix}")));
    Ok(InspectOptions { sockets: siblings.chain(in_index).collect(), index_dir, edits_dirs })
}

#[cfg(test)]
mod tests {
    use hadoop_conf::{Environment, GenericOptions};

    use super::*;

    const EDITS: (&str, &str) = (keys::EDITS_DIR, "/data/jn/");
    const NO_INDEX: (&str, &str) = (keys::INDEX_DIR, "off");

    #[track_caller]
    fn assert_sockets(pairs: &[(&str, &str)], expected: &[&str]) {
        let mut conf = GenericOptions::parse([]).unwrap().load(Environment::empty()).unwrap();
        pairs.iter().for_each(|(key, value)| conf.set(key, value, "test"));
        let sockets = inspect_options(&conf).unwrap().sockets;
        assert_eq!(sockets, expected.iter().map(PathBuf::from).collect::<Vec<_>>());
    }

    #[test]
    fn the_socket_is_beside_the_edits_directory_or_else_in_the_index_directory() {
        assert_sockets(&[EDITS], &["/data/jn-8485.sock", "/data/jn-index/inspect-8485.sock"]);
        assert_sockets(
            &[EDITS, (keys::INDEX_DIR, "/ssd"), (keys::RPC_ADDRESS, "unresolvable.invalid:9")],
            &["/data/jn-9.sock", "/ssd/inspect-9.sock"],
        );
        assert_sockets(&[EDITS, NO_INDEX], &["/data/jn-8485.sock"]);
        assert_sockets(&[EDITS, (keys::INDEX_DIR, "relative")], &["/data/jn-8485.sock"]);
    }

    #[test]
    fn the_directory_of_a_nameservice_replaces_the_default_in_tmp() {
        let own = ("dfs.journalnode.edits.dir.ns1", "/data/ns1");
        assert_sockets(&[own, NO_INDEX], &["/data/ns1-8485.sock"]);
        assert_sockets(&[NO_INDEX], &["/tmp/hadoop/dfs/journalnode-8485.sock"]);
    }

    #[test]
    fn no_socket_is_inside_an_edits_directory() {
        let nested = ("dfs.journalnode.edits.dir.ns1", "/data/jn/ns1");
        assert_sockets(&[EDITS, nested, NO_INDEX], &["/data/jn-8485.sock"]);
        assert_sockets(&[(keys::EDITS_DIR, "/")], &[]);
    }
}
