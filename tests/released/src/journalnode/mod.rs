//! The items of `journalnode`, with the types of their parameters and fields.

mod daemon;
mod editlog;
mod engine;
mod http;
mod index;
mod inspect;
mod journal;
mod old_names;
mod quorum;
mod rpc;
mod storage;
mod sync;
mod tools;
mod types;
