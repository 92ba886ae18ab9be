//! The names of operations in text output and in `--op`.

use std::sync::LazyLock;

use itertools::Itertools;
use journalnode_log::editlog::opcode_name;
use journalnode_log::editlog::opcodes::{ADD, INVALID, RENAME_OLD};

const UNKNOWN: &str = "unknown";

/// Returns Hadoop's name in lower case and without its prefix, unless that name would mislead.
pub(crate) fn short_name(opcode: u8) -> &'static str {
    static NAMES: LazyLock<[String; 256]> = LazyLock::new(|| {
        std::array::from_fn(|opcode| match (opcode as u8, opcode_name(opcode as u8)) {
            (ADD, _) => "create".to_owned(),
            (RENAME_OLD, _) => "rename".to_owned(),
            (INVALID, _) | (_, None) => UNKNOWN.to_owned(),
            (_, Some(name)) => name.trim_start_matches("OP_").to_lowercase(),
        })
    });
    &NAMES[usize::from(opcode)]
}

/// The opcodes that have one name.
#[derive(Clone, Debug)]
pub(crate) struct Opcodes(pub(crate) Vec<u8>);

/// Parses a short name, or Hadoop's name with or without its prefix.
pub(crate) fn parse(text: &str) -> Result<Opcodes, String> {
    let name = text.trim().replace('-', "_");
    let is_named = |opcode: &u8| {
        let full = opcode_name(*opcode).unwrap_or(UNKNOWN);
        let names = [short_name(*opcode), full, full.trim_start_matches("OP_")];
        names.iter().any(|known| known.eq_ignore_ascii_case(&name))
    };
    let opcodes = (0..=u8::MAX).filter(is_named).collect_vec();
    if opcodes.is_empty() {
        let names = (0..=u8::MAX).map(short_name).sorted().dedup().join(", ");
        return Err(format!("no operation has this name. The names are: {names}"));
    }
    Ok(Opcodes(opcodes))
}
