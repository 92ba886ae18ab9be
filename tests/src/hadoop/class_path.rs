use std::collections::BTreeMap;
use std::fs;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, anyhow};
use parking_lot::Mutex;
use rustix::fs::{FlockOperation, flock};

use super::java::class_archive;
use super::packages::{COMPLETE, Jars, fingerprint, installed_tool, java_dir, run};
use super::{Release, Version};
use crate::process::cache_dir;

/// Folders under `webapps` that a daemon's web server insists on finding. Hadoop ships the pages in
/// its release archive, not in its jars; `/jmx` and the servlets need none.
const WEB_PAGES: [&str; 4] = ["journal", "hdfs", "datanode", "static"];
/// The first release that is meant for Java 11 and later, and has the classes that
/// `tests/java/journal` uses.
const MODERN: Version = Version(3, 3, 0);

/// Jars of a release and this harness's Java classes, copied once per machine into a cache folder:
/// `$HDFS_HA_QUORUM_CACHE`, else `$XDG_CACHE_HOME/hdfs-ha-quorum`, else `~/.cache/hdfs-ha-quorum`.
#[derive(Debug)]
pub struct ClassPath {
    java: PathBuf,
    entries: String,
    archive: Option<PathBuf>,
}

/// The purpose of a class path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    Hadoop(Version),
    ZooKeeper(Version),
    Router,
    Suites,
}

impl ClassPath {
    /// Returns the jars for a Hadoop daemon or tool of that version, with the harness's own
    /// classes.
    pub fn of_hadoop(version: Version) -> Result<&'static Self> {
        Self::made_for(Purpose::Hadoop(version))
    }

    /// Returns the directory with the jars of a Hadoop version, and installs everything that
    /// [`Self::of_hadoop`] needs.
    pub fn hadoop_jars(version: Version) -> Result<PathBuf> {
        Self::of_hadoop(version)?;
        Ok(Jars::of_hadoop(version)?.main())
    }

    /// Returns the jars for a ZooKeeper server of that version.
    pub fn of_zookeeper(version: Version) -> Result<&'static Self> {
        let under_test = Release::UNDER_TEST;
        match version == under_test.zookeeper {
            true => Self::of_hadoop(under_test.hadoop),
            false => Self::made_for(Purpose::ZooKeeper(version)),
        }
    }

    /// Returns the jars of the Hadoop under test, followed by the jar of the Router.
    pub(super) fn of_router() -> Result<Self> {
        let hadoop = Self::of_hadoop(Release::UNDER_TEST.hadoop)?;
        let entries = format!("{}:{}", hadoop.entries, Self::made_for(Purpose::Router)?.entries);
        Ok(Self { java: hadoop.java.clone(), entries, archive: hadoop.archive.clone() })
    }

    /// Returns the test suites of the Hadoop under test, preceded by a stand-in for the class
    /// JournalNode.
    pub fn of_suites() -> Result<&'static Self> {
        Self::made_for(Purpose::Suites)
    }

    /// Returns the program that runs them.
    pub fn java(&self) -> &Path {
        &self.java
    }

    /// Returns the class data sharing archive of the daemons' classes, if this JVM supports one.
    pub fn archive(&self) -> Option<&Path> {
        self.archive.as_deref()
    }

    /// Returns the class path for `java -cp`. Append the site files after it, because the archive
    /// only applies to class paths with the same prefix.
    pub fn entries(&self) -> &str {
        &self.entries
    }

    /// Returns the class path of this machine, made if it is not there yet.
    fn made_for(purpose: Purpose) -> Result<&'static Self> {
        static MADE: Mutex<BTreeMap<Purpose, Result<&'static ClassPath, String>>> =
            Mutex::new(BTreeMap::new());
        let mut made = MADE.lock();
        let made = made.entry(purpose).or_insert_with(|| {
            let made = Self::materialise(purpose).map_err(|error| format!("{error:#}"))?;
            Ok(Box::leak(Box::new(made)))
        });
        made.as_ref().copied().map_err(|error| anyhow!("{error}"))
    }

    fn materialise(purpose: Purpose) -> Result<Self> {
        let cache = cache_dir()?;
        fs::create_dir_all(&cache).with_context(|| format!("create {}", cache.display()))?;
        // Test binaries run in parallel; the first one downloads, the others wait for it.
        let lock = File::create(cache.join("hadoop.lock"))?;
        flock(&lock, FlockOperation::LockExclusive)?;
        let (mut java, mut archive) = (PathBuf::from("java"), None);
        let entries = match purpose {
            Purpose::Hadoop(version) => {
                let jars = Jars::of_hadoop(version)?;
                let main = jars.main();
                let mut sources = vec!["src"];
                let mut options = Vec::new();
                if version >= MODERN {
                    sources.push("journal");
                } else {
                    java = installed_tool("java")?;
                    options = vec!["--release", "11"];
                }
                let drivers = compile(&sources, &options, &jars.folder, &main)?;
                let jars = names_in(&main)?;
                if version < MODERN {
                    format!("{}:{jars}", drivers.display())
                } else {
                    let drivers = packed(&drivers)?;
                    let entries = format!("{}:{jars}", drivers.display());
                    archive = class_archive(&drivers, &entries)?;
                    entries
                }
            }
            Purpose::ZooKeeper(version) => names_in(&Jars::of_zookeeper(version)?.main())?,
            Purpose::Router => names_in(&Jars::of_router()?.main())?,
            Purpose::Suites => {
                let jars = Jars::of_suites()?;
                let suites = jars.main();
                let stand_in = compile(&["suites"], &[], &jars.folder, &suites)?;
                format!("{}:{}", stand_in.display(), names_in(&suites)?)
            }
        };
        Ok(Self { java, entries, archive })
    }
}

/// Compiles those folders of `tests/java` against `jars`, into a folder per state of the sources:
/// a changed class must not meet a stale one.
fn compile(sources: &[&str], options: &[&str], folder: &Path, jars: &Path) -> Result<PathBuf> {
    let mut files = Vec::new();
    for source in sources {
        files.extend(java_files(&java_dir().join(source))?);
    }
    let mut text = Vec::new();
    for file in &files {
        text.extend(fs::read(file)?);
    }
    let classes = folder.join(format!("{}-{:016x}", sources[0], fingerprint(&text)));
    for page in WEB_PAGES {
        fs::create_dir_all(classes.join("webapps").join(page))?;
    }
    if classes.join(COMPLETE).exists() {
        return Ok(classes);
    }
    let mut javac = Command::new("javac");
    // Before Java 18, the default is the locale's encoding, which is often ASCII in a container.
    javac.args(["-encoding", "UTF-8", "-nowarn", "-proc:none", "-d"]).arg(&classes).args(options);
    javac.arg("-cp").arg(jars.join("*")).args(&files);
    run(javac, "javac")?;
    File::create(classes.join(COMPLETE))?;
    Ok(classes)
}

/// Packs compiled classes into a jar: an archive takes none from folders.
fn packed(classes: &Path) -> Result<PathBuf> {
    let jar = classes.with_extension("jar");
    if !jar.exists() {
        let unfinished = classes.with_extension("jar.new");
        let mut packing = Command::new("jar");
        packing.arg("cf").arg(&unfinished).arg("-C").arg(classes).arg(".");
        run(packing, "jar")?;
        fs::rename(unfinished, &jar)?;
    }
    Ok(jar)
}

fn java_files(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).with_context(|| format!("list {}", folder.display()))? {
        let path = entry?.path();
        if path.is_dir() {
            files.extend(java_files(&path)?);
        } else {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

/// Returns the jars by name: a wildcard's order is the file system's, and order decides which class
/// wins.
fn names_in(folder: &Path) -> Result<String> {
    let mut names = Vec::new();
    for entry in fs::read_dir(folder).with_context(|| format!("list {}", folder.display()))? {
        names.push(entry?.path().display().to_string());
    }
    names.sort();
    Ok(names.join(":"))
}
