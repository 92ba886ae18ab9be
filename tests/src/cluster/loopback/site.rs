//! The generated properties of a cluster on loopback.

use anyhow::Result;

use crate::hadoop::{JournalNode, NameNode, Site};
use crate::kerberos::{Kdc, REALM};

/// The nameservice, and the journal's id.
pub const NAMESERVICE: &str = "ns1";

/// Returns the properties that daemons and clients of a nameservice with these nodes share.
pub(crate) fn base_site(journalnodes: &[JournalNode], namenodes: &[NameNode]) -> Site {
    let ids: Vec<_> = namenodes.iter().map(NameNode::id).collect();
    let mut site = Site::new();
    site.set("fs.defaultFS", format!("hdfs://{NAMESERVICE}"))
        .set("dfs.nameservices", NAMESERVICE)
        .set("dfs.namenode.shared.edits.dir", journal_uri(journalnodes, NAMESERVICE));
    describe_nameservice(&mut site, NAMESERVICE, &ids.join(","));
    for namenode in namenodes {
        let of = |key: &str| format!("dfs.namenode.{key}.{NAMESERVICE}.{}", namenode.id());
        site.set(of("rpc-address"), namenode.rpc_address());
        site.set(of("http-address"), namenode.http_address());
    }
    site
}

/// Returns the URI of a journal on these JournalNodes.
pub fn journal_uri(journalnodes: &[JournalNode], journal: &str) -> String {
    let nodes: Vec<_> = journalnodes.iter().map(|node| node.rpc_address().to_string()).collect();
    format!("qjournal://{}/{journal}", nodes.join(";"))
}

/// Sets the comma-separated server IDs of a nameservice, and lets clients fail over between them.
pub fn describe_nameservice(site: &mut Site, name: &str, ids: &str) {
    let provider = "org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider";
    site.set(format!("dfs.ha.namenodes.{name}"), ids)
        .set(format!("dfs.client.failover.proxy.provider.{name}"), provider);
}

/// Returns Hadoop's timeouts and intervals, shortened for a test on one machine.
pub(super) fn test_pace() -> Site {
    let mut site = Site::new();
    site.set("dfs.namenode.safemode.extension", 0)
        .set("dfs.ha.tail-edits.period", 1)
        // Lets a test look at what a standby has applied.
        .set("dfs.ha.allow.stale.reads", true)
        .set("ipc.client.connect.retry.interval", 200)
        .set("dfs.client.failover.max.attempts", 100)
        .set("dfs.client.failover.sleep.base.millis", 50)
        .set("dfs.client.failover.sleep.max.millis", 500)
        .set("dfs.namenode.num.checkpoints.retained", 1)
        .set("dfs.namenode.num.extra.edits.retained", 0);
    site
}

/// Returns Hadoop's failover timeouts, shortened for a test on one machine.
pub(super) fn failover_pace() -> Site {
    let mut site = Site::new();
    site.set("ha.zookeeper.session-timeout.ms", 4000)
        .set("ha.health-monitor.rpc-timeout.ms", 4000)
        .set("dfs.ha.fencing.ssh.connect-timeout", 5000)
        // Hadoop's ZKFC waits for a thread dump before it leaves the election, and a suspended
        // NameNode never sends one.
        .set("dfs.ha.zkfc.nn.http.timeout.ms", 2000);
    site
}

/// Returns the properties of a secure cluster on this machine. All of its hosts are called
/// localhost.
pub fn secure_site(kdc: &Kdc) -> Result<Site> {
    let namenode = kdc.keytab("nn", &["nn/localhost"])?;
    let journalnode = kdc.keytab("jn", &["jn/localhost", "HTTP/localhost"])?;
    let principal = |service: &str| format!("{service}/_HOST@{REALM}");
    let mut site = Site::new();
    site.set("hadoop.security.authentication", "kerberos")
        .set("hadoop.security.authorization", true)
        .set("dfs.block.access.token.enable", true)
        .set("dfs.namenode.kerberos.principal", principal("nn"))
        .set("dfs.namenode.keytab.file", namenode.display())
        .set("dfs.journalnode.kerberos.principal", principal("jn"))
        .set("dfs.journalnode.keytab.file", journalnode.display())
        // Kubernetes operators set this principal. Callers still request tickets for `HTTP/`.
        .set("dfs.journalnode.kerberos.internal.spnego.principal", principal("jn"))
        .set("dfs.web.authentication.kerberos.principal", principal("HTTP"))
        .set("dfs.web.authentication.kerberos.keytab", journalnode.display())
        .with_tickets(&kdc.krb5_conf(), &kdc.ticket_cache(&namenode, "nn/localhost")?);
    Ok(site)
}
