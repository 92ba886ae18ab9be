//! Tests the check of an existing SSH login against a real sshd.

use std::fs;
use std::time::Duration;

use anyhow::ensure;
use failover::fence::{FenceOptions, FenceTarget, Fencer};
use failover::internal::ping_login;
use failover::types::{ActiveNode, NameNodeId};
use system_tests::process::WorkDir;
use system_tests::ssh::{KeyKind, KeyPair, Sshd, Victim};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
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
        let (target, sshd_port) = (target(victim.port()), sshd.port());
        block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await?;
            let method = format!("sshfence(:{})", listener.local_addr()?.port());
            let fencer = Fencer::parse(&method, options)?;
            // The proxy forwards data only while this set of tasks is being run.
            let proxy = tokio::task::LocalSet::new();
            proxy.spawn_local(async move {
                while let Ok((mut client, _)) = listener.accept().await {
                    tokio::task::spawn_local(async move {
                        let mut server = TcpStream::connect(("127.0.0.1", sshd_port)).await?;
                        copy_bidirectional(&mut client, &mut server).await
                    });
                }
            });
            let mut login = proxy.run_until(fencer.begin_ahead(&target)).await;
            let mut ping = Box::pin(ping_login(&mut login));
            ensure!(timeout(SILENCE_TIMEOUT, &mut ping).await.is_err(), "sshd was not contacted");
            ensure!(proxy.run_until(timeout(EVENT_TIMEOUT, ping)).await?, "the login has closed");
            ensure!(victim.is_alive()? && victim.answers(), "the forced command has run");
            proxy.run_until(fencer.fence_from(login, &target)).await;
            ensure!(victim.killed_by()? == Some(9), "the login no longer works");
            Ok(())
        })
    });
}
