//! The contents of a packet: request headers, reply headers, and failures encoded as the Java
//! exceptions that a Hadoop client expects. This module does no I/O.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use bytes::{Buf, BufMut, Bytes, BytesMut};
use hadoop_proto::{
    Required,
    common::{
        RpcKindProto, RpcRequestHeaderProto, RpcResponseHeaderProto, RpcSaslProto,
        rpc_request_header_proto::OperationProto,
        rpc_response_header_proto::{RpcErrorCodeProto, RpcStatusProto},
        rpc_sasl_proto::SaslState,
    },
};
use prost::Message;
use thiserror::Error;

use crate::frame::{RPC_VERSION, delimited_len, put_delimited, split_delimited};

pub use crate::{
    class_name,
    exception::{CallError, RpcException},
};

/// Hadoop's default if a client sends no retry count. Also used for packets that are not part of a
/// call.
pub(crate) const NO_RETRY_COUNT: i32 = -1;

/// The first message of every packet a client sends.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestHeader {
    /// Pairs the reply with the request.
    pub call_id: CallId,
    /// Echoed in the reply. Hadoop clients send 16 bytes, but any length is accepted.
    pub client_id: Bytes,
    /// Echoed in the reply.
    pub retry_count: i32,
    kind: Option<RpcKindProto>,
    operation: Option<OperationProto>,
}

/// The reason why a well-formed header is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum HeaderError {
    /// `rpcOp` is absent.
    #[error(" IPC Server: No rpc op in rpcRequestHeader")]
    NoOperation,
    /// `rpcOp` is a continuation or a close.
    #[error("IPC Server does not implement rpc header operation{}", .0.as_str_name())]
    Operation(OperationProto),
    /// `rpcKind` is absent.
    #[error(" IPC Server: No rpc kind in rpcRequestHeader")]
    NoKind,
    /// `rpcKind` is not protobuf.
    #[error("Unknown rpc kind in rpc header{}", .0.as_str_name())]
    Kind(RpcKindProto),
}

impl RequestHeader {
    /// Splits the header off the front of a packet. On failure, returns a description of the
    /// problem.
    pub fn split(packet: &mut Bytes) -> Result<Self, String> {
        let bytes = split_delimited(packet).ok_or("the request header is truncated")?;
        let header: RpcRequestHeaderProto =
            hadoop_proto::decode(bytes).map_err(|error| error.to_string())?;
        // As in Hadoop, an unknown enum value is treated as absent.
        Ok(Self {
            call_id: CallId(header.call_id),
            client_id: header.client_id,
            retry_count: header.retry_count.unwrap_or(NO_RETRY_COUNT),
            kind: header.rpc_kind.and_then(|kind| kind.try_into().ok()),
            operation: header.rpc_op.and_then(|operation| operation.try_into().ok()),
        })
    }

    /// Applies the checks for every packet, in Hadoop's order (`Connection.checkRpcHeaders`).
    pub fn check(&self) -> Result<(), HeaderError> {
        match self.operation {
            None => Err(HeaderError::NoOperation),
            Some(OperationProto::RpcFinalPacket) if self.kind.is_none() => Err(HeaderError::NoKind),
            Some(OperationProto::RpcFinalPacket) => Ok(()),
            Some(other) => Err(HeaderError::Operation(other)),
        }
    }

    /// Checks the RPC kind. This applies only to calls; a connection context may have any kind.
    pub(crate) fn check_kind(&self) -> Result<(), HeaderError> {
        match self.kind {
            Some(RpcKindProto::RpcProtocolBuffer) => Ok(()),
            Some(other) => Err(HeaderError::Kind(other)),
            None => Err(HeaderError::NoKind),
        }
    }
}

/// The ID that pairs a reply with its request. Negative IDs mark packets that are not calls.
/// Source: `RpcConstants`, `Server.AuthProtocol`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, derive_more::Display)]
pub struct CallId(pub i32);

impl CallId {
    /// Connection-level replies, such as the rejection of a preamble.
    pub const CONNECTION: Self = Self(-1);
    /// The connection context.
    pub const CONTEXT: Self = Self(-3);
    /// A ping, which gets no reply.
    pub const PING: Self = Self(-4);
    /// SASL messages, including wrapped packets.
    pub const SASL: Self = Self(-33);
}

/// Decodes the request of a call. Bytes fields share the packet's buffer.
///
/// Malformed input or a missing required field causes an `InvalidProtocolBufferException`.
pub fn decode_request<M: Required>(request: Bytes) -> Result<M, CallError> {
    hadoop_proto::decode(request).map_err(|error| {
        RpcException::new(class_name::INVALID_PROTOCOL_BUFFER, error.to_string()).into()
    })
}

/// The fields of a request that its reply echoes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResponseTo {
    /// The request's id.
    pub call_id: CallId,
    /// The caller's id; empty on connection-level replies.
    pub client_id: Bytes,
    /// The request's retry count; -1 on connection-level replies.
    pub retry_count: i32,
}

/// The error code and the Java exception of an ERROR or FATAL reply.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// Goes into `errorDetail`.
    pub code: RpcErrorCodeProto,
    /// Goes into `exceptionClassName` and `errorMsg`.
    pub exception: RpcException,
}

/// One framed reply, ready to be written. A large body is kept separate from its header, to avoid a
/// copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Response {
    head: Bytes,
    body: Bytes,
}

impl Failure {
    pub(crate) fn new(
        code: RpcErrorCodeProto,
        class: &'static str,
        message: impl Into<String>,
    ) -> Self {
        Self { code, exception: RpcException::new(class, message) }
    }
}

impl ResponseTo {
    /// Returns the header fields for a connection-level reply.
    pub fn connection(call_id: CallId) -> Self {
        Self { call_id, client_id: Bytes::new(), retry_count: NO_RETRY_COUNT }
    }

    /// Returns the header fields for a reply to a packet that was not dispatched as a call. Hadoop
    /// omits the client ID from these replies.
    pub fn packet(header: &RequestHeader) -> Self {
        Self { call_id: header.call_id, client_id: Bytes::new(), retry_count: header.retry_count }
    }

    /// Returns the header fields for the reply to a call.
    pub fn call(header: &RequestHeader) -> Self {
        Self { client_id: header.client_id.clone(), ..Self::packet(header) }
    }

    fn header(&self, status: RpcStatusProto) -> RpcResponseHeaderProto {
        RpcResponseHeaderProto {
            call_id: self.call_id.0 as u32,
            status: status as i32,
            server_ipc_version_num: Some(u32::from(RPC_VERSION)),
            client_id: Some(self.client_id.clone()),
            retry_count: Some(self.retry_count),
            ..Default::default()
        }
    }
}

impl Response {
    /// Builds a SUCCESS reply from an encoded message without a delimiter. An empty message is sent
    /// as a single zero byte.
    pub fn success(to: &ResponseTo, body: Bytes) -> Self {
        Self::with_body(&to.header(RpcStatusProto::Success), body)
    }

    /// Builds an ERROR reply, after which the connection stays open.
    pub fn error(to: &ResponseTo, failure: &Failure) -> Self {
        Self::failure(to, RpcStatusProto::Error, failure)
    }

    /// Builds a FATAL reply, after which the connection is closed.
    pub fn fatal(to: &ResponseTo, failure: &Failure) -> Self {
        Self::failure(to, RpcStatusProto::Fatal, failure)
    }

    /// Builds a reply that carries one step of a SASL negotiation.
    pub fn sasl(message: &RpcSaslProto) -> Self {
        let to = ResponseTo::connection(CallId::SASL);
        Self::success(&to, message.encode_to_vec().into())
    }

    /// Builds a wrapped reply, whose token contains another complete reply. The outer header has
    /// only two fields.
    pub fn wrap(token: Bytes) -> Self {
        let header = RpcResponseHeaderProto {
            call_id: CallId::SASL.0 as u32,
            status: RpcStatusProto::Success as i32,
            ..Default::default()
        };
        let message = RpcSaslProto {
            state: SaslState::Wrap as i32,
            token: Some(token),
            ..Default::default()
        };
        Self::with_body(&header, message.encode_to_vec().into())
    }

    /// Builds a reply from unframed bytes, to reject a client that speaks another protocol.
    pub fn raw(bytes: Bytes) -> Self {
        Self { head: bytes, body: Bytes::new() }
    }

    /// Returns the length on the wire, including the length field.
    pub fn len(&self) -> usize {
        self.head.len() + self.body.len()
    }

    /// True if there is nothing to write.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the bytes as a buffer for a vectored write.
    pub(crate) fn into_buf(self) -> impl Buf {
        self.head.chain(self.body)
    }

    /// Copies the reply into one contiguous buffer.
    pub fn to_bytes(&self) -> Bytes {
        let mut out = BytesMut::with_capacity(self.len());
        out.put_slice(&self.head);
        out.put_slice(&self.body);
        out.freeze()
    }

    fn failure(to: &ResponseTo, status: RpcStatusProto, failure: &Failure) -> Self {
        let header = RpcResponseHeaderProto {
            exception_class_name: Some(failure.exception.class.to_string()),
            error_msg: Some(failure.exception.message.clone()),
            error_detail: Some(failure.code as i32),
            ..to.header(status)
        };
        let length = delimited_len(&header);
        let mut head = BytesMut::with_capacity(4 + length);
        head.put_u32(length as u32);
        put_delimited(&mut head, &header);
        Self::raw(head.freeze())
    }

    fn with_body(header: &RpcResponseHeaderProto, body: Bytes) -> Self {
        let delimiter = prost::length_delimiter_len(body.len());
        let header_length = delimited_len(header);
        let mut head = BytesMut::with_capacity(4 + header_length + delimiter);
        head.put_u32((header_length + delimiter + body.len()) as u32);
        put_delimited(&mut head, header);
        prost::encoding::encode_varint(body.len() as u64, &mut head);
        Self { head: head.freeze(), body }
    }
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use proptest::prelude::*;

    use super::*;
    use crate::frame::put_delimited;

    fn header() -> RpcRequestHeaderProto {
        RpcRequestHeaderProto {
            rpc_kind: Some(RpcKindProto::RpcProtocolBuffer as i32),
            rpc_op: Some(OperationProto::RpcFinalPacket as i32),
            call_id: 5,
            client_id: Bytes::from_static(b"0123456789abcdef"),
            ..Default::default()
        }
    }

    fn split(header: &RpcRequestHeaderProto) -> RequestHeader {
        let mut packet = BytesMut::new();
        put_delimited(&mut packet, header);
        RequestHeader::split(&mut packet.freeze()).unwrap()
    }

    #[test]
    fn absent_retry_count_is_minus_one() {
        assert_eq!(split(&header()).retry_count, -1);
    }

    #[test]
    fn operation_is_checked_before_kind() {
        // JN-012
        let cases = [
            (None, None, Err(HeaderError::NoOperation)),
            (Some(1), None, Err(HeaderError::Operation(OperationProto::RpcContinuationPacket))),
            (Some(7), Some(2), Err(HeaderError::NoOperation)),
            (Some(0), None, Err(HeaderError::NoKind)),
            (Some(0), Some(9), Err(HeaderError::NoKind)),
            (Some(0), Some(0), Ok(())),
        ];
        for (rpc_op, rpc_kind, expected) in cases {
            let parsed = split(&RpcRequestHeaderProto { rpc_op, rpc_kind, ..header() });
            assert_eq!(parsed.check(), expected);
        }
    }

    #[test]
    fn only_protobuf_calls_are_accepted() {
        // JN-012
        for kind in [RpcKindProto::RpcBuiltin, RpcKindProto::RpcWritable] {
            let parsed = split(&RpcRequestHeaderProto { rpc_kind: Some(kind as i32), ..header() });
            assert_eq!(parsed.check_kind(), Err(HeaderError::Kind(kind)));
        }
        assert_eq!(split(&header()).check_kind(), Ok(()));
    }

    proptest! {
        #[test]
        fn any_packet_is_split_without_panic(bytes in prop::collection::vec(any::<u8>(), 0..128)) {
            let _ = RequestHeader::split(&mut Bytes::from(bytes));
        }
    }

    fn to() -> ResponseTo {
        ResponseTo {
            call_id: CallId(0),
            client_id: Bytes::from_static(&[
                0x9d, 0x4b, 0xdc, 0xa1, 0x50, 0xba, 0x47, 0x01, 0x9f, 0x8e, 0xb4, 0xbf, 0x12, 0x42,
                0xa2, 0x1f,
            ]),
            retry_count: 0,
        }
    }

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().map(|byte| format!("{byte:02x}")).collect()
    }

    #[test]
    fn empty_reply_is_what_hadoop_wrote() {
        // JN-019; the bytes that Hadoop's JournalNode sends.
        assert_eq!(
            hex(&Response::success(&to(), Bytes::new()).to_bytes()),
            "0000001c1a0800100018093a109d4bdca150ba47019f8eb4bf1242a21f400000"
        );
    }

    #[test]
    fn reply_with_a_body_is_what_hadoop_wrote() {
        // JN-019; newEpoch, call 8.
        let to = ResponseTo { call_id: CallId(8), ..to() };
        assert_eq!(
            hex(&Response::success(&to, Bytes::from_static(&[0x08, 0x04])).to_bytes()),
            "0000001e1a0808100018093a109d4bdca150ba47019f8eb4bf1242a21f4000020804"
        );
    }

    #[test]
    fn negative_call_ids_travel_as_twos_complement() {
        let reply = Response::sasl(&RpcSaslProto { state: 0, ..Default::default() }).to_bytes();
        // callId -33, SUCCESS, version 9, empty client id, retry -1; then state SUCCESS.
        assert_eq!(hex(&reply), "000000120e08dfffffff0f100018093a004001021000");
    }

    #[test]
    fn wrapped_reply_has_two_header_fields() {
        // JN-031
        let reply = Response::wrap(Bytes::from_static(b"t")).to_bytes();
        assert_eq!(hex(&reply), "0000000f0808dfffffff0f10000510051a0174");
    }

    #[test]
    fn failures_carry_no_body() {
        let failure = Failure {
            code: RpcErrorCodeProto::ErrorApplication,
            exception: RpcException::new("C", "m"),
        };
        let reply = Response::error(&to(), &failure).to_bytes();
        assert_eq!(
            hex(&reply),
            "0000002322080010011809220143\
             2a016d30013a109d4bdca150ba47019f8eb4bf1242a21f4000"
        );
    }
}
