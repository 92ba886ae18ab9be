use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use hadoop_peers::web::HttpClient;
use hyper::body::Incoming;
use hyper::{Response, StatusCode};
use journalnode_log::types::TxId;
use md5::{Digest, Md5};
use tokio::time::timeout;

use crate::archive::catalog::Image;
use crate::archive::cluster::{Cluster, ClusterNameNode};
use crate::archive::edits::next_part;
use crate::archive::namespace::Namespace;
use crate::archive::store::{Store, StoreError};

/// The timeout for a response, and for each chunk of an fsimage. A NameNode that has just saved its
/// namespace may still hold its lock.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// Downloads fsimages from the NameNodes.
pub(crate) struct NameNodeSource {
    namenodes: Vec<ClusterNameNode>,
    http: HttpClient,
}

impl NameNodeSource {
    pub(crate) fn new(cluster: &Cluster) -> Self {
        let http = HttpClient::new(RESPONSE_TIMEOUT, &cluster.credentials);
        Self { namenodes: cluster.namenodes.clone(), http }
    }

    /// Stores the newest fsimage of a NameNode, unless the archive already has an equally recent
    /// fsimage. The fsimage is not part of the archive until its metadata object is stored too.
    pub(crate) async fn copy_newest(
        &self,
        timeline: &Store,
        expected: &Namespace,
        known: Option<TxId>,
    ) -> Result<Option<(Image, Namespace)>> {
        let mut failures = Vec::new();
        let mut has_answered = false;
        // Start with the last configured NameNode. The HA state is not checked, but that NameNode
        // is likely to be a standby, which writes the checkpoints and has less load.
        for namenode in self.namenodes.iter().rev() {
            match self.copy_from(namenode, timeline, expected, known).await {
                Ok(Some(image)) => return Ok(Some(image)),
                Ok(None) => has_answered = true,
                Err(error) if error.is::<StoreError>() => return Err(error),
                Err(error) => failures.push(format!("{}: {error:#}", namenode.name)),
            }
        }
        if has_answered {
            Ok(None)
        } else {
            bail!("cannot download an fsimage: {}", failures.join("; "))
        }
    }

    async fn copy_from(
        &self,
        namenode: &ClusterNameNode,
        timeline: &Store,
        expected: &Namespace,
        known: Option<TxId>,
    ) -> Result<Option<(Image, Namespace)>> {
        let mut answer = match self.request(namenode, "latest").await? {
            Some(answer) => answer,
            // After `-rollingUpgrade prepare`, the newest fsimage is the rollback image, which a
            // NameNode sends only if the request names its transaction ID.
            None => {
                let txid = namenode.checkpoint_txid().await?.to_string();
                let answer = self.request(namenode, &txid).await?;
                answer.context("the NameNode has no complete fsimage yet")?
            }
        };
        let head = ImageHeaders::of(&answer)?;
        if known.is_some_and(|known| head.txid <= known) {
            return Ok(None);
        }
        let namespace = namenode.namespace().await?;
        ensure!(
            namespace.is_same(expected),
            "the NameNode has a different namespace or was upgraded"
        );
        let written_ms = hadoop_process::tools::time::now_ms();
        let image = Image { txid: head.txid, md5: head.md5.clone(), bytes: head.bytes, written_ms };
        let mut upload = timeline.upload(&image.name())?;
        let copied = async {
            let (mut hasher, mut bytes) = (Md5::new(), 0);
            while let Some(part) = next_part(&mut answer, RESPONSE_TIMEOUT).await? {
                hasher.update(&part);
                bytes += part.len() as u64;
                upload.write(&part).await?;
            }
            let (size, md5) = (head.bytes, &head.md5);
            ensure!(bytes == size, "the fsimage download ended after {bytes} of {size} bytes");
            let found = hex::encode(hasher.finalize());
            ensure!(&found == md5, "the fsimage has MD5 checksum {found}, but {md5} was expected");
            anyhow::Ok(())
        };
        if let Err(error) = copied.await {
            upload.abandon().await;
            return Err(error);
        }
        upload.finish().await?;
        Ok(Some((image, Namespace { is_rollback_image: head.is_rollback_image, ..namespace })))
    }

    /// Requests an fsimage. Returns `None` if the NameNode does not have it.
    async fn request(
        &self,
        namenode: &ClusterNameNode,
        txid: &str,
    ) -> Result<Option<Response<Incoming>>> {
        let mut failure = None;
        for server in &namenode.servers {
            let url = format!("{server}/imagetransfer?getimage=1&txid={txid}");
            match timeout(RESPONSE_TIMEOUT, self.http.get(url.parse()?)).await {
                Ok(Ok(answer)) if answer.status() == StatusCode::OK => return Ok(Some(answer)),
                Ok(Ok(answer)) if answer.status() == StatusCode::GONE => return Ok(None),
                Ok(Ok(answer)) => bail!("{server} responded with {}", answer.status()),
                Ok(Err(error)) => drop(failure.get_or_insert(format!("{server}: {error}"))),
                Err(_) => drop(failure.get_or_insert(format!("the request to {server} timed out"))),
            }
        }
        bail!(failure.unwrap_or_default())
    }
}

/// The fsimage metadata that a NameNode sends in HTTP headers.
struct ImageHeaders {
    txid: TxId,
    md5: String,
    bytes: u64,
    is_rollback_image: bool,
}

impl ImageHeaders {
    fn of(answer: &Response<Incoming>) -> Result<Self> {
        let header = |name: &str| -> Result<&str> {
            let value = answer.headers().get(name);
            let value = value.with_context(|| format!("the response has no {name} header"))?;
            Ok(value.to_str()?.trim())
        };
        let name = header("X-Image-Edits-Name")?;
        let of_rollback = name.strip_prefix("fsimage_rollback_");
        let txid = of_rollback.or(name.strip_prefix("fsimage_")).and_then(|txid| txid.parse().ok());
        let md5 = header("X-MD5-Digest")?.to_ascii_lowercase();
        ensure!(
            md5.len() == 32 && md5.bytes().all(|b| b.is_ascii_hexdigit()),
            "invalid MD5 checksum {md5:?}"
        );
        Ok(Self {
            txid: TxId(txid.with_context(|| format!("unexpected fsimage name {name:?}"))?),
            md5,
            bytes: header("Content-Length")?.parse()?,
            is_rollback_image: of_rollback.is_some(),
        })
    }
}
