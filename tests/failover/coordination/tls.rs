//! TLS connections to a real ZooKeeper that authenticates clients by their certificates.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, ensure};
use failover::settings::{TlsFiles, ZooKeeperSettings};
use failover::zookeeper::Ensemble;
use system_tests::process::WorkDir;
use system_tests::zookeeper::{Authority, ZooKeeperServer};
use tokio::sync::mpsc::unbounded_channel;

use crate::fixture::{JAVA_NN1, block_on, formatted, settings};
use crate::zkfc::Zkfc;

/// A server, and the files of a client that it trusts.
struct Secure {
    server: ZooKeeperServer,
    files: TlsFiles,
}

impl Secure {
    fn start(root: &Path) -> Result<Self> {
        let authority = Authority::new(&root.join("tls"), "authority")?;
        let mut server = ZooKeeperServer::with_tls(root, &authority)?;
        server.start()?;
        let files = TlsFiles {
            keystore: authority.issue("nn01")?,
            truststore: authority.certificate(),
            ..TlsFiles::default()
        };
        // The first connection initializes the server's TLS stack, which takes longer than the
        // short session timeout of these tests.
        let patient = ZooKeeperSettings {
            session_timeout: Duration::from_secs(30),
            tls: Some(files.clone()),
            ..settings(server.secure_address()?)
        };
        let ensemble = Ensemble::new(&patient)?;
        block_on(async {
            ensemble.open(unbounded_channel().0).await?.close().await;
            Ok(())
        })?;
        Ok(Self { server, files })
    }

    fn controller(&self, keystore: PathBuf, truststore: PathBuf) -> Result<Zkfc> {
        Zkfc::of_nn1(
            self.server.secure_address()?,
            &[
                ("hadoop.zk.ssl.enabled", "true"),
                ("hadoop.zk.ssl.keystore.location", &keystore.display().to_string()),
                ("hadoop.zk.ssl.keystore.password", "unused"),
                ("hadoop.zk.ssl.truststore.location", &truststore.display().to_string()),
                ("hadoop.zk.ssl.truststore.password", "unused"),
            ],
        )
    }
}

/// All TLS checks share a single server.
#[test]
fn fc_016_mutual_tls_to_zookeeper_works() {
    WorkDir::run("failover-tls", |root| {
        let secure = Secure::start(root)?;
        let other = Authority::new(&root.join("other"), "other")?;
        block_on(async {
            fc_016_an_untrusted_caller_is_named_and_changes_nothing(&secure, &other).await?;
            the_role_of_a_server_is_asked_over_tls(&secure, &other).await?;
            fc_016_a_session_over_tls_takes_the_lock(&secure).await
        })
    });
}

async fn fc_016_a_session_over_tls_takes_the_lock(secure: &Secure) -> Result<()> {
    let tls = Some(secure.files.clone());
    let settings = ZooKeeperSettings { tls, ..settings(secure.server.secure_address()?) };
    let session = formatted(&settings).await?.open().await?;
    session.create_lock(JAVA_NN1).await?;
    session.write_breadcrumb(JAVA_NN1, None).await?;
    let owner = session.stat_lock().await?;
    ensure!(owner.is_some_and(|owner| owner.session == session.id()), "{owner:?}");
    session.close().await;
    Ok(())
}

async fn the_role_of_a_server_is_asked_over_tls(secure: &Secure, other: &Authority) -> Result<()> {
    let TlsFiles { keystore, truststore, .. } = secure.files.clone();
    let address = secure.server.secure_address()?.to_string();
    let missing = truststore.with_file_name("missing.pem");
    let tool = secure.controller(keystore.clone(), truststore)?;
    let output = tool.stdout(1, &["status"]).await?;
    ensure!(output.contains(&format!("{address} standalone")), "{output}");
    let output = tool.stdout(1, &["doctor"]).await?;
    ensure!(output.contains(&format!("dataDir of {address}")), "{output}");

    let distrusting = secure.controller(keystore.clone(), other.certificate())?;
    let output = distrusting.stdout(2, &["status"]).await?;
    ensure!(
        output.contains("TLS connection failed") && output.contains("UnknownIssuer"),
        "{output}"
    );
    ensure!(!output.contains("does not respond"), "{output}");

    let output = secure.controller(keystore, missing)?.stdout(2, &["status"]).await?;
    ensure!(output.contains(&format!("{address} unknown")), "{output}");
    ensure!(output.contains("missing.pem"), "{output}");
    Ok(())
}

async fn fc_016_an_untrusted_caller_is_named_and_changes_nothing(
    secure: &Secure,
    other: &Authority,
) -> Result<()> {
    let TlsFiles { keystore, truststore, .. } = secure.files.clone();
    let known = secure.controller(keystore.clone(), truststore.clone())?;
    known.stderr(3, &[], "").await?;
    let distrusting = secure.controller(keystore, other.certificate())?;
    let output = distrusting.stderr(6, &["-formatZK"], "").await?;
    ensure!(output.contains("UnknownIssuer") && output.contains("truststore"), "{output}");
    let stranger = secure.controller(other.issue("stranger")?, truststore)?;
    let output = stranger.stderr(6, &["-formatZK"], "").await?;
    ensure!(output.contains("trusts the certificate in"), "{output}");
    known.stderr(3, &[], "").await?;
    Ok(())
}
