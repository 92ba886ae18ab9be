//! Failures of the Kerberos library, as opposed to errors in a keytab or a principal.

use std::env;
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use hadoop_security::KerberosError;
use rustix::process::geteuid;

/// The start of the reason in [`KerberosError::Login`] if the library is missing or cannot work.
pub(super) const LIBRARY_FAILED: &str = "the Kerberos library failed";

/// Whether the library itself has failed, so that the keytab's contents are unknown.
pub fn is_library_failure(error: &KerberosError) -> bool {
    matches!(error, KerberosError::Login { reason, .. } if reason.starts_with(LIBRARY_FAILED))
}

/// Checks the directory in which the library keeps the replay cache for SPNEGO. The cache itself is
/// not opened, because an old library may then replace the file that a running daemon uses.
pub fn check_replay_cache() -> Result<(), String> {
    let configured = ["KRB5RCACHEDIR", "TMPDIR"].into_iter().find_map(env::var_os);
    let directory = configured.as_ref().map_or(Path::new("/var/tmp"), Path::new);
    check_writable(directory).map_err(|error| {
        format!(
            "cannot write the Kerberos replay cache in {}: {error}. Correct that, or set the \
             environment variable KRB5RCACHEDIR to another directory",
            directory.display()
        )
    })
}

/// Returns the name of the replay cache's file before version 1.18. Later versions ignore the name.
pub(super) fn replay_cache_name() -> String {
    format!("hdfs-ha-quorum_{}", geteuid().as_raw())
}

fn check_writable(directory: &Path) -> io::Result<()> {
    tempfile::tempfile_in(directory)?.write_all(&[0])?;
    let user = geteuid().as_raw();
    for name in [replay_cache_name(), format!("krb5_{user}.rcache2")] {
        let Ok(file) = directory.join(&name).symlink_metadata() else { continue };
        if !file.is_file() || file.uid() != user || file.permissions().readonly() {
            let why = format!("{name} is not a writable file of this user, and must be removed");
            return Err(io::Error::other(why));
        }
    }
    Ok(())
}
