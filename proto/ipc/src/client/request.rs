use bytes::{BufMut, Bytes, BytesMut};
use hadoop_proto::{
    Message,
    common::{
        IpcConnectionContextProto, RequestHeaderProto, RpcKindProto, RpcRequestHeaderProto,
        RpcSaslProto, UserInformationProto, rpc_request_header_proto::OperationProto,
        rpc_sasl_proto::SaslState,
    },
};

use super::ClientOptions;
use crate::{
    call::{CallId, NO_RETRY_COUNT},
    frame::{Preamble, delimited_len, put_delimited},
};

/// The id of a client, by which servers recognize a repeated call.
pub(super) type ClientId = [u8; 16];

/// Encodes the preamble and the connection context for a server that uses SIMPLE authentication.
pub(super) fn opening(client_id: ClientId, protocol: &str, user: Option<&str>) -> Bytes {
    let context = context(client_id, protocol, user);
    [&Preamble::simple_client()[..], &context].concat().into()
}

/// Encodes the connection context. If it names no user, the server uses the user that SASL
/// authenticated, if any.
pub(super) fn context(client_id: ClientId, protocol: &str, user: Option<&str>) -> Bytes {
    let user_info = |user: &str| UserInformationProto {
        effective_user: Some(user.to_owned()),
        real_user: None,
    };
    let context = IpcConnectionContextProto {
        user_info: user.map(user_info),
        protocol: Some(protocol.to_owned()),
    };
    packet(&header(CallId::CONTEXT, client_id, NO_RETRY_COUNT), &context)
}

/// Encodes a token that contains SASL-wrapped packets.
pub(super) fn wrapped(token: Bytes) -> Bytes {
    let state = SaslState::Wrap as i32;
    sasl(&RpcSaslProto { state, token: Some(token), ..Default::default() })
}

/// Encodes a SASL negotiation message.
pub(super) fn sasl(message: &RpcSaslProto) -> Bytes {
    let header = header(CallId::SASL, ClientId::default(), NO_RETRY_COUNT);
    packet(&RpcRequestHeaderProto { client_id: Bytes::new(), ..header }, message)
}

fn packet(header: &RpcRequestHeaderProto, message: &impl Message) -> Bytes {
    let mut out = begin_packet(header, delimited_len(message));
    put_delimited(&mut out, message);
    out.freeze()
}

/// Encodes the length field and the header of a packet, and reserves space for the body.
fn begin_packet(header: &RpcRequestHeaderProto, body_bytes: usize) -> BytesMut {
    let length = delimited_len(header) + body_bytes;
    let mut out = BytesMut::with_capacity(4 + length);
    out.put_u32(length as u32);
    put_delimited(&mut out, header);
    out
}

/// Encodes a call with its headers as one packet.
pub(super) fn call(
    client_id: ClientId,
    call_id: CallId,
    options: &ClientOptions,
    method: &str,
    request: &impl Message,
) -> Bytes {
    let header = header(call_id, client_id, 0);
    let method = RequestHeaderProto {
        method_name: method.to_owned(),
        declaring_class_protocol_name: options.protocol.clone(),
        client_protocol_version: options.version,
    };
    let mut out = begin_packet(&header, delimited_len(&method) + delimited_len(request));
    put_delimited(&mut out, &method);
    put_delimited(&mut out, request);
    out.freeze()
}

/// Encodes a ping, which gets no reply.
pub(super) fn ping(client_id: ClientId) -> Bytes {
    begin_packet(&header(CallId::PING, client_id, NO_RETRY_COUNT), 0).freeze()
}

fn header(call_id: CallId, client_id: ClientId, retry_count: i32) -> RpcRequestHeaderProto {
    RpcRequestHeaderProto {
        rpc_kind: Some(RpcKindProto::RpcProtocolBuffer as i32),
        rpc_op: Some(OperationProto::RpcFinalPacket as i32),
        call_id: call_id.0,
        client_id: Bytes::copy_from_slice(&client_id),
        retry_count: Some(retry_count),
        ..Default::default()
    }
}

#[cfg(test)]
mod tests {
    use hadoop_proto::qjournal::FormatRequestProto;

    use super::*;
    use crate::frame::split_delimited;

    const SESSION: &str = include_str!("../../tests/golden/rpc-paxos-session.txt");

    fn golden_first_write() -> Vec<u8> {
        let line = SESSION.lines().find_map(|line| line.strip_prefix("C ")).unwrap();
        let pair = |at| u8::from_str_radix(&line[at..at + 2], 16).unwrap();
        (0..line.len()).step_by(2).map(pair).collect()
    }

    #[test]
    fn first_write_is_what_a_java_client_wrote() {
        // JN-001, from the client's side
        let golden = golden_first_write();
        let client_id: ClientId = golden[20..36].try_into().unwrap();
        let protocol = "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol";
        let options = ClientOptions::new(protocol, 1, Some("root".into()));
        let opening = opening(client_id, protocol, Some("root"));
        assert_eq!(golden[..opening.len()], opening);

        let mut packet = Bytes::copy_from_slice(&golden[opening.len() + 4..]);
        let [_, _, message] = [(); 3].map(|()| split_delimited(&mut packet).unwrap());
        let request: FormatRequestProto = hadoop_proto::decode(message).unwrap();
        let call = call(client_id, CallId(0), &options, "format", &request);
        assert_eq!(golden[opening.len()..], call);
    }

    #[test]
    fn ping_is_a_header_alone() {
        let ping = ping([0; 16]);
        assert_eq!(ping[..11], [0, 0, 0, 27, 26, 8, 2, 16, 0, 24, 7]);
    }
}
