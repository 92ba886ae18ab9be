//! The set-ups that the benchmark compares.

use anyhow::{Context, Result};
use failover::tools::doctor::clients::settings_for_daemons;

use crate::hadoop::{FailoverControllerKind, JournalNodeKind, Release, Site};

/// The daemons of a cluster, their site files and their supervision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setup {
    /// Hadoop's daemons with the user's site files.
    Hadoop,
    /// `journalnode` and `zkfc-rs` with the user's site files.
    Swapped,
    /// Hadoop's daemons with `shell(/bin/true)`, the client keys and the NameNode's unit.
    HadoopAtBest,
    /// The set-up of `docs/power-loss.md`: self-fencing, the client keys and all units.
    Recommended,
}

impl Setup {
    /// All set-ups, in the order of the report.
    pub const ALL: [Self; 4] = [Self::Hadoop, Self::Swapped, Self::HadoopAtBest, Self::Recommended];

    /// Returns the name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Hadoop => "hadoop",
            Self::Swapped => "swapped",
            Self::HadoopAtBest => "hadoop-at-best",
            Self::Recommended => "recommended",
        }
    }

    pub(super) fn daemons(self) -> (FailoverControllerKind, JournalNodeKind) {
        match self {
            Self::Hadoop | Self::HadoopAtBest => {
                (FailoverControllerKind::Java, JournalNodeKind::Java)
            }
            Self::Swapped | Self::Recommended => {
                (FailoverControllerKind::Rust, JournalNodeKind::Rust)
            }
        }
    }

    pub(super) fn has_namenode_unit(self) -> bool {
        matches!(self, Self::HadoopAtBest | Self::Recommended)
    }

    /// Returns the additions to the user's site files, for the daemons.
    pub(super) fn site(self, release: Release) -> Result<Site> {
        let mut site =
            if self == Self::Recommended { Site::with_self_fencing() } else { Site::new() };
        if self == Self::HadoopAtBest {
            site.set("dfs.ha.fencing.methods", "sshfence\nshell(/bin/true)");
        }
        if self.has_namenode_unit() {
            let version = release.hadoop.to_string();
            let settings = settings_for_daemons(&version, self == Self::HadoopAtBest);
            for (key, value) in settings.context(version)? {
                site.set(key, value);
            }
        }
        site.with_release(release);
        Ok(site)
    }
}
