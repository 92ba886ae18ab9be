//! The arguments, output and prompts of `journalnode archive` and `journalnode restore`.

pub mod archive;
mod progress;
pub mod restore;
