//! Frames to and from a broker of the source.

use std::io;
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
    let mut frame = BytesMut::new();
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
        read(&mut bytes, 8, Duration::from_secs(60)).await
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
