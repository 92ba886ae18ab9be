//! Demonstrates the weaknesses of Hadoop's sshfence that this project claims to fix.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use failover::fence::{FenceTarget, Fencer};
use failover::settings::FenceOptions;
use failover::types::{ActiveNode, NameNodeId};
use system_tests::hadoop::{Site, java};
use system_tests::process::{Daemon, Launcher, WorkDir};
use system_tests::ssh::{KeyKind, KeyPair, Sshd, Victim};

use crate::fixture::block_on;

/// A login that may not kill the victim, on a host whose only tool is `fuser`.
const NOBODY_WITHOUT_NC: &str = "fuser() { /usr/bin/fuser \"$@\"; }; export -f fuser; \
    PATH=/nowhere; export PATH; \
    exec /usr/bin/setpriv --reuid=65534 --regid=65534 --clear-groups -- \
    /bin/bash -c \"$SSH_ORIGINAL_COMMAND\"";

/// A login without restrictions.
const UNRESTRICTED: &str = "exec /bin/bash -c \"$SSH_ORIGINAL_COMMAND\"";

/// Longer than all attempts of a run.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Starts an sshd that runs `script` for each command, after a delay. Hadoop's sshfence attaches to
/// a command only after starting it, and hangs if the command has already exited. The server cannot
/// see when the client has attached.
fn slow_sshd(root: &Path, keys: &[&KeyPair], script: &str) -> Result<Sshd> {
    Sshd::forcing(root, keys, &format!("sleep 1; {script}"))
}

/// Runs Hadoop's sshfence with each key, and returns the results in order.
fn javas_sshfence(root: &Path, sshd: &Sshd, port: u16, keys: &[&KeyPair]) -> Result<Vec<String>> {
    let (conf, log) = (root.join("conf"), root.join("sshfence.log"));
    Site::new().write(&conf)?;
    let run = || {
        let mut command = java(&Launcher::here(), &conf, "SshFence")?;
        command.arg(format!("root:{}", sshd.port())).arg(port.to_string());
        command.args(keys.iter().map(|key| key.private()));
        Daemon::spawn("sshfence", command, &log)?.await_exit(WAIT_TIMEOUT)
    };
    // On a busy machine, Hadoop's sshfence may still attach too late. Retry once in that case.
    run().or_else(|_| run())?;
    let output = fs::read_to_string(&log)?;
    let outcome = |key: &&KeyPair| {
        let start = format!("{}: ", key.private().display());
        output
            .lines()
            .rev()
            .find_map(|line| line.strip_prefix(&start))
            .unwrap_or_default()
            .to_owned()
    };
    Ok(keys.iter().map(outcome).collect())
}

/// Whether the sshfence of `zkfc-rs` reports that the process on the port is fenced.
fn our_sshfence(sshd: &Sshd, port: u16, key: &KeyPair) -> Result<bool> {
    let mut options = FenceOptions::default();
    options.ssh.key_files = vec![key.private().to_owned()];
    let fencer = Fencer::parse(&format!("sshfence(root:{})", sshd.port()), options)?;
    let target = FenceTarget {
        node: ActiveNode {
            id: NameNodeId::new("ns1", "nn1"),
            hostname: "127.0.0.1".to_owned(),
            port: i32::from(port),
            zkfc_port: 8019,
        },
        address: Some(([127, 0, 0, 1], port).into()),
        properties: Vec::new(),
    };
    block_on(async { Ok(fencer.fence(&target).await.fenced_by.is_some()) })
}

/// `zkfc-rs` fences with all five key types: see `tests/fence/keys.rs`.
#[test]
fn java_fences_with_one_of_five_kinds_of_keys() {
    WorkDir::run("failover-javas-keys", |root| {
        let key = |name, kind| KeyPair::generate(root, name, kind);
        let refused = [
            key("rsa", KeyKind::RsaOpenSsh)?,
            key("rsa-pem", KeyKind::RsaPem)?,
            key("ecdsa", KeyKind::EcdsaOpenSsh)?,
            key("ed25519", KeyKind::Ed25519)?,
        ];
        let taken = key("ecdsa-pem", KeyKind::EcdsaPem)?;
        // The working key comes last, because it kills the victim.
        let keys: Vec<_> = refused.iter().chain([&taken]).collect();
        let (sshd, mut victim) = (slow_sshd(root, &keys, UNRESTRICTED)?, Victim::start()?);
        let output = javas_sshfence(root, &sshd, victim.port(), &keys)?;
        ensure!(output[..4].iter().all(|output| output.starts_with("NOT fenced")), "{output:?}");
        ensure!(output[4].starts_with("fenced after"), "{output:?}");
        ensure!(victim.killed_by()? == Some(9), "{output:?}");
        Ok(())
    });
}

#[test]
fn java_reports_success_although_the_process_survives() {
    WorkDir::run("failover-javas-false-fence", |root| {
        let key = KeyPair::generate(root, "key", KeyKind::EcdsaPem)?;
        let sshd = slow_sshd(root, &[&key], NOBODY_WITHOUT_NC)?;
        let mut victim = Victim::start()?;
        let output = javas_sshfence(root, &sshd, victim.port(), &[&key])?;
        ensure!(output[0].starts_with("fenced after"), "{output:?}");
        ensure!(!our_sshfence(&sshd, victim.port(), &key)?, "ours believes it, too");
        ensure!(victim.is_alive()? && victim.answers(), "it was killed after all");
        Ok(())
    });
}

#[test]
fn java_does_not_fence_where_fuser_is_missing() {
    WorkDir::run("failover-javas-fuser", |root| {
        let key = KeyPair::generate(root, "key", KeyKind::EcdsaPem)?;
        let sshd = slow_sshd(root, &[&key], &Sshd::script_with_only(root, &["ss", "nc"])?)?;
        let mut victim = Victim::start()?;
        let output = javas_sshfence(root, &sshd, victim.port(), &[&key])?;
        ensure!(output[0].starts_with("NOT fenced") && victim.is_alive()?, "{output:?}");
        ensure!(our_sshfence(&sshd, victim.port(), &key)?, "ours does not either");
        ensure!(victim.killed_by()? == Some(9));
        Ok(())
    });
}
