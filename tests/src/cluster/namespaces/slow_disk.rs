//! Simulates a slow disk by delaying the syncs of a process.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;

use crate::lab::LabHost;
use crate::process::{Launcher, compile_c};

/// The names of the preloaded library and of its setting, in the host's `/var/hadoop`.
const LIBRARY: &str = "slow-disk.so";
const DELAY_FILE: &str = "sync-delay-ms";

/// Compiles a library for `LD_PRELOAD` that delays each `fdatasync`, and returns its path.
pub fn compile_sync_delay(folder: &Path, delay: Duration) -> Result<PathBuf> {
    let (library, delay_file) = (folder.join(LIBRARY), folder.join(DELAY_FILE));
    fs::write(&delay_file, delay.as_millis().to_string())?;
    compile(&library, &delay_file)?;
    Ok(library)
}

fn compile(library: &Path, delay_file: &Path) -> Result<()> {
    let define = format!("-DDELAY_FILE=\"{}\"", delay_file.display());
    compile_c(include_str!("slow_disk.c"), &["-shared", "-fPIC", &define], library)
}

/// The disk of a host's ZooKeeper server or NameNode. It has no delay at first.
#[derive(Debug)]
pub struct SlowDisk<'a> {
    host: &'a LabHost,
}

impl<'a> SlowDisk<'a> {
    /// Returns the disk of this host.
    pub fn of(host: &'a LabHost) -> Self {
        Self { host }
    }

    /// Compiles the library if necessary, and returns a launcher whose processes use this disk.
    pub fn prepare_launcher(&self) -> Result<Launcher> {
        let library = self.host.var_hadoop().join(LIBRARY);
        if !library.exists() {
            compile(&library, &Path::new("/var/hadoop").join(DELAY_FILE))?;
        }
        Ok(self.host.launcher().then(["env", &format!("LD_PRELOAD=/var/hadoop/{LIBRARY}")]))
    }

    /// Delays each `fdatasync` that starts from now on.
    pub fn set_delay(&self, delay: Duration) -> Result<()> {
        Ok(fs::write(self.host.var_hadoop().join(DELAY_FILE), delay.as_millis().to_string())?)
    }
}
