use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::Configuration;
use hadoop_health::model::{FencingTest, NameserviceInfo};
use hadoop_ipc::net::{is_local_address, resolve};
use tokio::time::timeout;

use super::{Finding, SEE_STATUS, Verdict};
use crate::fence::{CheckDepth, CheckResult, CheckState, MethodKind, SKIPPED_COMMANDS};
use crate::monitor::cluster::{TargetCheck, check_target, fencing_targets};
use crate::settings::NameserviceSettings;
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
        kind: None,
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
        _ if rows.iter().any(|row| row.kind == Some(MethodKind::Ssh)) => Finding::good(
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
