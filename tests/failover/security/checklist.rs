//! The steps of the checklist in docs/security.md. Each test runs without its step and with it.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use failover::fence::{FenceTarget, Fencer};
use failover::settings::FenceOptions;
use failover::types::{ActiveNode, NameNodeId};
use failover::zookeeper::LockError;
use hadoop_conf::{Configuration, Environment};
use system_tests::cluster::Cluster;
use system_tests::hadoop::http_body;
use system_tests::kerberos::Kdc;
use system_tests::process::WorkDir;
use system_tests::ssh::{KeyKind, KeyPair, Sshd, Victim};
use system_tests::zookeeper::Chroot;

use super::callers::{Caller, Q_JOURNAL, with_kerberos_client};
use crate::fixture::{ACL, AUTH, JAVA_NN1, block_on, lock, settings};
use crate::zkfc::Zkfc;

/// `attempt` is told whether to apply the step, and returns whether access was refused.
fn ensure_step_refuses(mut attempt: impl FnMut(bool) -> Result<bool>) -> Result<()> {
    ensure!(!attempt(false).context("without the step")?, "access is refused without the step");
    ensure!(attempt(true).context("with the step")?, "access is granted despite the step");
    Ok(())
}

#[test]
fn znode_acl_protects_the_lock() -> Result<()> {
    ensure_step_refuses(|is_applied| {
        let server = Chroot::create()?;
        let acl = if is_applied { ACL } else { "world:anyone:rwcda" };
        let keys = [("ha.zookeeper.acl", acl), ("ha.zookeeper.auth", AUTH)];
        let zkfc = Zkfc::of_nn1(server.address(), &keys)?;
        block_on(async {
            zkfc.stderr(0, &["-formatZK"], "").await?;
            let stranger = lock(&settings(server.address()))?.open().await?;
            match stranger.create_lock(JAVA_NN1).await {
                Err(LockError::NoAuth) => Ok(true),
                result => Ok(result.map(|_| false)?),
            }
        })
    })
}

#[test]
fn authorization_refuses_other_tickets() {
    with_kerberos_client("security::checklist::authorization_refuses_other_tickets", |root| {
        let kdc = Kdc::start(root)?;
        kdc.keytab("eve", &["eve/localhost"])?;
        let mut cluster = Cluster::builder(root).secure(&kdc)?.build()?;
        let mut site = cluster.site().clone();
        let node = &mut cluster.journalnodes[0];
        ensure_step_refuses(|is_applied| {
            node.configure(site.set("hadoop.security.authorization", is_applied))?;
            node.start()?;
            let eve = Caller::kerberos(node.rpc_address(), "eve", root)?;
            let is_accepted = block_on(eve.try_call(Q_JOURNAL, Q_JOURNAL, "newEpoch"))?;
            node.kill()?;
            Ok(!is_accepted)
        })
    });
}

#[test]
fn http_key_refuses_a_claimed_name() {
    WorkDir::run("security.checklist.http-key", |root| {
        ensure_step_refuses(|is_applied| {
            let root = root.join(is_applied.to_string());
            let kdc = Kdc::start(&root)?;
            let mut cluster = Cluster::builder(&root).secure(&kdc)?.build()?;
            if !is_applied {
                let keytab = root.join("kdc/jn.keytab");
                kdc.administer(&format!(
                    "ktremove -k {} HTTP/localhost all\ndelprinc -force HTTP/localhost\n",
                    keytab.display()
                ))?;
            }
            let node = &mut cluster.journalnodes[0];
            node.start()?;
            let path = "/getJournal?jid=ns1&segmentTxId=1&user.name=nn/localhost@HADOOP.TEST";
            // The journal is not formatted, so the request of an admitted client fails with 500.
            match http_body(node.http_address(), path) {
                Err(error) if error.to_string().contains(" 500") => Ok(false),
                Err(error) if error.to_string().contains(" 401") => Ok(true),
                response => bail!("unexpected response: {response:?}"),
            }
        })
    });
}

/// An sshd, and a process that takes the place of the other NameNode.
struct FencedHost {
    key: KeyPair,
    zkfc: Zkfc,
    _sshd: Sshd,
    _namenode: Victim,
}

impl FencedHost {
    fn start(root: &Path) -> Result<Self> {
        let key = KeyPair::generate(root, "key", KeyKind::Ed25519)?;
        let sshd = Sshd::start(root, &[&key])?;
        let namenode = Victim::start()?;
        let keys = [
            ("dfs.ha.namenode.id", "nn1".to_owned()),
            ("dfs.namenode.rpc-address.nsd1907.nn2", format!("127.0.0.1:{}", namenode.port())),
            ("dfs.ha.fencing.methods", format!("sshfence(:{})", sshd.port())),
            ("dfs.ha.fencing.ssh.private-key-files", key.private().display().to_string()),
        ];
        let zkfc = Zkfc::tool(Chroot::create()?.address(), &keys)?;
        Ok(Self { key, zkfc, _sshd: sshd, _namenode: namenode })
    }

    /// Runs `check-fence`, and returns whether it printed `message`. Any other failure is an error.
    fn check_fence_for(&self, message: &str) -> Result<bool> {
        let output = self.zkfc.output(&["check-fence"], "")?;
        let text = String::from_utf8([output.stdout, output.stderr].concat())?;
        ensure!(output.status.success() || text.contains(message), "{text}");
        Ok(text.contains(message))
    }
}

#[test]
fn restricted_ssh_key_is_refused_from_other_hosts() {
    WorkDir::run("security.checklist.key-origin", |root| {
        let host = FencedHost::start(root)?;
        ensure_step_refuses(|is_applied| {
            let origin = if is_applied { "127.0.0.2" } else { "127.0.0.1" };
            let line = format!("from=\"{origin}\" {}", host.key.public()?);
            fs::write(root.join("authorized_keys"), line)?;
            host.check_fence_for("Permission denied")
        })?;
        // With sshd's default of `UseDNS no`, a host name locks out the controller itself.
        fs::write(
            root.join("authorized_keys"),
            format!("from=\"localhost\" {}", host.key.public()?),
        )?;
        let is_refused = host.check_fence_for("Permission denied")?;
        ensure!(is_refused, "sshd has matched a host name");
        Ok(())
    });
}

#[test]
fn strict_mode_refuses_an_unknown_host_key() {
    WorkDir::run("security.checklist.host-key", |root| {
        let mut host = FencedHost::start(root)?;
        let file = root.join("known_hosts");
        host.zkfc.set("dfs.ha.zkfc.rs.fencing.ssh.known-hosts-file", file.display())?;
        ensure_step_refuses(|is_applied| {
            if is_applied {
                host.zkfc.set("dfs.ha.zkfc.rs.fencing.ssh.known-hosts", "strict")?;
            }
            host.check_fence_for("Host key verification failed")
        })
    });
}

#[test]
fn fencing_script_gets_no_passwords() -> Result<()> {
    let namenode = Victim::start()?;
    let target = FenceTarget {
        node: ActiveNode {
            id: NameNodeId::new("ns1", "nn1"),
            hostname: "127.0.0.1".to_owned(),
            port: namenode.port().into(),
            zkfc_port: namenode.port().into(),
        },
        address: Some(([127, 0, 0, 1], namenode.port()).into()),
        properties: vec![("ha.zookeeper.auth".to_owned(), AUTH.to_owned())],
    };
    ensure_step_refuses(|is_applied| {
        let mut conf = Configuration::empty(Environment::empty());
        if is_applied {
            conf.set("dfs.ha.zkfc.rs.fencing.shell.export-secrets", "false", "test");
        }
        let options = FenceOptions::from_conf(&conf)?;
        let fencer = Fencer::parse("shell(test -z \"$ha_zookeeper_auth\")", options)?;
        block_on(async { Ok(fencer.fence(&target).await.fenced_by.is_some()) })
    })
}
