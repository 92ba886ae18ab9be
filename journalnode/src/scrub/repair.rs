use std::sync::Arc;

use hadoop_conf::majority;
use journalnode_client::fetch::SegmentFetcher;
use journalnode_log::storage::JournalFiles;
use journalnode_log::storage::paced_file::Content;
use journalnode_log::types::{SegmentFile, StorageInfo};
use journalnode_log::{editlog, engine};
use tracing::warn;

use super::{Digest, SegmentRecord};
use crate::journal::Journal;
use crate::sync::{Peer, Peers};

const NO_PEERS: &str = "there is no other JournalNode to fetch a copy from (see \
    dfs.namenode.shared.edits.dir and dfs.journalnode.enable.sync)";

const DISAGREEMENT: &str = "the peers' copies differ and no version has a majority; compare the \
    copies with `journalnode verify` and `md5sum`";

/// Replaces a damaged segment with a peer's copy, if it is clear which copy is correct.
pub(super) struct Repair<'a> {
    pub(super) journal: &'a Arc<Journal>,
    /// The other JournalNodes that host this journal, if any.
    pub(super) peers: Option<&'a Peers>,
    pub(super) segment: SegmentFile,
    /// The length and digest that were recorded while the segment was intact.
    pub(super) record: Option<&'a SegmentRecord>,
    /// The length and digest of the local content, if all its checksums are valid.
    pub(super) ours: Option<Identity>,
}

impl Repair<'_> {
    /// Attempts the repair. The error explains why the segment cannot be repaired now.
    pub(super) async fn run(&self) -> Result<Repaired, String> {
        let peers = self.peers.ok_or(NO_PEERS)?;
        let info = self.journal.namespace().ok_or("the journal is not formatted")?;
        self.files().create_sync_dir().map_err(|error| error.to_string())?;
        let repaired = self.with_copies(peers, &info).await;
        if let Err(error) = self.files().remove_copies(self.segment, peers.all.len()) {
            warn!(journal = %self.journal.id(),
                "cannot remove the downloaded copies of {}: {error}", self.segment);
        }
        repaired
    }

    async fn with_copies(&self, peers: &Peers, info: &StorageInfo) -> Result<Repaired, String> {
        let (mut candidates, mut reasons) = (Vec::new(), Vec::new());
        for (index, peer) in peers.all.iter().enumerate() {
            match self.candidate(&peers.fetcher, peer, index, info).await {
                Ok(candidate) => candidates.push(candidate),
                Err(why) => reasons.push(format!("{}: {why}", peer.target())),
            }
        }
        match choose(peers.nodes, self.record.is_some(), self.ours, &candidates) {
            Choice::Take(peer) => self.take(peers, peer).await,
            Choice::Ours => Ok(Repaired::NotNeeded),
            Choice::NoCopy => Err(format!("no peer has an intact copy ({})", reasons.join("; "))),
            Choice::Disagreement => Err(DISAGREEMENT.to_owned()),
        }
    }

    /// Fetches and verifies one peer's copy. The error describes the failure.
    async fn candidate(
        &self,
        fetcher: &SegmentFetcher,
        peer: &Peer,
        index: usize,
        info: &StorageInfo,
    ) -> Result<Candidate, String> {
        let (manifest, from_url) = peer.manifest(false).await.map_err(|error| error.to_string())?;
        let has = |log: &engine::ManifestEntry| {
            log.start == self.segment.first && log.end == self.segment.last && !log.in_progress
        };
        if !manifest.logs.iter().any(has) {
            return Err("the peer does not have the segment".to_owned());
        }
        let url = from_url.and_then(|from| peer.segment_url(&from, self.segment.first, info));
        let url = url.ok_or("the peer did not report a valid HTTP address")?;
        let blocking = self.journal.blocking();
        let fetched = fetcher.fetch_copy(self.files(), self.segment, index, &url, blocking).await;
        fetched.map_err(|error| error.to_string())?;
        let read = blocking.run(|| self.read_copy(index))?;
        let recorded = self.record.is_some_and(|record| read.is_recorded_as(record));
        Ok(Candidate { peer: index, identity: read.identity(), recorded })
    }

    fn read_copy(&self, peer: usize) -> Result<Content, String> {
        let opened = self.files().open_copy(self.segment, peer).map_err(|e| e.to_string())?;
        let (first, last) = self.segment.bounds();
        let extent =
            editlog::verify(opened.file.as_ref(), first, last).map_err(|flaw| flaw.to_string())?;
        Content::read(opened.file.as_ref(), extent.content_bytes).map_err(|e| e.to_string())
    }

    async fn take(&self, peers: &Peers, peer: usize) -> Result<Repaired, String> {
        let from = peers.all.get(peer).map(|peer| peer.target().to_string()).unwrap_or_default();
        self.files().choose_copy(self.segment, peer).map_err(|error| error.to_string())?;
        let replace = |state: &engine::State, _: &engine::Facts| {
            engine::replace_damaged(state, self.segment, &from)
        };
        self.journal.change(replace).await.map_err(|failure| failure.to_string())?;
        Ok(Repaired::Healed)
    }

    fn files(&self) -> &JournalFiles {
        self.journal.files()
    }
}

/// Length and digest of a segment's content.
pub(super) type Identity = (u64, Digest);

/// A peer's copy of a segment, in which every checksum is valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Candidate {
    /// The index of the peer.
    pub(super) peer: usize,
    pub(super) identity: Identity,
    /// Whether the copy matches the record that was made while the local segment was intact.
    pub(super) recorded: bool,
}

/// The decision about a segment that seems to be damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Choice {
    /// Use the copy from the peer with this index.
    Take(usize),
    /// The local copy is correct, and its scrub record is wrong.
    Ours,
    /// No intact copy could be fetched from any peer.
    NoCopy,
    /// The copies differ, and no version has a majority.
    Disagreement,
}

/// Chooses the copy to use. A copy that matches the local record wins. Failing that, the local file
/// is kept if it matches a peer's copy. Otherwise a majority of all nodes must have the same copy
/// or, if there is no record, all fetched copies must be identical.
///
/// `ours` identifies the local content, if all its checksums are valid.
pub(super) fn choose(
    nodes: usize,
    has_record: bool,
    ours: Option<Identity>,
    candidates: &[Candidate],
) -> Choice {
    if let Some(recorded) = candidates.iter().find(|candidate| candidate.recorded) {
        return Choice::Take(recorded.peer);
    }
    if candidates.is_empty() {
        return Choice::NoCopy;
    }
    // The scrub record is only local, and may describe an earlier version of the segment. A peer is
    // very unlikely to have identical corruption, so a matching copy shows that the local file is
    // correct.
    if candidates.iter().any(|candidate| Some(candidate.identity) == ours) {
        return Choice::Ours;
    }
    let same = |identity| candidates.iter().filter(move |other| other.identity == identity).count();
    let agree = |one: &&Candidate| {
        let count = same(one.identity);
        count >= majority(nodes) || (count == candidates.len() && !has_record)
    };
    match candidates.iter().find(agree) {
        Some(one) => Choice::Take(one.peer),
        None => Choice::Disagreement,
    }
}

/// The outcome of a successful repair.
pub(super) enum Repaired {
    /// A peer's copy has replaced the segment. The damaged file is kept next to it.
    Healed,
    /// The segment turned out to be intact.
    NotNeeded,
}

#[cfg(test)]
mod tests {
    use super::Choice::{Disagreement, NoCopy, Ours, Take};
    use super::*;

    fn id(name: u8) -> Identity {
        (100, Digest([name; 16]))
    }

    fn copies(names: &[u8], recorded: Option<u8>) -> Vec<Candidate> {
        let one = |(peer, name): (usize, &u8)| Candidate {
            peer,
            identity: id(*name),
            recorded: recorded == Some(*name),
        };
        names.iter().enumerate().map(one).collect()
    }

    #[test]
    fn recorded_data_is_taken_from_any_node_that_has_it() {
        assert_eq!(choose(3, true, None, &copies(&[1, 2], Some(2))), Take(1));
        assert_eq!(choose(5, true, Some(id(1)), &copies(&[1, 1, 2], Some(2))), Take(2));
    }

    #[test]
    fn without_a_record_all_copies_must_agree() {
        assert_eq!(choose(3, false, None, &copies(&[1], None)), Take(0));
        assert_eq!(choose(3, false, None, &copies(&[1, 1], None)), Take(0));
        assert_eq!(choose(3, false, None, &copies(&[1, 2], None)), Disagreement);
        assert_eq!(choose(5, false, None, &copies(&[1, 2, 2], None)), Disagreement);
        assert_eq!(choose(5, false, None, &copies(&[1, 2, 2, 2], None)), Take(1));
        assert_eq!(choose(3, false, None, &[]), NoCopy);
    }

    #[test]
    fn overriding_the_record_requires_a_majority_of_all_nodes() {
        assert_eq!(choose(3, true, None, &copies(&[1], None)), Disagreement);
        assert_eq!(choose(3, true, None, &copies(&[1, 1], None)), Take(0));
        assert_eq!(choose(3, true, Some(id(9)), &copies(&[1], None)), Disagreement);
    }

    #[test]
    fn local_copy_overrides_the_record_if_a_peer_has_the_same_copy() {
        assert_eq!(choose(3, true, Some(id(1)), &copies(&[1], None)), Ours);
        assert_eq!(choose(3, true, Some(id(1)), &copies(&[2, 1], None)), Ours);
        assert_eq!(choose(3, true, Some(id(1)), &[]), NoCopy);
    }
}
