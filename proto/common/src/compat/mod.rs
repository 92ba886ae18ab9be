//! Preserves compatibility with earlier releases: deprecated names, and the conversions between the
//! public overview types and the cluster model. The daemons use the conversions for
//! `/overview.json` and for JournalNode reports. Programs written against an earlier release still
//! compile, because each item remains reachable at its old path.

mod from_overview;
mod overview_methods;
mod to_overview;

#[cfg(feature = "tls")]
use std::sync::Arc;

use crate::supervisor::Watchdog;
#[cfg(feature = "tls")]
use crate::tls::{Renewed, TlsError};

pub use overview_methods::SharedOverview;
pub use to_overview::overview_data;

impl Watchdog {
    /// The former name of [`Self::tick`].
    #[deprecated(note = "renamed to `tick`")]
    pub fn turned(&mut self) {
        self.tick();
    }
}

#[cfg(feature = "tls")]
impl<T: Send + Sync + 'static> Renewed<T> {
    /// The former name of [`Self::refresh`].
    #[deprecated(note = "renamed to `refresh`")]
    pub fn look(&self) -> Result<Arc<T>, TlsError> {
        self.refresh()
    }
}
