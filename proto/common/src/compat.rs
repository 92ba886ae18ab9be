//! Deprecated methods.

#[cfg(feature = "tls")]
use std::sync::Arc;

use crate::supervisor::Watchdog;
#[cfg(feature = "tls")]
use crate::tls::{Renewed, TlsError};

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
