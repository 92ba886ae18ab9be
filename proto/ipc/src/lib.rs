//! Hadoop RPC version 9 over a byte stream, server and client.
//!
//! [`frame`], [`call`] and [`sasl`] are sans-io: bytes in, values out. [`server`] and
//! [`client`] are the tokio shells around them.

pub mod call;
pub mod class_name;
pub mod client;
mod compat;
mod exception;
pub mod frame;
pub mod kerberos;
pub mod net;
pub mod sasl;
pub mod server;

pub use crate::compat::root::{conf, keystore, logging, prometheus, security, supervisor, tools};
