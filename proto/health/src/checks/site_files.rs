//! Reports which site files were read, and which of their keys have no effect.

use hadoop_conf::Configuration;
use hadoop_conf::keys::{
    HTTP_AUTHENTICATION_KERBEROS_ENDPOINT_WHITELIST as WHITELIST, HTTP_AUTHENTICATION_TYPE,
};
use hadoop_conf::suffixes::{IneffectiveKey, ineffective_keys, is_unknown_to_zkfc_rs};
use hadoop_security::{GROUP_MAPPING, is_accepted_by_hadoop, whitelist_entry_for};

use super::finding::Finding;

/// The report area for findings about site files and individual settings.
pub const AREA: &str = "configuration";

/// The report area for settings that harm only Hadoop's daemons. A bad finding in [`AREA`] would
/// prevent the reload of a controller.
const HADOOP_AREA: &str = "Hadoop";

/// A group mapping that the daemons can run.
const SYSTEM_MAPPING: &str = "org.apache.hadoop.security.ShellBasedUnixGroupsMapping";

/// Returns a finding for the directory, and one for each deprecated, ignored, misspelled or
/// unknown key and each suffix without an effect. Only keys that have been read are considered, so
/// call this after reading all settings.
pub fn check(conf: &Configuration) -> Vec<Finding> {
    let warnings = conf.warnings().iter().map(|warning| {
        Finding::doubtful(
            AREA,
            "site files",
            warning,
            "correct the site files or the command-line options",
        )
    });
    let misspellings = conf.misspellings().into_iter().map(|misspelling| {
        let remedy = format!("rename the key to {}, or remove it", misspelling.meant);
        Finding::doubtful(AREA, &misspelling.found, &misspelling, remedy)
    });
    let unusable = conf.unusable().into_iter().map(|setting| {
        let remedy = match setting.key.as_str() {
            // Another mapping would also change the groups on the NameNodes.
            GROUP_MAPPING => {
                let change = match setting.is_severe {
                    true => "replace the groups in the service-level ACLs with user names",
                    false => "list the affected users by name in the ACLs",
                };
                format!(
                    "keep the mapping, and {change}. If the operating system's groups have the \
                     same members, you can instead pass -D {GROUP_MAPPING}={SYSTEM_MAPPING} to the \
                     daemons and their checks"
                )
            }
            key if is_unknown_to_zkfc_rs(key) => format!("remove the key: {}", conf.advice_on(key)),
            key if key.contains('.') => remedy(conf, key),
            // A name without a dot is a feature that the host cannot provide.
            _ => "correct this host's setup".into(),
        };
        match setting.is_severe {
            true => Finding::bad(AREA, setting.key, setting.message, remedy),
            false => Finding::doubtful(AREA, setting.key, setting.message, remedy),
        }
    });
    let first = rejected_whitelist_entries(conf).into_iter().chain([directory(conf)]);
    let mut findings: Vec<_> = first.chain(warnings).chain(unusable).chain(misspellings).collect();
    for IneffectiveKey { key, message, remedy } in ineffective_keys(conf) {
        let finding = Finding::doubtful(AREA, key, message, remedy);
        // An earlier finding has more specific advice, such as the correct spelling.
        if findings.iter().all(|earlier| earlier.subject != finding.subject) {
            findings.push(finding);
        }
    }
    findings
}

/// Reports the whitelist entries that keep Hadoop's daemons from starting.
fn rejected_whitelist_entries(conf: &Configuration) -> Option<Finding> {
    let mut rejected = conf.strings(WHITELIST).ok()?;
    rejected.retain(|entry| !is_accepted_by_hadoop(entry));
    if rejected.is_empty() {
        return None;
    }
    // The Ansible role recognizes this finding by its first words.
    let found = format!(
        "Hadoop rejects a whitelist entry unless it is a slash followed by letters, digits or \
         underscores. If the web pages use Kerberos, a NameNode of Hadoop 3.3.6 or later exits at \
         its next start because of {}",
        rejected.join(" and ")
    );
    let corrections = rejected.iter().map(|entry| match whitelist_entry_for(entry) {
        Some(accepted) => format!("replace {entry} with {accepted}"),
        None if is_accepted_by_hadoop(&format!("/{entry}")) => {
            format!("replace {entry} with /{entry}")
        }
        None => format!("remove {entry}"),
    });
    let corrections = corrections.collect::<Vec<_>>().join(" and ");
    let remedy = format!("{corrections} on all hosts; {}", conf.advice_on(WHITELIST));
    let method = conf.trimmed(HTTP_AUTHENTICATION_TYPE).ok().flatten().unwrap_or_default();
    let may_use_kerberos = !matches!(method.to_ascii_lowercase().as_str(), "" | "simple" | "ldap");
    Some(match may_use_kerberos {
        true => Finding::bad(HADOOP_AREA, WHITELIST, found, remedy),
        false => Finding::doubtful(HADOOP_AREA, WHITELIST, found, remedy),
    })
}

/// The remedy for a key whose value is wrong or missing: where to correct it.
pub fn remedy(conf: &Configuration, key: &str) -> String {
    let verb = if conf.is_default(key) { "set" } else { "correct" };
    format!("{verb} the value: {}", conf.advice_on(key))
}

fn directory(conf: &Configuration) -> Finding {
    const SUBJECT: &str = "directory";
    match conf.shown_conf_dir() {
        Some(directory) => Finding::good(AREA, SUBJECT, directory),
        None => {
            let remedy = "specify the directory with --config or HADOOP_CONF_DIR";
            Finding::doubtful(AREA, SUBJECT, "not found; using the built-in defaults", remedy)
        }
    }
}

#[cfg(test)]
mod tests {
    use hadoop_conf::{Environment, GenericOptions};

    use super::*;
    use crate::checks::finding::Verdict;

    /// A bad finding would prevent the reload of a controller.
    #[test]
    fn an_unknown_key_of_zkfc_rs_gets_one_warning() {
        for (key, expected) in [
            ("dfs.ha.zkfc.rs.exit-without-zookeeper", "no such key"),
            ("dfs.ha.zkfc.rs.format.set-ancestor-acls.ns", "no such key"),
            ("dfs.ha.zkfc.rs.self-fencng", "did you mean"),
        ] {
            let options = ["-Ddfs.nameservices=ns".to_owned(), format!("-D{key}=true")];
            let conf = GenericOptions::parse(options).unwrap().read(Environment::empty()).unwrap();
            conf.raw("dfs.ha.zkfc.rs.self-fencing");
            let mut findings = check(&conf);
            findings.retain(|finding| finding.subject == key);
            let [finding] = &findings[..] else { panic!("{key}: {findings:?}") };
            assert_eq!(finding.verdict, Verdict::Doubtful);
            assert!(finding.found.contains(expected), "{finding:?}");
        }
    }
}
