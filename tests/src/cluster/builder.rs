//! The settings that a cluster has on every backend.

use std::path::{Path, PathBuf};

use crate::hadoop::{FailoverControllerKind, JournalNodeKind, Release, Site};

/// The settings of a cluster before its hosts, ports and files exist. The backend `B` adds its own
/// settings and the method `build`.
#[derive(Debug)]
#[must_use]
pub struct ClusterBuilder<B> {
    pub(super) root: PathBuf,
    pub(super) journalnodes: Vec<JournalNodeKind>,
    pub(super) controllers: Vec<FailoverControllerKind>,
    /// The scenario's properties, which take precedence over the backend's properties.
    pub(super) site: Site,
    pub(super) backend: B,
}

impl<B> ClusterBuilder<B> {
    pub(super) fn new(root: &Path, backend: B) -> Self {
        Self {
            root: root.to_owned(),
            journalnodes: vec![JournalNodeKind::Rust; 3],
            controllers: Vec::new(),
            site: Site::new(),
            backend,
        }
    }

    /// Sets the kind of each JournalNode. By default, three nodes run `journalnode`.
    pub fn journalnodes(mut self, kinds: impl IntoIterator<Item = JournalNodeKind>) -> Self {
        self.journalnodes = kinds.into_iter().collect();
        self
    }

    /// Enables automatic failover, with one NameNode for each of these controllers.
    pub fn controllers(mut self, kinds: impl IntoIterator<Item = FailoverControllerKind>) -> Self {
        self.controllers = kinds.into_iter().collect();
        self
    }

    /// Sets the release of Hadoop's daemons, Hadoop's client and ZooKeeper.
    pub fn release(mut self, release: Release) -> Self {
        self.site.with_release(release);
        self
    }

    /// Sets a property for every daemon and client.
    pub fn set(mut self, name: &str, value: impl ToString) -> Self {
        self.site.set(name, value);
        self
    }

    /// Sets all properties of `site`, and its release and its tickets if it has any.
    pub fn set_all(mut self, site: &Site) -> Self {
        self.site.extend(site);
        self
    }
}
