//! Predicts whether a standby would take over if the active NameNode crashed, or its host lost
//! power.

use hadoop_conf::HostPort;
use hadoop_health::model::{
    AccessResult, EnsembleInfo, JournalNodeInfo, Level, NameNodeInfo, NameserviceInfo,
    PollErrorKind, Readiness, ZooKeeperRole,
};

use super::fencing::AREA;
use super::lease::{LeaseCheck, LeaseObstacle, LeasePrediction, standbys};
use super::{Finding, SEE_STATUS, Verdict};
use crate::fence::MethodKind;
use crate::settings::{NameserviceSettings, SELF_FENCING, is_self_fencing_enabled};

const SUCCESSFUL_SCRIPT: &str = "a successful fencing script, which starts only after the attempts \
                                 to connect to the NameNode have failed (up to 40 s by default)";

const UNFENCED_TAKEOVER: &str = "shell(true) would let a standby take over even if the NameNode \
                                 is still running, which can cause split-brain";

/// The `shell` methods that would run against an unreachable host.
struct ShellMethods {
    /// Whether an operator's script runs before the lease is claimed.
    has_script: bool,
    /// Whether `shell(true)` reports success if all earlier methods fail.
    has_true: bool,
}

impl ShellMethods {
    fn of(settings: &NameserviceSettings, active: &NameNodeInfo) -> Self {
        let configured = settings.good_namenodes().find(|one| *one.id.namenode == *active.id);
        let methods = configured.and_then(|one| one.fencing_methods.as_deref()).unwrap_or_default();
        let mut kinds = methods.lines().filter_map(MethodKind::of_line);
        let mut before_true = kinds.clone().take_while(|kind| *kind != MethodKind::True);
        Self {
            has_script: before_true.any(|kind| kind == MethodKind::Script),
            has_true: kinds.any(|kind| kind == MethodKind::True),
        }
    }

    /// Describes a failover from an unreachable host whose lease is unusable.
    fn without_lease(&self) -> String {
        let needed = if self.has_script { SUCCESSFUL_SCRIPT } else { "`zkfc-rs confirm-fenced`" };
        match self.has_true {
            true => UNFENCED_TAKEOVER.to_owned(),
            false => format!("failing over from an unreachable host requires {needed}"),
        }
    }
}

/// `lease` is `None` if the active NameNode is not known to have a lease.
pub(super) fn check(
    settings: &NameserviceSettings,
    info: &NameserviceInfo,
    ensemble: &EnsembleInfo,
    lease: Option<&LeasePrediction>,
) -> Vec<Finding> {
    let Some(active) = info.active() else {
        let subject =
            if info.has_manual_failover() { "manual failover" } else { "active NameNode" };
        let finding = Finding::bad(AREA, subject, &info.verdict.headline, SEE_STATUS);
        return Vec::from_iter((info.verdict.level == Some(Level::Trouble)).then_some(finding));
    };
    if info.has_manual_failover() {
        return vec![manual_failover(info, active)];
    }
    let has_usable_lease = lease.is_some_and(|lease| lease.after_crash.is_ok());
    let crash = after_crash(info, active, has_usable_lease);
    let subject = format!("{}'s host", crash.subject);
    let power_cut = match lost_with_host(info, ensemble, active) {
        Some(lost) => Finding::doubtful(
            AREA,
            &subject,
            format!("no standby would take over, because {lost} would be lost with the host"),
            "start the servers that are down, or move servers to other hosts",
        ),
        None => {
            let lease = lease.map(|lease| &lease.after_power_loss);
            fencing_without_power(&subject, settings, info, active, lease)
        }
    };
    // Whatever prevents a failover after a crash also prevents it after a power cut.
    let inherited = Finding { subject, ..crash.clone() }.at_most(Verdict::Doubtful);
    vec![crash, if inherited.verdict > power_cut.verdict { inherited } else { power_cut }]
}

/// Returns the verdict's sentence after the headline to which it refers.
fn verdict_text(info: &NameserviceInfo) -> String {
    format!("{} {}", info.verdict.headline, info.verdict.sentence)
}

fn manual_failover(info: &NameserviceInfo, active: &NameNodeInfo) -> Finding {
    let subject = format!("failure of {}", active.id);
    let margin = &info.verdict.margins.namenodes;
    match (has_journal_quorum(info, |_| true), margin.spare) {
        (Some(true), Some(1..)) => Finding::good(
            AREA,
            subject,
            "failover is manual; a standby is ready, if its host reaches the JournalNodes",
        ),
        (Some(false), _) | (_, Some(..1)) => {
            Finding::bad(AREA, subject, verdict_text(info), SEE_STATUS)
        }
        _ => Finding::unknown(AREA, subject, &margin.detail),
    }
}

fn after_crash(info: &NameserviceInfo, active: &NameNodeInfo, has_usable_lease: bool) -> Finding {
    let subject = format!("failure of {}", active.id);
    let margin = &info.verdict.margins.namenodes;
    let is_paused = info.election.as_ref().is_ok_and(|election| election.paused.is_some());
    let is_starting =
        standbys(info).any(|node| matches!(node.readiness, Ok(Readiness::NotReady(_))));
    let unknown = |found: &str| Finding::unknown(AREA, &subject, found);
    match (has_journal_quorum(info, |_| true), margin.spare) {
        (Some(false), _) => Finding::bad(
            AREA,
            subject,
            "no standby would take over, because too few JournalNodes work",
            SEE_STATUS,
        ),
        (_, Some(..1)) if is_paused || is_starting => {
            Finding::doubtful(AREA, subject, verdict_text(info), SEE_STATUS)
        }
        (_, Some(..1)) => Finding::bad(AREA, subject, verdict_text(info), SEE_STATUS),
        (_, None) => unknown(&margin.detail),
        (None, _) => unknown("the state of too many JournalNodes is unknown"),
        _ => match unchecked_condition(info, active, has_usable_lease) {
            Some(condition) => unknown(&format!("a standby would take over if {condition}")),
            None => Finding::good(AREA, subject, "by these checks, a standby would take over"),
        },
    }
}

/// Names a condition for a takeover that nobody has checked.
fn unchecked_condition(
    info: &NameserviceInfo,
    active: &NameNodeInfo,
    has_usable_lease: bool,
) -> Option<&'static str> {
    let can_fence = active.fencing.iter().any(|test| test.ok == Some(true))
        || has_usable_lease
        || standbys(info).any(|node| node.skips_fencing_of(active));
    if !can_fence {
        Some("fencing works, but its controller reports no successful fencing test")
    } else if standbys(info).all(denies_health_check) {
        Some("its controller is an HDFS superuser. That standby denies this user's health check")
    } else if standbys(info).all(|node| node.controller.is_hadoop()) {
        Some("its host can read the journal, which Hadoop's ZKFC does not test")
    } else if !standbys(info).any(|node| node.progress.is_ok()) {
        Some("it follows the edit log, but its web server could not be read")
    } else {
        info.election.is_err().then_some("automatic failover is not paused, which is unknown")
    }
}

/// A controller whose health checks are denied too never joins the election.
fn denies_health_check(node: &NameNodeInfo) -> bool {
    node.health.as_ref().is_err_and(|error| error.kind == PollErrorKind::Denied)
}

/// Whether a new writer finds a quorum among the JournalNodes whose addresses remain; `None` if
/// that is unknown.
fn has_journal_quorum(info: &NameserviceInfo, remains: impl Fn(&str) -> bool) -> Option<bool> {
    let nodes = info.journal.nodes.iter().filter(|node| remains(&node.address));
    let states: Vec<_> = nodes.map(|node| is_usable(info, node)).collect();
    let count = |state| states.iter().filter(|one| **one == state).count() as u64;
    let needed = info.journal.needed?;
    match count(Some(true)) {
        usable if usable >= needed => Some(true),
        usable => (usable + count(None) < needed).then_some(false),
    }
}

/// If a JournalNode does not report its state to this host, the standbys' hosts may know it.
fn is_usable(info: &NameserviceInfo, node: &JournalNodeInfo) -> Option<bool> {
    let Err(error) = &node.state else { return Some(node.is_available()) };
    let results =
        standbys(info).filter_map(|one| one.controller.host_faults.result_for(&node.address));
    match results.max_by_key(|result| *result == AccessResult::Works) {
        Some(AccessResult::Works) => Some(true),
        Some(AccessResult::NoRpc) => Some(false),
        _ => (error.kind == PollErrorKind::Refused).then_some(false),
    }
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
    let is_quorum_lost = has_journal_quorum(info, remains) != Some(true);
    if has_journal_quorum(info, |_| true) == Some(true) && is_quorum_lost {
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

/// Returns the reason why the active NameNode has no lease. If self-fencing has failed on a standby,
/// the active NameNode's controller only knows that no other controller would rely on a lease.
fn why_no_lease(info: &NameserviceInfo, active: &NameNodeInfo) -> Option<String> {
    let failure = [active].into_iter().chain(standbys(info)).find_map(|node| {
        let cause = node.controller.host_faults.self_fencing_failure()?;
        Some(format!("on the host of {}, {cause}", node.id))
    });
    failure.or_else(|| active.controller.self_fencing_error().map(ToString::to_string))
}

/// Returns the advice for an active NameNode whose controller reports neither a lease nor a reason.
fn advice_without_lease(settings: &NameserviceSettings, info: &NameserviceInfo) -> String {
    if settings.good_namenodes().all(is_self_fencing_enabled)
        && !info.namenodes.iter().any(|node| node.controller.is_hadoop())
    {
        return "self-fencing is enabled in this host's site files, so check the settings of the \
                active NameNode's controller, and reload that controller"
            .to_owned();
    }
    format!(
        "choose one: end the fencing methods with a power fencing script; run `zkfc-rs \
         confirm-fenced` whenever the host is off; or run zkfc-rs with {SELF_FENCING}=true on all \
         NameNode hosts, which risks stale reads if a controller dies during a network partition. \
         See \"Decide on self-fencing\" in docs/swap.md"
    )
}

fn fencing_without_power(
    subject: &str,
    settings: &NameserviceSettings,
    info: &NameserviceInfo,
    active: &NameNodeInfo,
    lease: Option<&LeaseCheck>,
) -> Finding {
    let methods = ShellMethods::of(settings, active);
    let remedy = format!("fix the reported problem; until then, {}", methods.without_lease());
    let controller = &active.controller;
    let advice = advice_without_lease(settings, info);
    match (lease, why_no_lease(info, active)) {
        (Some(Ok(())), _) if methods.has_script => Finding::good(
            AREA,
            subject,
            "self-fencing is on: a standby would take over even if the fencing script fails, but \
             would first wait for the connection attempts (up to 40 s by default) and for the \
             fencing methods",
        ),
        (Some(Ok(())), _) => Finding::good(
            AREA,
            subject,
            "self-fencing is on: the controller would suspend the NameNode, and a standby would \
             take over",
        ),
        (Some(Err(LeaseObstacle::Possible(why))), _) => Finding::unknown(
            AREA,
            subject,
            format!(
                "self-fencing is on, but it is unknown whether a standby can rely on it: {why}"
            ),
        ),
        (Some(Err(LeaseObstacle::Certain(why))), _) => Finding::doubtful(
            AREA,
            subject,
            format!("self-fencing is on, but no standby can rely on it: {why}"),
            remedy,
        ),
        (_, Some(why)) => {
            Finding::doubtful(AREA, subject, format!("self-fencing is off: {why}"), remedy)
        }
        _ if controller.implementation.is_err() => Finding::unknown(
            AREA,
            subject,
            "the controller does not report its self-fencing status",
        ),
        _ if methods.has_true => Finding::doubtful(
            AREA,
            subject,
            UNFENCED_TAKEOVER,
            format!("remove shell(true). Then {advice}"),
        ),
        _ if methods.has_script => {
            Finding::unknown(AREA, subject, format!("a takeover requires {SUCCESSFUL_SCRIPT}"))
        }
        _ => Finding::doubtful(
            AREA,
            subject,
            "no standby would take over, because self-fencing is off and sshfence cannot reach a \
             host without power",
            advice,
        ),
    }
}

#[cfg(test)]
mod tests {
    use hadoop_health::model::{Implementation, PollError, SelfFencing, SyncState};

    use super::Verdict::{Bad, Doubtful, Good, Unknown};
    use super::*;

    fn predicted(change: impl FnOnce(&mut NameserviceInfo, &mut EnsembleInfo)) -> Vec<Verdict> {
        predicted_with(Some(Ok(())), change)
    }

    fn predicted_with(
        lease: Option<LeaseCheck>,
        change: impl FnOnce(&mut NameserviceInfo, &mut EnsembleInfo),
    ) -> Vec<Verdict> {
        let lease = lease
            .map(|check| LeasePrediction { after_crash: check.clone(), after_power_loss: check });
        let mut cluster = crate::tools::doctor::tests::healthy_cluster();
        cluster.nameservices[0].namenodes[0].controller.self_fencing = Some(SelfFencing::On);
        change(&mut cluster.nameservices[0], &mut cluster.zookeeper);
        let cluster = cluster.judge();
        let settings = crate::tools::doctor::tests::nameservice(&[]);
        check(&settings, &cluster.nameservices[0], &cluster.zookeeper, lease.as_ref())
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
    fn a_standby_that_denies_the_health_check_is_not_promised_to_take_over() {
        let denied = PollError::new(PollErrorKind::Denied, "");
        assert_eq!(predicted(|ns, _| ns.namenodes[1].health = Err(denied)), [Unknown, Unknown]);
    }

    #[test]
    fn a_quoted_verdict_begins_with_its_headline() {
        let mut cluster = crate::tools::doctor::tests::healthy_cluster();
        let ns = &mut cluster.nameservices[0];
        ns.election.as_mut().unwrap().lock = None;
        ns.namenodes[1].role = Err(PollError::new(PollErrorKind::Refused, ""));
        let info = cluster.judge().nameservices.remove(0);
        let finding = after_crash(&info, &info.namenodes[0], false);
        assert!(finding.found.starts_with("nn1 is active. However,"), "{finding:?}");
        assert!(finding.found.starts_with(&*info.verdict.headline), "{finding:?}");
    }

    #[test]
    fn an_unusable_lease_does_not_replace_a_fencing_method() {
        let untested = |lease| predicted_with(Some(lease), |ns, _| ns.namenodes[0].fencing.clear());
        assert_eq!(untested(Ok(())), [Good, Good]);
        assert_eq!(untested(Err(LeaseObstacle::Possible(String::new()))), [Unknown, Unknown]);
        assert_eq!(untested(Err(LeaseObstacle::Certain(String::new()))), [Unknown, Doubtful]);
    }

    #[test]
    fn only_a_script_before_true_delays_the_lease() {
        let cluster = crate::tools::doctor::tests::healthy_cluster();
        let info = &cluster.nameservices[0];
        let mut active = info.namenodes[0].clone();
        active.controller.implementation = Ok(Implementation::Rust);
        for (methods, lease, expected) in [
            ("sshfence\nshell(off)\nshell(true)", Some(Ok(())), "would first wait"),
            ("sshfence\nshell(true)\nshell(off)", Some(Ok(())), "would suspend"),
            ("sshfence # shell(off)", Some(Ok(())), "would suspend"),
            ("sshfence\nshell(true)", None, "split-brain"),
            ("shell(off)", None, "requires a successful fencing script"),
        ] {
            let settings =
                crate::tools::doctor::tests::nameservice(&[("dfs.ha.fencing.methods", methods)]);
            let finding = fencing_without_power("", &settings, info, &active, lease.as_ref());
            assert!(finding.found.contains(expected), "{methods}: {finding:?}");
        }
    }

    #[test]
    fn self_fencing_is_recommended_only_if_it_is_disabled() {
        let mut info = crate::tools::doctor::tests::healthy_cluster().nameservices.remove(0);
        for node in &mut info.namenodes {
            node.controller.implementation = Ok(Implementation::Rust);
            node.controller.self_fencing = None;
        }
        for (value, expected) in [("true", "reload that controller"), ("", "choose one")] {
            let settings = crate::tools::doctor::tests::nameservice(&[(SELF_FENCING, value)]);
            let finding = fencing_without_power("", &settings, &info, &info.namenodes[0], None);
            assert!(format!("{finding:?}").contains(expected), "{finding:?}");
        }
    }

    #[test]
    fn hadoops_zkfc_cannot_fence_a_host_without_power() {
        let verdicts = predicted_with(None, |ns, _| {
            for node in &mut ns.namenodes {
                (node.controller.implementation, node.controller.self_fencing) =
                    (Ok(Implementation::Hadoop), None);
                node.fencing.clear();
            }
        });
        assert_eq!(verdicts, [Unknown, Doubtful]);
    }
}
