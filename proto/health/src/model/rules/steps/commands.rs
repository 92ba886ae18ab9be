//! The commands that manage Hadoop's daemons. Hadoop 2 has no `hdfs --daemon`.

use std::collections::BTreeSet;

use crate::model::namenode::NameNodeInfo;
use crate::model::rules::Situation;

/// The layout version of Hadoop 2.7 to 2.10. Later layouts have lower numbers.
const HADOOP_2_LAYOUT: i32 = -63;

impl Situation<'_> {
    /// Returns the command that applies `start` or `stop` to a daemon. If the release of Hadoop is
    /// unknown, the command tries both forms.
    pub(in crate::model::rules) fn daemon(&self, verb: &str, daemon: &str) -> String {
        let new = format!("hdfs --daemon {verb} {daemon}");
        let old = format!("hadoop-daemon.sh {verb} {daemon}");
        match self.is_hadoop_2() {
            Some(true) => old,
            Some(false) => new,
            None => format!("{new} || {old}"),
        }
    }

    /// Like [`Self::daemon`], for a part of a list with `&&`. Without braces, the second form of
    /// the command would run if an earlier command fails.
    pub(in crate::model::rules) fn grouped_daemon(&self, verb: &str, daemon: &str) -> String {
        let command = self.daemon(verb, daemon);
        if self.is_hadoop_2().is_some() { command } else { format!("{{ {command}; }}") }
    }

    pub(in crate::model::rules) fn restart(&self, daemon: &str) -> String {
        format!("{} && {}", self.daemon("stop", daemon), self.daemon("start", daemon))
    }

    /// Returns the command that shows whether a daemon runs. `hadoop-daemon.sh` has no `status`.
    pub(in crate::model::rules) fn daemon_status(&self, daemon: &str) -> String {
        match self.is_hadoop_2() {
            Some(false) => format!("hdfs --daemon status {daemon}"),
            _ => format!("pgrep -af proc_{daemon}"),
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
