//! ssh logins that are prepared before it is known whether fencing is needed.

use std::fs;
use std::future::pending;
use std::time::Duration;

use failover::fence::CheckDepth::{Commands, Login};
use failover::fence::{FenceReport, FenceTarget, Fencer, PreparedLogin};
use system_tests::ssh::{Sshd, Victim};
use tokio::time::sleep;

use crate::cleanup::{await_nothing_in, run_dir_of};
use crate::fixture::{Case, proof, reason, sshfence, target};

#[tokio::test]
async fn an_unneeded_login_ends_and_does_no_harm() {
    let case = Case::new();
    let (sshd, mut victim) = (case.sshd(), Victim::start().unwrap());
    let mut options = case.options();
    let run_dir = run_dir_of(&case, &mut options);
    let head_start = sshfence(&sshd, options).begin(&target(victim.port())).await;
    assert!(fs::read_dir(&run_dir).unwrap().next().is_some(), "no login");
    drop(head_start);
    await_nothing_in(&run_dir);
    assert!(victim.is_alive().unwrap() && victim.answers());
}

#[tokio::test]
async fn a_method_uses_the_existing_login() {
    let case = Case::new();
    let (sshd, mut victim) = (case.sshd(), Victim::start().unwrap());
    let (fencer, target) = (sshfence(&sshd, case.options()), target(victim.port()));
    let head_start = fencer.begin(&target).await;
    proof(&fencer.fence_from(head_start, &target).await);
    assert_eq!(victim.killed_by().unwrap(), Some(9));
    assert_eq!(sshd.logins().unwrap(), 1);
}

#[tokio::test]
async fn a_failed_login_falls_through_to_the_next_method() {
    let case = Case::new();
    let sshd = Sshd::start(case.path(), &[]).unwrap();
    let methods = format!("sshfence(:{})\nshell(true)", sshd.port());
    let fencer = Fencer::parse(&methods, case.options()).unwrap();
    let head_start = fencer.begin(&target(1)).await;
    let report = fencer.fence_from(head_start, &target(1)).await;
    assert_eq!(report.fenced_by.as_deref(), Some("shell(true)"));
    assert_eq!(report.attempts.len(), 2);
}

/// Hardened servers have `MaxSessions 1`.
#[tokio::test]
async fn an_sshd_that_allows_one_command_at_a_time_is_enough() {
    let case = Case::new();
    let sshd = Sshd::with_setting(case.path(), &[&case.key], "MaxSessions 1").unwrap();
    let mut victim = Victim::start().unwrap();
    proof(&sshfence(&sshd, case.options()).fence(&target(victim.port())).await);
    assert_eq!(victim.killed_by().unwrap(), Some(9));
}

#[tokio::test]
async fn a_prepared_login_fences_without_a_second_login() {
    let case = Case::new();
    let (sshd, mut victim) = (case.sshd(), Victim::start().unwrap());
    let (fencer, target) = (sshfence(&sshd, case.options()), target(victim.port()));
    let mut ready = fencer.begin(&target).await;
    assert!(ready.is_open());
    proof(&fencer.fence_with(Some(ready), pending(), &target).await);
    assert_eq!(victim.killed_by().unwrap(), Some(9));
    assert_eq!(sshd.logins().unwrap(), 1);
}

#[tokio::test]
async fn a_hung_login_is_replaced_by_a_fresh_login() {
    let case = Case::new();
    // The first command hangs.
    let script = format!(
        "mkdir {} 2>/dev/null && {{ {}; exit; }}; exec sh -c \"$SSH_ORIGINAL_COMMAND\"",
        case.path().join("first").display(),
        case.hanging_command()
    );
    let sshd = Sshd::forcing(case.path(), &[&case.key], &script).unwrap();
    let mut victim = Victim::start().unwrap();
    let (fencer, target) = (sshfence(&sshd, case.options()), target(victim.port()));
    let ready = fencer.begin(&target).await;
    let first = case.path().join("first");
    let fresh = async {
        while !first.exists() {
            sleep(Duration::from_millis(5)).await;
        }
        fencer.begin(&target).await
    };
    proof(&fencer.fence_with(Some(ready), fresh, &target).await);
    assert_eq!(victim.killed_by().unwrap(), Some(9));
}

#[tokio::test]
async fn a_host_that_refuses_new_logins_is_fenced_through_the_open_one() {
    let case = Case::new();
    let (sshd, mut victim) = (case.sshd(), Victim::start().unwrap());
    let (fencer, target) = (sshfence(&sshd, case.options()), target(victim.port()));
    let ready = fencer.begin(&target).await;
    fs::write(case.path().join("authorized_keys"), "").unwrap();
    proof(&fencer.fence_with(Some(ready), fencer.begin(&target), &target).await);
    assert_eq!(victim.killed_by().unwrap(), Some(9));
}

/// Opens a login, stops sshd's listener, and then fences.
async fn fence_without_listener(case: &Case, mut sshd: Sshd, port: u16) -> FenceReport {
    let (fencer, target) = (sshfence(&sshd, case.options()), target(port));
    let ready = fencer.begin_ahead(&target).await;
    sshd.stop_listening().unwrap();
    fencer.fence_with(Some(ready), fencer.begin(&target), &target).await
}

#[tokio::test]
async fn without_sshds_listener_the_open_login_verifies_its_kill() {
    for (tools, probe) in [
        (&[][..], "ss"),
        (&["fuser"], "/proc/net/tcp"),
        (&["ss"], "ss"),
        (&["lsof"], "/proc/net/tcp"),
    ] {
        let case = Case::new();
        let sshd = match tools {
            [] => case.sshd(),
            tools => Sshd::with_only(case.path(), &[&case.key], tools).unwrap(),
        };
        let mut victim = Victim::start().unwrap();
        let report = fence_without_listener(&case, sshd, victim.port()).await;
        assert!(proof(&report).contains(&format!("killed PID {}", victim.pid())), "{report}");
        assert!(proof(&report).contains(&format!("{probe} shows that port")), "{report}");
        assert_eq!(victim.killed_by().unwrap(), Some(9));
    }
}

#[tokio::test]
async fn without_sshds_listener_a_failure_reports_what_the_open_login_did() {
    // `fuser` kills nothing. In the second case it claims success, and no probe works.
    for (fakes, expected) in [
        ("fuser() { return 1; }; ss() { /usr/bin/ss \"$@\"; }", "is in use"),
        ("fuser() { echo 4711; }", "fuser killed PID 4711"),
    ] {
        let case = Case::new();
        let script = format!("{fakes}; PATH=/nowhere; eval \"$SSH_ORIGINAL_COMMAND\"");
        let sshd = Sshd::forcing(case.path(), &[&case.key], &script).unwrap();
        let victim = Victim::start().unwrap();
        let report = fence_without_listener(&case, sshd, victim.port()).await;
        assert!(reason(&report).contains(expected), "{report}");
        assert!(reason(&report).contains("cannot log in"), "{report}");
    }
}

#[tokio::test]
async fn a_command_timeout_of_zero_means_no_timeout() {
    let case = Case::new();
    let (sshd, mut victim) = (case.sshd(), Victim::start().unwrap());
    let mut options = case.options();
    options.ssh.command_deadline = Duration::ZERO;
    proof(&sshfence(&sshd, options).fence(&target(victim.port())).await);
    assert_eq!(victim.killed_by().unwrap(), Some(9));
}

/// The prepared login hangs until its command timeout, which is longer than the test may take.
#[tokio::test]
async fn an_unreachable_host_falls_through_to_the_next_method_at_once() {
    let case = Case::new();
    let sshd = Sshd::forcing(case.path(), &[&case.key], &case.hanging_command()).unwrap();
    let mut options = case.options();
    options.ssh.connect_timeout = Duration::from_secs(600);
    options.ssh.command_deadline = Duration::from_secs(600);
    let methods = format!("sshfence(:{})\nshell(true)", sshd.port());
    let fencer = Fencer::parse(&methods, options).unwrap();
    let ready = fencer.begin(&target(1)).await;
    // A connect to a multicast address fails on this machine.
    let mut nowhere = target(1);
    nowhere.node.hostname = "224.0.0.1".to_owned();
    let fresh = async {
        let login = fencer.begin(&nowhere).await;
        assert!(login.is_unreachable(), "{login:?}");
        login
    };
    let report = fencer.fence_with(Some(ready), fresh, &target(1)).await;
    assert_eq!(report.fenced_by.as_deref(), Some("shell(true)"), "{report}");
}

/// A free port on the old machine says nothing about the machine that has the host name now.
#[tokio::test]
async fn a_login_to_the_hosts_previous_address_is_not_used() {
    let case = Case::new();
    let (sshd, mut victim) = (case.sshd(), Victim::start().unwrap());
    let (fencer, target) = (sshfence(&sshd, case.options()), target(victim.port()));
    let ready = fencer.begin(&target).await;
    let moved = FenceTarget { address: Some(([127, 0, 0, 2], 1).into()), ..target.clone() };
    assert!(ready.leads_to(&target) && !ready.leads_to(&moved));
    let none = async { PreparedLogin::default() };
    fs::write(case.path().join("authorized_keys"), "").unwrap();
    let report = fencer.fence_with(Some(ready), none, &moved).await;
    assert!(reason(&report).contains("cannot log in"), "{report}");
    assert!(victim.is_alive().unwrap());
}

/// A client cannot detect a `ForceCommand`, which sshd also runs for a shell and for a known
/// subsystem.
#[tokio::test]
async fn a_kept_login_a_ping_and_a_test_of_the_login_run_no_command() {
    let case = Case::new();
    let record = case.path().join("record");
    let setting = format!(
        "Subsystem sftp internal-sftp\nForceCommand echo >>{}; sh -c \"$SSH_ORIGINAL_COMMAND\"",
        record.display()
    );
    let sshd = Sshd::with_setting(case.path(), &[&case.key], &setting).unwrap();
    let mut victim = Victim::start().unwrap();
    let (fencer, target) = (sshfence(&sshd, case.options()), target(victim.port()));
    let mut ready = fencer.begin_ahead(&target).await;
    assert!(ready.ping().await);
    let rows = fencer.check(&target, Login).await;
    assert!(rows.last().unwrap().found.contains("only the SSH login was tested"), "{rows:#?}");
    proof(&fencer.fence_with(Some(ready), pending(), &target).await);
    assert_eq!(victim.killed_by().unwrap(), Some(9));
    assert_eq!(fs::read_to_string(record).unwrap(), "\n", "only the kill may have run");
}

/// A key may have a forced command in `authorized_keys` that kills the NameNode.
#[tokio::test]
async fn a_forced_command_of_the_key_runs_only_when_fencing() {
    let case = Case::new();
    let (sshd, mut victim) = (case.sshd(), Victim::start().unwrap());
    let kill = format!("command=\"fuser -k -n tcp {}\" ", victim.port());
    let key = case.key.public().unwrap();
    fs::write(case.path().join("authorized_keys"), kill + &key).unwrap();
    let (fencer, target) = (sshfence(&sshd, case.options()), target(victim.port()));
    let rows = fencer.check(&target, Commands).await;
    assert!(rows.iter().any(|row| row.found.contains("has a forced command")), "{rows:?}");
    let ready = fencer.begin_ahead(&target).await;
    assert!(victim.is_alive().unwrap() && victim.answers());
    fencer.fence_with(Some(ready), async { PreparedLogin::default() }, &target).await;
    assert_eq!(victim.killed_by().unwrap(), Some(9));
}
