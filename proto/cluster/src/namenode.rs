//! The figures that a NameNode reports over HTTP only.

use std::time::Duration;

use hadoop_common::overview::{NameNode, Sources};
use serde_json::Value;

use crate::web::{Credentials, HttpClient};

/// Pages with one figure each: whole beans may have megabytes.
const STATE_SINCE: &str = "NameNodeStatus::LastHATransitionTime";
const TRANSACTIONS: &str = "NameNodeInfo::JournalTransactionInfo";
const LAST_CHECKPOINT: &str = "FSNamesystem::LastCheckpointTime";
const SAFE_MODE: &str = "NameNodeInfo::Safemode";

/// A client for the web server of one NameNode.
pub struct NameNodePages {
    /// Its possible addresses: the default port depends on the release.
    servers: Vec<String>,
    http: HttpClient,
}

/// The progress of a NameNode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NameNodeFigures {
    since_ms: Option<u64>,
    last_txid: Option<u64>,
    checkpoint_txid: Option<u64>,
    checkpoint_ms: Option<u64>,
}

impl NameNodePages {
    /// Creates a client that waits at most this long for the figures.
    pub fn new(servers: Vec<String>, patience: Duration, credentials: &Credentials) -> Self {
        Self { servers, http: HttpClient::new(patience / 2, credentials) }
    }

    /// Reads the figures; an error if no web server answers.
    pub async fn figures(&self) -> Result<NameNodeFigures, String> {
        let (since, transactions, checkpoint) = tokio::join!(
            self.figure(STATE_SINCE),
            self.figure(TRANSACTIONS),
            self.figure(LAST_CHECKPOINT),
        );
        // It is JSON in a text, with numbers as texts.
        let transactions: Option<Value> =
            transactions?.and_then(|text| serde_json::from_str(text.as_str()?).ok());
        let txid = |key: &str| transactions.as_ref()?[key].as_str()?.parse().ok();
        let time = |value: Option<Value>| value?.as_u64().filter(|at| *at > 0);
        Ok(NameNodeFigures {
            since_ms: time(since?),
            last_txid: txid("LastAppliedOrWrittenTxId"),
            checkpoint_txid: txid("MostRecentCheckpointTxId"),
            checkpoint_ms: time(checkpoint?),
        })
    }

    pub(crate) async fn safe_mode_text(&self) -> Result<String, String> {
        let text = self.figure(SAFE_MODE).await?;
        Ok(text.as_ref().and_then(Value::as_str).unwrap_or_default().to_owned())
    }

    /// Returns one figure of a bean, `BEAN::FIGURE`.
    async fn figure(&self, name: &str) -> Result<Option<Value>, String> {
        let mut failure = None;
        for server in &self.servers {
            let page = format!("{server}/jmx?get=Hadoop:service=NameNode,name={name}");
            match self.http.page(&page).await {
                Ok(page) => return Ok(figure_in(&page, name)),
                Err(error) => drop(failure.get_or_insert(format!("{server}: {error}"))),
            }
        }
        Err(failure.unwrap_or_default())
    }
}

impl NameNodeFigures {
    /// Returns what was read, and notes a silent web server. That of a dead NameNode is no news.
    pub fn noted(read: Result<Self, String>, id: &str, is_alive: bool, sources: &Sources) -> Self {
        let read = if is_alive { read } else { Ok(Self::default()) };
        sources.note(format!("web server of NameNode {id}"), &read);
        read.unwrap_or_default()
    }

    /// Returns their part of the overview: checkpoints for the active, the lag behind it for others.
    pub fn shown(&self, is_active: bool, of_active: Option<&Self>) -> NameNode {
        let Self { since_ms, last_txid, checkpoint_txid, checkpoint_ms } = *self;
        let distance = |from: Option<u64>, to: Option<u64>| Some(to?.saturating_sub(from?));
        let newest = of_active.and_then(|active| active.last_txid);
        NameNode {
            since_ms,
            last_txid,
            lag_txns: distance(last_txid, newest).filter(|_| !is_active),
            checkpoint_ms: checkpoint_ms.filter(|_| is_active),
            txns_since_checkpoint: distance(checkpoint_txid, last_txid).filter(|_| is_active),
            ..NameNode::default()
        }
    }
}

/// Returns a figure from the answer to a question for it alone. A NameNode that starts has no beans
/// yet.
fn figure_in(answer: &[u8], name: &str) -> Option<Value> {
    let answer: Value = serde_json::from_slice(answer).ok()?;
    let (_, figure) = name.split_once("::")?;
    answer.get("beans")?.get(0)?.get(figure).cloned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_without_the_figure_is_no_figure() {
        let page = r#"{"beans":[{"name":"x","LastCheckpointTime":7}]}"#;
        assert_eq!(figure_in(page.as_bytes(), LAST_CHECKPOINT), Some(Value::from(7)));
        for page in ["", "7", "{}", r#"{"beans":[]}"#, r#"{"beans":{}}"#, r#"{"beans":[{}]}"#] {
            assert_eq!(figure_in(page.as_bytes(), LAST_CHECKPOINT), None, "{page}");
        }
    }
}
