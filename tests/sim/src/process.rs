use std::cell::RefCell;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Once;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::{Sender, channel};
use std::{io, thread};

use crate::Summary;

/// Runs each seed in its own process, `jobs` at a time, and passes `arguments` to each process. A
/// new process resets counters such as tokio's task IDs, which determine the order in which the
/// tasks of a killed host are dropped.
pub fn run_apart(
    program: &Path,
    seeds: std::ops::Range<u64>,
    jobs: usize,
    arguments: &[String],
    mut each: impl FnMut(Summary),
) -> io::Result<()> {
    let next = AtomicU64::new(seeds.start);
    let (ended, received) = channel();
    thread::scope(|scope| {
        for _ in 0..jobs {
            let (next, ended) = (&next, ended.clone());
            scope.spawn(move || work(program, next, seeds.end, arguments, &ended));
        }
        drop(ended);
        received.into_iter().try_for_each(|summary| summary.map(&mut each))
    })
}

fn work(
    program: &Path,
    next: &AtomicU64,
    end: u64,
    arguments: &[String],
    ended: &Sender<io::Result<Summary>>,
) {
    loop {
        let seed = next.fetch_add(1, Relaxed);
        if seed >= end || ended.send(one(program, seed, arguments)).is_err() {
            return;
        }
    }
}

fn one(program: &Path, seed: u64, arguments: &[String]) -> io::Result<Summary> {
    let mut command = Command::new(program);
    command.args(["--brief", "--seed", &seed.to_string()]).args(arguments);
    let output = command.stderr(Stdio::null()).output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    let last = text.lines().last().unwrap_or_default();
    last.parse().map_err(|error| io::Error::other(format!("seed {seed}: {error}")))
}

thread_local! {
    static LAST: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Starts recording panics. A panic inside a task only aborts that task, so no test would notice it
/// otherwise.
pub(crate) fn watch() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            LAST.with_borrow_mut(|last| last.get_or_insert_with(|| info.to_string()).truncate(500));
            before(info);
        }));
    });
    take();
}

/// Returns the first panic on this thread since the last call.
pub(crate) fn take() -> Option<String> {
    LAST.take()
}
