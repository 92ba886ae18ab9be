//! The part of the model in which an operator pauses automatic failover, and in which the
//! controllers check the lock periodically.

use super::world::World;
use crate::election::{Event, SessionEvent};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Supervision {
    Pause,
    Resume(usize),
    LoseNotification(usize),
    CheckLock(usize),
}

impl World {
    pub(super) fn supervision_actions(&self) -> Vec<Supervision> {
        let mut actions = Vec::new();
        if self.faults.pauses > 0 && self.is_quiet() {
            actions.push(Supervision::Pause);
        }
        for (n, node) in self.nodes.iter().enumerate() {
            if node.is_paused() {
                actions.push(Supervision::Resume(n));
            }
            if self.faults.lost_notifications > 0
                && let Some((_, Event::Session(_, SessionEvent::LockDeleted))) =
                    node.from_lock.front()
            {
                actions.push(Supervision::LoseNotification(n));
            }
            if self.faults.lock_checks > 0 || node.needs_lock_check && node.is_quiet(false) {
                actions.push(Supervision::CheckLock(n));
            }
        }
        actions
    }

    pub(super) fn act_supervision(&mut self, action: Supervision) {
        match action {
            Supervision::Pause => {
                self.faults.pauses -= 1;
                for n in 0..self.nodes.len() {
                    // An idle controller has received a health report since the last transition.
                    let state = self.nodes[n].controller.status().service_state;
                    self.handle(n, Event::Reported(state));
                    self.handle(n, Event::Pause { caller: String::new() });
                }
            }
            Supervision::Resume(n) => {
                self.handle(n, Event::Resume { caller: String::new() });
            }
            Supervision::LoseNotification(n) => {
                self.faults.lost_notifications -= 1;
                self.nodes[n].from_lock.pop_front();
                self.nodes[n].needs_lock_check = true;
            }
            Supervision::CheckLock(n) => {
                let node = &mut self.nodes[n];
                if node.needs_lock_check && node.is_quiet(false) {
                    node.needs_lock_check = false;
                } else {
                    self.faults.lock_checks -= 1;
                }
                self.handle(n, Event::LockCheckDue);
            }
        }
    }
}
