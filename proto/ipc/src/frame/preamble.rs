use bytes::{BufMut, Bytes, BytesMut};

use super::RPC_VERSION;
use crate::class_name;

/// Length of the connection preamble: `hrpc`, version, service class, auth protocol.
pub const PREAMBLE_BYTES: usize = 7;

const MAGIC: [u8; 4] = *b"hrpc";

const HTTP_GET: [u8; 4] = *b"GET ";

const AUTH_NONE: i8 = 0;

const AUTH_SASL: i8 = -33;

/// The authentication that a client requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AuthProtocol {
    /// The client claims a user name in its connection context.
    None,
    /// The client negotiates with SASL first.
    Sasl,
}

/// The meaning of a connection's first seven bytes. Source: `Server.Connection.readAndProcess`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Preamble {
    /// Version 9 with a known authentication protocol.
    Accepted(AuthProtocol),
    /// An HTTP request, as from a web browser.
    HttpGet,
    /// A protocol other than Hadoop RPC, or another RPC version. Byte 4 is interpreted as the
    /// client's version.
    BadVersion(i8),
    /// Version 9 with an unknown authentication protocol.
    UnknownAuth(i8),
}

impl Preamble {
    /// Checks the seven bytes in Hadoop's order: HTTP, magic, version, auth protocol.
    pub fn parse(bytes: [u8; PREAMBLE_BYTES]) -> Self {
        let [m0, m1, m2, m3, version, _service_class, auth] = bytes;
        let magic = [m0, m1, m2, m3];
        if magic == HTTP_GET {
            return Self::HttpGet;
        }
        if magic != MAGIC || version != RPC_VERSION {
            return Self::BadVersion(version as i8);
        }
        match auth as i8 {
            AUTH_NONE => Self::Accepted(AuthProtocol::None),
            AUTH_SASL => Self::Accepted(AuthProtocol::Sasl),
            unknown => Self::UnknownAuth(unknown),
        }
    }

    /// Returns the preamble for SIMPLE authentication: service class 0 and no authentication
    /// protocol.
    pub(crate) fn simple_client() -> [u8; PREAMBLE_BYTES] {
        Self::client(AUTH_NONE)
    }

    /// The preamble of a client that authenticates with SASL.
    pub(crate) fn sasl_client() -> [u8; PREAMBLE_BYTES] {
        Self::client(AUTH_SASL)
    }

    fn client(auth: i8) -> [u8; PREAMBLE_BYTES] {
        let [m0, m1, m2, m3] = MAGIC;
        [m0, m1, m2, m3, RPC_VERSION, 0, auth as u8]
    }
}

/// Returns the response for a web browser that connects to the RPC port.
pub fn http_refusal() -> Bytes {
    Bytes::from_static(
        b"HTTP/1.1 404 Not Found\r\n\
          Content-type: text/plain\r\n\r\n\
          It looks like you are making an HTTP request to a Hadoop IPC port. \
          This is not the correct port for the web interface on this daemon.\r\n",
    )
}

/// Returns an unframed rejection that clients of RPC versions 2 to 8 can read. Returns `None` for
/// versions below 2, which cannot read any rejection. Versions 9 and later read an ordinary FATAL
/// reply.
///
/// Source: `Server.Connection.setupBadVersionResponse`.
pub fn old_version_refusal(version: i8, message: &str) -> Option<Bytes> {
    let mut out = BytesMut::new();
    match version {
        3..=8 => {
            out.put_i32(-1); // call id
            out.put_i32(-1); // status FATAL
        }
        2 => {
            out.put_i32(0); // call id
            out.put_u8(1); // error flag
        }
        _ => return None,
    }
    put_writable_string(&mut out, class_name::RPC_VERSION_MISMATCH);
    put_writable_string(&mut out, message);
    Some(out.freeze())
}

/// Hadoop's `WritableUtils.writeString`: big-endian length, then UTF-8.
fn put_writable_string(out: &mut BytesMut, text: &str) {
    out.put_i32(text.len() as i32);
    out.put_slice(text.as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn service_class_is_ignored() {
        // JN-001
        assert_eq!(Preamble::parse(*b"hrpc\x09\x00\x00"), Preamble::Accepted(AuthProtocol::None));
        assert_eq!(Preamble::parse(*b"hrpc\x09\x07\xdf"), Preamble::Accepted(AuthProtocol::Sasl));
    }

    #[test]
    fn get_is_recognised_before_magic() {
        assert_eq!(Preamble::parse(*b"GET /jm"), Preamble::HttpGet);
    }

    #[test]
    fn wrong_magic_is_judged_by_its_fifth_byte() {
        // JN-003: the fifth byte of `POST /` is a space.
        assert_eq!(Preamble::parse(*b"POST /x"), Preamble::BadVersion(b' ' as i8));
        assert_eq!(Preamble::parse(*b"xxxx\x09\x00\x00"), Preamble::BadVersion(9));
    }

    #[test]
    fn versions_are_signed() {
        // JN-004, JN-006
        assert_eq!(Preamble::parse(*b"hrpc\x0a\x00\x00"), Preamble::BadVersion(10));
        assert_eq!(Preamble::parse(*b"hrpc\xff\x00\x00"), Preamble::BadVersion(-1));
    }

    #[test]
    fn unknown_auth_is_signed() {
        // JN-007
        assert_eq!(Preamble::parse(*b"hrpc\x09\x00\x99"), Preamble::UnknownAuth(-103));
    }

    #[test]
    fn own_preamble_is_accepted() {
        let own = Preamble::simple_client();
        assert_eq!(Preamble::parse(own), Preamble::Accepted(AuthProtocol::None));
        let own = Preamble::sasl_client();
        assert_eq!(Preamble::parse(own), Preamble::Accepted(AuthProtocol::Sasl));
    }

    #[test]
    fn versions_three_to_eight_get_two_minus_ones() {
        // JN-005
        for version in 3..=8 {
            let reply = old_version_refusal(version, "no").unwrap();
            assert_eq!(&reply[..8], &[0xff; 8]);
            assert_eq!(&reply[8..12], &41_i32.to_be_bytes());
            assert_eq!(&reply[12..53], class_name::RPC_VERSION_MISMATCH.as_bytes());
            assert_eq!(&reply[53..], b"\x00\x00\x00\x02no");
        }
    }

    #[test]
    fn version_two_gets_id_and_flag() {
        // JN-006
        let reply = old_version_refusal(2, "no").unwrap();
        assert_eq!(&reply[..5], &[0, 0, 0, 0, 1]);
    }

    #[test]
    fn older_and_negative_versions_get_nothing() {
        // JN-006
        for version in [0, 1, -1, -128] {
            assert_eq!(old_version_refusal(version, "no"), None);
        }
    }
}
