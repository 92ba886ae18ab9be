use std::fs::File;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::str::FromStr;
use std::{fmt, fs};

use anyhow::{Context, Result, bail, ensure};

use crate::process::cache_dir;

/// A marker file that is written last, so that an interrupted download is not taken as complete.
pub(super) const COMPLETE: &str = "complete";

/// The first release whose client is an artifact of its own.
const WITH_CLIENT_ARTIFACT: Version = Version(2, 8, 0);

/// Maven Central has no `hadoop-hdfs-rbf` 3.4.3. This release runs on the jars of 3.4.3.
const ROUTER: Version = Version(3, 4, 2);

/// The jars of one release in the cache.
#[derive(Debug)]
pub(super) struct Jars {
    /// The folder for everything else that is made of them.
    pub(super) folder: PathBuf,
}

impl Jars {
    /// Fetches the jars of Hadoop's daemons and tools.
    pub(super) fn of_hadoop(version: Version) -> Result<Self> {
        let pom = if version < WITH_CLIENT_ARTIFACT { "hadoop-2.7.xml" } else { "pom.xml" };
        Self::fetch("hadoop", version, pom, "runtime")
    }

    /// Fetches the jars of the Hadoop under test, including its test suites.
    pub(super) fn of_suites() -> Result<Self> {
        Self::fetch("hadoop", Release::UNDER_TEST.hadoop, "pom.xml", "test")
    }

    /// Fetches a ZooKeeper server's.
    pub(super) fn of_zookeeper(version: Version) -> Result<Self> {
        Self::fetch("zookeeper", version, "zookeeper.xml", "runtime")
    }

    /// Fetches the jar of Hadoop's Router, without its dependencies.
    pub(super) fn of_router() -> Result<Self> {
        Self::fetch("router", ROUTER, "router.xml", "runtime")
    }

    /// Returns the folder of the jars.
    pub(super) fn main(&self) -> PathBuf {
        self.folder.join("main")
    }

    fn fetch(name: &str, version: Version, pom: &str, scope: &str) -> Result<Self> {
        let pom = java_dir().join(pom);
        let state = fingerprint(&fs::read(&pom)?);
        let jars =
            Self { folder: cache_dir()?.join(format!("{name}-{version}-{scope}-{state:016x}")) };
        let marker = jars.folder.join(COMPLETE);
        if !marker.exists() {
            let into = jars.main().display().to_string();
            eprintln!("fetching {name} {version} ({scope} jars) with Maven into {into} ...");
            let mut maven = Command::new("mvn");
            maven.args(["--batch-mode", "--quiet", "dependency:copy-dependencies", "--file"]);
            maven.arg(&pom).arg(format!("-D{name}.version={version}"));
            maven.arg(format!("-DincludeScope={scope}")).arg(format!("-DoutputDirectory={into}"));
            run(maven, "mvn")?;
            File::create(marker)?;
        }
        Ok(jars)
    }
}

/// Returns the class path of Delta Lake and Iceberg for Spark 4.0.
pub fn table_formats_class_path() -> Result<String> {
    let delta = Jars::fetch("delta", Version(4, 0, 0), "delta.xml", "runtime")?;
    let iceberg = Jars::fetch("iceberg", Version(1, 10, 1), "iceberg.xml", "runtime")?;
    Ok(format!("{}/*:{}/*", delta.main().display(), iceberg.main().display()))
}

/// Returns the path of a program that `scripts/lib/tool` installs.
pub fn installed_tool(name: &str) -> Result<PathBuf> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/lib/tool");
    let output = Command::new(script).arg(name).stderr(Stdio::inherit()).output()?;
    ensure!(output.status.success(), "scripts/lib/tool {name}: {}", output.status);
    Ok(String::from_utf8(output.stdout)?.trim().into())
}

/// Returns the folder of the harness's Java classes and of its requests to package registries.
pub(super) fn java_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("java")
}

/// Runs a command, and fails with its output unless it exits with 0.
pub(super) fn run(mut command: Command, program: &str) -> Result<()> {
    let output = match command.output() {
        Ok(output) => output,
        Err(error) if error.kind() == ErrorKind::NotFound => {
            bail!("{program} is not installed; run scripts/prepare")
        }
        Err(error) => return Err(error).with_context(|| format!("run {program}")),
    };
    if !output.status.success() {
        let printed = String::from_utf8_lossy(&output.stdout);
        bail!("{program}: {}\n{printed}{}", output.status, String::from_utf8_lossy(&output.stderr));
    }
    Ok(())
}

/// Returns the 64-bit FNV-1a hash. It only names a folder, and is not used for security.
pub(super) fn fingerprint(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3)
    })
}

/// Beside the site files of a process that runs another release than the one under test.
const FILE: &str = "release";

/// The number of a release, such as 3.4.3.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version(pub u8, pub u8, pub u8);

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.0, self.1, self.2)
    }
}

impl FromStr for Version {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        let numbers: Result<Vec<u8>, _> = text.split('.').map(str::parse).collect();
        match numbers.as_deref() {
            Ok([major, minor, patch]) => Ok(Self(*major, *minor, *patch)),
            _ => anyhow::bail!("\"{text}\" is not a version such as 3.4.3"),
        }
    }
}

/// The Hadoop and the ZooKeeper that a cluster runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Release {
    /// Of Hadoop's daemons, client and tools.
    pub hadoop: Version,
    /// Of the ZooKeeper servers.
    pub zookeeper: Version,
}

impl Release {
    /// Hadoop 3.4.3 with the ZooKeeper that comes with it.
    pub const UNDER_TEST: Self = Self { hadoop: Version(3, 4, 3), zookeeper: Version(3, 8, 4) };

    /// Returns the default release: the one under test, unless `$HADOOP_RELEASE` or
    /// `$ZOOKEEPER_RELEASE` names another version.
    pub fn of_this_run() -> Result<Self> {
        let named = |variable, otherwise| match std::env::var(variable) {
            Ok(text) => text.parse().with_context(|| format!("${variable}")),
            Err(_) => Ok(otherwise),
        };
        Ok(Self {
            hadoop: named("HADOOP_RELEASE", Self::UNDER_TEST.hadoop)?,
            zookeeper: named("ZOOKEEPER_RELEASE", Self::UNDER_TEST.zookeeper)?,
        })
    }

    /// Returns the release that runs with the site files of `conf_dir`.
    pub fn of(conf_dir: &Path) -> Result<Self> {
        let Ok(text) = fs::read_to_string(conf_dir.join(FILE)) else { return Self::of_this_run() };
        let (hadoop, zookeeper) = text.split_once(' ').context("a release file has two numbers")?;
        Ok(Self { hadoop: hadoop.parse()?, zookeeper: zookeeper.parse()? })
    }

    /// Selects this release for processes that use the site files in `conf_dir`.
    pub fn write(self, conf_dir: &Path) -> Result<()> {
        let text = format!("{} {}", self.hadoop, self.zookeeper);
        fs::write(conf_dir.join(FILE), text).with_context(|| format!("in {}", conf_dir.display()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_have_three_parts_and_compare_numerically() {
        let version = |text: &str| text.parse::<Version>();
        assert!(version("2.10.2").unwrap() > version("2.7.7").unwrap());
        assert_eq!(version("2.10.2").unwrap().to_string(), "2.10.2");
        assert!(version("3.4").is_err() && version("3.4.x").is_err() && version("").is_err());
    }

    #[test]
    fn a_release_is_found_beside_the_site_files() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(Release::of(folder.path()).unwrap(), Release::of_this_run().unwrap());
        let old = Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) };
        old.write(folder.path()).unwrap();
        assert_eq!(Release::of(folder.path()).unwrap(), old);
    }
}
