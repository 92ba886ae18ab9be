use journalnode_log::editlog::opcodes::{ADD, SYMLINK};
use journalnode_log::editlog::{Key, Text, Value, Visitor, decode};

use super::Formatter;
use super::values::{acl_entry, is_plain, mode, number, uuid};
use crate::change::{Change, Time};
use crate::operations::short_name;

/// The columns at which the transaction and the operation begin, and at which the operation ends.
const COLUMNS: [usize; 3] = [26, 36, 51];

impl Formatter {
    pub(crate) fn text_line(&mut self, out: &mut Vec<u8>, change: &Change<'_>) {
        let start = out.len();
        let pad = |out: &mut Vec<u8>, column: usize| {
            out.resize((start + column).max(out.len() + 1), b' ');
        };
        self.marked_time(out, change.time);
        pad(out, COLUMNS[0]);
        number(out, change.txid.0);
        pad(out, COLUMNS[1]);
        out.extend_from_slice(short_name(change.opcode()).as_bytes());
        let end = out.len();
        out.resize((start + COLUMNS[2]).max(end), b' ');
        let padded = out.len();
        fields(out, change);
        if out.len() == padded {
            out.truncate(end);
        }
        out.push(b'\n');
    }

    /// Appends the fields and the timestamp of an operation, each after a space.
    pub fn text_fields(&mut self, out: &mut Vec<u8>, change: &Change<'_>) {
        fields(out, change);
        if let Time::Own(at_ms) = change.time {
            out.extend_from_slice(b" time=");
            self.time(out, at_ms);
        }
    }

    fn marked_time(&mut self, out: &mut Vec<u8>, time: Time) {
        match time {
            Time::Own(at_ms) => self.time(out, at_ms),
            Time::After(at_ms) => {
                self.time(out, at_ms);
                out.push(b'~');
            }
            Time::Unknown => out.extend_from_slice(b"unknown"),
        }
    }
}

fn fields(out: &mut Vec<u8>, change: &Change<'_>) {
    if change.operation.is_decoded {
        decode(change.bytes, &mut Words { out, opcode: change.opcode() });
    } else {
        out.extend(format!(" opcode={} fields=unknown", change.opcode()).bytes());
    }
}

struct Words<'a> {
    out: &'a mut Vec<u8>,
    opcode: u8,
}

impl Visitor<'_> for Words<'_> {
    #[inline(always)]
    fn visit(&mut self, key: Key, value: Value<'_>) {
        let out = &mut *self.out;
        match (key, value) {
            // These would bury what people look for. JSON has them.
            (Key::Time | Key::InodeId | Key::BlockSize | Key::RpcCallId, _)
            | (_, Value::Flag(false) | Value::Blocks(_)) => return,
            (Key::AccessTime | Key::StoragePolicyId | Key::EcPolicyId, _)
                if matches!(self.opcode, ADD | SYMLINK) =>
            {
                return;
            }
            (Key::Path, _) => out.push(b' '),
            (Key::Destination, _) => out.extend_from_slice(b" -> "),
            _ => {
                out.push(b' ');
                out.extend_from_slice(key.name().as_bytes());
                out.push(b'=');
            }
        }
        match value {
            Value::Number(value) => number(out, value),
            Value::Flag(_) => out.extend_from_slice(b"true"),
            Value::Mode(bits) => out.extend_from_slice(&mode(bits)),
            Value::Uuid(id) => out.extend_from_slice(&uuid(id)),
            Value::Text(text) => word(out, text),
            Value::Texts(texts) => list(out, texts.iter().map(|it| it.to_str().into()).collect()),
            Value::Acl(acl) => list(out, acl.entries().iter().map(acl_entry).collect()),
            Value::XAttrs(xattrs) => list(out, xattrs.names()),
            Value::Blocks(_) => {}
        }
    }
}

fn list(out: &mut Vec<u8>, items: Vec<String>) {
    for (index, item) in items.iter().enumerate() {
        if index > 0 {
            out.push(b',');
        }
        word(out, Text(item.as_bytes()));
    }
}

/// Appends a name. A name that could be misread is quoted, and escaped as in Rust.
pub(crate) fn word(out: &mut Vec<u8>, text: Text<'_>) {
    if !text.0.is_empty() && is_plain(text.0, b'!') {
        return out.extend_from_slice(text.0);
    }
    let name = text.to_str();
    let escaped = name.escape_debug().to_string().replace("\\'", "'");
    match escaped == name && !name.is_empty() && !name.contains(char::is_whitespace) {
        true => out.extend_from_slice(escaped.as_bytes()),
        false => out.extend(format!("\"{escaped}\"").bytes()),
    }
}
