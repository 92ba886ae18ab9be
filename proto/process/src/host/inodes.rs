//! Detects a file system that has free space, but cannot create files.

use std::path::Path;

/// The magic numbers of ext4, XFS and tmpfs. Network and FUSE file systems may report no free inodes
/// although they have no limit.
const WITH_EXACT_COUNTS: [rustix::fs::FsWord; 3] = [0xEF53, 0x5846_5342, 0x0102_1994];

/// Whether the file system of `path` is known to have no free inode.
pub fn is_out_of_inodes(path: &Path) -> bool {
    rustix::fs::statfs(path).is_ok_and(|stat| {
        WITH_EXACT_COUNTS.contains(&stat.f_type) && stat.f_files > 0 && stat.f_ffree == 0
    })
}
