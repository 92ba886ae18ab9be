//! The login allows only the two commands of Hadoop's sshfence, or runs a fixed command.

use std::fs;
use std::net::TcpStream;
use std::time::Duration;

use failover::fence::{CheckDepth, CheckState, FenceReport};
use system_tests::ssh::{Sshd, Victim};

use crate::fixture::{Case, fence, proof, reason, sshfence, target};
use crate::proof::free_port;

/// Starts an sshd that runs Hadoop's commands with `run`, and every other request with `reject`.
fn restricted_sshd(case: &Case, port: u16, run: &str, reject: &str) -> Sshd {
    let script = Sshd::script_for_hadoops_commands("127.0.0.1", port, run, reject);
    Sshd::forcing(case.path(), &[&case.key], &script).unwrap()
}

async fn fence_restricted(port: u16, run: &str, reject: &str) -> FenceReport {
    let case = Case::new();
    fence(&restricted_sshd(&case, port, run, reject), case.options(), port).await
}

#[tokio::test]
async fn hadoops_commands_fence_however_other_requests_are_rejected() {
    for reject in ["exit 1", "echo denied", "exit 127", "exit 255", "kill -KILL $$"] {
        let mut victim = Victim::start().unwrap();
        let report = fence_restricted(victim.port(), "sh -c", reject).await;
        assert!(proof(&report).contains("fuser killed"), "{reject}: {report}");
        assert_eq!(victim.killed_by().unwrap(), Some(9));
        let report = fence_restricted(free_port(), "sh -c", reject).await;
        assert!(proof(&report).contains("refuses connections"), "{reject}: {report}");
    }
}

#[tokio::test]
async fn a_kill_whose_output_is_hidden_is_confirmed_by_a_refused_connection() {
    let mut victim = Victim::start().unwrap();
    let run = "quiet() { sh -c \"$1\" >/dev/null; }; quiet";
    let report = fence_restricted(victim.port(), run, "exit 1").await;
    assert!(proof(&report).contains("refuses connections"), "{report}");
    assert_eq!(victim.killed_by().unwrap(), Some(9));
}

#[tokio::test]
async fn a_forced_command_that_kills_silently_fences() {
    let kill = "fuser -s -k -n tcp PORT";
    // A large process keeps its port for some seconds after the signal.
    let slow_kill = format!("(sleep 3; {kill}) </dev/null >/dev/null 2>&1 &");
    for script in [
        format!("{kill}; exit 0"),
        format!("{kill}; echo done"),
        kill.to_owned(),
        slow_kill.clone(),
        format!("mkdir ONCE 2>/dev/null || exit 1; {slow_kill}"),
    ] {
        let (case, mut victim) = (Case::new(), Victim::start().unwrap());
        let once = case.path().join("once").display().to_string();
        let script = script.replace("PORT", &victim.port().to_string()).replace("ONCE", &once);
        let sshd = Sshd::forcing(case.path(), &[&case.key], &script).unwrap();
        // The second attempt finds a NameNode that has already exited.
        for _ in 0..2 {
            let report = fence(&sshd, case.options(), victim.port()).await;
            assert!(proof(&report).contains("refuses connections"), "{script}: {report}");
        }
        assert_eq!(victim.killed_by().unwrap(), Some(9));
    }
}

#[tokio::test]
async fn a_key_with_a_fixed_fuser_command_fences() {
    let case = Case::new();
    let (sshd, mut victim) = (case.sshd(), Victim::start().unwrap());
    let kill = format!("command=\"fuser -k -n tcp {}\" ", victim.port());
    fs::write(case.path().join("authorized_keys"), kill + &case.key.public().unwrap()).unwrap();
    let report = fence(&sshd, case.options(), victim.port()).await;
    assert!(proof(&report).contains("fuser killed"), "{report}");
    assert_eq!(victim.killed_by().unwrap(), Some(9));
}

#[tokio::test]
async fn a_process_that_survives_is_not_fenced() {
    let as_nobody = "setpriv --reuid=65534 --regid=65534 --clear-groups -- sh -c";
    let not_allowed = "no() { echo 1; echo 'Could not kill process 1' >&2; }; no";
    let victim = Victim::start().unwrap();
    for (run, expected) in [
        (as_nobody, "nc shows that port"),
        (not_allowed, "not allowed to kill"),
        ("false", "accepts connections from this host"),
        ("true", "exited with status 0, but 10 s later port"),
    ] {
        let report = fence_restricted(victim.port(), run, "exit 1").await;
        assert!(reason(&report).contains(expected), "{run}: {report}");
    }
}

/// Hadoop's sshfence reports success here.
#[tokio::test]
async fn a_missing_nc_proves_nothing() {
    let run = "only() { case $1 in nc*) exit 127;; esac; exit 1; }; only";
    let report = fence_restricted(free_port(), run, "exit 1").await;
    assert!(reason(&report).contains("install nc"), "{report}");
}

/// The kernel ignores connection attempts while the listener's queue is full.
#[tokio::test]
async fn a_connection_attempt_without_a_response_proves_nothing() {
    let victim = Victim::start().unwrap();
    let address = ([127, 0, 0, 1], victim.port()).into();
    let connect = || TcpStream::connect_timeout(&address, Duration::from_secs(1)).ok();
    let _queued: Vec<_> = std::iter::from_fn(connect).collect();
    for run in ["false", "true"] {
        let report = fence_restricted(victim.port(), run, "exit 1").await;
        assert!(reason(&report).contains("neither accepts nor refuses"), "{run}: {report}");
    }
}

#[tokio::test]
async fn the_check_tells_a_restricted_login_from_a_login_that_runs_nothing() {
    let victim = Victim::start().unwrap();
    for (run, expected) in [("sh -c", CheckState::Doubtful), ("false", CheckState::Bad)] {
        let case = Case::new();
        let sshd = restricted_sshd(&case, victim.port(), run, "exit 1");
        let fencer = sshfence(&sshd, case.options());
        let rows = fencer.check(&target(victim.port()), CheckDepth::Commands).await;
        assert_eq!(rows.iter().map(|row| row.state).max(), Some(expected), "{rows:#?}");
        assert!(victim.answers());
    }
}
