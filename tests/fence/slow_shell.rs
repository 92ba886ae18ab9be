//! The login shell on the target needs a long time for its startup files.

use std::fs;
use std::time::Duration;

use failover::fence::CheckDepth::Commands;
use failover::fence::CheckState;
use failover::settings::FenceOptions;
use system_tests::ssh::{Sshd, Victim};
use tokio::task::spawn_blocking;

use crate::fixture::{Case, fence, is_running, proof, sshfence, target, wait_until};

/// Cancels the fencing while the shell for the command that contains `text` is starting.
async fn cancel_before(text: &str, tools: &[&str]) {
    let case = Case::new();
    let pid_file = case.path().join("shell.pid");
    // The shell continues when the session's sshd process has exited. Its standard error is
    // redirected, because `fuser -v` would otherwise die of SIGPIPE just before the kill.
    let script = format!(
        "case \"$SSH_ORIGINAL_COMMAND\" in *'{text}'*) echo $$ >{}; \
         while [ $(ps -o ppid= -p $$) = $PPID ]; do sleep 0.05; done;; esac; \
         exec 2>/dev/null; {}",
        pid_file.display(),
        Sshd::script_with_only(case.path(), tools).unwrap(),
    );
    let sshd = Sshd::forcing(case.path(), &[&case.key], &script).unwrap();
    let mut victim = Victim::start().unwrap();
    let read_pid = move || fs::read_to_string(&pid_file).ok()?.trim().parse::<u32>().ok();
    let shell = tokio::select! {
        report = fence(&sshd, case.options(), victim.port()) => panic!("{report}"),
        pid = spawn_blocking(|| wait_until("the shell to start", read_pid)) => pid.unwrap(),
    };
    wait_until("the shell to exit", || (!is_running(shell)).then_some(()));
    assert!(victim.is_alive().unwrap() && victim.answers(), "the cancelled command has run");
}

#[tokio::test]
async fn a_cancelled_fuser_does_not_run_later() {
    cancel_before("fuser", &["fuser", "ss", "sleep"]).await;
}

#[tokio::test]
async fn a_cancelled_kill_does_not_run_later() {
    cancel_before("kill -KILL", &["ss"]).await;
}

#[tokio::test]
async fn a_check_fails_at_the_timeout_of_real_fencing() {
    let case = Case::new();
    let sshd = Sshd::forcing(case.path(), &[&case.key], &case.hanging_command()).unwrap();
    let victim = Victim::start().unwrap();
    let mut options = case.options();
    options.ssh.command_deadline = Duration::from_millis(300);
    let rows = sshfence(&sshd, options).check(&target(victim.port()), Commands).await;
    assert_eq!(rows.iter().map(|row| row.state).max(), Some(CheckState::Bad), "{rows:#?}");
}

#[test]
fn remote_commands_get_as_much_time_as_scripts() {
    let options = FenceOptions::default();
    assert_eq!(Some(options.ssh.command_deadline), options.shell.deadline);
}

#[tokio::test]
async fn a_login_shell_may_take_more_than_half_a_minute() {
    let case = Case::new();
    let script = "sleep 35; exec sh -c \"$SSH_ORIGINAL_COMMAND\"";
    let sshd = Sshd::forcing(case.path(), &[&case.key], script).unwrap();
    let victim = Victim::start().unwrap();
    proof(&fence(&sshd, case.options(), victim.port()).await);
}
