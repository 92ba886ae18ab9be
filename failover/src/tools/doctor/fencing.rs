use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::Configuration;
use hadoop_health::model::{FencingTest, NameserviceInfo};
use hadoop_ipc::net::{is_local_address, resolve};
use tokio::time::timeout;

use super::{Finding, SEE_STATUS, Verdict};
use crate::fence::{CheckDepth, CheckResult, CheckState, SKIPPED_COMMANDS};
use crate::monitor::cluster::{TargetCheck, check_target, fencing_targets};
use crate::settings::NameserviceSettings;
use crate::settings::keys::EVIDENCE_SILENCE;
use crate::types::NameNodeId;

pub(super) const AREA: &str = "fencing";

/// How long the other findings wait for a dry run, which a slow login can delay by minutes.
const DRY_RUN_TIMEOUT: Duration = Duration::from_secs(75);

/// Tests the fencing of each other NameNode, without running a command on its host. A test that
/// takes too long has no clear result.
pub(super) async fn dry_run(
    conf: &Configuration,
    settings: &NameserviceSettings,
    local: Option<&NameNodeId>,
) -> Vec<TargetCheck> {
    let unfinished = || CheckResult {
        method: "the fencing methods".to_owned(),
        subject: "test".to_owned(),
        state: CheckState::Doubtful,
        found: format!("no result within {} s", DRY_RUN_TIMEOUT.as_secs()),
        remedy: Some("run `zkfc-rs check-fence`, which waits as long as real fencing".to_owned()),
    };
    let checks = fencing_targets(settings, local).map(|peer| async {
        let check = timeout(DRY_RUN_TIMEOUT, check_target(conf, peer, CheckDepth::Login)).await;
        check.unwrap_or_else(|_| TargetCheck { id: peer.id.clone(), rows: Ok(vec![unfinished()]) })
    });
    join_all(checks).await
}

/// Whether this host is known to run no NameNode of the nameservice, so that it never fences.
pub(super) async fn is_client_host(
    settings: &NameserviceSettings,
    local: Option<&NameNodeId>,
) -> bool {
    if local.is_some_and(|id| id.nameservice == settings.name) {
        return false;
    }
    let hosts = settings.good_namenodes().map(|node| resolve(&node.service_address.host, 0));
    let mut hosts = join_all(hosts).await.into_iter();
    hosts.all(|host| host.is_ok_and(|all| all.into_iter().all(|one| !is_local_address(one.ip()))))
}

/// Checks the fencing of each NameNode. The controller's own test has the last word, because this
/// command may run as another user and with other environment variables.
pub(super) fn check_all(
    checks: &[TargetCheck],
    info: &NameserviceInfo,
    local: Option<&NameNodeId>,
    is_client_host: bool,
) -> Vec<Finding> {
    let judge = |check: &TargetCheck| {
        let own = check_fencing(check);
        let tests = info.namenode(&check.id.namenode).into_iter().flat_map(|node| &node.fencing);
        let is_local = |test: &&FencingTest| {
            local.is_some_and(|id| *id.nameservice == *info.name && *id.namenode == *test.by)
        };
        let is_relevant =
            |test: &&FencingTest| is_local(test) || is_client_host && test.ok == Some(false);
        match tests.into_iter().find(is_relevant) {
            None if is_client_host && check.rows.is_ok() && !check.works() => Finding::unknown(
                AREA,
                &check.id,
                "this host has no NameNode of the nameservice, and need not be able to fence. Run \
                 this command on the NameNode hosts to test fencing",
            ),
            // No automatic failover fences such a NameNode.
            _ if info.namenode(&check.id.namenode).is_some_and(|it| !info.needs_controller(it)) => {
                own.at_most(Verdict::Doubtful)
            }
            Some(test) if test.ok == Some(false) && (check.works() || is_client_host) => {
                Finding::bad(
                    AREA,
                    &check.id,
                    format!(
                        "the controller's test has failed: {}",
                        test.found.clone().unwrap_or_default()
                    ),
                    test.remedy.as_deref().unwrap_or(SEE_STATUS),
                )
            }
            Some(test) if test.ok == Some(true) && !check.works() => Finding::doubtful(
                AREA,
                &check.id,
                format!("the controller's test has passed, but not this command's: {}", own.found),
                format!(
                    "run this command as the controller's user, and with its environment \
                     variables. If the test still fails, fencing will fail after the next reload, \
                     so first {}",
                    own.remedy.unwrap_or_default()
                ),
            ),
            _ => own,
        }
    };
    checks.iter().map(judge).collect()
}

/// Summarizes in one finding whether this host can fence a NameNode. `check-fence` shows the
/// details.
fn check_fencing(check: &TargetCheck) -> Finding {
    let rows = match &check.rows {
        Ok(rows) => rows,
        Err(why) => {
            return Finding::bad(AREA, &check.id, why, "correct dfs.ha.fencing.methods");
        }
    };
    // Report the first row with the worst state, because later failures follow from it.
    let mut tested = rows.iter().filter(|row| row.subject != SKIPPED_COMMANDS);
    let worst = tested.clone().map(|row| row.state).max();
    match tested.find(|row| Some(row.state) == worst) {
        Some(row) if !check.works() => {
            Finding::bad(AREA, &check.id, check.with_consequence(found(row)), remedy(row))
        }
        Some(row) if row.state != CheckState::Good => {
            Finding::doubtful(AREA, &check.id, found(row), remedy(row))
        }
        _ if rows.iter().any(|row| row.method.starts_with("sshfence")) => Finding::good(
            AREA,
            &check.id,
            "the SSH login works; no command was run, so the tools and the permission to kill are \
             untested (see `zkfc-rs check-fence`)",
        ),
        _ => Finding::good(
            AREA,
            &check.id,
            "the shell command is valid, and its program exists; it was not run",
        ),
    }
}

fn found(row: &CheckResult) -> String {
    format!("{}: {}: {}", row.method, row.subject, row.found)
}

fn remedy(row: &CheckResult) -> String {
    row.remedy.clone().unwrap_or_else(|| "run `zkfc-rs check-fence` for details".to_owned())
}

/// Reports the conditions and the risk of fencing by evidence, which applies when a host is
/// unreachable. Returns `None` if no controller has valid ZooKeeper settings, because the silence
/// period must be compared with the session timeout. Another check reports the invalid settings.
pub(super) fn check_evidence(settings: &NameserviceSettings) -> Option<Finding> {
    let is_readable = |id| settings.zookeeper.iter().any(|(of, read)| of == id && read.is_ok());
    let mut silences = Vec::new();
    for (id, policy) in settings.evidence.iter().filter(|(id, _)| is_readable(id)) {
        match policy {
            Err(error) => {
                let remedy = "correct the value; until then, fencing by evidence is off";
                return Some(Finding::bad(
                    AREA,
                    format!("{EVIDENCE_SILENCE} of {}", id.namenode),
                    error,
                    remedy,
                ));
            }
            Ok(policy) => silences.push((id, policy.as_ref().map(|policy| policy.silent_for))),
        }
    }
    let (_, first) = silences.first()?;
    let found = match silences.iter().all(|(_, silence)| silence == first) {
        true => described(*first),
        false => {
            let each = silences.iter().map(|(id, silence)| {
                format!("for a takeover by {}, {}", id.namenode, described(*silence))
            });
            each.collect::<Vec<_>>().join("; ")
        }
    };
    Some(Finding::good(AREA, EVIDENCE_SILENCE, found))
}

fn described(silence: Option<Duration>) -> String {
    match silence {
        None => "off: if neither a fencing method nor self-fencing can stop the old active \
                 NameNode, the failover waits for `zkfc-rs confirm-fenced`"
            .to_owned(),
        Some(silence) => format!(
            "on: if every fencing method fails, the old active NameNode is considered fenced once \
             its host has been silent for {} s and the JournalNodes have promised a new epoch. If \
             that NameNode is still running, it may serve stale reads until it tries to write",
            silence.as_secs_f64()
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::doctor::tests::nameservice;

    fn finding(more: &[(&str, &str)]) -> Option<Finding> {
        check_evidence(&nameservice(more))
    }

    #[test]
    fn the_policy_is_shown_with_its_time_and_its_risk() {
        let off = finding(&[]).unwrap();
        assert_eq!(off.verdict, Verdict::Good);
        assert!(off.found.starts_with("off: ") && off.found.contains("confirm-fenced"));
        let on = finding(&[(EVIDENCE_SILENCE, "90s")]).unwrap();
        assert_eq!(on.verdict, Verdict::Good);
        assert!(on.found.starts_with("on: ") && on.found.contains("silent for 90 s"), "{on:?}");
        assert!(on.found.contains("stale reads"), "{on:?}");
    }

    #[test]
    fn different_policies_are_shown_for_each_controller() {
        let found = finding(&[(&format!("{EVIDENCE_SILENCE}.ns.nn1"), "90s")]).unwrap().found;
        assert!(found.contains("by nn1, on: ") && found.contains("by nn2, off: "), "{found}");
    }

    #[test]
    fn a_policy_that_lets_no_controller_start_is_bad() {
        let short = finding(&[(EVIDENCE_SILENCE, "1s")]).unwrap();
        assert_eq!(
            (short.verdict, short.subject),
            (Verdict::Bad, format!("{EVIDENCE_SILENCE} of nn1"))
        );
        assert!(short.found.contains("ha.zookeeper.session-timeout.ms"));
        let elsewhere =
            finding(&[(EVIDENCE_SILENCE, "90s"), ("dfs.namenode.shared.edits.dir", "file:///mnt")]);
        assert!(elsewhere.unwrap().found.contains("requires JournalNodes"));
    }

    #[test]
    fn without_zookeeper_there_is_nothing_to_compare_with() {
        assert_eq!(finding(&[(EVIDENCE_SILENCE, "1s"), ("ha.zookeeper.quorum", "")]), None);
    }
}
