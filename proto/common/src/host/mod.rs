//! The owners of files and ports of this host, for the message of a daemon that cannot start; and
//! the descriptors and connections that a daemon may have.

pub mod acceptor;
pub mod descriptors;
pub(crate) mod dns;
pub mod files;
pub mod ports;

use crate::process::{LOOKUP_LIMIT, run_with_timeout};

/// The name of a user, or the number if there is none.
pub fn user_name(uid: u32) -> String {
    account(uid).map_or_else(|| uid.to_string(), |(name, _)| name)
}

/// The name and the home directory of a user. One that only a directory service knows is in no file.
pub(crate) fn account(uid: u32) -> Option<(String, String)> {
    let passwd = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let ask = || run_with_timeout("getent", &["passwd", &uid.to_string()], LOOKUP_LIMIT);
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
