//! The key types, servers and timeouts that `sshfence` supports.
//!
//! Also tests `accept`, `accept-new` and `strict` with a new, a known and a changed host key.

use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, Instant};

use failover::settings::{FenceOptions, KnownHosts};
use system_tests::ssh::{KeyKind, KeyPair, Sshd, Victim};

use crate::fixture::{Case, fence, options, proof, reason, target};

/// Hadoop 3.4.3 can only fence with the ECDSA key in PEM format. JSch 0.1.55 cannot read OpenSSH's
/// own format, and signs RSA with SHA-1, which sshd rejects since OpenSSH 8.8.
async fn fences_with(kind: KeyKind) {
    let dir = tempfile::tempdir().unwrap();
    let key = KeyPair::generate(dir.path(), "key", kind).unwrap();
    let (sshd, mut victim) = (Sshd::start(dir.path(), &[&key]).unwrap(), Victim::start().unwrap());
    let report = fence(&sshd, options(&[&key]), victim.port()).await;
    assert!(proof(&report).contains("fuser killed"), "{report}");
    assert_eq!(victim.killed_by().unwrap(), Some(9));
    println!("{kind:?}: {} ms", report.attempts[0].took.as_millis());
}

macro_rules! kinds {
    ($($name:ident: $kind:ident,)*) => {$(
        #[tokio::test]
        async fn $name() {
            fences_with(KeyKind::$kind).await;
        }
    )*};
}

kinds! {
    fc_100_an_rsa_key_in_openssh_format_fences: RsaOpenSsh,
    fc_100_an_rsa_key_in_pem_format_fences: RsaPem,
    fc_100_an_ecdsa_key_in_openssh_format_fences: EcdsaOpenSsh,
    fc_100_an_ecdsa_key_in_pem_format_fences: EcdsaPem,
    fc_100_an_ed25519_key_fences: Ed25519,
}

/// OpenSSH refuses such a key, but Hadoop's `sshfence` ignores the mode.
#[tokio::test]
async fn a_key_that_other_users_can_read_fences() {
    let case = Case::new();
    let sshd = case.sshd();
    for mode in [0o640, 0o644] {
        std::fs::set_permissions(case.key.private(), PermissionsExt::from_mode(mode)).unwrap();
        let mut victim = Victim::start().unwrap();
        proof(&fence(&sshd, case.options(), victim.port()).await);
        assert_eq!(victim.killed_by().unwrap(), Some(9));
    }
}

#[tokio::test]
async fn fc_104_the_second_of_several_keys_fences() {
    let case = Case::new();
    let stranger = KeyPair::generate(case.path(), "stranger", KeyKind::Ed25519).unwrap();
    let (sshd, victim) = (case.sshd(), Victim::start().unwrap());
    let report = fence(&sshd, options(&[&stranger, &case.key]), victim.port()).await;
    proof(&report);
}

#[tokio::test]
async fn fc_103_a_key_that_the_target_does_not_know_does_not_fence() {
    let case = Case::new();
    let stranger = KeyPair::generate(case.path(), "stranger", KeyKind::Ed25519).unwrap();
    let (sshd, mut victim) = (case.sshd(), Victim::start().unwrap());
    let report = fence(&sshd, options(&[&stranger]), victim.port()).await;
    assert!(reason(&report).contains("Permission denied"), "{report}");
    assert!(victim.is_alive().unwrap());
}

#[tokio::test]
async fn fc_103_the_report_explains_an_unusable_key() {
    let case = Case::new();
    let (sshd, mut victim) = (case.sshd(), Victim::start().unwrap());
    let locked =
        KeyPair::with_passphrase(case.path(), "locked", KeyKind::Ed25519, "secret").unwrap();
    let absent = KeyPair::at(case.path().join("absent"));
    let junk = KeyPair::at(case.path().join("junk"));
    std::fs::write(junk.private(), "no key").unwrap();
    std::fs::set_permissions(junk.private(), PermissionsExt::from_mode(0o600)).unwrap();
    for (key, output) in [
        (locked, "needs a passphrase"),
        (absent, "No such file"),
        (junk, "ssh cannot read the key"),
    ] {
        let report = fence(&sshd, options(&[&key]), victim.port()).await;
        assert!(reason(&report).contains(output), "{output}: {report}");
    }
    let report = fence(&sshd, options(&[]), victim.port()).await;
    assert!(reason(&report).contains("private-key-files is empty"), "{report}");
    assert!(victim.is_alive().unwrap());
}

#[tokio::test]
async fn fc_104_an_unresponsive_host_fails_at_the_connect_timeout() {
    let case = Case::new();
    // The kernel completes the connection, but no server ever answers.
    let hole = TcpListener::bind(("127.0.0.1", 0)).unwrap();
    let methods = format!("sshfence(:{})", hole.local_addr().unwrap().port());
    let mut options = case.options();
    options.ssh.connect_timeout = Duration::from_millis(300);
    let fencer = failover::fence::Fencer::parse(&methods, options).unwrap();
    let started = Instant::now();
    let report = fencer.fence(&target(1)).await;
    assert!(reason(&report).contains("the login timed out after 300 ms"), "{report}");
    assert!(started.elapsed() < Duration::from_secs(5), "{:?}", started.elapsed());
}

#[tokio::test]
async fn fc_104_user_and_port_reach_ssh() {
    let case = Case::new();
    let (sshd, mut victim) = (case.sshd(), Victim::start().unwrap());
    let methods = format!("sshfence(no-such-user:{})\nsshfence(root:{0})", sshd.port());
    let fencer = failover::fence::Fencer::parse(&methods, case.options()).unwrap();
    let report = fencer.fence(&target(victim.port())).await;
    assert!(reason(&report).contains("no-such-user"), "{report}");
    assert_eq!(report.fenced_by, Some(format!("sshfence(root:{})", sshd.port())));
    assert_eq!(victim.killed_by().unwrap(), Some(9));
}

#[tokio::test]
async fn fc_103_a_breadcrumb_cannot_run_commands() {
    let case = Case::new();
    let sshd = case.sshd();
    let fencer = crate::fixture::sshfence(&sshd, case.options());
    for host in ["-oProxyCommand=touch /tmp/x", "127.0.0.1;true", "$(true)"] {
        let mut evil = target(1);
        evil.node.hostname = host.to_owned();
        let report = fencer.fence(&evil).await;
        assert!(reason(&report).contains("not a valid host name"), "{report}");
    }
}

/// ssh connects to the resolved address, but looks up the host key by host name.
#[tokio::test]
async fn a_host_is_known_by_its_name_with_or_without_the_port() {
    let case = Case::new();
    let sshd = case.sshd();
    let line = sshd.known_hosts_line().unwrap();
    let (_, key) = line.split_once(' ').unwrap();
    let file = case.path().join("known_hosts");
    let fence = async |known_hosts| {
        let victim = Victim::start().unwrap();
        let mut target = target(victim.port());
        target.node.hostname = "localhost".to_owned();
        crate::fixture::sshfence(&sshd, with(&case, known_hosts)).fence(&target).await
    };
    let name = format!("[localhost]:{}", sshd.port());
    for known in [name.as_str(), "localhost"] {
        std::fs::write(&file, format!("{known} {key}")).unwrap();
        proof(&fence(KnownHosts::Strict(Some(file.clone()))).await);
    }
    std::fs::write(&file, format!("127.0.0.1 {key}")).unwrap();
    let report = fence(KnownHosts::Strict(Some(file.clone()))).await;
    assert!(reason(&report).contains("host key is known for"), "{report}");
    std::fs::remove_file(&file).unwrap();
    proof(&fence(KnownHosts::AcceptNew(Some(file.clone()))).await);
    assert!(std::fs::read_to_string(&file).unwrap().starts_with(&name));
}

fn with(case: &Case, known_hosts: KnownHosts) -> FenceOptions {
    let mut options = case.options();
    options.ssh.known_hosts = known_hosts;
    options
}

#[tokio::test]
async fn fc_105_accept_takes_any_host_key() {
    let case = Case::new();
    let mut sshd = case.sshd();
    for _ in 0..2 {
        let victim = Victim::start().unwrap();
        proof(&fence(&sshd, with(&case, KnownHosts::Accept), victim.port()).await);
        sshd.restart_with_new_host_keys().unwrap();
    }
}

#[tokio::test]
async fn accept_new_remembers_and_refuses_a_change() {
    let case = Case::new();
    let mut sshd = case.sshd();
    let file = case.path().join("known hosts");
    let options = with(&case, KnownHosts::AcceptNew(Some(file.clone())));
    let victim = Victim::start().unwrap();
    proof(&fence(&sshd, options.clone(), victim.port()).await);
    assert!(std::fs::read_to_string(&file).unwrap().contains("ssh-ed25519"));

    sshd.restart_with_new_host_keys().unwrap();
    let mut victim = Victim::start().unwrap();
    let report = fence(&sshd, options, victim.port()).await;
    assert!(reason(&report).contains("Host key verification failed"), "{report}");
    assert!(victim.is_alive().unwrap());
}

#[tokio::test]
async fn strict_requires_a_known_host_key() {
    let case = Case::new();
    let mut sshd = case.sshd();
    let file = case.path().join("known_hosts");
    let options = with(&case, KnownHosts::Strict(Some(file.clone())));
    let mut victim = Victim::start().unwrap();
    let report = fence(&sshd, options.clone(), victim.port()).await;
    assert!(reason(&report).contains("Host key verification failed"), "{report}");

    std::fs::write(&file, sshd.known_hosts_line().unwrap()).unwrap();
    sshd.restart_with_new_host_keys().unwrap();
    let report = fence(&sshd, options.clone(), victim.port()).await;
    assert!(reason(&report).contains("Host key verification failed"), "{report}");
    assert!(victim.is_alive().unwrap());

    std::fs::write(&file, sshd.known_hosts_line().unwrap()).unwrap();
    proof(&fence(&sshd, options, victim.port()).await);
}
