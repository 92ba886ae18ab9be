//! Reads how far a NameNode has loaded its namespace. Its web server starts before the loading, and
//! its RPC servers start afterwards.

use std::io::ErrorKind;
use std::time::Duration;

use hadoop_ipc::net::connect_within;
use serde::{Deserialize, Serialize};
use url::Url;

use super::NameNodePages;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// What a NameNode's web server shows of the NameNode's start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartState {
    /// The web server's port refuses connections.
    Stopped,
    /// The NameNode does not serve RPC calls yet.
    Starting(Startup),
    /// The NameNode has loaded its namespace, and has started its services.
    Started,
    /// The web server has not responded, or has denied access.
    Unknown,
}

/// The progress of a NameNode that is starting.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Startup {
    /// What the NameNode is doing.
    pub phase: StartupPhase,
    /// The time since the NameNode began to load its fsimage.
    pub elapsed_ms: u64,
    /// The last transaction of the fsimage, once the NameNode has chosen an fsimage.
    pub image_txid: Option<u64>,
    /// The number of inodes that the phase has loaded, or of transactions that it has replayed.
    pub done: u64,
    /// The time that the work in `done` has taken.
    pub done_ms: u64,
    /// The number of inodes in the fsimage. Hadoop 2.7 does not report it.
    pub inodes: Option<u64>,
}

/// The phases of a start, in chronological order.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, derive_more::Display,
)]
#[serde(rename_all = "kebab-case")]
pub enum StartupPhase {
    /// The NameNode checks its directories and the journal.
    #[default]
    #[display("preparing to load its namespace")]
    Preparing,
    /// The NameNode reads its fsimage.
    #[display("loading its fsimage")]
    LoadingImage,
    /// The NameNode applies the transactions that follow the fsimage.
    #[display("replaying edits")]
    ReplayingEdits,
    /// The NameNode writes an fsimage, for example during an upgrade.
    #[display("saving a checkpoint")]
    SavingCheckpoint,
    /// The NameNode has loaded its namespace.
    #[display("starting its services")]
    StartingServices,
}

impl Startup {
    /// Returns the last transaction that the NameNode has replayed.
    pub fn replayed_txid(&self) -> Option<u64> {
        self.image_txid
            .filter(|_| self.phase == StartupPhase::ReplayingEdits)?
            .checked_add(self.done)
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ProgressPage {
    elapsed_time: u64,
    phases: Vec<PagePhase>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PagePhase {
    name: String,
    status: PhaseStatus,
    elapsed_time: u64,
    file: Option<String>,
    steps: Vec<PageStep>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum PhaseStatus {
    Pending,
    Running,
    Complete,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PageStep {
    name: Option<String>,
    count: u64,
    /// The value is negative for a segment whose end is unknown.
    total: i64,
    elapsed_time: u64,
}

impl NameNodePages {
    /// Reads `/startupProgress`, which takes no lock of the namespace.
    pub async fn start_state(&self) -> StartState {
        let mut state =
            if self.servers.is_empty() { StartState::Unknown } else { StartState::Stopped };
        for server in &self.servers {
            // Connecting first also spares the KDC a request for a server that is not running.
            if refuses_connections(server).await {
                continue;
            }
            let page = self.http.page(&format!("{server}/startupProgress")).await;
            state = page.ok().and_then(|page| parse(&page)).unwrap_or(StartState::Unknown);
            if state != StartState::Unknown {
                break;
            }
        }
        state
    }
}

async fn refuses_connections(server: &str) -> bool {
    let Ok(url) = Url::parse(server) else { return false };
    let Some((host, port)) = url.host_str().zip(url.port_or_known_default()) else { return false };
    let connection = connect_within(CONNECT_TIMEOUT, host.trim_matches(['[', ']']), port).await;
    connection.is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
}

fn parse(page: &[u8]) -> Option<StartState> {
    let page: ProgressPage = serde_json::from_slice(page).ok()?;
    let phase = |name| page.phases.iter().find(|phase| phase.name == name);
    let (image, edits) = (phase("LoadingFsImage")?, phase("LoadingEdits")?);
    if phase("SafeMode")?.status != PhaseStatus::Pending {
        return Some(StartState::Started);
    }
    let file = image.file.as_deref().and_then(|file| file.rsplit_once('_'));
    let image_txid = file.and_then(|(_, txid)| txid.parse().ok());
    let begun = Startup { elapsed_ms: page.elapsed_time, image_txid, ..Startup::default() };
    let is_saving = phase("SavingCheckpoint")?.status == PhaseStatus::Running;
    Some(StartState::Starting(match (image.status, edits.status) {
        _ if is_saving => Startup { phase: StartupPhase::SavingCheckpoint, ..begun },
        (_, PhaseStatus::Complete) => Startup { phase: StartupPhase::StartingServices, ..begun },
        (_, PhaseStatus::Running) => Startup {
            phase: StartupPhase::ReplayingEdits,
            done: edits.steps.iter().map(|step| step.count).fold(0, u64::saturating_add),
            done_ms: edits.elapsed_time,
            ..begun
        },
        (PhaseStatus::Pending, _) => begun,
        _ => {
            let inodes = image.steps.iter().find(|step| step.name.as_deref() == Some("Inodes"));
            Startup {
                phase: StartupPhase::LoadingImage,
                done: inodes.map_or(0, |step| step.count),
                done_ms: inodes.map_or(0, |step| step.elapsed_time),
                inodes: inodes.and_then(|step| step.total.try_into().ok()).filter(|all| *all > 0),
                ..begun
            }
        }
    }))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn state(statuses: [&str; 4]) -> Option<StartState> {
        let step = |name, count, total| json!({"name": name, "count": count, "total": total, "elapsedTime": 2000});
        let steps = [
            json!([step(Some("Inodes"), 30, 120), step(Some("CachePools"), 1, 1)]),
            json!([step(None, 100, 100), step(None, 7, -12345)]),
            json!([]),
            json!([]),
        ];
        let names = ["LoadingFsImage", "LoadingEdits", "SavingCheckpoint", "SafeMode"];
        let phases: Vec<_> = (0..4)
            .map(|at| {
                json!({"name": names[at], "status": statuses[at], "elapsedTime": 3000,
                "file": "/name_1/current/fsimage_0000000000000000500", "steps": steps[at]})
            })
            .collect();
        parse(json!({"elapsedTime": 9000, "phases": phases}).to_string().as_bytes())
    }

    fn startup(statuses: [&str; 4]) -> Startup {
        let Some(StartState::Starting(startup)) = state(statuses) else { panic!("{statuses:?}") };
        startup
    }

    #[test]
    fn each_phase_has_its_own_measure_of_progress() {
        assert_eq!(startup(["PENDING"; 4]).phase, StartupPhase::Preparing);
        let image = startup(["RUNNING", "PENDING", "PENDING", "PENDING"]);
        assert_eq!((image.done, image.inodes, image.replayed_txid()), (30, Some(120), None));
        let edits = startup(["COMPLETE", "RUNNING", "PENDING", "PENDING"]);
        assert_eq!((edits.replayed_txid(), edits.done_ms), (Some(607), 3000));
        let loaded = startup(["COMPLETE", "COMPLETE", "PENDING", "PENDING"]);
        assert_eq!(loaded.phase, StartupPhase::StartingServices);
    }

    /// A standby of Hadoop 2.7 begins the phase for edits again whenever it tails the journal.
    #[test]
    fn a_namenode_in_safe_mode_has_started() {
        assert_eq!(state(["COMPLETE", "RUNNING", "PENDING", "RUNNING"]), Some(StartState::Started));
    }

    #[test]
    fn another_page_is_not_understood() {
        for page in ["", "<html>", "{}", r#"{"elapsedTime": 1, "phases": []}"#] {
            assert_eq!(parse(page.as_bytes()), None, "{page}");
        }
    }
}
