use std::fs;

use hadoop_process::program::{LOOKUP_TIMEOUT, run_with_timeout};

/// Maps a local user to groups. Java: `GroupMappingServiceProvider`.
pub trait GroupMapping: Send + Sync + std::fmt::Debug {
    /// Returns the user's group names. The list is empty for an unknown user.
    fn groups(&self, user: &str) -> Vec<String>;
}

/// A mapping without any groups.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoGroups;

impl GroupMapping for NoGroups {
    fn groups(&self, _user: &str) -> Vec<String> {
        Vec::new()
    }
}

/// The groups according to the operating system. They come from `id -Gn`, which uses the name
/// service switch (LDAP and so on), or from `/etc/passwd` and `/etc/group` if `id` is missing,
/// fails or times out. A lookup may take seconds, so wrap this mapping in a
/// [`super::CachedGroups`].
#[derive(Debug, Clone, Copy, Default)]
pub struct SystemGroups;

impl GroupMapping for SystemGroups {
    fn groups(&self, user: &str) -> Vec<String> {
        if user.is_empty() || user.contains(|c: char| c.is_control() || c == ':') {
            return Vec::new();
        }
        // Unlike Hadoop's native mapping, this lookup has a timeout.
        match run_with_timeout("id", &["-Gn", "--", user], LOOKUP_TIMEOUT) {
            Some(names) => names.split_whitespace().map(str::to_owned).collect(),
            None => {
                let read = |path| fs::read_to_string(path).unwrap_or_default();
                groups_in_files(user, &read("/etc/passwd"), &read("/etc/group"))
            }
        }
    }
}

/// Returns the primary group, followed by the groups that list the user as a member.
fn groups_in_files(user: &str, passwd: &str, group: &str) -> Vec<String> {
    let field = |line: &str, index: usize| line.split(':').nth(index).map(str::to_owned);
    let own_line = passwd.lines().find(|line| line.split(':').next() == Some(user));
    let Some(primary) = own_line.and_then(|line| field(line, 3)) else { return Vec::new() };
    let lists_user = |line: &&str| {
        line.split(':').nth(3).is_some_and(|members| members.split(',').any(|m| m.trim() == user))
    };
    let is_primary = |line: &&str| line.split(':').nth(2) == Some(primary.as_str());
    let first = group.lines().filter(is_primary);
    let others = group.lines().filter(lists_user).filter(|line| !is_primary(line));
    first.chain(others).filter_map(|line| field(line, 0)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_give_the_primary_group_first() {
        let passwd = "root:x:0:0::/root:/bin/sh\nhdfs:x:993:990::/var:/bin/sh\n";
        let group = "hadoop:x:980:yarn,hdfs\nbroken\nhdfs:x:990:\nother:x:7:hdfsx\n";
        assert_eq!(groups_in_files("hdfs", passwd, group), ["hdfs", "hadoop"]);
        assert!(groups_in_files("nobody", passwd, group).is_empty());
    }

    #[test]
    fn the_system_lookup_finds_root_but_not_an_unknown_user() {
        assert!(SystemGroups.groups("root").contains(&"root".to_owned()));
        assert!(SystemGroups.groups("no-such-user-here").is_empty());
        assert!(SystemGroups.groups("--help").is_empty());
        assert!(SystemGroups.groups("a\nb").is_empty());
    }
}
