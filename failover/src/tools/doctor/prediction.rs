//! Predicts whether a standby would take over if the active NameNode crashed, or its host lost power.

use hadoop_common::conf::HostPort;
use hadoop_common::internal::cluster::{
    EnsembleInfo, NameNodeInfo, NameNodeState, NameserviceInfo, Readiness, ZooKeeperRole,
};

use super::fencing::AREA;
use super::{Finding, SEE_STATUS, Verdict};
use crate::settings::NameserviceSettings;
use crate::types::NameNodeId;

pub(super) fn check(
    settings: &NameserviceSettings,
    info: &NameserviceInfo,
    ensemble: &EnsembleInfo,
) -> Vec<Finding> {
    let Some(active) = info.active() else { return Vec::new() };
    let crash = after_crash(info, active);
    let subject = format!("{}'s host", crash.subject);
    let power_cut = match lost_with_host(info, ensemble, active) {
        Some(lost) => Finding::doubtful(
            AREA,
            &subject,
            format!("no standby would take over, because {lost} would be lost with the host"),
            "start the servers that are down, or move servers to other hosts",
        ),
        None => fencing_without_power(&subject, settings, info, active),
    };
    // Whatever prevents a failover after a crash also prevents it after a power cut.
    let inherited = Finding { subject, ..crash.clone() }.at_most(Verdict::Doubtful);
    vec![crash, if inherited.verdict > power_cut.verdict { inherited } else { power_cut }]
}

fn standbys(info: &NameserviceInfo) -> impl Iterator<Item = &NameNodeInfo> {
    info.namenodes
        .iter()
        .filter(|node| node.is(NameNodeState::Standby) && !node.controller.is_down())
}

fn after_crash(info: &NameserviceInfo, active: &NameNodeInfo) -> Finding {
    let (subject, margin) = (format!("failure of {}", active.id), &info.verdict.margins.namenodes);
    let is_paused = info.election.as_ref().is_ok_and(|election| election.paused.is_some());
    let is_starting =
        standbys(info).any(|node| matches!(node.readiness, Ok(Readiness::NotReady(_))));
    let is_tested =
        !active.fencing.is_empty() || active.controller.has_self_fencing() == Some(true);
    match margin.spare {
        _ if !has_journal_quorum(info, |_| true) => Finding::bad(
            AREA,
            subject,
            "no standby would take over, because too few JournalNodes work",
            SEE_STATUS,
        ),
        Some(1..) if is_tested => Finding::good(AREA, subject, "a standby would take over"),
        Some(1..) => Finding::unknown(
            AREA,
            subject,
            "a standby would take over if fencing works, but its controller reports no fencing test",
        ),
        Some(_) if is_paused || is_starting => {
            Finding::doubtful(AREA, subject, &info.verdict.sentence, SEE_STATUS)
        }
        Some(_) => Finding::bad(AREA, subject, &info.verdict.sentence, SEE_STATUS),
        None => Finding::unknown(AREA, subject, &margin.detail),
    }
}

/// Whether a new writer may find a quorum among the JournalNodes whose addresses remain.
fn has_journal_quorum(info: &NameserviceInfo, remains: impl Fn(&str) -> bool) -> bool {
    let nodes = info.journal.nodes.iter().filter(|node| remains(&node.address));
    let usable = nodes.filter(|node| {
        node.is_available() || node.state.as_ref().is_err_and(|error| !error.is_fault())
    });
    usable.count() as u64 >= info.journal.needed.unwrap_or(0)
}

/// Names what a failover needs and the loss of the active NameNode's host would take away.
fn lost_with_host(
    info: &NameserviceInfo,
    ensemble: &EnsembleInfo,
    active: &NameNodeInfo,
) -> Option<&'static str> {
    let host = |address: &str| HostPort::parse(address, 0).ok().map(|address| address.host);
    let remains = |address: &str| host(address) != host(&active.address);
    let local_voters = ensemble.servers.iter().filter(|server| {
        !remains(&server.address)
            && matches!(&server.role, ZooKeeperRole::Serving(mode) if **mode != *"observer")
    });
    let local_voters = local_voters.count() as i64;
    if has_journal_quorum(info, |_| true) && !has_journal_quorum(info, remains) {
        Some("the quorum of JournalNodes")
    } else if info
        .verdict
        .margins
        .zookeeper
        .spare
        .is_some_and(|spare| (0..local_voters).contains(&spare))
    {
        Some("ZooKeeper's quorum")
    } else {
        None
    }
}

fn fencing_without_power(
    subject: &str,
    settings: &NameserviceSettings,
    info: &NameserviceInfo,
    active: &NameNodeInfo,
) -> Finding {
    let uses_evidence = standbys(info).any(|node| {
        let is_on = |(id, policy): &(NameNodeId, _)| {
            *id.namenode == *node.id && matches!(policy, Ok(Some(_)))
        };
        !node.controller.is_hadoop()
            && node.controller.changed_keys.is_empty()
            && settings.evidence.iter().any(is_on)
    });
    let configured = settings.good_namenodes().find(|one| *one.id.namenode == *active.id);
    let has_script = configured
        .and_then(|one| one.fencing_methods.as_deref())
        .is_some_and(|methods| methods.contains("shell("));
    let controller = &active.controller;
    match (controller.has_self_fencing(), controller.self_fencing_error()) {
        (Some(true), _) => Finding::good(
            AREA,
            subject,
            "the controller would suspend the NameNode, and a standby would take over",
        ),
        _ if uses_evidence => {
            Finding::good(AREA, subject, "a standby would take over after fencing by evidence")
        }
        (_, Some(why)) => Finding::doubtful(
            AREA,
            subject,
            format!("self-fencing is off: {why}"),
            "fix the reported problem; until then, failing over from an unreachable host requires \
             `zkfc-rs confirm-fenced`",
        ),
        _ if controller.implementation.is_err() => Finding::unknown(
            AREA,
            subject,
            "the controller does not report its self-fencing status",
        ),
        _ if has_script => Finding::unknown(
            AREA,
            subject,
            "a standby would take over only if a fencing script succeeds",
        ),
        _ => Finding::doubtful(
            AREA,
            subject,
            "no standby would take over, because sshfence cannot reach a host without power",
            "run zkfc-rs with self-fencing on all NameNode hosts, or add a power fencing script",
        ),
    }
}

#[cfg(test)]
mod tests {
    use hadoop_common::internal::cluster::{
        ClusterInfo, Implementation, PollError, PollErrorKind, SelfFencing, SyncState,
    };
    use hadoop_common::overview::Overview;

    use super::Verdict::{Bad, Doubtful, Good, Unknown};
    use super::*;

    fn predicted(change: impl FnOnce(&mut NameserviceInfo, &mut EnsembleInfo)) -> Vec<Verdict> {
        let json = include_str!("../../../../proto/common/src/overview/testdata/all-well.json");
        let mut cluster = ClusterInfo::from(&serde_json::from_str::<Overview>(json).unwrap());
        cluster.nameservices[0].namenodes[0].controller.self_fencing = Some(SelfFencing::On);
        change(&mut cluster.nameservices[0], &mut cluster.zookeeper);
        let (cluster, settings) = (cluster.judge(), crate::tools::doctor::tests::nameservice(&[]));
        check(&settings, &cluster.nameservices[0], &cluster.zookeeper)
            .iter()
            .map(|one| one.verdict)
            .collect()
    }

    #[test]
    fn self_fencing_alone_does_not_promise_a_failover() {
        assert_eq!(predicted(|_, _| ()), [Good, Good]);
        let refused = PollError::new(PollErrorKind::Refused, "");
        assert_eq!(predicted(|ns, _| ns.namenodes[1].role = Err(refused)), [Bad, Doubtful]);
        let shared_journalnode = predicted(|ns, _| {
            ns.journal.nodes[0].address = "nn01:8485".into();
            ns.journal.nodes[1].state = Ok(SyncState::NotFormatted);
        });
        let shared_zookeeper = predicted(|_, ensemble| {
            (ensemble.servers[0].address, ensemble.voters_up) = ("nn01:2181".into(), Some(2));
        });
        assert_eq!([shared_journalnode, shared_zookeeper], [[Good, Doubtful]; 2]);
    }

    #[test]
    fn hadoops_zkfc_cannot_fence_a_host_without_power() {
        let verdicts = predicted(|ns, _| {
            for node in &mut ns.namenodes {
                (node.controller.implementation, node.controller.self_fencing) =
                    (Ok(Implementation::Hadoop), None);
                node.fencing.clear();
            }
        });
        assert_eq!(verdicts, [Unknown, Doubtful]);
    }
}
