//! The interface through which a simulation schedules the tasks of its processes.

use std::cell::Cell;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::SystemTime;

thread_local! {
    static SCHEDULER: Cell<Option<&'static dyn Scheduler>> = const { Cell::new(None) };
    static CURRENT_PROCESS: Cell<Option<ProcessId>> = const { Cell::new(None) };
}

/// The ID of a simulated process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProcessId(pub usize);

/// The scheduler of a simulation.
pub trait Scheduler {
    /// Decides whether a task of this process may run now.
    fn poll_turn(&self, process: ProcessId, cx: &mut Context<'_>) -> Poll<()>;

    /// Returns the next number that the seed produces.
    fn random(&self) -> u64;

    /// Returns the simulated time of day.
    fn wall_clock(&self) -> SystemTime;
}

/// Makes this thread part of a simulation.
pub fn install(scheduler: &'static dyn Scheduler) {
    SCHEDULER.set(Some(scheduler));
}

pub(super) fn scheduler() -> Option<&'static dyn Scheduler> {
    SCHEDULER.get()
}

/// Returns the simulated process whose task is running.
pub fn current_process() -> Option<ProcessId> {
    CURRENT_PROCESS.get()
}

/// A future that is polled only when the scheduler lets its process run.
pub struct Scheduled<F> {
    process: Option<ProcessId>,
    future: Pin<Box<F>>,
}

impl<F> Scheduled<F> {
    /// Assigns a future to a process. Without a process, the future is polled as usual.
    pub fn new(process: Option<ProcessId>, future: F) -> Self {
        Self { process, future: Box::pin(future) }
    }
}

impl<F: Future> Future for Scheduled<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        if let Some((scheduler, process)) = scheduler().zip(self.process) {
            ready!(scheduler.poll_turn(process, cx));
        }
        let outer = CURRENT_PROCESS.replace(self.process);
        let polled = self.future.as_mut().poll(cx);
        CURRENT_PROCESS.set(outer);
        polled
    }
}
