//! Reads what the NameNodes of a nameservice must agree on.

use std::collections::BTreeMap;

use hadoop_conf::keys::{
    AUTOMATIC_FAILOVER, NAMENODE_RPC_BIND_HOST, RPC_PROTECTION, SECURITY_AUTHENTICATION,
    SHARED_EDITS_DIR,
};
use hadoop_conf::{HostPort, QuorumJournalUri};
use hadoop_ipc::net::resolve;
use hadoop_peers::namenode::NameNodePages;

use crate::model::{Fact, NameNodeFacts};

/// The settings that clients and DataNodes depend on. Each has the same default in all releases, so
/// a rolling upgrade causes no difference.
const COMPARED_KEYS: [&str; 8] = [
    AUTOMATIC_FAILOVER,
    SHARED_EDITS_DIR,
    SECURITY_AUTHENTICATION,
    RPC_PROTECTION,
    "dfs.block.access.token.enable",
    "dfs.encrypt.data.transfer",
    "dfs.permissions.enabled",
    "dfs.permissions.superusergroup",
];

/// `address` is the RPC address at which the NameNode has responded to this host.
pub(super) async fn read(pages: &NameNodePages, address: &HostPort) -> NameNodeFacts {
    let (datanodes, settings) = tokio::join!(pages.datanodes(), pages.settings());
    let error = datanodes.as_ref().err().or(settings.as_ref().err()).cloned();
    let datanodes = datanodes.unwrap_or(None);
    let are_all_datanodes_dead =
        datanodes.as_ref().is_some_and(BTreeMap::is_empty) && pages.has_dead_datanodes().await;
    let mut facts =
        NameNodeFacts { datanodes, are_all_datanodes_dead, error, ..Default::default() };
    let Ok(settings) = settings else { return facts };
    for key in COMPARED_KEYS {
        // Hadoop hides the values of keys that look like secrets.
        let value = settings.get(key).filter(|value| !value.contains(['$', '*', '<']));
        let value = match value {
            Some(uri) if key == SHARED_EDITS_DIR => journal(uri).await,
            value if key.ends_with("group") => value.cloned(),
            value => value.map(|value| value.to_lowercase()),
        };
        facts.values.extend(value.map(|value| (Fact::Setting(key), value.into())));
    }
    // With a bind host, the NameNode does not listen on the address of its own name.
    let has_bind_host = settings.get(NAMENODE_RPC_BIND_HOST).is_some_and(|host| !host.is_empty());
    if let Ok(sockets) = resolve(&address.host, address.port).await {
        let kind = match sockets[0].ip().is_loopback() {
            true => (!has_bind_host).then_some("a loopback address"),
            false => Some("a network address"),
        };
        facts.values.extend(kind.map(|kind| (Fact::Listener, kind.into())));
    }
    facts
}

/// Writes a journal's URI in a form that depends neither on the order nor on the names of its hosts.
async fn journal(uri: &str) -> Option<String> {
    let uri = QuorumJournalUri::parse(uri).ok()?;
    let lookups = uri.journal_nodes.iter().map(async |node| {
        let lowest = resolve(&node.host, node.port).await.into_iter().flatten().min();
        lowest.map_or_else(|| node.to_string(), |socket| socket.to_string())
    });
    let mut nodes = futures_util::future::join_all(lookups).await;
    nodes.sort();
    Some(format!("qjournal://{}/{}", nodes.join(";"), uri.journal_id))
}
