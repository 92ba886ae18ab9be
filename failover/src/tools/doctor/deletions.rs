//! Checks which directories are protected from an accidental `rm`.

use std::time::Duration;

use hadoop_conf::Configuration;
use hadoop_health::model::NameserviceInfo;
use hadoop_health::poll::NameNodeAddresses;
use hadoop_ipc::client::{ClientError, Identity};
use hadoop_peers::file_system::{DirectoryEntry, FileSystemClient};
use hadoop_peers::namenode::NameNodePages;
use hadoop_peers::reason;
use hadoop_peers::snapshots::{SNAPSHOT_PREFIX, snapshot_bug_warning};
use hadoop_peers::web::Credentials;
use hadoop_process::tools::time::{ago, now_ms};

use super::Finding;

const AREA: &str = "deletions";

const CALL_TIMEOUT: Duration = Duration::from_secs(2);

/// A snapshot that is older than this protects little, unless the snapshots are this rare by
/// design.
const SNAPSHOT_TTL_MS: u64 = 48 * 3_600_000;

/// The time by which a snapshot may be overdue, for example during a failover.
const SNAPSHOT_GRACE_MS: u64 = 600_000;

const MAX_CHECKED_DIRECTORIES: usize = 1000;
const LISTED_DIRECTORIES: usize = 8;

/// The protections against accidental deletion that are enabled in a nameservice.
#[derive(Clone, Debug, Default)]
struct Protections {
    has_trash: bool,
    /// The value of `fs.protected.directories`.
    undeletable: Vec<String>,
    /// The snapshottable directories with their snapshots, the oldest first.
    snapshots: Vec<(String, Vec<DirectoryEntry>)>,
    top_level: Vec<String>,
    archiver_failure: Option<String>,
    hadoop_version: Option<String>,
}

/// Checks the protections against deletion. The result is unknown unless a NameNode is serving
/// clients.
pub(super) async fn check(
    conf: &Configuration,
    info: &NameserviceInfo,
    identity: Identity,
    credentials: &Credentials,
) -> Vec<Finding> {
    let active = info.active().filter(|active| active.stall().is_none());
    let addresses =
        active.and_then(|active| NameNodeAddresses::from_conf(conf, &info.name, Some(&active.id)));
    let Some(addresses) = addresses else {
        let found = "not checked, because no NameNode is known to serve clients";
        return vec![Finding::unknown(AREA, &*info.name, found)];
    };
    let client = FileSystemClient::new(&addresses.client, identity, CALL_TIMEOUT);
    let pages = NameNodePages::new(addresses.web_servers, CALL_TIMEOUT, credentials);
    match tokio::join!(read(conf, &client), pages.software_version()) {
        (Ok(protections), hadoop_version) => {
            let archiver_failure = info.journal.snapshot_failure.as_deref().map(str::to_owned);
            Protections { archiver_failure, hadoop_version, ..protections }
                .judge(&info.name, now_ms())
        }
        (Err(error), _) => vec![Finding::unknown(AREA, &*info.name, reason(&error))],
    }
}

async fn read(conf: &Configuration, active: &FileSystemClient) -> Result<Protections, ClientError> {
    let (trash, roots, entries) = tokio::try_join!(
        active.trash_interval(),
        active.snapshottable_directories(),
        active.list_statuses("/", "")
    )?;
    let mut snapshots = Vec::new();
    for root in roots.into_iter().take(MAX_CHECKED_DIRECTORIES) {
        let mut listed = active.snapshots(&root).await?.unwrap_or_default();
        listed.sort_by_key(|snapshot| snapshot.modified_ms);
        snapshots.push((root, listed));
    }
    let directories = entries.iter().filter(|entry| entry.is_directory() && entry.name != b"tmp");
    Ok(Protections {
        // If the trash is disabled on the NameNode, the client's own setting applies.
        has_trash: !trash.is_zero()
            || conf.float("fs.trash.interval").is_ok_and(|minutes| minutes > 0.0),
        undeletable: conf.strings("fs.protected.directories").unwrap_or_default(),
        snapshots,
        top_level: directories
            .map(|entry| format!("/{}", String::from_utf8_lossy(&entry.name)))
            .collect(),
        ..Protections::default()
    })
}

impl Protections {
    fn judge(&self, nameservice: &str, now_ms: u64) -> Vec<Finding> {
        let warn = |text: String, advice: &str| Finding::doubtful(AREA, nameservice, text, advice);
        let (current, overdue): (Vec<_>, Vec<_>) =
            self.snapshots.iter().partition(|(_, all)| is_current(all, now_ms));
        let covered: Vec<_> = current.iter().map(|(root, _)| root.clone()).collect();
        let mut findings = vec![self.judge_coverage(nameservice, &covered)];
        if let Some(failure) = &self.archiver_failure {
            findings.push(warn(
                format!("the archiver {failure}"),
                "correct the archiver's --snapshot options (see docs/backup.md)",
            ));
        }
        let bug = self.hadoop_version.as_deref().map(snapshot_bug_warning);
        // On any other release, the archiver takes no snapshots.
        for (root, all) in overdue.into_iter().filter(|_| bug == Some(None)) {
            if let Some(last) = all.iter().rfind(|snapshot| is_rolling(snapshot)) {
                let text = format!(
                    "the archiver's last snapshot of {root} was taken {}",
                    ago(last.modified_ms, now_ms)
                );
                findings.push(warn(
                    text,
                    "run `journalnode archive` with --snapshot for that \
                    directory, or see \"Keep snapshots\" in docs/backup.md",
                ));
            }
        }
        if self.snapshots.iter().any(|(_, all)| !all.is_empty()) {
            let advice = "delete no snapshot until you have upgraded Hadoop, and use the trash \
                instead of new snapshots";
            findings.extend(match bug {
                Some(bug) => bug.map(|warning| warn(warning, advice)),
                None => Some(Finding::unknown(
                    AREA,
                    nameservice,
                    "the NameNode's version cannot \
                    be read, so it was not checked for snapshot bugs",
                )),
            });
        }
        findings
    }

    fn judge_coverage(&self, nameservice: &str, covered: &[String]) -> Finding {
        let present = [
            self.has_trash.then(|| "trash".to_owned()),
            (!covered.is_empty()).then(|| format!("snapshots of {}", listed(covered))),
            (!self.undeletable.is_empty())
                .then(|| format!("protected directories {}", listed(&self.undeletable))),
        ];
        let present = present.into_iter().flatten().collect::<Vec<_>>().join("; ");
        let is_exposed = |path: &&String| !covered.iter().any(|root| root == "/" || root == *path);
        let exposed: Vec<_> = self.top_level.iter().filter(is_exposed).cloned().collect();
        let text = match (&*present, &exposed[..]) {
            ("", _) => {
                "trash is disabled, no directories are protected, and no recent snapshots are \
                visible to this user, so an accidental `rm` would destroy data within seconds"
                    .to_owned()
            }
            (_, []) => return Finding::good(AREA, nameservice, format!("protected by: {present}")),
            _ => format!(
                "protected by: {present}; no recent snapshot that this user can see covers all \
                 of {}",
                listed(&exposed)
            ),
        };
        if self.has_trash {
            return Finding::good(AREA, nameservice, text);
        }
        let advice = match self.hadoop_version.as_deref().map(snapshot_bug_warning) {
            Some(Some(warning)) => {
                format!("set fs.trash.interval. Avoid rolling snapshots: {warning}")
            }
            Some(None) => "set fs.trash.interval, and run `journalnode archive` with --snapshot \
                DIRECTORY (see docs/backup.md)"
                .to_owned(),
            None => "set fs.trash.interval, and read about snapshots in docs/backup.md".to_owned(),
        };
        Finding::doubtful(AREA, nameservice, text, advice)
    }
}

fn is_rolling(snapshot: &DirectoryEntry) -> bool {
    snapshot.name.starts_with(SNAPSHOT_PREFIX)
}

/// Whether the newest snapshot is recent. The archiver's interval follows from its earlier
/// snapshots.
fn is_current(snapshots: &[DirectoryEntry], now_ms: u64) -> bool {
    let times: Vec<_> =
        snapshots.iter().filter(|one| is_rolling(one)).map(|one| one.modified_ms).collect();
    let ttl_ms = match times[..] {
        // The first interval is shorter than the others, so two snapshots are not enough.
        [.., third, _, newest] => newest - third + SNAPSHOT_GRACE_MS,
        _ => SNAPSHOT_TTL_MS,
    };
    snapshots.last().is_some_and(|newest| now_ms.saturating_sub(newest.modified_ms) <= ttl_ms)
}

fn listed(paths: &[String]) -> String {
    match paths.split_at_checked(LISTED_DIRECTORIES) {
        Some((first, rest @ [_, ..])) => format!("{} and {} more", first.join(", "), rest.len()),
        _ => paths.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::doctor::Verdict;

    const MINUTE_MS: u64 = 60_000;

    /// Returns a nameservice with `/data` and `/user`, and rolling snapshots until minute 30.
    fn with_snapshots(roots: &[&str]) -> Protections {
        let snapshot = |minute| DirectoryEntry {
            name: SNAPSHOT_PREFIX.into(),
            bytes: 0,
            modified_ms: minute * MINUTE_MS,
        };
        Protections {
            snapshots: roots
                .iter()
                .map(|root| ((*root).into(), [0, 15, 30].map(snapshot).into()))
                .collect(),
            top_level: vec!["/data".into(), "/user".into()],
            hadoop_version: Some("3.4.3".into()),
            ..Protections::default()
        }
    }

    fn warnings(protections: &Protections, minute: u64) -> String {
        let mut findings = protections.judge("ns", minute * MINUTE_MS);
        findings.retain(|finding| finding.verdict == Verdict::Doubtful);
        format!("{findings:?}")
    }

    #[test]
    fn each_directory_is_judged_by_its_own_snapshots() {
        assert_eq!(warnings(&with_snapshots(&["/"]), 45), "[]");
        assert_eq!(warnings(&with_snapshots(&["/data", "/user"]), 45), "[]");
        assert_eq!(warnings(&Protections { has_trash: true, ..with_snapshots(&[]) }, 45), "[]");
        assert!(
            warnings(&with_snapshots(&["/data", "/user/hive"]), 45).contains("covers all of /user")
        );
        assert!(warnings(&with_snapshots(&[]), 45).contains("would destroy data"));
    }

    #[test]
    fn the_trash_does_not_hide_overdue_or_failing_snapshots() {
        let mut protections = Protections { has_trash: true, ..with_snapshots(&["/data"]) };
        assert!(warnings(&protections, 90).contains("last snapshot of /data"));
        protections.archiver_failure = Some("cannot keep snapshots of /user".into());
        assert!(warnings(&protections, 45).contains("cannot keep snapshots of /user"));
    }

    #[test]
    fn snapshots_are_not_recommended_for_a_release_that_they_can_corrupt() {
        for roots in [&[][..], &["/"]] {
            let text = warnings(
                &Protections { hadoop_version: Some("2.7.7".into()), ..with_snapshots(roots) },
                45,
            );
            assert!(text.contains("HDFS-13101") && !text.contains("--snapshot"), "{text}");
        }
    }
}
