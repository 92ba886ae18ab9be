//! Fencing against a real sshd, real `fuser` and real processes.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test may fail")]

mod check;
mod cleanup;
mod dying_login;
mod fixture;
mod hardened;
mod head_start;
mod keys;
mod proof;
mod restricted;
mod shell;
mod slow_host;
mod slow_shell;
mod ssh_client;
