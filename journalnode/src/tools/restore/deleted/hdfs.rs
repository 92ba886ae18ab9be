//! Reads trees and attributes from the running HDFS, and copies attributes.

use std::cell::RefCell;
use std::collections::HashMap;

use anyhow::{Context, Result};
use futures_util::{StreamExt, TryStreamExt, stream};
use hadoop_cluster::internal::FileSystemClient;
use hadoop_cluster::reason;
use hadoop_ipc::client::ClientError;
use hadoop_proto::internal::{AclEntry, FileStatus, QuotaUsage, XAttr};

use super::access::Access;
use crate::archive::AccessChange;

/// Below this prefix, HDFS exposes the ciphertext and the keys of encrypted files.
pub(super) const RAW: &str = "/.reserved/raw";

/// The number of calls in flight. It is below a NameNode's default of ten handlers.
const CONCURRENT_CALLS: usize = 8;

/// The active NameNode.
pub(super) struct RunningHdfs {
    pub(super) client: FileSystemClient,
    pub(super) is_superuser: bool,
    /// For paths in snapshots, the changes between the snapshot and the deletion.
    pub(super) later_access: RefCell<HashMap<String, Vec<AccessChange>>>,
}

/// A file or directory in a tree.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    /// The path relative to the root of the tree. It starts with a slash, and is empty for the root.
    pub(super) path: String,
    pub(super) status: FileStatus,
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
pub(super) async fn for_all<I: IntoIterator, T>(
    items: I,
    call: impl AsyncFn(I::Item) -> Result<T>,
) -> Result<Vec<T>> {
    stream::iter(items).map(|item| call(item)).buffered(CONCURRENT_CALLS).try_collect().await
}

/// Formats an error without the Java stack trace of a remote exception.
pub(super) fn describe(error: &anyhow::Error) -> String {
    error.downcast_ref::<ClientError>().map_or_else(|| format!("{error:#}"), reason)
}

impl RunningHdfs {
    pub(super) async fn status(&self, path: &str) -> Result<FileStatus> {
        let status = self.client.status(if path.is_empty() { "/" } else { path }).await?;
        status.with_context(|| format!("{path} no longer exists"))
    }

    /// Lists a tree level by level.
    pub(super) async fn walk(&self, root: &str) -> Result<Vec<Entry>> {
        let (mut entries, mut listed) =
            (vec![Entry { path: String::new(), status: self.status(root).await? }], 0);
        while listed < entries.len() {
            let directories = entries[listed..].iter().filter(|entry| entry.status.is_directory());
            let level = for_all(directories, async |Entry { path, .. }| {
                let children = self.client.list_statuses(&format!("{root}{path}"), "").await?;
                let entry = |status: FileStatus| Entry {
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
    pub(super) async fn zone_key(&self, path: &str) -> Result<Option<String>> {
        if !self.is_superuser {
            return Ok(None);
        }
        let xattrs = self.client.xattrs(&format!("{RAW}{path}")).await?;
        Ok(xattrs.iter().find_map(XAttr::zone).map(|zone| zone.key_name))
    }

    /// Whether `path` protects its content as `model` did. If both are the same inode, any change of
    /// the permissions was deliberate.
    pub(super) async fn protects_like(&self, path: &str, model: &str) -> Result<bool> {
        let (one, other) = (self.status(path).await?, self.status(model).await?);
        let has_same_access = one.inode_id == other.inode_id
            || self.access(path, &one).await? == self.access(model, &other).await?;
        Ok(has_same_access && self.zone_key(path).await? == self.zone_key(model).await?)
    }

    /// Gives `copy` the attributes of `source`, and reads them back. Returns a description of each
    /// attribute that still differs.
    pub(super) async fn copy_attributes(
        &self,
        source: &str,
        status: &FileStatus,
        copy: &str,
    ) -> Result<Vec<String>> {
        let wanted = self.attributes(source, status.clone()).await?;
        let differences = async || {
            anyhow::Ok(wanted.differences(&self.attributes(copy, self.status(copy).await?).await?))
        };
        let mut refusals = Vec::new();
        for attribute in differences().await? {
            match self.set(copy, attribute, &wanted).await {
                Err(error @ ClientError::Remote(_)) => refusals.push((attribute, reason(&error))),
                result => result?,
            }
        }
        let describe = |attribute| match refusals.iter().find(|(refused, _)| *refused == attribute)
        {
            Some((_, why)) => format!("cannot restore {attribute} ({why})"),
            None => format!("cannot restore {attribute}"),
        };
        Ok(differences().await?.into_iter().map(describe).collect())
    }

    async fn access(&self, path: &str, status: &FileStatus) -> Result<Access> {
        let acl = if status.has_acl() { self.client.acl(path).await? } else { Vec::new() };
        let mut access = Access::new(status, acl);
        self.later_access
            .borrow()
            .get(path)
            .into_iter()
            .flatten()
            .for_each(|change| access.apply(change));
        Ok(access)
    }

    async fn attributes(&self, path: &str, mut status: FileStatus) -> Result<Attributes> {
        let Access { owner, group, mode, acl } = self.access(path, &status).await?;
        (status.owner, status.group, status.permission.bits) = (owner, group, mode);
        let xattrs = self.client.xattrs(&format!("{RAW}{path}")).await?;
        let mut quotas = None;
        if status.is_directory() {
            let mut usage = self.client.content_summary(path).await?;
            usage.type_quotas.entries.retain(|one| one.quota >= 0);
            quotas = Some(QuotaUsage { names: 0, bytes: 0, ..usage });
        }
        Ok(Attributes { status, acl, xattrs, quotas })
    }

    async fn set(
        &self,
        path: &str,
        attribute: Attribute,
        wanted: &Attributes,
    ) -> Result<(), ClientError> {
        let (client, status) = (&self.client, &wanted.status);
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
        let (one, other) = (&self.status, &copy.status);
        let has_xattrs = self.xattrs.len() == copy.xattrs.len()
            && self.xattrs.iter().all(|xattr| copy.xattrs.contains(xattr));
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
