//! Decides the next step for a NameNode without a namespace. It does no I/O.
//!
//! Without `dfs.internal.nameservices`, `bootstrap` adopts another nameservice's cluster ID only if
//! that nameservice has a znode in the same ensemble, or if one of the new nameservice's
//! JournalNodes stores its journal. Any other ID might belong to a remote cluster.

use std::collections::BTreeMap;

/// The lock that decides which NameNode formats the namespace. It is persistent rather than
/// ephemeral, so that no second NameNode can format if the holder is suspended, or is killed just
/// after formatting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum FormatLock {
    Free,
    Ours,
    /// Held by the NameNode with this ID.
    Held(String),
    /// Formatting is complete, or a NameNode has been active.
    Spent,
}

/// The state of the journal. With several JournalNodes, the variant that sorts last applies.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Journals {
    Unformatted,
    /// Formatted, but no NameNode has ever been the journal's writer.
    Unused,
    /// The state could not be read. The value is the reason.
    Unknown(String),
    Used,
}

/// The state of the cluster.
#[derive(Clone, Debug)]
pub(super) struct Facts {
    /// Whether the local directories contain the files of an interrupted format or fsimage copy.
    pub(super) was_interrupted: bool,
    /// The ID of another NameNode that is running.
    pub(super) peer: Option<String>,
    pub(super) lock: FormatLock,
    pub(super) journals: Journals,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Lock,
    Format,
    CopyFrom(String),
    /// Log this message, wait, and decide again.
    Wait(String),
}

pub(super) fn next_step(facts: Facts) -> Step {
    let copy_later = || {
        let why = "waiting for another NameNode to start so that its fsimage can be copied. The \
             cluster has already been formatted and will not be formatted again. If no NameNode \
             has the namespace, see docs/restore.md";
        Step::Wait(why.to_owned())
    };
    if let Some(peer) = facts.peer {
        return Step::CopyFrom(peer);
    }
    match (facts.lock, facts.journals) {
        (FormatLock::Spent, _) | (_, Journals::Used) => copy_later(),
        (FormatLock::Held(holder), _) => {
            Step::Wait(format!("waiting for {holder} to format the namespace and start"))
        }
        (_, Journals::Unknown(why)) => Step::Wait(format!(
            "waiting for all JournalNodes to \
             respond: {why}"
        )),
        (FormatLock::Ours, _) => Step::Format,
        // Someone has formatted the journals manually from another host.
        (FormatLock::Free, Journals::Unused) if !facts.was_interrupted => copy_later(),
        (FormatLock::Free, _) => Step::Lock,
    }
}

/// The response of the servers at the RPC addresses of another nameservice.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Servers {
    Unreachable,
    /// A NameNode is running with this cluster ID.
    NameNode(String),
    /// A Router forwards requests to NameNodes that may belong to any cluster.
    Routers,
}

/// The state of the journal that is configured for another nameservice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum OtherJournal {
    /// The site files name no journal for the nameservice, or only the local NameNode's journal.
    NotConfigured,
    Unformatted,
    /// The state could not be read. The value is the reason.
    Unknown(String),
    /// Formatted with this cluster ID.
    Formatted(String),
}

/// The state of another nameservice's znodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OtherZnodes {
    /// The znodes are in another ensemble, or their ACL denies access.
    Inaccessible,
    Missing,
    /// The znodes exist, and do not show that the nameservice was formatted.
    New,
    Formatted,
}

/// Another nameservice that may belong to this cluster.
#[derive(Clone, Debug)]
pub(super) struct OtherNameservice {
    pub(super) name: String,
    /// Whether `dfs.internal.nameservices` is set. Nameservices that the key omits are never
    /// queried.
    pub(super) is_declared_internal: bool,
    pub(super) is_ha: bool,
    pub(super) shares_journalnodes: bool,
    pub(super) servers: Servers,
    pub(super) journal: OtherJournal,
    pub(super) znodes: OtherZnodes,
}

impl OtherNameservice {
    /// Whether the nameservice belongs to this cluster. `dfs.nameservices` alone does not prove
    /// that, because it also lists remote clusters for clients.
    fn is_in_cluster(&self) -> bool {
        self.is_declared_internal
            || matches!(self.znodes, OtherZnodes::New | OtherZnodes::Formatted)
    }

    /// Whether the nameservice's journal belongs to this cluster. Shared JournalNodes are evidence
    /// for the journal only, and not for the NameNodes: a remote cluster without a key of its own
    /// inherits the plain `dfs.namenode.shared.edits.dir`.
    fn is_journal_in_cluster(&self) -> bool {
        self.is_in_cluster() || self.shares_journalnodes
    }

    /// Returns each cluster ID that was found, and whether its source belongs to this cluster.
    fn cluster_ids(&self) -> impl Iterator<Item = (&str, bool)> {
        let of_namenode = match &self.servers {
            Servers::NameNode(id) => Some((id.as_str(), self.is_in_cluster())),
            _ => None,
        };
        let of_journal = match &self.journal {
            OtherJournal::Formatted(id) => Some((id.as_str(), self.is_journal_in_cluster())),
            _ => None,
        };
        of_namenode.into_iter().chain(of_journal)
    }

    /// Returns a reason to wait if this nameservice may have, or may be about to choose, a cluster
    /// ID that cannot be read yet.
    fn reason_to_wait(&self, local_nameservice: &str) -> Option<String> {
        if !self.is_journal_in_cluster() {
            return None;
        }
        match (&self.journal, self.znodes) {
            (OtherJournal::Unknown(why), _) => {
                Some(format!("that nameservice's journal cannot be read: {why}"))
            }
            (_, OtherZnodes::Formatted) => Some(
                "that nameservice has been formatted, but none of its NameNodes is responding"
                    .to_owned(),
            ),
            _ if !self.is_ha && self.is_in_cluster() => {
                Some("that nameservice's NameNode is not responding".to_owned())
            }
            // If the nameservices share no znodes, the one whose name sorts first chooses the
            // cluster ID.
            (_, OtherZnodes::Inaccessible) if self.name.as_str() < local_nameservice => Some(
                "that nameservice must be formatted first, because its znodes are not accessible"
                    .to_owned(),
            ),
            _ => None,
        }
    }
}

/// A cluster ID that a nameservice has proposed in ZooKeeper before being formatted.
///
/// Each nameservice creates its own proposal before it reads the other proposals. It therefore
/// reads every older proposal, and all nameservices agree on which is the oldest.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Proposal {
    /// The ZooKeeper transaction that created the proposal.
    pub(super) czxid: i64,
    pub(super) nameservice: String,
    pub(super) cluster_id: String,
}

/// The inputs for choosing the cluster ID of a new namespace.
#[derive(Clone, Debug)]
pub(super) struct FederationFacts {
    pub(super) local_nameservice: String,
    /// The value of `-clusterId`.
    pub(super) requested: Option<String>,
    pub(super) others: Vec<OtherNameservice>,
    pub(super) proposals: Vec<Proposal>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ClusterIdStep {
    /// Format with this cluster ID. `None` lets Hadoop generate the ID.
    Format(Option<String>),
    /// Store this cluster ID in ZooKeeper, and decide again. `None` stands for a random ID.
    Propose(Option<String>),
    /// Log this message, wait, and decide again.
    Wait(String),
    /// Fail with this error message.
    Refuse(String),
}

/// Chooses the cluster ID for a new namespace. All nameservices that share a DataNode must have the
/// same cluster ID.
pub(super) fn choose_cluster_id(facts: &FederationFacts) -> ClusterIdStep {
    if facts.others.is_empty() {
        return ClusterIdStep::Format(facts.requested.clone());
    }
    let others = || facts.others.iter().filter(|other| other.servers != Servers::Routers);
    let (mut existing, mut doubtful) = (BTreeMap::new(), None);
    for other in others() {
        for (id, is_in_cluster) in other.cluster_ids() {
            if is_in_cluster {
                existing.entry(id).or_insert(other.name.as_str());
            } else {
                doubtful.get_or_insert((id, &other.name));
            }
        }
    }
    if !existing.is_empty() {
        return adopt(&existing, facts.requested.as_deref());
    }
    if facts.requested.is_some() {
        return agree(facts);
    }
    if let Some((id, name)) = doubtful {
        return ClusterIdStep::Refuse(format!(
            "cannot choose a cluster ID: nameservice {name} has the ID {id}, but may belong to a \
             remote cluster. List the nameservices of this cluster in dfs.internal.nameservices, \
             or pass -clusterId"
        ));
    }
    let awaited = others().find_map(|other| {
        let why = other.reason_to_wait(&facts.local_nameservice)?;
        Some(format!(
            "waiting for the cluster ID of {}: {why}. If you know the ID, pass -clusterId",
            other.name
        ))
    });
    awaited.map_or_else(|| agree(facts), ClusterIdStep::Wait)
}

/// `existing` maps each cluster ID in this cluster to a nameservice that has the ID.
fn adopt(existing: &BTreeMap<&str, &str>, requested: Option<&str>) -> ClusterIdStep {
    let found: Vec<_> = existing.iter().map(|(id, name)| format!("{name} has {id}")).collect();
    let found = found.join(", ");
    match (requested, Vec::from_iter(existing.keys().copied()).as_slice()) {
        (None, &[id]) => ClusterIdStep::Format(Some(id.to_owned())),
        (Some(id), ids) if ids.contains(&id) => ClusterIdStep::Format(Some(id.to_owned())),
        (Some(id), _) => ClusterIdStep::Refuse(format!(
            "cannot format with -clusterId {id}: {found}, and a DataNode serves only one cluster ID. \
             Omit -clusterId, or list only the nameservices of this cluster in \
             dfs.internal.nameservices"
        )),
        (None, _) => ClusterIdStep::Refuse(format!(
            "cannot choose a cluster ID, because the other nameservices have different IDs: \
             {found}. Specify the cluster ID that your DataNodes use with -clusterId"
        )),
    }
}

/// Chooses the cluster ID when all nameservices are new: the oldest proposal wins.
fn agree(facts: &FederationFacts) -> ClusterIdStep {
    let has_proposed = facts.proposals.iter().any(|one| one.nameservice == facts.local_nameservice);
    match (facts.proposals.iter().min(), &facts.requested) {
        (None, requested) => ClusterIdStep::Propose(requested.clone()),
        (Some(Proposal { nameservice, cluster_id, .. }), Some(id)) if cluster_id != id => {
            ClusterIdStep::Refuse(format!(
                "cannot format with -clusterId {id}: {nameservice} has already chosen {cluster_id} \
                 in ZooKeeper. Omit -clusterId. If no nameservice has been formatted yet, you can \
                 instead run `zkfc-rs -formatZK` for each nameservice and start again"
            ))
        }
        (Some(oldest), _) if has_proposed => ClusterIdStep::Format(Some(oldest.cluster_id.clone())),
        (Some(oldest), _) => ClusterIdStep::Propose(Some(oldest.cluster_id.clone())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a nameservice from its name and keywords that describe how it differs from a new HA
    /// nameservice.
    fn other(text: &str) -> OtherNameservice {
        let words: Vec<_> = text.split_whitespace().collect();
        let has = |word| words.contains(&word);
        let value = |key| words.iter().find_map(|word| word.strip_prefix(key));
        OtherNameservice {
            name: words[0].to_owned(),
            is_declared_internal: has("internal"),
            is_ha: !has("no-ha"),
            shares_journalnodes: has("shared"),
            servers: match value("namenode=") {
                Some(id) => Servers::NameNode(id.to_owned()),
                None if has("routers") => Servers::Routers,
                None => Servers::Unreachable,
            },
            journal: match value("journal=") {
                Some("empty") => OtherJournal::Unformatted,
                Some("down") => OtherJournal::Unknown("down".to_owned()),
                Some(id) => OtherJournal::Formatted(id.to_owned()),
                None => OtherJournal::NotConfigured,
            },
            znodes: match value("znodes=") {
                Some("new") => OtherZnodes::New,
                Some("formatted") => OtherZnodes::Formatted,
                Some(_) => OtherZnodes::Inaccessible,
                None => OtherZnodes::Missing,
            },
        }
    }

    /// Returns the next step for ns2. `proposals` lists `NAMESERVICE=ID` pairs, oldest first.
    fn step(others: &str, proposals: &str, requested: Option<&str>) -> String {
        let proposals = proposals.split_whitespace().zip(0..).map(|(text, czxid)| {
            let (nameservice, id) = text.split_once('=').unwrap();
            Proposal { czxid, nameservice: nameservice.to_owned(), cluster_id: id.to_owned() }
        });
        let mut facts = FederationFacts {
            local_nameservice: "ns2".to_owned(),
            requested: requested.map(str::to_owned),
            others: others.split_terminator(',').map(other).collect(),
            proposals: proposals.collect(),
        };
        facts.proposals.reverse();
        match choose_cluster_id(&facts) {
            ClusterIdStep::Format(id) => format!("format {}", id.as_deref().unwrap_or("any")),
            ClusterIdStep::Propose(id) => format!("propose {}", id.as_deref().unwrap_or("any")),
            ClusterIdStep::Wait(_) => "wait".to_owned(),
            ClusterIdStep::Refuse(_) => "refuse".to_owned(),
        }
    }

    #[test]
    fn a_cluster_id_is_adopted_only_from_this_cluster() {
        // The other nameservices, the step without -clusterId, and the step with `-clusterId B`.
        for (others, by_default, with_option) in [
            ("", "format any", "format B"),
            ("ns1 internal namenode=A", "format A", "refuse"),
            ("ns1 internal no-ha namenode=B", "format B", "format B"),
            ("ns1 internal journal=A", "format A", "refuse"),
            ("ns1 znodes=formatted namenode=A journal=down", "format A", "refuse"),
            ("ns1 shared journal=A", "format A", "refuse"),
            ("ns1 shared journal=A, ns3 internal journal=down", "format A", "refuse"),
            ("ns1 internal namenode=A, ns3 internal journal=B", "refuse", "format B"),
            // Routers and remote clusters.
            ("fed internal routers journal=A", "propose any", "propose B"),
            ("fed internal no-ha routers", "propose any", "propose B"),
            ("far namenode=X", "refuse", "propose B"),
            ("far journal=X", "refuse", "propose B"),
            ("far namenode=X shared journal=empty", "refuse", "propose B"),
            ("far namenode=X shared journal=A, ns1 shared journal=A", "format A", "refuse"),
            ("far journal=down", "propose any", "propose B"),
            ("far no-ha", "propose any", "propose B"),
            // Nameservices of this cluster whose ID is not visible.
            ("ns1 shared journal=down", "wait", "propose B"),
            ("ns1 znodes=formatted", "wait", "propose B"),
            ("ns1 internal no-ha", "wait", "propose B"),
            ("ns1 internal journal=empty znodes=elsewhere", "wait", "propose B"),
            ("ns3 internal journal=empty znodes=elsewhere", "propose any", "propose B"),
            ("ns1 shared journal=empty znodes=new", "propose any", "propose B"),
        ] {
            assert_eq!(step(others, "", None), by_default, "{others}");
            assert_eq!(step(others, "", Some("B")), with_option, "{others}");
        }
    }

    #[test]
    fn new_nameservices_use_the_oldest_proposal() {
        for (proposals, by_default, with_option) in [
            ("", "propose any", "propose B"),
            ("ns1=A", "propose A", "refuse"),
            ("ns1=B", "propose B", "propose B"),
            ("ns2=B", "format B", "format B"),
            ("ns1=A ns2=B", "format A", "refuse"),
            ("ns2=B ns1=A", "format B", "format B"),
        ] {
            assert_eq!(step("ns1 znodes=new", proposals, None), by_default, "{proposals}");
            assert_eq!(step("ns1 znodes=new", proposals, Some("B")), with_option, "{proposals}");
        }
        assert_eq!(step("ns1 shared journal=C", "ns1=A ns2=B", None), "format C");
    }

    #[test]
    fn only_the_lock_holder_formats_and_only_journals_known_to_be_empty() {
        use FormatLock::{Free, Held, Ours, Spent};
        use Journals::{Unformatted, Unknown, Unused, Used};
        let mut changes = Vec::new();
        for lock in [Free, Ours, Held("nn2".to_owned()), Spent] {
            for journals in [Unformatted, Unused, Unknown(String::new()), Used] {
                for was_interrupted in [false, true] {
                    let facts = Facts {
                        was_interrupted,
                        peer: None,
                        lock: lock.clone(),
                        journals: journals.clone(),
                    };
                    let beside_peer = Facts { peer: Some("nn2".to_owned()), ..facts.clone() };
                    assert_eq!(next_step(beside_peer), Step::CopyFrom("nn2".to_owned()));
                    match next_step(facts) {
                        Step::Wait(_) => {}
                        step => changes
                            .push(format!("{lock:?} {journals:?} {was_interrupted}: {step:?}")),
                    }
                }
            }
        }
        let expected = [
            "Free Unformatted false: Lock",
            "Free Unformatted true: Lock",
            "Free Unused true: Lock",
            "Ours Unformatted false: Format",
            "Ours Unformatted true: Format",
            "Ours Unused false: Format",
            "Ours Unused true: Format",
        ];
        assert_eq!(changes, expected);
    }
}
