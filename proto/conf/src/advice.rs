pub(crate) mod fallbacks;
mod look_alikes;

use std::collections::BTreeSet;
use std::fmt::Display;

use parking_lot::MutexGuard;

pub(super) use look_alikes::look_alike;
use strsim::osa_distance;

use super::configuration::{Configuration, Noted, StoredValue, UnusableSetting};
use super::generic_options::{BY_DEFAULT, COMMAND_LINE};
use super::values::{java_trim, trimmed_strings};

/// An unused key, together with the key that was probably intended.
#[derive(Debug, Clone, PartialEq, Eq, derive_more::Display)]
// Escape the key, because the extra character may be invisible.
#[display(
    "{place} sets the unknown key {}; did you mean {meant}?",
    found.escape_debug()
)]
pub struct Misspelling {
    /// The key as it is written.
    pub found: String,
    /// The intended key: an unset key that the daemon reads and that differs from `found` by one
    /// letter.
    pub meant: String,
    /// The file or option that sets the misspelled key.
    pub place: String,
}

impl Configuration {
    /// Returns the probable misspellings in files and `-D` options. A key counts as misspelled if
    /// it differs by one letter from an unset key that the daemon has read. Call this after reading
    /// all settings.
    pub fn misspellings(&self) -> Vec<Misspelling> {
        let read = self.noted().read.clone();
        let missed: Vec<_> = read.iter().filter(|key| self.is_default(key)).collect();
        let ids = self.ids();
        // A name with surrounding whitespace has its own warning.
        let unread = self.unread_keys().into_iter().filter(|key| java_trim(key) == key);
        let found = unread.filter_map(|found| {
            let meant = missed.iter().find(|key| is_meant(&found, key, &ids))?;
            Some(Misspelling { place: self.place(&found), found, meant: (*meant).clone() })
        });
        found.collect()
    }

    /// Returns the misspelling that explains why this key is not set.
    pub(super) fn misspelling_of(&self, key: &str) -> Option<Misspelling> {
        let ids = self.ids();
        let found = self.unread_keys().into_iter().find(|found| is_meant(found, key, &ids))?;
        Some(Misspelling { place: self.place(&found), found, meant: key.to_owned() })
    }

    /// Logs the warnings and misspellings that have not yet been logged by this configuration or
    /// any copy of it.
    pub fn log_warnings(&self) {
        let warnings = self.warnings().iter().map(ToString::to_string);
        let warnings = warnings.chain(self.unusable().into_iter().map(|setting| setting.message));
        let misspellings = self.misspellings();
        for line in warnings.chain(misspellings.iter().map(ToString::to_string)) {
            if self.noted().logged.insert(line.clone()) {
                tracing::warn!("configuration: {line}");
            }
        }
    }

    /// Returns the unusable settings that have been found so far.
    pub fn unusable(&self) -> BTreeSet<UnusableSetting> {
        self.noted().unusable.clone()
    }

    fn note_unusable(&self, setting: UnusableSetting) {
        self.noted().unusable.insert(setting);
    }

    pub(super) fn note_read(&self, key: &str) {
        let mut noted = self.noted();
        if !noted.read.contains(key) {
            noted.read.insert(key.to_owned());
        }
    }

    /// Whether this configuration or any copy of it has looked up the key.
    pub(super) fn was_read(&self, key: &str) -> bool {
        self.noted().read.contains(key)
    }

    fn noted(&self) -> MutexGuard<'_, Noted> {
        self.noted.lock()
    }

    /// Returns the keys that an operator has set but that have not been read.
    fn unread_keys(&self) -> Vec<String> {
        let noted = self.noted();
        let is_operators = |value: &StoredValue| {
            value.file.is_some() || value.sources.iter().any(|source| source == COMMAND_LINE)
        };
        let operators = self.values.iter().filter(|(_, value)| is_operators(value));
        operators.map(|(key, _)| key).filter(|key| !noted.read.contains(*key)).cloned().collect()
    }

    /// Returns the IDs of all nameservices and NameNodes.
    fn ids(&self) -> BTreeSet<String> {
        let has_ids = |key: &str| {
            matches!(key, "dfs.nameservices" | "dfs.internal.nameservices")
                || key.starts_with("dfs.ha.namenodes.")
        };
        let lists = self.values.iter().filter(|(key, _)| has_ids(key));
        lists.flat_map(|(_, value)| trimmed_strings(&value.raw)).collect()
    }
}

/// Whether `found` differs from `key` only in case and in at most one letter. The nameservice and
/// NameNode IDs at the end of a key are user-defined, so a different ID is not a misspelling.
fn is_meant(found: &str, key: &str, ids: &BTreeSet<String>) -> bool {
    let mut base = key;
    while let Some((rest, id)) = base.rsplit_once('.')
        && ids.contains(id)
    {
        base = rest;
    }
    let Some(found) = found.strip_suffix(&key[base.len()..]) else { return false };
    let is_about_as_long = found.chars().count().abs_diff(base.chars().count()) <= 1;
    is_about_as_long
        && found != base
        && !SIMILAR_HADOOP_KEYS.contains(&found)
        && osa_distance(&found.to_lowercase(), &base.to_lowercase()) <= 1
}

/// Valid Hadoop keys that differ by one letter from a key that this project's daemons read.
///
/// The list was made by comparing the keys that the daemons read with every `<name>` in
/// core-default.xml and hdfs-default.xml, and with every constant of the `*Keys` classes, in the
/// jars of Hadoop 2.7.7, 2.10.2, 3.1.4, 3.3.6, 3.4.3 and 3.5.0. Repeat the comparison when a daemon
/// starts to read a new key.
const SIMILAR_HADOOP_KEYS: [&str; 10] = [
    "dfs.journalnode.http-address",
    "dfs.journalnode.http-bind-host",
    "dfs.journalnode.https-address",
    "dfs.journalnode.https-bind-host",
    "dfs.namenode.http-address",
    "dfs.namenode.http-bind-host",
    "dfs.namenode.https-address",
    "dfs.namenode.https-bind-host",
    "dfs.namenode.secondary.http-address",
    "dfs.namenode.secondary.https-address",
];

/// Methods that point an operator to the file that needs correcting.
impl Configuration {
    /// Returns where a key is set: `-D`, or the full path of a file. The full path is given because
    /// several copies of the file may exist.
    pub fn place(&self, key: &str) -> String {
        let Some(value) = self.stored(key) else {
            return "nothing".to_owned();
        };
        match (&value.file, value.sources.first()) {
            (Some(file), _) => file.display().to_string(),
            (None, Some(source)) if source == COMMAND_LINE => "-D".to_owned(),
            (None, source) => source.cloned().unwrap_or_default(),
        }
    }

    /// Returns the configuration directory with its origin, as in `/etc/hadoop/conf (from
    /// --config)`.
    pub fn shown_conf_dir(&self) -> Option<String> {
        let origin = match self.conf_dir_origin {
            None | Some(BY_DEFAULT) => "by default".to_owned(),
            Some(named) => format!("from {named}"),
        };
        self.conf_dir().map(|directory| format!("{} ({origin})", directory.display()))
    }

    /// Returns a sentence that names the file in which a key is set or should be set.
    pub fn advice_on(&self, key: &str) -> String {
        if !self.is_default(key) {
            return self.origin_with(key, self.raw(key).and_then(look_alike));
        }
        if let Some(misspelling) = self.misspelling_of(key) {
            return misspelling.to_string();
        }
        match self.shown_conf_dir() {
            Some(directory) => format!("{key} belongs in {} in {directory}", file_of(key)),
            None => format!(
                "{key} belongs in {}, but no configuration directory was found; specify one with \
                 --config or HADOOP_CONF_DIR",
                file_of(key)
            ),
        }
    }

    fn origin_with(&self, key: &str, look_alike: Option<String>) -> String {
        let place = self.place(key);
        match look_alike {
            Some(found) => format!("{key} is set by {place}, and its value contains {found}"),
            None => format!("{key} is set by {place}"),
        }
    }

    /// Extends a message about a key. Adds the file to correct, unless the message already names
    /// the file, and points out any look-alike character in the value.
    pub fn explain(&self, message: &impl Display, key: Option<&str>) -> String {
        let message = message.to_string();
        let Some(key) = key else { return message };
        if self.is_default(key) {
            return format!("{message}; {}", self.advice_on(key));
        }
        let unmentioned =
            self.raw(key).and_then(look_alike).filter(|found| !message.contains(found));
        match unmentioned.is_none() && message.contains(&self.place(key)) {
            true => message,
            false => format!("{message}; {}", self.origin_with(key, unmentioned)),
        }
    }
}

/// Returns the site file in which Hadoop's documentation places a key.
fn file_of(key: &str) -> &'static str {
    match key {
        _ if key.starts_with("dfs.") => "hdfs-site.xml",
        _ if key.starts_with("ssl.server.") => "ssl-server.xml",
        _ if key.starts_with("ssl.client.") => "ssl-client.xml",
        _ => "core-site.xml",
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::TempDir;

    use super::*;
    use crate::nameservices::suffixed_key;
    use crate::{Environment, GenericOptions};

    /// Builds a configuration with two nameservices and the given keys, reads some settings as a
    /// daemon would, and returns the misspellings.
    fn misspelled(keys: &[&str]) -> Vec<(String, String)> {
        let ids = ["dfs.nameservices=ns1,ns2", "dfs.ha.namenodes.ns1=nn1,nn2"].map(str::to_owned);
        let set = ids.into_iter().chain(keys.iter().map(|key| format!("{key}=x")));
        let options = GenericOptions::parse(set.map(|set| format!("-D{set}"))).unwrap();
        let conf = options.read(Environment::empty()).unwrap();
        for key in ["dfs.journalnode.edits.dir", "dfs.journalnode.http-address", "fs.defaultFS"] {
            conf.raw(key);
        }
        for (nameservice, namenode) in [("ns1", Some("nn1")), ("ns1", Some("nn2")), ("ns2", None)] {
            conf.raw(&suffixed_key("dfs.namenode.rpc-address", Some(nameservice), namenode));
        }
        conf.misspellings().into_iter().map(|found| (found.found, found.meant)).collect()
    }

    #[test]
    fn one_letter_or_the_case_is_a_misspelling() {
        for (found, meant) in [
            ("dfs.journalnode.edit.dir", "dfs.journalnode.edits.dir"),
            ("dfs.journalnode.editss.dir", "dfs.journalnode.edits.dir"),
            ("dfs.journalnode.edits.dri", "dfs.journalnode.edits.dir"),
            ("dfs.journalnode_edits.dir", "dfs.journalnode.edits.dir"),
            ("dfs.journalnode.edits.dir\u{a0}", "dfs.journalnode.edits.dir"),
            ("fs.defaultfs", "fs.defaultFS"),
            ("dfs.namenode.rpc-adress.ns1.nn2", "dfs.namenode.rpc-address.ns1.nn2"),
            ("dfs.namenode.rpcaddress.ns2", "dfs.namenode.rpc-address.ns2"),
        ] {
            assert_eq!(misspelled(&[found]), [(found.to_owned(), meant.to_owned())]);
        }
    }

    #[test]
    fn plausible_keys_are_not_reported_as_misspellings() {
        for key in [
            // Two letters differ.
            "dfs.journalnode.edt.dir",
            // Valid Hadoop keys.
            "dfs.journalnode.https-address",
            "dfs.namenode.rpc-address",
            // IDs can be chosen freely.
            "dfs.namenode.rpc-address.ns1.nn3",
            "dfs.namenode.rpc-address.ns3.nn1",
            "dfs.namenode.rpc-address.ns3",
        ] {
            assert_eq!(misspelled(&[key]), [], "{key}");
        }
        let both = ["dfs.journalnode.edit.dir", "dfs.journalnode.edits.dir"];
        assert_eq!(misspelled(&both), [], "the right one is set too");
    }

    #[test]
    fn a_letter_that_is_not_visible_is_shown() {
        let place = "-D".to_owned();
        let (found, meant) = ("dfs.x\u{a0}".to_owned(), "dfs.x".to_owned());
        let reported = Misspelling { found, meant, place }.to_string();
        let expected = "-D sets the unknown key dfs.x\\u{a0}; did you mean dfs.x?";
        assert_eq!(reported, expected);
    }

    fn read(directory: &TempDir, more: &[&str]) -> Configuration {
        let config = ["--config", directory.path().to_str().unwrap()];
        let arguments = config.iter().chain(more).map(|word| (*word).to_owned());
        GenericOptions::parse(arguments).unwrap().read(Environment::empty()).unwrap()
    }

    #[test]
    fn the_file_that_sets_a_key_is_named_with_its_folder() {
        let directory = TempDir::new().unwrap();
        let write = |name: &str, body: &str| {
            let text = format!("<configuration>{body}</configuration>");
            fs::write(directory.path().join(name), text).unwrap();
        };
        let include = "<include href='more.xml'/>";
        write("hdfs-site.xml", &format!("<property name='dfs.a' value='1'/>{include}"));
        write("more.xml", "<property name='dfs.b' value='x'/>");
        let conf = read(&directory, &["-D", "dfs.c=3"]);
        let folder = directory.path().display();
        for (key, advice) in [
            ("dfs.a", format!("dfs.a is set by {folder}/hdfs-site.xml")),
            ("dfs.b", format!("dfs.b is set by {folder}/more.xml")),
            ("dfs.c", "dfs.c is set by -D".to_owned()),
            ("dfs.key", format!("dfs.key belongs in hdfs-site.xml in {folder} (from --config)")),
            ("ha.key", format!("ha.key belongs in core-site.xml in {folder} (from --config)")),
        ] {
            assert_eq!(conf.advice_on(key), advice);
        }
        let bad = conf.int("dfs.b").unwrap_err();
        assert!(bad.to_string().contains(&format!("{folder}/more.xml")), "{bad}");
        assert_eq!(conf.explain(&bad, bad.key()), bad.to_string(), "once is enough");
        assert_eq!(conf.explain(&"bad", Some("dfs.c")), "bad; dfs.c is set by -D");
    }

    /// In most fonts a full-width comma looks like a comma and a space.
    #[test]
    fn a_look_alike_character_is_named() {
        let mut conf = Configuration::empty(Environment::empty());
        conf.set("dfs.a", "node1:8020，node2:8020", "hdfs-site.xml");
        let bad = conf.socket_address("dfs.a", 0).unwrap_err();
        let explained = conf.explain(&bad, bad.key());
        assert!(
            explained.ends_with("and its value contains '，' (U+FF0C) instead of ','"),
            "{explained}"
        );
    }

    #[test]
    fn without_a_directory_the_error_says_how_to_name_one() {
        let advice = Configuration::empty(Environment::empty()).advice_on("dfs.key");
        assert!(advice.contains("--config or HADOOP_CONF_DIR"), "{advice}");
    }
}
