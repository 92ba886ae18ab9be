//! How `sshfence` verifies that the process on the NameNode's port is dead.

use std::sync::LazyLock;
use std::time::{Duration, Instant};

use failover::fence::Fencer;
use system_tests::process::PortLease;
use system_tests::ssh::{Sshd, Victim};

use crate::fixture::{Case, fence, proof, reason, sshfence, target};

/// Runs the commands as a user without rights over the victim.
const AS_NOBODY: &str = "exec setpriv --reuid=65534 --regid=65534 --clear-groups -- \
    env SSH_CONNECTION=\"$SSH_CONNECTION\" sh -c \"$SSH_ORIGINAL_COMMAND\"";

/// Returns a reserved free port. If another test's victim got the port, it would be killed.
pub(crate) fn free_port() -> u16 {
    static LEASE: LazyLock<PortLease> = LazyLock::new(|| PortLease::take().unwrap());
    LEASE.port()
}

#[tokio::test]
async fn fc_100_an_owner_that_ignores_sigterm_is_killed() {
    let case = Case::new();
    let (sshd, mut victim) = (case.sshd(), Victim::start().unwrap());
    let report = fence(&sshd, case.options(), victim.port()).await;
    let output = proof(&report);
    assert!(
        output.contains(&victim.pid().to_string()) && output.contains("ss shows that port"),
        "{report}"
    );
    assert_eq!(victim.killed_by().unwrap(), Some(9));
}

#[tokio::test]
async fn fc_100_neighbours_are_left_alone() {
    let case = Case::new();
    let (sshd, victim, mut neighbour) =
        (case.sshd(), Victim::start().unwrap(), Victim::start().unwrap());
    proof(&fence(&sshd, case.options(), victim.port()).await);
    assert!(neighbour.is_alive().unwrap() && neighbour.answers());
}

/// Hadoop's sshfence reports success here, because it mistakes a missing `nc` for a closed port.
#[tokio::test]
async fn fc_101_a_user_without_permission_does_not_fence() {
    let case = Case::new();
    let sshd = Sshd::forcing(case.path(), &[&case.key], AS_NOBODY).unwrap();
    let mut victim = Victim::start().unwrap();
    let report = fence(&sshd, case.options(), victim.port()).await;
    assert!(reason(&report).contains("the user that runs the NameNode"), "{report}");
    assert!(victim.is_alive().unwrap() && victim.answers());
}

#[tokio::test]
async fn fc_102_a_port_without_an_owner_is_fenced() {
    let case = Case::new();
    let sshd = case.sshd();
    let report = fence(&sshd, case.options(), free_port()).await;
    assert!(proof(&report).contains("ss shows that no process"), "{report}");
}

/// Tests a single probe, both on a free port and on a port whose owner survives.
async fn check_probe(tools: &[&str], fakes: &str, name: &str) {
    let case = Case::new();
    let bin = case.path().join("bin");
    // `fuser` exists but kills nothing, so the probe decides.
    let script = format!(
        "{fakes} fuser() {{ return 1; }}; export -f fuser; PATH={}; export PATH; \
         eval \"${{SSH_ORIGINAL_COMMAND}}\"",
        bin.display()
    );
    std::fs::create_dir(&bin).unwrap();
    for tool in tools {
        let real = std::path::Path::new("/usr/bin").join(tool);
        assert!(real.exists(), "{tool} is missing: run scripts/prepare");
        std::os::unix::fs::symlink(real, bin.join(tool)).unwrap();
    }
    let sshd = Sshd::forcing(case.path(), &[&case.key], &script).unwrap();
    let mut victim = Victim::start().unwrap();
    let report = fence(&sshd, case.options(), victim.port()).await;
    assert!(reason(&report).contains(&format!("{name} shows that port")), "{report}");
    assert!(victim.is_alive().unwrap());
    let report = fence(&sshd, case.options(), free_port()).await;
    assert!(proof(&report).contains(&format!("{name} shows that no process")), "{report}");
}

#[tokio::test]
async fn fc_102_ss_alone_is_enough() {
    check_probe(&["ss"], "", "ss").await;
}

#[tokio::test]
async fn fc_102_the_kernels_table_is_enough_without_ss_and_nc() {
    check_probe(&["sh"], "", "/proc/net/tcp").await;
}

#[tokio::test]
async fn fc_102_bash_is_enough_without_ss_and_nc() {
    check_probe(&["bash"], "", "bash's /dev/tcp").await;
}

#[tokio::test]
async fn fc_102_nc_alone_is_enough() {
    check_probe(&["nc"], "", "nc").await;
}

/// An `ss` that lists nothing, as behind a filter, proves nothing; the next probe runs.
#[tokio::test]
async fn fc_102_a_probe_that_does_not_see_sshd_is_not_believed() {
    check_probe(&["sh"], "ss() { :; }; export -f ss;", "/proc/net/tcp").await;
}

#[tokio::test]
async fn fc_103_without_any_probe_nothing_is_fenced() {
    let case = Case::new();
    let script = "fuser() { return 1; }; PATH=/nowhere; eval \"$SSH_ORIGINAL_COMMAND\"";
    let sshd = Sshd::forcing(case.path(), &[&case.key], script).unwrap();
    let report = fence(&sshd, case.options(), free_port()).await;
    let why = reason(&report);
    for tool in [
        "ss: command not found",
        "/proc/net/tcp: command not found",
        "/dev/tcp",
        "nc: ",
        "iproute2",
    ] {
        assert!(why.contains(tool), "{tool}: {report}");
    }
}

#[tokio::test]
async fn fc_103_a_fuser_that_claims_success_needs_a_free_port_too() {
    let case = Case::new();
    let script = "fuser() { echo 1; }; PATH=/nowhere; eval \"$SSH_ORIGINAL_COMMAND\"";
    let sshd = Sshd::forcing(case.path(), &[&case.key], script).unwrap();
    let report = fence(&sshd, case.options(), free_port()).await;
    assert!(reason(&report).contains("because every probe failed"), "{report}");
}

/// The exit status of a forced command does not show what that command has done.
#[tokio::test]
async fn a_forced_command_that_ignores_the_request_is_named_in_the_remedy() {
    const ADVISED: &str = "sh -c \"$SSH_ORIGINAL_COMMAND\"";
    let case = Case::new();
    let mut victim = Victim::start().unwrap();
    for script in ["exit 0", "exit 1", "echo denied"] {
        let directory = case.path().join(script.replace(' ', "-"));
        std::fs::create_dir(&directory).unwrap();
        let sshd = Sshd::forcing(&directory, &[&case.key], script).unwrap();
        let report = fence(&sshd, case.options(), victim.port()).await;
        let why = reason(&report);
        assert!(why.contains(&format!("`{ADVISED}`")), "{script}: {report}");
        assert!(!why.contains("killed"), "{script}: {report}");
    }
    let sshd = Sshd::forcing(case.path(), &[&case.key], ADVISED).unwrap();
    proof(&fence(&sshd, case.options(), victim.port()).await);
    assert_eq!(victim.killed_by().unwrap(), Some(9));
}

/// Hadoop's sshfence fails in this case.
#[tokio::test]
async fn without_fuser_the_owner_is_found_by_ss() {
    let case = Case::new();
    let sshd = Sshd::with_only(case.path(), &[&case.key], &["ss"]).unwrap();
    let mut victim = Victim::start().unwrap();
    let report = fence(&sshd, case.options(), victim.port()).await;
    assert!(proof(&report).contains("according to ss"), "{report}");
    assert_eq!(victim.killed_by().unwrap(), Some(9));
    proof(&fence(&sshd, case.options(), free_port()).await);
}

#[tokio::test]
async fn without_fuser_and_ss_the_owner_is_found_by_lsof() {
    let case = Case::new();
    let sshd = Sshd::with_only(case.path(), &[&case.key], &["lsof"]).unwrap();
    let mut victim = Victim::start().unwrap();
    let report = fence(&sshd, case.options(), victim.port()).await;
    assert!(proof(&report).contains("according to lsof"), "{report}");
    assert_eq!(victim.killed_by().unwrap(), Some(9));
}

#[tokio::test]
async fn fc_103_without_fuser_ss_and_lsof_a_port_in_use_is_not_fenced() {
    let case = Case::new();
    let sshd = Sshd::with_only(case.path(), &[&case.key], &[]).unwrap();
    let mut victim = Victim::start().unwrap();
    let report = fence(&sshd, case.options(), victim.port()).await;
    assert!(reason(&report).contains("Install psmisc"), "{report}");
    assert!(victim.is_alive().unwrap());
}

#[tokio::test]
async fn fc_103_unexpected_exit_statuses_of_fuser_do_not_fence() {
    let case = Case::new();
    for (end, output) in
        [("exit 126", "126"), ("exit 255", "255"), ("kill -KILL $$", "signal"), ("exit 3", "3")]
    {
        let dir = tempfile::tempdir().unwrap();
        let script = format!(
            "case \"$SSH_ORIGINAL_COMMAND\" in *fuser*) {end};; esac; \
             exec sh -c \"$SSH_ORIGINAL_COMMAND\""
        );
        let sshd = Sshd::forcing(dir.path(), &[&case.key], &script).unwrap();
        let report = fence(&sshd, case.options(), free_port()).await;
        assert!(reason(&report).contains(output), "{end}: {report}");
    }
}

#[tokio::test]
async fn fc_103_a_hung_command_fails_at_the_deadline() {
    let case = Case::new();
    // The command exits when the test's directory is deleted.
    let script = case.hanging_command();
    let sshd = Sshd::forcing(case.path(), &[&case.key], &script).unwrap();
    let mut options = case.options();
    options.ssh.command_deadline = Duration::from_millis(300);
    let started = Instant::now();
    let report = fence(&sshd, options, free_port()).await;
    assert!(reason(&report).contains("did not finish within 300 ms"), "{report}");
    assert!(started.elapsed() < Duration::from_secs(10), "{:?}", started.elapsed());
}

#[tokio::test]
async fn fc_092_no_method_runs_after_the_first_success() {
    let case = Case::new();
    let (sshd, victim) = (case.sshd(), Victim::start().unwrap());
    let marker = case.path().join("ran");
    let methods =
        format!("shell(false)\nsshfence(:{})\nshell(touch {})", sshd.port(), marker.display());
    let report =
        Fencer::parse(&methods, case.options()).unwrap().fence(&target(victim.port())).await;
    assert_eq!(report.attempts.len(), 2, "{report}");
    assert_eq!(report.fenced_by, Some(format!("sshfence(:{})", sshd.port())));
    assert!(!marker.exists());
}

#[tokio::test]
async fn fc_092_fencing_fails_if_every_method_fails() {
    let case = Case::new();
    let (sshd, victim) = (Sshd::start(case.path(), &[]).unwrap(), Victim::start().unwrap());
    let report = sshfence(&sshd, case.options()).fence(&target(victim.port())).await;
    assert_eq!(report.fenced_by, None);
    assert!(victim.answers());
}
