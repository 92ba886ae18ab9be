//! The commands that enter and leave a pause or safe mode. They run in the background, because a
//! command that waits for an unreachable server must not delay the other faults.

use std::collections::BTreeMap;

use anyhow::Result;
use test_support::fault::{Fault, Role};

use super::{Daemons, Testbed};
use crate::cluster::UserProcess;
use crate::hadoop::java;
use crate::process::{Daemon, built_binary};

const DFS_ADMIN: &str = "org.apache.hadoop.hdfs.tools.DFSAdmin";

/// The modes that may be in effect, each with its latest command.
pub(super) type OperatorModes = BTreeMap<OperatorMode, ModeCommand>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum OperatorMode {
    Pause,
    /// Safe mode of the NameNode on this host.
    SafeMode(&'static str),
}

#[derive(Debug)]
pub(super) struct ModeCommand {
    is_entering: bool,
    process: Daemon,
}

impl Testbed {
    /// Starts the commands that the current faults require, and repeats a command that has failed.
    pub(super) fn run_operator_commands(&mut self) -> Result<()> {
        // Hadoop's ZKFC has no pause.
        if self.daemons != Daemons::Hadoop {
            self.update_mode(OperatorMode::Pause, Fault::Paused)?;
        }
        for role in [Role::Active, Role::Standby] {
            let mode = OperatorMode::SafeMode(self.host(role));
            if self.hosts.is_running(self.host(role), UserProcess::NameNode)? {
                self.update_mode(mode, Fault::SafeMode(role))?;
            } else {
                self.modes.remove(&mode);
            }
        }
        Ok(())
    }

    fn update_mode(&mut self, mode: OperatorMode, fault: Fault) -> Result<()> {
        let is_wanted = self.faults.current.contains(&fault);
        let is_reached = match self.modes.get_mut(&mode) {
            None => !is_wanted,
            Some(command) => {
                let Some(status) = command.process.exited()? else { return Ok(()) };
                status.success() && command.is_entering == is_wanted
            }
        };
        if !is_reached {
            self.modes.insert(mode, self.start_command(mode, is_wanted)?);
        } else if !is_wanted {
            self.modes.remove(&mode);
        }
        Ok(())
    }

    fn start_command(&self, mode: OperatorMode, is_entering: bool) -> Result<ModeCommand> {
        let (client, conf) = (self.hosts.lab.host("client")?, self.hosts.conf());
        let command = match mode {
            OperatorMode::Pause => {
                let mut command = client.launcher().command(built_binary("zkfc-rs")?);
                command.args([if is_entering { "pause" } else { "resume" }, "--config"]).arg(conf);
                command
            }
            OperatorMode::SafeMode(host) => {
                let mut command = java(&client.launcher(), conf, DFS_ADMIN)?;
                let action = if is_entering { "enter" } else { "leave" };
                command.args(["-fs", &format!("hdfs://{host}:8020"), "-safemode", action]);
                command
            }
        };
        let process = Daemon::spawn("operator", command, &client.log("operator"))?;
        Ok(ModeCommand { is_entering, process })
    }
}
