use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use super::defaults::{CORE, Defaults, HDFS};
use super::environment::{Environment, substitute};
use super::error::{ConfError, Warning};
use super::values::java_trim;
use super::xml::{ParsedProperty, ResourceReader};

/// A set of key-value pairs, each with its origin.
///
/// Resources are added in order, and a later resource overrides an earlier one, except for keys
/// that the earlier resource marked `<final>`. Values set by [`Configuration::set`] (`-D`) override
/// every resource, final or not, regardless of order. Deprecated keys are stored and looked up
/// under their new names.
///
/// Java: `org.apache.hadoop.conf.Configuration`.
#[derive(Debug, Clone, Default)]
pub struct Configuration {
    pub(super) values: BTreeMap<String, StoredValue>,
    finals: BTreeSet<String>,
    environment: Environment,
    conf_dir: Option<PathBuf>,
    /// The option or environment variable that specified the configuration directory.
    pub(super) conf_dir_origin: Option<&'static str>,
    warnings: Vec<Warning>,
    /// The keys that were read and the warnings that were logged. All copies share this record.
    pub(super) noted: Arc<Mutex<Noted>>,
    base: Option<Arc<Configuration>>,
}

#[derive(Debug, Clone)]
pub(super) struct StoredValue {
    pub(super) raw: String,
    /// The origins of the value. `/conf` shows the first.
    pub(super) sources: Vec<String>,
    /// The file that contains the value.
    pub(super) file: Option<PathBuf>,
    set_by_caller: bool,
}

/// One key as the `/conf` page of a daemon shows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Property {
    /// The key.
    pub key: String,
    /// The value after variable substitution, or as written if substitution fails.
    pub value: String,
    /// Whether a file marked the key `<final>`.
    pub is_final: bool,
    /// The file or option that set the key.
    pub resource: String,
}

impl Configuration {
    /// Creates an empty configuration, without the built-in defaults.
    pub fn empty(environment: Environment) -> Configuration {
        Configuration { environment, ..Configuration::default() }
    }

    /// Returns a copy for modification, which keeps this configuration as its
    /// [`Configuration::base`].
    pub fn derive(&self) -> Configuration {
        Configuration { base: Some(Arc::new(self.clone())), ..self.clone() }
    }

    /// Returns the configuration from which this one was derived, or `self` if it was not derived.
    pub fn base(&self) -> &Configuration {
        self.base.as_deref().unwrap_or(self)
    }

    /// Sets the directory that is searched by [`Configuration::add_resource`] and for included
    /// files.
    pub fn set_conf_dir(&mut self, directory: &Path) {
        self.conf_dir = Some(directory.to_owned());
    }

    /// The directory the site files came from, if there was one.
    pub fn conf_dir(&self) -> Option<&Path> {
        self.conf_dir.as_deref()
    }

    /// The environment variables and system properties that `${…}` can refer to.
    pub fn environment(&self) -> &Environment {
        &self.environment
    }

    pub(super) fn add_defaults(&mut self, defaults: &Defaults) {
        for (key, value) in defaults.values {
            let (key, value) = ((*key).to_owned(), Some((*value).to_owned()));
            self.load(ParsedProperty { key, value, ..Default::default() }, defaults.resource);
        }
    }

    /// Adds a file from the configuration directory. Returns `false` if the file does not exist,
    /// which is not an error.
    pub fn add_resource(&mut self, name: &str) -> Result<bool, ConfError> {
        match self.conf_dir.as_ref().map(|directory| directory.join(name)) {
            Some(path) => self.add_named(&path, name),
            None => Ok(false),
        }
    }

    /// Adds a file by its path. Returns `false` if it does not exist.
    pub fn add_file(&mut self, path: &Path) -> Result<bool, ConfError> {
        self.add_named(path, &path.display().to_string())
    }

    fn add_named(&mut self, path: &Path, name: &str) -> Result<bool, ConfError> {
        let Some(properties) = ResourceReader::new(self.conf_dir.as_deref()).read(path)? else {
            return Ok(false);
        };
        for property in properties {
            self.load(property, name);
        }
        Ok(true)
    }

    /// Java: `Configuration.loadProperty`. A final property makes its key final even if it has no
    /// value.
    fn load(&mut self, property: ParsedProperty, resource: &str) {
        let key = self.current_key(&property.key, resource);
        if java_trim(&key) != key {
            let origin = resource.to_owned();
            self.warnings.push(Warning::Unreachable { key: key.clone(), origin });
        }
        if let Some(raw) = property.value {
            let mut sources = property.sources;
            sources.push(resource.to_owned());
            let file = property.file;
            self.store(&key, StoredValue { raw, sources, file, set_by_caller: false });
        }
        if property.is_final {
            self.finals.insert(key);
        }
    }

    fn store(&mut self, key: &str, value: StoredValue) {
        let old = self.values.get(key);
        if self.finals.contains(key) {
            if old.is_some_and(|old| old.raw != value.raw) {
                let ignored = value.sources.last().cloned().unwrap_or_default();
                self.warnings.push(Warning::FinalKept { key: key.to_owned(), ignored });
            }
        } else if !old.is_some_and(|old| old.set_by_caller) {
            self.values.insert(key.to_owned(), value);
        }
    }

    /// Sets a value that overrides all resources, including final values and resources that are
    /// added later. `source` is the origin that `/conf` shows. Java: `Configuration.set`.
    pub fn set(&mut self, key: &str, value: &str, source: &str) {
        let key = self.current_key(java_trim(key), source);
        let sources = vec![source.to_owned()];
        let raw = value.to_owned();
        let value = StoredValue { raw, sources, file: None, set_by_caller: true };
        self.values.insert(key, value);
    }

    /// Resets a key to its built-in default, or unsets it if it has none.
    pub fn reset(&mut self, key: &str) {
        let key = current_name(java_trim(key));
        self.values.remove(key);
        if let Some(value) = super::defaults::value(key) {
            let sources = vec![HDFS.resource.to_owned()];
            let value =
                StoredValue { raw: value.to_owned(), sources, file: None, set_by_caller: false };
            self.values.insert(key.to_owned(), value);
        }
    }

    fn current_key(&mut self, key: &str, origin: &str) -> String {
        let Some(replacement) = replacement(key) else { return key.to_owned() };
        let known =
            |warning: &Warning| matches!(warning, Warning::Deprecated { key: k, .. } if k == key);
        if !self.warnings.iter().any(known) {
            let (key, origin) = (key.to_owned(), origin.to_owned());
            self.warnings.push(Warning::Deprecated { key, replacement, origin });
        }
        replacement.to_owned()
    }

    /// Problems found while loading. Loading itself logs nothing.
    pub fn warnings(&self) -> &[Warning] {
        &self.warnings
    }

    pub(super) fn warn(&mut self, warning: Warning) {
        self.warnings.push(warning);
    }

    /// The value as written, without substitution.
    pub fn raw(&self, key: &str) -> Option<&str> {
        let key = current_name(java_trim(key));
        self.note_read(key);
        self.values.get(key).map(|value| value.raw.as_str())
    }

    /// Returns the entry of a key without marking the key as read.
    pub(super) fn stored(&self, key: &str) -> Option<&StoredValue> {
        self.values.get(current_name(java_trim(key)))
    }

    /// The value, untrimmed, with variables replaced; `None` if the key is not set.
    pub fn string(&self, key: &str) -> Result<Option<String>, ConfError> {
        self.raw(key).map(|raw| self.expand(key, raw)).transpose()
    }

    fn expand(&self, key: &str, raw: &str) -> Result<String, ConfError> {
        let lookup = |key: &str| self.raw(key).map(str::to_owned);
        substitute(raw, &self.environment, lookup).map_err(|_too_deep| {
            let (key, value) = (key.to_owned(), raw.to_owned());
            ConfError::SubstitutionTooDeep { origin: self.place(&key), key, value }
        })
    }

    /// Whether a file marked the key `<final>`.
    pub fn is_final(&self, key: &str) -> bool {
        self.finals.contains(current_name(java_trim(key)))
    }

    /// Returns the origin of a key's value for use in messages, such as a file name or `from
    /// command line`.
    pub fn origin(&self, key: &str) -> String {
        let source = self.stored(key).and_then(|value| value.sources.first());
        source.map_or("nothing", String::as_str).to_owned()
    }

    /// Whether the key is not set by any file or option, so that it has its built-in default or no
    /// value.
    pub fn is_default(&self, key: &str) -> bool {
        let built_in = |source: &String| [CORE.resource, HDFS.resource].contains(&source.as_str());
        self.stored(key).is_none_or(|value| value.sources.iter().all(built_in))
    }

    /// Returns every key that is set with its raw value, sorted by key. No key is marked as read.
    pub fn written(&self) -> impl Iterator<Item = (&str, &str)> {
        self.values.iter().map(|(key, value)| (key.as_str(), value.raw.as_str()))
    }

    /// Returns every key that is set, sorted by name.
    pub fn properties(&self) -> impl Iterator<Item = Property> + '_ {
        self.values.iter().map(|(key, stored)| Property {
            key: key.clone(),
            value: self.expand(key, &stored.raw).unwrap_or_else(|_| stored.raw.clone()),
            is_final: self.finals.contains(key),
            resource: self.origin(key),
        })
    }
}

/// The deprecated names of the keys that this project's daemons read, with their replacements.
/// Java: `Configuration.defaultDeprecations`, `HdfsConfiguration.addDeprecatedKeys`.
const DEPRECATED: [(&str, &str); 15] = [
    ("dfs.backup.address", "dfs.namenode.backup.address"),
    ("dfs.backup.http.address", "dfs.namenode.backup.http-address"),
    ("dfs.federation.nameservice.id", "dfs.nameservice.id"),
    ("dfs.federation.nameservices", "dfs.nameservices"),
    ("dfs.http.address", "dfs.namenode.http-address"),
    ("dfs.https.address", "dfs.namenode.https-address"),
    ("dfs.https.client.keystore.resource", "dfs.client.https.keystore.resource"),
    ("dfs.https.need.client.auth", "dfs.client.https.need-auth"),
    ("dfs.name.dir", "dfs.namenode.name.dir"),
    ("dfs.name.edits.dir", "dfs.namenode.edits.dir"),
    ("dfs.secondary.http.address", "dfs.namenode.secondary.http-address"),
    ("fs.checkpoint.dir", "dfs.namenode.checkpoint.dir"),
    ("fs.checkpoint.edits.dir", "dfs.namenode.checkpoint.edits.dir"),
    ("fs.default.name", "fs.defaultFS"),
    ("session.id", "dfs.metrics.session-id"),
];

/// Returns the name that replaced `key`, or `None` if `key` is not deprecated.
fn replacement(key: &str) -> Option<&'static str> {
    DEPRECATED.iter().find(|(old, _)| *old == key).map(|(_, new)| *new)
}

/// The name under which a key is stored and looked up.
fn current_name(key: &str) -> &str {
    replacement(key).unwrap_or(key)
}

/// The keys that were read from a configuration and the warnings that were logged, shared by all
/// its copies.
#[derive(Debug, Default)]
pub(super) struct Noted {
    pub(super) read: BTreeSet<String>,
    pub(super) logged: BTreeSet<String>,
    pub(super) unusable: BTreeSet<UnusableSetting>,
}

/// A setting that the daemon cannot honour.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnusableSetting {
    pub key: String,
    /// The problem and its consequence.
    pub message: String,
    /// Whether NameNodes need the function that is disabled.
    pub is_severe: bool,
    /// Whether the daemon would admit callers whom the setting excludes.
    pub(crate) is_unenforceable: bool,
}

#[cfg(feature = "testing")]
impl Configuration {
    /// Returns a configuration that has only these properties.
    pub fn of_pairs(pairs: &[(&str, &str)]) -> Self {
        let mut conf = Self::empty(Environment::empty());
        pairs.iter().for_each(|(key, value)| conf.set(key, value, "test"));
        conf
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::TempDir;

    use super::*;

    fn file(dir: &TempDir, name: &str, body: &str) -> PathBuf {
        let path = dir.path().join(name);
        fs::write(&path, format!("<configuration>{body}</configuration>")).unwrap();
        path
    }

    fn load(bodies: &[&str]) -> Configuration {
        let dir = TempDir::new().unwrap();
        let mut conf = Configuration::empty(Environment::empty());
        conf.set_conf_dir(dir.path());
        for (i, body) in bodies.iter().enumerate() {
            let name = format!("site-{i}.xml");
            file(&dir, &name, body);
            assert!(conf.add_resource(&name).unwrap());
        }
        conf
    }

    fn text(conf: &Configuration, key: &str) -> Option<String> {
        conf.string(key).unwrap()
    }

    /// JN-141.
    #[test]
    fn the_last_resource_wins() {
        let conf = load(&["<property name='k' value='1'/>", "<property name='k' value='2'/>"]);
        assert_eq!(text(&conf, " k "), Some("2".to_owned()));
        assert_eq!(conf.origin("k"), "site-1.xml");
    }

    /// Hadoop also stores the name untrimmed, and trims the key that is looked up.
    #[test]
    fn a_name_with_surrounding_space_is_never_found_and_reported() {
        let conf = load(&["<property name='k&#10;' value='1'/>"]);
        assert_eq!((text(&conf, "k\n"), text(&conf, "k")), (None, None));
        let [warning] = conf.warnings() else { panic!("{:?}", conf.warnings()) };
        assert!(warning.to_string().starts_with("\"k\\n\" in site-0.xml is ignored"), "{warning}");
    }

    /// JN-141, JN-142.
    #[test]
    fn a_final_key_overrides_later_resources_but_not_set() {
        let marked = "<property name='k' value='1' final='true'/>";
        let mut conf = load(&[marked, "<property name='k' value='2'/>"]);
        assert_eq!(text(&conf, "k"), Some("1".to_owned()));
        assert!(conf.is_final("k"));
        let kept = Warning::FinalKept { key: "k".to_owned(), ignored: "site-1.xml".to_owned() };
        assert_eq!(conf.warnings(), [kept]);
        conf.set("k", "3", "from command line");
        assert_eq!(text(&conf, "k"), Some("3".to_owned()));
    }

    /// JN-142.
    #[test]
    fn an_empty_element_keeps_the_earlier_value() {
        let set = "<property><name>k</name><value>1</value></property>";
        let empty = "<property><name>k</name><value/></property><property><name>u</name><value></value></property>";
        let conf = load(&[set, empty]);
        assert_eq!(text(&conf, "k"), Some("1".to_owned()));
        assert_eq!(text(&conf, "u"), None);
    }

    /// As in Hadoop, a final key without a value cannot be set by a later file.
    #[test]
    fn final_without_a_value_keeps_the_key_unset() {
        let conf = load(&[
            "<property><name>k</name><final>true</final></property>",
            "<property name='k' value='2'/>",
        ]);
        assert_eq!(text(&conf, "k"), None);
    }

    /// Hadoop adds the policy file to a copy of a configuration that already has its `-D` values.
    #[test]
    fn a_set_value_outlives_resources_added_later() {
        let dir = TempDir::new().unwrap();
        let mut conf = Configuration::empty(Environment::empty());
        conf.set("security.zkfc.protocol.acl", "admin", "from command line");
        let policy = "<property name='security.zkfc.protocol.acl' value='*'/>";
        conf.add_file(&file(&dir, "hadoop-policy.xml", policy)).unwrap();
        assert_eq!(text(&conf, "security.zkfc.protocol.acl"), Some("admin".to_owned()));
    }

    #[test]
    fn old_names_set_and_read_the_new_key_and_warn_once() {
        let old = "<property name='dfs.federation.nameservices' value='ns'/>";
        let mut conf = load(&[old, old]);
        assert_eq!(text(&conf, "dfs.nameservices"), Some("ns".to_owned()));
        assert_eq!(text(&conf, "dfs.federation.nameservices"), Some("ns".to_owned()));
        assert_eq!(conf.warnings().len(), 1);
        assert!(conf.warnings()[0].to_string().contains("use dfs.nameservices"));
        conf.set("k", "${dfs.federation.nameservices}", "test");
        assert_eq!(text(&conf, "k"), Some("ns".to_owned()));
    }

    #[test]
    fn a_loop_of_variables_is_an_error_with_its_key() {
        let conf = load(&["<property name='x' value='${y}'/><property name='y' value='${x}'/>"]);
        let error = conf.string("x").unwrap_err();
        assert!(
            matches!(&error, ConfError::SubstitutionTooDeep { key, .. } if key == "x"),
            "{error}"
        );
    }

    /// JN-143: the properties shown on the `/conf` page.
    #[test]
    fn properties_come_sorted_with_value_origin_and_finality() {
        let mut conf = load(&[
            "<property name='b' value='${a}!' final='true'/><property name='a' value='1'/>",
            "<property><name>c</name><value>3</value><source>builder</source></property>",
        ]);
        conf.set("d", "4", "programmatically");
        let shown: Vec<String> = conf
            .properties()
            .map(|p| format!("{} {} {} {}", p.key, p.value, p.is_final, p.resource))
            .collect();
        let expected = [
            "a 1 false site-0.xml",
            "b 1! true site-0.xml",
            "c 3 false builder",
            "d 4 false programmatically",
        ];
        assert_eq!(shown, expected);
    }

    #[test]
    fn an_absent_file_is_not_an_error() {
        let mut conf = Configuration::empty(Environment::empty());
        assert!(!conf.add_file(Path::new("/no/such/file.xml")).unwrap());
        assert!(!conf.add_resource("core-site.xml").unwrap());
    }
}
