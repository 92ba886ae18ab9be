use std::sync::Arc;

use bytes::{Bytes, BytesMut, buf::Limit};
use hadoop_proto::common::{
    RpcResponseHeaderProto, RpcSaslProto, rpc_response_header_proto::RpcStatusProto,
    rpc_sasl_proto::SaslState,
};

use super::{ClientError, RemoteException, request::ClientId};
use crate::{
    call::{CallId, RpcException},
    frame::{FrameDecoder, split_delimited},
    sasl::{Unwrapper, Wrapper},
};

/// The start of the stack trace that follows the message of a Java exception.
const STACK_TRACE: &str = "\n\tat ";

/// One frame from a server.
#[derive(Debug)]
pub(super) struct Reply {
    /// The ID of the call that this reply belongs to.
    pub(super) call_id: CallId,
    /// The encoded response message, or a non-fatal exception.
    pub(super) outcome: Result<Bytes, RemoteException>,
}

impl Reply {
    /// Parses a frame. An error closes the connection, because either the rest of the stream cannot
    /// be trusted or the server sent FATAL. Source: `Client.Connection.receiveRpcResponse`.
    pub(super) fn parse(mut frame: Bytes, client_id: ClientId) -> Result<Self, ClientError> {
        let header = split_delimited(&mut frame)
            .ok_or_else(|| ClientError::malformed("the response header is truncated"))?;
        let header: RpcResponseHeaderProto = hadoop_proto::decode(header)?;
        check_client_id(header.client_id.as_deref().unwrap_or_default(), client_id)?;
        let call_id = CallId(header.call_id as i32);
        let outcome = match RpcStatusProto::try_from(header.status) {
            Ok(RpcStatusProto::Success) => Ok(split_delimited(&mut frame)
                .ok_or_else(|| ClientError::malformed("the response message is truncated"))?),
            Ok(RpcStatusProto::Error) => Err(exception(header, false)),
            Ok(RpcStatusProto::Fatal) => return Err(ClientError::Remote(exception(header, true))),
            Err(_) => return Err(ClientError::malformed("unknown RPC status")),
        };
        if !frame.is_empty() {
            return Err(ClientError::malformed("RPC response length mismatch"));
        }
        Ok(Self { call_id, outcome })
    }
}

fn check_client_id(echoed: &[u8], own: ClientId) -> Result<(), ClientError> {
    if echoed.is_empty() || echoed == own {
        return Ok(());
    }
    Err(ClientError::malformed("the response is addressed to another client"))
}

fn exception(header: RpcResponseHeaderProto, fatal: bool) -> RemoteException {
    let mut message = header.error_msg.unwrap_or_default();
    if let Some(end) = message.find(STACK_TRACE) {
        message.truncate(end);
    }
    RemoteException {
        code: header.error_detail.and_then(|code| code.try_into().ok()),
        exception: RpcException::new(header.exception_class_name.unwrap_or_default(), message),
        fatal,
    }
}

/// A decoder for the replies of a server.
pub(super) struct Replies {
    client_id: ClientId,
    frames: FrameDecoder,
    unwrapper: Option<Unwrapper>,
}

impl Replies {
    /// Creates a decoder for replies of at most `limit_bytes`. If a wrapper is given, replies must
    /// be wrapped.
    pub(super) fn new(
        client_id: ClientId,
        limit_bytes: usize,
        wrapper: Option<Arc<dyn Wrapper>>,
    ) -> Self {
        let unwrapper = wrapper.map(|wrapper| Unwrapper::new(wrapper, limit_bytes));
        Self { client_id, frames: FrameDecoder::new(limit_bytes), unwrapper }
    }

    /// Returns buffer space for the next bytes from the server.
    pub(super) fn room(&mut self) -> Limit<&mut BytesMut> {
        self.frames.room()
    }

    /// The next complete reply.
    pub(super) fn next(&mut self) -> Result<Option<Reply>, ClientError> {
        loop {
            if let Some(unwrapper) = &mut self.unwrapper
                && let Some(packet) = unwrapper.next_packet()?
            {
                return Reply::parse(packet, self.client_id).map(Some);
            }
            let Some(frame) = self.frames.next_frame()? else { return Ok(None) };
            let reply = Reply::parse(frame, self.client_id)?;
            match &mut self.unwrapper {
                None => return Ok(Some(reply)),
                Some(unwrapper) => unwrapper
                    .unwrap(&token(reply)?)
                    .map_err(|error| ClientError::malformed(error.to_string()))?,
            }
        }
    }
}

/// Returns the token of a wrapped reply. An unwrapped reply is rejected, because it may have been
/// injected.
fn token(reply: Reply) -> Result<Bytes, ClientError> {
    if reply.call_id != CallId::SASL {
        return Err(ClientError::malformed("the server sent a response without SASL wrapping"));
    }
    let message: RpcSaslProto = hadoop_proto::decode(reply.outcome.map_err(ClientError::Remote)?)?;
    match message.token {
        Some(token) if message.state == SaslState::Wrap as i32 => Ok(token),
        _ => Err(ClientError::malformed("the SASL message contains no wrapped token")),
    }
}

#[cfg(test)]
mod tests {
    use hadoop_proto::common::rpc_response_header_proto::RpcErrorCodeProto;
    use proptest::prelude::*;

    use super::*;
    use crate::call::{Failure, Response, ResponseTo, class_name};

    const ID: ClientId = [7; 16];

    fn to(client_id: &'static [u8]) -> ResponseTo {
        ResponseTo { call_id: CallId(3), client_id: Bytes::from_static(client_id), retry_count: 0 }
    }

    fn frame(response: &Response) -> Bytes {
        response.to_bytes().slice(4..)
    }

    fn failure() -> Failure {
        Failure {
            code: RpcErrorCodeProto::ErrorApplication,
            exception: RpcException::new(class_name::IO, "disk"),
        }
    }

    #[test]
    fn success_is_the_message() {
        let reply = Reply::parse(frame(&Response::success(&to(&ID), "m".into())), ID).unwrap();
        assert_eq!((reply.call_id, reply.outcome), (CallId(3), Ok("m".into())));
    }

    #[test]
    fn error_belongs_to_its_call_and_fatal_to_the_connection() {
        let error = Reply::parse(frame(&Response::error(&to(b""), &failure())), ID).unwrap();
        let remote = error.outcome.unwrap_err();
        assert_eq!(remote.exception, failure().exception);
        assert!(!remote.fatal);
        let fatal = Reply::parse(frame(&Response::fatal(&to(b""), &failure())), ID).unwrap_err();
        assert!(matches!(fatal, ClientError::Remote(RemoteException { fatal: true, .. })));
    }

    #[test]
    fn java_stack_traces_are_cut_off() {
        // JN-023, from the client's side
        let message =
            "two\nlines\n\tat org.example.A.b(A.java:1)\n\tat org.example.C.d(C.java:2)\n";
        let failure =
            Failure { exception: RpcException::new(class_name::IO, message), ..failure() };
        let reply = Reply::parse(frame(&Response::error(&to(&ID), &failure)), ID).unwrap();
        assert_eq!(reply.outcome.unwrap_err().exception.message, "two\nlines");
    }

    #[test]
    fn foreign_client_id_and_trailing_bytes_end_the_connection() {
        let foreign = Response::success(&to(b"other"), Bytes::new());
        assert!(Reply::parse(frame(&foreign), ID).is_err());
        let mut trailing = frame(&Response::success(&to(&ID), Bytes::new())).to_vec();
        trailing.push(0);
        assert!(Reply::parse(trailing.into(), ID).is_err());
    }

    proptest! {
        #[test]
        fn any_frame_is_read_without_panic(bytes in prop::collection::vec(any::<u8>(), 0..128)) {
            let _ = Reply::parse(Bytes::from(bytes), ID);
        }
    }
}
