//! Formats operations as text and as JSON. A search can print millions of lines, so the functions
//! append to a buffer instead of building values.

mod json;
mod text;
mod values;

use hadoop_process::tools::time::utc;
use journalnode_log::editlog::encode_op;
use journalnode_log::types::TxId;

pub(crate) use self::json::string as json_string;
pub(crate) use self::text::word;
pub(crate) use self::values::uuid;
use crate::change::Change;

/// Formats the operations of one output.
#[derive(Debug, Default)]
pub struct Formatter {
    /// The last second that was formatted, and its text up to the fraction.
    second: (u64, String),
}

impl Formatter {
    /// Appends a time in the format of RFC 3339.
    fn time(&mut self, out: &mut Vec<u8>, at_ms: u64) {
        if self.second.0 != at_ms / 1000 || self.second.1.is_empty() {
            self.second = (at_ms / 1000, utc(at_ms).replace(' ', "T").replace('Z', "."));
        }
        out.extend_from_slice(self.second.1.as_bytes());
        let digit = |unit: u64| b'0' + (at_ms / unit % 10) as u8;
        out.extend_from_slice(&[digit(100), digit(10), digit(1), b'Z']);
    }
}

/// Formats an opcode followed by any fields, for the fuzzer. Panics unless the results are one
/// line of valid JSON and one line of printable text.
pub fn check_operation(input: &[u8]) {
    let Some((opcode, fields)) = input.split_first() else { return };
    let bytes = encode_op(*opcode, TxId(1), fields);
    let change = Change::new(TxId(1), &bytes, &mut None);
    let (mut json, mut text) = (Vec::new(), Vec::new());
    Formatter::default().json_line(&mut json, &change);
    Formatter::default().text_line(&mut text, &change);
    assert!(serde_json::from_slice::<serde_json::Value>(&json).is_ok());
    for line in [json, text] {
        let line = String::from_utf8(line).unwrap_or_default();
        let is_printable = |text: &str| !text.contains(|c: char| c.is_control() || c == '\u{202e}');
        assert!(line.strip_suffix('\n').is_some_and(is_printable), "{line:?}");
    }
}

#[cfg(test)]
mod tests {
    use journalnode_log::editlog::opcodes::DELETE;
    use proptest::prelude::*;

    use super::*;

    fn deletion(path: &[u8]) -> Vec<u8> {
        let length = (path.len() as u16).to_be_bytes();
        [&[DELETE][..], &length, path, &1_800_000_000_007_u64.to_be_bytes(), &[0; 6]].concat()
    }

    fn lines(path: &[u8]) -> (serde_json::Value, String) {
        let bytes = encode_op(DELETE, TxId(5), &deletion(path)[1..]);
        let change = Change::new(TxId(5), &bytes, &mut None);
        let (mut json, mut text) = (Vec::new(), Vec::new());
        Formatter::default().json_line(&mut json, &change);
        Formatter::default().text_line(&mut text, &change);
        (serde_json::from_slice(&json).unwrap(), String::from_utf8(text).unwrap())
    }

    #[test]
    fn file_names_stay_text() {
        for (stored, name, shown) in [
            (&b"/a/b"[..], "/a/b", "/a/b"),
            ("/é/日本".as_bytes(), "/é/日本", "/é/日本"),
            (b"/\xed\xa1\x82\xed\xbe\xb7", "/𠮷", "/𠮷"),
            (b"/a -> b", "/a -> b", r#""/a -> b""#),
            (b"/a\n\x1b[2J\"\\", "/a\n\x1b[2J\"\\", r#""/a\n\u{1b}[2J\"\\""#),
            ("/\u{202e}gnp".as_bytes(), "/\u{202e}gnp", r#""/\u{202e}gnp""#),
            (b"/\xff", "/\u{fffd}", "/\u{fffd}"),
        ] {
            let (json, text) = lines(stored);
            assert_eq!(json["path"], name);
            assert_eq!(json["time"], "2027-01-15T08:00:00.007Z");
            assert!(text.ends_with(&format!(" {shown}\n")), "{text}");
        }
    }

    proptest! {
        #[test]
        fn any_name_gives_one_printable_line(bytes: Vec<u8>, name in ".*") {
            check_operation(&deletion(&bytes));
            check_operation(&deletion(name.as_bytes()));
            prop_assert_eq!(&lines(name.as_bytes()).0["path"], &name);
        }

        /// Small numbers are valid lengths, so these bytes reach the later fields.
        #[test]
        fn any_fields_give_one_printable_line(
            opcode in 0_u8..56,
            fields in prop::collection::vec(prop_oneof![8 => Just(0), 2 => 0_u8..12, 1 => any::<u8>()], 0..90),
        ) {
            (0..=fields.len()).for_each(|end| check_operation(&[&[opcode], &fields[..end]].concat()));
        }
    }
}
