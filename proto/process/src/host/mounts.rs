//! The mount table of this process.

use std::fs;
use std::path::Path;

pub use procfs::process::MountInfo;

/// The mounts that a process sees, in the order in which they were made.
#[derive(Debug)]
pub struct Mounts(Vec<MountInfo>);

impl Mounts {
    /// Reads the current table. The table is empty if `/proc` cannot be read.
    pub fn of_process() -> Self {
        Self::parse(&String::from_utf8_lossy(&fs::read("/proc/self/mountinfo").unwrap_or_default()))
    }

    /// Parses the format of `/proc/self/mountinfo`, and skips the lines that are malformed.
    pub fn parse(text: &str) -> Self {
        let mounts = text.lines().filter_map(|line| MountInfo::from_line(line).ok());
        let decode = |mount: MountInfo| MountInfo {
            mount_point: unescape(&mount.mount_point.to_string_lossy()).into(),
            mount_source: mount.mount_source.as_deref().map(unescape),
            ..mount
        };
        Self(mounts.map(decode).collect())
    }

    /// Returns the deepest mount that contains the directory. If several mounts share that mount
    /// point, returns the last, which hides the others.
    pub fn containing(&self, directory: &Path) -> Option<&MountInfo> {
        let above = self.0.iter().filter(|mount| directory.starts_with(&mount.mount_point));
        above.max_by_key(|mount| mount.mount_point.components().count())
    }

    /// Whether the file system on a device is itself read-only, and not just a mount of it.
    pub fn is_read_only(&self, major: u32, minor: u32) -> bool {
        let mount = self.0.iter().find(|mount| mount.majmin == format!("{major}:{minor}"));
        mount.is_some_and(|mount| mount.super_options.contains_key("ro"))
    }
}

/// Decodes the octal escapes that the kernel uses for whitespace and backslashes.
fn unescape(field: &str) -> String {
    [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\")]
        .iter()
        .fold(field.to_owned(), |text, (code, character)| text.replace(code, character))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MOUNTINFO: &str = "\
22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw
30 22 0:26 / /var/hadoop rw shared:7 - tmpfs old rw
31 22 254:16 / /var/hadoop ro,noatime shared:9 - xfs /dev/vdb1 rw,errors=remount-ro
32 22 254:32 / /var/hadoop\\040two rw - ext4 /dev/vdc ro,errors=remount-ro
";

    #[test]
    fn the_deepest_and_newest_mount_contains_a_directory() {
        let mounts = Mounts::parse(MOUNTINFO);
        let source =
            |path| mounts.containing(Path::new(path)).unwrap().mount_source.clone().unwrap();
        assert_eq!(source("/var/hadoop/journal/ns1"), "/dev/vdb1");
        assert_eq!(source("/var/hadoop two/x"), "/dev/vdc");
        assert_eq!(source("/var/hadoops"), "/dev/vda");
    }

    #[test]
    fn a_read_only_mount_of_a_writable_file_system_is_not_read_only() {
        let mounts = Mounts::parse(MOUNTINFO);
        assert_eq!([16, 32, 48].map(|minor| mounts.is_read_only(254, minor)), [false, true, false]);
    }

    #[test]
    fn malformed_lines_are_skipped() {
        let malformed = "a b c\n\n1 2 3 - 4\n";
        assert!(Mounts::parse(malformed).containing(Path::new("/var")).is_none());
        assert!(
            Mounts::parse(&[malformed, MOUNTINFO].concat()).containing(Path::new("/")).is_some()
        );
        assert!(Mounts::of_process().containing(Path::new("/")).is_some());
    }
}
