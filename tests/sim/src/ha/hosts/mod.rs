//! The programs that run on the simulated hosts.

pub(super) mod controller;
mod edit_log;
pub(super) mod namenode;
pub(super) mod operator;
#[cfg(test)]
pub(super) mod script;
pub(super) mod ssh;
