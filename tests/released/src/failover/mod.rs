//! The items of `failover`, with the types of their parameters and fields.

mod coordination;
mod daemon;
mod engine;
mod fence;
mod namenode;
mod old_names;
mod rpc;
mod settings;
mod tools;
mod types;
