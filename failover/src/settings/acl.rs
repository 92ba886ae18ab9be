use std::fmt;
use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use thiserror::Error;

const READ: u8 = 1;

const WRITE: u8 = 2;

const CREATE: u8 = 4;

const DELETE: u8 = 8;

const ADMIN: u8 = 16;

const ALL: u8 = READ | WRITE | CREATE | DELETE | ADMIN;

/// The scheme for password authentication.
pub(super) const DIGEST: &str = "digest";

/// The hash lengths of the algorithms that ZooKeeper supports (`digestAlg`). The default, SHA-1,
/// produces 20 bytes.
const HASH_BYTES: [usize; 5] = [20, 28, 32, 48, 64];

/// One entry of `ha.zookeeper.acl`, with the permissions on a znode: `scheme:id:permissions`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct AclEntry {
    /// The authentication scheme: `world`, `digest`, `sasl`, `ip`, `x509`, `auth`.
    pub scheme: String,
    /// The ID, whose format depends on the scheme. It may contain colons.
    pub id: String,
    /// The sum of 1 (read), 2 (write), 4 (create), 8 (delete) and 16 (administer).
    pub permissions: u8,
}

/// An invalid ACL list, which Hadoop's `ZKUtil.parseACLs` also rejects.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum BadAcl {
    /// An entry does not have three parts.
    #[error("{entry:?} is not of the form scheme:id:permissions")]
    Form {
        /// The entry.
        entry: String,
    },
    /// An entry has an unknown permission.
    #[error("{letter:?} in {entry:?} is not a valid permission; use r, w, c, d or a")]
    Permission {
        /// The letter.
        letter: char,
        /// The entry.
        entry: String,
    },
}

impl AclEntry {
    /// Whether the entry lets every client change the znode, its children or its ACL.
    pub(crate) fn lets_anyone_write(&self) -> bool {
        self.scheme == "world" && self.permissions & !READ != 0
    }

    /// Returns an entry that grants all permissions to the creator of the znode.
    pub(crate) fn creator_all() -> Self {
        Self { scheme: "auth".to_owned(), id: String::new(), permissions: ALL }
    }

    /// Parses a comma-separated list. An empty list gives all permissions to the creator.
    pub fn parse_list(text: &str) -> Result<Vec<Self>, BadAcl> {
        let entries = text.split(',').map(str::trim).filter(|entry| !entry.is_empty());
        let acl: Vec<Self> = entries.map(Self::parse).collect::<Result<_, _>>()?;
        Ok(if acl.is_empty() { vec![Self::creator_all()] } else { acl })
    }

    fn parse(entry: &str) -> Result<Self, BadAcl> {
        let form = || BadAcl::Form { entry: without_password(entry) };
        let (scheme, rest) = entry.split_once(':').ok_or_else(form)?;
        let (id, letters) = rest.rsplit_once(':').ok_or_else(form)?;
        let permissions = letters.chars().try_fold(0, |sum, letter| {
            permission(letter)
                .map(|bit| sum | bit)
                .ok_or_else(|| BadAcl::Permission { letter, entry: without_password(entry) })
        })?;
        Ok(Self { scheme: scheme.to_owned(), id: id.to_owned(), permissions })
    }

    /// Whether the entry grants the permissions that an election needs.
    pub(super) fn allows_election(&self) -> bool {
        (self.permissions | ADMIN) == ALL
    }

    /// Returns an explanation if no client can ever match this entry. ZooKeeper accepts most
    /// unmatchable entries, and then denies every client access to the znode. The explanation never
    /// contains a password.
    pub(super) fn objection(&self) -> Option<String> {
        let id = self.id.as_str();
        match self.scheme.as_str() {
            "world" if id != "anyone" => Some(format!(
                "{id:?} is not a valid ID for the world scheme; use world:anyone:PERMISSIONS"
            )),
            "ip" if !is_network(id) => Some(format!(
                "{id:?} is not a valid IP address or network, such as 10.0.0.1 or 10.0.0.0/8"
            )),
            "sasl" if id.is_empty() => Some("a sasl entry must include a user name".to_owned()),
            DIGEST => match id.split_once(':') {
                Some((_, hash)) if is_hash(hash) => None,
                Some((user, _)) => Some(format!(
                    "the entry for {user} has no valid password hash after the user name; compute \
                     the hash with `printf %s {user}:PASSWORD | openssl dgst -binary -sha1 | \
                     openssl base64`"
                )),
                None => Some(
                    "a digest entry must have the form digest:USER:HASH:PERMISSIONS".to_owned(),
                ),
            },
            _ => None,
        }
    }
}

fn is_network(id: &str) -> bool {
    let (address, bits) = id.split_once('/').unwrap_or((id, "0"));
    let Ok(address) = address.parse::<IpAddr>() else { return false };
    bits.parse::<u8>().is_ok_and(|bits| bits <= if address.is_ipv4() { 32 } else { 128 })
}

fn is_hash(text: &str) -> bool {
    STANDARD.decode(text).is_ok_and(|hash| HASH_BYTES.contains(&hash.len()))
}

/// Redacts an entry for error messages. In a digest entry, the text after the user may be a
/// password.
fn without_password(entry: &str) -> String {
    match entry.strip_prefix(DIGEST).and_then(|rest| rest.strip_prefix(':')) {
        Some(rest) => format!("{DIGEST}:{}:…", rest.split(':').next().unwrap_or_default()),
        None => entry.to_owned(),
    }
}

impl fmt::Display for AclEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:", self.scheme, self.id)?;
        let letters = ['r', 'w', 'c', 'd', 'a'].into_iter();
        letters
            .filter(|letter| permission(*letter).is_some_and(|bit| self.permissions & bit != 0))
            .try_for_each(|letter| write!(f, "{letter}"))
    }
}

fn permission(letter: char) -> Option<u8> {
    Some(match letter {
        'r' => READ,
        'w' => WRITE,
        'c' => CREATE,
        'd' => DELETE,
        'a' => ADMIN,
        _ => return None,
    })
}

/// Credentials for ZooKeeper in the form of `ha.zookeeper.auth`: `scheme:credentials`.
#[derive(Clone, PartialEq, Eq)]
pub struct AuthEntry {
    /// The authentication scheme: `digest`, ….
    pub scheme: String,
    /// The secret.
    pub credentials: String,
}

/// An entry without a colon. It may be a secret, so it is not shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("entry {number} is not of the form scheme:credentials, such as digest:user:password")]
pub struct BadAuth {
    /// The position of the entry, starting at 1.
    pub number: usize,
}

impl AuthEntry {
    /// Parses a comma-separated list. A secret therefore cannot contain a comma.
    pub fn parse_list(text: &str) -> Result<Vec<Self>, BadAuth> {
        let entries = text.split(',').map(str::trim).filter(|entry| !entry.is_empty());
        let parse = |(index, entry): (usize, &str)| {
            let (scheme, credentials) =
                entry.split_once(':').ok_or(BadAuth { number: index + 1 })?;
            Ok(Self { scheme: scheme.to_owned(), credentials: credentials.to_owned() })
        };
        entries.enumerate().map(parse).collect()
    }
}

impl fmt::Debug for AuthEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AuthEntry").field("scheme", &self.scheme).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(scheme: &str, id: &str, permissions: u8) -> AclEntry {
        AclEntry { scheme: scheme.to_owned(), id: id.to_owned(), permissions }
    }

    #[test]
    fn fc_012_an_id_may_hold_colons_and_blanks_do_not_matter() {
        let acl = AclEntry::parse_list(" digest:hdfs:V5JHq+/aaa=:rwcda ,, sasl:hdfs/nn@R:rwcd,");
        let expected = [entry("digest", "hdfs:V5JHq+/aaa=", 31), entry("sasl", "hdfs/nn@R", 15)];
        assert_eq!(acl.unwrap(), expected);
        assert_eq!(AclEntry::parse_list("world:anyone:a").unwrap(), [entry("world", "anyone", 16)]);
        assert_eq!(AclEntry::parse_list("auth::cdrwa").unwrap(), [AclEntry::creator_all()]);
    }

    #[test]
    fn fc_012_empty_acl_grants_all_permissions_to_the_creator() {
        for empty in ["", " ", ",", " , ,"] {
            assert_eq!(AclEntry::parse_list(empty).unwrap(), [AclEntry::creator_all()]);
        }
    }

    #[test]
    fn an_invalid_permission_is_refused() {
        let bad = AclEntry::parse_list("world:anyone:rwx").unwrap_err();
        assert!(bad.to_string().contains("'x'"), "{bad}");
        for form in ["world", "world:rwcda", "just text"] {
            assert!(AclEntry::parse_list(form).is_err(), "{form}");
        }
    }

    fn objection(entry: &str) -> Option<String> {
        AclEntry::parse_list(entry).unwrap()[0].objection()
    }

    #[test]
    fn fc_012_an_id_that_no_client_can_have_is_refused() {
        for entry in [
            "world:all:r",
            "digest:hdfs:rwcda",
            "digest:hdfs:V5JHq+/aaa=:rwcda",
            "ip:node1:r",
            "ip:10.0.0.0/33:r",
            "sasl::rwcda",
        ] {
            assert!(objection(entry).is_some(), "{entry}");
        }
        for entry in [
            "world:anyone:r",
            "digest:hdfs:Rqc/eU/YLg4bkzNvY5214ox3UMs=:rwcda",
            "ip:10.0.0.0/8:r",
            "ip:::1:r",
            "sasl:hdfs/nn@R:rwcda",
            "auth::rwcda",
            "own-scheme:x:r",
        ] {
            assert_eq!(objection(entry), None, "{entry}");
        }
    }

    #[test]
    fn a_password_in_the_place_of_its_hash_is_neither_shown_nor_hashed() {
        let message = objection("digest:hdfs:secret:rwcda").unwrap();
        assert!(message.contains("openssl") && !message.contains("Rqc/eU"), "{message}");
        let cut = AclEntry::parse_list("digest:hdfs:secret").unwrap_err().to_string();
        assert!(!message.contains("secret") && !cut.contains("secret"), "{message}; {cut}");
    }

    #[test]
    fn an_entry_is_shown_as_it_is_written() {
        let text = "digest:hdfs:abc=:rwcda";
        assert_eq!(AclEntry::parse_list(text).unwrap()[0].to_string(), text);
    }

    #[test]
    fn fc_013_entries_keep_their_order_and_their_colons() {
        let auth = AuthEntry::parse_list("digest:hdfs:secret, ,digest:other:pass:word").unwrap();
        let read: Vec<_> =
            auth.iter().map(|entry| (entry.scheme.as_str(), entry.credentials.as_str())).collect();
        assert_eq!(read, [("digest", "hdfs:secret"), ("digest", "other:pass:word")]);
        assert_eq!(AuthEntry::parse_list("").unwrap(), []);
    }

    #[test]
    fn a_secret_is_never_shown() {
        assert_eq!(AuthEntry::parse_list("digest:a:b,hush").unwrap_err().number, 2);
        let shown = format!("{:?}", AuthEntry::parse_list("digest:hdfs:hush").unwrap());
        assert!(!shown.contains("hush"), "{shown}");
    }
}
