use std::fs;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

/// A command is repeated for this long, and its median time counts.
const REPEAT_TIME: Duration = Duration::from_secs(2);

/// Runs a command, prints its time and its peak memory, and returns the time.
pub fn time(label: &str, command: &Command, peer: Option<(&str, Duration)>) -> Result<Duration> {
    let memory = tempfile::NamedTempFile::new()?;
    let mut timed = Command::new("/usr/bin/time");
    timed.args(["-f", "%M", "-o"]).arg(memory.path());
    timed.arg(command.get_program()).args(command.get_args()).stdout(Stdio::null());
    let mut times = Vec::new();
    while times.iter().sum::<Duration>() < REPEAT_TIME {
        let begun = Instant::now();
        let output =
            timed.output().context("cannot run /usr/bin/time; install the package time")?;
        times.push(begun.elapsed());
        // The tools exit with 1 if they find something, such as a deletion or damage.
        let is_done = output.status.code().is_some_and(|code| code <= 1);
        ensure!(is_done, "{label}: {}", String::from_utf8_lossy(&output.stderr));
    }
    times.sort();
    let median = times[times.len() / 2];
    let kib: u64 = fs::read_to_string(memory.path())?.lines().last().unwrap_or("").parse()?;
    let ratio = peer.map_or(String::new(), |(name, time)| {
        format!("{:>7.2} times as fast as {name}", time.div_duration_f64(median))
    });
    println!("{label:<44} {:>8.3} s {:>6} MiB {ratio}", median.as_secs_f64(), kib >> 10);
    Ok(median)
}
