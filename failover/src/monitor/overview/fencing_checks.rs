use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hadoop_health::model::FencingTest;
use hadoop_peers::state::{FailedParts, Text};
use hadoop_process::logging::without_error_codes;
use hadoop_process::tools::time::now_ms;
use parking_lot::Mutex;
use rand::Rng;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tracing::{info, warn};

use crate::fence::CheckState;
use crate::monitor::cluster::{TargetCheck, check_fencing, fencing_targets};
use crate::runtime::ControllerHandle;
use crate::settings::{ControllerSettings, FENCING_TEST_PART, NameserviceSettings};

/// The delay before the first fencing test, which gives the controller time to join the election.
const FIRST_TEST_DELAY: Duration = Duration::from_secs(10);

/// The timeout for testing all NameNodes. It exceeds the default timeouts of `sshfence`.
const TEST_TIMEOUT: Duration = Duration::from_secs(900);

/// How often a running test checks for a failover. A failover cancels the test.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How long to wait for a test that a tool has requested. The tool itself waits 5 s for the report.
const REQUESTED_TEST_TIMEOUT: Duration = Duration::from_secs(4);

/// The minimum interval between tests, even on request. Hosts may lock out users who log in too
/// often.
const MIN_TEST_INTERVAL: Duration = Duration::from_secs(1);

/// The latest fencing test result for each peer NameNode. A test checks the keys, the SSH login
/// and the syntax of scripts. It runs no script, and no command on another host.
#[derive(Clone, Debug, Default)]
pub(crate) struct FencingTests(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    latest: Mutex<BTreeMap<Text, LatestTest>>,
    /// Notified by callers that want a new test.
    wanted: Notify,
    /// The time at which the last test finished.
    ended: watch::Sender<Option<Instant>>,
}

#[derive(Debug)]
struct LatestTest {
    test: FencingTest,
    /// Whether `shell(true)` would let a failover continue although the test has failed.
    is_failure_ignored: bool,
}

impl FencingTests {
    /// Returns the latest results, keyed by NameNode name.
    pub(crate) fn latest(&self) -> BTreeMap<Text, FencingTest> {
        let tests = self.0.latest.lock();
        tests.iter().map(|(name, latest)| (name.clone(), latest.test.clone())).collect()
    }

    /// Returns the NameNodes that cannot be fenced, but for which `shell(true)` reports success.
    pub(crate) fn unfenced_namenodes(&self) -> Vec<Text> {
        let tests = self.0.latest.lock();
        let unfenced = tests.iter().filter(|(_, latest)| latest.is_failure_ignored);
        unfenced.map(|(name, _)| name.clone()).collect()
    }

    /// Requests a new test, and waits briefly for its result.
    pub(crate) async fn renew(&self) {
        let mut ended = self.0.ended.subscribe();
        // No test has finished yet: either the tests are disabled, or the first test will run
        // without a request.
        let Some(last) = *ended.borrow_and_update() else { return };
        let renewed = async {
            sleep_until(last + MIN_TEST_INTERVAL).await;
            self.0.wanted.notify_waiters();
            ended.changed().await
        };
        let _ = timeout(REQUESTED_TEST_TIMEOUT, renewed).await;
    }

    /// Runs fencing tests at the configured interval, but never during a failover.
    pub(crate) async fn run(
        self,
        settings: Arc<ControllerSettings>,
        controller: ControllerHandle,
        failed_parts: FailedParts,
    ) {
        let nameservice = settings.nameservice();
        let Some(interval) = settings.fencing_test_interval else {
            for peer in fencing_targets(&nameservice, Some(&settings.local.id)) {
                self.note_turned_off(peer.id.namenode.as_str().into());
            }
            return;
        };
        let mut wait = FIRST_TEST_DELAY.min(interval);
        loop {
            tokio::select! {
                () = sleep(wait) => {}
                () = self.0.wanted.notified() => {}
            }
            wait = tokio::select! {
                () = self.test(&settings, &nameservice, &failed_parts) => jittered(interval),
                () = failover_begins(&controller) => FIRST_TEST_DELAY,
            };
        }
    }

    async fn test(
        &self,
        settings: &ControllerSettings,
        nameservice: &NameserviceSettings,
        failed_parts: &FailedParts,
    ) {
        let local = Some(&settings.local.id);
        let checks = timeout(TEST_TIMEOUT, check_fencing(&settings.conf, nameservice, local)).await;
        let cause =
            checks.is_err().then(|| format!("the test did not finish within {TEST_TIMEOUT:?}"));
        failed_parts.record(FENCING_TEST_PART, cause);
        match checks {
            Ok(checks) => checks.iter().for_each(|check| self.note(check)),
            Err(_) => warn!("the fencing test did not finish within {TEST_TIMEOUT:?}"),
        }
        self.0.ended.send_replace(Some(Instant::now()));
    }

    /// Reports that no test will run, so that the tools do not wait for a first result.
    fn note_turned_off(&self, namenode: Text) {
        let test = FencingTest::turned_off("the periodic test of fencing is turned off".into());
        self.0.latest.lock().insert(namenode, LatestTest { test, is_failure_ignored: false });
    }

    fn note(&self, check: &TargetCheck) {
        let test = result(check, now_ms());
        let name: Text = check.id.namenode.as_str().into();
        let mut tests = self.0.latest.lock();
        let is_failure_ignored = check.false_success().is_some();
        let latest = LatestTest { test: test.clone(), is_failure_ignored };
        if tests.insert(name, latest).is_some_and(|was| was.test.ok == test.ok) {
            return;
        }
        let id = &check.id;
        let found = test.found.unwrap_or_default();
        match test.ok {
            Some(true) if found.is_empty() => info!("fencing test passed for {id}"),
            Some(true) => info!("fencing test passed for {id}: {found}"),
            None => {
                info!("fencing test incomplete: it is unknown whether {id} can be fenced: {found}");
            }
            Some(false) => warn!(
                "fencing test failed: {id} CANNOT be fenced: {found}; run `zkfc-rs check-fence` \
                 for details"
            ),
        }
    }
}

/// Adds random jitter to the interval, so that controllers that started together do not keep
/// testing at the same time.
fn jittered(interval: Duration) -> Duration {
    interval.mul_f64(rand::rng().random_range(0.9..1.1))
}

async fn failover_begins(controller: &ControllerHandle) {
    while controller.ongoing_failover().is_none() {
        sleep(POLL_INTERVAL).await;
    }
}

/// Summarizes the result: the method that would work, or the problem with the first method.
fn result(check: &TargetCheck, tested_ms: u64) -> FencingTest {
    let test =
        FencingTest { ok: Some(check.works()), tested_ms: Some(tested_ms), ..Default::default() };
    let rows = match &check.rows {
        Ok(rows) => rows,
        Err(why) => {
            let remedy = Some("correct dfs.ha.fencing.methods".into());
            return FencingTest { found: Some(why.as_str().into()), remedy, ..test };
        }
    };
    if let Some(method) = check.verified_method() {
        let found = check.skipped_commands().map(|row| row.found.as_str().into());
        return FencingTest { method: Some(method.into()), found, ..test };
    }
    let failed = || rows.iter().find(|row| row.state == CheckState::Bad);
    let Some(obstacle) = check.open_question().or_else(failed) else {
        return FencingTest { found: Some("no fencing method is configured".into()), ..test };
    };
    let found = check.with_consequence(format!("{}: {}", obstacle.subject, obstacle.found));
    FencingTest {
        ok: (!check.works()).then_some(false),
        method: Some(obstacle.method.as_str().into()),
        found: Some(without_error_codes(&found).into()),
        remedy: obstacle.remedy.as_deref().map(Into::into),
        ..test
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fence::CheckResult;
    use crate::types::NameNodeId;

    fn tested(rows: &[(&str, CheckState)]) -> FencingTest {
        result(&checked(rows), 7)
    }

    fn checked(rows: &[(&str, CheckState)]) -> TargetCheck {
        let row = |(method, state): &(&str, CheckState)| CheckResult {
            method: (*method).to_owned(),
            kind: crate::fence::MethodKind::of_line(method),
            subject: "login".to_owned(),
            state: *state,
            found: "denied".to_owned(),
            remedy: Some("add the key".to_owned()),
        };
        let rows = Ok(rows.iter().map(row).collect());
        TargetCheck { id: NameNodeId::new("ns", "nn1"), rows }
    }

    #[test]
    fn the_method_before_true_decides_the_result() {
        use CheckState::{Bad, Doubtful, Good};
        let tests = FencingTests::default();
        for (ssh, last, ok, unfenced) in [
            (Bad, Good, Some(false), 1),
            (Good, Good, Some(true), 0),
            (Doubtful, Good, None, 0),
            (Bad, Bad, Some(false), 0),
        ] {
            tests.note(&checked(&[("sshfence", ssh), ("shell(/bin/true)", last)]));
            assert_eq!(tests.latest()[&Text::from("nn1")].ok, ok, "{ssh} {last}");
            assert_eq!(tests.unfenced_namenodes().len(), unfenced, "{ssh} {last}");
        }
    }

    #[tokio::test(flavor = "current_thread")]
    async fn request_triggers_a_new_fencing_test_after_the_first() {
        let tests = FencingTests::default();
        tests.renew().await;
        tests.0.ended.send_replace(Some(Instant::now() - MIN_TEST_INTERVAL));
        let tested = async {
            tests.0.wanted.notified().await;
            tests.0.ended.send_replace(Some(Instant::now()));
        };
        let begun = Instant::now();
        // Poll `tested` first, so that it is waiting when the request arrives, as the real loop
        // would be.
        tokio::join!(biased; tested, tests.renew());
        assert!(begun.elapsed() < REQUESTED_TEST_TIMEOUT);
    }

    #[test]
    fn the_first_method_without_an_obstacle_is_named() {
        let good = CheckState::Good;
        let bad = CheckState::Bad;
        let works = tested(&[("sshfence", good), ("sshfence", bad), ("shell(x)", good)]);
        assert_eq!((works.ok, works.found), (Some(true), None));
        assert_eq!(works.method.as_deref(), Some("shell(x)"));
    }

    #[test]
    fn a_method_that_was_checked_only_in_part_has_not_passed() {
        let partial = tested(&[("sshfence", CheckState::Bad), ("shell(x)", CheckState::Doubtful)]);
        assert_eq!((partial.ok, partial.method.as_deref()), (None, Some("shell(x)")));
    }

    #[test]
    fn a_test_of_the_login_passes_and_says_what_it_has_left_out() {
        let mut check = checked(&[("sshfence", CheckState::Doubtful)]);
        check.rows.as_mut().unwrap()[0].subject = crate::fence::SKIPPED_COMMANDS.to_owned();
        let test = result(&check, 7);
        assert_eq!((test.ok, test.found.is_some(), test.remedy), (Some(true), true, None));
    }

    #[test]
    fn an_obstacle_comes_with_its_remedy() {
        let fails = tested(&[("sshfence", CheckState::Good), ("sshfence", CheckState::Bad)]);
        assert_eq!((fails.ok, fails.tested_ms), (Some(false), Some(7)));
        assert_eq!(fails.found.as_deref(), Some("login: denied"));
        assert_eq!(fails.remedy.as_deref(), Some("add the key"));
        assert_eq!(tested(&[]).found.as_deref(), Some("no fencing method is configured"));
    }
}
