use std::collections::BTreeMap;
use std::time::SystemTime;

use hadoop_process::tools::time::java_date;
use hadoop_proto::hdfs::NamespaceInfoProto;
use journalnode_log::types::{LayoutVersion, StorageInfo};
use serde::{Deserialize, Serialize};

use super::generation::Generation;

/// The IDs of a namespace, and the other values that its NameNodes store in the VERSION file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Namespace {
    pub(crate) namespace_id: u32,
    pub(crate) cluster_id: String,
    pub(crate) c_time: u64,
    pub(crate) block_pool_id: String,
    /// The layout version, which is negative. A newer layout needs a newer release of Hadoop.
    pub(crate) layout_version: i32,
    /// The Hadoop release of the NameNode, for information only.
    pub(crate) software_version: String,
    /// Whether the fsimage that these values describe is the rollback image of a rolling upgrade.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_rollback_image: bool,
    /// The nameservice and its journal ID. Archivers before version 0.1.2 record neither.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) owner: Option<Owner>,
    /// The generation of the timeline. Archivers before version 0.1.2 do not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) generation: Option<Generation>,
}

/// The nameservice to which a namespace belongs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Owner {
    /// The nameservice ID, or the journal ID in a cluster without nameservices.
    pub(crate) nameservice: String,
    pub(crate) journal: String,
}

impl Namespace {
    pub(crate) fn of(info: NamespaceInfoProto) -> Self {
        Self {
            namespace_id: info.storage_info.namespce_id,
            cluster_id: info.storage_info.cluster_id,
            c_time: info.storage_info.c_time,
            block_pool_id: info.block_pool_id,
            layout_version: info.storage_info.layout_version as i32,
            software_version: info.software_version,
            ..Self::default()
        }
    }

    /// Returns the name of the namespace's folder in the archive.
    pub(crate) fn folder(&self) -> String {
        format!("{}.{}", self.cluster_id, self.namespace_id)
    }

    /// Whether `name` has the form of a namespace's folder name.
    pub(crate) fn is_folder(name: &str) -> bool {
        name.rsplit_once('.').is_some_and(|(_, id)| id.parse::<u32>().is_ok())
    }

    /// Whether `self` and `other` are the same namespace, with no upgrade or rollback between them.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.folder() == other.folder() && self.c_time == other.c_time
    }

    /// Returns the storage info that a JournalNode checks before it sends a segment.
    pub(crate) fn storage_info(&self) -> StorageInfo {
        StorageInfo {
            layout_version: LayoutVersion(self.layout_version),
            namespace_id: self.namespace_id.cast_signed(),
            cluster_id: self.cluster_id.clone(),
            c_time: self.c_time.cast_signed(),
        }
    }

    /// Returns the content of a NameNode's VERSION file.
    pub(crate) fn version_file(&self) -> String {
        let entries = [
            ("namespaceID", self.namespace_id.to_string()),
            ("clusterID", self.cluster_id.clone()),
            ("cTime", self.c_time.to_string()),
            ("storageType", "NAME_NODE".to_owned()),
            ("blockpoolID", self.block_pool_id.clone()),
            ("layoutVersion", self.layout_version.to_string()),
        ];
        let lines: BTreeMap<_, _> = entries.into_iter().collect();
        let lines = lines.iter().map(|(key, value)| format!("{key}={value}\n"));
        format!("#{}\n{}", java_date(SystemTime::now()), lines.collect::<String>())
    }
}
