use std::net::{Ipv4Addr, SocketAddr};

use bytes::Bytes;
use hadoop_ipc::frame::{
    FIRST_RESERVE_BYTES, FrameDecoder, FrameError, INBOX_BYTES, split_delimited,
};
use hadoop_ipc::server::{Action, CloseReason, Connection, ConnectionSettings};
use hadoop_proto::common::{
    CedeActiveRequestProto, GracefulFailoverRequestProto, RequestHeaderProto,
};
use hadoop_proto::qjournal::{
    AcceptRecoveryRequestProto, FormatRequestProto, GetJournaledEditsRequestProto,
    JournalRequestProto, NewEpochRequestProto,
};
use hadoop_proto::{Message, Required, decode};
use journalnode_log::editlog::{MIN_OP_BYTES, split};

/// Checks a server without SASL. The first byte selects the chunk size for the remaining input, and
/// whether authorization is enabled.
pub(super) fn check(data: &[u8]) {
    let Some((how, stream)) = data.split_first() else { return };
    let authorize = how & 1 == 1;
    let settings =
        ConnectionSettings { max_data_length_bytes: LIMIT_BYTES, mechanism: None, authorize };
    let steps = converse(&settings, stream, usize::MAX);
    let size = 1 + usize::from(how >> 1) * 7;
    assert_eq!(converse(&settings, stream, size), steps, "in pieces of {size} bytes");
    let mut established = false;
    for step in steps {
        match step {
            Step::Established(_) => established = true,
            Step::Dispatch { body, .. } => {
                assert!(established, "a call before its connection has a user");
                check_requests(body);
            }
            Step::Wrap | Step::Authenticated => panic!("{step:?} without SASL"),
            Step::Reply(_) | Step::Failed | Step::Close(_) => {}
        }
    }
}

/// The maximum packet size of the connection and the decoder under test, in bytes. It exceeds the
/// decoder's inbox, so that both of the decoder's code paths are exercised.
pub(super) const LIMIT_BYTES: usize = 40 * 1024;

/// A reaction of a connection to a stream of bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Reply(Bytes),
    Wrap,
    Established(Option<String>),
    Dispatch { user: Option<String>, body: Bytes },
    Authenticated,
    Failed,
    Close(CloseReason),
}

/// Feeds a stream in pieces of `size` bytes and authorizes every user.
pub(super) fn converse(settings: &ConnectionSettings, stream: &[u8], size: usize) -> Vec<Step> {
    let peer = SocketAddr::from((Ipv4Addr::LOCALHOST, 1));
    let mut connection = Connection::new(settings.clone(), peer);
    let mut steps = Vec::new();
    for mut piece in stream.chunks(size) {
        while !piece.is_empty() {
            let taken = connection.push(piece);
            assert!(taken > 0, "a connection without room");
            piece = &piece[taken..];
            drain(&mut connection, &mut steps);
            if matches!(steps.last(), Some(Step::Close(_))) {
                return steps;
            }
        }
    }
    steps
}

fn drain(connection: &mut Connection, steps: &mut Vec<Step>) {
    while let Some(action) = connection.next_action() {
        assert!(!matches!(steps.last(), Some(Step::Close(_))), "something follows the end");
        steps.push(match action {
            Action::Authorize(_) => {
                connection.authorized(Ok(()));
                continue;
            }
            Action::Reply(response) => Step::Reply(response.to_bytes()),
            Action::Wrap(_) => Step::Wrap,
            Action::Dispatch(call) => {
                Step::Dispatch { user: call.caller.user.clone(), body: call.body }
            }
            Action::Established(caller) => Step::Established(caller.user.clone()),
            Action::Authenticated => Step::Authenticated,
            Action::AuthenticationFailed | Action::AuthorizationFailed => Step::Failed,
            Action::Close(reason) => Step::Close(reason),
        });
    }
}

/// Checks the body of a call as a call of every kind: its header names the method.
pub(super) fn check_requests(mut body: Bytes) {
    let Some(header) = split_delimited(&mut body) else { return };
    check_message::<RequestHeaderProto>(&header);
    let Some(request) = split_delimited(&mut body) else { return };
    check_message::<FormatRequestProto>(&request);
    check_message::<NewEpochRequestProto>(&request);
    check_message::<AcceptRecoveryRequestProto>(&request);
    check_message::<GetJournaledEditsRequestProto>(&request);
    check_message::<CedeActiveRequestProto>(&request);
    check_message::<GracefulFailoverRequestProto>(&request);
    check_message::<JournalRequestProto>(&request);
    if let Ok(journal) = decode::<JournalRequestProto>(request) {
        check_records(&journal.records);
    }
}

/// Checks that a decoded message is the same after it is encoded and decoded again.
fn check_message<M: Message + Required + Default + PartialEq>(bytes: &Bytes) {
    if let Ok(message) = decode::<M>(bytes.clone()) {
        let again = decode::<M>(message.encode_to_vec().into());
        assert!(again.is_ok_and(|again| again == message), "{} became another one", M::SCHEMA.name);
    }
}

/// Checks that the operations of a batch are contiguous from its first byte.
fn check_records(records: &[u8]) {
    let mut at = 0;
    for op in split(records) {
        let Ok(op) = op else { return };
        assert_eq!(op.range.start, at);
        assert!(op.range.len() >= MIN_OP_BYTES && op.range.end <= records.len());
        at = op.range.end;
    }
    assert_eq!(at, records.len());
}

/// Checks the frame decoder. The first byte selects the chunk size for the remaining input.
pub(super) fn check_frames(data: &[u8]) {
    let Some((size, stream)) = data.split_first() else { return };
    let size = 1 + usize::from(*size) * 97;
    let expected = cut(stream);
    assert_eq!(decode_frames(stream, size), expected, "in pieces of {size} bytes");
    for frame in expected.0 {
        check_delimited(frame);
    }
}

/// Cuts out the frames by slicing.
fn cut(mut stream: &[u8]) -> (Vec<Bytes>, Option<FrameError>) {
    let mut frames = Vec::new();
    while let Some((field, rest)) = stream.split_first_chunk() {
        let length = i32::from_be_bytes(*field);
        let Ok(bytes) = usize::try_from(length) else {
            return (frames, Some(FrameError::Negative { length }));
        };
        if bytes > LIMIT_BYTES {
            let limit_bytes = LIMIT_BYTES;
            return (frames, Some(FrameError::TooLong { length, limit_bytes }));
        }
        let Some((frame, behind)) = rest.split_at_checked(bytes) else { break };
        frames.push(Bytes::copy_from_slice(frame));
        stream = behind;
    }
    (frames, None)
}

fn decode_frames(stream: &[u8], size: usize) -> (Vec<Bytes>, Option<FrameError>) {
    let mut decoder = FrameDecoder::new(LIMIT_BYTES);
    let mut frames = Vec::new();
    for mut piece in stream.chunks(size) {
        while !piece.is_empty() {
            let taken = decoder.push(piece);
            assert!(taken > 0, "a decoder without room");
            piece = &piece[taken..];
            loop {
                match decoder.next_frame() {
                    Ok(Some(frame)) => frames.push(frame),
                    Ok(None) => break,
                    Err(error) => return (frames, Some(error)),
                }
            }
            let bound = 2 * stream.len() + FIRST_RESERVE_BYTES + 2 * INBOX_BYTES;
            assert!(decoder.allocated_bytes() <= bound, "{}", decoder.allocated_bytes());
        }
    }
    (frames, None)
}

/// Checks that the delimiter, the split-off message and the remainder add up to the input.
fn check_delimited(mut rest: Bytes) {
    loop {
        let before = rest.clone();
        let Some(message) = split_delimited(&mut rest) else {
            assert_eq!(rest, before, "a refused packet was changed");
            return;
        };
        let delimiter = before.len() - message.len() - rest.len();
        assert!((1..=5).contains(&delimiter), "a delimiter of {delimiter} bytes");
        assert!(before.ends_with(&rest) && before[delimiter..].starts_with(&message));
    }
}
