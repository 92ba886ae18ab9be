//! The owners of files and ports of this host, for the message of a daemon that cannot start; and
//! the descriptors and connections that a daemon may have.

pub mod acceptor;
pub mod descriptors;
pub mod files;
pub mod ports;

use crate::process::{LOOKUP_LIMIT, run_with_timeout};

/// The name of a user, or the number if there is none.
pub fn user_name(uid: u32) -> String {
    let passwd = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let in_file = name_in(&passwd, uid).map(str::to_owned);
    in_file.or_else(|| name_of_directory_user(uid)).unwrap_or_else(|| uid.to_string())
}

fn name_in(passwd: &str, uid: u32) -> Option<&str> {
    passwd.lines().find_map(|line| {
        let mut fields = line.split(':');
        let (name, id) = (fields.next()?, fields.nth(1)?);
        (id.parse() == Ok(uid)).then_some(name)
    })
}

fn name_of_directory_user(uid: u32) -> Option<String> {
    let line = run_with_timeout("getent", &["passwd", &uid.to_string()], LOOKUP_LIMIT)?;
    name_in(&line, uid).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_without_a_name_is_a_number() {
        assert_eq!(name_in("root:x:0:0::/root:/bin/sh\nhdfs:x:993:990::/:", 993), Some("hdfs"));
        assert_eq!((user_name(0), user_name(4_000_000_001)), ("root".into(), "4000000001".into()));
    }
}
