//! Hides the system calls that CentOS 7's kernel lacks.

use std::fs;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::LabHost;

/// The name of the wrapper program in the host's `/var/hadoop`.
const WRAPPER: &str = "old-kernel";

impl LabHost {
    /// Limits every process that is started on this host from now on to the system calls of
    /// Linux 3.10.
    pub fn use_old_kernel(&self) -> Result<()> {
        let wrapper = self.var_hadoop().join(WRAPPER);
        let source = wrapper.with_extension("c");
        fs::write(&source, include_str!("old_kernel.c"))?;
        let status = Command::new("cc").arg("-o").args([wrapper, source]).status();
        let status = status.context("run cc: apt-get install gcc libc6-dev")?;
        ensure!(status.success(), "cc: {status}");
        Ok(())
    }

    /// Returns the program that must precede each command, if the host uses the old kernel.
    pub(super) fn kernel_wrapper(&self) -> Option<String> {
        self.var_hadoop().join(WRAPPER).exists().then(|| format!("/var/hadoop/{WRAPPER}"))
    }
}
