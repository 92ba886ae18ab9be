//! `journalnode check`: checks whether a JournalNode can start on this host, and suggests fixes.

mod parts;
mod restarts;
mod sinks;
mod unit;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use hadoop_conf::keys::SHARED_EDITS_DIR;
use hadoop_conf::nameservices::{internal_nameservices, shared_journal};
use hadoop_conf::{Configuration, Environment};
use hadoop_health::checks::finding::{self, Finding, Verdict};
use hadoop_health::checks::listening;
use hadoop_health::checks::names::Hosts;
use hadoop_health::checks::site_files::{self, AREA, remedy};
use hadoop_ipc::kerberos::{Login, Service};
use hadoop_ipc::server::ServiceLevel;
use hadoop_peers::configured::ConfiguredJournal;
use hadoop_process::host::files::{existing_parent, explain, ownership};
use hadoop_process::host::ports::{JOURNALNODE, Kind, Process, overlap};
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::size;
use hadoop_security::{CachedGroups, RpcService, SystemGroups, check_sasl_whitelist};
use journalnode_client::command::{block_on, failed, parse_generic};
use journalnode_log::storage::lock::holder;
use rustix::fs::{Access, statvfs};

use super::verify::journals;
use crate::daemon::StartError;
use crate::http::HttpOptions;
use crate::node::{DirectoryError, check_edits_directory};
use crate::settings::{
    EDITS_DIR, HTTP_ADDRESS, HTTP_POLICY, HTTPS_ADDRESS, KEYTAB, PRINCIPAL, RPC_ADDRESS, Settings,
    SettingsError, access, introduced,
};
use crate::tls::ServerTls;

/// The timeout for DNS lookups.
const DNS_TIMEOUT: Duration = Duration::from_secs(5);

/// Check whether a JournalNode can start on this host, and suggest fixes.
///
/// Run this tool as the JournalNode's user, with the JournalNode's options. It reads the
/// configuration as the daemon does, and checks settings, host names, ports, directories,
/// the sandbox of the systemd unit, certificates, keytabs and the permission to roll the edit log.
/// The tool does not start or modify anything, and is safe to run while the daemon is running.
///
/// Exit status: 0 if no check is rated bad, 1 if a check is rated bad, 2 for an invalid option.
#[derive(Clone, Debug, Args)]
pub struct CheckArgs {
    /// Print one JSON object instead of a table.
    #[arg(long)]
    json: bool,
    /// Hadoop's generic options: --config DIR, -conf FILE, -D KEY=VALUE.
    #[arg(last = true, hide = true)]
    generic: Vec<String>,
}

/// Checks everything and prints to standard output.
pub fn run(options: &CheckArgs) -> ToolExit {
    block_on(check_node(options)).unwrap_or_else(failed)
}

async fn check_node(options: &CheckArgs) -> anyhow::Result<ToolExit> {
    let generic = parse_generic(&options.generic, "check")?;
    let findings = match generic.read(Environment::of_process()) {
        Ok(conf) => examine(&conf).await,
        Err(error) => {
            let remedy = "correct this error first; the remaining checks cannot run until then";
            vec![Finding::bad(site_files::AREA, "site files", error, remedy)]
        }
    };
    Ok(finding::report("journalnode", &findings, options.json))
}

async fn examine(conf: &Configuration) -> Vec<Finding> {
    let checked = read_settings(conf);
    let mut findings = checked.findings.clone();
    findings.extend(sinks::check(conf));
    if let Some(settings) = &checked.settings {
        findings.extend(check_directories(&checked, settings));
        findings.extend(
            unit::check(
                &edits_directories(&checked, settings),
                settings.index.directory.as_deref(),
            )
            .await,
        );
        findings.extend(ports(&checked, settings));
        findings.extend(check_security(&checked, settings).await);
        findings.extend(unconfigured_journals(&checked, settings));
        findings.extend(peers(conf));
    }
    // The site files are checked last, after all keys have been read.
    [site_files::check(conf), findings].concat()
}

/// Checks the addresses that the daemon listens on, except those whose keys are invalid.
fn ports(checked: &Checked, settings: &Settings) -> Vec<Finding> {
    let addresses = [
        (RPC_ADDRESS, Some(settings.rpc_address)),
        (HTTP_ADDRESS, settings.web.http),
        (HTTPS_ADDRESS, settings.web.https_address()),
    ];
    let addresses = addresses.into_iter().filter_map(|(key, address)| Some((key, address?)));
    let addresses: Vec<_> = addresses.filter(|(key, _)| !checked.is_wrong(key)).collect();
    let row = |(index, (key, address)): (usize, &(&str, SocketAddr))| {
        let mut before = addresses[..index].iter();
        let same = before.find(|(_, other)| address.port() != 0 && overlap(*address, *other));
        match same {
            None => listening::check(JOURNALNODE, &checked.conf, key, *address),
            Some((other, _)) => Finding::bad(
                "ports",
                key,
                format!("{address} is also used by {other}"),
                format!("use a different port for each address; {}", checked.conf.advice_on(key)),
            ),
        }
    };
    addresses.iter().enumerate().map(row).collect()
}

/// Reports the journals that the site files do not name, for which all other checks are silent.
fn unconfigured_journals(checked: &Checked, settings: &Settings) -> Vec<Finding> {
    let (configured, errors) = ConfiguredJournal::readable(&checked.conf);
    let row = |cause: String| {
        let found = format!(
            "{cause}, so this node has no peers and no safe restarts. It fetches no missed \
             segments, and a rolling restart of the JournalNodes can abort the active NameNode"
        );
        let remedy = format!(
            "set {SHARED_EDITS_DIR}, dfs.nameservices, dfs.ha.namenodes and \
             dfs.namenode.rpc-address to the same values as on the NameNodes"
        );
        Finding::doubtful(AREA, SHARED_EDITS_DIR, found, remedy)
    };
    if configured.is_empty() && errors.is_empty() {
        return vec![row("the site files name no journal".to_owned())];
    }
    let directories = edits_directories(checked, settings);
    let stored = directories.iter().flat_map(|directory| journals(directory).unwrap_or_default());
    let unnamed = stored.filter(|root| !configured.iter().any(|one| root.ends_with(one.id())));
    let cause =
        |root: &Path| format!("the site files do not name the journal in {}", root.display());
    unnamed.map(|root| row(cause(&root))).collect()
}

/// Checks the hosts from which missed segments are fetched. The daemon starts without them.
fn peers(conf: &Configuration) -> Vec<Finding> {
    let mut hosts = Hosts::default();
    let nameservices = internal_nameservices(conf).unwrap_or_default();
    let nameservices = nameservices.iter().map(|name| Some(name.as_str())).chain([None]);
    for journal in nameservices.filter_map(|name| shared_journal(conf, name).ok().flatten()) {
        journal.journal_nodes.iter().for_each(|node| hosts.add(&node.host, "JournalNode"));
    }
    let rows = hosts.check(DNS_TIMEOUT).into_iter();
    rows.map(|row| row.at_most(Verdict::Doubtful)).collect()
}

const SECURITY: &str = "security";

/// The result of validating the settings, with the invalid values removed.
struct Checked {
    /// The configuration without the invalid values.
    conf: Configuration,
    /// The parsed settings; `None` if parsing still fails after invalid values are removed.
    settings: Option<Settings>,
    findings: Vec<Finding>,
    wrong: BTreeSet<String>,
}

impl Checked {
    /// Whether the key's value was removed as invalid. If so, values derived from the key are
    /// meaningless.
    fn is_wrong(&self, key: &str) -> bool {
        self.wrong.contains(key)
    }
}

/// Reads the settings as the daemon does. The daemon stops at the first error, but this function
/// omits each invalid value and continues, so that it finds all errors.
fn read_settings(conf: &Configuration) -> Checked {
    let mut checked = Checked {
        conf: conf.clone(),
        settings: None,
        findings: Vec::new(),
        wrong: BTreeSet::new(),
    };
    loop {
        let error = match Settings::from_conf(&checked.conf) {
            Ok(settings) => {
                checked.settings = Some(settings);
                return checked;
            }
            Err(error) => error,
        };
        let is_missing = matches!(error, SettingsError::Missing { .. });
        let error = StartError::from(error);
        checked.findings.push(bad(AREA, &checked.conf, &error));
        // To get past an invalid `ssl.*` key, reset the HTTP policy, which disables HTTPS.
        let key = error.key(&checked.conf).map(|key| match key.starts_with("ssl.") {
            true => HTTP_POLICY.to_owned(),
            false => key,
        });
        let Some(key) = key.filter(|key| checked.wrong.insert(key.clone())) else { return checked };
        match is_missing {
            true => checked.conf.set(&key, "(missing)", "check"),
            false => checked.conf.reset(&key),
        }
    }
}

/// Converts a startup error to a row of the report.
fn bad(area: &'static str, conf: &Configuration, error: &StartError) -> Finding {
    match error.culprit(conf) {
        Some((conf, key)) => Finding::bad(area, &key, error, remedy(&conf, &key)),
        None => Finding::bad(area, "start", error, "correct this error"),
    }
}

/// Logs in and reads the certificates and access rules, in the same order as the daemon. Then
/// checks the permission to roll the edit log.
async fn check_security(checked: &Checked, settings: &Settings) -> Vec<Finding> {
    let (conf, mut findings) = (&checked.conf, Vec::new());
    if checked.is_wrong(PRINCIPAL) || checked.is_wrong(KEYTAB) {
        return findings;
    }
    let mut login = None;
    if let Some(kerberos) = settings.kerberos.clone() {
        let keytab = kerberos.keytab.display().to_string();
        match Service::log_in(kerberos).await {
            Ok(service) => {
                let found = format!("contains the key for {}", service.login().principal());
                findings.push(Finding::good(SECURITY, keytab, found));
                login = Some(service.login().clone());
            }
            Err(error) => {
                findings.push(bad(SECURITY, conf, &error.into()));
                return findings;
            }
        }
    }
    let rules = check_rules(conf, settings, login.as_ref());
    findings.extend(rules.err().map(|error| bad(SECURITY, conf, &error)));
    if let Some(https) = settings.web.https.as_ref().filter(|https| !https.tls.is_closed()) {
        findings.push(match ServerTls::open(https.tls.clone()) {
            Ok(_) => match https.tls.identity.weakness().ok().flatten() {
                Some(weak) => Finding::doubtful(SECURITY, "HTTPS", weak.found, weak.remedy),
                None => Finding::good(SECURITY, "HTTPS", "the key and certificate are readable"),
            },
            Err(error) => bad(SECURITY, conf, &error.into()),
        });
    }
    if settings.web.http.is_none()
        && let Err(error) = settings.credentials.tls.check().await
    {
        let advice =
            "correct ssl-client.xml, which is needed to fetch segments from other JournalNodes";
        findings.push(Finding::doubtful(SECURITY, "HTTPS to other nodes", error, advice));
    }
    findings.extend(restarts::check(conf, settings, login.as_ref()).await);
    findings.extend(parts::check(conf, settings, login.as_ref()).await);
    findings
}

fn check_rules(
    conf: &Configuration,
    settings: &Settings,
    login: Option<&Login>,
) -> Result<(), StartError> {
    access(conf, login)?;
    check_sasl_whitelist(conf, RpcService::Journal);
    introduced(conf, &settings.credentials, login)?;
    HttpOptions::from_conf(conf)?;
    let groups = CachedGroups::from_configuration(conf, Arc::new(SystemGroups))?;
    ServiceLevel::from_conf(conf, Arc::new(groups))?;
    Ok(())
}

const DIRECTORIES: &str = "directories";

/// Checks the edits directories, the journals in them, and the index.
fn check_directories(checked: &Checked, settings: &Settings) -> Vec<Finding> {
    let mut findings = Vec::new();
    for directory in edits_directories(checked, settings) {
        findings.push(check_edits(checked, settings, &directory));
        let journals = journals(&directory).unwrap_or_default();
        findings.extend(journals.iter().map(|journal| check_journal(journal)));
    }
    if let Some(index) = &settings.index.directory
        && let Err(error) = check_edits_directory(index)
    {
        let remedy = "fix the index directory, or set dfs.journalnode.index.dir to another \
            directory or to off";
        // The error's own text is about the edits directory and its key.
        let cause = match error {
            DirectoryError::Unusable { source, .. } => source.to_string(),
            DirectoryError::NotAbsolute(_) => "the path is not absolute".to_owned(),
            DirectoryError::Vanishing(_) => "the path is in the service's private /tmp".to_owned(),
        };
        let found = format!("{} cannot be used: {cause}", index.display());
        findings.push(Finding::doubtful(DIRECTORIES, "index", found, remedy));
    }
    findings
}

/// Returns the edits directories in use. The default directory holds the journals of all
/// nameservices that have no directory of their own, and of NameNodes that name no nameservice.
fn edits_directories(checked: &Checked, settings: &Settings) -> BTreeSet<PathBuf> {
    let own = &settings.edits_dirs_by_nameservice;
    let nameservices = internal_nameservices(&checked.conf).unwrap_or_default();
    let is_default_used = nameservices.is_empty()
        || nameservices.iter().any(|name| !own.contains_key(name))
        || has_journal(&settings.edits_dir);
    let default = is_default_used.then_some(&settings.edits_dir);
    own.values().chain(default.filter(|_| !checked.is_wrong(EDITS_DIR))).cloned().collect()
}

fn has_journal(directory: &Path) -> bool {
    directory.is_dir() && journals(directory).is_ok_and(|found| !found.is_empty())
}

fn check_edits(checked: &Checked, settings: &Settings, directory: &Path) -> Finding {
    if let Err(error) = check_edits_directory(directory) {
        return bad(DIRECTORIES, &checked.conf, &error.into());
    }
    let subject = directory.display();
    let (existing, prefix) = match existing_parent(directory) {
        Some(parent) if !directory.exists() => {
            (parent, format!("will be created at startup; {} is owned by ", parent.display()))
        }
        _ => (directory, String::new()),
    };
    let owner = ownership(existing).unwrap_or_else(|error| error.to_string());
    let free = statvfs(existing).map(|found| found.f_bavail * found.f_frsize).unwrap_or(0);
    let content = if has_journal(directory) { "" } else { "; contains no journal" };
    let found = format!("{prefix}{owner}; {} free{content}", size(free));
    if settings.journals.temporary_dir.as_deref() == Some(directory) {
        let found = format!(
            "{found}; {EDITS_DIR} is not set. A reboot may delete the journals in this directory, \
             and the JournalNode creates no journal there"
        );
        let remedy = format!(
            "stop the JournalNode, move any journal to a persistent directory, and set \
             {EDITS_DIR} to that directory; {}",
            checked.conf.advice_on(EDITS_DIR)
        );
        return Finding::bad(DIRECTORIES, subject, found, remedy);
    }
    if free < settings.journals.reserve_bytes {
        let remedy = "free up disk space; the free space is below \
            dfs.journalnode.free-space.reserve.bytes, and a full disk stops all writes";
        return Finding::doubtful(DIRECTORIES, subject, found, remedy);
    }
    if directory.starts_with("/tmp") || directory.starts_with("/var/tmp") {
        let found = format!("{found}; the directory may be emptied on reboot");
        let remedy = format!(
            "move the edits directory to a permanent location; {}",
            checked.conf.advice_on(EDITS_DIR)
        );
        return Finding::doubtful(DIRECTORIES, subject, found, remedy);
    }
    Finding::good(DIRECTORIES, subject, found)
}

/// Checks a journal. The daemon cannot serve a journal that another process has locked, or whose
/// files belong to another user.
fn check_journal(journal: &Path) -> Finding {
    let subject = journal.display();
    if let Some(pid) = holder(journal) {
        let process = u32::try_from(pid).ok().and_then(Process::of);
        let Some(process) = process else {
            return Finding::unknown(DIRECTORIES, subject, format!("in use by process {pid}"));
        };
        let found = format!("in use by {}", process.describe(JOURNALNODE));
        return match process.kind(JOURNALNODE) {
            Kind::Ours => Finding::good(DIRECTORIES, subject, found),
            Kind::Javas => Finding::bad(DIRECTORIES, subject, found, JOURNALNODE.swap_advice()),
            Kind::Other => Finding::bad(DIRECTORIES, subject, found, "stop that process first"),
        };
    }
    let current = journal.join("current");
    match rustix::fs::access(&current, Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK) {
        Ok(()) => Finding::good(DIRECTORIES, subject, "not in use"),
        Err(error) => {
            let remedy = "start the JournalNode as the same user that ran Hadoop's JournalNode, or \
                change the owner of the files";
            Finding::bad(DIRECTORIES, subject, explain(&current, error.into()), remedy)
        }
    }
}
