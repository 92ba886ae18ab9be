//! Checks that the sandbox of the installed systemd unit lets the daemon write to its directories.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hadoop_health::checks::finding::{Finding, Verdict};
use tokio::process::Command;
use tokio::time::timeout;

const AREA: &str = "systemd";
const HOME_ROOTS: [&str; 2] = ["/home", "/root"];
const SYSTEMCTL_TIMEOUT: Duration = Duration::from_secs(5);

/// The output of `systemctl show`, which includes the effects of all drop-ins.
struct Unit(String);

/// Returns no rows unless systemd is running and its unit starts this binary.
pub(super) async fn check(edits: &BTreeSet<PathBuf>, index: Option<&Path>) -> Vec<Finding> {
    let Some(unit) = Unit::installed().await else { return Vec::new() };
    // The daemon runs without its index.
    let index = index.map(|index| unit.check(index).at_most(Verdict::Doubtful));
    edits.iter().map(|directory| unit.check(directory)).chain(index).collect()
}

impl Unit {
    async fn installed() -> Option<Self> {
        let program =
            std::env::current_exe().ok().filter(|_| Path::new("/run/systemd/system").exists())?;
        let shown = Command::new("systemctl")
            .args(["show", "journalnode.service"])
            .kill_on_drop(true)
            .output();
        let unit = Self(
            String::from_utf8(timeout(SYSTEMCTL_TIMEOUT, shown).await.ok()?.ok()?.stdout).ok()?,
        );
        unit.property("ExecStart").contains(&format!("path={} ", program.display())).then_some(unit)
    }

    fn property(&self, name: &str) -> &str {
        self.0
            .lines()
            .find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
            .unwrap_or_default()
    }

    fn check(&self, directory: &Path) -> Finding {
        let (subject, real) = (directory.display(), without_links(directory));
        let Some(setting) = self.obstacle(&real) else {
            return Finding::good(AREA, subject, "writable in the sandbox of journalnode.service");
        };
        let parent = real.parent().filter(|parent| parent.parent().is_some()).unwrap_or(&real);
        // Unlike `ReadWritePaths`, this name works with every version of systemd.
        let exception = format!("ReadWriteDirectories=\"{}\"", parent.display());
        let line = match setting {
            "PrivateTmp" => "PrivateTmp=no".to_owned(),
            "ProtectHome" if is_home_root(parent) => {
                format!("the two lines ProtectHome=no and {exception}")
            }
            _ => exception,
        };
        Finding::bad(
            AREA,
            subject,
            format!("journalnode.service cannot write to this directory because of {setting}"),
            format!("run `systemctl edit journalnode`, and add {line} under [Service]"),
        )
    }

    /// Returns the setting that hides a directory or makes it read-only.
    fn obstacle(&self, directory: &Path) -> Option<&'static str> {
        let is_below = |roots: &[&str]| roots.iter().any(|root| directory.starts_with(root));
        let is_on = |name| !["", "no"].contains(&self.property(name));
        let is_system =
            self.property("ProtectSystem") == "strict" || is_below(&["/usr", "/boot", "/etc"]);
        // If two settings name the same path, systemd applies the stricter setting.
        let mut exceptions =
            self.writable_paths().filter(|path| !(is_on("ProtectHome") && is_home_root(path)));
        if is_on("PrivateTmp") && is_below(&["/tmp", "/var/tmp"]) {
            Some("PrivateTmp")
        } else if exceptions.any(|path| directory.starts_with(path)) {
            None
        } else if is_on("ProtectHome") && is_below(&HOME_ROOTS) {
            Some("ProtectHome")
        } else {
            (is_on("ProtectSystem") && is_system).then_some("ProtectSystem")
        }
    }

    /// Returns the exceptions from the sandbox. Paths that do not exist have no effect.
    fn writable_paths(&self) -> impl Iterator<Item = PathBuf> {
        let lists =
            ["ReadWritePaths", "ReadWriteDirectories"].map(|name| words(self.property(name)));
        let paths = lists
            .into_iter()
            .flatten()
            .filter_map(|path| Path::new(path.trim_start_matches(['-', '+'])).canonicalize().ok());
        paths.chain(
            words(self.property("StateDirectory")).map(|name| Path::new("/var/lib").join(name)),
        )
    }
}

fn is_home_root(path: &Path) -> bool {
    HOME_ROOTS.map(Path::new).contains(&path)
}

/// Splits a list in which items with spaces are enclosed in double quotes.
fn words(list: &str) -> impl Iterator<Item = &str> {
    let parts = list.split('"').zip([false, true].into_iter().cycle());
    parts
        .flat_map(|(part, is_quoted)| part.split(move |letter| letter == ' ' && !is_quoted))
        .filter(|word| !word.is_empty())
}

/// Resolves the symbolic links in the part of a path that exists.
fn without_links(path: &Path) -> PathBuf {
    let resolved = path
        .ancestors()
        .find_map(|base| Some(base.canonicalize().ok()?.join(path.strip_prefix(base).ok()?)));
    resolved.unwrap_or_else(|| path.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_existing_exceptions_make_a_directory_writable() {
        let unit = Unit(
            "ProtectSystem=strict\nProtectHome=read-only\nPrivateTmp=yes\n\
            ReadWritePaths=-/no-such-directory -/usr/share\nStateDirectory=\"a b\" c\n"
                .to_owned(),
        );
        for (directory, obstacle) in [
            ("/usr/share/jn", None),
            ("/var/lib/a b/jn", None),
            ("/var/lib/hdfs/jn", Some("ProtectSystem")),
            ("/no-such-directory/jn", Some("ProtectSystem")),
            ("/home/hdfs/jn", Some("ProtectHome")),
            ("/tmp/hadoop/dfs/journalnode", Some("PrivateTmp")),
        ] {
            assert_eq!(unit.obstacle(Path::new(directory)), obstacle, "{directory}");
        }
    }

    #[test]
    fn an_exception_for_all_of_home_does_not_override_protect_home() {
        let unit = Unit("ProtectHome=read-only\nReadWriteDirectories=/home\n".to_owned());
        let remedy = |directory| unit.check(Path::new(directory)).remedy.unwrap();
        assert!(remedy("/home/jn").contains("ProtectHome=no and ReadWriteDirectories=\"/home\""));
        assert!(remedy("/home/hdfs/jn").contains("add ReadWriteDirectories=\"/home/hdfs\""));
    }

    #[test]
    fn systemd_219_protects_only_the_system_directories() {
        let unit = Unit("ProtectSystem=full\n".to_owned());
        assert_eq!(unit.obstacle(Path::new("/var/lib/hdfs/jn")), None);
        assert_eq!(unit.obstacle(Path::new("/usr/local/hadoop/jn")), Some("ProtectSystem"));
    }
}
