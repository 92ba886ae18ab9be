//! Decides which fsimages can be deleted to save space.
//!
//! If an fsimage can be reproduced by replaying edits from an older fsimage, its only purpose is to
//! make a restore faster. Deleting it does not remove any restore point.

use std::collections::HashSet;

use super::catalog::{Catalog, Image};

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;

/// The second newest fsimage is kept as a fallback in case the newest is damaged.
const NEWEST_KEPT: usize = 2;

/// Returns the surplus fsimages. One fsimage per six hours is kept for the last day, and one per
/// day before that.
pub(super) fn surplus_images(catalog: &Catalog, now_ms: u64) -> Vec<Image> {
    let ranges = catalog.ranges();
    let mut periods = HashSet::new();
    let older = &catalog.images[..catalog.images.len().saturating_sub(NEWEST_KEPT)];
    let surplus = older.iter().filter(|image| {
        let is_recent = now_ms.saturating_sub(image.written_ms) < DAY_MS;
        let period_ms = if is_recent { 6 * HOUR_MS } else { DAY_MS };
        let is_first_of_period = periods.insert((is_recent, image.written_ms / period_ms));
        !is_first_of_period && ranges.iter().all(|range| range.image != **image)
    });
    surplus.cloned().collect()
}

#[cfg(test)]
mod tests {
    use journalnode_log::types::TxId;

    use super::*;
    use crate::archive::catalog::Piece;

    #[test]
    fn hourly_fsimages_are_thinned_to_daily_without_losing_restore_points() {
        let mut catalog = Catalog::default();
        for hour in 0..720 {
            let (txid, written_ms) = (TxId(hour * 10), hour.cast_unsigned() * HOUR_MS);
            catalog.images.push(Image { txid, md5: String::new(), bytes: 1, written_ms });
            let (first, last) = (txid.next(), TxId(txid.0 + 10));
            // The transactions after this gap can be restored only from the next fsimage.
            if hour != 100 {
                catalog.add(Piece { first, last, is_finished: true, bytes: 1, written_ms });
            }
            let before = catalog.ranges();
            let surplus = surplus_images(&catalog, written_ms);
            catalog.images.retain(|image| !surplus.contains(image));
            assert_eq!(catalog.ranges(), before);
        }
        assert_eq!(catalog.gaps(), [(TxId(1001), TxId(1009))]);
        assert!((31..=37).contains(&catalog.images.len()), "{}", catalog.images.len());
    }
}
