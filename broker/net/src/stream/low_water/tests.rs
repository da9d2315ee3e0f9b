#![allow(clippy::unwrap_used)]

use std::io::Write as _;

use futures::FutureExt as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::testing::{Authority, settings};
use crate::tls::{ClientAuth, Tls};
use crate::{Reader, Stream};

async fn connected() -> (std::net::TcpStream, Reader) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    client.set_nodelay(true).unwrap();
    let stream = Stream::plain(listener.accept().await.unwrap().0).unwrap();
    // Tokio takes an accepted socket for readable until a read finds nothing.
    assert!(stream.reader.try_read(&mut [0]).is_err());
    (client, stream.reader)
}

/// The runtime has seen the events of all earlier writes when it has seen that of a later one.
async fn is_readable(reader: &Reader) -> bool {
    let (mut later, witness) = connected().await;
    later.write_all(b"x").unwrap();
    witness.readable().await.unwrap();
    reader.readable().now_or_never().is_some()
}

#[test]
fn old_and_unknown_kernels_have_no_usable_mark() {
    let releases = ["4.18.0-553.el8", "6.1-rc1", "4.9.0", "3.10.0-1160", "x"];
    let recent = releases.map(super::is_recent);
    assert_eq!(recent, [true, true, false, false, false]);
}

#[tokio::test]
async fn bytes_below_the_mark_are_reported_when_it_is_reached_or_lowered() {
    let (mut client, reader) = connected().await;
    let mut read = [0; 64];
    reader.set_low_water(10).unwrap();
    client.write_all(&[1; 9]).unwrap();
    assert!(!is_readable(&reader).await);
    client.write_all(&[1]).unwrap();
    reader.readable().await.unwrap();
    assert_eq!(reader.try_read(&mut read).unwrap(), 10);

    client.write_all(&[2; 3]).unwrap();
    assert!(!is_readable(&reader).await);
    reader.set_low_water(1).unwrap();
    reader.readable().await.unwrap();
    assert_eq!(reader.try_read(&mut read).unwrap(), 3);
}

#[tokio::test]
async fn a_tls_record_below_the_mark_is_reported_when_the_mark_is_lowered() {
    let (ca, dir) = (Authority::new("ca"), tempfile::tempdir().unwrap());
    std::fs::write(dir.path().join("keystore.pem"), ca.issue("broker", None)).unwrap();
    std::fs::write(dir.path().join("truststore.pem"), ca.pem()).unwrap();
    let tls = Tls::load("SSL", settings(dir.path(), ClientAuth::None)).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let socket = TcpStream::connect(listener.local_addr().unwrap()).await;
    let (client, server) = tokio::join!(
        ca.connect(socket.unwrap(), "localhost", None),
        tls.accept(listener.accept().await.unwrap().0, &[])
    );
    let (mut client, mut reader) = (client.unwrap(), server.unwrap().reader);
    assert!(reader.try_read(&mut [0]).is_err());

    reader.set_low_water(1000).unwrap();
    client.writer.write_all(b"x").await.unwrap();
    client.writer.flush().await.unwrap();
    assert!(!is_readable(&reader).await);
    reader.set_low_water(1).unwrap();
    assert_eq!(reader.read_u8().await.unwrap(), b'x');
}

#[tokio::test]
async fn the_end_of_the_stream_is_reported_below_the_mark() {
    let (client, reader) = connected().await;
    reader.set_low_water(10).unwrap();
    drop(client);
    reader.readable().await.unwrap();
    assert_eq!(reader.try_read(&mut [0; 8]).unwrap(), 0);
}
