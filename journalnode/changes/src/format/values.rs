//! The values that look the same in text and in JSON.

use hadoop_proto::client_protocol::AclEntry;

#[inline]
pub(super) fn number(out: &mut Vec<u8>, number: i64) {
    out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
}

/// Returns permission bits as four octal digits.
#[inline]
pub(super) fn mode(bits: u16) -> [u8; 4] {
    [9, 6, 3, 0].map(|shift| b'0' + (bits >> shift & 7) as u8)
}

/// Returns an RPC client ID as Hadoop prints it.
#[inline]
pub(crate) fn uuid(id: &[u8; 16]) -> [u8; 36] {
    const OFFSETS: [usize; 16] = [0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34];
    let mut text = [b'-'; 36];
    for (byte, at) in id.iter().zip(OFFSETS) {
        text[at] = b"0123456789abcdef"[usize::from(byte >> 4)];
        text[at + 1] = b"0123456789abcdef"[usize::from(byte & 15)];
    }
    text
}

/// Returns an entry as `hdfs dfs -setfacl` takes it.
pub(super) fn acl_entry(entry: &AclEntry) -> String {
    const ACTIONS: [&str; 8] = ["---", "--x", "-w-", "-wx", "r--", "r-x", "rw-", "rwx"];
    let scope = if entry.is_default { "default:" } else { "" };
    let kind = ["user", "group", "mask", "other"][(entry.kind & 3) as usize];
    let name = entry.name.as_deref().unwrap_or_default();
    format!("{scope}{kind}:{name}:{}", ACTIONS[(entry.permissions & 7) as usize])
}

/// Whether all bytes are printable ASCII from `lowest` on, and need no escaping.
#[inline]
pub(super) fn is_plain(bytes: &[u8], lowest: u8) -> bool {
    let is_plain = |byte: u8| (lowest..=b'~').contains(&byte) & (byte != b'"') & (byte != b'\\');
    // The fold has no early exit, so that it is vectorized.
    bytes.iter().fold(true, |all, byte| all & is_plain(*byte))
}
