//! The target host is slow but alive, for example because it is swapping.

use std::time::{Duration, Instant};

use failover::fence::FenceReport;
use failover::settings::SshOptions;
use system_tests::ssh::{Sshd, Victim};

use crate::fixture::{Case, fence, proof, reason};

/// Starts an sshd that runs `delay` before each of its two lookups of the key.
fn sshd_with_slow_key_lookup(case: &Case, delay: &str) -> Sshd {
    let setting = format!(
        "AuthorizedKeysCommandUser root\nAuthorizedKeysCommand /bin/sh -c \"{delay}; echo {}\"",
        case.key.public().unwrap().trim()
    );
    Sshd::with_setting(case.path(), &[], &setting).unwrap()
}

#[tokio::test]
async fn each_step_of_a_login_gets_the_connect_timeout() {
    let case = Case::new();
    // sshd hides its timing by pausing for up to the duration of each lookup. Both pauses delay the
    // second response, so the second lookup must be short.
    let delay = format!("mkdir {}/looked-up && sleep 15 || sleep 1", case.path().display());
    let sshd = sshd_with_slow_key_lookup(&case, &delay);
    let victim = Victim::start().unwrap();
    let limit = Duration::from_secs(16);
    let mut options = case.options();
    options.ssh.connect_timeout = limit;
    let started = Instant::now();
    proof(&fence(&sshd, options, victim.port()).await);
    assert!(started.elapsed() > limit);
}

#[tokio::test]
async fn a_login_that_hangs_midway_fails_after_one_connect_timeout() {
    let case = Case::new();
    let sshd = sshd_with_slow_key_lookup(&case, &case.hanging_command());
    let victim = Victim::start().unwrap();
    let limit = case.options().ssh.connect_timeout;
    let started = Instant::now();
    let report = fence(&sshd, case.options(), victim.port()).await;
    let elapsed = started.elapsed();
    assert!(reason(&report).contains("timed out"), "{report}");
    assert!((limit - Duration::from_secs(1)..limit * 2).contains(&elapsed), "{elapsed:?}");
}

#[tokio::test]
async fn sshd_may_stall_for_the_connect_timeout_after_the_login() {
    let case = Case::new();
    let script =
        "kill -STOP $PPID; sleep 23; kill -CONT $PPID; exec sh -c \"$SSH_ORIGINAL_COMMAND\"";
    let sshd = Sshd::forcing(case.path(), &[&case.key], script).unwrap();
    let victim = Victim::start().unwrap();
    let mut options = case.options();
    options.ssh.connect_timeout = SshOptions::DEFAULT_CONNECT_TIMEOUT;
    proof(&fence(&sshd, options, victim.port()).await);
}

/// Fences with a `fuser` that only claims to kill. `fakes` defines further shell functions.
async fn fence_without_freeing_the_port(fakes: &str) -> FenceReport {
    let case = Case::new();
    let victim = Victim::start().unwrap();
    let pid = victim.pid();
    let script = format!("fuser() {{ echo {pid}; }}; {fakes} eval \"$SSH_ORIGINAL_COMMAND\"");
    let sshd = Sshd::forcing(case.path(), &[&case.key], &script).unwrap();
    fence(&sshd, case.options(), victim.port()).await
}

#[tokio::test]
async fn a_process_that_keeps_its_port_is_fenced_only_if_it_is_exiting() {
    let with_sigkill = r#"cat() { sed 's/^ShdPnd:.*/ShdPnd:\t0000000000000100/' "$@"; };"#;
    let zombie = r"cat() { printf 'State:\tZ (zombie)\nThreads:\t1\nShdPnd:\t0100\n'; };";
    let (exiting, exited, running) = tokio::join!(
        fence_without_freeing_the_port(with_sigkill),
        fence_without_freeing_the_port(zombie),
        fence_without_freeing_the_port("")
    );
    assert!(proof(&exiting).contains("is still exiting"), "{exiting}");
    assert!(reason(&exited).contains("is still in use"), "{exited}");
    assert!(reason(&running).contains("is still in use"), "{running}");
}
