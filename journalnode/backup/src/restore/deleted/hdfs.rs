//! Reads trees and attributes from the running HDFS, and copies attributes.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use futures_util::{StreamExt, TryStreamExt, stream};
use hadoop_ipc::client::ClientError;
use hadoop_peers::file_system::FileSystemClient;
use hadoop_peers::reason;
use hadoop_process::tools::shell::quote;
use hadoop_proto::client_protocol::{AclEntry, FileStatus, QuotaUsage, XAttr};
use journalnode_log::editlog::operation::{AttributeChange, split_path};

use super::access::Access;
use super::attributes::{INCOMPLETE_MARK_MS, apply_to_quotas, apply_to_xattrs, is_same_xattr};
use super::planner::{Files, Snapshot, Source};
use crate::archive::lineage;

/// Below this prefix, HDFS exposes the ciphertext and the keys of encrypted files.
pub(crate) const RAW: &str = "/.reserved/raw";

/// The number of calls in flight. It is below a NameNode's default of ten handlers.
const CONCURRENT_CALLS: usize = 8;

/// The active NameNode.
pub(crate) struct RunningHdfs {
    pub(crate) client: FileSystemClient,
    pub(crate) is_superuser: bool,
}

/// A file or directory in a tree.
#[derive(Clone, Debug)]
pub(crate) struct TreeEntry {
    /// The path relative to the root of the tree. It starts with a slash, and is empty for the
    /// root.
    pub(crate) path: String,
    pub(crate) status: FileStatus,
}

struct Attributes {
    status: FileStatus,
    acl: Vec<AclEntry>,
    xattrs: Vec<XAttr>,
    /// The quotas of a directory, without their usage.
    quotas: Option<QuotaUsage>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
enum Attribute {
    #[display("the extended attributes or the encryption")]
    XAttrs,
    #[display("the erasure coding policy")]
    ErasureCoding,
    #[display("the storage policy")]
    StoragePolicy,
    #[display("the block size or the replication factor")]
    Layout,
    #[display("the quota")]
    Quotas,
    #[display("the owner or the group")]
    Owner,
    #[display("the ACL")]
    Acl,
    #[display("the permissions")]
    Mode,
    #[display("the modification time")]
    Times,
}

/// Runs `call` for several items at a time, and returns the results in order.
pub(crate) async fn for_all<I: IntoIterator, T>(
    items: I,
    call: impl AsyncFn(I::Item) -> Result<T>,
) -> Result<Vec<T>> {
    stream::iter(items).map(|item| call(item)).buffered(CONCURRENT_CALLS).try_collect().await
}

/// Formats an error without the Java stack trace of a remote exception.
pub(crate) fn describe(error: &anyhow::Error) -> String {
    error.downcast_ref::<ClientError>().map_or_else(|| format!("{error:#}"), reason)
}

/// The planner writes the root directory as the empty string.
pub(crate) fn or_root(path: &str) -> &str {
    if path.is_empty() { "/" } else { path }
}

impl Files for RunningHdfs {
    async fn find(&self, path: &str) -> Result<Option<FileStatus>> {
        Ok(self.client.status(or_root(path)).await?)
    }

    async fn list(&self, directory: &str) -> Result<Vec<FileStatus>> {
        let listed = self.client.list_statuses(or_root(directory), "").await;
        let mut entries = self.empty_unless_directory(directory, listed).await?;
        // A NameNode lists a file as one entry without a name.
        entries.retain(|entry| !entry.name.is_empty());
        Ok(entries)
    }

    async fn protects_like(&self, path: &str, model: &Source) -> Result<bool> {
        let Source { location, status, attribute_changes, .. } = model;
        let access = self.access(path, &self.status(path).await?, &[]).await?;
        Ok(access == self.access(location, status, attribute_changes).await?
            && self.zone_key(path, &[]).await?
                == self.zone_key(location, attribute_changes).await?)
    }

    async fn is_zone_root(&self, directory: &str) -> Result<bool> {
        Ok(self.zone_key(directory, &[]).await?.is_some())
    }

    async fn are_closed(&self, files: &[&str]) -> Result<Vec<bool>> {
        for_all(files, async |path| Ok(self.client.is_closed(path).await?)).await
    }

    /// Lists all snapshots. A user other than a superuser sees only the snapshots of their own
    /// directories and of the directories above the removed paths.
    async fn snapshots(&self, removed: &[&str]) -> Result<Vec<Snapshot>> {
        let listed = self.client.snapshottable_directories().await?;
        let mut roots: BTreeSet<_> = listed.iter().map(|root| root.trim_end_matches('/')).collect();
        if !self.is_superuser {
            roots.extend(removed.iter().flat_map(|path| lineage(split_path(path).0)));
        }
        let list = async |root: &str| {
            let listed = self.client.snapshots(root).await;
            let entries = self.empty_unless_directory(root, listed).await?.unwrap_or_default();
            let snapshots = entries.into_iter().map(|one| Snapshot {
                root: root.to_owned(),
                created_ms: one.modified_ms,
                name: one.name,
            });
            Ok(snapshots.collect::<Vec<_>>())
        };
        Ok(for_all(roots, list).await?.concat())
    }
}

impl RunningHdfs {
    pub(crate) async fn status(&self, path: &str) -> Result<FileStatus> {
        self.find(path).await?.with_context(|| format!("{path} no longer exists"))
    }

    /// Turns the refusal to list `path` into an empty result, unless `path` is a directory. A file
    /// can take the name of a deleted directory, and a NameNode refuses to list paths below a file.
    async fn empty_unless_directory<T: Default>(
        &self,
        path: &str,
        listed: Result<T, ClientError>,
    ) -> Result<T> {
        if matches!(listed, Err(ClientError::Remote(_)))
            && self.find(path).await?.is_none_or(|status| !status.is_directory())
        {
            return Ok(T::default());
        }
        Ok(listed?)
    }

    /// Lists a tree level by level.
    pub(crate) async fn walk(&self, root: &str) -> Result<Vec<TreeEntry>> {
        let mut entries = vec![TreeEntry { path: String::new(), status: self.status(root).await? }];
        let mut listed = 0;
        while listed < entries.len() {
            let directories = entries[listed..].iter().filter(|entry| entry.status.is_directory());
            let level = for_all(directories, async |TreeEntry { path, .. }| {
                let children = self.client.list_statuses(&format!("{root}{path}"), "").await?;
                let entry = |status: FileStatus| TreeEntry {
                    path: format!("{path}/{}", String::from_utf8_lossy(&status.name)),
                    status,
                };
                Ok(children.into_iter().map(entry).collect::<Vec<_>>())
            });
            let level = level.await?;
            listed = entries.len();
            entries.extend(level.into_iter().flatten());
        }
        Ok(entries)
    }

    /// Returns the name of the key if `path` is the root of an encryption zone.
    async fn zone_key(&self, path: &str, changes: &[AttributeChange]) -> Result<Option<String>> {
        if !self.is_superuser {
            return Ok(None);
        }
        let xattrs = self.xattrs(path, changes).await?;
        Ok(xattrs.iter().find_map(XAttr::zone).map(|zone| zone.key_name))
    }

    async fn xattrs(&self, path: &str, changes: &[AttributeChange]) -> Result<Vec<XAttr>> {
        let mut xattrs = self.client.xattrs(&format!("{RAW}{path}")).await?;
        changes.iter().for_each(|change| apply_to_xattrs(&mut xattrs, change));
        Ok(xattrs)
    }

    /// Gives `copy` the attributes of `source`, and reads them back. `status` is the present status
    /// of the copy. Returns a description of each attribute that still differs.
    pub(crate) async fn copy_attributes(
        &self,
        source: &Source,
        copy: &str,
        mut status: FileStatus,
    ) -> Result<Vec<String>> {
        if source.is_incomplete {
            status.modification_time = INCOMPLETE_MARK_MS;
            self.client.set_times(copy, &status).await?;
        }
        let wanted = self
            .attributes(
                &source.location,
                FileStatus::clone(&source.status),
                &source.attribute_changes,
            )
            .await?;
        let mut found = self.attributes(copy, status, &[]).await?;
        let differences = wanted.differences(&found);
        let mut refusals = Vec::new();
        for &attribute in &differences {
            match self.set(copy, attribute, &wanted).await {
                Err(error @ ClientError::Remote(_)) => refusals.push((attribute, reason(&error))),
                result => result?,
            }
        }
        found.status = self.status(copy).await?;
        let is_in_status =
            |one: &Attribute| matches!(one, Attribute::Owner | Attribute::Mode | Attribute::Times);
        if found.status.has_acl() || !differences.iter().all(is_in_status) {
            found = self.attributes(copy, found.status, &[]).await?;
        }
        let describe = |attribute| match refusals.iter().find(|(refused, _)| *refused == attribute)
        {
            Some((_, why)) => format!("cannot restore {attribute} ({why})"),
            None => format!("cannot restore {attribute}"),
        };
        Ok(wanted.differences(&found).into_iter().map(describe).collect())
    }

    /// Gives a directory the mode and the ACL of `model`, so that the same users can list both.
    pub(crate) async fn copy_permissions(&self, model: &str, directory: &str) -> Result<()> {
        let Access { mode, acl, .. } = self.access(model, &self.status(model).await?, &[]).await?;
        if !acl.is_empty() {
            self.client.set_acl(directory, &acl).await?;
        }
        Ok(self.client.set_mode(directory, mode | 0o700).await?)
    }

    async fn access(
        &self,
        path: &str,
        status: &FileStatus,
        changes: &[AttributeChange],
    ) -> Result<Access> {
        let acl = if status.has_acl() { self.client.acl(or_root(path)).await? } else { Vec::new() };
        let mut access = Access::new(status, acl);
        changes.iter().for_each(|change| access.apply(change));
        Ok(access)
    }

    async fn attributes(
        &self,
        path: &str,
        mut status: FileStatus,
        changes: &[AttributeChange],
    ) -> Result<Attributes> {
        let Access { owner, group, mode, acl } = self.access(path, &status, changes).await?;
        (status.owner, status.group, status.permission.bits) = (owner, group, mode);
        let xattrs = self.xattrs(path, changes).await?;
        let mut quotas = None;
        if status.is_directory() {
            let mut usage = self.client.content_summary(path).await?;
            changes.iter().for_each(|change| apply_to_quotas(&mut usage, change));
            usage.type_quotas.entries.retain(|one| one.quota >= 0);
            usage.type_quotas.entries.sort_by_key(|one| one.storage_type);
            quotas = Some(QuotaUsage { names: 0, bytes: 0, ..usage });
        }
        Ok(Attributes { status, acl, xattrs, quotas })
    }

    /// Creates a directory that only this user can enter, or continues with an existing one.
    /// The directory gets the mark [`INCOMPLETE_MARK_MS`].
    pub(crate) async fn create_work_directory(&self, directory: &str) -> Result<()> {
        let client = &self.client;
        client.create_private_directory(directory).await?;
        // The name is predictable, and a user who has created the directory could read the copies.
        // A new entry shows under which name the NameNode knows this user.
        let probe = format!("{directory}/{:x}", rand::random::<u128>());
        client.create_private_directory(&probe).await?;
        let probed = self.status(&probe).await?;
        let status = self.status(directory).await?;
        client.delete_file(&probe).await?;
        ensure!(
            probed.owner == status.owner,
            "the staging directory {} belongs to {}; delete it, or continue as that user",
            quote(directory),
            quote(&status.owner)
        );
        // The mark is needed only in the edit log. The second call removes it from the directory,
        // because HDFS never lowers a directory's modification time by itself.
        for modification_time in [INCOMPLETE_MARK_MS, probed.modification_time] {
            client
                .set_times(directory, &FileStatus { modification_time, ..probed.clone() })
                .await?;
        }
        // The copies must not inherit the default ACL of the target's parent.
        if status.has_acl() {
            client.set_acl(directory, &[]).await?;
        }
        Ok(client.set_mode(directory, 0o700).await?)
    }

    async fn set(
        &self,
        path: &str,
        attribute: Attribute,
        wanted: &Attributes,
    ) -> Result<(), ClientError> {
        let client = &self.client;
        let status = &wanted.status;
        match (attribute, &wanted.quotas) {
            (Attribute::XAttrs, _) => {
                for xattr in &wanted.xattrs {
                    client.set_xattr(&format!("{RAW}{path}"), xattr.clone()).await?;
                }
                Ok(())
            }
            (Attribute::ErasureCoding, _) => {
                client.set_erasure_coding(path, status.erasure_coding_name()).await
            }
            (Attribute::StoragePolicy, _) => {
                client.set_storage_policy(path, status.storage_policy).await
            }
            (Attribute::Quotas, Some(quotas)) => client.set_quotas(path, quotas).await,
            (Attribute::Layout | Attribute::Quotas, _) => Ok(()),
            (Attribute::Owner, _) => client.set_owner(path, status).await,
            (Attribute::Acl, _) => {
                client.set_acl(path, &wanted.acl).await?;
                client.set_mode(path, status.mode()).await
            }
            (Attribute::Mode, _) => client.set_mode(path, status.mode()).await,
            (Attribute::Times, _) => client.set_times(path, status).await,
        }
    }
}

impl Attributes {
    fn differences(&self, copy: &Self) -> Vec<Attribute> {
        let one = &self.status;
        let other = &copy.status;
        let has_xattrs = self.xattrs.len() == copy.xattrs.len()
            && self
                .xattrs
                .iter()
                .all(|one| copy.xattrs.iter().any(|other| is_same_xattr(one, other)));
        let all = [
            (Attribute::XAttrs, has_xattrs),
            (Attribute::ErasureCoding, one.erasure_coding_name() == other.erasure_coding_name()),
            // A path without a storage policy inherits whichever policy its parent has now.
            (Attribute::StoragePolicy, [0, other.storage_policy].contains(&one.storage_policy)),
            (
                Attribute::Layout,
                (one.block_size, one.replication) == (other.block_size, other.replication),
            ),
            (Attribute::Quotas, self.quotas == copy.quotas),
            (Attribute::Owner, (&one.owner, &one.group) == (&other.owner, &other.group)),
            (Attribute::Acl, self.acl == copy.acl),
            (Attribute::Mode, one.mode() == other.mode()),
            (Attribute::Times, one.modification_time == other.modification_time),
        ];
        all.into_iter()
            .filter_map(|(attribute, is_equal)| (!is_equal).then_some(attribute))
            .collect()
    }
}
