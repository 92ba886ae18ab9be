//! Plans the recovery of deleted files, and accesses those files in the running HDFS.

mod access;
mod attributes;
pub(crate) mod copy_jobs;
pub(crate) mod hdfs;
pub(crate) mod planner;
pub(crate) mod work_paths;

use std::ops::ControlFlow;

use anyhow::Result;
use journalnode_log::types::TxId;

use self::planner::Edits;
use crate::archive::{Edit, EditReader, Found};

impl Edits for EditReader<'_> {
    async fn forward(&self, first: TxId, visit: impl FnMut(Edit)) -> Result<()> {
        EditReader::forward(*self, first, visit).await
    }

    async fn backward(
        &self,
        visit: impl FnMut(Found) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>> {
        EditReader::backward(*self, visit).await
    }
}
