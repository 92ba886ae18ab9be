//! Proves that a cluster is highly available, and that `doctor` knows it.

use std::fs;

use anyhow::{Result, ensure};
use system_tests::cluster::QUORUM;
use system_tests::process::{WorkDir, wait_until};

use super::console::{Console, WAIT_TIMEOUT};

/// Follows a procedure on a running cluster, and then kills a NameNode and cuts a host's power.
pub(super) fn check_procedure(name: &str, procedure: impl FnOnce(&mut Console) -> Result<()>) {
    check_setup(name, |console| console.set_up(&QUORUM).and_then(|()| procedure(console)));
}

/// Like [`check_procedure`], for a procedure that starts the cluster itself.
pub(super) fn check_setup(name: &str, setup: impl FnOnce(&mut Console) -> Result<()>) {
    WorkDir::run(&format!("failover.advice.{name}"), |root| {
        let mut console = Console::create(root)?;
        setup(&mut console)?;
        console.survive_kill()?;
        console.survive_power_cut()
    });
}

impl Console {
    pub(super) fn survive_kill(&mut self) -> Result<()> {
        self.repeat("client", "zkfc-rs status")?;
        let active = self.await_prediction("", "ok")?;
        self.hosts.kill_namenode(&active)?;
        self.ensure_all_files()?;
        self.run(&active, "hdfs --daemon start namenode")?;
        self.repeat("client", "zkfc-rs status")
    }

    pub(super) fn survive_power_cut(&mut self) -> Result<()> {
        let active = self.await_prediction("'s host", "ok")?;
        self.hosts.lab.power_off(&active)?;
        self.ensure_all_files()
    }

    /// Waits until `doctor` gives this result for the failure of the active NameNode, or of what
    /// `suffix` names. Returns the active NameNode's host.
    pub(super) fn await_prediction(&self, suffix: &str, state: &str) -> Result<String> {
        let row = format!(r#".findings[] | select(.what | test("^failure of nn.{suffix}$"))"#);
        let filter = self.root.join("copies/filter");
        fs::write(filter, format!(r#"[{row}] | debug | map(.state) | unique == ["{state}"]"#))?;
        self.repeat("client", "zkfc-rs doctor --json | jq -ef $COPIES/filter")?;
        self.active()
    }

    /// Waits until a NameNode accepts a write, and reads all acknowledged files from it.
    pub(super) fn ensure_all_files(&mut self) -> Result<()> {
        let active = wait_until("a write", WAIT_TIMEOUT / 3, || {
            let active = self.active()?;
            self.write(&active).map(|()| Some(active))
        })?;
        for path in &self.written {
            let content =
                self.hosts.client().dfs(&["-cat", &format!("hdfs://{active}:8020{path}")])?;
            ensure!(content.trim_end() == path, "{path} contains {content}");
        }
        Ok(())
    }
}
