//! The NameNode of this host, and its directories.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use hadoop_conf::Configuration;
use hadoop_conf::keys::SAFE_MODE_THRESHOLD;
use hadoop_conf::keys::{HA_NAMENODE_ID, NAMENODE_EDITS_DIR, NAMENODE_NAME_DIR};
use hadoop_conf::nameservices::effective_key;
use hadoop_conf::storage_directories::storage_directories;
use hadoop_ipc::net::{is_local_address, resolve};
use hadoop_process::host::files;
use itertools::Itertools;
use journalnode_log::storage::layout::before_restore;
use journalnode_log::storage::lock::holder;

use crate::archive::{CURRENT, Cluster, ClusterNameNode};

/// The NameNode that is configured to run on this host.
pub(crate) struct LocalNameNode {
    pub(crate) cluster: Cluster,
    pub(crate) name: String,
    /// The fsimage directories, followed by the directories that hold only edits.
    pub(crate) directories: Vec<PathBuf>,
    pub(crate) image_directories: usize,
    pub(crate) safe_mode_threshold: f64,
}

impl LocalNameNode {
    pub(crate) async fn find(conf: &Configuration, clusters: &[&Cluster]) -> Result<Self> {
        let (id, mut found) = (conf.trimmed(HA_NAMENODE_ID)?, Vec::new());
        for cluster in clusters {
            for namenode in &cluster.namenodes {
                let address = &namenode.configured.address;
                let addresses = resolve(&address.host, address.port).await.unwrap_or_default();
                if addresses.iter().any(|address| is_local_address(address.ip()))
                    && (id.is_none() || id == namenode.configured.namenode)
                {
                    found.push((cluster, namenode));
                }
            }
        }
        match found[..] {
            [(cluster, namenode)] => Self::of(conf, cluster, namenode),
            [] => {
                bail!("no NameNode is configured on this host; run this command on a NameNode host")
            }
            _ => bail!(
                "several NameNodes are configured on this host; select one with --journal JOURNAL \
                 or -D dfs.ha.namenode.id=ID"
            ),
        }
    }

    pub(crate) fn of(
        conf: &Configuration,
        cluster: &Cluster,
        namenode: &ClusterNameNode,
    ) -> Result<Self> {
        // Like a NameNode, copy the NameNode-specific (suffixed) keys to the generic keys, so that
        // `${…}` references resolve as they do in the NameNode.
        let mut conf = conf.clone();
        let nameservice = cluster.nameservice.as_deref().unwrap_or_default();
        for key in [NAMENODE_NAME_DIR, NAMENODE_EDITS_DIR] {
            let own =
                effective_key(&conf, key, nameservice, namenode.configured.namenode.as_deref());
            if let Some(value) = conf.string(&own)?.filter(|_| own != key) {
                conf.set(key, &value, &own);
            }
        }
        let listed = |key: &str| non_empty(key, storage_directories(&conf, key)?);
        let for_images = listed(NAMENODE_NAME_DIR)?;
        let image_directories = for_images.len();
        let directories: Vec<_> =
            for_images.into_iter().chain(listed(NAMENODE_EDITS_DIR)?).unique().collect();
        let threshold = if conf.raw(SAFE_MODE_THRESHOLD).is_some() {
            conf.float(SAFE_MODE_THRESHOLD)?
        } else {
            0.999
        };
        let (cluster, name) = (cluster.clone(), namenode.name.clone());
        Ok(Self { cluster, name, directories, image_directories, safe_mode_threshold: threshold })
    }

    /// Fails if a process has locked one of the directories. A starting NameNode locks them before
    /// it opens its RPC port.
    pub(crate) fn ensure_stopped(&self) -> Result<()> {
        match self.directories.iter().find(|directory| holder(directory).is_some()) {
            Some(locked) => bail!(
                "NameNode {} is running and holds the lock on {}. Stop the NameNode and its \
                 controller first",
                self.name,
                locked.display()
            ),
            None => Ok(()),
        }
    }

    /// Locks out other restores on this host until the returned value is dropped.
    pub(crate) fn lock(&self) -> Result<File> {
        let path = &self.directories[0];
        let directory = fs::create_dir_all(path).and_then(|()| File::open(path));
        let directory = directory.with_context(|| {
            format!("cannot open {}; run this command as the NameNode's user", path.display())
        })?;
        ensure!(directory.try_lock().is_ok(), "another restore is running in {}", path.display());
        Ok(directory)
    }

    /// Returns the content of the file `name` from each `current` directory that contains the file.
    pub(crate) fn read_current(&self, name: &str) -> impl Iterator<Item = String> {
        let read =
            move |directory: &PathBuf| files::read_small_text(directory.join(CURRENT).join(name));
        self.directories.iter().filter_map(move |directory| read(directory).ok())
    }
}

/// Renames `current`, if it exists, and passes the old and the new path to `on_moved`. Nothing is
/// ever deleted.
pub(crate) fn move_current_aside(
    directory: &Path,
    restore_ms: u64,
    on_moved: impl FnOnce(&Path, &Path),
) -> Result<()> {
    let current = directory.join(CURRENT);
    if !current.exists() {
        return Ok(());
    }
    let mut names = (0..).map(|second| before_restore(directory, restore_ms + second * 1000));
    let aside = names
        .find(|name| !name.exists())
        .context("cannot find an unused name for the old directory")?;
    fs::rename(&current, &aside)
        .and_then(|()| File::open(directory)?.sync_all())
        .with_context(|| format!("cannot move {} aside", current.display()))?;
    on_moved(&current, &aside);
    Ok(())
}

/// Fails if the key or option `name` lists no directory.
pub(crate) fn non_empty(name: &str, directories: Vec<PathBuf>) -> Result<Vec<PathBuf>> {
    ensure!(!directories.is_empty(), "{name} does not specify a directory");
    Ok(directories)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_list_of_directories_is_rejected() {
        assert!(non_empty("--into", Vec::new()).unwrap_err().to_string().contains("--into"));
    }
}
