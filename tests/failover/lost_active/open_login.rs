//! Tests the checks through an existing SSH login against a real sshd.

use std::fs;
use std::time::Duration;

use anyhow::ensure;
use failover::fence::{FenceTarget, Fencer};
use failover::settings::FenceOptions;
use failover::types::{ActiveNode, NameNodeId};
use system_tests::process::WorkDir;
use system_tests::ssh::{KeyKind, KeyPair, Sshd, Victim};
use test_support::proxy::Proxy;
use tokio::time::timeout;

use crate::fixture::{EVENT_TIMEOUT, block_on};

/// How long a ping must stay unanswered while nothing is forwarded to sshd.
const SILENCE_TIMEOUT: Duration = Duration::from_millis(500);

fn target(port: u16) -> FenceTarget {
    let (id, hostname) = (NameNodeId::new("ns1", "nn1"), "127.0.0.1".to_owned());
    let node = ActiveNode { id, hostname, port: port.into(), zkfc_port: 8019 };
    FenceTarget { node, address: Some(([127, 0, 0, 1], port).into()), properties: Vec::new() }
}

#[test]
fn a_ping_needs_a_response_and_does_not_run_the_forced_command() {
    WorkDir::run("failover-ping", |root| {
        let key = KeyPair::generate(root, "key", KeyKind::Ed25519)?;
        let (sshd, mut victim) = (Sshd::start(root, &[&key])?, Victim::start()?);
        let kill = format!("command=\"fuser -k -n tcp {}\" ", victim.port());
        fs::write(root.join("authorized_keys"), kill + &key.public()?)?;
        let mut options = FenceOptions::default();
        options.ssh.key_files = vec![key.private().to_owned()];
        let target = target(victim.port());
        let proxy = Proxy::start(([127, 0, 0, 1], sshd.port()))?;
        block_on(async {
            let method = format!("sshfence(:{})", proxy.address().port());
            let fencer = Fencer::parse(&method, options)?;
            let mut login = fencer.begin_ahead(&target).await;
            proxy.pause();
            let mut ping = Box::pin(login.ping());
            ensure!(timeout(SILENCE_TIMEOUT, &mut ping).await.is_err(), "sshd was not contacted");
            proxy.resume();
            ensure!(timeout(EVENT_TIMEOUT, ping).await?, "the login has closed");
            ensure!(!login.shows_free_port(&target).await);
            ensure!(victim.is_alive()? && victim.answers(), "the forced command has run");
            fencer.fence_from(login, &target).await;
            ensure!(victim.killed_by()? == Some(9), "the login no longer works");
            Ok(())
        })
    });
}

/// Hardened servers allow only one session at a time.
#[test]
fn the_check_of_a_port_kills_nothing_and_leaves_the_login_usable() {
    WorkDir::run("failover-port-check", |root| {
        let key = KeyPair::generate(root, "key", KeyKind::Ed25519)?;
        let sshd = Sshd::with_setting(root, &[&key], "MaxSessions 1")?;
        let mut victim = Victim::start()?;
        let mut options = FenceOptions::default();
        options.ssh.key_files = vec![key.private().to_owned()];
        let fencer = Fencer::parse(&format!("sshfence(:{})", sshd.port()), options)?;
        let (used, free) = (target(victim.port()), target(1));
        block_on(async {
            let login = fencer.begin_ahead(&used).await;
            ensure!(!login.shows_free_port(&used).await);
            ensure!(login.shows_free_port(&free).await);
            ensure!(victim.is_alive()? && victim.answers());
            ensure!(fencer.fence_from(login, &used).await.fenced_by.is_some());
            ensure!(victim.killed_by()? == Some(9) && sshd.logins()? == 1);
            Ok(())
        })
    });
}
