use std::path::Path;

use anyhow::Result;

use crate::hadoop::Release;
use crate::zookeeper::{Chroot, ZooKeeperEnsemble, ZooKeeperServer};

/// The ZooKeeper of a cluster.
#[derive(Debug)]
pub(super) enum Coordination {
    /// A part of the server that all scenarios share.
    Chroot(Chroot),
    /// One server.
    Single(ZooKeeperServer),
    /// Three voters and an observer.
    Ensemble(ZooKeeperEnsemble),
}

impl Coordination {
    /// Starts one server of that release under `root`.
    pub(super) fn single(root: &Path, release: Release) -> Result<Self> {
        let mut server = ZooKeeperServer::new("zookeeper", root)?;
        server.run_release(release).start()?;
        Ok(Self::Single(server))
    }

    /// Starts three voters and an observer of that release under `root`.
    pub(super) fn ensemble(root: &Path, release: Release) -> Result<Self> {
        Ok(Self::Ensemble(ZooKeeperEnsemble::start_release(root, release)?))
    }

    /// Returns the connection string for clients.
    pub(super) fn quorum(&self) -> String {
        match self {
            Self::Chroot(chroot) => chroot.address(),
            Self::Single(server) => server.address().to_string(),
            Self::Ensemble(ensemble) => ensemble.quorum(),
        }
    }
}
