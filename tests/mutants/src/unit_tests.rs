//! Runs the unit tests of one crate in the copy of the source, with or without a mutant.

use std::collections::BTreeSet;
use std::process::Output;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use itertools::Itertools;

use crate::copy::SourceCopy;
use crate::simulation::{LIMITS, Mutant, values};
use crate::switches;

/// In a PID namespace, a mutant can neither signal a wrong process nor leave a process behind.
pub(crate) const ISOLATION: [&str; 5] =
    ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"];

const BASELINE_TIMEOUT: Duration = Duration::from_secs(300);

/// A test hangs if it exceeds three times its usual duration by this much.
const HANG_TIMEOUT: Duration = Duration::from_secs(5);

/// The run of one test without a mutant.
pub(crate) struct UnitTest {
    name: String,
    duration: Duration,
    /// The mutants that could change the run.
    reached: BTreeSet<usize>,
}

pub(crate) struct UnitTests<'a> {
    copy: &'a SourceCopy,
    directory: &'a str,
    program: String,
}

impl<'a> UnitTests<'a> {
    pub(crate) fn build(copy: &'a SourceCopy, package: &'a str) -> Result<Self> {
        let (directory, command) = match package {
            "simulation" => ("tests/sim", "scripts/sim test"),
            "hadoop_peers" => ("proto/peers", "cargo test --workspace --exclude simulation"),
            "hadoop_health" => ("proto/health", "cargo test --workspace --exclude simulation"),
            _ => (package, "cargo test --workspace --exclude simulation"),
        };
        let messages = copy
            .build(&format!("{command} --lib --no-run --message-format=json-render-diagnostics"))?;
        let prefix = format!("/out/{package}-");
        let program = messages.split('"').find(|path| path.contains(&prefix));
        let program = program.with_context(|| format!("cargo has built no tests of {package}"))?;
        Ok(Self { copy, directory, program: program.to_owned() })
    }

    fn run(&self, arguments: &[&str], switch: &str, timeout: Duration) -> Result<Output> {
        let mut command = self.copy.command("env");
        command.args(["--chdir", self.directory, "RUST_BACKTRACE=0", "prlimit"]).args(LIMITS);
        command.args(ISOLATION).arg("timeout").arg(timeout.as_secs().to_string());
        command.arg(&self.program).args(arguments).env(switches::VARIABLE, switch);
        command.output().context("cannot run the unit tests")
    }

    /// Returns the tests of a module, without the model checks, which take too long for each mutant.
    pub(crate) fn list(&self, module: &str) -> Result<Vec<String>> {
        let output = self.run(&[module, "--list", "--skip=model_tests"], "", BASELINE_TIMEOUT)?;
        ensure!(output.status.success(), "cannot list the tests; run as root: {output:?}");
        let text = String::from_utf8(output.stdout)?;
        Ok(text.lines().filter_map(|line| line.strip_suffix(": test")).map_into().collect())
    }

    pub(crate) fn baseline(&self, name: &str) -> Result<UnitTest> {
        let begun = Instant::now();
        let arguments = [name, "--exact", "--nocapture", "--quiet"];
        let output = self.run(&arguments, switches::REACHED, BASELINE_TIMEOUT)?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{name} fails without a mutant: {errors}");
        let text = String::from_utf8_lossy(&output.stdout);
        let reached = values(&text, switches::REACHED).filter_map(|it| it.parse().ok()).collect();
        Ok(UnitTest { name: name.to_owned(), duration: begun.elapsed(), reached })
    }

    /// Runs the tests that reach a mutant until one fails or hangs, and prints that test.
    pub(crate) fn catches(&self, mutant: &Mutant, tests: &[UnitTest]) -> Result<bool> {
        let Mutant { number, file, name } = mutant;
        let reaching = tests.iter().filter(|test| test.reached.contains(number));
        for test in reaching.sorted_by_key(|test| test.duration) {
            let timeout = test.duration * 3 + HANG_TIMEOUT;
            let run = || self.run(&[&test.name, "--exact"], &number.to_string(), timeout);
            // A single failure may be caused by a busy machine.
            if !run()?.status.success() && !run()?.status.success() {
                println!("caught\t{number}\t{file}: {name}\t{}", test.name);
                return Ok(true);
            }
        }
        Ok(false)
    }
}
