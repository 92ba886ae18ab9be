//! ZooKeeper ACLs and authentication (digest and SASL), also next to other applications' znodes.

use std::path::Path;

use anyhow::{Result, ensure};
use bytes::Bytes;
use failover::settings::{SaslLogin, ZooKeeperSettings};
use failover::zookeeper::{Client, LockError, Stat};
use system_tests::process::WorkDir;
use system_tests::zookeeper::{Logins, ZooKeeperServer};

use crate::fixture::{
    ACL, AUTH, JAVA_NN1, PARENT, authenticated_client, block_on, check_auth_after_reconnect,
    create_all, formatted, lock, secured, settings, with_server,
};
use crate::zkfc::Zkfc;

const SEVERAL: &str = "digest:other:nothing, digest:hdfs:secret";

#[test]
fn fc_013_taking_the_lock_requires_credentials() {
    with_server("failover-access-digest", async |server| {
        let lock = formatted(&secured(server.address(), ACL, SEVERAL)?).await?;
        let stranger = crate::fixture::lock(&settings(server.address()))?.open().await?;
        let refused = stranger.create_lock(JAVA_NN1).await;
        ensure!(refused == Err(LockError::NoAuth), "{refused:?}");
        // Since ZooKeeper 3.8.4, even `exists` needs read permission (ZOOKEEPER-2590).
        ensure!(stranger.parent_exists().await == Err(LockError::NoAuth));
        let known = lock.open().await?;
        known.create_lock(JAVA_NN1).await?;
        known.write_breadcrumb(JAVA_NN1, None).await?;
        ensure!(stranger.read_breadcrumb().await == Err(LockError::NoAuth));
        only_hdfs(&authenticated_client(server.address(), AUTH).await?, PARENT).await
    });
}

/// Checks that `hdfs` alone may do anything with the znode of a nameservice, lock and breadcrumb.
pub(crate) async fn only_hdfs(reader: &Client, parent: &str) -> Result<()> {
    for name in ["", "/ActiveStandbyElectorLock", "/ActiveBreadCrumb"] {
        let (acl, _) = reader.get_acl(&format!("{parent}{name}")).await?;
        let one = acl.len() == 1 && acl[0].permissions == 31;
        ensure!(one && acl[0].id == "hdfs:Rqc/eU/YLg4bkzNvY5214ox3UMs=", "{name}: {acl:?}");
    }
    Ok(())
}

#[test]
fn fc_012_an_empty_acl_gives_access_only_to_the_creator() {
    with_server("failover-access-creator", async |server| {
        let lock = formatted(&secured(server.address(), "", AUTH)?).await?;
        let known = lock.open().await?;
        known.create_lock(JAVA_NN1).await?;
        known.write_breadcrumb(JAVA_NN1, None).await?;
        only_hdfs(&authenticated_client(server.address(), AUTH).await?, PARENT).await
    });
}

#[test]
fn fc_013_credentials_are_resent_after_a_reconnect() {
    with_server("failover-access-again", async |server| {
        check_auth_after_reconnect(secured(server.address(), ACL, SEVERAL)?).await
    });
}

#[test]
fn fc_017_credentials_of_an_unknown_scheme_are_refused() {
    with_server("failover-access-scheme", async |server| {
        let lock = lock(&secured(server.address(), ACL, "no-such-scheme:x")?)?;
        let refused = lock.open().await.err();
        ensure!(refused == Some(LockError::AuthFailed), "{refused:?}");
        Ok(())
    });
}

const SASL_ACL: &str = "sasl:zkfc:rwcda";

/// A server that accepts two users and refuses all others.
struct Secure {
    server: ZooKeeperServer,
    logins: Logins,
}

impl Secure {
    fn start(root: &Path) -> Result<Self> {
        let logins = Logins::new(&root.join("logins"))?;
        let users = [("zkfc", "secret"), ("other", "word")];
        let mut server = ZooKeeperServer::with_sasl(root, &logins.of_server(&users)?)?;
        server.refuse_strangers().start()?;
        Ok(Self { server, logins })
    }

    fn settings(&self, user: &str, password: &str) -> Result<ZooKeeperSettings> {
        let (user, password) = (user.to_owned(), password.to_owned());
        let sasl = Some(SaslLogin::Password { user, password });
        Ok(ZooKeeperSettings { sasl, ..secured(self.server.address(), SASL_ACL, "")? })
    }
}

/// All SASL checks share a single server.
#[test]
fn only_the_user_of_the_acl_takes_the_lock() {
    WorkDir::run("failover-sasl", |root| {
        let secure = Secure::start(root)?;
        block_on(async {
            fc_017_hadoops_jaas_configuration_is_used(&secure).await?;
            let known = formatted(&secure.settings("zkfc", "secret")?).await?.open().await?;
            known.create_lock(JAVA_NN1).await?;
            known.write_breadcrumb(JAVA_NN1, None).await?;
            let other = lock(&secure.settings("other", "word")?)?.open().await?;
            ensure!(other.read_breadcrumb().await == Err(LockError::NoAuth));
            for stranger in [secure.settings("zkfc", "wrong")?, settings(secure.server.address())] {
                let refused = lock(&stranger)?.open().await.err();
                ensure!(refused == Some(LockError::AuthFailed), "{stranger:?}: {refused:?}");
            }
            known.close().await;
            check_auth_after_reconnect(secure.settings("zkfc", "secret")?).await
        })
    });
}

async fn fc_017_hadoops_jaas_configuration_is_used(secure: &Secure) -> Result<()> {
    let controller = |file: &Path| {
        let file = file.display().to_string();
        let keys = [("dfs.ha.zkfc.rs.zookeeper.jaas-file", file.as_str())];
        let mut zkfc = Zkfc::of_nn1(secure.server.address(), &keys)?;
        zkfc.set("ha.zookeeper.acl", SASL_ACL)?;
        anyhow::Ok(zkfc)
    };
    let known = controller(&secure.logins.of_user("zkfc", "secret")?)?;
    let stranger = controller(&secure.logins.of_user("other", "wrong")?)?;
    known.stderr(0, &["-formatZK"], "").await?;
    let output = stranger.stderr(1, &[], "").await?;
    ensure!(output.contains("rejected the credentials from ha.zookeeper.auth"), "{output}");
    let output = stranger.stderr(1, &["-formatZK"], "").await?;
    ensure!(output.contains("jaas-file"), "{output}");
    // Status 4 means that the znode is formatted, but no fencing method is configured.
    known.stderr(4, &[], "").await.map(drop)
}

/// Znodes of Kafka, YARN and another nameservice.
const OTHERS: [&str; 6] = [
    "/brokers/ids/0",
    "/brokers/topics/t/partitions/0/state",
    "/controller_epoch",
    "/yarn-leader-election/yarn-ha/ActiveBreadCrumb",
    "/rmstore/ZKRMStateRoot/RMAppRoot",
    "/hadoop-ha/other/ActiveBreadCrumb",
];

/// Returns the znodes of other applications, and creates those that are missing.
// FC-011
pub(crate) async fn neighbours(client: &Client) -> Result<Vec<(Bytes, Stat)>> {
    let mut znodes = Vec::new();
    for path in OTHERS {
        create_all(client, path).await?;
        znodes.push(client.get_data(path).await?);
    }
    Ok(znodes)
}
