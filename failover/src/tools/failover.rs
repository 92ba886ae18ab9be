//! `zkfc-rs failover`: lets a standby catch up, and then performs a planned failover to it.

use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use clap::Args;
use hadoop_conf::is_majority_lost;
use hadoop_health::model::{NameserviceInfo, Readiness};
use hadoop_ipc::client::ClientError;
use hadoop_peers::file_system::roll_edits;
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::namenode::NameNodePages;
use hadoop_peers::state::SyncState;
use hadoop_process::tools::ToolExit;
use hadoop_process::tools::terminal::line;
use serde_json::json;
use tokio::time::sleep;

use super::Context;
use crate::monitor::cluster::TOOL_REQUEST_TIMEOUT;
use crate::namenode::{CallOptions, longest_transition, rpc_target};
use crate::rpc::PeerController;
use crate::settings::{NameNodeSettings, timing};
use crate::types::NameNodeId;

/// The lag at which a standby counts as caught up, in transactions. Replaying this many takes well
/// under a second.
const MAX_LAG_TXNS: u64 = 5000;

/// The interval between edit log rolls. By default, a standby reads only finalized segments.
const ROLL_INTERVAL: Duration = Duration::from_secs(2);

const LAG_POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The number of polls without progress after which a standby has finished reading the edit log.
const IDLE_POLLS: u32 = 3;

/// A standby that lacks the segments of fewer rolls than this is keeping up.
const RECENT_ROLLS: usize = 2;

/// Chooses the moment of a failover. By default, a standby reads the edit log once a minute. On a
/// busy cluster its lag is never small, and is lowest right after such a pass.
#[derive(Default)]
struct CatchUp {
    /// The active NameNode's last transaction before each roll.
    rolls: Vec<u64>,
    standby_txid: u64,
    idle_polls: u32,
}

impl CatchUp {
    /// Records a poll, and returns whether waiting longer would gain nothing.
    fn observe(&mut self, active_txid: u64, standby_txid: u64) -> bool {
        self.idle_polls = if standby_txid == self.standby_txid { self.idle_polls + 1 } else { 0 };
        self.standby_txid = standby_txid;
        let unread = self.rolls.iter().filter(|rolled| **rolled > standby_txid).count();
        // A pass that began before the first roll leaves a whole roll period unread.
        let has_read_a_roll = unread < self.rolls.len();
        active_txid.saturating_sub(standby_txid) < MAX_LAG_TXNS
            || has_read_a_roll && (self.idle_polls >= IDLE_POLLS || unread < RECENT_ROLLS)
    }
}

/// Make a standby NameNode active, with the shortest possible pause for writers.
///
/// A standby must replay its missing edits before it can serve clients. This command therefore
/// rolls the edit log until the standby has caught up, and then requests a graceful failover from
/// the standby's controller. It also works with Hadoop's ZKFC. Run it as the HDFS superuser.
///
/// Exit status: 0 if the NameNode is active, 1 if the failover was refused or failed, 2 if the
/// command line or the configuration is invalid.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Example:
  sudo -u hdfs zkfc-rs failover nn2")]
pub(super) struct FailoverArgs {
    /// The NameNode to make active: nn2, or nameservice/nn2.
    namenode: String,
    /// The maximum time to wait for the standby to catch up before failing over anyway.
    #[arg(long, value_name = "SECONDS", default_value_t = 300)]
    wait: u64,
    /// Print one JSON object on standard output.
    #[arg(long)]
    json: bool,
}

pub(super) async fn run(context: &Context, options: &FailoverArgs) -> anyhow::Result<ToolExit> {
    let (settings, target) = context.namenode(&options.namenode)?;
    let find = |id: &NameNodeId| settings.good_namenodes().find(|one| one.id == *id);
    let names = || settings.good_namenodes().map(|one| one.id.namenode.as_str());
    let target = find(&target).with_context(|| {
        format!(
            "NameNode {target} is not configured; choose one of: {}",
            names().collect::<Vec<_>>().join(", ")
        )
    })?;
    let calls = match context.calls() {
        Ok(calls) => calls,
        Err(why) => bail!("cannot authenticate: {why}"),
    };
    let result = match check_target(&context.poll_nameservice(settings).await.info, &target.id) {
        Ok(active) => match active.and_then(|active| find(&active)) {
            Some(active) => fail_over(context, options, &calls, active, target).await?,
            None => Ok(format!("{} is already active", target.id)),
        },
        Err(refusal) => Err(refusal),
    };
    let (is_active, text) = (result.is_ok(), result.unwrap_or_else(|failure| failure));
    if options.json {
        let namenode = target.id.to_string();
        println!("{}", json!({ "namenode": namenode, "active": is_active, "message": text }));
    } else if is_active {
        print!("{}", line(text));
    } else {
        eprint!("{}", line(format_args!("zkfc-rs: {text}")));
    }
    Ok(if is_active { ToolExit::Clean } else { ToolExit::Found })
}

/// Returns the NameNode to fail over from, or `None` if the target is already active. An error
/// gives the reason for refusing the failover.
fn check_target(
    nameservice: &NameserviceInfo,
    target: &NameNodeId,
) -> Result<Option<NameNodeId>, String> {
    let refuse = |why: String| Err(format!("not failing over to {target}: {why}"));
    let Some(standby) = nameservice.namenode(&target.namenode) else {
        return refuse("the NameNode is not configured in the site files".to_owned());
    };
    match (&standby.role, &standby.readiness, &standby.controller.listens) {
        (Err(why), ..) => refuse(format!("the NameNode's state is unknown: {why}")),
        (Ok(NameNodeState::Active), ..) => Ok(None),
        _ if standby.has_diverged => refuse(
            "the NameNode has diverged from the journal, so data could be lost. See \
             `zkfc-rs status`"
                .to_owned(),
        ),
        _ if standby.may_have_diverged() => refuse(
            "the NameNode may have missed a rollback, so data could be lost. Try again when \
             `zkfc-rs status` shows it as ready"
                .to_owned(),
        ),
        (Ok(NameNodeState::Initializing), ..) => refuse(
            "the NameNode is still starting. Try again when `zkfc-rs status` shows it as ready"
                .to_owned(),
        ),
        (Ok(NameNodeState::Observer), ..) => refuse(
            "the NameNode is an observer. Run `hdfs haadmin -transitionToStandby --forcemanual` \
             first"
                .to_owned(),
        ),
        (_, Ok(Readiness::NotReady(why)), _) => refuse(format!(
            "the NameNode is not ready, so writes would fail: {}. Try again when `zkfc-rs status` \
             shows it as ready",
            why.trim().trim_end_matches('.')
        )),
        (_, _, Err(why)) => refuse(format!("the NameNode's controller is unreachable: {why}")),
        _ => match (nameservice.active(), nameservice.journal.unresolved_node()) {
            (None, _) => {
                refuse("no other NameNode is known to be active. See `zkfc-rs status`".to_owned())
            }
            (_, Some(node)) => refuse(format!(
                "the name of JournalNode {} does not resolve, so both NameNodes could abort. \
                 Restore the name in DNS or /etc/hosts first",
                node.address
            )),
            _ if nameservice.may_be_in_transition => {
                refuse("another failover may be in progress. See `zkfc-rs status`".to_owned())
            }
            _ if nameservice.journal.mismatch().is_some() => {
                refuse("this host cannot check the JournalNodes. See `zkfc-rs status`".to_owned())
            }
            _ if nameservice.journal.has_lost_writer_quorum() => refuse(
                "the active NameNode has excluded too many JournalNodes, and would abort. See \
                 `zkfc-rs status`"
                    .to_owned(),
            ),
            _ if lacks_nodes_in_service(nameservice) => refuse(
                "too many JournalNodes are out of service or excluded, so a NameNode could abort. \
                 See `journalnode status`"
                    .to_owned(),
            ),
            (Some(active), None) => match &standby.obstacle {
                // Other obstacles may be transient, but such a standby would abort.
                Some(why) if standby.controller.host_faults.start_obstacle(None).is_some() => {
                    refuse(format!("{why}. See `zkfc-rs status`"))
                }
                _ => Ok(Some(NameNodeId::new(&target.nameservice, &*active.id))),
            },
        },
    }
}

/// Whether no majority of the JournalNodes can finalize the open segment and start another.
fn lacks_nodes_in_service(nameservice: &NameserviceInfo) -> bool {
    let unusable = [SyncState::OutOfService, SyncState::Excluded, SyncState::NotFormatted];
    let lost: usize = unusable.into_iter().map(|state| nameservice.journal.count(state)).sum();
    lost > 0 && is_majority_lost(lost, nameservice.journal.nodes.len())
}

async fn fail_over(
    context: &Context,
    options: &FailoverArgs,
    calls: &CallOptions,
    active: &NameNodeSettings,
    target: &NameNodeSettings,
) -> anyhow::Result<Result<String, String>> {
    let transitions = timing::transitions(&context.conf)?;
    let wait = Duration::from_secs(options.wait);
    if let Err(why) = warm_up(context, calls, active, target, wait).await {
        progress(format_args!("{why}; failing over anyway"));
    }
    progress(format_args!("failing over from {} to {}", active.id, target.id));
    let begun = Instant::now();
    // This is only an upper bound: the controller's own timeouts end the call earlier.
    let limit =
        longest_transition(transitions.new_active_timeout + transitions.graceful_fence_timeout);
    let controller = PeerController::new(rpc_target(&target.zkfc_address()), calls);
    Ok(match controller.graceful_failover(limit).await {
        Ok(()) => {
            let seconds = begun.elapsed().as_secs_f32();
            Ok(format!("{} is active; the failover took {seconds:.1} s", target.id))
        }
        Err(fault) => Err(format!(
            "the failover to {} failed: {fault}. See `zkfc-rs status` for the current state",
            target.id
        )),
    })
}

/// Rolls the edit log until the target has caught up. An error says why the wait ended early.
async fn warm_up(
    context: &Context,
    calls: &CallOptions,
    active: &NameNodeSettings,
    target: &NameNodeSettings,
    wait: Duration,
) -> Result<(), String> {
    let credentials = context.credentials();
    let pages = [active, target].map(|one| {
        NameNodePages::new(one.web_servers().collect(), TOOL_REQUEST_TIMEOUT, &credentials)
    });
    let (name, begun, mut rolled) = (&target.id.namenode, Instant::now(), None::<Instant>);
    let mut catch_up = CatchUp::default();
    loop {
        let (active_txid, standby_txid) = txids_of(&pages)
            .await
            .map_err(|why| format!("cannot determine the lag of {name}: {why}"))?;
        let lag = active_txid.saturating_sub(standby_txid);
        if catch_up.observe(active_txid, standby_txid) {
            progress(format_args!(
                "{name} is close enough for a failover (transaction lag: {lag})"
            ));
            return Ok(());
        }
        if begun.elapsed() >= wait {
            return Err(format!(
                "{name} still lags by {lag} transactions after {} s",
                wait.as_secs()
            ));
        }
        if rolled.is_none_or(|at| at.elapsed() >= ROLL_INTERVAL) {
            progress(format_args!("{name} lags by {lag} transactions; rolling the edit log"));
            catch_up.rolls.push(active_txid);
            rolled = Some(Instant::now());
            let address = rpc_target(&active.service_address);
            let failed = |error: ClientError| {
                format!("cannot roll the edit log: {}", hadoop_peers::reason(&error))
            };
            roll_edits(address, calls.identity.clone()).await.map_err(failed)?;
        }
        sleep(LAG_POLL_INTERVAL).await;
    }
}

async fn txids_of([active, target]: &[NameNodePages; 2]) -> Result<(u64, u64), String> {
    let (active, target) = tokio::try_join!(active.figures(), target.figures())?;
    let txids = active.last_txid.zip(target.last_txid);
    txids.ok_or_else(|| "one of the NameNodes did not report its last transaction ID".to_owned())
}

/// Prints progress to standard error, so that standard output contains only the result.
fn progress(text: impl std::fmt::Display) {
    eprint!("{}", line(text));
}

#[cfg(test)]
mod tests {
    use hadoop_peers::state::{JournalNodeInfo, PollError, PollErrorKind};

    use super::*;
    use crate::monitor::cluster::tests::{healthy, nn1_down};

    #[test]
    fn a_busy_standby_is_ready_after_its_first_pass_that_includes_a_roll() {
        let first_ready = |standby: &[u64]| {
            let mut catch_up = CatchUp { rolls: vec![100, 200, 300, 400], ..CatchUp::default() };
            standby.iter().position(|txid| catch_up.observe(1_000_000, *txid))
        };
        assert_eq!(first_ready(&[10, 50, 50, 50, 50, 50]), None);
        assert_eq!(first_ready(&[50, 100, 200, 200, 200, 200]), Some(5));
        assert_eq!(first_ready(&[50, 100, 200, 300]), Some(3));
    }

    #[test]
    fn only_a_ready_standby_with_a_controller_is_a_target() {
        let [nn1, nn2] = ["nn1", "nn2"].map(|id| NameNodeId::new("nsd1907", id));
        assert_eq!(check_target(&healthy().info, &nn2), Ok(Some(nn1.clone())));
        assert_eq!(check_target(&healthy().info, &nn1), Ok(None));
        let refusal = |change: fn(&mut NameserviceInfo, NameserviceInfo)| {
            let mut info = healthy().info;
            change(&mut info, nn1_down().info);
            check_target(&info, &nn2).unwrap_err()
        };
        let safe_mode = refusal(|info, down| info.namenodes[1] = down.namenodes[1].clone());
        assert!(safe_mode.contains("is in safemode. Try again"), "{safe_mode}");
        let loading = refusal(|info, _| info.namenodes[1].role = Ok(NameNodeState::Initializing));
        assert!(loading.contains("is still starting"), "{loading}");
        let unreachable = refusal(|info, down| {
            info.namenodes[1].controller = down.namenodes[0].controller.clone();
        });
        assert!(unreachable.contains("controller is unreachable"), "{unreachable}");
        let unresolved = refusal(|info, _| {
            info.journal.nodes = vec![JournalNodeInfo::default(); 3];
            info.journal.nodes[2].state = Err(PollError::new(PollErrorKind::Unresolved, ""));
        });
        assert!(unresolved.contains("does not resolve"), "{unresolved}");
        let excluded = refusal(|info, _| {
            info.journal.nodes =
                vec![JournalNodeInfo { state: Ok(SyncState::Excluded), ..Default::default() }; 3];
        });
        assert!(excluded.contains("excluded too many"), "{excluded}");
        let unusable = refusal(|info, _| {
            let states = [SyncState::InSync, SyncState::OutOfService, SyncState::Excluded];
            let node = |state| JournalNodeInfo { state: Ok(state), ..Default::default() };
            info.journal.nodes = states.map(node).into();
        });
        assert!(unusable.contains("out of service"), "{unusable}");
        let diverged = refusal(|info, _| info.namenodes[1].has_diverged = true);
        assert!(diverged.contains("has diverged"), "{diverged}");
        let suspected = refusal(|info, _| {
            info.namenodes[1].controller.host_faults.is_rollback_suspected = true;
        });
        assert!(suspected.contains("may have missed a rollback"), "{suspected}");
        let alone = refusal(|info, down| info.namenodes[0] = down.namenodes[0].clone());
        assert!(alone.contains("no other NameNode is known"), "{alone}");
    }
}
