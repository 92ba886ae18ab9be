use std::time::Duration;

use super::{Controller, Task};
use crate::election::{BackOff, Breadcrumb, ElectorState, Reason, Refusal, RequestId, Stuck, Time};
use crate::types::{ActiveNode, NameNodeId};

/// How long a fencing failure is reported after the last attempt. If this node has not retried
/// within this period, another node must have taken over.
const FAILURE_TTL: Duration = Duration::from_secs(600);

/// The record of failed fencing attempts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Fencing {
    unfenced: Option<Unfenced>,
    starting_since: Option<Time>,
    mismatches: BackOff,
    /// The breadcrumb whose NameNode an operator has confirmed to be down.
    confirmed_down: Option<Breadcrumb>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Unfenced {
    node: ActiveNode,
    breadcrumb: Breadcrumb,
    since: Time,
    last: Time,
    attempts: u32,
}

impl Fencing {
    pub(super) fn succeeded(&mut self) {
        *self = Self::default();
    }

    pub(super) fn is_confirmed_down(&self, breadcrumb: &Breadcrumb) -> bool {
        self.confirmed_down.as_ref() == Some(breadcrumb)
    }

    pub(super) fn mismatched(&mut self) -> Duration {
        self.mismatches.next()
    }

    /// Records a failure to fence the node named in the breadcrumb, and returns the number of
    /// failures so far.
    pub(super) fn note_unfenced(
        &mut self,
        now: Time,
        node: ActiveNode,
        breadcrumb: Breadcrumb,
    ) -> u32 {
        let before = self.unfenced.take().filter(|known| known.breadcrumb == breadcrumb);
        let (since, attempts) = before.map_or((now, 0), |known| (known.since, known.attempts));
        let attempts = attempts.saturating_add(1);
        self.unfenced = Some(Unfenced { node, breadcrumb, since, last: now, attempts });
        attempts
    }

    /// Returns the remaining time before the fencing methods may run on a NameNode that is
    /// starting.
    pub(super) fn note_starting(&mut self, now: Time, start_timeout: Duration) -> Duration {
        let since = *self.starting_since.get_or_insert(now);
        start_timeout.saturating_sub(now.since(since))
    }

    pub(super) fn waited_for_start(&self, now: Time, start_timeout: Duration) -> bool {
        self.starting_since.is_some_and(|since| now.since(since) >= start_timeout)
    }

    pub(super) fn stuck(&self, now: Time, alarm_after: u32) -> Option<Stuck> {
        let recent = |unfenced: &&Unfenced| now.since(unfenced.last) < FAILURE_TTL;
        let Unfenced { node, since, attempts, .. } = self.unfenced.as_ref().filter(recent)?;
        Some(Stuck {
            node: node.clone(),
            stuck_for: now.since(*since),
            attempts: *attempts,
            alarm: *attempts >= alarm_after,
        })
    }
}

impl Controller {
    pub(super) fn not_fenced(&mut self, node: ActiveNode, breadcrumb: Breadcrumb, why: String) {
        let attempts = self.fencing.note_unfenced(self.out.now, node.clone(), breadcrumb);
        self.out.explain(Reason::NotFenced { node: node.clone(), why: why.clone(), attempts });
        if attempts == self.settings.stuck_after
            && let Some(stuck) = self.fencing.stuck(self.out.now, self.settings.stuck_after)
        {
            self.out.explain(Reason::Stuck { node, stuck_for: stuck.stuck_for, attempts });
        }
        self.give_up(why, BackOff::FIRST);
    }

    /// Clears the failed fencing attempts if another node has ended the outage. A change of lock
    /// holder does not prove that, because several standbys may fail in turn to fence the old
    /// active NameNode.
    pub(super) fn lock_holder_active(&mut self, at: Time) {
        let is_newer = self.fencing.unfenced.as_ref().is_some_and(|unfenced| unfenced.last < at);
        if is_newer && self.elector.state == ElectorState::Standby {
            self.fencing = Fencing::default();
        }
    }

    pub(super) fn confirm(&mut self, request: RequestId, node: NameNodeId, caller: String) {
        match self.unfenced_breadcrumb() {
            Some((waiting, breadcrumb)) if waiting == node => {
                self.out.explain(Reason::Confirmed { node, caller });
                self.accept_confirmation(breadcrumb);
                self.out.reply(request, Ok(()));
            }
            other => {
                let waiting = other.map(|(waiting, _)| waiting);
                self.out.reply(request, Err(Refusal::NothingToConfirm { node, waiting }));
            }
        }
    }

    /// Returns the breadcrumb of the node that this node is fencing or has failed to fence.
    fn unfenced_breadcrumb(&self) -> Option<(NameNodeId, Breadcrumb)> {
        if let Some(Task::Activate(activation)) = &self.work.task
            && let Some((_, node, breadcrumb)) = activation.fencing()
        {
            return Some((node.id.clone(), breadcrumb.clone()));
        }
        let unfenced = self.fencing.unfenced.as_ref()?;
        Some((unfenced.node.id.clone(), unfenced.breadcrumb.clone()))
    }

    pub(super) fn set_script_running(&mut self, is_running: bool) {
        self.is_script_running = is_running;
        self.activate_if_confirmed();
    }

    fn accept_confirmation(&mut self, breadcrumb: Breadcrumb) {
        self.fencing.confirmed_down = Some(breadcrumb);
        self.activate_if_confirmed();
        if self.work.task.is_none() && self.out.cancel_timer(crate::election::Timer::Rejoin) {
            self.rejoin();
        }
    }
}
