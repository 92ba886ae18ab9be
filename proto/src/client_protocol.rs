//! The few messages of `ClientProtocol` that the tools need, with only the fields that they use.

#![allow(missing_docs, reason = "the fields are those of Hadoop's ClientNamenodeProtocol.proto")]

use super::{Message, Required, Schema};

/// The request of `getFileInfo` and `allowSnapshot`.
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

/// The response of `delete` and `setSafeMode`.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct BoolResponse {
    #[prost(bool, tag = "1")]
    pub result: bool,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct FileStatus {
    #[prost(bytes = "vec", tag = "2")]
    pub name: Vec<u8>,
    #[prost(uint64, tag = "3")]
    pub length: u64,
    #[prost(uint64, tag = "7")]
    pub modification_time: u64,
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

#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct SnapshottableDirectory {
    #[prost(uint32, tag = "3")]
    pub snapshot_number: u32,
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

/// The response of `getMostRecentCheckpointTxId` in `NamenodeProtocol`.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct TxIdResponse {
    #[prost(uint64, tag = "1")]
    pub txid: u64,
}

/// The request of `getEditsFromTxid`.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct TxIdRequest {
    #[prost(uint64, required, tag = "1")]
    pub txid: u64,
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
    BoolResponse,
    FileInfoResponse,
    ListingResponse,
    SnapshottableListingResponse,
    ServerDefaultsResponse,
    TxIdResponse
);
