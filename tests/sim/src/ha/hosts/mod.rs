//! The programs that run on the simulated hosts.

pub(super) mod clients;
pub(super) mod controller;
mod edit_log;
pub(super) mod edits;
pub(super) mod fencing_script;
pub(super) mod journal_host;
mod journal_reader;
pub(super) mod namenode;
pub(super) mod operator;
#[cfg(test)]
pub(super) mod script;
pub(super) mod ssh;
pub(super) mod unit;
pub(super) mod zookeeper;
