//! The dry run finds faults in the fencing setup, and kills no process.

use failover::fence::CheckDepth::Commands;
use failover::fence::{CheckResult, CheckState, Fencer};
use system_tests::ssh::{KeyKind, KeyPair, Sshd, Victim};

use crate::fixture::{Case, options, sshfence, target};

#[track_caller]
fn row<'a>(rows: &'a [CheckResult], subject: &str) -> &'a CheckResult {
    let found = rows.iter().find(|row| row.subject.contains(subject));
    found.unwrap_or_else(|| panic!("no row about {subject}: {rows:#?}"))
}

#[tokio::test]
async fn a_correct_setup_passes_every_check_and_kills_nothing() {
    let case = Case::new();
    let sshd = case.sshd();
    let mut victim = Victim::start().unwrap();
    let rows = sshfence(&sshd, case.options()).check(&target(victim.port()), Commands).await;
    assert!(rows.iter().all(|row| row.state == CheckState::Good), "{rows:#?}");
    assert!(row(&rows, "permission").found.contains(&victim.pid().to_string()), "{rows:#?}");
    assert_eq!(row(&rows, "key").found, "ssh-ed25519");
    assert!(victim.is_alive().unwrap() && victim.answers());
}

#[tokio::test]
async fn a_user_without_permission_is_found_beforehand() {
    let case = Case::new();
    let script = "exec setpriv --reuid=65534 --regid=65534 --clear-groups -- \
        sh -c \"$SSH_ORIGINAL_COMMAND\"";
    let sshd = Sshd::forcing(case.path(), &[&case.key], script).unwrap();
    let victim = Victim::start().unwrap();
    let rows = sshfence(&sshd, case.options()).check(&target(victim.port()), Commands).await;
    let permission = row(&rows, "permission");
    assert_eq!(permission.state, CheckState::Bad, "{rows:#?}");
    assert!(permission.remedy.as_ref().unwrap().contains("sshfence(USER)"), "{rows:#?}");
}

#[tokio::test]
async fn check_reports_bad_keys_failed_logins_and_missing_tools() {
    let case = Case::new();
    let locked =
        KeyPair::with_passphrase(case.path(), "locked", KeyKind::Ed25519, "secret").unwrap();
    let sshd = Sshd::with_only(case.path(), &[&case.key], &["ss"]).unwrap();
    let victim = Victim::start().unwrap();

    let rows = sshfence(&sshd, options(&[&locked, &case.key]))
        .check(&target(victim.port()), Commands)
        .await;
    assert_eq!(row(&rows, "locked").state, CheckState::Bad, "{rows:#?}");
    assert_eq!(row(&rows, "login").state, CheckState::Good, "{rows:#?}");
    assert_eq!(row(&rows, "fuser").state, CheckState::Doubtful, "{rows:#?}");
    assert_eq!(row(&rows, "permission").state, CheckState::Good, "{rows:#?}");
    assert_eq!(sshd.logins().unwrap(), 1, "some hosts allow one login at a time");

    let rows = sshfence(&sshd, options(&[&locked])).check(&target(victim.port()), Commands).await;
    assert_eq!(row(&rows, "login").state, CheckState::Bad, "{rows:#?}");
    assert!(victim.answers());
}

#[tokio::test]
async fn a_run_directory_without_room_for_the_socket_is_found_beforehand() {
    let case = Case::new();
    let sshd = case.sshd();
    let mut options = case.options();
    options.ssh.run_dir = case.path().join("missing");
    let fencer = sshfence(&sshd, options.clone());
    let rows = fencer.check(&target(1), Commands).await;
    let found = row(&rows, "run directory");
    assert_eq!(found.state, CheckState::Bad, "{rows:#?}");
    assert!(found.found.contains("dfs.ha.zkfc.rs.run-dir"), "{rows:#?}");
    assert!(rows.iter().all(|row| row.subject != "login"), "{rows:#?}");
    assert!(fencer.obstacles()[0].contains("sshfence will always fail"));

    std::fs::create_dir(&options.ssh.run_dir).unwrap();
    assert!(fencer.obstacles().is_empty());
    let scripts = Fencer::parse("shell(true)", options).unwrap();
    assert!(scripts.obstacles().is_empty(), "a script needs no such directory");
}

#[tokio::test]
async fn permission_is_doubtful_if_no_process_owns_the_port() {
    let case = Case::new();
    let sshd = case.sshd();
    let port = Victim::start().unwrap().port();
    let rows = sshfence(&sshd, case.options()).check(&target(port), Commands).await;
    assert_eq!(row(&rows, "permission").state, CheckState::Doubtful, "{rows:#?}");
}

#[tokio::test]
async fn shell_commands_are_read_and_not_run() {
    let dir = tempfile::tempdir().unwrap();
    let marker = dir.path().join("ran");
    let methods = format!(
        "shell(touch {})\nshell(if)\nshell(a,b)\nshell(/no/such/script x)",
        marker.display()
    );
    let fencer = Fencer::parse(&methods, Default::default()).unwrap();
    let rows = fencer.check(&target(1), Commands).await;
    let states: Vec<CheckState> = rows.iter().map(|row| row.state).collect();
    use CheckState::{Bad, Good};
    assert_eq!(states, [Good, Good, Bad, Bad, Good, Bad], "{rows:#?}");
    assert!(!marker.exists());
}
