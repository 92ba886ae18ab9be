//! The journals configured in the site files.

use anyhow::{Context, bail};
use hadoop_conf::nameservices::{SharedEditsError, internal_nameservices};
use hadoop_conf::{Configuration, QuorumJournalUri, own_journal};

use hadoop_peers::configured::ConfiguredJournal;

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
    /// Resolves a journal's address to its JournalNodes.
    pub fn of(journal: &ConfiguredJournal) -> Result<Self, SharedEditsError> {
        Ok(Self { nameservice: journal.nameservice.clone(), uri: journal.address.resolve()? })
    }
}

/// Returns a warning for each nameservice whose journal cannot be found in the site files. A tool
/// that works on "all journals" or on "the only journal" skips that nameservice.
pub fn missing_journals(conf: &Configuration) -> Vec<String> {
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

/// Returns the journal to archive or to follow: the named journal, or else the only configured
/// journal.
pub fn chosen(quorums: Vec<Quorum>, journal: Option<&str>) -> anyhow::Result<Quorum> {
    let names: Vec<_> = quorums.iter().map(|quorum| quorum.uri.journal_id.clone()).collect();
    let is_meant = |quorum: &Quorum| match journal {
        Some(name) if names.iter().any(|id| id == name) => quorum.uri.journal_id == name,
        Some(_) => quorum.nameservice.as_deref() == journal,
        None => true,
    };
    let mut meant: Vec<_> = quorums.into_iter().filter(is_meant).collect();
    match (meant.pop(), meant.is_empty()) {
        (Some(only), true) => Ok(only),
        (Some(_), false) => {
            bail!(
                "several journals are configured; select one with --journal: {}",
                names.join(", ")
            )
        }
        (None, _) if names.is_empty() => None.context(
            "dfs.namenode.shared.edits.dir is not set, so the JournalNodes are unknown; specify \
             the configuration directory with --config",
        ),
        (None, _) => {
            bail!(
                "no such journal in the configuration: {}; the configured journals are: {}",
                journal.unwrap_or_default(),
                names.join(", ")
            )
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_nameservice_without_a_journal_is_not_left_out_silently() {
        let conf = hadoop_conf::Configuration::of_pairs(&[
            ("dfs.nameservices", "a,b"),
            (KEY, "qjournal://n1:1/a"),
        ]);
        let [warning] = &missing_journals(&conf)[..] else { panic!() };
        assert!(warning.contains(&format!("set {KEY}.b")), "{warning}");
    }

    fn of(pairs: &[(&str, &str)]) -> Vec<(Option<String>, String)> {
        let conf = hadoop_conf::Configuration::of_pairs(pairs);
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

    fn quorum(journal: &str) -> Quorum {
        let uri = QuorumJournalUri::parse(&format!("qjournal://n1:1/{journal}")).unwrap();
        Quorum { nameservice: None, uri }
    }

    #[test]
    fn the_only_journal_need_not_be_named() {
        let name = |quorums: &[&str], journal| {
            let quorums = quorums.iter().map(|name| quorum(name)).collect();
            chosen(quorums, journal).map(|quorum| quorum.uri.journal_id)
        };
        assert_eq!(name(&["a"], None).unwrap(), "a");
        assert_eq!(name(&["a", "b"], Some("b")).unwrap(), "b");
        for (quorums, journal, text) in [
            (&["a", "b"][..], None, "--journal: a, b"),
            (&["a"], Some("c"), "no such journal"),
            (&[], None, "dfs.namenode.shared.edits.dir"),
        ] {
            let error = name(quorums, journal).unwrap_err().to_string();
            assert!(error.contains(text), "{error}");
        }
    }
}
