//! `zkfc-rs bootstrap`: performs every step that is needed before a NameNode's first start.
//!
//! The tool does not record its progress; it chooses each step from the current state. Hadoop
//! writes the fsimage last, and under a temporary name. So if a directory has an fsimage, then the
//! directory and the journals are completely formatted.

mod directories;
mod federation;
mod inventory;
mod plan;
mod start_check;

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use clap::Args;
use directories::{Content, DIRECTORY_KEYS, Directories};
use federation::Federation;
use hadoop_conf::ConfError;
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_conf::keys::SHARED_EDITS_DIR;
use hadoop_conf::nameservices::{shared_journal, suffixed_key};
use hadoop_process::tools::{ToolExit, report};
use inventory::{LockChange, Survey};
use plan::{ClusterIdStep, Facts, Step, choose_cluster_id, next_step};
use tokio::time::sleep;

use super::Context;
use crate::settings::{ControllerSettings, StartFailure};
use crate::types::NameNodeId;
use crate::zookeeper::ZooKeeperLock;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The number of attempts for each Hadoop command. A command can fail transiently if a server
/// restarts while it runs.
const ATTEMPTS: u32 = 3;

/// Prepare this host's NameNode to start
///
/// Run this command before every start of every NameNode, as the NameNode's user. In a new cluster
/// it creates the znodes, one NameNode formats the namespace, and the other NameNodes copy the
/// fsimage. The command waits for the servers that it needs. It does not change a NameNode that has
/// a namespace, and never formats storage that contains data. If it is killed, the next run
/// completes the work. Finally, the command checks that the NameNode can write to its directories
/// and that its namespace fits the journal.
///
/// In a federation, a new nameservice adopts the cluster ID of the other nameservices. If all
/// nameservices are new, they agree on one cluster ID through ZooKeeper.
#[derive(Debug, Args)]
#[command(after_help = "\
Exit status:
  0  Nothing is known to keep the NameNode from starting
  2  The NameNode cannot start; the last line of output gives the reason

Examples:
  zkfc-rs bootstrap && hdfs namenode
  zkfc-rs bootstrap -clusterId CID-production
  zkfc-rs bootstrap --hdfs /opt/hadoop/bin/hdfs -D dfs.ha.namenode.id=nn1")]
pub(super) struct BootstrapArgs {
    /// The path to Hadoop's hdfs command
    #[arg(long, value_name = "PROGRAM", default_value = "hdfs")]
    hdfs: PathBuf,
    /// The cluster ID to use if a new namespace is formatted. Hadoop's -clusterId is also accepted
    #[arg(long, value_name = "ID", value_parser = parse_cluster_id)]
    cluster_id: Option<String>,
}

/// Rewrites Hadoop's `-clusterId`, in which Hadoop ignores case, to the form that clap can parse.
pub(super) fn normalize_arguments(arguments: &mut [String]) {
    if let [tool, options @ ..] = arguments
        && tool == "bootstrap"
    {
        for option in options.iter_mut().filter(|word| word.eq_ignore_ascii_case("-clusterId")) {
            "--cluster-id".clone_into(option);
        }
    }
}

/// Validates a cluster ID. Hadoop sends the ID to JournalNodes in a colon-separated list, and would
/// read a leading dash as an option.
fn parse_cluster_id(text: &str) -> Result<String, &'static str> {
    let has_separator = text.contains(|c: char| c == ':' || c.is_whitespace());
    if text.is_empty() || text.starts_with('-') || has_separator {
        return Err(
            "a cluster ID must not be empty, begin with a dash, or contain a colon or a space",
        );
    }
    Ok(text.to_owned())
}

/// Bootstraps the local NameNode. `generic` holds Hadoop's generic options from the command line.
pub(super) async fn run(
    context: &Context,
    options: &BootstrapArgs,
    generic: &[String],
) -> Result<ToolExit> {
    let explain = |failure: StartFailure| anyhow!("{}", failure.explain(&context.conf));
    let settings = ControllerSettings::from_conf(&context.conf).map_err(explain)?;
    let journal = shared_journal(&settings.conf, Some(&settings.local.id.nameservice))?;
    let journal =
        journal.with_context(|| format!("{SHARED_EDITS_DIR} does not list any JournalNodes"))?;
    let survey = Survey {
        settings: &settings,
        zookeeper: ZooKeeperLock::new(&settings.zookeeper).map_err(explain)?,
        journal: SharedJournal::new(&settings.conf, journal),
        calls: context.calls().map_err(|why| anyhow!(why))?,
    };
    let directories = Directories::from_conf(&settings.conf)?;
    let lock = directories.open_lock()?;
    if lock.try_lock().is_err() {
        log("waiting for an earlier run on this host to finish");
        lock.lock().context(
            "cannot lock the NameNode's storage directory; the first entry of \
             dfs.namenode.name.dir must be a local directory",
        )?;
    }
    let hadoop = Hadoop { program: &options.hdfs, settings: &settings, generic };
    let federation = Federation { context, survey: &survey, requested: options.cluster_id.clone() };
    let is_new = obtain_namespace(&survey, &federation, &directories, &hadoop).await?;
    // The failed starts say nothing about a namespace that was just copied.
    let failed_starts =
        async { if is_new { None } else { start_check::failed_starts(&survey).await } };
    let (spent, is_confirmed, failed_starts) = tokio::join!(
        survey.lock(LockChange::Spend),
        start_check::check(&survey, context.credentials()),
        failed_starts,
    );
    // A ZooKeeper outage must not keep a NameNode from starting.
    if let Err(error) = spent {
        log(format_args!("skipping the znode check: {error:#}"));
    }
    let state = match (is_confirmed?, failed_starts) {
        (_, Some(failed)) => format!(
            ", but {failed}. Do not restart the active NameNode. For the next steps, run `zkfc-rs status`"
        ),
        (true, None) => ", and no obstacle to its start was found".to_owned(),
        (false, None) => {
            ", but not all JournalNodes could confirm that it fits the journal".to_owned()
        }
    };
    println!("{} has a namespace{state}", settings.local.id);
    Ok(ToolExit::Clean)
}

/// Formats or copies a namespace unless the directories have one. Returns whether they had none.
async fn obtain_namespace(
    survey: &Survey<'_>,
    federation: &Federation<'_>,
    directories: &Directories,
    hadoop: &Hadoop<'_>,
) -> Result<bool> {
    let mut awaited = String::new();
    let mut failures = 0;
    let mut was_missing = false;
    while was_interrupted(directories)?.is_some() {
        was_missing = true;
        let (lock, journals, peers) = tokio::join!(
            survey.lock(LockChange::None),
            survey.journals(),
            survey.responding_peers()
        );
        let peer = peers.into_iter().next();
        // Check the directories again, because the queries may have taken seconds.
        let Some(was_interrupted) = was_interrupted(directories)? else { break };
        let step = match lock {
            Ok(lock) => next_step(Facts { was_interrupted, peer, lock, journals }),
            Err(error) => Step::Wait(format!("waiting for {error:#}")),
        };
        let done = match step {
            Step::Lock => survey.lock(LockChange::Take).await.map(drop),
            Step::Format => match cluster_id_step(federation).await {
                ClusterIdStep::Format(id) => {
                    hadoop.format(id.as_deref()).and_then(|()| directories.check_new_images())
                }
                ClusterIdStep::Propose(id) => federation.propose(id).await,
                ClusterIdStep::Wait(what) => wait_for(what, &mut awaited).await,
                ClusterIdStep::Refuse(why) => bail!(why),
            },
            Step::CopyFrom(peer) => {
                log(format_args!("copying the fsimage from {peer}"));
                directories.remove_empty_previous()?;
                hadoop.run(&["-bootstrapStandby"]).and_then(|()| directories.check_new_images())
            }
            Step::Wait(what) => wait_for(what, &mut awaited).await,
        };
        if let Err(error) = done {
            failures += 1;
            ensure!(failures < ATTEMPTS, error);
            log(format_args!("{error:#}; trying again"));
            sleep(POLL_INTERVAL).await;
        }
    }
    Ok(was_missing)
}

async fn cluster_id_step(federation: &Federation<'_>) -> ClusterIdStep {
    match federation.facts().await {
        Ok(facts) => choose_cluster_id(&facts),
        Err(error) if error.is::<ConfError>() => ClusterIdStep::Refuse(error.to_string()),
        Err(error) => ClusterIdStep::Wait(format!("waiting for {error:#}")),
    }
}

/// Sleeps until the next poll. Logs the reason unless it equals `awaited`, the previous reason.
async fn wait_for(what: String, awaited: &mut String) -> Result<()> {
    if what != *awaited {
        log(format_args!("{what}"));
        *awaited = what;
    }
    sleep(POLL_INTERVAL).await;
    Ok(())
}

/// Returns whether an earlier attempt has left files behind, or `None` if there is a namespace.
fn was_interrupted(directories: &Directories) -> Result<Option<bool>> {
    match directories.content()? {
        Content::Namespace => Ok(None),
        Content::Remains(file) => bail!(
            "{} may contain data, but the fsimage or the VERSION file is missing, so nothing was \
             changed. Mount all disks, or move that directory aside to copy the fsimage from \
             another NameNode",
            file.display()
        ),
        content => Ok(Some(content == Content::Beginning)),
    }
}

/// The `hdfs namenode` command.
struct Hadoop<'a> {
    program: &'a PathBuf,
    settings: &'a ControllerSettings,
    generic: &'a [String],
}

impl Hadoop<'_> {
    fn format(&self, cluster_id: Option<&str>) -> Result<()> {
        let Some(id) = cluster_id else {
            log("formatting a new namespace");
            return self.run(&["-format"]);
        };
        log(format_args!("formatting a new namespace with the cluster ID {id}"));
        self.run(&["-format", "-clusterId", id])
    }

    fn run(&self, action: &[&str]) -> Result<()> {
        let (conf, NameNodeId { nameservice, namenode }) =
            (&self.settings.conf, &self.settings.local.id);
        let mut command = Command::new(self.program);
        command
            .envs(conf.conf_dir().map(|directory| ("HADOOP_CONF_DIR", directory)))
            .arg("namenode");
        let mut generic = self.generic.iter();
        while let Some(word) = generic.next() {
            match word.strip_prefix("--config") {
                Some("") => drop(generic.next()),
                Some(_) => {}
                None => drop(command.arg(word)),
            }
        }
        command.args(["-D", &format!("dfs.nameservice.id={nameservice}")]);
        command.args(["-D", &format!("dfs.ha.namenode.id={namenode}")]);
        // Pass the directories explicitly, so that `-force` affects only storage that was found
        // empty, even if Hadoop reads a different configuration.
        for key in DIRECTORY_KEYS.into_iter().chain([SHARED_EDITS_DIR]) {
            let own = suffixed_key(key, Some(nameservice), Some(namenode));
            command.args(["-D", &format!("{own}={}", conf.required(key)?)]);
        }
        let status =
            command.args(action).args(["-force", "-nonInteractive"]).stdin(Stdio::null()).status();
        let program = self.program.display();
        let action = action.join(" ");
        let status = status.with_context(|| {
            format!("cannot run {program}; specify the path to Hadoop's hdfs command with --hdfs")
        })?;
        ensure!(
            status.success(),
            "{program} namenode {action} failed ({status}); see the output above"
        );
        Ok(())
    }
}

fn log(text: impl std::fmt::Display) {
    report("zkfc-rs", text);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster_id_in(line: &str) -> Option<String> {
        let mut words: Vec<_> = line.split(' ').map(str::to_owned).collect();
        normalize_arguments(&mut words);
        let matches =
            BootstrapArgs::augment_args(clap::Command::new("")).try_get_matches_from(words);
        matches.ok()?.remove_one("cluster_id")
    }

    #[test]
    fn the_cluster_id_is_accepted_in_hadoops_spellings() {
        for option in ["-clusterId", "-clusterid", "-clusterID", "--cluster-id"] {
            assert_eq!(cluster_id_in(&format!("bootstrap {option} a-1")).as_deref(), Some("a-1"));
        }
        for invalid in ["-clusterId", "-clusterId ", "-clusterId a:b", "--cluster-id=-force"] {
            assert_eq!(cluster_id_in(&format!("bootstrap {invalid}")), None, "{invalid}");
        }
    }
}
