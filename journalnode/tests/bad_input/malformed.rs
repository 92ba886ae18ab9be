//! Malformed packets and Protobuf messages (JN-002 … JN-015, JN-022). Unit tests check the exact
//! bytes of the answers; these check that the process keeps serving.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use prost::encoding::{decode_varint, encode_varint};

use super::support::Reply;
use super::target::{METHODS, Target, VICTIM};

const INVALID: &str = "org.apache.hadoop.thirdparty.protobuf.InvalidProtocolBufferException";

#[track_caller]
fn assert_invalid(reply: Reply, what: &str) {
    match reply {
        Reply::Exception { class, fatal: false, .. } if class == INVALID => {}
        other => panic!("{what}: {other:?}"),
    }
}

#[test]
fn every_required_field_is_required_at_every_depth() {
    let mut target = Target::start();
    for method in &METHODS {
        let body = (method.request)(VICTIM, 0);
        for path in method.paths() {
            let fields = fields_at(&body, path);
            for index in 0..fields.len() {
                let mut rest = fields.clone();
                let gone = rest.remove(index);
                let what = format!("{} without {path:?}.{}", method.name, gone.number());
                let reply = target.call(method, &with_fields_at(&body, path, &rest));
                assert_invalid(reply, &what);
            }
        }
        target.assert_unharmed();
    }
    target.assert_nothing_else_happened();
}

#[test]
fn a_field_of_another_wire_type_is_skipped() {
    let mut target = Target::start();
    for method in &METHODS {
        let body = (method.request)(VICTIM, 0);
        for path in method.paths() {
            let fields = fields_at(&body, path);
            for index in 0..fields.len() {
                let mut other = fields.clone();
                other[index] = fields[index].of_other_type();
                let what = format!("{} {path:?}.{}", method.name, fields[index].number());
                let reply = target.call(method, &with_fields_at(&body, path, &other));
                assert_invalid(reply, &what);
            }
        }
    }
    target.assert_nothing_else_happened();
}

#[test]
fn a_message_truncated_anywhere_is_refused() {
    let mut target = Target::start();
    for method in &METHODS {
        let body = (method.request)(VICTIM, 0);
        for length in 0..body.len() {
            let what = format!("{} cut to {length} bytes", method.name);
            assert_invalid(target.call(method, &body[..length]), &what);
        }
    }
    target.assert_nothing_else_happened();
}

/// Covers lengths that exceed the remaining data, and unterminated varints.
#[test]
fn false_lengths_allocate_nothing() {
    let mut target = Target::start();
    for method in &METHODS {
        for body in [
            &[0x0a, 0xff, 0xff, 0xff, 0xff, 0x07][..],
            &[0x0a, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01],
            &[0xff; 16],
            &[0x0a, 0x80],
            &[0x0b; 200],
            &[0x00, 0x00],
        ] {
            assert_invalid(target.call(method, body), method.name);
        }
    }
    target.assert_nothing_else_happened();
}

/// Fields that a newer NameNode may send are skipped.
#[test]
fn unknown_fields_are_skipped() {
    let mut target = Target::start();
    target.renew_victim();
    let unknown = [0xf8, 0x3f, 0x01, 0xfa, 0x3f, 0x01, b'x'];
    for method in &METHODS {
        let longer = [&(method.request)(VICTIM, 0)[..], &unknown].concat();
        if let Reply::Exception { class, .. } = target.call(method, &longer) {
            assert_ne!(class, INVALID, "{}", method.name);
        }
    }
    target.assert_nothing_else_happened();
}

const WAIT_TIMEOUT: Duration = Duration::from_secs(10);

const PREAMBLE: &[u8] = b"hrpc\x09\x00\x00";

/// Header of call 0, then the method header of `isFormatted` cut short.
const CALL_BEFORE_CONTEXT: &[u8] = b"\x00\x00\x00\x09\x08\x08\x02\x10\x00\x18\x00\x22\x00\x00";

/// `ipc.maximum.data.length`
const LONGEST_FRAME: u32 = 128 << 20;

const CONNECTIONS: usize = 64;

/// Returns everything that the server sends before it closes the connection.
fn answer_to(target: &Target, bytes: &[u8]) -> Vec<u8> {
    let mut stream = TcpStream::connect(target.node.rpc).unwrap();
    stream.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    stream.write_all(bytes).unwrap();
    let mut answer = Vec::new();
    // A reset also counts as a close: the server need not read the data that it refused.
    match stream.read_to_end(&mut answer) {
        Err(error) if error.kind() != std::io::ErrorKind::ConnectionReset => panic!("{error}"),
        _ => answer,
    }
}

#[test]
fn anything_but_hadoop_rpc_gets_an_error_or_is_disconnected() {
    let mut target = Target::start();
    let framed = |bytes: &[u8]| [PREAMBLE, bytes].concat();
    for (bytes, expected) in [
        (b"GET / HTTP/1.1\r\n\r\n".to_vec(), "HTTP/1.1 404"),
        (b"POST / HTTP/1.1\r\n\r\n".to_vec(), "RPC$VersionMismatch"),
        (b"hrpc\x0a\x00\x00".to_vec(), "RPC$VersionMismatch"),
        (b"hrpc\x03\x00\x00".to_vec(), "VersionMismatch"),
        (b"hrpc\x02\x00\x00".to_vec(), "VersionMismatch"),
        (b"hrpc\x01\x00\x00".to_vec(), ""),
        (b"hrpc\xff\x00\x00".to_vec(), ""),
        (b"hrpc\x09\x00\x05".to_vec(), "Unknown auth protocol"),
        (framed(&(-1_i32).to_be_bytes()), ""),
        (framed(&i32::MIN.to_be_bytes()), ""),
        (framed(&(LONGEST_FRAME + 1).to_be_bytes()), ""),
        (framed(&[0, 0, 0, 0]), "Error decoding"),
        (framed(&[0, 0, 0, 4, 0xff, 0xff, 0xff, 0xff]), "Error decoding"),
        (framed(CALL_BEFORE_CONTEXT), "Connection context not established"),
    ] {
        let answer = answer_to(&target, &bytes);
        let text = String::from_utf8_lossy(&answer);
        assert!(text.contains(expected), "{:?} got {text:?}", String::from_utf8_lossy(&bytes));
        assert_eq!(answer.is_empty(), expected.is_empty(), "{text:?}");
        target.assert_unharmed();
    }
    target.assert_nothing_else_happened();
}

/// A client can announce 128 MiB with four bytes, so the announcement must cost the server little.
#[test]
fn frames_that_are_announced_and_never_sent_allocate_nothing() {
    let mut target = Target::start();
    let announced = [PREAMBLE, &LONGEST_FRAME.to_be_bytes(), b"and no more"].concat();
    let open = |_| {
        let mut stream = TcpStream::connect(target.node.rpc).unwrap();
        stream.write_all(&announced).unwrap();
        stream
    };
    let waiting: Vec<TcpStream> = (0..CONNECTIONS).map(open).collect();
    target.assert_unharmed();
    target.assert_nothing_else_happened();
    drop(waiting);
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Field {
    Number(u32, u64),
    Bytes(u32, Vec<u8>),
}

impl Field {
    pub fn number(&self) -> u32 {
        match self {
            Self::Number(number, _) | Self::Bytes(number, _) => *number,
        }
    }

    /// The same field number with a value of the other wire type.
    pub fn of_other_type(&self) -> Self {
        match self {
            Self::Number(number, _) => Self::Bytes(*number, b"x".to_vec()),
            Self::Bytes(number, _) => Self::Number(*number, 1),
        }
    }
}

/// The fields of a message of varints and byte strings.
pub fn fields(mut message: &[u8]) -> Vec<Field> {
    let mut fields = Vec::new();
    while !message.is_empty() {
        let key = decode_varint(&mut message).unwrap();
        let (number, value) = ((key >> 3) as u32, decode_varint(&mut message).unwrap());
        match key & 7 {
            0 => fields.push(Field::Number(number, value)),
            2 => {
                let (bytes, rest) = message.split_at(value as usize);
                fields.push(Field::Bytes(number, bytes.to_vec()));
                message = rest;
            }
            other => panic!("wire type {other}"),
        }
    }
    fields
}

pub fn encode(fields: &[Field]) -> Vec<u8> {
    let mut out = Vec::new();
    for field in fields {
        match field {
            Field::Number(number, value) => {
                encode_varint(u64::from(*number) << 3, &mut out);
                encode_varint(*value, &mut out);
            }
            Field::Bytes(number, bytes) => {
                encode_varint(u64::from(*number) << 3 | 2, &mut out);
                encode_varint(bytes.len() as u64, &mut out);
                out.extend(bytes);
            }
        }
    }
    out
}

/// The fields of the message that is nested at `path`.
pub fn fields_at(message: &[u8], path: &[u32]) -> Vec<Field> {
    let own = fields(message);
    let Some((first, rest)) = path.split_first() else { return own };
    let nested = own.iter().find_map(|field| match field {
        Field::Bytes(number, bytes) if number == first => Some(bytes),
        _ => None,
    });
    fields_at(nested.unwrap(), rest)
}

/// The message with other fields at `path`.
pub fn with_fields_at(message: &[u8], path: &[u32], replacement: &[Field]) -> Vec<u8> {
    let Some((first, rest)) = path.split_first() else { return encode(replacement) };
    let mut own = fields(message);
    for field in &mut own {
        if let Field::Bytes(number, bytes) = field
            && number == first
        {
            *bytes = with_fields_at(bytes, rest, replacement);
        }
    }
    encode(&own)
}
