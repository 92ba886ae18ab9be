//! With `WhitelistBasedResolver`, only listed hosts may use the weaker protection level.

use std::fs;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::Path;

use anyhow::{Result, ensure};
use system_tests::cluster::{Cluster, NAMESERVICE};
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{HdfsClient, JournalNodeKind};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpSocket};
use tokio::runtime::Runtime;

use super::callers::{Caller, Q_JOURNAL, ZKFC, with_kerberos_client};

const ALL_HOSTS: &[u8] = &[1, 2, 3, 4, 5, 6, 7, 8, 9];

/// Each list, and the last bytes of the addresses from 127.0.0.1 to 127.0.0.9 that the list includes.
const LISTS: [(&str, &[u8]); 3] = [
    ("127.0.0.2\r\n\n127.0.0.5/30\n 127.0.0.3\n#127.0.0.8\n*\n", &[1, 2, 4, 5, 6, 7]),
    ("127.0.0.2,127.0.0.3\n127.0.0.9", &[1, 9]),
    ("*\n", ALL_HOSTS),
];

#[test]
fn both_daemons_read_the_list_as_hadoop_does() {
    let test = "security::sasl_whitelist::both_daemons_read_the_list_as_hadoop_does";
    with_kerberos_client(test, |root| {
        let runtime = Runtime::new()?;
        let mut cluster = secured_cluster(root)?;
        cluster.journalnodes[0].become_kind(JournalNodeKind::Java);
        cluster.format_zookeeper(&[])?;
        for (list, expected) in LISTS {
            fs::write(root.join("whitelist"), list)?;
            for node in &mut cluster.journalnodes[..2] {
                node.start()?;
                let probe = admitted_hosts(root, node.rpc_address(), Q_JOURNAL, "isFormatted");
                let hosts = runtime.block_on(probe)?;
                ensure!(hosts == expected, "{} admits {hosts:?} with {list:?}", node.kind());
                node.kill()?;
            }
            let controller = &mut cluster.controllers[0];
            controller.start()?;
            let probe = admitted_hosts(root, controller.rpc_address(), ZKFC, "getControllerReport");
            let hosts = runtime.block_on(probe)?;
            ensure!(hosts == expected, "zkfc-rs admits {hosts:?} with {list:?}");
            controller.terminate()?;
        }
        Ok(())
    });
}

#[test]
fn haadmin_needs_a_listed_host_or_privacy() {
    let test = "security::sasl_whitelist::haadmin_needs_a_listed_host_or_privacy";
    with_kerberos_client(test, |root| {
        let runtime = Runtime::new()?;
        fs::write(root.join("whitelist"), "127.0.0.2\n")?;
        let mut cluster = secured_cluster(root)?;
        cluster.bring_up()?;
        let client = |host: u8, levels: &str| {
            let mut site = cluster.site().clone();
            site.set("hadoop.rpc.protection", levels);
            for (id, controller) in ["nn1", "nn2"].iter().zip(&cluster.controllers) {
                let relay = runtime.block_on(relay_from(host, controller.rpc_address()))?;
                site.set(format!("dfs.ha.zkfc.port.{NAMESERVICE}.{id}"), relay.port());
            }
            HdfsClient::open(&root.join(format!("client-{host}")), &site)
        };
        client(2, "authentication")?.fail_over("nn1", "nn2")?;
        cluster.await_active(1)?;
        let outcome = format!("{:?}", client(3, "authentication")?.fail_over("nn2", "nn1"));
        ensure!(outcome.contains("No common protection layer"), "{outcome}");
        client(4, "authentication,privacy")?.fail_over("nn2", "nn1")?;
        cluster.await_active(0)
    });
}

fn secured_cluster(root: &Path) -> Result<Cluster> {
    let resolver = "org.apache.hadoop.security.WhitelistBasedResolver";
    Cluster::builder(root)
        .controllers([Rust, Rust])
        .with_own_realm()
        .set("hadoop.security.saslproperties.resolver.class", resolver)
        .set("hadoop.security.sasl.fixedwhitelist.file", root.join("whitelist").display())
        // The relays' addresses have no host names that match the NameNodes' principal.
        .set("hadoop.security.authorization", false)
        .set("dfs.journalnode.kerberos.internal.spnego.principal", "HTTP/_HOST@HADOOP.TEST")
        .set("ha.zookeeper.session-timeout.ms", 15_000)
        .set("ha.health-monitor.rpc-timeout.ms", 45_000)
        .set("dfs.ha.zkfc.rs.http-address", "127.0.0.1:0")
        .build()
}

/// Returns the hosts from which the server accepts the level `authentication`.
async fn admitted_hosts(
    root: &Path,
    server: SocketAddrV4,
    protocol: &str,
    method: &str,
) -> Result<Vec<u8>> {
    let mut hosts = Vec::new();
    for host in 1..=9 {
        let caller = Caller::kerberos(relay_from(host, server).await?, "nn", root)?;
        match caller.try_call(protocol, protocol, method).await {
            Ok(is_accepted) => hosts.extend(is_accepted.then_some(host)),
            Err(error) => {
                ensure!(error.to_string().contains("no protection level in common"), error)
            }
        }
    }
    Ok(hosts)
}

/// Returns an address whose connections reach the server from 127.0.0.`host`.
async fn relay_from(host: u8, server: SocketAddrV4) -> Result<SocketAddrV4> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = SocketAddrV4::new(Ipv4Addr::LOCALHOST, listener.local_addr()?.port());
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            tokio::spawn(async move {
                let socket = TcpSocket::new_v4()?;
                socket.bind(([127, 0, 0, host], 0).into())?;
                copy_bidirectional(&mut client, &mut socket.connect(server.into()).await?).await
            });
        }
    });
    Ok(address)
}
