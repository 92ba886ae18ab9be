use hadoop_conf::Configuration;
use hadoop_conf::keys::HA_ZOOKEEPER_QUORUM;
use hadoop_conf::nameservices::{internal_nameservices, namenode_ids, shared_journal};
use hadoop_health::checks::names::Hosts;
use hadoop_health::model::NameserviceInfo;
use tokio::task::spawn_blocking;

use super::Finding;
use crate::monitor::cluster::TOOL_REQUEST_TIMEOUT;
use crate::settings::keys::AUTOMATIC_FAILOVER;
use crate::settings::{NameNodeSettings, NameserviceSettings, StartFailure, ZooKeeperSettings};
use crate::tools::Context;
use crate::tools::cluster::servers_of;
use crate::types::NameNodeId;

const AREA: &str = "configuration";

/// Checks the configuration of every NameNode and its controller.
pub(super) fn check_configuration(
    settings: &NameserviceSettings,
    info: &NameserviceInfo,
    local: Option<&NameNodeId>,
) -> Vec<Finding> {
    let mut findings = vec![check_this_host(settings, local)];
    // An observer's site files may switch automatic failover off, but say nothing about the others.
    if local.and_then(|id| info.namenode(&id.namenode)).is_none_or(|it| info.needs_controller(it)) {
        findings.push(automatic_failover(settings, info));
    }
    findings.extend(check_settings(settings, local));
    findings
}

/// Runs the checks that need no response from the cluster.
pub(super) fn check_settings(
    settings: &NameserviceSettings,
    local: Option<&NameNodeId>,
) -> Vec<Finding> {
    let mut findings = namenodes(settings);
    findings.extend(missing_fencing_methods(settings));
    findings.extend(zookeeper(settings, local));
    findings
}

/// Reports the nameservices that no other check examines, because they have too few NameNodes.
pub(super) fn skipped_nameservices(conf: &Configuration) -> Vec<Finding> {
    let names = internal_nameservices(conf).unwrap_or_default().into_iter();
    let skipped = names.filter(|name| namenode_ids(conf, name).is_ok_and(|ids| ids.len() < 2));
    let row = |name: String| {
        let found = format!(
            "not checked, because dfs.ha.namenodes.{name} lists fewer than two NameNodes, so this \
             nameservice has no failover"
        );
        Finding::unknown(AREA, name, found)
    };
    skipped.map(row).collect()
}

/// Checks the configuration of a nameservice without controllers.
pub(super) fn check_manual_failover(
    conf: &Configuration,
    settings: &NameserviceSettings,
    local: Option<&NameNodeId>,
) -> Vec<Finding> {
    let found = "not true, so failover is manual";
    let has_ensemble =
        conf.trimmed(HA_ZOOKEEPER_QUORUM).is_ok_and(|set| set.is_some_and(|set| !set.is_empty()));
    let switch = match has_ensemble {
        true => Finding::doubtful(
            AREA,
            AUTOMATIC_FAILOVER,
            format!("{found}, although {HA_ZOOKEEPER_QUORUM} is set"),
            "for automatic failover, set this key to true in hdfs-site.xml on all NameNode hosts, \
             restart the NameNodes, and start the controllers",
        ),
        false => Finding::good(AREA, AUTOMATIC_FAILOVER, found),
    };
    [vec![check_this_host(settings, local), switch], namenodes(settings)].concat()
}

fn check_this_host(settings: &NameserviceSettings, local: Option<&NameNodeId>) -> Finding {
    match local.filter(|id| id.nameservice == settings.name) {
        Some(id) => Finding::good(AREA, "this host", format!("runs {id}")),
        None => Finding::good(
            AREA,
            "this host",
            format!(
                "does not run a NameNode of {}; checking the nameservice remotely",
                settings.name
            ),
        ),
    }
}

fn automatic_failover(settings: &NameserviceSettings, info: &NameserviceInfo) -> Finding {
    let off: Vec<_> = settings
        .automatic_failover
        .iter()
        .filter(|(_, on)| !matches!(on, Ok(true)))
        .map(|(id, _)| id.namenode.as_str())
        .filter(|id| info.namenode(id).is_none_or(|node| info.needs_controller(node)))
        .collect();
    match off.as_slice() {
        [] => Finding::good(AREA, AUTOMATIC_FAILOVER, "true"),
        off => Finding::bad(
            AREA,
            AUTOMATIC_FAILOVER,
            format!("disabled for {}", off.join(", ")),
            "set this key to true in hdfs-site.xml on all NameNode hosts, then restart the \
             NameNodes and the controllers",
        ),
    }
}

fn namenodes(settings: &NameserviceSettings) -> Vec<Finding> {
    let remedy = "correct the value in the site files, which all NameNodes and controllers share";
    let check = |(id, namenode): &(NameNodeId, Result<NameNodeSettings, _>)| match namenode {
        Ok(namenode) => Finding::good(AREA, id, format!("at {}", namenode.service_address)),
        Err(error) => Finding::bad(AREA, id, error, remedy),
    };
    settings.namenodes.iter().map(check).collect()
}

fn missing_fencing_methods(settings: &NameserviceSettings) -> impl Iterator<Item = Finding> {
    settings
        .good_namenodes()
        .filter(|namenode| {
            namenode.fencing_methods.as_deref().unwrap_or_default().trim().is_empty()
        })
        .map(|namenode| {
            Finding::bad(
                AREA,
                format!("dfs.ha.fencing.methods of {}", namenode.id.namenode),
                "not set",
                "configure a fencing method, for example sshfence with \
             dfs.ha.fencing.ssh.private-key-files; automatic failover needs one",
            )
        })
}

/// Checks that all controllers use the same lock.
fn zookeeper(settings: &NameserviceSettings, local: Option<&NameNodeId>) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut first: Option<(&NameNodeId, &ZooKeeperSettings)> = None;
    for (id, zookeeper) in &settings.zookeeper {
        match (zookeeper, first) {
            // The file of another controller need not exist on this host.
            (Err(error @ StartFailure::File { .. }), _) if local.is_some_and(|own| own != id) => {
                findings.push(Finding::unknown(
                    AREA,
                    format!("ZooKeeper for {}", id.namenode),
                    error,
                ));
            }
            (Err(error), _) => findings.push(Finding::bad(
                AREA,
                format!("ZooKeeper for {}", id.namenode),
                error,
                "correct the value; otherwise the controller will not start",
            )),
            (Ok(zookeeper), None) => first = Some((id, zookeeper)),
            (Ok(zookeeper), Some((other, its))) => {
                let mine = lock_location(zookeeper);
                let theirs = lock_location(its);
                if mine.0 != theirs.0 {
                    findings.push(Finding::bad(
                        AREA,
                        HA_ZOOKEEPER_QUORUM,
                        format!("{} for {id}, and {} for {other}", mine.1, theirs.1),
                        "configure the same ensemble and parent znode for all controllers; \
                         different locks lead to two active NameNodes (split-brain)",
                    ));
                }
            }
        }
    }
    if let Some((_, zookeeper)) = first.filter(|_| findings.is_empty()) {
        let found = format!("{} at {}", zookeeper.parent, zookeeper.quorum);
        findings.push(Finding::good(AREA, HA_ZOOKEEPER_QUORUM, found));
    }
    findings
}

/// Returns the sorted servers and the path that identify the lock, and a description for messages.
fn lock_location(settings: &ZooKeeperSettings) -> (Vec<&str>, String) {
    let (servers, chroot) =
        settings.quorum.split_once('/').unwrap_or((settings.quorum.as_str(), ""));
    let mut all: Vec<_> = servers.split(',').collect();
    all.sort_unstable();
    all.extend([chroot, settings.parent.as_str()]);
    (all, format!("{} at {}", settings.parent, settings.quorum))
}

/// Checks that this host can resolve every host name in a nameservice.
pub(super) async fn check_names(context: &Context, settings: &NameserviceSettings) -> Vec<Finding> {
    let mut hosts = Hosts::default();
    for namenode in settings.good_namenodes() {
        let id = &namenode.id.namenode;
        hosts.add(&namenode.service_address.host, id.as_str());
        if namenode.health_address() != &namenode.service_address {
            hosts.add(&namenode.health_address().host, format!("{id} lifeline"));
        }
        hosts.add(&namenode.http_address.host, format!("{id} web server"));
    }
    for (_, zookeeper) in &settings.zookeeper {
        let quorum = zookeeper.as_ref().map_or("", |zookeeper| zookeeper.quorum.as_str());
        servers_of(quorum).iter().for_each(|server| hosts.add(&server.host, "ZooKeeper"));
    }
    if let Ok(Some(journal)) = shared_journal(&context.conf, Some(&settings.name)) {
        let nodes = journal.journal_nodes.iter();
        nodes.for_each(|node| hosts.add(&node.host, "JournalNode"));
    }
    spawn_blocking(move || hosts.check(TOOL_REQUEST_TIMEOUT)).await.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::doctor::Verdict;
    use crate::tools::doctor::tests::nameservice;

    fn findings(more: &[(&str, &str)]) -> Vec<Finding> {
        check_configuration(&nameservice(more), &NameserviceInfo::new("ns".into()), None)
    }

    /// Asserts that exactly one finding is `Bad`, and returns that finding.
    fn only_bad(more: &[(&str, &str)]) -> Finding {
        let mut bad = findings(more);
        bad.retain(|finding| finding.verdict == Verdict::Bad);
        assert_eq!(bad.len(), 1, "{bad:?}");
        bad.remove(0)
    }

    #[test]
    fn a_nameservice_without_namenodes_is_reported_as_skipped() {
        let mut conf = Configuration::empty(hadoop_conf::Environment::empty());
        conf.set("dfs.nameservices", "whole,bare", "test");
        conf.set("dfs.ha.namenodes.whole", "nn1,nn2", "test");
        let subjects: Vec<_> =
            skipped_nameservices(&conf).into_iter().map(|it| it.subject).collect();
        assert_eq!(subjects, ["bare"]);
    }

    #[test]
    fn valid_configuration_passes() {
        let found = findings(&[("ha.zookeeper.quorum.ns.nn2", "node2:2181,node1:2181")]);
        assert!(found.iter().all(|finding| finding.verdict == Verdict::Good), "{found:?}");
    }

    #[test]
    fn a_missing_login_file_is_bad_only_on_the_host_that_needs_it() {
        let settings = nameservice(&[("dfs.ha.zkfc.rs.zookeeper.jaas-file.ns.nn2", "/missing")]);
        for (local, verdict) in [("nn1", Verdict::Unknown), ("nn2", Verdict::Bad)] {
            let found = zookeeper(&settings, Some(&NameNodeId::new("ns", local)));
            assert_eq!(found.iter().map(|row| row.verdict).collect::<Vec<_>>(), [verdict]);
        }
    }

    #[test]
    fn each_fault_is_named_with_its_fix() {
        let off = only_bad(&[("dfs.ha.automatic-failover.enabled", "false")]);
        assert_eq!(off.found, "disabled for nn1, nn2");
        let unfenced = only_bad(&[("dfs.ha.fencing.methods.ns.nn2", " ")]);
        assert_eq!(unfenced.subject, "dfs.ha.fencing.methods of nn2");
        let apart = only_bad(&[("ha.zookeeper.quorum.ns.nn2", "node3:2181")]);
        assert!(apart.remedy.unwrap().contains("two active NameNodes"));
        let nowhere = only_bad(&[("dfs.namenode.rpc-address.ns.nn2", "")]);
        assert_eq!(nowhere.subject, "ns/nn2");
    }
}
