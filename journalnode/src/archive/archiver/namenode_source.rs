use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hadoop_common::conf::Configuration;
use hadoop_common::conf::nameservices::{namenode_rpc_addresses, namenode_web_servers};
use hadoop_ipc::client::{Client, ClientOptions, Identity, Target};
use hadoop_ipc::kerberos::Login;
use hadoop_proto::hdfs::{VersionRequestProto, VersionResponseProto};
use hyper::body::Incoming;
use hyper::{Response, StatusCode};
use md5::{Digest, Md5};
use tokio::time::timeout;

use crate::archive::catalog::Image;
use crate::archive::edits::next_part;
use crate::archive::namespace::Namespace;
use crate::archive::store::{Store, StoreError};
use crate::fetch::{Credentials, HttpClient};
use crate::settings::NAMENODE_PRINCIPAL;
use crate::types::TxId;

const PROTOCOL: &str = "org.apache.hadoop.hdfs.server.protocol.NamenodeProtocol";

/// Longest wait for an answer, and for each next part of an image. A NameNode that has just saved its
/// namespace may hold its lock.
const PATIENCE: Duration = Duration::from_secs(60);

/// The NameNodes, for their images.
pub(crate) struct NameNodeSource {
    namenodes: Vec<NameNode>,
    http: HttpClient,
}

struct NameNode {
    name: String,
    client: Client,
    /// The possible addresses of its web server.
    servers: Vec<String>,
}

impl NameNode {
    async fn namespace(&self) -> Result<Namespace> {
        let answer: Result<VersionResponseProto, _> =
            self.client.call("versionRequest", &VersionRequestProto {}).await;
        let answer =
            answer.map_err(|error| anyhow!("{}: {}", self.name, hadoop_cluster::reason(&error)))?;
        Ok(Namespace::of(answer.info))
    }
}

impl NameNodeSource {
    pub(crate) fn new(
        conf: &Configuration,
        nameservice: Option<&str>,
        login: Option<Login>,
        credentials: &Credentials,
    ) -> Result<Self> {
        let identity = Identity::of(conf, login, NAMENODE_PRINCIPAL)?;
        let options = ClientOptions {
            connect_timeout: Duration::from_secs(5),
            call_timeout: Duration::from_secs(10),
            ..ClientOptions::new(PROTOCOL, 1, identity)
        };
        let addresses = namenode_rpc_addresses(conf)?.into_iter();
        let own = addresses.filter(|one| one.nameservice.as_deref() == nameservice);
        let namenodes = own.map(|one| {
            Ok(NameNode {
                name: one.namenode.clone().unwrap_or_else(|| one.address.to_string()),
                client: Client::new(
                    Target::new(one.address.host.clone(), one.address.port),
                    options.clone(),
                ),
                servers: namenode_web_servers(conf, &one)?,
            })
        });
        let namenodes = namenodes.collect::<Result<Vec<_>>>()?;
        ensure!(!namenodes.is_empty(), "the configuration has no NameNode (--config DIR?)");
        Ok(Self { namenodes, http: HttpClient::new(PATIENCE, credentials) })
    }

    /// Returns the namespace, from the first NameNode that answers.
    pub(crate) async fn namespace(&self) -> Result<Namespace> {
        let mut answers: FuturesUnordered<_> =
            self.namenodes.iter().map(NameNode::namespace).collect();
        let mut failures = Vec::new();
        while let Some(answer) = answers.next().await {
            match answer {
                Ok(namespace) => return Ok(namespace),
                Err(error) => failures.push(error.to_string()),
            }
        }
        failures.sort();
        bail!("no NameNode answers: {}", failures.join("; "))
    }

    /// Stores the newest image that a NameNode has, unless the archive has one that is as new.
    /// It counts once its description is stored too.
    pub(crate) async fn copy_newest(
        &self,
        timeline: &Store,
        expected: &Namespace,
        known: Option<TxId>,
    ) -> Result<Option<(Image, Namespace)>> {
        let mut failures = Vec::new();
        let mut has_answered = false;
        // A standby makes the images, and has time.
        for namenode in self.namenodes.iter().rev() {
            match self.copy_from(namenode, timeline, expected, known).await {
                Ok(Some(image)) => return Ok(Some(image)),
                Ok(None) => has_answered = true,
                Err(error) if error.is::<StoreError>() => return Err(error),
                Err(error) => failures.push(format!("{}: {error:#}", namenode.name)),
            }
        }
        if has_answered { Ok(None) } else { bail!("no image: {}", failures.join("; ")) }
    }

    async fn copy_from(
        &self,
        namenode: &NameNode,
        timeline: &Store,
        expected: &Namespace,
        known: Option<TxId>,
    ) -> Result<Option<(Image, Namespace)>> {
        let mut answer = self.ask(namenode).await?;
        let head = Head::of(&answer)?;
        if known.is_some_and(|known| head.txid <= known) {
            return Ok(None);
        }
        let namespace = namenode.namespace().await?;
        ensure!(namespace.is_same(expected), "it has another namespace, or was upgraded");
        let written_ms = hadoop_common::tools::time::now_ms();
        let image = Image { txid: head.txid, md5: head.md5.clone(), bytes: head.bytes, written_ms };
        let mut upload = timeline.upload(&image.name())?;
        let copied = async {
            let (mut hasher, mut bytes) = (Md5::new(), 0);
            while let Some(part) = next_part(&mut answer, PATIENCE).await? {
                hasher.update(&part);
                bytes += part.len() as u64;
                upload.write(&part).await?;
            }
            ensure!(bytes == head.bytes, "the image ended after {bytes} of {} bytes", head.bytes);
            let found = hex::encode(hasher.finalize());
            ensure!(found == head.md5, "the image arrived with MD5 {found}, not {}", head.md5);
            anyhow::Ok(())
        };
        if let Err(error) = copied.await {
            upload.abandon().await;
            return Err(error);
        }
        upload.finish().await?;
        Ok(Some((image, namespace)))
    }

    async fn ask(&self, namenode: &NameNode) -> Result<Response<Incoming>> {
        let mut failure = None;
        for server in &namenode.servers {
            let url = format!("{server}/imagetransfer?getimage=1&txid=latest");
            match timeout(PATIENCE, self.http.get(url.parse()?)).await {
                Ok(Ok(answer)) if answer.status() == StatusCode::OK => return Ok(answer),
                Ok(Ok(answer)) if answer.status() == StatusCode::GONE => {
                    bail!("{server} has no finished image just now")
                }
                Ok(Ok(answer)) => bail!("{server} answers {}", answer.status()),
                Ok(Err(error)) => drop(failure.get_or_insert(format!("{server}: {error}"))),
                Err(_) => drop(failure.get_or_insert(format!("{server}: no answer"))),
            }
        }
        bail!(failure.unwrap_or_default())
    }
}

/// What a NameNode says of an image before it sends it.
struct Head {
    txid: TxId,
    md5: String,
    bytes: u64,
}

impl Head {
    fn of(answer: &Response<Incoming>) -> Result<Self> {
        let header = |name: &str| -> Result<&str> {
            let value = answer.headers().get(name);
            let value = value.with_context(|| format!("its answer has no {name}"))?;
            Ok(value.to_str()?.trim())
        };
        let name = header("X-Image-Edits-Name")?;
        let txid = name.strip_prefix("fsimage_").and_then(|txid| txid.parse().ok());
        let md5 = header("X-MD5-Digest")?.to_ascii_lowercase();
        ensure!(md5.len() == 32 && md5.bytes().all(|b| b.is_ascii_hexdigit()), "bad MD5 {md5:?}");
        Ok(Self {
            txid: TxId(txid.with_context(|| format!("an image with the name {name:?}"))?),
            md5,
            bytes: header("Content-Length")?.parse()?,
        })
    }
}
