//! Finds out when a file has entered its table, and which job has delivered the file.

use hadoop_proto::internal::FileStatus;

use super::history::{History, InodeId, NOW, ROOT};
use super::names::{UPLOAD_SUFFIX, is_auxiliary, is_hidden, is_scratch, job_directory, table_of};
use crate::backup::archive::split_path;
use crate::types::TxId;

pub(super) struct Arrival {
    pub(super) path: String,
    pub(super) bytes: u64,
    /// The transaction that made the file visible; [`NOW`] if the archive lacks that transaction.
    pub(super) txid: TxId,
    /// The transaction with which the job or the upload began.
    pub(super) start: TxId,
    pub(super) start_ms: u64,
    pub(super) end_ms: u64,
    /// The scratch directory of the job, or the directory with which the file was moved in.
    pub(super) job: Option<InodeId>,
    /// The path of the file before its arrival.
    pub(super) origin: Option<String>,
}

impl Arrival {
    /// `lost_ms` is the time of the loss, after which the archive may lack edits.
    pub(super) fn of(
        history: &History,
        id: Option<InodeId>,
        path: String,
        status: &FileStatus,
        lost_ms: u64,
    ) -> Self {
        let at_ms = status.modification_time;
        let unarchived = Self {
            path,
            bytes: status.length,
            txid: NOW,
            start: NOW,
            start_ms: at_ms,
            end_ms: at_ms,
            job: None,
            origin: None,
        };
        let Some(id) = id.filter(|id| !history.inode(*id).is_untouched() || at_ms < lost_ms) else {
            return unarchived;
        };
        let hidden_names = |path: &str| path.split('/').filter(|name| is_hidden(name)).count();
        let is_in_table = |earlier: &String| {
            table_of(earlier) == table_of(&unarchived.path)
                && !earlier.split('/').any(is_auxiliary)
                && hidden_names(earlier) <= hidden_names(&unarchived.path)
        };
        let mut before = NOW;
        let (txid, moved, origin) = loop {
            let (txid, moved) = history.last_move(id, before);
            before = txid.previous();
            let origin = history.path_below(ROOT, id, before);
            if !origin.as_ref().is_some_and(is_in_table) {
                break (txid, moved, origin);
            }
        };
        let scratch =
            origin.as_deref().and_then(job_directory).and_then(|it| history.known(it, before));
        let upload = origin.as_ref().filter(|it| it.ends_with(UPLOAD_SUFFIX)).map(|_| id);
        let start = scratch.or(upload).map_or(txid, |it| history.inode(it).placed_at(before));
        let closed = history.inode(id).writes.iter().find(|(_, length)| length.is_some());
        Self {
            txid,
            start,
            start_ms: history.time_ms(start),
            end_ms: history.time_ms(closed.map_or(txid, |(at, _)| txid.max(*at))),
            job: scratch.or((moved != id).then_some(moved)),
            origin,
            ..unarchived
        }
    }

    pub(super) fn directory(&self) -> &str {
        split_path(&self.path).0
    }

    pub(super) fn is_visible(&self) -> bool {
        !is_hidden(split_path(&self.path).1)
    }

    /// Whether the file came from the trash or from a directory of this tool.
    pub(super) fn is_recovered(&self) -> bool {
        self.comes_from(|name| is_auxiliary(name) && !is_scratch(name))
    }

    pub(super) fn comes_from(&self, is_wanted: fn(&str) -> bool) -> bool {
        self.origin.iter().flat_map(|origin| origin.split('/')).any(is_wanted)
    }
}
