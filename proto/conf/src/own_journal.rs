//! Finds the journal that belongs to a nameservice.
//!
//! `dfs.namenode.shared.edits.dir` without a suffix applies to every nameservice that has no key of
//! its own, but only one nameservice can write to a journal. The other nameservices either use a
//! different value in the site files on their own hosts, or belong to another cluster.

use super::address::QuorumJournalUri;
use super::configuration::Configuration;
use super::nameservices::{
    NAMESERVICE_ID, SHARED_EDITS_DIR, SharedEditsError, internal_nameservices, shared_edits_dir,
    shared_journal, suffixed_shared_edits_dir,
};

/// The reason why the journal of a nameservice is not known.
#[derive(Debug, thiserror::Error)]
pub enum JournalLookupError {
    /// No key applies to the nameservice.
    #[error("{SHARED_EDITS_DIR}.{0} is not set in the site files on this host")]
    NotSet(String),
    /// Only the unsuffixed shared edits key applies, and it may belong to another nameservice.
    #[error(
        "{SHARED_EDITS_DIR} has no nameservice suffix, but several nameservices cannot share one \
         journal; set {SHARED_EDITS_DIR}.{0}"
    )]
    Ambiguous(String),
    /// A value is invalid.
    #[error(transparent)]
    Invalid(#[from] SharedEditsError),
}

/// Returns the journal to which the NameNodes of a nameservice write.
pub fn own_journal(
    conf: &Configuration,
    nameservice: &str,
) -> Result<QuorumJournalUri, JournalLookupError> {
    let journal = shared_journal(conf, Some(nameservice))?;
    let journal = journal.ok_or_else(|| JournalLookupError::NotSet(nameservice.to_owned()))?;
    match is_owner(conf, nameservice, &journal)? {
        true => Ok(journal),
        false => Err(JournalLookupError::Ambiguous(nameservice.to_owned())),
    }
}

fn is_owner(
    conf: &Configuration,
    nameservice: &str,
    journal: &QuorumJournalUri,
) -> Result<bool, SharedEditsError> {
    let has_own_key = |name: &str| !matches!(suffixed_shared_edits_dir(conf, name), Ok(None));
    if has_own_key(nameservice) {
        return Ok(true);
    }
    let directory = shared_edits_dir(conf, Some(nameservice))?;
    let all = internal_nameservices(conf).map_err(SharedEditsError::from)?;
    let users = all
        .iter()
        .filter(|name| shared_edits_dir(conf, Some(name)).is_ok_and(|dir| dir == directory));
    let users: Vec<_> = users.map(String::as_str).collect();
    if users.iter().any(|name| has_own_key(name)) {
        return Ok(false);
    }
    // By convention, a journal is named after its nameservice.
    let by_name = all.iter().map(String::as_str).find(|name| *name == journal.journal_id);
    let local = conf.trimmed(NAMESERVICE_ID)?;
    let local = local.as_deref().filter(|local| users.contains(local));
    Ok(users.len() <= 1 || local.or(by_name) == Some(nameservice))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Environment;

    /// Returns the journal IDs of the nameservices `a` and `b`, with `-` for an unknown journal.
    fn journals(keys: &[(&str, &str)]) -> String {
        let mut conf = Configuration::empty(Environment::empty());
        conf.set("dfs.nameservices", "a,b", "test");
        conf.set("dfs.ha.namenodes.b", "nn1,nn2", "test");
        for (suffix, value) in keys {
            match *suffix {
                "id" => conf.set(NAMESERVICE_ID, value, "test"),
                _ => conf.set(
                    &format!("{SHARED_EDITS_DIR}{suffix}"),
                    &format!("qjournal://n/{value}"),
                    "test",
                ),
            }
        }
        let id = |name| own_journal(&conf, name).map_or("-".to_owned(), |uri| uri.journal_id);
        ["a", "b"].map(id).join(" ")
    }

    #[test]
    fn no_way_of_writing_the_keys_gives_two_nameservices_one_journal() {
        for (keys, expected) in [
            (&[(".a", "x"), (".b", "y")][..], "x y"),
            (&[("", "x"), (".b", "y")], "x y"),
            (&[("", "z"), (".a", "x"), (".b", "y")], "x y"),
            (&[("", "y"), (".b", "y")], "- y"),
            (&[("", "x"), (".b.nn1", "y"), (".b.nn2", "y")], "x y"),
            (&[("", "x"), (".b.nn2", "y")], "x y"),
            (&[("", "${dfs.nameservice.id}")], "a b"),
            (&[("", "${dfs.nameservice.id}"), ("id", "a")], "a b"),
            (&[("", "b")], "- b"),
            (&[("", "x"), ("id", "b")], "- x"),
            (&[("", "x")], "- -"),
            (&[(".a", "x")], "x -"),
        ] {
            assert_eq!(journals(keys), expected, "{keys:?}");
        }
    }
}
