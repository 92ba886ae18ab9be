//! The wire format of `/overview.json`. Adding fields to the public overview types would be a
//! breaking change, so newer fields are declared in the types of this module. Each type flattens
//! the public type that it extends.
//!
//! A field that has the same name as a field of the flattened type replaces that field.

use serde::Serialize;

use super::model::{Journal, JournalNode, NameNode, Nameservice, Overview};
use super::responses::{Response, json_response};
use crate::cluster::{
    ClusterInfo, JournalInfo, JournalNodeInfo, NameNodeInfo, NameserviceInfo, Text, is_restricted,
};

/// Returns the response to `/overview.json` for a cluster that has already been assessed.
pub fn overview_data(cluster: &ClusterInfo) -> Response {
    FullOverview::new(&Overview::from(cluster), cluster).to_response()
}

#[derive(Serialize)]
pub(super) struct FullOverview<'a> {
    #[serde(flatten)]
    overview: &'a Overview,
    nameservices: Vec<FullNameservice<'a>>,
    /// A description of each configured nameservice that does not belong to this cluster.
    notes: Vec<String>,
}

impl<'a> FullOverview<'a> {
    /// Extends an overview with values from the cluster model. Both arguments must list the same
    /// servers in the same order.
    pub(super) fn new(overview: &'a Overview, cluster: &'a ClusterInfo) -> Self {
        let nameservices = overview.nameservices.iter().zip(&cluster.nameservices);
        Self {
            overview,
            nameservices: nameservices.map(FullNameservice::new).collect(),
            notes: cluster.foreign.iter().map(ToString::to_string).collect(),
        }
    }

    pub(super) fn to_response(&self) -> Response {
        // Serializing directly to text would write a replaced field twice. A `Value` keeps only the
        // last field of each name.
        json_response(serde_json::to_value(self).unwrap_or_default().to_string())
    }
}

#[derive(Serialize)]
struct FullNameservice<'a> {
    #[serde(flatten)]
    nameservice: &'a Nameservice,
    namenodes: Vec<FullNameNode<'a>>,
    journal: FullJournal<'a>,
    /// The skipped checks, with the users who can run them.
    unchecked: &'a [Text],
}

impl<'a> FullNameservice<'a> {
    fn new((nameservice, info): (&'a Nameservice, &'a NameserviceInfo)) -> Self {
        let namenodes = nameservice.namenodes.iter().zip(&info.namenodes);
        Self {
            nameservice,
            namenodes: namenodes.map(FullNameNode::new).collect(),
            journal: FullJournal::new(&nameservice.journal, &info.journal),
            unchecked: &info.unchecked,
        }
    }
}

#[derive(Serialize)]
struct FullNameNode<'a> {
    #[serde(flatten)]
    node: &'a NameNode,
    /// Whether the NameNode is in safe mode; `None` if that is unknown.
    safe_mode: Option<bool>,
    /// How long the active NameNode has not served any client.
    stalled_ms: Option<u64>,
    /// Whether the NameNode's state is unknown because the polling user may not read it.
    access_denied: bool,
}

impl<'a> FullNameNode<'a> {
    fn new((node, info): (&'a NameNode, &NameNodeInfo)) -> Self {
        Self {
            node,
            safe_mode: info.safe_mode.as_ref().ok().map(Option::is_some),
            stalled_ms: info.stall().map(|stall| stall.duration_ms),
            access_denied: is_restricted(&info.role),
        }
    }
}

#[derive(Serialize)]
struct FullJournal<'a> {
    #[serde(flatten)]
    journal: &'a Journal,
    nodes: Vec<FullJournalNode<'a>>,
}

impl<'a> FullJournal<'a> {
    fn new(journal: &'a Journal, info: &JournalInfo) -> Self {
        let nodes = journal.nodes.iter().zip(&info.nodes);
        Self { journal, nodes: nodes.map(FullJournalNode::new).collect() }
    }
}

#[derive(Serialize)]
struct FullJournalNode<'a> {
    #[serde(flatten)]
    node: &'a JournalNode,
    /// Whether the node's state is unknown because the polling user may not read it.
    access_denied: bool,
}

impl<'a> FullJournalNode<'a> {
    fn new((node, info): (&'a JournalNode, &JournalNodeInfo)) -> Self {
        Self { node, access_denied: is_restricted(&info.state) }
    }
}
