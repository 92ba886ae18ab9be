//! The items of `call`, `class_name` and `frame` in `hadoop-ipc`.

mod call {
    use std::borrow::Cow;

    use bytes::{Buf, Bytes};
    use hadoop_ipc::call::{
        CallError, CallId, Failure, HeaderError, RequestHeader, Response, ResponseTo, RpcException,
        class_name, decode_request,
    };
    use hadoop_proto::Required;
    use hadoop_proto::common::rpc_request_header_proto::OperationProto;
    use hadoop_proto::common::rpc_response_header_proto::RpcErrorCodeProto;
    use hadoop_proto::common::{RpcKindProto, RpcSaslProto};

    variants!(CallError: NoSuchMethod, Exception);
    fields!(CallId { 0: i32 });
    constant!(CallId::CONNECTION: CallId);
    constant!(CallId::CONTEXT: CallId);
    constant!(CallId::PING: CallId);
    constant!(CallId::SASL: CallId);
    fields!(Failure { code: RpcErrorCodeProto, exception: RpcException });
    variants!(HeaderError: NoOperation, Operation, NoKind, Kind);
    fields!(RequestHeader { call_id: CallId, client_id: Bytes, retry_count: i32, .. });
    fields!(ResponseTo { call_id: CallId, client_id: Bytes, retry_count: i32 });
    fields!(RpcException { class: Cow<'static, str>, message: String });
    signatures! {
        CallError::Exception(RpcException) -> CallError;
        HeaderError::Operation(OperationProto) -> HeaderError;
        HeaderError::Kind(RpcKindProto) -> HeaderError;
        RequestHeader::split(&mut Bytes) -> Result<RequestHeader, String>;
        RequestHeader::check(&RequestHeader) -> Result<(), HeaderError>;
        RequestHeader::check_kind(&RequestHeader) -> Result<(), HeaderError>;
        Response::success(&ResponseTo, Bytes) -> Response;
        Response::error(&ResponseTo, &Failure) -> Response;
        Response::fatal(&ResponseTo, &Failure) -> Response;
        Response::sasl(&RpcSaslProto) -> Response;
        Response::wrap(Bytes) -> Response;
        Response::raw(Bytes) -> Response;
        Response::len(&Response) -> usize;
        Response::is_empty(&Response) -> bool;
        Response::to_bytes(&Response) -> Bytes;
        ResponseTo::connection(CallId) -> ResponseTo;
        ResponseTo::packet(&RequestHeader) -> ResponseTo;
        ResponseTo::call(&RequestHeader) -> ResponseTo;
        RpcException::simple_name(&RpcException) -> &str;
    }

    fn response_into_buf(this: Response) -> impl Buf {
        Response::into_buf(this)
    }

    fn rpc_exception_new(
        class: impl Into<Cow<'static, str>>,
        message: impl Into<String>,
    ) -> RpcException {
        RpcException::new(class, message)
    }

    fn call_decode_request<M: Required>(request: Bytes) -> Result<M, CallError> {
        decode_request(request)
    }
}

mod class_name {
    use hadoop_ipc::class_name::{
        ACCESS_CONTROL, ASSERTION, AUTHORIZATION, CLASS_NOT_FOUND, CONNECT, FILE_NOT_FOUND,
        HEALTH_CHECK_FAILED, ILLEGAL_ARGUMENT, ILLEGAL_STATE, INVALID_PROTOCOL_BUFFER, IO,
        IPC_EXCEPTION, RETRIABLE, RPC_NO_SUCH_METHOD, RPC_NO_SUCH_PROTOCOL, RPC_SERVER_EXCEPTION,
        RPC_VERSION_MISMATCH, RUNTIME, SASL, SERVICE_FAILED, SOCKET_TIMEOUT, STANDBY,
    };

    constant!(ACCESS_CONTROL: &str);
    constant!(ASSERTION: &str);
    constant!(AUTHORIZATION: &str);
    constant!(CLASS_NOT_FOUND: &str);
    constant!(CONNECT: &str);
    constant!(FILE_NOT_FOUND: &str);
    constant!(HEALTH_CHECK_FAILED: &str);
    constant!(ILLEGAL_ARGUMENT: &str);
    constant!(ILLEGAL_STATE: &str);
    constant!(INVALID_PROTOCOL_BUFFER: &str);
    constant!(IO: &str);
    constant!(IPC_EXCEPTION: &str);
    constant!(RETRIABLE: &str);
    constant!(RPC_NO_SUCH_METHOD: &str);
    constant!(RPC_NO_SUCH_PROTOCOL: &str);
    constant!(RPC_SERVER_EXCEPTION: &str);
    constant!(RPC_VERSION_MISMATCH: &str);
    constant!(RUNTIME: &str);
    constant!(SASL: &str);
    constant!(SERVICE_FAILED: &str);
    constant!(SOCKET_TIMEOUT: &str);
    constant!(STANDBY: &str);
}

mod frame {
    use std::io;
    use std::io::Read;

    use bytes::buf::Limit;
    use bytes::{BufMut, Bytes, BytesMut};
    use hadoop_ipc::frame::{
        AuthProtocol, FIRST_RESERVE_BYTES, FrameDecoder, FrameError, INBOX_BYTES, PREAMBLE_BYTES,
        Preamble, RPC_VERSION, delimited_len, http_refusal, old_version_refusal, put_delimited,
        split_delimited,
    };
    use hadoop_proto::Message;

    variants!(AuthProtocol: None, Sasl);
    constant!(FIRST_RESERVE_BYTES: usize);
    variants!(FrameError: Negative, TooLong);
    fields!(FrameError::Negative { length: i32 });
    fields!(FrameError::TooLong { length: i32, limit_bytes: usize });
    constant!(INBOX_BYTES: usize);
    constant!(PREAMBLE_BYTES: usize);
    variants!(Preamble: Accepted, HttpGet, BadVersion, UnknownAuth);
    constant!(RPC_VERSION: u8);
    signatures! {
        FrameDecoder::new(usize) -> FrameDecoder;
        FrameDecoder::resume(usize, &[u8]) -> FrameDecoder;
        FrameDecoder::undecoded(&FrameDecoder) -> Vec<u8>;
        FrameDecoder::room(&mut FrameDecoder) -> Limit<&mut BytesMut>;
        FrameDecoder::push(&mut FrameDecoder, &[u8]) -> usize;
        FrameDecoder::next_frame(&mut FrameDecoder) -> Result<Option<Bytes>, FrameError>;
        FrameDecoder::is_empty(&FrameDecoder) -> bool;
        FrameDecoder::allocated_bytes(&FrameDecoder) -> usize;
        Preamble::Accepted(AuthProtocol) -> Preamble;
        Preamble::BadVersion(i8) -> Preamble;
        Preamble::UnknownAuth(i8) -> Preamble;
        Preamble::parse([u8; 7]) -> Preamble;
        Preamble::simple_client() -> [u8; 7];
        Preamble::sasl_client() -> [u8; 7];
        http_refusal() -> Bytes;
        old_version_refusal(i8, &str) -> Option<Bytes>;
        split_delimited(&mut Bytes) -> Option<Bytes>;
    }

    fn frame_decoder_read_from(
        this: &mut FrameDecoder,
        source: &mut impl Read,
    ) -> io::Result<usize> {
        FrameDecoder::read_from(this, source)
    }

    fn frame_decoder_take_preamble<const N: usize>(this: &mut FrameDecoder) -> Option<[u8; N]> {
        FrameDecoder::take_preamble(this)
    }

    fn call_delimited_len(message: &impl Message) -> usize {
        delimited_len(message)
    }

    fn call_put_delimited(out: &mut impl BufMut, message: &impl Message) {
        put_delimited(out, message);
    }
}
