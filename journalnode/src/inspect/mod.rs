//! The inspection service: a gRPC interface on its own port for operators and tests
//! (`proto/inspect/v1`). It does not affect the write path: it accesses journals only as a reader,
//! and a slow caller blocks only itself. The exception is a requested scrub, which can mark and
//! replace damaged segments.

mod client;
mod context;
mod history;
mod limits;
mod options;
mod server;
mod service;
mod status;

pub use crate::http::site::InspectState;
pub use client::{InspectClient, InspectClientError};
pub(crate) use context::InspectContext;
pub use options::{InspectAddress, InspectError, InspectOptions, TlsFiles};
pub(crate) use server::InspectServer;
