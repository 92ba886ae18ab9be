//! Fencing through an sshd that is configured as the CIS benchmarks require.

use std::fs;
use std::future::pending;

use failover::fence::CheckDepth::Commands;
use failover::fence::{CheckResult, CheckState};
use system_tests::ssh::{KeyKind, KeyPair, Sshd, Victim};

use crate::fixture::{Case, fence, options, proof, reason, sshfence, target};

fn first_failure(rows: &[CheckResult]) -> Option<&CheckResult> {
    rows.iter().find(|row| row.state == CheckState::Bad)
}

/// Checks the setup, and then fences through a login that was opened in advance.
async fn check_and_fence(case: &Case, sshd: &Sshd) {
    let mut victim = Victim::start().unwrap();
    let fencer = sshfence(sshd, case.options());
    let target = target(victim.port());
    let rows = fencer.check(&target, Commands).await;
    assert!(first_failure(&rows).is_none(), "{rows:#?}");
    let mut ready = fencer.begin_ahead(&target).await;
    assert!(ready.ping().await);
    // A new login would fail from now on.
    fs::write(case.path().join("authorized_keys"), "").unwrap();
    proof(&fencer.fence_with(Some(ready), fencer.begin(&target), &target).await);
    assert_eq!(victim.killed_by().unwrap(), Some(9));
}

/// Without `fuser`, fencing needs several sessions. Each session ends some time after its output.
#[tokio::test]
async fn a_low_session_limit_is_enough() {
    for limit in [1, 2, 4] {
        let case = Case::new();
        let script = Sshd::script_with_only(case.path(), &["ss"]).unwrap();
        let settings = format!(
            "MaxSessions {limit}\nForceCommand ({script}); status=$?; sleep 0.1; exit $status"
        );
        let sshd = Sshd::with_setting(case.path(), &[&case.key], &settings).unwrap();
        check_and_fence(&case, &sshd).await;
    }
}

#[tokio::test]
async fn an_sshd_that_refuses_all_sessions_is_named_as_the_cause() {
    let case = Case::new();
    let sshd = Sshd::with_setting(case.path(), &[&case.key], "MaxSessions 0").unwrap();
    let victim = Victim::start().unwrap();
    let rows = sshfence(&sshd, case.options()).check(&target(victim.port()), Commands).await;
    assert!(first_failure(&rows).unwrap().found.contains("MaxSessions"), "{rows:#?}");
    assert!(!format!("{rows:?}").contains("install"), "{rows:#?}");
}

#[tokio::test]
async fn a_banner_from_the_login_shell_is_ignored() {
    for tools in [&["fuser", "ss"][..], &["fuser"], &["ss"], &["lsof"]] {
        let case = Case::new();
        let script = Sshd::script_with_only(case.path(), tools).unwrap();
        let script = format!("printf 'Authorized uses only.\\n\\nFor help call 4711\\n'; {script}");
        let sshd = Sshd::forcing(case.path(), &[&case.key], &script).unwrap();
        check_and_fence(&case, &sshd).await;
    }
}

#[tokio::test]
async fn a_banner_from_sshd_neither_blocks_a_login_nor_hides_its_error() {
    let case = Case::new();
    let banner = case.path().join("banner");
    // The banner is larger than a pipe's buffer.
    fs::write(&banner, "Authorized uses only.\n".repeat(4000)).unwrap();
    let setting = format!("Banner {}", banner.display());
    let sshd = Sshd::with_setting(case.path(), &[&case.key], &setting).unwrap();
    let victim = Victim::start().unwrap();
    let fencer = sshfence(&sshd, case.options());
    let target = target(victim.port());
    let ready = fencer.begin_ahead(&target).await;
    fs::write(case.path().join("authorized_keys"), "").unwrap();
    let report = fence(&sshd, case.options(), victim.port()).await;
    assert!(reason(&report).contains("Permission denied"), "{report}");
    assert!(reason(&report).len() < 200, "{report}");
    proof(&fencer.fence_with(Some(ready), pending(), &target).await);
}

#[tokio::test]
async fn too_many_keys_are_named_as_the_cause() {
    let case = Case::new();
    let sshd = Sshd::with_setting(case.path(), &[&case.key], "MaxAuthTries 1").unwrap();
    let other = KeyPair::generate(case.path(), "other", KeyKind::Ed25519).unwrap();
    let victim = Victim::start().unwrap();
    let rows = sshfence(&sshd, options(&[&other, &case.key]))
        .check(&target(victim.port()), Commands)
        .await;
    let remedy = first_failure(&rows).unwrap().remedy.as_ref().unwrap();
    assert!(remedy.contains("MaxAuthTries"), "{rows:#?}");
}
