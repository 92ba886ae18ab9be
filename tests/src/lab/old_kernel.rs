//! Hides the system calls that CentOS 7's kernel lacks.

use anyhow::Result;

use super::LabHost;
use crate::process::compile_c;

/// The name of the wrapper program in the host's `/var/hadoop`.
const WRAPPER: &str = "old-kernel";

impl LabHost {
    /// Limits every process that is started on this host from now on to the system calls of
    /// Linux 3.10.
    pub fn use_old_kernel(&self) -> Result<()> {
        compile_c(include_str!("old_kernel.c"), &[], &self.var_hadoop().join(WRAPPER))
    }

    /// Returns the program that must precede each command, if the host uses the old kernel.
    pub(super) fn kernel_wrapper(&self) -> Option<String> {
        self.var_hadoop().join(WRAPPER).exists().then(|| format!("/var/hadoop/{WRAPPER}"))
    }
}
