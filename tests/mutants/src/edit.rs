//! Changes to a source file. A change only adds text around a range, so changes can be nested.

use std::cmp::Reverse;
use std::ops::Range;

#[derive(Clone, Debug)]
pub(crate) struct Edit {
    pub(crate) range: Range<usize>,
    pub(crate) before: String,
    pub(crate) after: String,
}

/// Applies edits whose ranges refer to `source`. If two ranges are equal, the later edit is inside.
pub(crate) fn apply(source: &str, mut edits: Vec<Edit>) -> String {
    edits.sort_by_key(|edit| Reverse(edit.range.len()));
    let ends = edits.iter().rev().map(|edit| (edit.range.end, &edit.after));
    let starts = edits.iter().map(|edit| (edit.range.start, &edit.before));
    let mut insertions: Vec<_> = ends.chain(starts).collect();
    insertions.sort_by_key(|(offset, _)| *offset);
    let mut edited = source.to_owned();
    for (offset, text) in insertions.into_iter().rev() {
        edited.insert_str(offset, text);
    }
    edited
}

/// Finds all occurrences of `text`. Whitespace is ignored, so that reformatting breaks no match.
pub(crate) fn find(source: &str, text: &str) -> Vec<Range<usize>> {
    let is_kept = |offset: &usize| !source.as_bytes()[*offset].is_ascii_whitespace();
    let offsets: Vec<usize> = (0..source.len()).filter(is_kept).collect();
    let compact = |text: &str| text.split_ascii_whitespace().collect::<String>();
    compact(source)
        .match_indices(&compact(text))
        .map(|(start, found)| offsets[start]..offsets[start + found.len() - 1] + 1)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edits_with_a_common_start_or_end_are_nested() {
        let source = "ä\n  && b";
        let edit = |text, before: &str, after: &str| Edit {
            range: find(source, text).remove(0),
            before: before.to_owned(),
            after: after.to_owned(),
        };
        let edits = vec![edit("b", "<", ">"), edit("ä && b", "[", "]"), edit("b", "(", ")")];
        assert_eq!(apply(source, edits), "[ä\n  && <(b)>]");
    }
}
