//! Frames to and from a broker of the source.

use std::io;
use std::ops::RangeInclusive;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::timeout;

/// The largest response. One batch may be as large as the source's largest request, which is 100 MiB by default.
pub const RESPONSE_BYTES_MAX: usize = 256 << 20;
/// The largest response before the login has passed.
pub(super) const GREETING_BYTES_MAX: usize = 1 << 20;
/// A frame's buffer grows by this much, so a false length reserves little memory.
const GROWTH_BYTES: usize = 16 << 20;
/// The sizes of frames whose memory is used again. The allocator may map a large block anew, at a fault for each page.
const REUSED_BYTES: RangeInclusive<usize> = (1 << 20)..=GROWTH_BYTES;
/// The drivers may still hold the last response when the next one arrives.
const REUSED_MAX: usize = 2;

/// The last large frames of a connection. A frame of another size releases them.
#[derive(Default)]
pub(super) struct Buffers(Vec<Bytes>);

impl Buffers {
    pub(super) fn keep(&mut self, frame: &Bytes) {
        if REUSED_BYTES.contains(&frame.len()) {
            self.0.insert(0, frame.clone());
            self.0.truncate(REUSED_MAX);
        }
    }

    /// An empty buffer for a frame of `len` bytes.
    fn take(&mut self, len: usize) -> BytesMut {
        if !REUSED_BYTES.contains(&len) {
            self.0.clear();
        }
        let free = self.0.iter().position(Bytes::is_unique);
        let reused = free.and_then(|at| self.0.remove(at).try_into_mut().ok());
        let mut buffer = reused.unwrap_or_default();
        buffer.clear();
        buffer
    }
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Fault {
    #[error("the source closed it")]
    Closed,
    #[error("nothing moved on it for {} s", .0.as_secs())]
    Stalled(Duration),
    #[error("{0}")]
    Socket(io::Error),
    #[error("it expects TLS, so give the link a Secret whose security.protocol is SSL or SASL_SSL")]
    Tls,
    #[error("it announces a response of {len} bytes, and the limit is {max}")]
    TooLarge { len: u32, max: usize },
}

impl From<io::Error> for Fault {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::UnexpectedEof
            | io::ErrorKind::ConnectionReset
            | io::ErrorKind::BrokenPipe => Self::Closed,
            _ => Self::Socket(error),
        }
    }
}

async fn unless_stalled<T>(
    stall: Duration,
    step: impl Future<Output = io::Result<T>>,
) -> Result<T, Fault> {
    Ok(timeout(stall, step)
        .await
        .map_err(|_| Fault::Stalled(stall))??)
}

pub(super) async fn write(
    stream: &mut (impl AsyncWrite + Unpin),
    pieces: &[Bytes],
    stall: Duration,
) -> Result<(), Fault> {
    for piece in pieces {
        unless_stalled(stall, stream.write_all(piece)).await?;
    }
    unless_stalled(stall, stream.flush()).await
}

/// Reads one frame without its length. It fails when no byte arrives for `stall`.
pub(super) async fn read(
    stream: &mut (impl AsyncRead + Unpin),
    buffers: &mut Buffers,
    max: usize,
    stall: Duration,
) -> Result<Bytes, Fault> {
    let announced = unless_stalled(stall, stream.read_u32()).await?;
    let len = announced as usize;
    if len > max {
        return Err(match announced.to_be_bytes() {
            // The header of a TLS alert.
            [0x15, 0x03, ..] => Fault::Tls,
            _ => Fault::TooLarge {
                len: announced,
                max,
            },
        });
    }
    let mut frame = buffers.take(len);
    while frame.len() < len {
        let missing = len - frame.len();
        if frame.len() == frame.capacity() {
            frame.reserve(missing.min(GROWTH_BYTES));
        }
        let mut room = (&mut frame).limit(missing);
        if unless_stalled(stall, stream.read_buf(&mut room)).await? == 0 {
            return Err(Fault::Closed);
        }
    }
    Ok(frame.freeze())
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn first(mut bytes: &[u8]) -> Result<Bytes, Fault> {
        read(
            &mut bytes,
            &mut Buffers::default(),
            8,
            Duration::from_secs(60),
        )
        .await
    }

    async fn kept(buffers: &mut Buffers, byte: u8, len: u32) -> Bytes {
        let mut sent = len.to_be_bytes().to_vec();
        sent.resize(4 + len as usize, byte);
        let (mut stream, stall) = (sent.as_slice(), Duration::from_secs(60));
        let frame = read(&mut stream, buffers, RESPONSE_BYTES_MAX, stall).await;
        let frame = frame.unwrap();
        assert!(frame[..] == sent[4..]);
        buffers.keep(&frame);
        frame
    }

    #[tokio::test]
    async fn a_large_frame_takes_the_memory_of_one_that_nobody_holds() {
        let mut buffers = Buffers::default();
        let held = kept(&mut buffers, 1, 2 << 20).await;
        let free = kept(&mut buffers, 2, 2 << 20).await.as_ptr();
        assert_eq!(kept(&mut buffers, 3, 1 << 20).await.as_ptr(), free);
        drop(kept(&mut buffers, 4, 3 << 20).await);
        assert!(held.iter().all(|byte| *byte == 1));
        drop(kept(&mut buffers, 5, 8).await);
        assert!(buffers.0.is_empty());
    }

    #[tokio::test]
    async fn a_frame_ends_at_its_length_and_a_false_length_is_refused() {
        assert_eq!(first(b"\0\0\0\x02abcd").await.unwrap(), &b"ab"[..]);
        assert!(matches!(first(b"\0\0\0\x05ab").await, Err(Fault::Closed)));
        assert!(matches!(
            first(b"HTTP/1.1").await,
            Err(Fault::TooLarge { .. })
        ));
        assert!(matches!(
            first(b"\x15\x03\x03\0\x02").await,
            Err(Fault::Tls)
        ));
    }
}
