//! `zkfc-rs pause`, `resume` and `confirm-fenced`. Each command stores or deletes an operator's
//! request in ZooKeeper, where the controllers watch for it, so no controller needs an open port.

use std::io::{stderr, stdin};

use anyhow::bail;
use clap::Args;
use hadoop_ipc::client::Target;
use hadoop_process::tools::terminal::{line, printable};
use hadoop_process::tools::{ToolExit, report, time};
use serde_json::json;
use thiserror::Error;

use super::Context;
use super::cluster::{ElectionView, NodeRecord};
use super::context::with_ledger;
use crate::cli::confirm;
use crate::monitor::cluster::TOOL_REQUEST_TIMEOUT;
use crate::namenode::{NameNode, ServiceStatus};
use crate::types::{NameNodeId, ServiceState};
use crate::zookeeper::ledger::{Confirmation, Pause};

/// Pause automatic failover until `resume` is run.
///
/// NameNodes keep their HA state, even if the active NameNode fails. Hadoop's ZKFC ignores the
/// pause.
///
/// Exit status: 0 if automatic failover is now paused, 2 if ZooKeeper could not be updated.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Example:
  zkfc-rs pause --reason 'new disks'")]
pub(crate) struct PauseOptions {
    /// The reason for the pause, shown to other operators.
    #[arg(long, value_name = "TEXT", default_value = "")]
    reason: String,
    /// The nameservice. Required if more than one is configured.
    #[arg(long, value_name = "NAME")]
    nameservice: Option<String>,
    /// Print the result as one JSON object.
    #[arg(long)]
    json: bool,
}

/// Resume automatic failover after `pause`.
///
/// Exit status: 0 if automatic failover was resumed or was not paused, 2 if ZooKeeper could not be
/// updated.
#[derive(Clone, Debug, Args)]
pub struct ResumeOptions {
    /// The nameservice. Required if more than one is configured.
    #[arg(long, value_name = "NAME")]
    nameservice: Option<String>,
    /// Print the result as one JSON object.
    #[arg(long)]
    json: bool,
}

pub(super) async fn pause(context: &Context, options: &PauseOptions) -> anyhow::Result<ToolExit> {
    let settings = context.nameservice(options.nameservice.as_deref())?;
    let paused = with_ledger(settings, async |ledger| {
        let paused =
            Pause { by: context.operator(), at_ms: time::now_ms(), why: options.reason.clone() };
        ledger.pause(paused.clone()).await.map(|()| paused)
    })
    .await?;
    let text = format!(
        "automatic failover of {} is paused; run `zkfc-rs resume` to re-enable it",
        settings.name
    );
    print(options.json, json!({ "nameservice": settings.name, "paused": paused }), &text);
    Ok(ToolExit::Clean)
}

pub(super) async fn resume(context: &Context, options: &ResumeOptions) -> anyhow::Result<ToolExit> {
    let settings = context.nameservice(options.nameservice.as_deref())?;
    let was = with_ledger(settings, async |ledger| {
        let paused = ledger.paused().await?;
        ledger.resume().await.map(|_| paused)
    })
    .await?;
    let text = match &was {
        Some(was) => format!(
            "automatic failover of {} has been resumed; it was paused by {} at {}",
            settings.name,
            was.by,
            time::utc(was.at_ms)
        ),
        None => format!("automatic failover of {} was not paused", settings.name),
    };
    print(options.json, json!({ "nameservice": settings.name, "paused": null, "was": was }), &text);
    Ok(ToolExit::Clean)
}

fn print(as_json: bool, value: serde_json::Value, text: &str) {
    if as_json {
        println!("{value}");
    } else {
        print!("{}", line(text));
    }
}

/// Confirm that an old active NameNode is down and does not need to be fenced.
///
/// Another NameNode can then become active. Use this command if the old NameNode's host is powered
/// off and no fencing method can reach it. The confirmation applies only to the current breadcrumb
/// in ZooKeeper, and can be used only once.
///
/// Exit status: 0 if the confirmation was stored, 1 if it was refused or you declined at the
/// prompt, 2 if ZooKeeper could not be updated.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Example:
  zkfc-rs confirm-fenced nn1 --reason 'power is off'")]
pub(crate) struct ConfirmOptions {
    /// The NameNode: nn1, or nameservice/nn1.
    namenode: String,
    /// How you know that the NameNode is down, shown to other operators.
    #[arg(long, value_name = "TEXT", default_value = "")]
    reason: String,
    /// Skip the confirmation prompt.
    #[arg(long)]
    yes: bool,
    /// Print the result as one JSON object.
    #[arg(long)]
    json: bool,
}

pub(super) async fn confirm_fenced(
    context: &Context,
    options: &ConfirmOptions,
) -> anyhow::Result<ToolExit> {
    let (settings, namenode) = context.namenode(&options.namenode)?;
    let snapshot = context.poll_nameservice(settings).await;
    let is_active = snapshot.info.namenode(&namenode.namenode).is_some_and(|node| node.is_active());
    let breadcrumb = match breadcrumb_to_confirm(&snapshot.election, &namenode, is_active) {
        Ok(breadcrumb) => breadcrumb,
        Err(Refusal::Unknown(why)) => bail!(why),
        Err(refusal) => {
            report("zkfc-rs", refusal);
            return Ok(ToolExit::Found);
        }
    };
    let answer = query_status(context, breadcrumb).await;
    if matches!(&answer, Ok(status) if status.state == ServiceState::Active) {
        report("zkfc-rs", Refusal::Active(namenode));
        return Ok(ToolExit::Found);
    }
    eprintln!("{}", risk(breadcrumb, &answer));
    if !options.yes && !is_confirmed(&namenode) {
        eprintln!("nothing was changed");
        return Ok(ToolExit::Found);
    }
    let confirmation = Confirmation {
        by: context.operator(),
        at_ms: time::now_ms(),
        why: options.reason.clone(),
        namenode,
        breadcrumb_version: breadcrumb.version,
        breadcrumb_mzxid: breadcrumb.mzxid,
    };
    with_ledger(settings, async |ledger| ledger.confirm_fenced(confirmation.clone()).await).await?;
    if options.json {
        println!("{}", json!({ "nameservice": settings.name, "confirmed_fenced": confirmation }));
    } else {
        let namenode = confirmation.namenode;
        println!(
            "{namenode} is now considered fenced; a controller uses this confirmation once its own \
             attempt to fence has failed and no fencing script is running"
        );
    }
    Ok(ToolExit::Clean)
}

/// Queries the NameNode at the address in the breadcrumb, which may differ from the configured one.
async fn query_status(context: &Context, breadcrumb: &NodeRecord) -> Result<ServiceStatus, String> {
    let node = breadcrumb.node.as_ref().map_err(Clone::clone)?;
    let port = u16::try_from(node.port)
        .map_err(|_| format!("{} is not a valid port number", node.port))?;
    let target = Target::new(&node.hostname, port);
    let namenode = NameNode::new(node.id.clone(), target, &context.calls()?);
    namenode.get_service_status(TOOL_REQUEST_TIMEOUT).await.map_err(|fault| fault.message)
}

/// Describes the effect and the risk of the confirmation, for the prompt.
fn risk(breadcrumb: &NodeRecord, answer: &Result<ServiceStatus, String>) -> String {
    let answer = match answer {
        Ok(status) => {
            format!("the NameNode is responding and reports its state as {}", status.state)
        }
        Err(why) => printable(why).into_owned(),
    };
    format!(
        "The breadcrumb refers to {} and was written at {}.\nCurrent status: {answer}.\nIf this \
         NameNode is still running, it will serve stale reads until the JournalNodes reject\nits \
         next write. If the shared edits are not stored on JournalNodes, both NameNodes \
         would\nwrite and the namespace would be lost.\nMake sure that the process has exited or \
         its host is powered off.",
        printable(&breadcrumb.text()),
        time::utc(breadcrumb.written_ms),
    )
}

fn is_confirmed(namenode: &NameNodeId) -> bool {
    let question = format!("Are you sure that {namenode} is down?");
    confirm(&question, stdin().lock(), stderr()).unwrap_or(false)
}

/// The reason for refusing an operator's confirmation.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Refusal {
    /// The NameNode is active.
    #[error(
        "{0} is responding and reports that it is active. Stop the NameNode first; confirming it \
         as fenced now would leave two active NameNodes (split-brain)"
    )]
    Active(NameNodeId),
    /// There is no breadcrumb, so no NameNode needs fencing.
    #[error("there is no breadcrumb, so no NameNode needs to be fenced")]
    NoBreadcrumb,
    /// The breadcrumb names another NameNode, or cannot be decoded.
    #[error("the breadcrumb refers to {0}; only that NameNode needs to be fenced")]
    AnotherOne(String),
    /// The NameNode's controller holds the lock, so that controller is running and no other
    /// NameNode is taking over.
    #[error("{0} does not need to be fenced, because its controller is running and holds the lock")]
    HoldsLock(NameNodeId),
    /// ZooKeeper could not be read.
    #[error("{0}")]
    Unknown(String),
}

/// Returns the breadcrumb that a confirmation for this NameNode applies to, or the reason to refuse
/// the confirmation.
pub(crate) fn breadcrumb_to_confirm<'a>(
    election: &'a Result<ElectionView, String>,
    namenode: &NameNodeId,
    is_active: bool,
) -> Result<&'a NodeRecord, Refusal> {
    let election = election.as_ref().map_err(|why| Refusal::Unknown(why.clone()))?;
    let breadcrumb = election.breadcrumb.as_ref().ok_or(Refusal::NoBreadcrumb)?;
    if !breadcrumb.node.as_ref().is_ok_and(|node| node.id == *namenode) {
        return Err(Refusal::AnotherOne(breadcrumb.text()));
    }
    if is_active {
        return Err(Refusal::Active(namenode.clone()));
    }
    match election.holder() {
        Some(holder) if holder.id == *namenode => Err(Refusal::HoldsLock(namenode.clone())),
        _ => Ok(breadcrumb),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::cluster::tests::{healthy, nn1_down};

    #[test]
    fn a_confirmation_cannot_contradict_a_namenode() {
        let (nn1, nn2) = (NameNodeId::new("nsd1907", "nn1"), NameNodeId::new("nsd1907", "nn2"));
        let (active, down) = (healthy().election, nn1_down().election);
        assert_eq!(breadcrumb_to_confirm(&active, &nn1, true), Err(Refusal::Active(nn1.clone())));
        assert_eq!(breadcrumb_to_confirm(&down, &nn1, false).map(|found| found.version), Ok(3));
        let other = breadcrumb_to_confirm(&down, &nn2, false).unwrap_err();
        assert_eq!(other, Refusal::AnotherOne("nsd1907/nn1 at nn01:8020".to_owned()));
        let mut alive = nn1_down();
        alive.election.as_mut().unwrap().lock = healthy().election.unwrap().lock;
        assert_eq!(
            breadcrumb_to_confirm(&alive.election, &nn1, false),
            Err(Refusal::HoldsLock(nn1.clone()))
        );
        let mut clean = nn1_down();
        clean.election.as_mut().unwrap().breadcrumb = None;
        assert_eq!(breadcrumb_to_confirm(&clean.election, &nn1, false), Err(Refusal::NoBreadcrumb));
    }
}
