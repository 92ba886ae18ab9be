//! A model of Hadoop 3.4's ZKFC with its default timeouts. It shares only the ZooKeeper and RPC
//! clients with `zkfc-rs`, and none of the decisions.

mod calls;
mod elector;

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use calls::{GRACEFUL_TIMEOUT, PROMOTION_TIMEOUT};
use elector::{Elector, Request};
use failover::namenode::FaultKind;
use failover::rpc::{Admins, CallFailure, ControllerCalls, Requester, ZkfcProtocol};
use failover::settings::ControllerSettings;
use futures_util::future::BoxFuture;
use hadoop_conf::Configuration;
use hadoop_ipc::server::{Server, ServerOptions};
use hadoop_process::task;
use hadoop_security::NoGroups;
use test_support::fault::Role;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{sleep, timeout};

use super::kernel::{self, ProcessId};
use super::record;
use super::topology::{CONTROLLER_PORT, USER, any_address, namenode_host, namenode_id};

const HEALTH_CHECK_INTERVAL: Duration = Duration::from_secs(1);
const HEALTH_CHECK_TIMEOUT: Duration = Duration::from_secs(45);
const CEDE_PERIOD: Duration = GRACEFUL_TIMEOUT.saturating_mul(2);

/// Starts the model. Without thread dumps, it stands for the ZKFC of Hadoop 2.7.
pub(super) fn start(role: Role, conf: Configuration, fetches_thread_dumps: bool) -> ProcessId {
    kernel::start(namenode_host(role), format!("{} ZKFC", namenode_id(role)), async move {
        // A JVM takes a while to start.
        calls::jitter().await;
        let Err(why) = run(&conf, fetches_thread_dumps).await;
        record::note(format_args!("exiting: {why}"));
    })
}

async fn run(
    conf: &Configuration,
    fetches_thread_dumps: bool,
) -> Result<std::convert::Infallible, String> {
    let settings = ControllerSettings::from_conf(conf).expect("the site files are valid");
    let (requests, received) = mpsc::unbounded_channel();
    let elector = Elector::connect(&settings).await?;
    let controller = Arc::new(Controller {
        requests,
        attempts: elector.attempts(),
        is_healthy: watch::Sender::new(false),
        own_host: settings.local.service_address.host.clone(),
        other_hosts: settings.peers.iter().map(|peer| peer.service_address.host.clone()).collect(),
    });
    let admins =
        Admins::from_conf(conf, USER, Arc::new(NoGroups)).expect("the site files are valid");
    let protocol = Arc::new(ZkfcProtocol::new(controller.clone(), Arc::new(admins)));
    let server =
        Server::bind(any_address(CONTROLLER_PORT), ServerOptions::default(), vec![protocol]).await;
    task::spawn(server.map_err(|error| error.to_string())?.serve(pending()));
    task::spawn(controller.monitor_health(fetches_thread_dumps));
    elector.run(received).await
}

struct Controller {
    requests: mpsc::UnboundedSender<elector::Call>,
    attempts: watch::Receiver<bool>,
    is_healthy: watch::Sender<bool>,
    own_host: String,
    other_hosts: Vec<String>,
}

impl Controller {
    /// Waits for the elector's mutex and executes a request.
    async fn call_elector(&self, request: Request) -> Option<String> {
        let (reply, replied) = oneshot::channel();
        let _ = self.requests.send((request, reply));
        replied.await.ok().flatten()
    }

    async fn monitor_health(self: Arc<Self>, fetches_thread_dumps: bool) {
        let namenode = calls::namenode(&self.own_host);
        let mut previous = None;
        loop {
            let check = async {
                let status = namenode.get_service_status(HEALTH_CHECK_TIMEOUT).await.ok()?;
                match namenode.monitor_health(HEALTH_CHECK_TIMEOUT).await {
                    Ok(()) => Some((status.state, true)),
                    Err(fault) => (fault.kind == FaultKind::HealthCheckFailed)
                        .then_some((status.state, false)),
                }
            };
            let response = check.await;
            if let Some((state, _)) = response {
                self.call_elector(Request::Reported(state)).await;
            }
            // `None` means that the NameNode is not responding.
            let health = response.map(|(_, is_healthy)| is_healthy);
            if previous.replace(health) != Some(health) {
                let is_healthy = health == Some(true);
                record::note(format_args!("healthy: {is_healthy}"));
                self.is_healthy.send_replace(is_healthy);
                if !is_healthy && fetches_thread_dumps {
                    calls::fetch_thread_dump(&self.own_host).await;
                }
                self.call_elector(Request::HealthChanged { is_healthy }).await;
            }
            sleep(HEALTH_CHECK_INTERVAL).await;
        }
    }

    async fn fail_over(&self) -> Result<(), String> {
        if !*self.is_healthy.borrow() {
            return Err("the NameNode is not healthy".to_owned());
        }
        let active =
            self.call_elector(Request::LockHolder).await.ok_or("no other node is active")?;
        if active == self.own_host {
            return Ok(());
        }
        let mut hosts: Vec<_> = self.other_hosts.iter().filter(|host| **host != active).collect();
        hosts.push(&active);
        let (mut attempts, mut health) = (self.attempts.clone(), self.is_healthy.subscribe());
        attempts.mark_unchanged();
        for host in &hosts {
            calls::cede(host, CEDE_PERIOD.as_millis() as i32).await?;
        }
        tokio::select! {
            attempt = timeout(CEDE_PERIOD + PROMOTION_TIMEOUT, attempts.changed()) => drop(attempt.map_err(|_| "timed out")?),
            _ = health.wait_for(|is_healthy| !is_healthy) => return Err("the NameNode is not healthy".to_owned()),
        }
        for host in &hosts {
            calls::cede(host, -1).await?;
        }
        if *attempts.borrow() {
            Ok(())
        } else {
            Err("the NameNode did not become active".to_owned())
        }
    }
}

impl ControllerCalls for Controller {
    fn cede_active(&self, millis: i32, _: Requester) -> BoxFuture<'_, Result<(), CallFailure>> {
        Box::pin(async move {
            self.call_elector(Request::Cede(Duration::from_millis(millis.max(0) as u64))).await;
            Ok(())
        })
    }

    fn graceful_failover(&self, _: Requester) -> BoxFuture<'_, Result<(), CallFailure>> {
        // A `ConnectException` from another controller is passed on to the caller.
        let failure = |why: String| match why.contains("connection refused") {
            true => CallFailure::PeerRefused(why),
            false => CallFailure::ServiceFailed(why),
        };
        Box::pin(async move { self.fail_over().await.map_err(failure) })
    }
}
