use std::io::Write;

use journalnode_log::editlog::{Key, Text, Value, Visitor, decode, opcode_name};

use super::Formatter;
use super::values::{acl_entry, is_plain, mode, number, uuid};
use crate::change::{Change, Time};

impl Formatter {
    pub(crate) fn json_line(&mut self, out: &mut Vec<u8>, change: &Change<'_>) {
        self.open_json(out, change);
        out.extend_from_slice(b"}\n");
    }

    /// Appends a JSON object without its closing brace, so that the caller can add keys.
    pub fn open_json(&mut self, out: &mut Vec<u8>, change: &Change<'_>) {
        out.extend_from_slice(b"{\"time\":");
        match change.time {
            Time::Own(at_ms) | Time::After(at_ms) => {
                out.push(b'"');
                self.time(out, at_ms);
                out.push(b'"');
            }
            Time::Unknown => out.extend_from_slice(b"null"),
        }
        match change.time {
            Time::Own(_) => out.extend_from_slice(b",\"time_exact\":true,\"txid\":"),
            _ => out.extend_from_slice(b",\"time_exact\":false,\"txid\":"),
        }
        number(out, change.txid.0);
        out.extend_from_slice(b",\"operation\":\"");
        match opcode_name(change.opcode()) {
            Some(name) => out.extend_from_slice(name.as_bytes()),
            None => out.extend(format!("opcode {}", change.opcode()).bytes()),
        }
        out.extend_from_slice(b"\",\"opcode\":");
        number(out, change.opcode().into());
        if change.operation.is_decoded {
            decode(change.bytes, &mut Members(out));
        } else {
            out.extend_from_slice(b",\"unknown\":true");
        }
    }
}

struct Members<'a>(&'a mut Vec<u8>);

impl Visitor<'_> for Members<'_> {
    #[inline(always)]
    fn visit(&mut self, key: Key, value: Value<'_>) {
        if key == Key::Time {
            return;
        }
        let out = &mut *self.0;
        out.extend_from_slice(b",\"");
        out.extend_from_slice(key.name().as_bytes());
        out.extend_from_slice(b"\":");
        match value {
            Value::Number(value) => number(out, value),
            Value::Flag(true) => out.extend_from_slice(b"true"),
            Value::Flag(false) => out.extend_from_slice(b"false"),
            Value::Mode(bits) => quoted(out, &mode(bits)),
            Value::Uuid(id) => quoted(out, &uuid(id)),
            Value::Text(text) => string(out, text),
            Value::Texts(texts) => array(out, texts.iter(), string),
            Value::Blocks(blocks) => array(out, blocks.iter(), |out, block| {
                out.extend_from_slice(b"{\"id\":");
                number(out, block.id);
                out.extend_from_slice(b",\"size\":");
                number(out, block.size);
                out.extend_from_slice(b",\"generation_stamp\":");
                number(out, block.generation_stamp);
                out.push(b'}');
            }),
            Value::Acl(acl) => array(out, acl.entries().iter().map(acl_entry), owned_string),
            Value::XAttrs(xattrs) => array(out, xattrs.names().into_iter(), owned_string),
        }
    }
}

fn array<T>(out: &mut Vec<u8>, items: impl Iterator<Item = T>, write: impl Fn(&mut Vec<u8>, T)) {
    out.push(b'[');
    for (index, item) in items.enumerate() {
        if index > 0 {
            out.push(b',');
        }
        write(out, item);
    }
    out.push(b']');
}

#[inline]
fn quoted(out: &mut Vec<u8>, plain: &[u8]) {
    out.push(b'"');
    out.extend_from_slice(plain);
    out.push(b'"');
}

fn owned_string(out: &mut Vec<u8>, text: String) {
    string(out, Text(text.as_bytes()));
}

/// Appends a string. Unlike `serde_json`, this also escapes the characters that could change how a
/// terminal shows the line, such as U+202E.
pub(crate) fn string(out: &mut Vec<u8>, text: Text<'_>) {
    if is_plain(text.0, b' ') {
        return quoted(out, text.0);
    }
    out.push(b'"');
    for c in text.to_str().chars() {
        if matches!(c, '"' | '\\') {
            out.extend([b'\\', c as u8]);
        } else if c == '\'' || c.escape_debug().len() == 1 {
            out.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
        } else {
            for unit in c.encode_utf16(&mut [0; 2]) {
                // A write to a vector cannot fail.
                let _ = write!(out, "\\u{unit:04x}");
            }
        }
    }
    out.push(b'"');
}
