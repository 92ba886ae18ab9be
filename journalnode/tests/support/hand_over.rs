//! Lets a test play the old process of a hand-over.

use std::fs::{File, OpenOptions};
use std::io::{IoSlice, Read, Write};
use std::mem::MaybeUninit;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::process::{Child, Stdio};
use std::time::Duration;

use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags, sendmsg};
use serde_json::Value;

use super::ConfigDir;
use super::served::J;

const RECEIVE_TIMEOUT: Duration = Duration::from_secs(20);

/// Starts the new process, and returns it with the channel to it.
pub fn start_successor(config: &ConfigDir) -> (Child, UnixStream) {
    let (channel, theirs) = UnixStream::pair().unwrap();
    channel.set_read_timeout(Some(RECEIVE_TIMEOUT)).unwrap();
    let mut command = config.command();
    command.env("JOURNALNODE_PREDECESSOR", std::process::id().to_string());
    command.stdin(Stdio::from(OwnedFd::from(theirs))).stderr(Stdio::piped());
    (command.spawn().unwrap(), channel)
}

/// Encodes a message without an attachment.
pub fn frame(message: &Value) -> Vec<u8> {
    let text = message.to_string();
    [&(text.len() as u32).to_be_bytes(), &[0; 4], text.as_bytes()].concat()
}

pub fn send(mut channel: &UnixStream, message: &Value, descriptors: &[BorrowedFd<'_>]) {
    let frame = frame(message);
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(4))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    if !descriptors.is_empty() {
        control.push(SendAncillaryMessage::ScmRights(descriptors));
    }
    let sent = sendmsg(channel, &[IoSlice::new(&frame)], &mut control, SendFlags::NOSIGNAL);
    channel.write_all(&frame[sent.unwrap()..]).unwrap();
}

/// Reads a message that has no attachment.
pub fn receive(mut channel: impl Read) -> Value {
    let mut head = [0; 8];
    channel.read_exact(&mut head).unwrap();
    let mut text = vec![0; u32::from_be_bytes(*head.first_chunk().unwrap()) as usize];
    channel.read_exact(&mut text).unwrap();
    serde_json::from_slice(&text).unwrap()
}

/// Locks the journal as its process does.
pub fn lock(config: &ConfigDir) -> File {
    let path = config.edits().join(J).join("in_use.lock");
    let file = OpenOptions::new().read(true).write(true).open(path).unwrap();
    let whole = libc::flock {
        l_type: libc::F_WRLCK as i16,
        l_whence: libc::SEEK_SET as i16,
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    };
    fcntl(&file, FcntlArg::F_OFD_SETLK(&whole)).unwrap();
    file
}
