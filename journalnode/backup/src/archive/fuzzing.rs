//! Invariants that the archive's parsers must uphold for any input. `scripts/fuzz archive` tests
//! them.

use std::io::Cursor;

use journalnode_log::editlog::operation::{Bookkeeping, Meaning};
use journalnode_log::editlog::{Op, encode_op};
use journalnode_log::types::{LayoutVersion, TxId};

use super::catalog::Catalog;
use super::namespace::Namespace;
use super::restorer::ImageFacts;
use super::store::Object;
use super::{reservation, snapshots};

/// Parses the input as an operation, a listing, an fsimage's metadata and an fsimage. Panics if an
/// invariant is violated.
pub fn check_archive_input(input: &[u8]) {
    if let Some((opcode, fields)) = input.split_first() {
        check_operation(&Op { txid: TxId(1), bytes: encode_op(*opcode, TxId(1), fields).into() });
    }
    let text = String::from_utf8_lossy(input);
    check_listing(&text);
    snapshots::time_of(&text);
    if let Ok(namespace) = serde_json::from_slice::<Namespace>(input) {
        let written = serde_json::to_vec(&namespace).unwrap_or_default();
        assert_eq!(serde_json::from_slice(&written).ok(), Some(namespace.clone()));
        assert!(Namespace::is_folder(&namespace.folder()));
    }
    assert!(ImageFacts::read(Cursor::new(input)).is_ok());
}

fn check_operation(op: &Op) {
    if let Some(change) = Meaning::of(op).change {
        assert!(!change.to_string().is_empty());
    }
    if let Some(Bookkeeping::FileClosed(blocks)) = Bookkeeping::of(op) {
        assert!(blocks.len() * 24 <= op.bytes.len());
    }
    let twice = [op.clone(), op.clone()];
    assert_eq!(reservation::restored_by_ms(&twice, LayoutVersion::CURRENT), None);
}

fn check_listing(names: &str) {
    let object = |name: &str| Object { name: name.to_owned(), bytes: 1, written_ms: 1 };
    let catalog = Catalog::of(&names.lines().map(object).collect::<Vec<_>>());
    let is_listed = |name: String| names.lines().any(|listed| listed == name);
    assert!(catalog.pieces.iter().all(|piece| is_listed(piece.name())));
    assert!(catalog.images.iter().all(|image| is_listed(image.name())));
    for (piece, is_replaced) in catalog.with_replaced() {
        assert_eq!(is_replaced, catalog.replacement(piece).is_some(), "{catalog:?}");
    }
    for range in catalog.ranges() {
        let route = catalog.route_to(range.last, range.last);
        assert!(route.is_ok(), "{catalog:?}");
        let Ok((image, pieces)) = route else { continue };
        let reached = pieces.iter().fold(image.txid, |reached, piece| {
            assert!(piece.first <= reached.next() && reached < piece.last, "{catalog:?}");
            piece.last
        });
        assert!(reached >= range.last, "{catalog:?}");
    }
    for (first, _) in catalog.gaps() {
        assert!(catalog.route_to(first, first).is_err(), "{catalog:?}");
    }
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;
    use rand::rngs::StdRng;
    use rand::{Rng, SeedableRng};

    use super::*;

    #[test]
    fn any_set_of_overlapping_objects_restores_what_it_lists() {
        for seed in 0..2000 {
            let mut random = StdRng::seed_from_u64(seed);
            let mut names = (0..random.random_range(0..12)).map(|_| {
                let first: u64 = random.random_range(0..30);
                let last = first + random.random_range(0..12);
                match random.random_range(0..4) {
                    0 => format!("images/{first:020}-a.zst\nimages/{first:020}-a.json"),
                    1 => format!("open/{first:020}-{last:020}.zst"),
                    _ => format!("edits/{first:020}-{last:020}.zst"),
                }
            });
            check_archive_input(names.join("\n").as_bytes());
        }
    }
}
