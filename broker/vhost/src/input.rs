//! Reads a client's socket into its input buffer.

use std::io;

use broker_net::socket::{Read, Socket};

/// Returns the number of new bytes, or `None` if the socket had nothing. Never waits, and reads less while `is_short` of memory.
///
/// # Errors
/// The socket has failed, or the stream has ended.
#[inline]
pub fn read(socket: &mut Socket, is_short: bool) -> io::Result<Option<u64>> {
    let before = socket.input.len();
    let read = match is_short {
        true => socket.try_read_little()?,
        false => socket.try_read()?,
    };
    match read {
        Read::Some => Ok(Some((socket.input.len() - before) as u64)),
        Read::Nothing => Ok(None),
        Read::End => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}
