//! The errors, the configuration file and the log of the `ssh` program.

use std::fs;

use failover::fence::CheckDepth::Commands;
use failover::settings::{FenceOptions, KnownHosts};
use system_tests::ssh::Victim;

use crate::fixture::{Case, fence, proof, reason, sshfence, target};

fn with_config(case: &Case, text: &str) -> FenceOptions {
    let file = case.path().join("ssh_config");
    fs::write(&file, text).unwrap();
    let mut options = case.options();
    options.ssh.client_config = Some(file);
    options
}

/// ssh rejects its command line before it opens its log, and its configuration file afterwards.
#[tokio::test]
async fn a_local_error_is_quoted_and_not_blamed_on_the_network() {
    let case = Case::new();
    let sshd = case.sshd();
    let victim = Victim::start().unwrap();
    let mut unbalanced = case.options();
    unbalanced.ssh.known_hosts = KnownHosts::Strict(Some(case.path().join("a\"b")));
    let misspelled = with_config(&case, "Misspelled yes\n");
    for (options, expected) in [(unbalanced, "command-line"), (misspelled, "misspelled")] {
        let report = fence(&sshd, options.clone(), victim.port()).await;
        assert!(reason(&report).contains(expected), "{report}");
        let rows = sshfence(&sshd, options).check(&target(victim.port()), Commands).await;
        assert!(!format!("{rows:?}").contains("firewall"), "{rows:#?}");
    }
}

#[tokio::test]
async fn a_configuration_file_may_ignore_unknown_options() {
    let case = Case::new();
    let sshd = case.sshd();
    let victim = Victim::start().unwrap();
    let options = with_config(&case, "IgnoreUnknown UseKeychain\nUseKeychain yes\n");
    proof(&fence(&sshd, options, victim.port()).await);
}

/// sshd announces a forced command only after it has opened the PAM session, which can be slow.
#[tokio::test]
async fn a_forced_command_that_is_announced_late_is_not_run_by_the_check() {
    const SLOW_LINK: &str = "KexAlgorithms ecdh-sha2-nistp256\nProxyCommand nc %h %p | perl -e \
        'while (sysread STDIN, $_, 20) { syswrite STDOUT, $_; \
        select undef, undef, undef, 0.05 if ++$chunks > 70 }'\n";
    let case = Case::new();
    let sshd = case.sshd();
    let victim = Victim::start().unwrap();
    let key = case.key.public().unwrap();
    let line = format!("no-pty,command=\"kill -KILL {}\" {key}", victim.pid());
    fs::write(case.path().join("authorized_keys"), line).unwrap();
    let rows = sshfence(&sshd, with_config(&case, SLOW_LINK))
        .check(&target(victim.port()), Commands)
        .await;
    assert!(victim.answers(), "{rows:#?}");
    assert!(rows.iter().any(|row| row.found.contains("has a forced command")), "{rows:#?}");
}
