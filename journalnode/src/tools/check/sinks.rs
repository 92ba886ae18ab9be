//! Finds the metrics sinks that Hadoop's JournalNode would start, because `journalnode` has none.
//! Source: `MetricsConfig` and `MetricsSystemImpl.configureSinks`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use hadoop_conf::{Configuration, MAX_INCLUDES, properties};
use hadoop_health::checks::finding::Finding;
use hadoop_health::checks::site_files::AREA;
use hadoop_process::host::files;
use itertools::Itertools;

/// Hadoop reads only the first of these files that exists.
const FILES: [&str; 2] = ["hadoop-metrics2-journalnode.properties", "hadoop-metrics2.properties"];
const SUBJECT: &str = "metrics sinks";
const REMEDY: &str = "collect the JournalNode's metrics from /metrics, /prom or /jmx instead; when \
    you no longer need Hadoop's JournalNode, remove the lines that begin with journalnode.sink";

/// Warns if the configuration directory defines a sink for the JournalNode.
pub(super) fn check(conf: &Configuration) -> Option<Finding> {
    let directory = conf.conf_dir()?;
    let file = FILES.iter().map(|name| directory.join(name)).find(|file| file.exists())?;
    let mut metrics = MetricsProperties::default();
    let loaded = metrics.load(&file);
    let sinks = metrics.sinks().join(", ");
    if sinks.is_empty() {
        return loaded.err().map(|error| Finding::unknown(AREA, SUBJECT, format!("{error:#}")));
    }
    let found = format!(
        "journalnode does not support metrics sinks, so these sinks in {} receive nothing: {sinks}",
        file.display()
    );
    Some(Finding::doubtful(AREA, SUBJECT, found, REMEDY))
}

/// The properties of a file and of the files that it includes.
#[derive(Default)]
struct MetricsProperties {
    values: BTreeMap<String, String>,
    /// Stops the recursion if files include each other.
    loaded_files: BTreeSet<PathBuf>,
}

impl MetricsProperties {
    /// Reads a file like Commons Configuration, in which the first value of a key wins. An error in
    /// an included file does not prevent the remaining lines from being read.
    fn load(&mut self, file: &Path) -> anyhow::Result<()> {
        let context = || format!("cannot read {}", file.display());
        if !self.loaded_files.insert(fs::canonicalize(file).with_context(context)?) {
            return Ok(());
        }
        let is_allowed = self.loaded_files.len() <= MAX_INCLUDES + 1;
        ensure!(is_allowed, "{}: more than {MAX_INCLUDES} files are included", context());
        let content = files::read_small(file).with_context(context)?;
        let content = content.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&content);
        let mut result = Ok(());
        for (key, value) in properties::entries(content).with_context(context)? {
            let is_optional = key.eq_ignore_ascii_case("includeoptional");
            if !is_optional && !key.eq_ignore_ascii_case("include") {
                self.values.entry(key).or_insert(value);
                continue;
            }
            let included = value.split(',').map(|name| file.with_file_name(name.trim()));
            for included in included.filter(|included| !is_optional || included.exists()) {
                result = result.and(self.load(&included));
            }
        }
        result
    }

    /// Returns the names of the JournalNode's sinks. Only a key with the daemon's own prefix
    /// declares a sink, whereas a key with the prefix `*` merely supplies a default.
    fn sinks(&self) -> impl Iterator<Item = &str> {
        let keys = self.values.keys().filter_map(|key| key.strip_prefix("journalnode.sink."));
        let names = keys.filter_map(|key| key.split_once('.')).map(|(name, _option)| name);
        names.filter(|name| !name.contains('*') && self.has_class(name)).unique()
    }

    /// Whether a sink has a class, without which Hadoop skips the sink. The scopes are listed in
    /// the order in which Hadoop searches them.
    fn has_class(&self, sink: &str) -> bool {
        let scopes = [
            &format!("journalnode.sink.{sink}"),
            &format!("*.sink.{sink}"),
            &format!("journalnode.*.{sink}"),
            &format!("*.{sink}"),
            "journalnode.sink.*",
            "*.sink.*",
            "journalnode.*",
            "*",
        ];
        let class = scopes.iter().find_map(|scope| self.values.get(&format!("{scope}.class")));
        class.is_some_and(|class| !class.is_empty())
    }
}
