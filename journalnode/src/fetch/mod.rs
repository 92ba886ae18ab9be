//! Downloads segments from the `/getJournal` endpoint of other JournalNodes, for `acceptRecovery`,
//! the syncer and the scrubber.

mod segment_fetcher;
pub(crate) mod segment_url;

pub use hadoop_health::web::{ClientLogin, Credentials, KerberosLogin};
pub(crate) use hadoop_health::web::{HttpClient, root_cause};
pub(crate) use segment_fetcher::content_length;
pub use segment_fetcher::{FetchError, SegmentFetcher};
