//! The items of `hadoop-ipc`, with the types of their parameters and fields.

mod call;
mod client;
mod net;
mod old_names;
mod sasl;
mod server;
