//! Information about the local host: the owners of files and ports, which are reported when a
//! daemon cannot start, and the limits on file descriptors and connections.

pub mod acceptor;
pub mod descriptors;
pub mod dns;
pub mod files;
pub mod inodes;
pub mod mounts;
pub mod names;
pub mod ports;

use crate::program::{LOOKUP_TIMEOUT, run_with_timeout};

/// Returns the name of a user, or the UID if the user has no name.
pub fn user_name(uid: u32) -> String {
    account(uid).map_or_else(|| uid.to_string(), |(name, _)| name)
}

/// Returns the name and home directory of a user. Falls back to `getent`, because a user from a
/// directory service is not in `/etc/passwd`.
pub fn account(uid: u32) -> Option<(String, String)> {
    let passwd = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let ask = || run_with_timeout("getent", &["passwd", &uid.to_string()], LOOKUP_TIMEOUT);
    passwd_entry(&passwd, uid).or_else(|| passwd_entry(&ask()?, uid))
}

fn passwd_entry(passwd: &str, uid: u32) -> Option<(String, String)> {
    passwd.lines().find_map(|line| {
        let fields: Vec<&str> = line.split(':').collect();
        let [name, _, id, _, _, home, ..] = fields[..] else { return None };
        (id.parse() == Ok(uid)).then(|| (name.to_owned(), home.to_owned()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_without_a_name_is_a_number() {
        let passwd = "root:x:0:0::/root:/bin/sh\nbroken\nhdfs:x:993:990::/var/hdfs:";
        assert_eq!(passwd_entry(passwd, 993), Some(("hdfs".into(), "/var/hdfs".into())));
        assert_eq!(passwd_entry(passwd, 7), None);
        assert_eq!((user_name(0), user_name(4_000_000_001)), ("root".into(), "4000000001".into()));
    }
}
