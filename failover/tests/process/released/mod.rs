//! This build reads what the latest release has stored and sent, and still writes every key.
//! `tests/fixtures/README.md` describes the fixtures.
//!
//! The tests run the binary and spell out all names, so that no Rust type can hide a change.

mod cluster;
mod reports;
mod znodes;
