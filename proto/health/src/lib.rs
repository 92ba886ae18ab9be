//! The health of a cluster, whether it runs Hadoop's daemons or this project's daemons.
//!
//! [`poll`] uses the clients to populate the [`model`], whose rules assess the cluster. [`overview`]
//! presents the result as JSON and as a page. [`stop`] decides whether a JournalNode can be stopped.

pub mod checks;
pub mod configured;
pub mod file_system;
pub mod ha_service;
pub mod journal_client;
pub mod model;
pub mod namenode;
pub mod overview;
pub mod poll;
pub mod poll_cache;
pub mod poll_error;
pub mod refusal;
pub mod snapshots;
pub mod stop;
pub mod web;

use std::time::Duration;

use hadoop_ipc::call::class_name::RPC_NO_SUCH_METHOD;
use hadoop_ipc::client::ClientError;
use hadoop_process::logging::without_error_codes;

/// How long a server stays cached as a Hadoop daemon. Until the entry expires, this project's
/// additional RPC methods are not called on the server, because Hadoop logs every call to an
/// unknown method.
pub(crate) const JAVA_LASTS: Duration = Duration::from_secs(600);

