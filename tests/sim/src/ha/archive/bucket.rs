//! A bucket in memory that is slow, fails at random, and takes its time from the simulation.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::time::SystemTime;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, TryStreamExt};
use hadoop_process::task::wall_clock;
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta,
    ObjectStore, PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use tokio::time::sleep;

use crate::ha::{kernel, record};

#[derive(Debug, Default)]
pub(super) struct Bucket {
    objects: InMemory,
    written_at: Arc<Mutex<BTreeMap<Path, SystemTime>>>,
    /// Every object that was ever written, even if it has been replaced or deleted since.
    pub(super) writes: Mutex<Vec<(String, Bytes)>>,
    pub(super) failure_percent: AtomicU32,
}

impl Bucket {
    async fn travel(&self) -> Result<()> {
        sleep(kernel::choose(|seed| seed.millis(0, 30))).await;
        match kernel::choose(|seed| seed.percent(self.failure_percent.load(Relaxed))) {
            true => Err(Error::Generic { store: "bucket", source: "injected error".into() }),
            false => Ok(()),
        }
    }
}

impl fmt::Display for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("bucket")
    }
}

#[async_trait]
impl ObjectStore for Bucket {
    async fn put_opts(
        &self,
        path: &Path,
        payload: PutPayload,
        options: PutOptions,
    ) -> Result<PutResult> {
        self.travel().await?;
        record::note(format_args!("wrote {path}"));
        self.written_at.lock().unwrap().insert(path.clone(), wall_clock());
        self.writes.lock().unwrap().push((path.to_string(), payload.clone().into()));
        let result = self.objects.put_opts(path, payload, options).await;
        self.travel().await.and(result)
    }

    async fn put_multipart_opts(
        &self,
        path: &Path,
        options: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.objects.put_multipart_opts(path, options).await
    }

    async fn get_opts(&self, path: &Path, options: GetOptions) -> Result<GetResult> {
        self.travel().await?;
        self.objects.get_opts(path, options).await
    }

    fn delete_stream(
        &self,
        paths: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        self.objects.delete_stream(paths)
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let written_at = Arc::clone(&self.written_at);
        let dated = move |meta: ObjectMeta| ObjectMeta {
            last_modified: written_at.lock().unwrap()[&meta.location].into(),
            ..meta
        };
        self.objects.list(prefix).map_ok(dated).boxed()
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.travel().await?;
        self.objects.list_with_delimiter(prefix).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.objects.copy_opts(from, to, options).await
    }
}
