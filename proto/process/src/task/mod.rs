//! Tasks, random numbers and the wall clock, for code that also runs in the simulation.
//!
//! Without the feature `simulation`, these functions only call tokio, `rand` and the standard
//! library. In a simulation, a task belongs to the simulated process that spawned it, and the seed
//! determines when the task runs. Use `tokio::time::Instant` for monotonic time.

#[cfg(feature = "simulation")]
pub mod simulated;

use std::time::SystemTime;

use rand::SeedableRng;
use rand::rngs::StdRng;
use tokio::task::JoinHandle;

/// Spawns a task, as `tokio::spawn` does.
pub fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future<Output: Send + 'static> + Send + 'static,
{
    tokio::spawn(in_this_process(future))
}

/// Prepares a future for being spawned through a `JoinSet` or a `TaskTracker`.
pub fn in_this_process<F: Future>(future: F) -> impl Future<Output = F::Output> {
    #[cfg(feature = "simulation")]
    let future = simulated::Scheduled::new(simulated::current_process(), future);
    future
}

/// Runs blocking work on another thread. A simulation has one thread, and runs the work as a task.
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    #[cfg(feature = "simulation")]
    if simulated::scheduler().is_some() {
        return spawn(async move { work() });
    }
    tokio::task::spawn_blocking(work)
}

/// Returns a random number generator for shuffles and jitter. Do not use it for secrets.
pub fn rng() -> StdRng {
    #[cfg(feature = "simulation")]
    if let Some(scheduler) = simulated::scheduler() {
        return StdRng::seed_from_u64(scheduler.random());
    }
    StdRng::from_rng(&mut rand::rng())
}

/// Returns the time of day.
pub fn wall_clock() -> SystemTime {
    #[cfg(feature = "simulation")]
    if let Some(scheduler) = simulated::scheduler() {
        return scheduler.wall_clock();
    }
    SystemTime::now()
}
