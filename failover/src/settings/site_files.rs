//! Reads a running controller's site files again, to find out what has changed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::keys::{
    HA_NAMENODES, NAMENODE_RPC_ADDRESS, NAMENODE_SERVICERPC_ADDRESS, NAMESERVICES, SHARED_EDITS_DIR,
};
use hadoop_conf::nameservices::shared_journal;
use hadoop_conf::{Configuration, GenericOptions, QuorumJournalUri};
use hadoop_process::task;
use tokio::sync::Mutex;
use tokio::time::timeout;

/// The site files may be on a disk that hangs.
const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// The prefixes of the keys on which a failover depends.
const FAILOVER_KEYS: [&str; 7] = [
    "dfs.ha.fencing.",
    HA_NAMENODES,
    "dfs.ha.zkfc.",
    NAMENODE_RPC_ADDRESS,
    NAMENODE_SERVICERPC_ADDRESS,
    SHARED_EDITS_DIR,
    "ha.zookeeper.",
];

/// The site files from which a controller was started.
pub(crate) struct SiteFiles {
    /// The running configuration. Its lock limits a hung disk to one blocked thread.
    running: Arc<Mutex<Configuration>>,
    nameservice: String,
    /// The content at startup, without the overrides from the command line.
    initial: Option<Configuration>,
    running_journal: Option<QuorumJournalUri>,
}

impl SiteFiles {
    pub(crate) fn new(running: &Configuration, nameservice: &str) -> Self {
        Self {
            initial: read(running),
            running_journal: shared_journal(running, Some(nameservice)).ok().flatten(),
            running: Arc::new(Mutex::new(running.clone())),
            nameservice: nameservice.to_owned(),
        }
    }

    /// Returns the address of the journal, if the files name other JournalNodes than at startup.
    pub(crate) async fn moved_journal(&self) -> Option<QuorumJournalUri> {
        self.journal().await.filter(|current| Some(current) != self.running_journal.as_ref())
    }

    /// Returns the address of the journal that the files name now. Returns `None` if the files
    /// cannot be read, or if the command line overrides them.
    pub(crate) async fn journal(&self) -> Option<QuorumJournalUri> {
        let journal =
            |conf: &Configuration| shared_journal(conf, Some(&self.nameservice)).ok().flatten();
        if journal(self.initial.as_ref()?) != self.running_journal {
            return None;
        }
        journal(&self.current().await?)
    }

    /// Returns the changed keys on which a failover depends; `None` if the files cannot be read.
    pub(crate) async fn changed_keys(&self) -> Option<BTreeSet<String>> {
        let initial = self.initial.as_ref()?;
        let current = self.current().await?;
        let names =
            [initial, &current].map(|conf| conf.strings(NAMESERVICES).unwrap_or_default()).concat();
        let is_foreign = |key: &str| {
            let mentions = |name: &String| format!("{key}.").contains(&format!(".{name}."));
            !mentions(&self.nameservice) && names.iter().any(mentions)
        };
        let [old, new] = [initial, &current].map(|conf| conf.written().collect::<BTreeMap<_, _>>());
        let keys = old.keys().chain(new.keys()).filter(|key| old.get(*key) != new.get(*key));
        let keys = keys.filter(|key| {
            FAILOVER_KEYS.iter().any(|prefix| key.starts_with(prefix)) && !is_foreign(key)
        });
        Some(keys.map(|key| (*key).to_owned()).collect())
    }

    /// Reads the files again; `None` if that fails.
    pub(crate) async fn current(&self) -> Option<Configuration> {
        let reading = async {
            let running = Arc::clone(&self.running).lock_owned().await;
            task::spawn_blocking(move || read(&running)).await.ok()?
        };
        timeout(READ_TIMEOUT, reading).await.ok()?
    }
}

fn read(running: &Configuration) -> Option<Configuration> {
    let options = ["--config".to_owned(), running.conf_dir()?.to_str()?.to_owned()];
    GenericOptions::parse(options).ok()?.read(running.environment().clone()).ok()
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_changes_to_the_own_failover_are_reported() {
        let directory = tempfile::tempdir().unwrap();
        let write = |properties: &[(&str, &str)]| {
            let properties = properties.iter().map(|(key, value)| {
                format!("<property><name>{key}</name><value>{value}</value></property>")
            });
            let xml = format!("<configuration>{}</configuration>", properties.collect::<String>());
            std::fs::write(directory.path().join("hdfs-site.xml"), xml).unwrap();
        };
        write(&[(SHARED_EDITS_DIR, "qjournal://a/ns"), ("dfs.ha.fencing.methods", "sshfence")]);
        let mut running = Configuration::empty(Environment::empty());
        running.set_conf_dir(directory.path());
        running.set(SHARED_EDITS_DIR, "qjournal://override/ns", "the command line");
        let overridden = SiteFiles::new(&running, "ns");
        let files = SiteFiles::new(&read(&running).unwrap(), "ns");
        assert_eq!(overridden.changed_keys().await, Some(BTreeSet::new()));
        assert_eq!(
            (files.moved_journal().await, files.changed_keys().await),
            (None, Some(BTreeSet::new()))
        );

        write(&[
            (SHARED_EDITS_DIR, "qjournal://b/ns"),
            ("dfs.nameservices", "ns,remote"),
            ("dfs.ha.namenodes.remote", "x,y"),
        ]);
        assert_eq!(files.moved_journal().await.unwrap().journal_nodes[0].host, "b");
        assert_eq!(overridden.moved_journal().await, None);
        assert_eq!(
            Vec::from_iter(files.changed_keys().await.unwrap()),
            ["dfs.ha.fencing.methods", SHARED_EDITS_DIR]
        );

        write(&[("<", "")]);
        assert_eq!(files.changed_keys().await, None);
    }
}
