//! Tells how a daemon was started, so that advice names a command that works on its host.

use std::env;
use std::path::Path;

use serde::{Deserialize, Serialize};

/// The link that `systemctl enable hdfs-ha-namenode` creates.
const NAMENODE_UNIT_LINK: &str =
    "/etc/systemd/system/multi-user.target.wants/hdfs-ha-namenode.service";

/// What starts and stops a daemon.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Supervision {
    /// The unit from this project's packages.
    Systemd,
    /// Hadoop's scripts, which start this project's daemons through the shim.
    Scripts,
}

impl Supervision {
    /// Returns what has started this process. The units set the first variable, and the shim sets
    /// the second variable for both daemons.
    pub fn of_process() -> Option<Self> {
        [("NOTIFY_SOCKET", Self::Systemd), ("JOURNALNODE_PID_FILE", Self::Scripts)]
            .into_iter()
            .find_map(|(variable, found)| env::var_os(variable).map(|_| found))
    }

    /// Returns what starts the NameNode on this host.
    pub fn of_local_namenode() -> Self {
        if Path::new(NAMENODE_UNIT_LINK).is_symlink() { Self::Systemd } else { Self::Scripts }
    }
}
