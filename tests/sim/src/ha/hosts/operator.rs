//! The commands of an operator, which run on a host of their own.

use std::error::Error;
use std::time::Duration;

use failover::namenode::{CallOptions, FaultKind};
use failover::rpc::PeerController;
use failover::settings::ControllerSettings;
use failover::types::NameNodeId;
use failover::zookeeper::ledger::{Confirmation, Pause};
use failover::zookeeper::{ZooKeeperLock, ZooKeeperSession};
use hadoop_conf::Configuration;
use hadoop_ipc::client::Target;
use hadoop_process::tools::time::now_ms;
use test_support::fault::Role;
use test_support::zookeeper::ZnodeSnapshot;
use tokio::sync::watch;
use tokio::time::sleep;

use crate::ha::kernel;
use crate::ha::record::{self, Event};
use crate::ha::topology::{
    CONTROLLER_PORT, NAMESERVICE, USER, namenode_host, namenode_id, operator_host,
};

/// The timeout of `hdfs haadmin -failover`.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Runs `hdfs haadmin -failover` in the background.
pub(in crate::ha) fn fail_over_to(role: Role) {
    kernel::start(operator_host(), "haadmin".to_owned(), async move {
        let target = Target::new(namenode_host(role).to_string(), CONTROLLER_PORT);
        let controller = PeerController::new(target, &CallOptions::new(Some(USER.to_owned())));
        record::event(Event::FailoverRequested);
        match controller.graceful_failover(FAILOVER_TIMEOUT).await {
            Ok(()) => record::event(Event::FailoverSucceeded(role)),
            Err(fault) => {
                if matches!(fault.kind, FaultKind::ServiceFailed | FaultKind::Remote) {
                    record::silent_event(Event::FailoverRefused);
                }
                record::note(fault);
            }
        }
        record::event(Event::FailoverReturned);
    });
}

/// Runs `zkfc-rs confirm-fenced` in the background.
pub(in crate::ha) fn confirm_fenced(conf: Configuration, role: Role, breadcrumb: &ZnodeSnapshot) {
    let confirmation = Confirmation {
        by: USER.to_owned(),
        at_ms: now_ms(),
        why: String::new(),
        namenode: NameNodeId::new(NAMESERVICE, namenode_id(role)),
        breadcrumb_version: breadcrumb.version,
        breadcrumb_mzxid: breadcrumb.mzxid,
    };
    kernel::start(operator_host(), "confirm-fenced".to_owned(), async move {
        let Ok(session) = open_session(&conf).await else { return };
        if session.ledger().confirm_fenced(confirmation).await.is_ok() {
            record::event(Event::FencingConfirmed(role));
        }
        session.close().await;
    });
}

async fn open_session(conf: &Configuration) -> Result<ZooKeeperSession, Box<dyn Error>> {
    let zookeeper = ControllerSettings::from_conf(conf)?.zookeeper;
    Ok(ZooKeeperLock::new(&zookeeper)?.session().await?)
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
    let session = open_session(conf).await?;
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
