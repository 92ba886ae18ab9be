//! The inspection service: a gRPC interface on a Unix socket for `journalnode history` and `scrub`
//! (`proto/inspect/v1`). It does not affect the write path: it accesses journals only as a reader,
//! and a slow caller blocks only itself. The exception is a requested scrub, which can mark and
//! replace damaged segments.

mod client;
mod context;
mod history;
mod limits;
mod server;
mod service;
mod socket;

pub use client::{InspectClient, InspectClientError};
pub(crate) use context::InspectContext;
pub(crate) use server::serve;
pub use socket::InspectOptions;
