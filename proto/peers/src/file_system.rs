//! The HDFS client calls that backups and restores need.

mod attributes;

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::call::class_name::SERVICE_FAILED;
use hadoop_ipc::client::{Client, ClientError, ClientOptions, Identity, Target};
use hadoop_proto::client_protocol::{
    BoolResponse, CreateRequest, DataNodeStorageReport, DeleteRequest, EmptyProto, EventsResponse,
    FileInfoResponse, FileStatus, ListingRequest, ListingResponse, MkdirsRequest, PathRequest,
    Permission, RenameRequest, SafeModeRequest, ServerDefaultsResponse, SnapshotRequest,
    SnapshottableListingResponse, StorageReportRequest, StorageReportResponse, TxIdRequest,
    TxIdResponse,
};
use hadoop_proto::common::GetServiceStatusResponseProto;
use hadoop_proto::{Message, Required};

use crate::ha_service::{NameNodeState, ServiceStatus};
use crate::is_unknown_method;
use crate::refusal::{is_not_active, retry_while_busy};

/// The protocol of HDFS clients.
pub const CLIENT_PROTOCOL: &str = "org.apache.hadoop.hdfs.protocol.ClientProtocol";

/// The name prefix of hold files, which mark an unfinished restore in the root directory of the
/// restored namespace. Their blocks do not exist, so every NameNode stays in safe mode until
/// `journalnode restore --finish` has run.
pub const HOLD_FILE_PREFIX: &str = "restore-in-progress-";

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// `CreateFlagProto`.
const CREATE_OR_OVERWRITE: u32 = 3;

/// `CryptoProtocolVersionProto`.
const ENCRYPTION_ZONES: i32 = 2;

/// `DatanodeReportTypeProto`.
const LIVE_DATANODES: i32 = 2;

/// `SafeModeActionProto`.
const SAFEMODE_LEAVE: i32 = 1;
const SAFEMODE_GET: i32 = 3;

/// A client of one NameNode.
pub struct FileSystemClient {
    address: HostPort,
    client: Client,
    /// Whether the NameNode cannot be an observer. Hadoop logs each failed attempt to find out.
    lacks_observer_state: AtomicBool,
}

/// A file, directory or snapshot in a listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirectoryEntry {
    /// The last component of the path.
    pub name: String,
    /// The length of a file.
    pub bytes: u64,
    /// For a snapshot, the time at which this NameNode created it or replayed its creation.
    pub modified_ms: u64,
}

impl From<FileStatus> for DirectoryEntry {
    fn from(status: FileStatus) -> Self {
        let name = String::from_utf8_lossy(&status.name).into_owned();
        Self { name, bytes: status.length, modified_ms: status.modification_time }
    }
}

impl FileSystemClient {
    /// Creates a client that connects on its first call.
    pub fn new(address: &HostPort, identity: Identity, call_timeout: Duration) -> Self {
        let options = ClientOptions {
            connect_timeout: CONNECT_TIMEOUT,
            call_timeout,
            ..ClientOptions::new(CLIENT_PROTOCOL, 1, identity)
        };
        Self {
            address: address.clone(),
            client: Client::new(Target::new(&address.host, address.port), options),
            lacks_observer_state: AtomicBool::new(false),
        }
    }

    /// Returns the NameNode's address.
    pub fn address(&self) -> &HostPort {
        &self.address
    }

    /// Whether the NameNode is active. Every user may make this call.
    pub async fn is_active(&self) -> Result<bool, ClientError> {
        if let Err(error) = self.trash_interval().await {
            // The NameNode may be restarting with another release.
            self.lacks_observer_state.store(false, Relaxed);
            return if is_not_active(&error) { Ok(false) } else { Err(error) };
        }
        if self.lacks_observer_state.load(Relaxed) {
            return Ok(true);
        }
        // An observer serves reads too. The method came with observers, and fails without HA.
        match self.call::<GetServiceStatusResponseProto>("getHAServiceState", &EmptyProto {}).await
        {
            Ok(response) => return Ok(ServiceStatus::from(response).state == NameNodeState::Active),
            Err(ClientError::Remote(remote)) if remote.exception.class == SERVICE_FAILED => {}
            Err(error) if is_unknown_method(&error) => {}
            Err(error) => return Err(error),
        }
        self.lacks_observer_state.store(true, Relaxed);
        Ok(true)
    }

    async fn call<R: Required>(
        &self,
        method: &str,
        request: &impl Message,
    ) -> Result<R, ClientError> {
        retry_while_busy(|| self.client.call(method, request)).await
    }

    /// Returns the NameNode's `fs.trash.interval`.
    pub async fn trash_interval(&self) -> Result<Duration, ClientError> {
        let response: ServerDefaultsResponse =
            self.call("getServerDefaults", &EmptyProto {}).await?;
        let minutes = response.defaults.unwrap_or_default().trash_interval_minutes;
        Ok(Duration::from_secs(minutes.saturating_mul(60)))
    }

    /// Whether a file or directory exists.
    pub async fn exists(&self, path: &str) -> Result<bool, ClientError> {
        Ok(self.status(path).await?.is_some())
    }

    /// Returns the status of a file or directory, if it exists.
    pub async fn status(&self, path: &str) -> Result<Option<FileStatus>, ClientError> {
        match self.call("getFileInfo", &PathRequest { path: path.to_owned() }).await {
            Ok(FileInfoResponse { status }) => Ok(status),
            // An ancestor is a file.
            Err(ClientError::Remote(remote))
                if remote.exception.message.contains("not a directory") =>
            {
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    /// Whether no client has a file open for writing.
    pub async fn is_closed(&self, path: &str) -> Result<bool, ClientError> {
        let request = PathRequest { path: path.to_owned() };
        let BoolResponse { result } = self.call("isFileClosed", &request).await?;
        Ok(result)
    }

    /// Returns the last transaction that the NameNode has written. The caller must be a superuser.
    pub async fn last_txid(&self) -> Result<u64, ClientError> {
        let TxIdResponse { txid } = self.call("getCurrentEditLogTxid", &EmptyProto {}).await?;
        Ok(txid)
    }

    /// Returns the last transaction that the NameNode has synced to all its journals, including its
    /// local disk. The caller must be a superuser.
    pub async fn synced_txid(&self) -> Result<u64, ClientError> {
        // A NameNode reads no edits for a transaction ID that lies in the future.
        let request = TxIdRequest { txid: i64::MAX.cast_unsigned() };
        let EventsResponse { events } = self.call("getEditsFromTxid", &request).await?;
        Ok(events.synced_txid)
    }

    /// Returns the volumes that the NameNode knows on each live DataNode. The caller must be a
    /// superuser.
    pub async fn storage_reports(&self) -> Result<Vec<DataNodeStorageReport>, ClientError> {
        let request = StorageReportRequest { report_type: LIVE_DATANODES };
        let StorageReportResponse { reports } =
            self.call("getDatanodeStorageReport", &request).await?;
        Ok(reports)
    }

    /// Creates a directory that only its owner can enter, unless the directory exists.
    pub async fn create_private_directory(&self, path: &str) -> Result<(), ClientError> {
        let path = path.to_owned();
        let permission = Permission { bits: 0o700 };
        self.change("mkdirs", &MkdirsRequest { path, permission, creates_parents: false }).await
    }

    /// Creates or overwrites an empty file with the block layout of `model`, and creates its parent
    /// directories. The file stays open, so the caller must delete it.
    pub async fn create_placeholder(
        &self,
        path: &str,
        model: &FileStatus,
    ) -> Result<(), ClientError> {
        let request = CreateRequest {
            path: path.to_owned(),
            permission: Permission { bits: 0o600 },
            client_name: "journalnode".to_owned(),
            flags: CREATE_OR_OVERWRITE,
            creates_parents: true,
            replication: model.replication,
            block_size: model.block_size,
            crypto_protocols: vec![ENCRYPTION_ZONES],
        };
        self.change("create", &request).await
    }

    /// Renames a path. Fails if the target exists.
    pub async fn rename(&self, from: &str, to: &str) -> Result<(), ClientError> {
        self.change(
            "rename2",
            &RenameRequest { from: from.into(), to: to.into(), overwrites: false },
        )
        .await
    }

    async fn change(&self, method: &str, request: &impl Message) -> Result<(), ClientError> {
        self.call::<EmptyProto>(method, request).await.map(drop)
    }

    /// Returns the entries of a directory whose names start with `prefix` and are longer than
    /// `prefix`. Returns no entries if the directory does not exist.
    pub async fn list(&self, path: &str, prefix: &str) -> Result<Vec<DirectoryEntry>, ClientError> {
        Ok(self.list_statuses(path, prefix).await?.into_iter().map(DirectoryEntry::from).collect())
    }

    /// Like [`list`](Self::list), but returns the whole status of each entry.
    pub async fn list_statuses(
        &self,
        path: &str,
        prefix: &str,
    ) -> Result<Vec<FileStatus>, ClientError> {
        let mut request = ListingRequest {
            path: path.to_owned(),
            start_after: prefix.into(),
            need_location: false,
        };
        let mut found = Vec::new();
        loop {
            let response: ListingResponse = self.call("getListing", &request).await?;
            let page = response.listing.unwrap_or_default();
            let has_prefix = |entry: &FileStatus| entry.name.starts_with(prefix.as_bytes());
            let last = page.entries.last().filter(|last| has_prefix(last));
            let next = last.filter(|_| page.remaining_entries > 0).map(|last| last.name.clone());
            found.extend(page.entries.into_iter().filter(has_prefix));
            match next {
                Some(next) => request.start_after = next,
                None => return Ok(found),
            }
        }
    }

    /// Returns the hold files of restores that are not finished.
    pub async fn hold_files(&self) -> Result<Vec<DirectoryEntry>, ClientError> {
        self.list("/", HOLD_FILE_PREFIX).await
    }

    /// Deletes a file or an empty directory.
    pub async fn delete_file(&self, path: &str) -> Result<(), ClientError> {
        let request = DeleteRequest { path: path.to_owned(), recursive: false };
        self.change("delete", &request).await
    }

    /// Deletes a directory with everything in it.
    pub async fn delete_tree(&self, path: &str) -> Result<(), ClientError> {
        self.change("delete", &DeleteRequest { path: path.to_owned(), recursive: true }).await
    }

    /// Returns the snapshots of a directory; `None` if the directory is not snapshottable.
    pub async fn snapshots(&self, root: &str) -> Result<Option<Vec<DirectoryEntry>>, ClientError> {
        match self.list(&format!("{}/.snapshot", root.trim_end_matches('/')), "").await {
            Err(ClientError::Remote(remote))
                if [
                    "SnapshotException",
                    "FileNotFoundException",
                    "PathIsNotDirectoryException",
                ]
                .contains(&remote.exception.simple_name()) =>
            {
                Ok(None)
            }
            listed => listed.map(Some),
        }
    }

    /// Returns the snapshottable directories that the caller owns, or all of them for a superuser.
    pub async fn snapshottable_directories(&self) -> Result<Vec<String>, ClientError> {
        let response: SnapshottableListingResponse =
            self.call("getSnapshottableDirListing", &EmptyProto {}).await?;
        let directories = response.listing.unwrap_or_default().directories.into_iter();
        let paths = directories.filter(|one| one.snapshot_quota > 0).map(|one| {
            let [parent, name] =
                [&one.parent, &one.status.name].map(|it| String::from_utf8_lossy(it));
            format!("{}/{name}", parent.trim_end_matches('/'))
        });
        Ok(paths.collect())
    }

    /// Makes a directory snapshottable.
    pub async fn allow_snapshots(&self, root: &str) -> Result<(), ClientError> {
        let request = PathRequest { path: root.to_owned() };
        self.change("allowSnapshot", &request).await
    }

    /// Creates a snapshot.
    pub async fn create_snapshot(&self, root: &str, name: &str) -> Result<(), ClientError> {
        let request = SnapshotRequest { root: root.to_owned(), name: name.to_owned() };
        self.change("createSnapshot", &request).await
    }

    /// Deletes a snapshot.
    pub async fn delete_snapshot(&self, root: &str, name: &str) -> Result<(), ClientError> {
        let request = SnapshotRequest { root: root.to_owned(), name: name.to_owned() };
        self.change("deleteSnapshot", &request).await
    }

    /// Whether the NameNode is in safe mode. A standby NameNode also serves this call.
    pub async fn is_in_safe_mode(&self) -> Result<bool, ClientError> {
        self.set_safe_mode(SAFEMODE_GET).await
    }

    /// Requests that the NameNode leave safe mode, and returns whether safe mode is now off.
    pub async fn leave_safe_mode(&self) -> Result<bool, ClientError> {
        Ok(!self.set_safe_mode(SAFEMODE_LEAVE).await?)
    }

    async fn set_safe_mode(&self, action: i32) -> Result<bool, ClientError> {
        let response: BoolResponse = self.call("setSafeMode", &SafeModeRequest { action }).await?;
        Ok(response.result)
    }
}

/// The timeout for a roll, which waits for the namespace lock and for the JournalNodes.
const ROLL_TIMEOUT: Duration = Duration::from_secs(30);

/// Makes an active NameNode start a new segment, as `hdfs dfsadmin -rollEdits` does. The caller
/// must be a superuser. A NameNode that cannot reach a majority of JournalNodes aborts during a
/// roll.
pub async fn roll_edits(namenode: Target, identity: Identity) -> Result<(), ClientError> {
    let client = Client::new(namenode, ClientOptions::new(CLIENT_PROTOCOL, 1, identity));
    let EmptyProto {} =
        retry_while_busy(|| client.call_within(ROLL_TIMEOUT, "rollEdits", &EmptyProto {})).await?;
    Ok(())
}
