//! Downloads segments from the `/getJournal` endpoint of other JournalNodes, for `acceptRecovery`,
//! the syncer and the scrubber.

mod segment_fetcher;
pub mod segment_url;

pub use segment_fetcher::{FetchError, SegmentFetcher};
