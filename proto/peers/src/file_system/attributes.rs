//! The calls that read and change the attributes of a file or directory.

use hadoop_ipc::client::ClientError;
use hadoop_proto::client_protocol::{
    AclEntry, AclStatusResponse, ContentSummary, ContentSummaryResponse, EmptyProto, FileStatus,
    FsStatsResponse, ModifyAclRequest, PathRequest, Permission, QuotaUsage, QuotaUsageResponse,
    SetOwnerRequest, SetPermissionRequest, SetPolicyRequest, SetQuotaRequest, SetTimesRequest,
    SetXAttrRequest, StoragePoliciesResponse, XAttr, XAttrsResponse,
};

use super::FileSystemClient;
use crate::is_unknown_method;

/// `HdfsConstants.QUOTA_DONT_SET`.
const KEEP_QUOTA: i64 = i64::MAX;
const KEEP_TIME: u64 = u64::MAX;
const CREATE_OR_REPLACE: u32 = 3;
const ACL_MASK: i32 = 2;

fn request(path: &str) -> PathRequest {
    PathRequest { path: path.to_owned() }
}

impl FileSystemClient {
    /// Gives a path the owner and the group of `model`.
    pub async fn set_owner(&self, path: &str, model: &FileStatus) -> Result<(), ClientError> {
        let (owner, group) = (model.owner.clone(), model.group.clone());
        self.change("setOwner", &SetOwnerRequest { path: path.into(), owner, group }).await
    }

    /// Sets the permission bits. If the path has an ACL, the group bits are the ACL's mask.
    pub async fn set_mode(&self, path: &str, bits: u32) -> Result<(), ClientError> {
        self.change(
            "setPermission",
            &SetPermissionRequest { path: path.into(), permission: Permission { bits } },
        )
        .await
    }

    /// Gives a path the times of `model`. Hadoop 2.7 refuses an access time if it records none.
    pub async fn set_times(&self, path: &str, model: &FileStatus) -> Result<(), ClientError> {
        let FileStatus { modification_time, access_time, .. } = *model;
        let request = SetTimesRequest { path: path.into(), modification_time, access_time };
        match self.change("setTimes", &request).await {
            Err(ClientError::Remote(_)) => {
                self.change("setTimes", &SetTimesRequest { access_time: KEEP_TIME, ..request })
                    .await
            }
            result => result,
        }
    }

    /// Returns the ACL entries that the permission bits do not express.
    pub async fn acl(&self, path: &str) -> Result<Vec<AclEntry>, ClientError> {
        let AclStatusResponse { status } = self.call("getAclStatus", &request(path)).await?;
        Ok(status.entries)
    }

    /// Replaces the entries that [`acl`](Self::acl) returns. The permission bits must be set
    /// afterwards.
    pub async fn set_acl(&self, path: &str, entries: &[AclEntry]) -> Result<(), ClientError> {
        self.change("removeAcl", &request(path)).await?;
        let mask = AclEntry { kind: ACL_MASK, ..AclEntry::default() };
        let mask = entries.iter().any(|entry| !entry.is_default).then_some(mask);
        let entries = entries.iter().cloned().chain(mask).collect();
        self.change("modifyAclEntries", &ModifyAclRequest { path: path.into(), entries }).await
    }

    /// Returns the extended attributes that the caller may see.
    pub async fn xattrs(&self, path: &str) -> Result<Vec<XAttr>, ClientError> {
        match self.call("getXAttrs", &request(path)).await {
            Ok(XAttrsResponse { xattrs }) => Ok(xattrs),
            Err(ClientError::Remote(remote))
                if remote.exception.message.contains("XAttrs has been disabled") =>
            {
                Ok(Vec::new())
            }
            Err(error) => Err(error),
        }
    }

    /// Creates or replaces an extended attribute.
    pub async fn set_xattr(&self, path: &str, xattr: XAttr) -> Result<(), ClientError> {
        self.change(
            "setXAttr",
            &SetXAttrRequest { path: path.into(), xattr, flags: CREATE_OR_REPLACE },
        )
        .await
    }

    /// Sets the storage policy that has this ID.
    pub async fn set_storage_policy(&self, path: &str, id: u32) -> Result<(), ClientError> {
        let StoragePoliciesResponse { policies } =
            self.call("getStoragePolicies", &EmptyProto {}).await?;
        let policy = policies.into_iter().find(|policy| policy.id == id);
        let name = policy.map_or_else(|| id.to_string(), |policy| policy.name);
        self.change("setStoragePolicy", &SetPolicyRequest { path: path.into(), name }).await
    }

    /// Sets the erasure coding policy of a directory. `None` selects replication.
    pub async fn set_erasure_coding(
        &self,
        path: &str,
        name: Option<&str>,
    ) -> Result<(), ClientError> {
        let name = name.unwrap_or("replication").to_owned();
        self.change("setErasureCodingPolicy", &SetPolicyRequest { path: path.into(), name }).await
    }

    /// Returns the quotas of a directory and their usage. The NameNode may have to walk the whole
    /// directory.
    pub async fn quota_usage(&self, path: &str) -> Result<QuotaUsage, ClientError> {
        match self.call("getQuotaUsage", &request(path)).await {
            Ok(QuotaUsageResponse { usage }) => Ok(usage),
            Err(error) if is_unknown_method(&error) => self.content_summary(path).await,
            Err(error) => Err(error),
        }
    }

    /// Like [`quota_usage`](Self::quota_usage), but always walks the directory.
    pub async fn content_summary(&self, path: &str) -> Result<QuotaUsage, ClientError> {
        let ContentSummaryResponse { summary } =
            self.call("getContentSummary", &request(path)).await?;
        let ContentSummary { files, directories, name_quota, bytes, space_quota, type_quotas } =
            summary;
        Ok(QuotaUsage { names: files + directories, name_quota, bytes, space_quota, type_quotas })
    }

    /// Gives a directory the quotas of `model`.
    pub async fn set_quotas(&self, path: &str, model: &QuotaUsage) -> Result<(), ClientError> {
        let by_type = model.type_quotas.entries.iter().filter(|one| one.quota >= 0);
        let by_type = by_type.map(|one| (KEEP_QUOTA, one.quota, Some(one.storage_type)));
        for (name_quota, space_quota, storage_type) in
            [(model.name_quota, model.space_quota, None)].into_iter().chain(by_type)
        {
            self.change(
                "setQuota",
                &SetQuotaRequest { path: path.into(), name_quota, space_quota, storage_type },
            )
            .await?;
        }
        Ok(())
    }

    /// Returns the free space of all DataNodes.
    pub async fn remaining_bytes(&self) -> Result<i64, ClientError> {
        let FsStatsResponse { remaining_bytes } = self.call("getFsStats", &EmptyProto {}).await?;
        Ok(remaining_bytes)
    }
}
