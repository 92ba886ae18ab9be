use hadoop_health::model::{Condition, Level, NameserviceInfo, Step};
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{AccessResult, PartFailure};

use super::{Finding, SEE_STATUS};
use crate::types::NameNodeId;

const AREA: &str = "NameNodes";

/// The standby lag above which `doctor` warns, in transactions. Replaying this many takes about two
/// seconds.
const MAX_LAG_TXNS: u64 = 200_000;

/// Repeats what `status` has found or has skipped, so that `doctor` never looks better than `status`.
/// `doctor` tests fencing itself for the NameNode `local`, and has its own row for the result.
pub(super) fn check_verdict(info: &NameserviceInfo, local: Option<&NameNodeId>) -> Vec<Finding> {
    let verdict = &info.verdict;
    let found = format!("`status` asks for action: {} {}", verdict.headline, verdict.sentence);
    let found = match verdict.level {
        Some(Level::Trouble) => Some(with_steps(Finding::bad(AREA, &info.name, found, ""), info)),
        Some(Level::Warning) => Some(Finding::doubtful(AREA, &info.name, found, SEE_STATUS)),
        Some(Level::Ok) | None => None,
    };
    let skipped = info.unchecked.iter();
    let skipped =
        skipped.filter(|check| local.is_none_or(|id| !check.is_fencing_only_by(&id.namenode)));
    let skipped =
        skipped.map(|check| Finding::unknown(AREA, &info.name, format!("not checked: {check}")));
    found.into_iter().chain(skipped).collect()
}

/// Makes the steps of `status` the remedy of a finding. If `status` knows no step, it refers to
/// this tool.
pub(super) fn with_steps(finding: Finding, info: &NameserviceInfo) -> Finding {
    let steps = &info.verdict.steps;
    if steps.iter().all(|step| *step == Step::fallback()) {
        let remedy = "read the logs of the controllers to see why the election does not complete";
        return Finding { remedy: Some(remedy.to_owned()), ..finding };
    }
    finding.with_steps(steps)
}

/// Reports NameNodes that are running but cannot serve clients.
pub(super) fn check_service(info: &NameserviceInfo) -> impl Iterator<Item = Finding> {
    info.namenodes.iter().filter_map(|node| {
        let subject = format!("{}/{}", info.name, node.id);
        if let Some(Condition::Suspended(suspension)) = &node.condition {
            return Some(Finding::bad(
                AREA,
                subject,
                suspension.description(),
                suspension.remedy(),
            ));
        }
        if let Some(stall) = node.stall().filter(|_| node.is_active()) {
            let found = match stall.may_be_overload() {
                true => format!("a request has been waiting for {} s", stall.duration_ms / 1000),
                false => "the NameNode is active but has stalled".to_owned(),
            };
            return Some(Finding::bad(AREA, subject, found, SEE_STATUS));
        }
        let found =
            format!("the NameNode is in safe mode. {}", node.known_safe_mode()?.explanation);
        Some(match node.is_active() {
            true => Finding::bad(AREA, subject, found, SEE_STATUS),
            false => Finding::doubtful(AREA, subject, found, SEE_STATUS),
        })
    })
}

/// Warns of controllers that run with other settings than those that `doctor` checks.
pub(super) fn check_controllers(info: &NameserviceInfo) -> impl Iterator<Item = Finding> {
    info.namenodes.iter().filter_map(|node| {
        let found = format!(
            "the controller still uses the old value of {}",
            node.controller.changed_keys.first()?
        );
        Some(Finding::doubtful(AREA, format!("{}/{}", info.name, node.id), found, SEE_STATUS))
    })
}

/// Reports the parts of the running daemons that are configured to run, but do not work.
pub(super) fn check_parts(info: &NameserviceInfo) -> impl Iterator<Item = Finding> {
    let failures = info.failed_parts().into_iter();
    failures.map(|(daemon, part)| Finding::doubtful("daemons", daemon, part, PartFailure::REMEDY))
}

/// Reports what the controllers have found on the way from their hosts to the JournalNodes.
pub(super) fn check_hosts(info: &NameserviceInfo) -> impl Iterator<Item = Finding> {
    info.namenodes.iter().filter_map(|node| {
        let results = &node.controller.host_faults.journalnodes;
        let failed = results.iter().find(|access| access.result != AccessResult::Works)?;
        let subject = format!("{}/{}", info.name, node.id);
        let found = format!("a test download has failed: {}", failed.error);
        Some(match failed.result {
            AccessResult::Unknown => Finding::unknown(AREA, subject, found),
            _ => Finding::doubtful(AREA, subject, found, SEE_STATUS),
        })
    })
}

/// Warns of standbys whose lag would make an unplanned failover slow.
pub(super) fn check_lag(overview: &NameserviceInfo) -> impl Iterator<Item = Finding> {
    let standbys = overview.namenodes.iter().filter(|one| one.is(NameNodeState::Standby));
    standbys.filter_map(|standby| {
        let lag = standby.known_progress().lag_txns.filter(|lag| *lag > MAX_LAG_TXNS)?;
        Some(Finding::doubtful(
            AREA,
            format!("{}/{}", overview.name, standby.id),
            format!(
                "the standby lags by {lag} transactions, which it must replay before it can take \
                 over"
            ),
            "with Hadoop 3.4 or later, set dfs.ha.tail-edits.in-progress to true and \
             dfs.ha.tail-edits.period to 100ms; with earlier versions, lower \
             dfs.ha.log-roll.period and dfs.ha.tail-edits.period. Use `zkfc-rs failover` for \
             planned failovers",
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::doctor::Verdict;

    #[test]
    fn fencing_that_this_command_tests_is_not_called_unchecked() {
        let mut cluster = crate::tools::doctor::tests::healthy_cluster();
        let [active, standby] = &mut cluster.nameservices[0].namenodes[..] else { panic!() };
        active.fencing.clear();
        standby.controller.implementation = Ok(hadoop_peers::state::Implementation::Hadoop);
        let info = cluster.judge().nameservices.swap_remove(0);
        let is_unchecked = |local| {
            let findings = check_verdict(&info, Some(&NameNodeId::new("nsd1907", local)));
            findings.iter().any(|row| row.found.contains("Whether nn2 can fence nn1"))
        };
        assert_eq!(["nn1", "nn2"].map(is_unchecked), [true, false]);
    }

    #[test]
    fn only_a_standby_that_lags_far_behind_is_reported() {
        let findings = |state, lag| {
            let mut overview = crate::monitor::cluster::tests::healthy().info;
            overview.namenodes[1].role = Ok(state);
            overview.namenodes[1].progress.as_mut().unwrap().lag_txns = Some(lag);
            check_lag(&overview).collect::<Vec<_>>()
        };
        assert_eq!(findings(NameNodeState::Standby, MAX_LAG_TXNS), []);
        assert_eq!(findings(NameNodeState::Observer, MAX_LAG_TXNS + 1), []);
        let [finding] = &findings(NameNodeState::Standby, MAX_LAG_TXNS + 1)[..] else { panic!() };
        assert_eq!(finding.verdict, Verdict::Doubtful);
        assert!(finding.found.contains("200001 transactions"), "{finding:?}");
    }
}
