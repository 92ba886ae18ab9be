//! The commands that manage a daemon. They depend on whether the daemon's host uses systemd, and
//! Hadoop 2 has no `hdfs --daemon`.

use std::collections::BTreeSet;

use hadoop_peers::state::{Implementation, JournalNodeInfo, Supervision};

use crate::model::namenode::NameNodeInfo;
use crate::model::rules::Situation;
use crate::model::rules::names::Commands;
use crate::model::verdict::CommandForm;

/// The layout version of Hadoop 2.7 to 2.10. Later layouts have lower numbers.
const HADOOP_2_LAYOUT: i32 = -63;

/// A daemon on one host.
#[derive(Clone, Copy)]
pub(super) enum Daemon<'a> {
    NameNode(&'a NameNodeInfo),
    Controller(&'a NameNodeInfo),
    JournalNode(&'a JournalNodeInfo),
}

/// What a command does to a daemon.
#[derive(Clone, Copy, PartialEq, Eq, derive_more::Display)]
#[display(rename_all = "lowercase")]
pub(super) enum Verb {
    Start,
    Stop,
    Restart,
    Status,
    /// Only for `zkfc-rs`, which the scripts can only restart.
    Reload,
    /// Only for `journalnode` and `zkfc-rs`.
    ShowLog,
}

impl Daemon<'_> {
    /// Returns the daemon's names for systemd and for Hadoop's scripts.
    fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::NameNode(_) => ("hdfs-ha-namenode", "namenode"),
            Self::Controller(_) => ("zkfc-rs", "zkfc"),
            Self::JournalNode(_) => ("journalnode", "journalnode"),
        }
    }

    /// Only the daemon's own host counts as evidence, because a migration changes one host at a time.
    pub(super) fn supervision(self) -> Option<Supervision> {
        let (reported, is_hadoop) = match self {
            Self::NameNode(node) => {
                (node.controller.namenode_supervision, node.controller.is_hadoop())
            }
            Self::Controller(node) => (node.controller.supervision, node.controller.is_hadoop()),
            Self::JournalNode(node) => {
                (node.supervision, node.implementation == Some(Implementation::Hadoop))
            }
        };
        if is_hadoop { Some(Supervision::Scripts) } else { reported }
    }
}

impl Situation<'_> {
    /// Returns the command that fits the daemon's host, or both forms if the host is unknown.
    pub(super) fn command(&self, daemon: Daemon<'_>, verb: Verb) -> Commands {
        let (unit, name) = daemon.names();
        let systemd = match verb {
            Verb::ShowLog => format!("journalctl -t {unit}"),
            verb => format!("systemctl {verb} {unit}"),
        };
        let script = match verb {
            Verb::Start | Verb::Stop => self.script(verb, name),
            Verb::Restart | Verb::Reload => {
                [Verb::Stop, Verb::Start].map(|verb| self.grouped_script(verb, name)).join(" && ")
            }
            Verb::Status => self.script_status(name),
            // The script directs the daemon's standard error to its log, wherever that is.
            Verb::ShowLog => format!("tail -n 100 /proc/$(pgrep -ox {unit})/fd/2"),
        };
        let form = |label: &str, command: String| CommandForm {
            label: label.into(),
            command: command.into(),
        };
        let (systemd, script) =
            (form("with systemd", systemd), form("with Hadoop's scripts", script));
        Commands(match daemon.supervision() {
            Some(Supervision::Systemd) => vec![systemd],
            Some(Supervision::Scripts) => vec![script],
            None if self.is_likely_hadoops(daemon) => vec![script, systemd],
            None => vec![systemd, script],
        })
    }

    /// Decides only the order of the two forms.
    fn is_likely_hadoops(&self, daemon: Daemon<'_>) -> bool {
        let found = match daemon {
            Daemon::NameNode(_) => return true,
            Daemon::Controller(node) => {
                let mut nodes = [node].into_iter().chain(&self.ns.namenodes);
                nodes.find_map(|node| node.controller.implementation.clone().ok())
            }
            Daemon::JournalNode(node) => [node]
                .into_iter()
                .chain(&self.ns.journal.nodes)
                .find_map(|node| node.implementation),
        };
        found == Some(Implementation::Hadoop)
    }

    /// If the release of Hadoop is unknown, the command tries both of Hadoop's scripts.
    fn script(&self, verb: Verb, name: &str) -> String {
        let new = format!("hdfs --daemon {verb} {name}");
        let old = format!("hadoop-daemon.sh {verb} {name}");
        match self.is_hadoop_2() {
            Some(true) => old,
            Some(false) => new,
            None => format!("{new} || {old}"),
        }
    }

    /// Like [`Self::script`], for a part of a list with `&&`. Without braces, the second script
    /// would run if an earlier command fails.
    pub(super) fn grouped_script(&self, verb: Verb, name: &str) -> String {
        let command = self.script(verb, name);
        if self.is_hadoop_2().is_some() { command } else { format!("{{ {command}; }}") }
    }

    pub(super) fn datanode_status(&self) -> String {
        self.script_status("datanode")
    }

    /// `hadoop-daemon.sh` has no `status`.
    fn script_status(&self, name: &str) -> String {
        match self.is_hadoop_2() {
            Some(false) => format!("hdfs --daemon status {name}"),
            _ => format!("pgrep -af proc_{name}"),
        }
    }

    /// Returns `None` if no NameNode shows its release, or if the NameNodes differ.
    fn is_hadoop_2(&self) -> Option<bool> {
        let mut found: BTreeSet<_> = self.ns.namenodes.iter().filter_map(is_hadoop_2).collect();
        found.pop_first().filter(|_| found.is_empty())
    }
}

/// Hadoop 3 keeps the old layout during a rolling upgrade, but also has `hadoop-daemon.sh`.
fn is_hadoop_2(node: &NameNodeInfo) -> Option<bool> {
    node.known_progress().major_version.map(|major| major < 3).or_else(|| {
        let layout = node.controller.host_faults.namespace.as_ref()?.layout_version?;
        Some(layout >= HADOOP_2_LAYOUT)
    })
}
