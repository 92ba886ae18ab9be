//! `zkfc-rs doctor` checks everything that automatic failover needs, and shows one table with the
//! problems and their remedies.

#[cfg(feature = "tls")]
mod certificates;
pub mod clients;
mod clocks;
mod configuration;
mod deletions;
mod fencing;
mod journals;
mod lease;
mod namenodes;
mod prediction;
mod zookeeper;

use std::io;
use std::sync::Arc;

use clap::Args;
use futures_util::future::join_all;
use hadoop_conf::{Configuration, HostPort};
use hadoop_health::checks::{finding, listening, site_files};
use hadoop_ipc::kerberos::{KerberosError, KerberosOptions, Service};
use hadoop_process::host::ports::{Kind, PortOwner, ZKFC};
use hadoop_process::task;
use hadoop_process::tools::ToolExit;
use hadoop_security::{
    NoGroups, RpcService, check_daemon_groups, check_sasl_whitelist, simple_user,
};

use super::Context;
use crate::daemon::listen_address;
use crate::fence::Fencer;
use crate::monitor::cluster::NameserviceSnapshot;
use crate::monitor::overview::Reader;
use crate::rpc::Admins;
use crate::settings::{
    ControllerSettings, NameserviceSettings, PagesAddress, STATUS_HTTP_ADDRESS, StartFailure,
    ZKFC_PORT, ZooKeeperSettings, is_self_fencing_enabled, local_controller_conf,
};
use crate::types::NameNodeId;
use crate::zookeeper::ZooKeeperLock;

pub use hadoop_health::checks::finding::{Finding, Verdict};

const SEE_STATUS: &str = "run `zkfc-rs status` to see the next steps";

/// Check everything that automatic failover needs.
///
/// Checks the configuration, DNS, ZooKeeper, znodes, the breadcrumb, JournalNodes, NameNodes,
/// clocks, fencing, and the protection against accidental deletion. Run this command on each
/// controller host, as the controller's user. It repairs nothing.
///
/// To test sshfence, this command logs in to the other NameNode hosts, but runs no command there.
/// `zkfc-rs check-fence` also tests the tools and the permission to kill.
///
/// Exit status: 0 if no check is reported as BAD, 1 if at least one is, 2 if the configuration
/// contains nothing to check.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Example:
  sudo -u hdfs zkfc-rs doctor")]
pub(crate) struct DoctorArgs {
    /// Print one JSON object instead of a table.
    #[arg(long)]
    json: bool,
    /// Check only whether this host's controller would accept the site files, without contacting
    /// Hadoop or ZooKeeper. A reload through systemd runs this check first.
    #[arg(long)]
    site_files: bool,
}

pub(super) async fn run(context: &Context, options: &DoctorArgs) -> anyhow::Result<ToolExit> {
    if options.site_files {
        let findings = check_site_files(context).await;
        return Ok(finding::report("zkfc-rs", &findings, options.json));
    }
    let collector = context.collector(NameserviceSettings::all(&context.conf)?, Reader::Tool);
    let poll = async {
        match options.json {
            true => collector.poll_until_certain().await,
            false => collector.poll_with_progress().await,
        }
    };
    let (snapshot, start) = tokio::join!(Box::pin(poll), check_start(context));
    let examinations = snapshot.nameservices.iter().filter_map(|view| {
        let settings =
            context.nameservices.iter().find(|settings| *settings.name == *view.info.name)?;
        Some(examine(context, settings, view))
    });
    let examinations = join_all(examinations).await.concat();
    let foreign = snapshot.cluster.foreign.iter();
    let foreign = foreign.map(|one| Finding::unknown(site_files::AREA, &one.name, one)).collect();
    let has_no_controller = |local: NameNodeId| {
        let mut all = snapshot.nameservices.iter().map(|view| &view.info);
        let info = all.find(|info| *info.name == *local.nameservice)?;
        let node = info.namenode(&local.namenode)?;
        Some(!info.needs_controller(node) && node.controller.is_down())
    };
    let start =
        if context.local().and_then(has_no_controller) == Some(true) { Vec::new() } else { start };
    let skipped = configuration::skipped_nameservices(&context.conf);
    let files = site_files::check(&local_controller_conf(&context.conf));
    let findings = [files, start, foreign, skipped, examinations].concat();
    Ok(finding::report("zkfc-rs", &findings, options.json))
}

/// Checks the settings of this host's controller and of its nameservice. Automatic failover may be
/// off for another NameNode, because the site files do not show whether that is an observer.
async fn check_site_files(context: &Context) -> Vec<Finding> {
    let mut findings = match ControllerSettings::from_conf(&context.conf) {
        Ok(settings) => {
            let mut own = context.nameservices.iter();
            let own = own.find(|it| it.name == settings.local.id.nameservice);
            let shared = own.map(|it| configuration::check_settings(it, Some(&settings.local.id)));
            [check_settings(context, &settings).await, shared.unwrap_or_default()].concat()
        }
        Err(error) => vec![refusal(context, error)],
    };
    // The checks above record the invalid values that this check reports.
    let files = site_files::check(&local_controller_conf(&context.conf));
    // A value that harms only Hadoop's daemons must not prevent a reload.
    findings.extend(files.into_iter().map(|finding| match finding.area == site_files::AREA {
        true => finding,
        false => finding.at_most(Verdict::Doubtful),
    }));
    findings
}

async fn examine(
    context: &Context,
    settings: &NameserviceSettings,
    view: &NameserviceSnapshot,
) -> Vec<Finding> {
    let local = context.local();
    let overview = &view.info;
    let (names, fences, is_client, lease) = tokio::join!(
        configuration::check_names(context, settings),
        fencing::dry_run(&context.conf, settings, local.as_ref()),
        fencing::is_client_host(settings, local.as_ref()),
        Box::pin(lease::predict(context, settings, view)),
    );
    let credentials = context.credentials();
    let (clocks, data_dirs) = tokio::join!(
        clocks::measure(settings, &overview.journal, &credentials),
        zookeeper::data_dirs(settings, view),
    );
    let is_manual = overview.has_manual_failover();
    let mut findings = match is_manual {
        true => configuration::check_manual_failover(&context.conf, settings, local.as_ref()),
        false => configuration::check_configuration(settings, overview, local.as_ref()),
    };
    findings.extend(names);
    if !is_manual {
        findings.extend(zookeeper::check_ensemble(settings, view));
        findings.extend(zookeeper::check_data_dirs(&data_dirs));
        findings.extend(may_write_leases(settings, view).then(zookeeper::autopurge_reminder));
        findings.extend(zookeeper::check_znodes(view));
        findings.extend(zookeeper::check_breadcrumb(settings, view));
    }
    let calls = context.calls();
    let login = calls.as_ref().map(drop);
    findings.extend(journals::check(&context.conf, &settings.name, login, &overview.journal));
    findings.extend(journals::check_gap(overview));
    let tester = local.as_ref().filter(|id| id.nameservice == settings.name);
    findings.extend(namenodes::check_verdict(overview, tester));
    findings.extend(namenodes::check_service(overview));
    findings.extend(namenodes::check_controllers(overview));
    findings.extend(namenodes::check_lag(overview));
    findings.extend(namenodes::check_hosts(overview));
    findings.extend(namenodes::check_parts(overview));
    findings.extend(clocks::check(&clocks));
    findings.extend(fencing::check_all(&fences, overview, local.as_ref(), is_client));
    findings.extend(prediction::check(settings, overview, lease.as_ref()));
    findings.extend(clients::check(&context.conf, settings, overview, &credentials).await);
    if let Ok(calls) = calls {
        findings
            .extend(deletions::check(&context.conf, overview, calls.identity, &credentials).await);
    }
    findings
}

/// Whether self-fencing is enabled in the site files, or still in a running controller.
fn may_write_leases(settings: &NameserviceSettings, view: &NameserviceSnapshot) -> bool {
    settings.good_namenodes().any(is_self_fencing_enabled)
        || view.info.namenodes.iter().any(|node| node.controller.has_self_fencing() == Some(true))
}

/// Checks whether the controller of this host could start; returns nothing for a host without a
/// NameNode.
async fn check_start(context: &Context) -> Vec<Finding> {
    let settings = match ControllerSettings::from_conf(&context.conf) {
        Ok(settings) => settings,
        Err(StartFailure::NoNameservice { .. } | StartFailure::NoNameNode { .. }) => {
            return Vec::new();
        }
        Err(error) => return vec![refusal(context, error)],
    };
    let mut findings = check_settings(context, &settings).await;
    findings.push(check_port(&settings.conf, ZKFC_PORT, &settings.rpc_bind).await);
    if let PagesAddress::Configured(address) = &settings.http_address {
        // The controller also runs without its HTTP server.
        let port = check_port(&settings.conf, STATUS_HTTP_ADDRESS, address).await;
        findings.push(port.at_most(Verdict::Doubtful));
    }
    findings.extend(settings.warning().map(|warning| {
        Finding::doubtful(
            "security",
            "ZooKeeper credentials",
            warning,
            "correct the credentials, and reload the controller",
        )
    }));
    #[cfg(feature = "tls")]
    findings.extend(certificates::check(&settings));
    if let Some(kerberos) = settings.kerberos {
        findings.push(check_login(context, kerberos).await);
    }
    findings
}

fn refusal(context: &Context, failure: StartFailure) -> Finding {
    let subject = failure.key().unwrap_or_else(|| "start".to_owned());
    let remedy = remedy(context, &failure);
    Finding::bad(site_files::AREA, subject, failure, remedy)
}

/// Checks the settings that the controller uses only after it has read the site files.
async fn check_settings(context: &Context, settings: &ControllerSettings) -> Vec<Finding> {
    note_refused_daemons(settings).await;
    let mut findings = Vec::from_iter(check_zookeeper_stores(context, settings));
    if let Err(problem) = Fencer::configured(&context.conf, &settings.local) {
        let remedy = "correct the fencing settings, without which the controller does not start";
        findings.push(Finding::bad(site_files::AREA, "fencing", problem, remedy));
    }
    if let Some(kerberos) = &settings.kerberos {
        // This records an unusable `auth_to_local` rule for the check of the site files.
        let _ = Admins::from_conf(&context.conf, &kerberos.principal, Arc::new(NoGroups));
    }
    findings
}

/// Records the groups and whitelists that would refuse other daemons, for the check of the site
/// files. The controller skips these slow lookups when it starts.
async fn note_refused_daemons(settings: &ControllerSettings) {
    let conf = settings.conf.clone();
    let check = move || {
        check_daemon_groups(&conf, RpcService::Controller, simple_user(&conf).as_deref());
        check_sasl_whitelist(&conf, RpcService::Controller)
    };
    // An invalid value has already failed the reading of the settings.
    let _ = task::spawn_blocking(check).await;
}

/// Opens the TLS stores as the controller would, unless this user may not read the files.
fn check_zookeeper_stores(context: &Context, settings: &ControllerSettings) -> Option<Finding> {
    let tls = settings.zookeeper.tls.as_ref()?;
    let is_denied = |path| {
        std::fs::File::open(path)
            .is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied)
    };
    if is_denied(&tls.keystore) || is_denied(&tls.truststore) {
        return None;
    }
    let without_login = ZooKeeperSettings { sasl: None, ..settings.zookeeper.clone() };
    let error = ZooKeeperLock::new(&without_login).err()?;
    let remedy = remedy(context, &error);
    Some(Finding::bad(site_files::AREA, "TLS to ZooKeeper", error, remedy))
}

async fn check_port(conf: &Configuration, key: &'static str, address: &HostPort) -> Finding {
    let address = match listen_address(address).await {
        Ok(address) => address,
        Err(error) => {
            return Finding::bad("ports", key, error, "add the host name to DNS or to /etc/hosts");
        }
    };
    let found = listening::check(ZKFC, conf, key, address);
    // If Hadoop's ZKFC owns the port, report at most a warning, because it also provides automatic
    // failover.
    let owner = PortOwner::of(address).and_then(|owner| owner.kind(ZKFC));
    if owner == Some(Kind::Javas) { found.at_most(Verdict::Doubtful) } else { found }
}

/// Checks the controller's Kerberos login. The controller and this tool may run as different users.
async fn check_login(context: &Context, options: KerberosOptions) -> Finding {
    const AREA: &str = "security";
    let keytab = options.keytab.display().to_string();
    match Service::log_in(options).await {
        Ok(service) => {
            let found = format!("contains the key for {}", service.login().principal());
            Finding::good(AREA, keytab, found)
        }
        Err(KerberosError::Keytab { source, .. })
            if source.kind() == io::ErrorKind::PermissionDenied =>
        {
            Finding::unknown(AREA, keytab, source)
        }
        Err(error) => {
            let error = StartFailure::from(error);
            let remedy = remedy(context, &error);
            Finding::bad(AREA, keytab, error, remedy)
        }
    }
}

fn remedy(context: &Context, failure: &StartFailure) -> String {
    let conf = local_controller_conf(&context.conf);
    failure.key().map(|key| site_files::remedy(&conf, &key)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use hadoop_conf::{Configuration, Environment};
    use hadoop_health::model::ClusterInfo;
    use hadoop_health::overview::Overview;

    use super::NameserviceSettings;

    pub(super) fn healthy_cluster() -> ClusterInfo {
        let json = include_str!("../../../../proto/health/src/overview/testdata/all-well.json");
        ClusterInfo::from(&serde_json::from_str::<Overview>(json).unwrap())
    }

    /// Returns the settings of a valid nameservice, with `changes` applied.
    pub(super) fn nameservice(changes: &[(&str, &str)]) -> NameserviceSettings {
        let valid = [
            ("dfs.nameservices", "ns"),
            ("dfs.ha.namenodes.ns", "nn1,nn2"),
            ("dfs.namenode.rpc-address.ns.nn1", "nn01:8020"),
            ("dfs.namenode.rpc-address.ns.nn2", "nn02:8020"),
            ("dfs.ha.automatic-failover.enabled", "true"),
            ("dfs.ha.fencing.methods", "sshfence"),
            ("ha.zookeeper.quorum", "node1:2181,node2:2181"),
            ("dfs.namenode.shared.edits.dir", "qjournal://a:8485;b:8485;c:8485/ns"),
        ];
        let mut conf = Configuration::empty(Environment::empty());
        valid.iter().chain(changes).for_each(|(key, value)| conf.set(key, value, "test"));
        NameserviceSettings::all(&conf).unwrap().remove(0)
    }
}
