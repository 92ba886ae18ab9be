use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use super::packages::run;
use super::{ClassPath, Release, add_tickets};
use crate::process::Launcher;

const QUICK_OPTIONS: [&str; 7] = [
    "-Xms32m",
    "-Xmx320m",
    "-XX:TieredStopAtLevel=1",
    "-XX:+UseSerialGC",
    "-Xshare:auto",
    "-XX:+UnlockDiagnosticVMOptions",
    // Saves a tenth of the startup time.
    "-XX:-BytecodeVerificationRemote",
];

const JVM_OPTIONS: [&str; 5] = [
    // A killed JVM would leave its file in /tmp.
    "-XX:-UsePerfData",
    "-Djava.net.preferIPv4Stack=true",
    // Hadoop 3.4 uses reflection on java.lang, which Java 17 forbids by default.
    "--add-opens=java.base/java.lang=ALL-UNNAMED",
    // Standard output is for answers.
    "-Xlog:disable",
    "-Xlog:all=warning:stderr",
];

/// The setup of a JVM.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Jvm {
    /// Quick to start and small: for tests, which are about bytes, not throughput.
    Quick,
    /// The JVM's defaults, as Hadoop's scripts start it: both JIT compilers, and the default heap
    /// size and garbage collector.
    AsInstalled,
}

impl Jvm {
    pub(super) fn options(self) -> impl Iterator<Item = &'static str> {
        let quick = match self {
            Self::Quick => &QUICK_OPTIONS[..],
            Self::AsInstalled => &[],
        };
        quick.iter().chain(&JVM_OPTIONS).copied()
    }
}

/// Returns the command that runs the JUnit class `suite` of Hadoop without the tests `left_out`,
/// against the JournalNode processes that `JOURNALNODE_COMMAND` describes (`tests/java/suites`).
pub fn junit_suite(conf_dir: &Path, suite: &str, left_out: &[&str]) -> Result<Command> {
    let mut command = java_with_test_jars(Jvm::Quick, conf_dir)?;
    command.arg("RunSuite").arg(suite).args(left_out);
    Ok(command)
}

/// Returns the command that runs Hadoop's `NNThroughputBenchmark` once for each line of its input.
pub fn throughput_driver(conf_dir: &Path) -> Result<Command> {
    let mut command = java_with_test_jars(Jvm::AsInstalled, conf_dir)?;
    command.arg("org.apache.hadoop.hdfs.server.namenode.ThroughputDriver");
    Ok(command)
}

fn java_with_test_jars(jvm: Jvm, conf_dir: &Path) -> Result<Command> {
    let suites = ClassPath::of_suites()?;
    let class_path = format!("{}:{}", suites.entries(), conf_dir.display());
    let mut command = Launcher::here().command(suites.java());
    command.args(jvm.options()).arg("-cp").arg(class_path);
    command.env_remove("JAVA_TOOL_OPTIONS").env_remove("CLASSPATH");
    Ok(command)
}

/// Returns the command `java <main_class>` on Hadoop's class path with the site files of
/// `conf_dir`.
pub fn java(launcher: &Launcher, conf_dir: &Path, main_class: &str) -> Result<Command> {
    java_on(Jvm::Quick, launcher, conf_dir, main_class)
}

/// Like [`java()`], with the given JVM setup.
pub fn java_on(
    jvm: Jvm,
    launcher: &Launcher,
    conf_dir: &Path,
    main_class: &str,
) -> Result<Command> {
    let classes = ClassPath::of_hadoop(Release::of(conf_dir)?.hadoop)?;
    java_with(classes, jvm, launcher, conf_dir, main_class)
}

/// Returns the command that runs a ZooKeeper server with the logging of `conf_dir`; the
/// configuration file is still to be added.
pub fn zookeeper(launcher: &Launcher, conf_dir: &Path) -> Result<Command> {
    let classes = ClassPath::of_zookeeper(Release::of(conf_dir)?.zookeeper)?;
    let server = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
    java_with(classes, Jvm::Quick, launcher, conf_dir, server)
}

/// Returns the command that runs Hadoop's Router with the site files of `conf_dir`.
pub fn router(launcher: &Launcher, conf_dir: &Path) -> Result<Command> {
    let main_class = "org.apache.hadoop.hdfs.server.federation.router.DFSRouter";
    java_with(&ClassPath::of_router()?, Jvm::Quick, launcher, conf_dir, main_class)
}

fn java_with(
    classes: &ClassPath,
    jvm: Jvm,
    launcher: &Launcher,
    conf_dir: &Path,
    main_class: &str,
) -> Result<Command> {
    let mut words = words_with(classes, jvm, conf_dir)?.into_iter();
    let mut command = launcher.command(words.next().unwrap_or_default());
    command.args(words).arg(main_class);
    add_tickets(&mut command, conf_dir);
    command.env_remove("JAVA_TOOL_OPTIONS").env_remove("CLASSPATH");
    Ok(command)
}

/// Returns the `java` command line up to the main class.
pub fn java_words(conf_dir: &Path) -> Result<Vec<String>> {
    words_with(ClassPath::of_hadoop(Release::of(conf_dir)?.hadoop)?, Jvm::Quick, conf_dir)
}

fn words_with(classes: &ClassPath, jvm: Jvm, conf_dir: &Path) -> Result<Vec<String>> {
    // Jetty unpacks its pages there. They go when the site files do.
    let tmp = conf_dir.join("tmp");
    fs::create_dir_all(&tmp).with_context(|| format!("create {}", tmp.display()))?;
    let tmp = format!("-Djava.io.tmpdir={}", tmp.display());
    let class_path = format!("{}:{}", classes.entries(), conf_dir.display());
    let java = classes.java().display().to_string();
    let options = jvm.options().map(str::to_owned);
    let archive = classes.archive().filter(|_| jvm == Jvm::Quick);
    let archive = archive.map(|path| format!("-XX:SharedArchiveFile={}", path.display()));
    let options = [java].into_iter().chain(options).chain(archive);
    Ok(options.chain([tmp, "-cp".to_owned(), class_path]).collect())
}

/// Returns the archive for the class path `entries`, which begins with the jar `drivers`; made if
/// it is not there. With it a NameNode starts with about half the work. None where this Java makes
/// no such archives.
pub(super) fn class_archive(drivers: &Path, entries: &str) -> Result<Option<PathBuf>> {
    // The JVM refuses it where the jars are in another place, as in a cache that was moved.
    let archive =
        drivers.with_extension(format!("{:08x}.jsa", crc32fast::hash(entries.as_bytes())));
    if archive.exists() {
        return Ok(Some(archive));
    }
    let unfinished = drivers.with_extension("jsa.new");
    let folder = drivers.with_extension("daemons");
    let mut java = Command::new("java");
    java.env_remove("JAVA_TOOL_OPTIONS").env_remove("CLASSPATH");
    java.args(Jvm::Quick.options());
    java.arg(format!("-XX:ArchiveClassesAtExit={}", unfinished.display()));
    java.args(["-cp", entries, "EveryDaemon"]).arg(&folder);
    run(java, "java")?;
    fs::remove_dir_all(&folder).with_context(|| format!("remove {}", folder.display()))?;
    match fs::rename(&unfinished, &archive) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        renamed => renamed.map(|()| Some(archive)).context("keep the archive of classes"),
    }
}
