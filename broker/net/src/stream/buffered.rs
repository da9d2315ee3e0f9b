//! The socket under a TLS session.
//!
//! rustls reads 4 KiB at a time, which would be four system calls for each record. This reads ahead, and holds no buffer
//! while the socket is empty.

use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf as _, BufMut as _, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

const READ_BYTES: usize = 64 << 10;
const HANDSHAKE_READ_BYTES: usize = 4 << 10;
/// Bytes that the other side may send in a handshake: enough for a chain of eight RSA certificates.
pub(crate) const HANDSHAKE_BYTES_MAX: usize = 24 << 10;

pub(crate) struct Buffered {
    socket: TcpStream,
    ahead: BytesMut,
    /// `None` after the handshake.
    handshake_bytes_left: Option<usize>,
}

impl Buffered {
    /// `read` was taken off the socket already.
    pub(crate) fn new(socket: TcpStream, read: &[u8]) -> io::Result<Self> {
        socket.set_nodelay(true)?;
        Ok(Self {
            socket,
            ahead: read.into(),
            handshake_bytes_left: Some(HANDSHAKE_BYTES_MAX.saturating_sub(read.len())),
        })
    }

    pub(super) fn end_handshake(&mut self) {
        self.handshake_bytes_left = None;
    }

    pub(super) fn socket(&self) -> &TcpStream {
        &self.socket
    }

    pub(super) fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    fn poll_refill(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let bytes = match self.handshake_bytes_left {
            Some(0) => return Poll::Ready(Err(io::Error::other("the TLS handshake is too long"))),
            Some(left) => left.min(HANDSHAKE_READ_BYTES),
            None => READ_BYTES,
        };
        if self.socket.poll_read_ready(cx)?.is_pending() {
            self.ahead = BytesMut::new();
            return Poll::Pending;
        }
        self.ahead.reserve(bytes);
        let mut to = (&mut self.ahead).limit(bytes);
        let read = tokio_util::io::poll_read_buf(Pin::new(&mut self.socket), cx, &mut to);
        if read.is_pending() {
            self.ahead = BytesMut::new();
        }
        let read = ready!(read)?;
        if let Some(left) = &mut self.handshake_bytes_left {
            *left -= read;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncRead for Buffered {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        to: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.ahead.is_empty() {
            ready!(self.poll_refill(cx))?;
        }
        let len = self.ahead.len().min(to.remaining());
        to.put_slice(&self.ahead[..len]);
        self.ahead.advance(len);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Buffered {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}
