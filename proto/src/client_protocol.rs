//! The few messages of `ClientProtocol` that the tools need, with only the fields that they use.

#![allow(missing_docs, reason = "the fields are those of Hadoop's ClientNamenodeProtocol.proto")]

use super::{Message, Required, Schema};

/// The request of every method that takes only a path, such as `getFileInfo`.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct PathRequest {
    #[prost(string, required, tag = "1")]
    pub path: String,
}

/// The request of `createSnapshot` and `deleteSnapshot`.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct SnapshotRequest {
    #[prost(string, required, tag = "1")]
    pub root: String,
    #[prost(string, required, tag = "2")]
    pub name: String,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct DeleteRequest {
    #[prost(string, required, tag = "1")]
    pub path: String,
    #[prost(bool, required, tag = "2")]
    pub recursive: bool,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct ListingRequest {
    #[prost(string, required, tag = "1")]
    pub path: String,
    #[prost(bytes = "vec", required, tag = "2")]
    pub start_after: Vec<u8>,
    #[prost(bool, required, tag = "3")]
    pub need_location: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct SafeModeRequest {
    #[prost(int32, required, tag = "1")]
    pub action: i32,
}

/// The response of `delete`, `isFileClosed` and `setSafeMode`.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct BoolResponse {
    #[prost(bool, tag = "1")]
    pub result: bool,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct FileStatus {
    #[prost(int32, tag = "1")]
    pub file_type: i32,
    #[prost(bytes = "vec", tag = "2")]
    pub name: Vec<u8>,
    #[prost(uint64, tag = "3")]
    pub length: u64,
    #[prost(message, required, tag = "4")]
    pub permission: Permission,
    #[prost(string, tag = "5")]
    pub owner: String,
    #[prost(string, tag = "6")]
    pub group: String,
    #[prost(uint64, tag = "7")]
    pub modification_time: u64,
    #[prost(uint64, tag = "8")]
    pub access_time: u64,
    #[prost(uint32, tag = "10")]
    pub replication: u32,
    #[prost(uint64, tag = "11")]
    pub block_size: u64,
    #[prost(uint64, tag = "13")]
    pub inode_id: u64,
    #[prost(uint32, tag = "16")]
    pub storage_policy: u32,
    #[prost(message, optional, tag = "17")]
    pub erasure_coding: Option<ErasureCodingPolicy>,
    #[prost(uint32, tag = "18")]
    pub flags: u32,
}

impl FileStatus {
    pub fn is_directory(&self) -> bool {
        self.file_type == 1
    }

    /// Returns the permission bits and the sticky bit.
    pub fn mode(&self) -> u32 {
        self.permission.bits & 0o1777
    }

    /// Whether there is an ACL. Hadoop 2 sets a permission bit, and Hadoop 3 sets a flag.
    pub fn has_acl(&self) -> bool {
        self.permission.bits & (1 << 12) != 0 || self.flags & 1 != 0
    }

    /// Returns the name of the effective erasure coding policy; `None` for replication.
    pub fn erasure_coding_name(&self) -> Option<&str> {
        // A NameNode sends only the ID of a built-in policy.
        const BUILT_IN: [&str; 5] = [
            "RS-6-3-1024k",
            "RS-3-2-1024k",
            "RS-LEGACY-6-3-1024k",
            "XOR-2-1-1024k",
            "RS-10-4-1024k",
        ];
        let policy = self.erasure_coding.as_ref()?;
        Some(BUILT_IN.get(policy.id.checked_sub(1)? as usize).copied().unwrap_or(&policy.name))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Permission {
    #[prost(uint32, required, tag = "1")]
    pub bits: u32,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct ErasureCodingPolicy {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(uint32, tag = "4")]
    pub id: u32,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct FileInfoResponse {
    #[prost(message, optional, tag = "1")]
    pub status: Option<FileStatus>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct DirectoryListing {
    #[prost(message, repeated, tag = "1")]
    pub entries: Vec<FileStatus>,
    #[prost(uint32, tag = "2")]
    pub remaining_entries: u32,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct ListingResponse {
    #[prost(message, optional, tag = "1")]
    pub listing: Option<DirectoryListing>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct SnapshottableDirectory {
    #[prost(message, required, tag = "1")]
    pub status: FileStatus,
    #[prost(uint32, tag = "2")]
    pub snapshot_quota: u32,
    #[prost(uint32, tag = "3")]
    pub snapshot_number: u32,
    #[prost(bytes = "vec", tag = "4")]
    pub parent: Vec<u8>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct SnapshottableListing {
    #[prost(message, repeated, tag = "1")]
    pub directories: Vec<SnapshottableDirectory>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct SnapshottableListingResponse {
    #[prost(message, optional, tag = "1")]
    pub listing: Option<SnapshottableListing>,
}

#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct ServerDefaults {
    #[prost(uint64, tag = "7")]
    pub trash_interval_minutes: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct ServerDefaultsResponse {
    #[prost(message, optional, tag = "1")]
    pub defaults: Option<ServerDefaults>,
}

/// The response of `getCurrentEditLogTxid`, and of `getMostRecentCheckpointTxId` in
/// `NamenodeProtocol`.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct TxIdResponse {
    #[prost(uint64, tag = "1")]
    pub txid: u64,
}

/// The response of `getEditsFromTxid`.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct EventsResponse {
    #[prost(message, required, tag = "1")]
    pub events: EventsList,
}

#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct EventsList {
    #[prost(uint64, tag = "4")]
    pub synced_txid: u64,
}

/// The request of `getEditsFromTxid`.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct TxIdRequest {
    #[prost(uint64, required, tag = "1")]
    pub txid: u64,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct MkdirsRequest {
    #[prost(string, required, tag = "1")]
    pub path: String,
    #[prost(message, required, tag = "2")]
    pub permission: Permission,
    #[prost(bool, required, tag = "3")]
    pub creates_parents: bool,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct CreateRequest {
    #[prost(string, required, tag = "1")]
    pub path: String,
    #[prost(message, required, tag = "2")]
    pub permission: Permission,
    #[prost(string, required, tag = "3")]
    pub client_name: String,
    #[prost(uint32, required, tag = "4")]
    pub flags: u32,
    #[prost(bool, required, tag = "5")]
    pub creates_parents: bool,
    #[prost(uint32, required, tag = "6")]
    pub replication: u32,
    #[prost(uint64, required, tag = "7")]
    pub block_size: u64,
    #[prost(int32, repeated, packed = "false", tag = "8")]
    pub crypto_protocols: Vec<i32>,
}

/// The request of `rename2`.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct RenameRequest {
    #[prost(string, required, tag = "1")]
    pub from: String,
    #[prost(string, required, tag = "2")]
    pub to: String,
    #[prost(bool, required, tag = "3")]
    pub overwrites: bool,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct SetOwnerRequest {
    #[prost(string, required, tag = "1")]
    pub path: String,
    #[prost(string, tag = "2")]
    pub owner: String,
    #[prost(string, tag = "3")]
    pub group: String,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct SetPermissionRequest {
    #[prost(string, required, tag = "1")]
    pub path: String,
    #[prost(message, required, tag = "2")]
    pub permission: Permission,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct SetTimesRequest {
    #[prost(string, required, tag = "1")]
    pub path: String,
    #[prost(uint64, required, tag = "2")]
    pub modification_time: u64,
    #[prost(uint64, required, tag = "3")]
    pub access_time: u64,
}

/// The request of `setStoragePolicy` and `setErasureCodingPolicy`.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct SetPolicyRequest {
    #[prost(string, required, tag = "1")]
    pub path: String,
    #[prost(string, required, tag = "2")]
    pub name: String,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct StoragePolicy {
    #[prost(uint32, tag = "1")]
    pub id: u32,
    #[prost(string, tag = "2")]
    pub name: String,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct StoragePoliciesResponse {
    #[prost(message, repeated, tag = "1")]
    pub policies: Vec<StoragePolicy>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct AclEntry {
    #[prost(int32, required, tag = "1")]
    pub kind: i32,
    #[prost(bool, required, tag = "2")]
    pub is_default: bool,
    #[prost(int32, required, tag = "3")]
    pub permissions: i32,
    #[prost(string, optional, tag = "4")]
    pub name: Option<String>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct AclStatus {
    #[prost(message, repeated, tag = "4")]
    pub entries: Vec<AclEntry>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct AclStatusResponse {
    #[prost(message, required, tag = "1")]
    pub status: AclStatus,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct ModifyAclRequest {
    #[prost(string, required, tag = "1")]
    pub path: String,
    #[prost(message, repeated, tag = "2")]
    pub entries: Vec<AclEntry>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct XAttr {
    #[prost(int32, required, tag = "1")]
    pub namespace: i32,
    #[prost(string, required, tag = "2")]
    pub name: String,
    #[prost(bytes = "vec", optional, tag = "3")]
    pub value: Option<Vec<u8>>,
}

impl XAttr {
    /// Returns the encryption zone that this attribute of a directory defines.
    pub fn zone(&self) -> Option<ZoneInfo> {
        const RAW: i32 = 4;
        let is_zone = self.namespace == RAW && self.name == "hdfs.crypto.encryption.zone";
        ZoneInfo::decode(self.value.as_deref().filter(|_| is_zone)?).ok()
    }
}

/// `ZoneEncryptionInfoProto`.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct ZoneInfo {
    #[prost(string, tag = "3")]
    pub key_name: String,
    #[prost(message, optional, tag = "4")]
    pub reencryption: Option<Reencryption>,
}

#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Reencryption {
    #[prost(uint64, optional, tag = "6")]
    pub completed_ms: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct XAttrsResponse {
    #[prost(message, repeated, tag = "1")]
    pub xattrs: Vec<XAttr>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct SetXAttrRequest {
    #[prost(string, required, tag = "1")]
    pub path: String,
    #[prost(message, required, tag = "2")]
    pub xattr: XAttr,
    #[prost(uint32, tag = "3")]
    pub flags: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct TypeQuota {
    #[prost(int32, tag = "1")]
    pub storage_type: i32,
    #[prost(int64, tag = "2")]
    pub quota: i64,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct TypeQuotas {
    #[prost(message, repeated, tag = "1")]
    pub entries: Vec<TypeQuota>,
}

/// The usage and the quotas of a directory. A negative quota is not set.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct QuotaUsage {
    #[prost(int64, tag = "1")]
    pub names: i64,
    #[prost(int64, tag = "2")]
    pub name_quota: i64,
    #[prost(int64, tag = "3")]
    pub bytes: i64,
    #[prost(int64, tag = "4")]
    pub space_quota: i64,
    #[prost(message, required, tag = "5")]
    pub type_quotas: TypeQuotas,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct QuotaUsageResponse {
    #[prost(message, required, tag = "1")]
    pub usage: QuotaUsage,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct ContentSummary {
    #[prost(int64, tag = "2")]
    pub files: i64,
    #[prost(int64, tag = "3")]
    pub directories: i64,
    #[prost(int64, tag = "4")]
    pub name_quota: i64,
    #[prost(int64, tag = "5")]
    pub bytes: i64,
    #[prost(int64, tag = "6")]
    pub space_quota: i64,
    #[prost(message, required, tag = "7")]
    pub type_quotas: TypeQuotas,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct ContentSummaryResponse {
    #[prost(message, required, tag = "1")]
    pub summary: ContentSummary,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct SetQuotaRequest {
    #[prost(string, required, tag = "1")]
    pub path: String,
    #[prost(int64, required, tag = "2")]
    pub name_quota: i64,
    #[prost(int64, required, tag = "3")]
    pub space_quota: i64,
    #[prost(int32, optional, tag = "4")]
    pub storage_type: Option<i32>,
}

#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct FsStatsResponse {
    #[prost(int64, tag = "3")]
    pub remaining_bytes: i64,
}

/// The request of `getDatanodeStorageReport`.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct StorageReportRequest {
    #[prost(int32, required, tag = "1")]
    pub report_type: i32,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct DataNodeId {
    #[prost(string, tag = "2")]
    pub host: String,
    #[prost(uint32, tag = "4")]
    pub transfer_port: u32,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct DataNodeInfo {
    #[prost(message, required, tag = "1")]
    pub id: DataNodeId,
    #[prost(uint64, tag = "2")]
    pub capacity: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Storage {
    #[prost(int32, tag = "3")]
    pub storage_type: i32,
}

#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct StorageReport {
    #[prost(uint64, tag = "3")]
    pub capacity: u64,
    #[prost(message, required, tag = "7")]
    pub storage: Storage,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct DataNodeStorageReport {
    #[prost(message, required, tag = "1")]
    pub node: DataNodeInfo,
    #[prost(message, repeated, tag = "2")]
    pub volumes: Vec<StorageReport>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct StorageReportResponse {
    #[prost(message, repeated, tag = "1")]
    pub reports: Vec<DataNodeStorageReport>,
}

macro_rules! without_required_fields {
    ($($message:ident),*) => {$(
        impl Required for $message {
            const SCHEMA: &'static Schema =
                &Schema { name: stringify!($message), required: &[], nested: &[] };
        }
    )*};
}

without_required_fields!(
    AclStatusResponse,
    BoolResponse,
    ContentSummaryResponse,
    FsStatsResponse,
    QuotaUsageResponse,
    StoragePoliciesResponse,
    StorageReportResponse,
    XAttrsResponse,
    FileInfoResponse,
    ListingResponse,
    SnapshottableListingResponse,
    ServerDefaultsResponse,
    EventsResponse,
    TxIdResponse
);

/// A request without fields, or a response whose fields are ignored.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct EmptyProto {}

impl Required for EmptyProto {
    const SCHEMA: &'static Schema = &Schema { name: "EmptyProto", required: &[], nested: &[] };
}
