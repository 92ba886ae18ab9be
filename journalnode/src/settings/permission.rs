//! Parses a file mode in the notations that Hadoop's `FsPermission` accepts.

/// Parses an octal mode such as `750`, or a symbolic mode such as `u=rwx,g=rx`.
pub(super) fn parse_mode(text: &str) -> Option<u32> {
    if let Ok(mode) = u32::from_str_radix(text, 8) {
        return (mode <= 0o7777).then_some(mode);
    }
    let mut clauses = text.split(',').map(str::trim).filter(|clause| !clause.is_empty());
    let first = apply_clause(0, clauses.next()?)?;
    clauses.try_fold(first, apply_clause)
}

/// Unlike in `chmod`, a clause replaces all earlier clauses for the same class of users.
fn apply_clause(mode: u32, clause: &str) -> Option<u32> {
    let rest = clause.trim_start_matches(['u', 'g', 'o', 'a']);
    let letters = rest.trim_start_matches(['+', '=', '-']);
    let operator = rest.strip_suffix(letters)?.chars().next_back()?;
    if !letters.chars().all(|letter| "rwxt".contains(letter)) {
        return None;
    }
    let bits = |table: &[(char, u32)]| -> u32 {
        table.iter().filter(|(letter, _)| clause.contains(*letter)).map(|(_, bits)| bits).sum()
    };
    let classes = match bits(&[('u', 0o700), ('g', 0o070), ('o', 0o1007)]) {
        0 => 0o1777,
        classes => classes,
    };
    let granted = match operator {
        '-' => 0,
        _ => bits(&[('r', 0o444), ('w', 0o222), ('x', 0o111), ('t', 0o1000)]),
    };
    Some((mode & !classes) | (granted & classes))
}
