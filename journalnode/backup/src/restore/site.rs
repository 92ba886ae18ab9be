//! Matches the nameservices of the site files with the namespaces of an archive.

use anyhow::{Result, anyhow, bail, ensure};
use futures_util::future::join_all;
use hadoop_conf::Configuration;
use hadoop_process::tools::shell::quote;
use itertools::Itertools;
use journalnode_client::quorums::quorums;

use crate::archive::{Cluster, JournalSource, Owner, Restorer, Store};

/// The site files, which are optional for the actions that read only the archive.
pub(crate) struct Site {
    loaded: Result<(Configuration, Vec<Cluster>)>,
    /// The selected journal ID or nameservice.
    selected: Option<String>,
    /// Hadoop's generic options, as they were given.
    generic: Vec<String>,
}

impl Site {
    pub(crate) fn new(
        conf: Result<Configuration>,
        selected: Option<String>,
        generic: &[String],
    ) -> Self {
        let loaded = conf.and_then(|conf| {
            let (mut clusters, mut failure) = (Vec::new(), None);
            for quorum in quorums(&conf)? {
                // An incomplete configuration of another nameservice must not prevent a restore.
                match Cluster::new(&conf, quorum.nameservice.as_deref(), &quorum.uri) {
                    Ok(cluster) => clusters.push(cluster),
                    Err(error)
                        if selected.as_ref().is_some_and(|name| {
                            *name == quorum.uri.journal_id || quorum.nameservice == selected
                        }) =>
                    {
                        return Err(error);
                    }
                    Err(error) => failure = Some(error),
                }
            }
            failure.filter(|_| clusters.is_empty()).map_or(Ok((conf, clusters)), Err)
        });
        Self { loaded, selected, generic: generic.to_vec() }
    }

    pub(crate) fn conf(&self) -> Result<&Configuration> {
        self.loaded.as_ref().map(|(conf, _)| conf).map_err(|error| anyhow!("{error:#}"))
    }

    fn all_clusters(&self) -> &[Cluster] {
        self.loaded.as_ref().map_or(&[], |(_, clusters)| clusters)
    }

    pub(crate) fn is_configured(&self, owner: &Owner) -> bool {
        self.all_clusters().iter().any(|cluster| cluster.owner().nameservice == owner.nameservice)
    }

    /// Selects a nameservice if there are several.
    pub(crate) fn select(&mut self, cluster: &Cluster) {
        if self.all_clusters().len() > 1 {
            self.selected.get_or_insert(cluster.owner().nameservice);
        }
    }

    fn selects(&self, owner: &Owner) -> bool {
        self.selected
            .as_ref()
            .is_none_or(|name| [&owner.nameservice, &owner.journal].contains(&name))
    }

    /// Returns the selected nameservice, or else all nameservices.
    pub(crate) fn clusters(&self) -> Result<Vec<&Cluster>> {
        self.conf()?;
        let all = self.all_clusters();
        ensure!(
            !all.is_empty(),
            "the site files do not list any JournalNodes; specify the configuration directory with --config"
        );
        let selected: Vec<_> =
            all.iter().filter(|cluster| self.selects(&cluster.owner())).collect();
        ensure!(
            !selected.is_empty(),
            "no such journal in the configuration; the configured journals are: {}",
            self.names()
        );
        Ok(selected)
    }

    pub(crate) fn only_cluster(&self) -> Result<&Cluster> {
        match self.clusters()?[..] {
            [only] => Ok(only),
            _ => bail!(
                "several journals are configured; select one with --journal: {}",
                self.names()
            ),
        }
    }

    fn names(&self) -> String {
        self.all_clusters().iter().map(|cluster| &cluster.journal.journal_id).join(", ")
    }

    /// Returns the nameservice whose NameNodes serve the namespace with this folder name.
    pub(crate) async fn running(&self, folder: &str) -> Result<&Cluster> {
        let mut failure = anyhow!("no NameNode serves namespace {folder}");
        for cluster in self.clusters()? {
            match cluster.namespace().await {
                Ok(namespace) if namespace.folder() == folder => return Ok(cluster),
                Ok(_) => {}
                // Only a superuser may query the namespace.
                Err(_) if self.clusters()?.len() == 1 && cluster.active().await.is_ok() => {
                    return Ok(cluster);
                }
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// Returns the nameservice of an archived namespace. If the archive does not record the
    /// nameservice, finds out which journal has the namespace.
    pub(crate) async fn owner(&self, restorer: &Restorer) -> Result<Option<Owner>> {
        let Some(namespace) = restorer.namespace().await? else { return Ok(None) };
        if namespace.owner.is_some() {
            return Ok(namespace.owner);
        }
        let probes = self.all_clusters().iter().map(async |cluster| {
            JournalSource::new(cluster)
                .ensure_serves(&namespace)
                .await
                .ok()
                .map(|()| cluster.owner())
        });
        Ok(join_all(probes).await.into_iter().flatten().next())
    }

    /// Opens the namespaces that match `name` and that may belong to the selected nameservice.
    pub(crate) async fn namespaces(
        &self,
        store: &Store,
        name: Option<&str>,
    ) -> Result<Vec<Restorer>> {
        let mut all = Restorer::open_all(store).await?;
        for restorer in &mut all {
            restorer.owner = self.owner(restorer).await?;
        }
        let content =
            format!("The archive contains {}", all.iter().map(Restorer::title).join(", "));
        all.retain(|one| name.is_none_or(|name| one.name == name));
        ensure!(!all.is_empty(), "the archive has no such namespace. {content}");
        // A namespace may be restored to a new cluster whose nameservice has another name.
        let is_allowed =
            |owner: &Owner| self.selects(owner) || name.is_some() && !self.is_configured(owner);
        all.retain(|one| one.owner.as_ref().is_none_or(is_allowed));
        let (subject, selected) = (
            name.map_or("the archive".to_owned(), |name| format!("namespace {name}")),
            self.selected.as_deref(),
        );
        ensure!(
            !all.is_empty(),
            "{subject} does not belong to nameservice {}. {content}",
            selected.unwrap_or_default()
        );
        Ok(all)
    }

    /// Opens the only namespace that [`Self::namespaces`] finds, and selects a timeline.
    pub(crate) async fn namespace(
        &self,
        store: &Store,
        name: Option<&str>,
        timeline: Option<u64>,
    ) -> Result<Restorer> {
        let all = self.namespaces(store, name).await?;
        let [mut restorer] = match <[_; 1]>::try_from(all) {
            Ok(only) => only,
            Err(all)
                if all.iter().all(|one| one.owner.is_some())
                    && !all.iter().map(|one| &one.owner).all_equal() =>
            {
                bail!(
                    "the archive contains several nameservices; select one with --journal: {}",
                    all.iter().map(Restorer::nameservice).unique().join(", ")
                )
            }
            Err(all) => bail!(
                "--namespace must be one of {}; \
                 `journalnode restore --list` shows when each namespace was archived",
                all.iter().map(|one| &one.name).join(", ")
            ),
        };
        if let Some(number) = timeline {
            restorer.choose_timeline(number)?;
        }
        Ok(restorer)
    }

    /// Returns the start of a command line for the same archive and nameservice on this host.
    pub(crate) fn restore_command(&self, store: &Store) -> String {
        format!("journalnode restore --from {}{}", quote(&store.to_string()), self.options())
    }

    /// Returns the options that select the same site files and nameservice on this host.
    pub(crate) fn options(&self) -> String {
        journal_option(self.selected.as_deref()) + &words(&self.generic)
    }

    pub(crate) fn options_for(&self, cluster: &Cluster) -> String {
        let name = (self.all_clusters().len() > 1).then(|| cluster.owner().nameservice);
        journal_option(name.as_deref()) + &words(&self.generic)
    }

    /// Like [`Self::options`], but for another host, where this host's `-D` options may be wrong.
    pub(crate) fn shared_options(&self) -> String {
        let config = self.generic.windows(2).find(|pair| pair[0] == "--config");
        journal_option(self.selected.as_deref()) + &words(config.unwrap_or_default())
    }
}

fn journal_option(name: Option<&str>) -> String {
    name.map_or_else(String::new, |name| format!(" --journal {}", quote(name)))
}

fn words(arguments: &[String]) -> String {
    arguments.iter().map(|argument| format!(" {}", quote(argument))).join("")
}
