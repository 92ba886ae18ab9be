//! Hadoop RPC version 9 over a byte stream, server and client.
//!
//! [`frame`], [`call`] and [`sasl`] are sans-io: they turn bytes into values and do no I/O.
//! [`server`] and [`client`] add the I/O, using tokio.

pub mod call;
pub mod class_name;
pub mod client;
mod exception;
pub mod frame;
pub mod kerberos;
pub mod net;
pub mod sasl;
pub mod server;
