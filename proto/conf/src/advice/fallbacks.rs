//! Settings that a daemon cannot honour.
//!
//! All hosts share the site files, so a refusal to start would affect all daemons at once. A daemon
//! therefore refuses only if it would otherwise admit callers whom a setting excludes, or lock out
//! the NameNodes.

use std::borrow::Cow;
use std::fmt::Display;

use crate::configuration::{Configuration, UnusableSetting};
use crate::error::ConfError;

/// Records unusable settings. The daemons log the records at startup, and `journalnode check` and
/// `zkfc-rs doctor` list them.
pub trait Fallbacks {
    /// Records that the daemon works without a setting.
    fn note_ignored(&self, key: &str, message: impl Display);

    /// Records that a setting disables a function that NameNodes need.
    fn note_broken(&self, key: &str, message: impl Display);

    /// Records a restriction that the daemon cannot enforce. A JournalNode then does not start, and
    /// a controller refuses all RPC callers.
    fn note_unenforceable(&self, key: &str, message: impl Display);

    /// Returns the key and the message of a restriction that the daemon cannot enforce.
    fn unenforceable(&self) -> Option<(String, String)>;

    /// Returns the message that [`note_broken`](Self::note_broken) has recorded for a key.
    fn broken(&self, key: &str) -> Option<String>;

    /// Runs `read` with the default in place of each invalid value. `read` must not read a key
    /// whose default grants more access than another value.
    fn defaulting<T>(
        &self,
        read: impl Fn(&Configuration) -> Result<T, ConfError>,
    ) -> Result<T, ConfError>;

    /// Returns the value of `result`, or records its error together with the consequence.
    fn tolerate<T>(
        &self,
        key: &str,
        result: Result<T, impl Display>,
        consequence: &str,
    ) -> Option<T> {
        result.map_err(|error| self.note_ignored(key, format!("{error}; {consequence}"))).ok()
    }
}

fn ignored(key: &str, message: impl Display) -> UnusableSetting {
    UnusableSetting {
        key: key.to_owned(),
        message: message.to_string(),
        is_severe: false,
        is_unenforceable: false,
    }
}

impl Fallbacks for Configuration {
    fn note_ignored(&self, key: &str, message: impl Display) {
        self.note_unusable(ignored(key, message));
    }

    fn note_broken(&self, key: &str, message: impl Display) {
        self.note_unusable(UnusableSetting { is_severe: true, ..ignored(key, message) });
    }

    fn note_unenforceable(&self, key: &str, message: impl Display) {
        let setting = ignored(key, message);
        self.note_unusable(UnusableSetting { is_severe: true, is_unenforceable: true, ..setting });
    }

    fn unenforceable(&self) -> Option<(String, String)> {
        let found = self.unusable().into_iter().find(|setting| setting.is_unenforceable)?;
        Some((found.key, found.message))
    }

    fn broken(&self, key: &str) -> Option<String> {
        let mut settings = self.unusable().into_iter();
        settings.find(|setting| setting.is_severe && setting.key == key).map(|found| found.message)
    }

    fn defaulting<T>(
        &self,
        read: impl Fn(&Configuration) -> Result<T, ConfError>,
    ) -> Result<T, ConfError> {
        let mut conf = Cow::Borrowed(self);
        loop {
            let error = match read(&conf) {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            let Some(key) = error.key().filter(|key| !conf.is_default(key)) else {
                return Err(error);
            };
            let problem = conf.explain(&error, Some(key));
            self.note_ignored(key, format!("{problem}; the value is ignored"));
            conf.to_mut().reset(key);
        }
    }
}
