//! The journals configured in the site files.

use hadoop_conf::nameservices::{SharedEditsError, internal_nameservices};
use hadoop_conf::{Configuration, QuorumJournalUri, own_journal};

use crate::restart::ConfiguredJournal;

/// The JournalNodes of one journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Quorum {
    /// The nameservice that owns the journal; `None` in a cluster without nameservices. Every
    /// request includes it, because JournalNodes may keep each nameservice in its own directory.
    pub nameservice: Option<String>,
    /// The JournalNodes and the journal.
    pub uri: QuorumJournalUri,
}

/// Returns all configured quorums, in the order of the nameservices. May perform DNS lookups.
pub fn quorums(conf: &Configuration) -> Result<Vec<Quorum>, SharedEditsError> {
    ConfiguredJournal::all(conf)?.iter().map(Quorum::of).collect()
}

impl Quorum {
    pub(crate) fn of(journal: &ConfiguredJournal) -> Result<Self, SharedEditsError> {
        Ok(Self { nameservice: journal.nameservice.clone(), uri: journal.address.resolve()? })
    }
}

/// Returns a warning for each nameservice whose journal cannot be found in the site files. A tool
/// that works on "all journals" or on "the only journal" skips that nameservice.
pub(crate) fn missing_journals(conf: &Configuration) -> Vec<String> {
    let names =
        internal_nameservices(conf).ok().filter(|names| names.len() > 1).unwrap_or_default();
    let warning = |name: &String| {
        let why = own_journal(conf, name).err()?;
        Some(format!(
            "cannot determine the journal of nameservice {name}: {why}. If {name} is a Router \
             nameservice or belongs to another cluster, exclude it from dfs.internal.nameservices"
        ))
    };
    names.iter().filter_map(warning).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::conf_of;

    #[test]
    fn a_nameservice_without_a_journal_is_not_left_out_silently() {
        let conf = conf_of(&[("dfs.nameservices", "a,b"), (KEY, "qjournal://n1:1/a")]);
        let [warning] = &missing_journals(&conf)[..] else { panic!() };
        assert!(warning.contains(&format!("set {KEY}.b")), "{warning}");
    }

    fn of(pairs: &[(&str, &str)]) -> Vec<(Option<String>, String)> {
        let conf = conf_of(pairs);
        let found = quorums(&conf).unwrap().into_iter();
        found.map(|quorum| (quorum.nameservice, quorum.uri.to_string())).collect()
    }

    const KEY: &str = "dfs.namenode.shared.edits.dir";

    #[test]
    fn each_nameservice_has_its_quorum() {
        let (a, b) = ("qjournal://n1:1;n2:1/a", "qjournal://n3:1/b");
        let (key_a, key_b) = (format!("{KEY}.a"), format!("{KEY}.b"));
        let found = of(&[("dfs.nameservices", "a,b,c"), (&key_a, a), (&key_b, b)]);
        assert_eq!(found, [(Some("a".into()), a.into()), (Some("b".into()), b.into())]);
    }

    #[test]
    fn quorum_shared_by_several_nameservices_is_queried_once() {
        let uri = "qjournal://n1:1/b";
        let found = of(&[("dfs.nameservices", "a,b"), (KEY, uri)]);
        assert_eq!(found, [(Some("b".into()), uri.into())]);
        assert_eq!(of(&[(KEY, uri)]), [(None, uri.into())]);
        assert_eq!(of(&[]), []);
    }
}
