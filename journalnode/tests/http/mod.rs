//! The HTTP server on a loopback port, with real journals in a temporary directory.

mod abuse;
mod authentication;
mod daemon;
mod golden;
mod metrics_reference;
mod pages;
mod segments;
