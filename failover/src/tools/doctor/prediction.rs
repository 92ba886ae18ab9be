//! Shows whether a standby would take over if the active NameNode crashed, or its host lost power.
//!
//! The prediction comes from the rules that `status` uses. This module adds only what `doctor` alone
//! knows: the fencing methods in the site files, and the result of the dry run through the lease.

use hadoop_health::model::{Level, NameNodeInfo, NameserviceInfo, Precondition, Takeover};
use itertools::Itertools;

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
    lease: Option<&LeasePrediction>,
) -> Vec<Finding> {
    let Some((active, prediction)) = info.active().zip(info.prediction.as_ref()) else {
        let subject =
            if info.has_manual_failover() { "manual failover" } else { "active NameNode" };
        let finding = Finding::bad(AREA, subject, &info.verdict.headline, SEE_STATUS);
        return Vec::from_iter((info.verdict.level == Some(Level::Trouble)).then_some(finding));
    };
    let mut takeover = prediction.takeover.clone();
    if let Takeover::Expected(unchecked) = &mut takeover
        && lease.is_some_and(|lease| lease.after_crash.is_ok())
    {
        unchecked.retain(|precondition| *precondition != Precondition::Fencing);
    }
    let crash = after_crash(info, active, &takeover);
    if info.has_manual_failover() {
        return vec![crash];
    }
    let subject = format!("{}'s host", crash.subject);
    let power_cut = match prediction.lost_with_host {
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

fn after_crash(info: &NameserviceInfo, active: &NameNodeInfo, takeover: &Takeover) -> Finding {
    let subject = format!("failure of {}", active.id);
    // The verdict's sentence refers to its headline.
    let verdict = format!("{} {}", info.verdict.headline, info.verdict.sentence);
    match takeover {
        Takeover::Expected(unchecked) if !unchecked.is_empty() => {
            let clause = Precondition::clause(unchecked);
            let reasons = unchecked.iter().map(|it| it.why_unchecked()).join(" ");
            let outcome = match info.has_manual_failover() {
                true => "failover is manual; a standby is ready",
                false => "a standby would take over",
            };
            Finding::unknown(AREA, subject, format!("{outcome}{clause}. {reasons}"))
        }
        Takeover::Expected(_) if info.has_manual_failover() => Finding::good(
            AREA,
            subject,
            "failover is manual; a standby is ready, if its host reaches the JournalNodes",
        ),
        Takeover::Expected(_) => {
            Finding::good(AREA, subject, "by these checks, a standby would take over")
        }
        Takeover::Unknown => {
            Finding::unknown(AREA, subject, &info.verdict.margins.namenodes.detail)
        }
        Takeover::Postponed => Finding::doubtful(AREA, subject, verdict, SEE_STATUS),
        Takeover::NoJournalQuorum => Finding::bad(
            AREA,
            subject,
            "no standby would take over, because none can use a majority of the JournalNodes",
            SEE_STATUS,
        ),
        Takeover::Blocked => Finding::bad(AREA, subject, verdict, SEE_STATUS),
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
         See docs/power-loss.md"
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
mod agreement_tests;

#[cfg(test)]
mod tests {
    use hadoop_health::model::{ControllerInfo, EnsembleInfo, SelfFencing};
    use hadoop_peers::state::{Implementation, PollError, PollErrorKind, SyncState};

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
        check(&settings, &cluster.nameservices[0], lease.as_ref())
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
        let with_controller = |change: fn(&mut ControllerInfo)| {
            predicted(|ns, _| {
                ns.namenodes[1].health = Err(denied.clone());
                change(&mut ns.namenodes[1].controller);
            })
        };
        assert_eq!(with_controller(|_| ()), [Unknown, Unknown]);
        assert_eq!(with_controller(|it| it.finds_namenode_healthy = true), [Good, Good]);
        let absent = with_controller(|it| it.host_faults.absence = Some("denied".into()));
        assert_eq!(absent, [Bad, Doubtful]);
    }

    #[test]
    fn a_quoted_verdict_begins_with_its_headline() {
        let mut cluster = crate::tools::doctor::tests::healthy_cluster();
        let ns = &mut cluster.nameservices[0];
        ns.election.as_mut().unwrap().lock = None;
        ns.namenodes[1].role = Err(PollError::new(PollErrorKind::Refused, ""));
        let info = cluster.judge().nameservices.remove(0);
        let finding = after_crash(&info, &info.namenodes[0], &Takeover::Blocked);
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
