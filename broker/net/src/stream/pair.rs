//! A connection between two tasks of this process.

use std::io;
use std::net::Ipv4Addr;
use std::os::fd::OwnedFd;

use tokio::net::{TcpStream, UnixStream};

use super::{Half, Reader, Stream, Writer};

impl Stream {
    /// The server's end and the client's end of a socket pair. No other process can connect to it.
    ///
    /// The server's end is held as a TCP socket, so that fronts need no third kind of stream. It takes no TCP option.
    ///
    /// # Errors
    /// The process has no file descriptors left.
    pub fn pair() -> io::Result<(Self, UnixStream)> {
        let (server, client) = UnixStream::pair()?;
        let server = OwnedFd::from(server.into_std()?);
        let (reader, writer) = TcpStream::from_std(server.into())?.into_split();
        let server = Self {
            reader: Reader(Half::Plain(reader)),
            writer: Writer(Half::Plain(Some(writer))),
            local: (Ipv4Addr::UNSPECIFIED, 0).into(),
            chain: Default::default(),
        };
        Ok((server, client))
    }
}
