mod lease_expiry;
mod old_active;
mod step_log;
mod steps;

use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use hadoop_process::task;
use old_active::OldActive;
use steps::Attempt;
use tokio::time::sleep;

use super::handle::Inputs;
use super::namenodes::NameNodes;
use crate::election::FenceOutcome;
use crate::fence::Fencer;
use crate::fence::sequence::{Action, Progress, Sequence, Step};
use crate::types::ActiveNode;
use crate::zookeeper::ZooKeeperSession;

/// How long `sshfence` runs before the epoch is raised. If the host is up, the method usually
/// succeeds within this time, and the epoch is left unchanged.
const SSH_HEAD_START: Duration = Duration::from_millis(400);

/// Fences one old active NameNode (`ZKFailoverController.doFence`), in the order that [`sequence`]
/// decides.
///
/// Nothing is fenced if a majority of JournalNodes is unreachable, because the promotion would
/// fail. Dropping the future terminates all child processes, except for an operator's script.
pub(super) struct Fencing {
    pub(super) namenodes: Arc<NameNodes>,
    pub(super) node: ActiveNode,
    /// Whether to run the fencing methods even if the NameNode reports that it is still starting.
    pub(super) force_starting: bool,
    /// The session that holds the lock.
    pub(super) session: Option<Arc<ZooKeeperSession>>,
    /// The time since boot at which the lock was taken.
    pub(super) locked_at: Duration,
    /// How long outages have delayed the lock request.
    pub(super) delay: Duration,
    /// The channel through which the engine learns that a script is running.
    pub(super) inputs: Inputs,
}

impl Fencing {
    /// Fences the old active. Returns the outcome and a description of all attempts.
    pub(super) async fn run(self) -> (FenceOutcome, String) {
        if let Err(why) = self.namenodes.check_journal_quorum().await {
            return (FenceOutcome::Failed(why.clone()), why);
        }
        let namenodes = Arc::clone(&self.namenodes);
        let node = self.node.clone();
        let found = task::spawn_blocking(move || OldActive::find(&namenodes.settings, &node)).await;
        let old = match found {
            Ok(Ok(Some(old))) => old,
            Ok(Ok(None)) => {
                return (FenceOutcome::Ourselves, format!("{} is this host", self.node.hostname));
            }
            Ok(Err(why)) => return (FenceOutcome::Mismatched(why), String::new()),
            Err(died) => return (FenceOutcome::Failed(died.to_string()), String::new()),
        };
        let (outcome, tried) = self.fence(&old).await;
        match (old.difference, outcome) {
            (None, outcome) => (outcome, tried),
            (Some(difference), FenceOutcome::Failed(why)) => {
                (FenceOutcome::Failed(format!("{difference}; {why}")), tried)
            }
            (Some(difference), outcome) => (outcome, format!("{difference}; {tried}")),
        }
    }

    async fn fence(&self, old: &OldActive) -> (FenceOutcome, String) {
        let attempt = Attempt::new(self, old);
        let outcome = attempt.run_sequence().await;
        attempt.end_step("cancelled before it had a result");
        let outcome = match (outcome, &attempt.fencer) {
            (Some(outcome), _) => outcome,
            (None, Ok(_)) => FenceOutcome::Failed(attempt.report()),
            (None, Err(problem)) => {
                FenceOutcome::Failed(format!("cannot fence {}: {problem}", old.namenode.id))
            }
        };
        (outcome, attempt.report())
    }
}

impl Attempt<'_> {
    /// Returns `None` if all steps have failed.
    async fn run_sequence(&self) -> Option<FenceOutcome> {
        let mut sequence = Sequence::new(self.fencer.iter().flat_map(Fencer::kinds));
        let mut running = FuturesUnordered::new();
        loop {
            match sequence.next_action() {
                Some(Action::Run(step)) => {
                    if let Step::Ssh(index) = step {
                        running.push(
                            sleep(SSH_HEAD_START).map(move |()| Progress::Slow(index)).boxed(),
                        );
                    }
                    running.push(self.run_step(step, sequence.contact()).boxed());
                }
                Some(Action::ReserveLease) => running.push(self.reserve_lease().boxed()),
                Some(Action::ClaimLease) => running.push(self.claim_lease().boxed()),
                Some(Action::AwaitExpiry) => running.push(self.await_expiry().boxed()),
                Some(Action::Finish(outcome)) => return outcome,
                None => sequence.record(running.next().await?),
            }
        }
    }
}
