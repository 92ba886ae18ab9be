use std::collections::HashSet;

use anyhow::{Result, bail};
use journalnode_log::types::TxId;

use super::store::{Object, Store};

/// A range of the edit log that is stored as one object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Piece {
    pub(crate) first: TxId,
    pub(crate) last: TxId,
    /// Whether this range of edits is a complete, finalized segment.
    pub(crate) is_finished: bool,
    pub(crate) bytes: u64,
    pub(crate) written_ms: u64,
}

/// A checkpoint of the namespace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Image {
    /// The last transaction in the fsimage.
    pub(crate) txid: TxId,
    /// The MD5 of the fsimage, in Hadoop's format.
    pub(crate) md5: String,
    pub(crate) bytes: u64,
    pub(crate) written_ms: u64,
}

/// A range of restore points. It starts at an fsimage and ends before the first missing
/// transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RestorableRange {
    /// The fsimage at which the range starts.
    pub(crate) image: Image,
    /// The last transaction.
    pub(crate) last: TxId,
    /// The time at which the last transaction was archived.
    pub(crate) until_ms: u64,
}

/// The fsimages and edits that a timeline contains.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Catalog {
    /// The complete fsimages, the oldest first.
    pub(crate) images: Vec<Image>,
    /// The archived ranges of edits, sorted by their first transaction. The ranges may overlap.
    pub(crate) pieces: Vec<Piece>,
}

const EDITS: &str = "edits/";
const OPEN: &str = "open/";
const IMAGES: &str = "images/";

/// Parses a transaction ID in canonical form only, so that the object's name can be rebuilt from
/// the ID.
fn parse_txid(text: &str) -> Option<TxId> {
    let is_canonical = text.len() == 20 && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|txid| is_canonical && *txid < i64::MAX / 2).map(TxId)
}

impl Piece {
    /// Returns the name of the object that stores this range of edits.
    pub(crate) fn name(&self) -> String {
        let folder = if self.is_finished { EDITS } else { OPEN };
        format!("{folder}{:020}-{:020}.zst", self.first.0, self.last.0)
    }

    fn of(object: &Object) -> Option<Self> {
        let finished = object.name.strip_prefix(EDITS);
        let name = finished.or_else(|| object.name.strip_prefix(OPEN))?;
        let (first, last) = name.strip_suffix(".zst")?.split_once('-')?;
        let (first, last) = (parse_txid(first)?, parse_txid(last)?);
        let Object { bytes, written_ms, .. } = *object;
        let is_finished = finished.is_some();
        (first <= last).then_some(Self { first, last, is_finished, bytes, written_ms })
    }
}

impl Image {
    /// Returns the name of the object that stores the fsimage.
    pub(crate) fn name(&self) -> String {
        self.with(".zst")
    }

    /// Returns the name of the object that stores the fsimage's VERSION data.
    pub(crate) fn description(&self) -> String {
        self.with(".json")
    }

    fn with(&self, suffix: &str) -> String {
        format!("{IMAGES}{:020}-{}{suffix}", self.txid.0, self.md5)
    }

    fn of(object: &Object) -> Option<Self> {
        let name = object.name.strip_prefix(IMAGES)?.strip_suffix(".zst")?;
        let (txid, md5) = name.split_once('-')?;
        let Object { bytes, written_ms, .. } = *object;
        Some(Self { txid: parse_txid(txid)?, md5: md5.to_owned(), bytes, written_ms })
    }
}

impl Catalog {
    /// Lists the content of a timeline.
    pub(crate) async fn read(timeline: &Store) -> Result<Self> {
        Ok(Self::of(&timeline.objects().await?))
    }

    pub(super) fn of(objects: &[Object]) -> Self {
        let names: HashSet<_> = objects.iter().map(|object| &object.name).collect();
        let is_described = |image: &Image| names.contains(&image.description());
        let mut images: Vec<_> =
            objects.iter().filter_map(Image::of).filter(is_described).collect();
        images.sort_by_key(|image| (image.txid, image.written_ms));
        let mut pieces: Vec<_> = objects.iter().filter_map(Piece::of).collect();
        pieces.sort_by_key(|piece| (piece.first, piece.last));
        Self { images, pieces }
    }

    /// Adds a newly stored range of edits to the catalog.
    pub(crate) fn add(&mut self, piece: Piece) {
        let at =
            self.pieces.partition_point(|one| (one.first, one.last) < (piece.first, piece.last));
        self.pieces.insert(at, piece);
    }

    /// Returns the newest finalized segment.
    pub(crate) fn newest_finished(&self) -> Option<&Piece> {
        self.pieces.iter().filter(|piece| piece.is_finished).max_by_key(|piece| piece.last)
    }

    /// Returns the contiguous ranges of edits that follow an fsimage, up to `until` or as far as
    /// possible. Each range adds at least one transaction.
    pub(crate) fn pieces_after(&self, image: TxId, until: Option<TxId>) -> Vec<&Piece> {
        let (mut next, mut found) = (image.next(), Vec::new());
        let mut rest = self.pieces.as_slice();
        while until.is_none_or(|until| next <= until) {
            let reach = rest.partition_point(|piece| piece.first <= next);
            let (candidates, later) = rest.split_at(reach);
            let best = candidates.iter().filter(|piece| piece.last >= next);
            // If two candidates end at the same transaction, prefer the finalized segment.
            let Some(best) = best.max_by_key(|piece| (piece.last, piece.is_finished)) else {
                break;
            };
            next = best.last.next();
            found.push(best);
            // No candidate extends further than `best`, so the next search can skip them all.
            if candidates.iter().all(|piece| piece.last < next) {
                rest = later;
            }
        }
        found
    }

    /// Returns the restorable ranges, the oldest first. An fsimage that can be reached by replaying
    /// edits from an older fsimage starts no new range; it only makes a restore faster.
    pub(crate) fn ranges(&self) -> Vec<RestorableRange> {
        let mut moments: Vec<RestorableRange> = Vec::new();
        for image in &self.images {
            if moments.last().is_none_or(|before| before.last < image.txid) {
                moments.push(self.range_after(image));
            }
        }
        moments
    }

    /// Returns the range that can be restored from one fsimage.
    pub(crate) fn range_after(&self, image: &Image) -> RestorableRange {
        let last = self.pieces_after(image.txid, None).pop();
        RestorableRange {
            last: last.map_or(image.txid, |piece| piece.last),
            until_ms: last.map_or(image.written_ms, |piece| piece.written_ms),
            image: image.clone(),
        }
    }

    /// Returns the archived range of edits that ends at the highest transaction ID.
    pub(crate) fn newest(&self) -> Option<&Piece> {
        self.pieces.iter().max_by_key(|piece| (piece.last, piece.is_finished))
    }

    /// Returns the ranges of transactions that cannot be restored because edits are missing.
    pub(crate) fn gaps(&self) -> Vec<(TxId, TxId)> {
        let moments = self.ranges();
        let ends = moments.iter().skip(1).map(|next| next.image.txid.previous());
        let ends = ends.chain(self.newest().map(|piece| piece.last));
        let gaps = moments.iter().map(|moment| moment.last.next()).zip(ends);
        gaps.filter(|(first, last)| first <= last).collect()
    }

    /// Returns the finalized segment that supersedes a part of an in-progress segment.
    pub(crate) fn replacement(&self, part: &Piece) -> Option<&Piece> {
        let segment = self.last_segment_begun_by(part.first)?;
        (!part.is_finished && part.last <= segment.last).then_some(segment)
    }

    /// Returns the last finalized segment that has any of the transactions `first` to `last`.
    pub(crate) fn overlapping_segment(&self, first: TxId, last: TxId) -> Option<&Piece> {
        self.last_segment_begun_by(last).filter(|segment| segment.last >= first)
    }

    /// Returns the last finalized segment that begins at or before `txid`.
    fn last_segment_begun_by(&self, txid: TxId) -> Option<&Piece> {
        let earlier = &self.pieces[..self.pieces.partition_point(|one| one.first <= txid)];
        earlier.iter().rfind(|one| one.is_finished)
    }

    /// Returns each object with whether a finalized segment supersedes it. Calling
    /// [`Self::replacement`] for each part would take quadratic time while no segment is finalized.
    pub(crate) fn with_replaced(&self) -> impl Iterator<Item = (&Piece, bool)> {
        let mut end = None;
        self.pieces.chunk_by(|one, next| one.first == next.first).flat_map(move |pieces| {
            end = pieces.iter().rfind(|one| one.is_finished).map(|segment| segment.last).or(end);
            pieces.iter().map(move |piece| (piece, !piece.is_finished && Some(piece.last) <= end))
        })
    }

    /// Returns the objects that no finalized segment supersedes.
    pub(crate) fn current(&self) -> impl Iterator<Item = &Piece> {
        self.with_replaced().filter(|(_, is_replaced)| !is_replaced).map(|(piece, _)| piece)
    }

    /// Returns the newest fsimage from which `txid` can be reached, and the edits to replay up to
    /// `txid`. The fsimage contains no transaction after `before`.
    pub(crate) fn route_to(&self, txid: TxId, before: TxId) -> Result<(&Image, Vec<&Piece>)> {
        let is_candidate = |image: &&Image| image.txid <= txid && image.txid <= before;
        for image in self.images.iter().rev().filter(is_candidate) {
            let pieces = self.pieces_after(image.txid, Some(txid));
            if image.txid == txid || pieces.last().is_some_and(|piece| piece.last >= txid) {
                return Ok((image, pieces));
            }
        }
        let range = |one: &RestorableRange| format!("{} to {}", one.image.txid, one.last);
        let ranges: Vec<_> = self.ranges().iter().map(range).collect();
        if ranges.is_empty() {
            bail!(
                "transaction {txid} cannot be restored, because the timeline has no complete \
                 fsimage"
            );
        }
        bail!(
            "transaction {txid} cannot be restored; the archive covers transactions {}",
            ranges.join(" and ")
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn catalog(names: &[&str]) -> Catalog {
        let object = |(at, name): (usize, &&str)| Object {
            name: (*name).to_owned(),
            bytes: 1,
            written_ms: at as u64,
        };
        Catalog::of(&names.iter().enumerate().map(object).collect::<Vec<_>>())
    }

    fn edits(first: i64, last: i64) -> String {
        format!("edits/{first:020}-{last:020}.zst")
    }

    fn ranges(pieces: &[&Piece]) -> Vec<(i64, i64)> {
        pieces.iter().map(|piece| (piece.first.0, piece.last.0)).collect()
    }

    #[test]
    fn object_names_round_trip() {
        let catalog = catalog(&[
            &edits(1, 9),
            "open/00000000000000000010-00000000000000000012.zst",
            "images/00000000000000000005-ab.zst",
            "images/00000000000000000005-ab.json",
            "images/00000000000000000007-cd.zst",
            "edits/x.zst",
            "edits/00000000000000000010-00000000000000000001.zst",
            "notes.txt",
        ]);
        let names: Vec<_> = catalog.pieces.iter().map(Piece::name).collect();
        assert_eq!(
            names,
            [edits(1, 9), "open/00000000000000000010-00000000000000000012.zst".to_owned()]
        );
        assert_eq!(catalog.images.len(), 1, "the other one has no description yet");
        assert_eq!(catalog.images[0].name(), "images/00000000000000000005-ab.zst");
    }

    #[test]
    fn finalized_segments_are_preferred_and_overlaps_are_tolerated() {
        let open = |first: i64, last: i64| format!("open/{first:020}-{last:020}.zst");
        let catalog = catalog(&[
            &edits(1, 9),
            &edits(10, 20),
            &open(10, 12),
            &open(10, 20),
            &open(13, 25),
            &open(21, 23),
            &open(24, 30),
            &open(40, 50),
        ]);
        let way = catalog.pieces_after(TxId(3), None);
        assert_eq!(ranges(&way), [(1, 9), (10, 20), (13, 25), (24, 30)]);
        assert!(way[1].is_finished);
        assert_eq!(ranges(&catalog.pieces_after(TxId(3), Some(TxId(15)))), [(1, 9), (10, 20)]);
        assert_eq!(ranges(&catalog.pieces_after(TxId(30), None)), []);
    }

    #[test]
    fn only_gapless_ranges_are_restorable() {
        let catalog = catalog(&[
            "images/00000000000000000005-a.zst",
            "images/00000000000000000005-a.json",
            "images/00000000000000000008-b.zst",
            "images/00000000000000000008-b.json",
            "images/00000000000000000050-c.zst",
            "images/00000000000000000050-c.json",
            &edits(6, 9),
            &edits(40, 60),
        ]);
        let moments: Vec<_> =
            catalog.ranges().iter().map(|one| (one.image.txid.0, one.last.0)).collect();
        assert_eq!(moments, [(5, 9), (50, 60)]);
        assert_eq!(catalog.gaps(), [(TxId(10), TxId(49))]);
        assert_eq!(
            catalog.route_to(TxId(9), TxId(9)).unwrap().0.txid,
            TxId(8),
            "the nearest image"
        );
        assert_eq!(catalog.route_to(TxId(7), TxId(7)).unwrap().0.txid, TxId(5));
        assert_eq!(catalog.route_to(TxId(50), TxId(50)).unwrap().1, Vec::<&Piece>::new());
        for missing in [4, 20, 61] {
            let error = catalog.route_to(TxId(missing), TxId(missing)).unwrap_err().to_string();
            assert!(error.contains("5 to 9 and 50 to 60"), "{error}");
        }
    }
}
