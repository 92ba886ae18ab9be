//! Queries the other nameservices for their cluster ID, and stores the local proposal in ZooKeeper.

use anyhow::{Context as _, Result, anyhow};
use futures_util::future::join_all;
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_conf::keys::INTERNAL_NAMESERVICES;
use hadoop_conf::nameservices::{
    NameNodeAddress, internal_nameservices, namenode_rpc_addresses, shared_journal,
};
use hadoop_conf::{HostPort, QuorumJournalUri, majority};
use hadoop_peers::journal_client::{Caller, JournalNodeClient};
use hadoop_peers::reason;
use hadoop_peers::web::HttpClient;
use http_body_util::{BodyExt, Limited};
use tokio::time::timeout;

use super::inventory::{Survey, read_lock};
use super::plan::{
    FederationFacts, FormatLock, OtherJournal, OtherNameservice, OtherZnodes, Proposal, Servers,
};
use crate::monitor::cluster::TOOL_REQUEST_TIMEOUT;
use crate::namenode::{FaultKind, NameNode, namespace_info, rpc_target};
use crate::tools::Context;
use crate::types::NameNodeId;
use crate::zookeeper::{ElectionPaths, LockError, Znodes};

const MAX_ERROR_PAGE_BYTES: usize = 64 << 10;

/// All nameservices except the one that the local NameNode belongs to.
pub(super) struct Federation<'a> {
    /// The tool's context, which holds the unmodified site files. The survey's configuration cannot
    /// be used, because the local NameNode's values override the plain keys that other nameservices
    /// may rely on.
    pub(super) context: &'a Context,
    pub(super) survey: &'a Survey<'a>,
    /// The value of `-clusterId`.
    pub(super) requested: Option<String>,
}

impl Federation<'_> {
    pub(super) async fn facts(&self) -> Result<FederationFacts> {
        let (conf, local) = (&self.context.conf, self.local_nameservice());
        let is_declared_internal = !conf.strings(INTERNAL_NAMESERVICES)?.is_empty();
        let addresses = namenode_rpc_addresses(conf)?;
        let mut names = internal_nameservices(conf)?;
        names.retain(|name| name != local);
        let (znodes, proposals) =
            self.with_znodes(async |znodes| self.read_znodes(znodes, &names).await).await?;
        let others = names.into_iter().zip(znodes).map(async |(name, znodes)| {
            let servers = addresses.iter().filter(|one| one.nameservice.as_ref() == Some(&name));
            let servers = join_all(servers.map(|server| self.query_server(server)));
            let (servers, (journal, shares_journalnodes)) =
                tokio::join!(servers, self.query_journal(&name));
            OtherNameservice {
                is_ha: self.context.nameservices.iter().any(|settings| settings.name == name),
                servers: servers.into_iter().max().unwrap_or(Servers::Unreachable),
                name,
                is_declared_internal,
                shares_journalnodes,
                journal,
                znodes,
            }
        });
        Ok(FederationFacts {
            local_nameservice: local.to_owned(),
            requested: self.requested.clone(),
            others: join_all(others).await,
            proposals,
        })
    }

    /// Proposes a cluster ID for the local nameservice, unless it already has a proposal. `None`
    /// proposes a random ID.
    pub(super) async fn propose(&self, cluster_id: Option<String>) -> Result<()> {
        let cluster_id = cluster_id.unwrap_or_else(random_cluster_id);
        self.with_znodes(async |znodes| {
            match znodes.create(&proposal_path(znodes.paths()), cluster_id.into()).await {
                Err(LockError::NodeExists) => Ok(()),
                created => created,
            }
        })
        .await
    }

    fn local_nameservice(&self) -> &str {
        &self.survey.settings.local.id.nameservice
    }

    async fn with_znodes<T>(
        &self,
        request: impl AsyncFnOnce(&Znodes) -> Result<T, LockError>,
    ) -> Result<T> {
        let response = async {
            let session = self.survey.zookeeper.session().await?;
            let response = request(&session.znodes()).await;
            session.close().await;
            response
        };
        let quorum = &self.survey.settings.zookeeper.quorum;
        response.await.with_context(|| format!("ZooKeeper at {quorum}"))
    }

    /// Returns the state of the znodes for each name, and all proposals. The local proposal is read
    /// first: if it exists, then the later reads find every older proposal.
    async fn read_znodes(
        &self,
        znodes: &Znodes,
        names: &[String],
    ) -> Result<(Vec<OtherZnodes>, Vec<Proposal>), LockError> {
        let local = read_proposal(znodes, znodes.paths(), self.local_nameservice()).await?;
        let (mut states, mut proposals) = (Vec::new(), Vec::from_iter(local));
        for name in names {
            let (state, proposal) = match self.read_znodes_of(znodes, name).await {
                Err(LockError::NoAuth) => (OtherZnodes::Inaccessible, None),
                read => read?,
            };
            states.push(state);
            proposals.extend(proposal);
        }
        Ok((states, proposals))
    }

    async fn read_znodes_of(
        &self,
        znodes: &Znodes,
        name: &str,
    ) -> Result<(OtherZnodes, Option<Proposal>), LockError> {
        let Some(settings) = self.context.nameservices.iter().find(|one| one.name == name) else {
            return Ok((OtherZnodes::Missing, None));
        };
        let paths = match settings.first_zookeeper() {
            Ok(other) if other.quorum == self.survey.settings.zookeeper.quorum => {
                ElectionPaths::below(&other.parent)
            }
            _ => return Ok((OtherZnodes::Inaccessible, None)),
        };
        if znodes.read(&paths.parent).await?.is_none() {
            return Ok((OtherZnodes::Missing, None));
        }
        let state = match read_lock(znodes, &paths).await? {
            FormatLock::Spent => OtherZnodes::Formatted,
            _ => OtherZnodes::New,
        };
        Ok((state, read_proposal(znodes, &paths, name).await?))
    }

    /// Queries a server for its cluster ID. A Router also responds to `versionRequest`, so this
    /// first verifies that the server is a NameNode. Only NameNodes serve `HAServiceProtocol`;
    /// without HA they reply with `ServiceFailedException`.
    async fn query_server(&self, server: &NameNodeAddress) -> Servers {
        let NameNodeAddress { nameservice, namenode, address } = server.clone();
        let id = NameNodeId::new(nameservice.unwrap_or_default(), namenode.unwrap_or_default());
        let calls = &self.survey.calls;
        match NameNode::new(id, rpc_target(&address), calls)
            .get_service_status(TOOL_REQUEST_TIMEOUT)
            .await
        {
            Err(fault) if fault.message.contains("Unknown protocol") => Servers::Routers,
            Err(fault) if fault.kind != FaultKind::ServiceFailed => Servers::Unreachable,
            _ => match namespace_info(&address, calls, TOOL_REQUEST_TIMEOUT).await {
                Ok(info) => Servers::NameNode(info.storage_info.cluster_id),
                Err(_) => Servers::Unreachable,
            },
        }
    }

    /// Returns the state of a nameservice's journal, and whether a JournalNode of the local
    /// nameservice stores that journal.
    async fn query_journal(&self, name: &str) -> (OtherJournal, bool) {
        let (conf, local) = (&self.context.conf, &self.survey.journal.written);
        // Shared edits on NFS are valid for another nameservice, but cannot be queried.
        let Ok(Some(written)) = shared_journal(conf, Some(name)) else {
            return (OtherJournal::NotConfigured, false);
        };
        let is_shared = written.journal_nodes.iter().any(|node| local.journal_nodes.contains(node));
        if is_shared && written.journal_id == local.journal_id {
            return (OtherJournal::NotConfigured, false);
        }
        let journal = match SharedJournal::new(conf, written).resolve_apart().await {
            Ok(uri) => self.query_quorum(name, &uri).await,
            Err(error) => OtherJournal::Unknown(error.to_string()),
        };
        (journal, is_shared)
    }

    async fn query_quorum(&self, name: &str, uri: &QuorumJournalUri) -> OtherJournal {
        let http = HttpClient::new(TOOL_REQUEST_TIMEOUT, &self.context.credentials());
        let responses = uri.journal_nodes.iter().map(async |node| {
            let id = self.cluster_id_at(node, name, &uri.journal_id, &http).await;
            id.map_err(|error| format!("{node}: {error:#}"))
        });
        journal_of_quorum(&join_all(responses).await)
    }

    /// Returns the cluster ID of a journal on one JournalNode; `None` if the journal is not
    /// formatted.
    ///
    /// No RPC reports the cluster ID to a NameNode. However, every Hadoop release includes the ID
    /// in the error page when it refuses a download for another namespace
    /// (`GetJournalEditServlet`).
    async fn cluster_id_at(
        &self,
        node: &HostPort,
        nameservice: &str,
        journal: &str,
        http: &HttpClient,
    ) -> Result<Option<String>> {
        let caller = (Caller::NameNode, self.survey.calls.to_journalnodes.clone());
        let nameservice = Some(nameservice.to_owned());
        let client = JournalNodeClient::new(
            rpc_target(node),
            journal,
            nameservice,
            caller,
            TOOL_REQUEST_TIMEOUT,
        );
        if !client.is_formatted().await.map_err(|error| anyhow!(reason(&error)))? {
            return Ok(None);
        }
        let state = client.state().await.map_err(|error| anyhow!(reason(&error)))?;
        let web = client.web_address(state.from_url.as_deref(), state.http_port);
        let query = url::form_urlencoded::Serializer::new(String::new())
            .extend_pairs([("jid", journal), ("segmentTxId", "1"), ("storageInfo", "0:0:0:?")])
            .finish();
        let download = async {
            let response = http.get(format!("{web}/getJournal?{query}").parse()?).await?;
            let status = response.status();
            let body = Limited::new(response.into_body(), MAX_ERROR_PAGE_BYTES).collect().await;
            let page = body.map_err(|error| anyhow!(error))?.to_bytes();
            cluster_id_in_refusal(&String::from_utf8_lossy(&page))
                .with_context(|| format!("the response ({status}) contains no cluster ID"))
        };
        let id = timeout(TOOL_REQUEST_TIMEOUT, download)
            .await
            .unwrap_or_else(|elapsed| Err(elapsed.into()));
        id.map(Some).with_context(|| format!("{web}/getJournal"))
    }
}

/// Combines the JournalNodes' responses. A journal counts as unformatted only if a majority reports
/// that, because a minority may have had their disks replaced.
fn journal_of_quorum(responses: &[Result<Option<String>, String>]) -> OtherJournal {
    if let Some(id) = responses.iter().flatten().flatten().next() {
        return OtherJournal::Formatted(id.clone());
    }
    let has_majority = responses.iter().flatten().count() >= majority(responses.len());
    match responses.iter().find_map(|response| response.as_ref().err()) {
        Some(why) if !has_majority => OtherJournal::Unknown(why.clone()),
        _ => OtherJournal::Unformatted,
    }
}

/// Returns the JournalNode's own cluster ID from its error page. The way in which the quotes are
/// escaped depends on the web server.
fn cluster_id_in_refusal(page: &str) -> Option<String> {
    let (quoted, _) = page.split_once(" and clusterId ")?.1.split_once(" but the requesting")?;
    let mut quotes = ["'", "&apos;", "&#39;", "&#039;", "&#x27;"].into_iter();
    let id = quotes.find_map(|quote| quoted.strip_prefix(quote)?.strip_suffix(quote))?;
    // Reject an ID with an HTML entity, because it would be adopted in its escaped form.
    (!id.is_empty() && !id.contains('&')).then(|| id.to_owned())
}

fn proposal_path(paths: &ElectionPaths) -> String {
    format!("{}/zkfc-rs-cluster-id", paths.parent)
}

async fn read_proposal(
    znodes: &Znodes,
    paths: &ElectionPaths,
    nameservice: &str,
) -> Result<Option<Proposal>, LockError> {
    Ok(znodes.read(&proposal_path(paths)).await?.map(|znode| Proposal {
        czxid: znode.czxid,
        nameservice: nameservice.to_owned(),
        cluster_id: String::from_utf8_lossy(&znode.data).into_owned(),
    }))
}

/// Returns an ID in Hadoop's format: `CID-` and 128 random bits, grouped like a UUID.
fn random_cluster_id() -> String {
    let digits = hex::encode(rand::random::<[u8; 16]>());
    let groups = [0..8, 8..12, 12..16, 16..20, 20..32].map(|range| &digits[range]);
    format!("CID-{}", groups.join("-"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cluster_id_is_read_from_plain_and_html_error_pages() {
        let page = |quote: &str, id: &str| {
            format!(
                "This node has namespaceId {quote}7 and clusterId {quote}{id}{quote} but the \
                 requesting node expected {quote}0{quote} and {quote}?{quote}"
            )
        };
        for quote in ["'", "&apos;", "&#39;"] {
            assert_eq!(cluster_id_in_refusal(&page(quote, "CID-a")).as_deref(), Some("CID-a"));
        }
        for page in [page("'", ""), page("'", "a&amp;b"), "Only Namenode may access".to_owned()] {
            assert_eq!(cluster_id_in_refusal(&page), None, "{page}");
        }
    }

    #[test]
    fn a_journal_is_unformatted_only_if_a_majority_says_so() {
        let (down, empty, formatted) =
            (|| Err("down".to_owned()), || Ok(None), || Ok(Some("A".to_owned())));
        for (responses, expected) in [
            ([empty(), empty(), down()], OtherJournal::Unformatted),
            ([empty(), down(), down()], OtherJournal::Unknown("down".to_owned())),
            ([empty(), down(), formatted()], OtherJournal::Formatted("A".to_owned())),
        ] {
            assert_eq!(journal_of_quorum(&responses), expected);
        }
    }
}
