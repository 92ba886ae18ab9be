#[cfg(test)]
mod outage_tests;

use std::path::Path;

use futures_util::future::join_all;
use hadoop_conf::HostPort;
use hadoop_health::model::NameserviceInfo;
use hadoop_peers::state::PollErrorKind;

use super::Finding;
use super::namenodes::with_steps;
use crate::monitor::cluster::{
    ElectionView, Member, MemberFault, Members, NameserviceSnapshot, NodeRecord, Version, data_dir,
};
use crate::settings::NameserviceSettings;
use crate::settings::keys::SESSION_TIMEOUT;
use crate::types::ActiveNode;
use crate::zookeeper::{AclEntry, Ensemble, redact_acl};

const ENSEMBLE: &str = "zookeeper";

/// Checks the ZooKeeper servers, their quorum and the negotiated session timeout.
pub(super) fn check_ensemble(
    settings: &NameserviceSettings,
    view: &NameserviceSnapshot,
) -> Vec<Finding> {
    let mut findings: Vec<_> = view.members.seen.iter().map(member).collect();
    let removed = view.members.seen.iter().filter(|seen| view.members.is_removed(seen));
    findings.extend(removed.map(|seen| {
        Finding::doubtful(
            ENSEMBLE,
            format!("vote of {}", seen.address),
            "/zookeeper/config gives the server no vote, so it does not count towards the quorum",
            "add the server to the ensemble with `reconfig`, or remove it from ha.zookeeper.quorum",
        )
    }));
    let is_asked = |seen: &Member| !matches!(seen.role, Err(MemberFault::NotAsked(_)));
    let are_asked = view.members.seen.iter().any(is_asked);
    let error_kind = view.info.election.as_ref().err().map(|error| error.kind);
    let is_other_znode = error_kind == Some(PollErrorKind::Contradicted);
    findings.push(match are_asked {
        true => majority(&view.members, view.election.is_ok() || is_other_znode),
        false => Finding::unknown(ENSEMBLE, "majority", "no server was queried"),
    });
    match (&view.election, settings.first_zookeeper()) {
        (Ok(election), Ok(zookeeper)) => {
            let (requested, negotiated) = (zookeeper.session_timeout, election.negotiated_timeout);
            findings.push(timeout(requested, negotiated));
        }
        (Err(why), _) if is_other_znode => {
            let remedy = "check ha.zookeeper.quorum and ha.zookeeper.parent-znode";
            findings.push(Finding::bad(ENSEMBLE, "znode", why, remedy));
        }
        (Err(why), _) if error_kind == Some(PollErrorKind::Denied) => {
            let found = format!(
                "{why}. Run this command as the controller's user. If you did, check ha.zookeeper.auth \
                 and the JAAS file"
            );
            findings.push(Finding::unknown(ENSEMBLE, "session", found));
        }
        (Err(why), _) => findings.push(Finding::bad(
            ENSEMBLE,
            "session",
            why,
            match are_asked {
                true => "check the rows of the servers, ha.zookeeper.quorum and ha.zookeeper.auth",
                // No server was queried, so the servers are not at fault.
                false => "fix the reported error, or run this command as the controller's user",
            },
        )),
        (Ok(_), Err(_)) => {}
    }
    findings
}

/// The data directory of a server, if reported.
pub(super) type DataDir = (HostPort, Option<String>);

/// Queries the data directories of the servers that respond.
pub(super) async fn data_dirs(
    settings: &NameserviceSettings,
    view: &NameserviceSnapshot,
) -> Vec<DataDir> {
    let open = |zookeeper| Ensemble::new(zookeeper).ok();
    let ensemble = settings.first_zookeeper().ok().and_then(open);
    let Some(ensemble) = &ensemble else { return Vec::new() };
    let up = view.members.seen.iter().filter(|member| member.role.is_ok());
    let dir = async |address: &HostPort| (address.clone(), data_dir(ensemble, address).await);
    join_all(up.map(|member| dir(&member.address))).await
}

/// Checks that no data is stored under `/tmp`, where a reboot or a cleanup job would delete it.
pub(super) fn check_data_dirs(dirs: &[DataDir]) -> Vec<Finding> {
    let row = |(address, dir): &DataDir| {
        let subject = format!("dataDir of {address}");
        match dir {
            None => Finding::unknown(
                ENSEMBLE,
                subject,
                "the server did not report its dataDir; this requires `conf` in \
                 4lw.commands.whitelist in zoo.cfg",
            ),
            Some(dir) if Path::new(dir).starts_with("/tmp") => Finding::doubtful(
                ENSEMBLE,
                subject,
                dir,
                "move dataDir out of /tmp, one server at a time. The operating system cleans \
                 /tmp, and a voter that loses its state can cause data loss for the whole ensemble",
            ),
            Some(dir) => Finding::good(ENSEMBLE, subject, dir),
        }
    };
    dirs.iter().map(row).collect()
}

/// Reminds the operator of `autopurge`. No ZooKeeper command reports that setting. The directory
/// sizes that newer servers report depend on other clients too, so they prove nothing.
pub(super) fn autopurge_reminder() -> Finding {
    let found = "ZooKeeper does not report whether it deletes old transaction logs";
    let remedy = "make sure that every zoo.cfg sets autopurge.purgeInterval, which is off by \
                  default. With self-fencing, zkfc-rs writes every 2 s, and the logs can fill the \
                  disk. See docs/power-loss.md";
    Finding { remedy: Some(remedy.to_owned()), ..Finding::unknown(ENSEMBLE, "autopurge", found) }
}

fn member(member: &Member) -> Finding {
    let (address, version) = (&member.address, member.version.as_ref());
    match &member.role {
        Ok(role) => {
            let release = version.map(|version| format!(", ZooKeeper {}", version.0));
            let found = format!("{}{}", role.word(), release.unwrap_or_default());
            match version.is_none_or(Version::is_known) {
                true => Finding::good(ENSEMBLE, address, found),
                false => Finding::bad(
                    ENSEMBLE,
                    address,
                    format!("{found}, which zkfc-rs does not support"),
                    "upgrade the server to ZooKeeper 3.4 or later",
                ),
            }
        }
        Err(fault @ (MemberFault::Disabled | MemberFault::NotAsked(_))) => {
            Finding::unknown(ENSEMBLE, address, fault)
        }
        Err(fault) => Finding::doubtful(
            ENSEMBLE,
            address,
            fault,
            match fault {
                MemberFault::Unreachable(error) if error.kind == PollErrorKind::Refused => {
                    "if the server is not running, read its log and start it"
                }
                _ => "read the server's log, and check the connection from this host",
            },
        ),
    }
}

/// Checks whether a majority of the ZooKeeper servers is up. Observers do not count.
fn majority(members: &Members, has_session: bool) -> Finding {
    let (voters, up, needed) = (members.voters(), members.voters_up(), members.majority());
    let found =
        format!("{up} of {voters} voters serving, {needed} needed (observers are not counted)");
    let are_roles_known =
        members.seen.iter().all(|seen| !matches!(seen.role, Err(MemberFault::Disabled)));
    let doubtful = |found: &str, remedy| Finding::doubtful(ENSEMBLE, "majority", found, remedy);
    if members.seen.iter().any(|seen| seen.role == Err(MemberFault::Standalone)) {
        let found = "a server runs standalone, although several servers are configured";
        let remedy = "compare ha.zookeeper.quorum with the server.N lines in each zoo.cfg";
        return Finding::bad(ENSEMBLE, "majority", found, remedy);
    }
    // An open session proves that there is a quorum, even if too few voters were counted: a DNS
    // name may resolve to several servers, of which only one was queried.
    if has_session && (!are_roles_known || up < needed || members.seen.len() < voters) {
        Finding::good(
            ENSEMBLE,
            "majority",
            "a session was established, so the ZooKeeper ensemble \
             has a quorum",
        )
    } else if !has_session && up < needed {
        let remedy = "check the voters that do not respond to this host; a failover needs a quorum";
        Finding::bad(ENSEMBLE, "majority", found, remedy)
    } else if voters == 1 {
        let found =
            "the ensemble has only one voter; failover is impossible while that server is down";
        doubtful(found, "run three voters on separate hosts")
    } else if voters % 2 == 0 {
        let found = format!(
            "{found}; an ensemble of {voters} voters tolerates no more failures than an ensemble \
             of {}",
            voters - 1
        );
        doubtful(&found, "convert one voter to an observer, or add another voter")
    } else if up == needed {
        let found = format!("{found}; if one more voter fails, ZooKeeper will become unavailable");
        doubtful(&found, "check the voters that do not respond to this host")
    } else {
        Finding::good(ENSEMBLE, "majority", found)
    }
}

fn timeout(requested: std::time::Duration, negotiated: std::time::Duration) -> Finding {
    if requested == negotiated {
        return Finding::good(ENSEMBLE, SESSION_TIMEOUT, format!("{negotiated:?}, as configured"));
    }
    Finding::doubtful(
        ENSEMBLE,
        SESSION_TIMEOUT,
        format!("{requested:?} is configured, but the servers negotiated {negotiated:?}"),
        format!(
            "a host failure is detected after {negotiated:?}; to make the timeouts match, change \
             this key, or adjust tickTime, minSessionTimeout or maxSessionTimeout in the servers' \
             zoo.cfg"
        ),
    )
}

const ZNODES: &str = "znodes";

/// Checks whether ZooKeeper is formatted, the ACLs of its znodes, the lock, and whether automatic
/// failover is paused.
pub(super) fn check_znodes(view: &NameserviceSnapshot) -> Vec<Finding> {
    // Another check reports a missing session.
    let Ok(election) = &view.election else { return Vec::new() };
    if !election.is_formatted {
        let parent = &election.paths.parent;
        let remedy = "run `zkfc-rs -formatZK` once, on one NameNode host";
        return vec![Finding::bad(ZNODES, parent, "does not exist", remedy)];
    }
    let mut findings: Vec<_> =
        election.acls.iter().map(|(path, entries)| acl(path, entries)).collect();
    findings.push(lock(view, election));
    findings.extend(pause(election));
    findings
}

fn acl(path: &str, entries: &[AclEntry]) -> Finding {
    let text = redact_acl(entries);
    if !entries.iter().any(AclEntry::lets_anyone_write) {
        return Finding::good(ZNODES, path, text);
    }
    Finding::doubtful(
        ZNODES,
        path,
        format!("{text}: any client that can connect to ZooKeeper can tamper with the election"),
        "set ha.zookeeper.acl and ha.zookeeper.auth, stop all controllers, and run \
         `zkfc-rs -formatZK` again",
    )
}

/// Checks the lock. The cause of a fault and its remedy come from `status`, so both tools agree.
fn lock(view: &NameserviceSnapshot, election: &ElectionView) -> Finding {
    const SUBJECT: &str = "lock";
    let NameserviceInfo { verdict, to_be_fenced, .. } = &view.info;
    let state = match &election.lock {
        Some(lock) => format!("held for {}", lock.text()),
        None if election.paused.is_some() && view.info.active().is_some() => {
            return Finding::good(ZNODES, SUBJECT, "free while automatic failover is paused");
        }
        None => "free".to_owned(),
    };
    let state = match to_be_fenced {
        Some(old) => format!("{state}; the last active NameNode was {old}"),
        None if election.lock.is_some() => return Finding::good(ZNODES, SUBJECT, state),
        None => state,
    };
    let found = format!("{state}. {} {}", verdict.headline, verdict.sentence);
    with_steps(Finding::bad(ZNODES, SUBJECT, found, ""), &view.info)
}

fn pause(election: &ElectionView) -> Option<Finding> {
    let paused = election.paused.as_ref()?;
    let found = format!("paused by {}: {}", paused.by, paused.why);
    let remedy =
        "run `zkfc-rs resume` when you are done; until then, automatic failover is disabled";
    Some(Finding::doubtful(ZNODES, "pause", found, remedy))
}

const BREADCRUMB: &str = "breadcrumb";

/// Compares the lock and the breadcrumb with the configuration. If they differ, `zkfc-rs` fences
/// the address in the breadcrumb, which may fail for an obsolete host name. Hadoop's ZKFC does not
/// fail over at all.
pub(super) fn check_breadcrumb(
    settings: &NameserviceSettings,
    view: &NameserviceSnapshot,
) -> Vec<Finding> {
    let Ok(election) = &view.election else { return Vec::new() };
    let lock = election
        .lock
        .as_ref()
        .map(|lock| compare_with_settings(settings, &election.paths.lock, lock));
    let breadcrumb = match &election.breadcrumb {
        Some(breadcrumb) => compare_with_settings(settings, &election.paths.breadcrumb, breadcrumb),
        None => Finding::good(
            BREADCRUMB,
            &election.paths.breadcrumb,
            "not present, so no NameNode needs to be fenced",
        ),
    };
    lock.into_iter().chain([breadcrumb]).collect()
}

fn compare_with_settings(
    settings: &NameserviceSettings,
    path: &str,
    named: &NodeRecord,
) -> Finding {
    let delete = format!("stop all controllers and run `delete {path}` in zkCli.sh");
    let node = match &named.node {
        Ok(node) => node,
        Err(why) => {
            let remedy = format!("make sure that no NameNode is active, then {delete}");
            return Finding::bad(BREADCRUMB, path, why, remedy);
        }
    };
    let Some(namenode) = settings.good_namenodes().find(|namenode| namenode.id == node.id) else {
        let known: Vec<_> = settings.namenodes.iter().map(|(id, _)| id.namenode.as_str()).collect();
        let (name, known) = (&settings.name, known.join(", "));
        let found = format!("refers to {node}, but dfs.ha.namenodes.{name} lists {known}");
        return Finding::doubtful(BREADCRUMB, path, found, mismatch_remedy(path, node));
    };
    let configured = &namenode.service_address;
    if node.hostname == configured.host && node.port == i32::from(configured.port) {
        return Finding::good(BREADCRUMB, path, node);
    }
    // A host name mismatch is only a warning, because Hadoop compares IP addresses and the two
    // names may resolve to the same address.
    let found = format!("refers to {node}, but the configured address is {configured}");
    Finding::doubtful(BREADCRUMB, path, found, mismatch_remedy(path, node))
}

fn mismatch_remedy(path: &str, node: &ActiveNode) -> String {
    let ActiveNode { id, hostname, port, .. } = node;
    format!(
        "the next failover will run the fencing methods against {hostname}:{port}. If they fail, \
         make sure that no NameNode is running at that address, then run `zkfc-rs confirm-fenced \
         {id}`. Hadoop's ZKFC refuses to fail over (\"Mismatched address\") until {path} is \
         deleted or rewritten"
    )
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use hadoop_conf::{Configuration, Environment};

    use super::*;
    use crate::tools::cluster::tests::{healthy, nn1_down};
    use crate::tools::doctor::Verdict;

    #[test]
    fn a_majority_counts_voters_alone() {
        assert_eq!(majority(&healthy().members, true).verdict, Verdict::Good);
        let one_down = majority(&nn1_down().members, true);
        assert_eq!(one_down.verdict, Verdict::Doubtful);
        let mut two_down = nn1_down().members;
        two_down.seen[2].role = two_down.seen[1].role.clone();
        let lost = majority(&two_down, false);
        assert_eq!(lost.verdict, Verdict::Bad);
        assert!(lost.found.starts_with("1 of 3 voters serving, 2 needed"), "{}", lost.found);
        let by_one_name = majority(&two_down, true);
        assert_eq!(by_one_name.verdict, Verdict::Good);
        assert_eq!(
            by_one_name.found,
            "a session was established, so the ZooKeeper ensemble has a \
             quorum"
        );
    }

    /// The servers are not queried if, for example, the user may not read the keytab.
    #[test]
    fn remedy_does_not_suggest_starting_servers_that_were_not_queried() {
        let fault = MemberFault::NotAsked("cannot read the keytab /k".to_owned());
        let mut view = nn1_down();
        view.members.seen.iter_mut().for_each(|seen| seen.role = Err(fault.clone()));
        view.members.reported_voters = None;
        view.election = Err("cannot read the keytab /k".to_owned());
        let unread = check_ensemble(&settings("nn1", "nn01:8020"), &view);
        let unset = crate::tools::doctor::tests::nameservice(&[("ha.zookeeper.quorum", "")]);
        view.members.seen.clear();
        for findings in [unread, check_ensemble(&unset, &view)] {
            let remedies: Vec<_> =
                findings.iter().filter_map(|found| found.remedy.as_ref()).collect();
            assert!(remedies.iter().all(|remedy| !remedy.contains("start")), "{remedies:?}");
            assert!(findings.iter().any(|found| found.verdict == Verdict::Bad), "{findings:?}");
        }
    }

    #[test]
    fn each_server_is_named_with_its_release_and_one_too_old_is_bad() {
        let mut leader = healthy().members.seen.remove(0);
        let good = member(&leader);
        assert_eq!((good.verdict, good.found.as_str()), (Verdict::Good, "leader, ZooKeeper 3.8.4"));
        leader.version = Some(Version("3.3.6".to_owned()));
        let old = member(&leader);
        assert_eq!(old.verdict, Verdict::Bad);
        assert!(old.found.contains("3.3.6") && old.remedy.unwrap().contains("3.4"));
        leader.version = None;
        assert_eq!(member(&leader).found, "leader");
    }

    #[test]
    fn what_is_not_reported_raises_no_alarm() {
        let mut silent = healthy().members;
        silent.seen.iter_mut().for_each(|seen| seen.role = Err(MemberFault::Disabled));
        assert_eq!(member(&silent.seen[0]).verdict, Verdict::Unknown);
        assert_eq!(majority(&silent, true).verdict, Verdict::Good);
    }

    #[test]
    fn data_below_tmp_is_doubtful() {
        let verdict = |dir: Option<&str>| {
            let address = HostPort { host: "node1".to_owned(), port: 2181 };
            check_data_dirs(&[(address, dir.map(str::to_owned))])[0].verdict
        };
        assert_eq!(verdict(Some("/tmp/zookeeper/version-2")), Verdict::Doubtful);
        assert_eq!(verdict(Some("/tmpfs/zookeeper")), Verdict::Good);
        assert_eq!(verdict(None), Verdict::Unknown);
    }

    #[test]
    fn fc_018_a_timeout_that_was_changed_is_shown() {
        let changed = timeout(Duration::from_secs(1), Duration::from_secs(4));
        assert_eq!(changed.verdict, Verdict::Doubtful);
        assert!(changed.found.contains("1s") && changed.found.contains("4s"));
    }

    #[test]
    fn an_acl_for_everyone_is_doubtful_and_reading_is_not() {
        let verdict = |text| acl("/x", &AclEntry::parse_list(text).unwrap()).verdict;
        assert_eq!(verdict("world:anyone:rwcda"), Verdict::Doubtful);
        assert_eq!(verdict("world:anyone:r,digest:hdfs:x=:rwcda"), Verdict::Good);
    }

    #[test]
    fn a_healthy_election_is_good_and_a_stuck_one_is_bad() {
        assert!(check_znodes(&healthy()).iter().all(|finding| finding.verdict == Verdict::Good));
        let stuck = check_znodes(&nn1_down());
        let bad: Vec<_> = stuck.iter().filter(|f| f.verdict == Verdict::Bad).collect();
        assert_eq!(bad.len(), 1);
        assert!(bad[0].found.contains("nsd1907/nn1 at nn01:8020"));
        let mut unformatted = healthy();
        unformatted.election.as_mut().unwrap().is_formatted = false;
        assert!(check_znodes(&unformatted)[0].remedy.as_ref().unwrap().contains("-formatZK"));
    }

    fn settings(nn1: &str, address: &str) -> NameserviceSettings {
        let mut conf = Configuration::empty(Environment::empty());
        let of = |id: &str| format!("dfs.namenode.rpc-address.nsd1907.{id}");
        for (key, value) in [
            ("dfs.nameservices", "nsd1907"),
            ("dfs.ha.namenodes.nsd1907", &format!("{nn1},nn2")),
            (&of(nn1), address),
            (&of("nn2"), "nn02:8020"),
        ] {
            conf.set(key, value, "test");
        }
        NameserviceSettings::all(&conf).unwrap().remove(0)
    }

    #[test]
    fn fc_008_renamed_namenode_is_reported_with_a_remedy() {
        let good = check_breadcrumb(&settings("nn1", "nn01:8020"), &healthy());
        assert!(good.iter().all(|finding| finding.verdict == Verdict::Good), "{good:?}");
        let renamed = check_breadcrumb(&settings("nn3", "nn01:8020"), &healthy()).remove(1);
        assert_eq!(renamed.verdict, Verdict::Doubtful);
        assert_eq!(
            renamed.found,
            "refers to nsd1907/nn1 at nn01:8020, but dfs.ha.namenodes.nsd1907 lists nn3, nn2"
        );
        assert!(renamed.remedy.unwrap().contains("ActiveBreadCrumb"));
    }

    #[test]
    fn fc_007_another_address_is_doubtful() {
        let moved = check_breadcrumb(&settings("nn1", "nn09:8020"), &healthy()).remove(1);
        assert_eq!(moved.verdict, Verdict::Doubtful);
        assert!(moved.found.contains("nn01:8020") && moved.found.contains("nn09:8020"));
    }
}
