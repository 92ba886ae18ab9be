//! The commands of an operator, which run on a host of their own.

use std::error::Error;
use std::time::Duration;

use failover::coordination::LockSession;
use failover::coordination::ledger::Pause;
use failover::coordination::zookeeper::ZooKeeperLock;
use failover::namenode::CallOptions;
use failover::rpc::PeerController;
use failover::settings::ControllerSettings;
use hadoop_common::conf::Configuration;
use hadoop_common::tools::time::now_ms;
use hadoop_ipc::client::Target;
use test_support::fault::Role;
use tokio::sync::watch;
use tokio::time::sleep;

use crate::ha::kernel;
use crate::ha::record::{self, Event};
use crate::ha::topology::{CONTROLLER_PORT, USER, namenode_host, operator_host};

/// The timeout of `hdfs haadmin -failover`.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Runs `hdfs haadmin -failover` in the background.
pub(in crate::ha) fn fail_over_to(role: Role) {
    kernel::start(operator_host(), "haadmin".to_owned(), async move {
        let target = Target::new(namenode_host(role).to_string(), CONTROLLER_PORT);
        let controller = PeerController::new(target, &CallOptions::new(Some(USER.to_owned())));
        record::event(Event::FailoverRequested);
        if let Err(fault) = controller.graceful_failover(FAILOVER_TIMEOUT).await {
            record::note(fault);
        }
        record::event(Event::FailoverReturned);
    });
}

/// Starts an operator who pauses or resumes automatic failover whenever the returned value
/// changes, and who repeats a command that fails.
pub(in crate::ha) fn start_pausing(conf: Configuration) -> watch::Sender<bool> {
    let (wants_pause, mut wishes) = watch::channel(false);
    kernel::start(operator_host(), "operator".to_owned(), async move {
        while wishes.changed().await.is_ok() {
            let is_pause = *wishes.borrow_and_update();
            record::event(if is_pause { Event::PauseRequested } else { Event::ResumeRequested });
            while set_paused(&conf, is_pause).await.is_err() {
                sleep(RETRY_INTERVAL).await;
            }
            record::event(if is_pause { Event::Paused } else { Event::Resumed });
        }
    });
    wants_pause
}

async fn set_paused(conf: &Configuration, is_pause: bool) -> Result<(), Box<dyn Error>> {
    let settings = ControllerSettings::from_conf(conf)?;
    let session = ZooKeeperLock::new(&settings.zookeeper)?.session().await?;
    if is_pause {
        session
            .ledger()
            .pause(Pause { by: USER.to_owned(), at_ms: now_ms(), why: String::new() })
            .await?;
    } else {
        session.ledger().resume().await?;
    }
    session.close().await;
    Ok(())
}
