//! Deprecated methods, kept so that programs written against an earlier release still compile.

use std::ffi::OsStr;
use std::sync::Arc;

use crate::engine::{SegmentDamage, State};
use crate::fetch::{Credentials, SegmentFetcher};
use crate::http::{HttpListener, HttpServer, KnownCallers};
use crate::journal::{FrozenJournal, Journal, WriterRelation};
use crate::node::{JournalNode, NodeError};
use crate::rpc::QJournalProtocol;
use crate::sync::{SyncTrigger, Syncers};
use crate::tools::Tools;
use crate::tools::verify::Problem;
use crate::types::SegmentFile;

impl State {
    /// Returns the damage of a segment if [`SegmentDamage::withheld`] is set.
    #[deprecated(note = "damaged segments are always served; use `damaged_segments`")]
    pub fn withheld(&self, file: SegmentFile) -> Option<&SegmentDamage> {
        self.damaged_segments.get(&file).filter(|damage| damage.withheld)
    }
}

impl SegmentFetcher {
    /// The former name of [`Self::with_credentials`].
    #[deprecated(note = "renamed to `with_credentials`")]
    #[must_use]
    pub fn showing(self, credentials: &Credentials) -> Self {
        self.with_credentials(credentials)
    }

    /// The former name of [`Self::with_reserve`].
    #[deprecated(note = "renamed to `with_reserve`")]
    #[must_use]
    pub fn reserving(self, reserve_bytes: u64) -> Self {
        self.with_reserve(reserve_bytes)
    }
}

impl HttpServer {
    /// The former name of [`Self::listeners`].
    #[deprecated(note = "renamed to `listeners`")]
    pub fn entrances(&self) -> impl Iterator<Item = &HttpListener> {
        self.listeners()
    }

    /// The former name of [`Self::main_listener`].
    #[deprecated(note = "renamed to `main_listener`")]
    pub fn main_entrance(&self) -> &HttpListener {
        self.main_listener()
    }
}

impl Journal {
    /// The former name of [`Self::freeze`].
    #[deprecated(note = "renamed to `freeze`")]
    pub async fn hold_still(&self) -> FrozenJournal<'_> {
        self.freeze().await
    }

    /// The former name of [`Self::take_ownership`].
    #[deprecated(note = "renamed to `take_ownership`")]
    pub async fn take_up(&self) {
        self.take_ownership().await;
    }

    /// The former name of [`Self::writer_relation`].
    #[deprecated(note = "renamed to `writer_relation`")]
    pub fn standing(&self) -> WriterRelation {
        self.writer_relation()
    }
}

impl JournalNode {
    /// The former name of [`Self::set_handed_over`].
    #[deprecated(note = "renamed to `set_handed_over`")]
    pub fn set_left(&self, left: bool) {
        self.set_handed_over(left);
    }

    /// The former name of [`Self::find_journal`].
    #[deprecated(note = "renamed to `find_journal`")]
    pub async fn journal_anywhere(&self, name: &str) -> Result<Arc<Journal>, NodeError> {
        self.find_journal(name).await
    }

    /// The former name of [`Self::relation_of_unloaded`].
    #[deprecated(note = "renamed to `relation_of_unloaded`")]
    pub fn standing_of_untouched(&self) -> WriterRelation {
        self.relation_of_unloaded()
    }
}

impl QJournalProtocol {
    /// The former name of [`Self::with_known_callers`].
    #[deprecated(note = "renamed to `with_known_callers`")]
    pub fn telling(self, callers: Option<Arc<KnownCallers>>) -> Self {
        self.with_known_callers(callers)
    }
}

impl Syncers {
    /// The former name of [`Self::with_credentials`].
    #[deprecated(note = "renamed to `with_credentials`")]
    #[must_use]
    pub fn showing(self, credentials: &Credentials) -> Self {
        self.with_credentials(credentials)
    }
}

impl SyncTrigger {
    /// The former name of [`Self::should_start`].
    #[deprecated(note = "renamed to `should_start`")]
    pub fn fires(&self, names_nameservice: bool) -> bool {
        self.should_start(names_nameservice)
    }
}

impl Tools {
    /// The former name of [`Self::is_tool_command`].
    #[deprecated(note = "renamed to `is_tool_command`")]
    pub fn are_meant(first_argument: Option<&OsStr>) -> bool {
        Self::is_tool_command(first_argument)
    }
}

impl Problem {
    /// The former name of [`Self::is_explained_by_writer`].
    #[deprecated(note = "renamed to `is_explained_by_writer`")]
    pub fn is_of_the_tail(&self) -> bool {
        self.is_explained_by_writer()
    }
}
