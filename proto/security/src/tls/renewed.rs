//! Reloads certificate files when they change.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use tokio::task::spawn_blocking;
use tracing::{error, info};

use super::TlsError;

type Load<T> = dyn Fn() -> Result<T, TlsError> + Send + Sync;

/// A value that is loaded from files and reloaded when they change. The files are checked only when
/// the value is needed, and at most once per `interval`.
#[derive(derive_more::Debug)]
#[debug("Renewed({files:?})")]
pub struct Renewed<T> {
    load: Box<Load<T>>,
    files: Vec<PathBuf>,
    /// The interval between checks of the files; `None` disables reloading.
    interval: Option<Duration>,
    state: Mutex<Option<State<T>>>,
}

struct State<T> {
    value: Arc<T>,
    versions: Vec<Option<Version>>,
    checked: Instant,
}

/// A file's inode, length and ctime. The mtime is not enough: a copy may preserve it, and
/// Kubernetes replaces files by switching a symlink.
type Version = (u64, u64, i64, i64);

#[derive(Clone)]
struct FailedReload {
    versions: Vec<Option<Version>>,
    cause: String,
}

/// Locks the failed reloads of this process, which are keyed by their files.
fn failed_reloads() -> MutexGuard<'static, BTreeMap<Vec<PathBuf>, FailedReload>> {
    static FAILED: Mutex<BTreeMap<Vec<PathBuf>, FailedReload>> = Mutex::new(BTreeMap::new());
    FAILED.lock()
}

/// Returns the causes of the failed reloads. Files that have changed again are omitted, because
/// they may be repaired, and the next connection that would reload them may be days away.
pub async fn reload_failures() -> Vec<String> {
    let mut failed = failed_reloads().clone();
    if failed.is_empty() {
        return Vec::new();
    }
    let current = move || {
        failed.retain(|files, reload| versions(files) == reload.versions);
        failed.into_values().map(|reload| reload.cause).collect()
    };
    spawn_blocking(current).await.unwrap_or_default()
}

impl<T: Send + Sync + 'static> Renewed<T> {
    /// Creates the value without reading anything yet.
    pub fn new(
        files: Vec<PathBuf>,
        interval: Option<Duration>,
        load: impl Fn() -> Result<T, TlsError> + Send + Sync + 'static,
    ) -> Self {
        Self { load: Box::new(load), files, interval, state: Mutex::new(None) }
    }

    /// Returns the current value.
    pub async fn current(self: &Arc<Self>) -> Result<Arc<T>, TlsError> {
        if let Some(value) = self.fresh() {
            return Ok(value);
        }
        let this = Arc::clone(self);
        let checked = spawn_blocking(move || this.refresh()).await;
        checked.unwrap_or_else(|panic| Err(TlsError::Unusable(panic.to_string())))
    }

    /// Like [`current`](Self::current), for callers that may block. If the files have become
    /// unusable, the previous value is kept.
    pub fn refresh(&self) -> Result<Arc<T>, TlsError> {
        let versions = versions(&self.files);
        let mut state = self.state.lock();
        if let Some(state) = state.as_mut() {
            state.checked = Instant::now();
            if state.versions == versions {
                return Ok(Arc::clone(&state.value));
            }
        }
        let files = format!("{:?}", self.files);
        let value = match ((self.load)(), state.as_mut()) {
            (Ok(value), previous) => {
                if previous.is_some() {
                    info!("reloaded certificates from {files}");
                    failed_reloads().remove(&self.files);
                }
                Arc::new(value)
            }
            (Err(failure), Some(previous)) => {
                error!("cannot reload certificates; keeping the old ones: {failure}");
                let reload =
                    FailedReload { versions: versions.clone(), cause: failure.to_string() };
                failed_reloads().insert(self.files.clone(), reload);
                Arc::clone(&previous.value)
            }
            (Err(failure), None) => return Err(failure),
        };
        *state = Some(State { value: Arc::clone(&value), versions, checked: Instant::now() });
        Ok(value)
    }

    fn fresh(&self) -> Option<Arc<T>> {
        // If another thread is reading the files, the caller must wait on a thread that may block.
        let state = self.state.try_lock()?;
        let state = state.as_ref()?;
        let is_fresh = self.interval.is_none_or(|interval| state.checked.elapsed() < interval);
        is_fresh.then(|| Arc::clone(&state.value))
    }
}

fn versions(files: &[PathBuf]) -> Vec<Option<Version>> {
    files.iter().map(|path| version(path)).collect()
}

fn version(path: &Path) -> Option<Version> {
    let found = fs::metadata(path).ok()?;
    Some((found.ino(), found.len(), found.ctime(), found.ctime_nsec()))
}

#[cfg(test)]
mod tests {
    use std::{os::unix::fs::symlink, time::SystemTime};

    use tempfile::TempDir;

    use super::*;

    fn reading(path: &Path) -> Arc<Renewed<String>> {
        let file = path.to_owned();
        let load = move || {
            let text = fs::read_to_string(&file).unwrap_or_default();
            if text.is_empty() { Err(TlsError::Unusable("empty".to_owned())) } else { Ok(text) }
        };
        Arc::new(Renewed::new(vec![path.to_owned()], Some(Duration::ZERO), load))
    }

    #[tokio::test]
    async fn a_changed_file_is_read_again_and_a_broken_one_changes_nothing() {
        let directory = TempDir::new().unwrap();
        let path = directory.path().join("store");
        let renewed = reading(&path);
        assert!(renewed.current().await.is_err());
        fs::write(&path, "one").unwrap();
        assert_eq!(*renewed.current().await.unwrap(), "one");
        fs::write(&path, "").unwrap();
        assert_eq!(*renewed.current().await.unwrap(), "one");
        let is_reported = async || reload_failures().await.iter().any(|why| why.ends_with("empty"));
        assert!(is_reported().await);
        fs::write(&path, "another").unwrap();
        assert!(!is_reported().await);
        assert_eq!(*renewed.current().await.unwrap(), "another");
    }

    /// The old and the new file have the same length and the same mtime.
    #[tokio::test]
    async fn a_file_is_reloaded_when_its_symlink_changes() {
        let directory = TempDir::new().unwrap();
        let path = |name: &str| directory.path().join(name);
        for name in ["one", "two"] {
            fs::create_dir(path(name)).unwrap();
            fs::write(path(name).join("store"), name).unwrap();
            let file = fs::File::options().write(true).open(path(name).join("store")).unwrap();
            file.set_modified(SystemTime::UNIX_EPOCH).unwrap();
        }
        symlink("one", path("data")).unwrap();
        let renewed = reading(&path("data").join("store"));
        assert_eq!(*renewed.current().await.unwrap(), "one");
        symlink("two", path("next")).unwrap();
        fs::rename(path("next"), path("data")).unwrap();
        assert_eq!(*renewed.current().await.unwrap(), "two");
    }
}
