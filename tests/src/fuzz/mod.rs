//! Invariants that every decoder of untrusted input must keep. There is one function per kind of
//! input, and it panics if an invariant is violated.
//!
//! libFuzzer calls these functions with inputs of its own (`tests/fuzz/targets`, `scripts/fuzz`);
//! an ordinary test calls them with every file of `tests/fuzz/corpus` (`tests/fuzz/replay.rs`).

mod certificates;
mod connection;
mod files;
mod mutation;
mod sasl;
mod settings;

pub use mutation::Mutation;

/// A kind of input, and what must hold for it.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    /// Name of the fuzz target and of its corpus.
    pub name: &'static str,
    /// Panics if the input breaks a rule.
    pub check: fn(&[u8]),
}

/// All of them; `tests/fuzz/targets` has a program for each.
pub const TARGETS: [Target; 13] = [
    Target { name: "archive", check: journalnode_backup::check_archive_input },
    Target { name: "certificates", check: certificates::check_chain },
    Target { name: "configuration", check: settings::check_configuration },
    Target { name: "connection", check: connection::check },
    Target { name: "edits", check: files::check_edits },
    Target { name: "fencing", check: settings::check_fencing },
    Target { name: "frames", check: connection::check_frames },
    Target { name: "keystore", check: certificates::check_keystore },
    Target { name: "operation", check: journalnode_changes::check_operation },
    Target { name: "paxos", check: files::check_paxos },
    Target { name: "sasl", check: sasl::check },
    Target { name: "version", check: files::check_version },
    Target { name: "znode", check: files::check_znode },
];

impl Target {
    /// Returns the target of this name, which has to be one of [`TARGETS`].
    pub fn named(name: &str) -> &'static Self {
        let found = TARGETS.iter().find(|target| target.name == name);
        found.unwrap_or_else(|| panic!("no fuzz target named {name}"))
    }
}
