//! The health monitor with a real NameNode, which is suspended, killed and restarted.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use failover::namenode::{
    CallOptions, FaultKind, HealthMonitor, HealthReport, NameNode as Watched, ThreadDump,
};
use failover::settings::HealthSettings;
use failover::types::{Health, NameNodeId, ServiceState};
use hadoop_ipc::client::Target;
use rustix::process::Signal;
use system_tests::hadoop::NameNode;
use tokio::runtime::Runtime;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::task::JoinHandle;
use tokio::time::timeout;

/// Time limit for a NameNode to start on a busy machine.
const START_TIMEOUT: Duration = Duration::from_secs(120);
const RPC_TIMEOUT: Duration = Duration::from_secs(5);

/// A monitor and what it has reported.
pub(crate) struct Watch {
    runtime: Runtime,
    reports: UnboundedReceiver<HealthReport>,
    reader: JoinHandle<()>,
    watching: JoinHandle<()>,
}

impl Watch {
    /// Starts monitoring a standby. Also checks that only the superuser may request a transition.
    // FC-064, FC-081
    pub(crate) fn start(namenode: &NameNode) -> Result<Self> {
        let runtime = Runtime::new()?;
        let user = std::env::var("USER").unwrap_or_else(|_| "root".to_owned());
        let settings = HealthSettings { rpc_timeout: RPC_TIMEOUT, ..HealthSettings::default() };
        let (monitor, mut all) = HealthMonitor::new(client(namenode, &user), settings);
        let watching = runtime.spawn(monitor.run());
        let (sender, reports) = unbounded_channel();
        let reader = runtime.spawn(async move {
            while let Some(report) = all.recv().await {
                let _ = sender.send(report);
            }
        });
        let mut watch = Self { runtime, reports, reader, watching };
        let report = watch.next_change(Health::Healthy)?;
        ensure!(report.state == Some(ServiceState::Standby), "{report:?}");
        watch.runtime.block_on(async {
            let eve = client(namenode, "eve").transition_to_standby(RPC_TIMEOUT).await;
            let refused = eve.err().context("eve gave orders")?;
            ensure!(refused.kind == FaultKind::AccessDenied, "eve: {refused}");
            reports_what_its_threads_do(namenode).await
        })?;
        Ok(watch)
    }

    /// Suspends the NameNode until the monitor notices.
    // FC-084, FC-085
    pub(crate) fn freeze_and_await_report(&mut self, namenode: &NameNode) -> Result<()> {
        namenode.signal(Signal::STOP)?;
        let stopped = Instant::now();
        self.next_change(Health::NotResponding)?;
        let noticed = stopped.elapsed();
        ensure!(noticed >= RPC_TIMEOUT, "dead after {noticed:?}, which may be a collection");
        ensure!(noticed < RPC_TIMEOUT + Duration::from_secs(3), "noticed after {noticed:?}");
        namenode.signal(Signal::CONT)?;
        self.next_change(Health::Healthy).map(drop)
    }

    /// Kills the NameNode. The monitor must notice the closed connection before its next health
    /// check.
    // FC-083
    pub(crate) fn kill_and_await_report(&mut self, namenode: &mut NameNode) -> Result<()> {
        // On a busy machine, earlier reports may have shown the NameNode as not responding.
        while self.reports.try_recv().is_ok() {}
        while self.next()?.health != Health::Healthy {}
        namenode.signal(Signal::KILL)?;
        let report = self.next_change(Health::NotResponding)?;
        ensure!(report.why.ends_with("the process has exited"), "{report:?}");
        namenode.kill()
    }

    /// Waits until the NameNode is back, and stops watching.
    pub(crate) fn await_recovery(mut self) -> Result<()> {
        let report = self.next_change(Health::Healthy)?;
        ensure!(report.state == Some(ServiceState::Standby), "restarted: {report:?}");
        self.reader.abort();
        let ended = self.runtime.block_on(async { timeout(RPC_TIMEOUT, self.watching).await });
        Ok(ended.context("the monitor runs on without a reader")??)
    }

    /// Waits for the next change of health, and checks that the new health is `expected`.
    fn next_change(&mut self, expected: Health) -> Result<HealthReport> {
        loop {
            let report = self.next()?;
            if report.changed {
                ensure!(report.health == expected, "{report:?} instead of {expected:?}");
                return Ok(report);
            }
        }
    }

    fn next(&mut self) -> Result<HealthReport> {
        let next = async { timeout(START_TIMEOUT, self.reports.recv()).await };
        self.runtime.block_on(next).context("no report")?.context("the monitor ended")
    }
}

fn client(namenode: &NameNode, user: &str) -> Watched {
    let address = namenode.rpc_address();
    let target = Target::new(address.ip().to_string(), address.port());
    let options = CallOptions::new(Some(user.to_owned())).without_retries();
    Watched::new(NameNodeId::new("ns1", namenode.id()), target, &options)
}

// FC-059
async fn reports_what_its_threads_do(namenode: &NameNode) -> Result<()> {
    let address = namenode.http_address();
    let address = Target::new(address.ip().to_string(), address.port());
    let dump = ThreadDump { address, timeout: Duration::from_secs(20) }.fetch().await?;
    ensure!(dump.contains("IPC Server handler"), "no handlers in the dump:\n{dump}");
    Ok(())
}
