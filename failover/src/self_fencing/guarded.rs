use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use rustix::process::Signal;
use tracing::{error, info, warn};

use super::guard::{Epochs, Guard, GuardDecision};
use crate::engine::Time;
use crate::namenode::NameNodeProcess;

/// The local NameNode, if it is guarded.
#[derive(Clone, Debug)]
pub(crate) struct GuardedNameNode {
    start: Instant,
    guarded: Arc<Mutex<Option<Guarded>>>,
    /// The reason why it is not guarded.
    obstacle: Arc<Mutex<Option<String>>>,
}

#[derive(Debug)]
struct Guarded {
    process: NameNodeProcess,
    guard: Guard,
    stopped_at: Option<Instant>,
}

impl Default for GuardedNameNode {
    fn default() -> Self {
        Self { start: Instant::now(), guarded: Arc::default(), obstacle: Arc::default() }
    }
}

impl GuardedNameNode {
    /// Lets a NameNode continue that this controller is about to make active: it holds the lock, and
    /// no other NameNode was active since.
    pub(crate) fn continue_to_activate(&self) {
        let _ = self.check(true);
    }

    /// Whether the NameNode is guarded, or the reason why not; `None` if it need not be.
    pub(crate) fn status(&self) -> Option<Result<(), String>> {
        let obstacle = self.obstacle.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if self.exists() { Some(Ok(())) } else { obstacle.map(Err) }
    }

    /// Returns whether the reason is a new one.
    pub(super) fn note_obstacle(&self, why: &str) -> bool {
        let mut obstacle = self.obstacle.lock().unwrap_or_else(PoisonError::into_inner);
        obstacle.replace(why.to_owned()).is_none_or(|before| before != why)
    }

    pub(super) fn now(&self) -> Time {
        Time::from_start(self.start.elapsed())
    }

    /// Lets the NameNode continue if it may. Returns whether it must stop.
    pub(super) fn check(&self, holds_lock: bool) -> bool {
        let now = self.now();
        self.change(|guarded| {
            let Some(one) = guarded else { return false };
            if holds_lock {
                one.guard.hold_lock(now);
            }
            if !one.process.is_running() {
                *guarded = None;
                return false;
            }
            let must_stop = one.guard.must_stop(now);
            if !must_stop {
                one.resume();
            }
            must_stop && one.stopped_at.is_none()
        })
    }

    pub(super) fn stop(&self) {
        let now = self.now();
        self.change(|guarded| {
            if let Some(one) = guarded
                && one.guard.must_stop(now)
            {
                one.stop();
            }
        });
    }

    pub(super) fn guard(&self, process: NameNodeProcess, epochs: Epochs) {
        let now = self.now();
        self.change(|guarded| match guarded {
            Some(one) if one.process == process => one.guard.learn(epochs, true),
            _ => {
                info!("the NameNode is guarded: it stops if this host is cut off");
                *guarded =
                    Some(Guarded { process, guard: Guard::new(now, epochs), stopped_at: None });
            }
        });
    }

    pub(super) fn judge(&self, epochs: &Epochs) -> GuardDecision {
        self.change(|guarded| {
            guarded.as_ref().map_or(GuardDecision::Unknown, |one| one.guard.judge(epochs))
        })
    }

    pub(super) fn hear(&self, asked: Time, epochs: &Epochs) {
        let now = self.now();
        let verdict = self.change(|guarded| {
            guarded.as_mut().map(|one| (one.guard.hear(asked, now, epochs), one.stopped_at))
        });
        match verdict {
            Some((GuardDecision::Unchanged, _)) => drop(self.check(false)),
            Some((GuardDecision::Superseded, Some(_))) => {
                self.kill("the JournalNodes have promised to take edits from another NameNode");
            }
            _ => {}
        }
    }

    pub(super) fn kill(&self, why: &str) {
        self.change(|guarded| {
            let Some(one) = guarded.take() else { return };
            error!("killing the NameNode: {why}");
            if let Err(problem) = one.process.signal(Signal::KILL) {
                error!("cannot kill the NameNode: {problem}");
            }
        });
    }

    pub(super) fn forget(&self) {
        self.change(|guarded| {
            if guarded.take_if(|one| one.stopped_at.is_none()).is_some() {
                info!("the NameNode is not guarded any more");
            }
        });
    }

    pub(super) fn exists(&self) -> bool {
        self.change(|guarded| guarded.is_some())
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.change(|guarded| guarded.as_ref().is_some_and(|one| one.stopped_at.is_some()))
    }

    fn change<T>(&self, change: impl FnOnce(&mut Option<Guarded>) -> T) -> T {
        change(&mut self.guarded.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Guarded {
    fn stop(&mut self) {
        match self.process.signal(Signal::STOP) {
            Ok(()) => {
                error!(
                    "the NameNode is stopped: neither ZooKeeper nor a majority of JournalNodes \
                     answers, and another NameNode may become active"
                );
                self.stopped_at = Some(Instant::now());
            }
            Err(problem) => error!("cannot stop the NameNode: {problem}"),
        }
    }

    fn resume(&mut self) {
        let Some(at) = self.stopped_at.take() else { return };
        match self.process.signal(Signal::CONT) {
            Ok(()) => warn!("the NameNode continues after {:.1} s", at.elapsed().as_secs_f32()),
            Err(problem) => error!("cannot continue the NameNode: {problem}"),
        }
    }
}
