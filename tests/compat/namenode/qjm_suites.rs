//! Hadoop's own suites for its quorum client, run unchanged against JournalNodes in separate
//! processes.
//!
//! The suites create JournalNodes as objects in their JVM; a stand-in for that class starts a
//! process instead (`tests/java/suites`). This changes three tests.
//!
//! TestQuorumJournalManager's testCrashBetweenSyncLogAndPersistPaxosData injects a failure between
//! two lines of Java's acceptRecovery. That cannot reach another process, so the test is left out.
//!
//! TestQJMWithFaults injects the same failure in addition to faults in the client. Only the faults
//! in the client remain.
//!
//! testSelectViaRpcAfterJNRestart requires that a restarted JournalNode has lost its cached edits,
//! so that the client must stream a file. `journalnode` serves the edits from its files
//! (`tailing.rs`, JN-102), so the test only runs with Hadoop's JournalNode.

use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};
use system_tests::hadoop::JournalNodeKind::{self, Rust};
use system_tests::hadoop::junit_suite;
use system_tests::process::{Launcher, PortLease, WorkDir, run_to_end};

use crate::kinds::or_java;

const SUITE_TIMEOUT: Duration = Duration::from_secs(900);
const PACKAGE: &str = "org.apache.hadoop.hdfs.qjournal.client";

/// The number of ports that a suite uses in turn. A cluster needs six, so a port is reused only ten
/// clusters later, when no client of its previous JournalNode is left.
const PORT_COUNT: usize = 60;

// JN-151
#[test]
fn quorum_journal_manager() {
    WorkDir::run("qjm_suites.quorum_journal_manager", |root| {
        let mut left_out = vec!["testCrashBetweenSyncLogAndPersistPaxosData"];
        if or_java(Rust) != JournalNodeKind::Java {
            left_out.push("testSelectViaRpcAfterJNRestart");
        }
        suite(root, "TestQuorumJournalManager", &left_out)
    });
}

// JN-151
#[test]
fn qjm_with_faults() {
    WorkDir::run("qjm_suites.qjm_with_faults", |root| {
        // That test starts about 600 JournalNodes. This takes seconds with `journalnode`, but 15
        // minutes with Hadoop's JournalNode.
        let java = or_java(Rust) == JournalNodeKind::Java;
        let left_out: &[&str] = if java { &["testRecoverAfterDoubleFailures"] } else { &[] };
        suite(root, "TestQJMWithFaults", left_out)
    });
}

// JN-151
#[test]
fn epochs_are_unique() {
    WorkDir::run("qjm_suites.epochs_are_unique", |root| suite(root, "TestEpochsAreUnique", &[]));
}

fn suite(root: &Path, class: &str, left_out: &[&str]) -> Result<()> {
    let conf = root.join("conf");
    fs::create_dir_all(&conf)?;
    fs::write(conf.join("log4j.properties"), LOG4J)?;
    let mut junit = junit_suite(&conf, &format!("{PACKAGE}.{class}"), left_out)?;
    // Hadoop's suites write below the folder they start in.
    junit.current_dir(root).env("JOURNALNODE_COMMAND", journalnode_command()?);
    let leases = (0..PORT_COUNT).map(|_| PortLease::take()).collect::<Result<Vec<_>>>()?;
    let ports: Vec<_> = leases.iter().map(|lease| lease.port().to_string()).collect();
    junit.env("JOURNALNODE_PORTS", ports.join(","));
    run_to_end(class, junit, &root.join("suite.log"), SUITE_TIMEOUT)
}

/// TestQuorumJournalManager turns TRACE on; its RPC dumps would be gigabytes.
const LOG4J: &str = "log4j.rootLogger=WARN,console\n\
    log4j.appender.console=org.apache.log4j.ConsoleAppender\n\
    log4j.appender.console.threshold=INFO\n\
    log4j.appender.console.layout=org.apache.log4j.PatternLayout\n\
    log4j.appender.console.layout.ConversionPattern=%d{ISO8601} %p %c{2}: %m%n\n";

/// Disables the index, which clients cannot see, to reduce a node's startup work.
const UNSEEN: [&str; 2] = ["-D", "dfs.journalnode.index.dir=off"];

/// Returns the command of a JournalNode, a word per line, with `@CONF@` where its conf folder goes.
fn journalnode_command() -> Result<String> {
    let mut command: Command = or_java(Rust).command(&Launcher::here(), Path::new("@CONF@"))?;
    command.args(UNSEEN);
    let words: Option<Vec<&str>> = std::iter::once(command.get_program())
        .chain(command.get_args())
        .map(OsStr::to_str)
        .collect();
    Ok(words.context("paths are UTF-8")?.join("\n"))
}
