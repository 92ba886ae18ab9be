//! `scripts/quickstart`: a user's whole recipe for a cluster with automatic failover, shown step
//! by step on this machine.
//!
//! There are two processes. The front process prints output and handles Ctrl-C, and a background
//! process owns the cluster. When the owner exits for any reason, everything that it started exits
//! too.

mod front;
mod timeline;
mod tour;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::cluster::UserHosts;
use crate::hadoop::{install_hadoop, quoted, write_script};
use crate::lab::LabHost;
use crate::process::built_binary;

pub use front::{Front, Owner};
pub use timeline::Timeline;
pub use tour::Tour;

const HADOOP_ENV: &str = include_str!("hadoop-env.sh");

const OURS: [&str; 2] = ["zkfc-rs", "journalnode"];

/// Commands to inspect a kept cluster: `bin/hdfs`, our tools, and one for each host that runs a
/// command there.
#[derive(Debug)]
pub struct Commands<'a> {
    folder: &'a Path,
}

impl<'a> Commands<'a> {
    /// Writes them to `bin` in the cluster's folder.
    pub fn write(folder: &'a Path, hosts: &UserHosts) -> Result<Self> {
        let commands = Self { folder };
        fs::create_dir_all(commands.bin())?;
        for host in hosts.lab.hosts() {
            commands.script(host.name(), &commands.on_host(host))?;
        }
        let on_client = format!(
            "[ -n \"${{QUICKSTART_HOST:-}}\" ] || exec {}/client \"$0\" \"$@\"",
            quoted(commands.bin())
        );
        for name in OURS {
            let binary = quoted(built_binary(name)?);
            commands.script(name, &format!("#!/bin/sh\n{on_client}\nexec {binary} \"$@\"\n"))?;
        }
        install_hadoop(&commands.bin(), hosts.conf(), &on_client)?;
        fs::write(hosts.conf().join("hadoop-env.sh"), HADOOP_ENV)?;
        Ok(commands)
    }

    /// Like [`Self::write`], with an `hdfs` that starts Hadoop's daemons.
    pub fn write_for_javas(folder: &'a Path, hosts: &UserHosts) -> Result<Self> {
        for host in hosts.lab.hosts() {
            fs::write(folder.join(host.name()).join("java"), "")?;
        }
        Self::write(folder, hosts)
    }

    /// Returns the steps of docs/swap.md for this cluster.
    pub fn migration_steps(&self, page: &str) -> String {
        format!(
            "These are the steps of docs/swap.md for this cluster. Its hosts have no packages, so a host
starts Hadoop's daemons if the file HOST/java exists, and otherwise the new daemons.

   cd {}
1  bin/journalnode status; bin/zkfc-rs status
2  bin/node1 journalnode ok-to-stop --wait
   bin/node1 hdfs --daemon stop journalnode; rm node1/java; bin/node1 hdfs --daemon start journalnode
   Repeat `bin/journalnode status` until the node is in sync. Then do the same on node2 and node3.
3  bin/nn02 hdfs --daemon stop zkfc; rm nn02/java; bin/nn02 hdfs --daemon start zkfc
   When `bin/zkfc-rs status` shows the new controller, run `bin/hdfs haadmin -failover nn1 nn2`.
   Then repeat the first line on nn01.

To roll back, follow docs/swap.md, and use `touch` instead of `rm`.
`bin/zkfc-rs observe --listen 0.0.0.0:8029` serves the overview at {page}",
            self.folder.display()
        )
    }

    /// Returns commands to try while nn2 is active, in this order.
    pub fn hints(&self) -> String {
        format!(
            "Five things to try:

  cd {}
  bin/zkfc-rs status                        see which NameNode is active; --watch 1 keeps polling
  bin/hdfs haadmin -failover nn2 nn1        perform a planned failover with Hadoop's own tool
  kill -9 $(cat nn01/namenode.pid)          kill nn1; bin/zkfc-rs history shows the failover
  bin/nn01 hdfs --daemon start namenode     restart nn1 as the standby
  bin/nn01 zkfc-rs doctor                   check whether the next failover would work

bin/HOST COMMAND runs a command on node1 to node3, nn01, nn02 or client. bin/HOST opens a shell.
Logs are in HOST/PROCESS.log, and PIDs are in HOST/PROCESS.pid.",
            self.folder.display()
        )
    }

    fn on_host(&self, host: &LabHost) -> String {
        let launcher = host.launcher();
        let prefix: Vec<_> = launcher.prefix().iter().map(quoted).collect();
        format!(
            "#!/bin/sh\n# Runs a command, or a shell, on the host {name}.\n\
             export QUICKSTART_HOST={name} PATH={bin}:\"$PATH\" HADOOP_CONF_DIR={conf}\n\
             [ $# -gt 0 ] || set -- bash\n\
             exec {prefix} \"$@\"\n",
            name = host.name(),
            bin = quoted(self.bin()),
            conf = quoted(self.folder.join("conf")),
            prefix = prefix.join(" "),
        )
    }

    fn script(&self, name: &str, text: &str) -> Result<()> {
        write_script(&self.bin().join(name), text)
    }

    fn bin(&self) -> PathBuf {
        self.folder.join("bin")
    }
}
