use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpListener;

use super::*;

const V1: &[u8] = b"PROXY TCP4 192.0.2.7 192.0.2.1 4711 9092\r\n";
const SIGNATURE: &[u8] = b"\r\n\r\n\0\r\nQUIT\n";

fn address(text: &str) -> SocketAddr {
    text.parse().unwrap()
}

fn v2(extensions: usize) -> Vec<u8> {
    let addresses = [192, 0, 2, 7, 192, 0, 2, 1, 0x12, 0x67, 0x23, 0x84];
    let length = u16::try_from(addresses.len() + extensions).unwrap();
    let parts: [&[u8]; 5] = [
        SIGNATURE,
        &[0x21, 0x11],
        &length.to_be_bytes(),
        &addresses,
        &vec![0; extensions],
    ];
    parts.concat()
}

/// The client's address and the unread bytes. The reader gets a turn after the first `split` bytes.
async fn received(bytes: &[u8], split: usize) -> Result<(String, Vec<u8>), ErrorKind> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let to = listener.local_addr().unwrap();
    let mut sender = TcpStream::connect(to).await.unwrap();
    sender.set_nodelay(true).unwrap();
    let (mut socket, _) = listener.accept().await.unwrap();
    let proxies = Proxies::default().except_after(0xfe);
    let sending = async {
        sender.write_all(&bytes[..split]).await.unwrap();
        for _ in 0..3 {
            tokio::task::yield_now().await;
        }
        sender.write_all(&bytes[split..]).await.unwrap();
        sender.shutdown().await.unwrap();
    };
    let reading = proxies.client_of(&mut socket, address("10.0.0.1:1"));
    let client = tokio::join!(sending, reading).1.map_err(|e| e.kind())?;
    let mut rest = Vec::new();
    socket.read_to_end(&mut rest).await.unwrap();
    Ok((client.to_string(), rest))
}

#[tokio::test]
async fn a_header_is_read_wherever_it_is_split_and_the_clients_bytes_stay() {
    let local = [SIGNATURE, &[0x20, 0, 0, 0]].concat();
    let mapped = b"PROXY TCP6 ::ffff:192.0.2.7 ::1 4711 9092\r\n";
    for (header, client) in [
        (V1, "192.0.2.7:4711"),
        (&v2(7), "192.0.2.7:4711"),
        (mapped, "192.0.2.7:4711"),
        (b"PROXY UNKNOWN\r\n", "10.0.0.1:1"),
        (&local, "10.0.0.1:1"),
        (b"PROXY TCP4 127.0.0.1 127.0.0.1 1 2\r\n", "10.0.0.1:1"),
    ] {
        // The client's own header stays among its bytes.
        let bytes = [header, V1].concat();
        for split in 0..=header.len() {
            let expected = Ok((client.to_owned(), V1.to_vec()));
            assert_eq!(received(&bytes, split).await, expected, "{split}");
        }
    }
}

#[tokio::test]
async fn a_proxy_without_a_whole_header_is_refused() {
    let most = HEADER_BYTES_MAX - v2(0).len();
    assert!(received(&v2(most), 0).await.is_ok());
    for (bytes, kind) in [
        (&v2(most + 1)[..], ErrorKind::InvalidData),
        (b"AMQP\0\0\x09\x01", ErrorKind::InvalidData),
        (b"POST /api/queues HTTP/1.1\r\n", ErrorKind::InvalidData),
        (&V1[..20], ErrorKind::UnexpectedEof),
    ] {
        assert_eq!(received(bytes, 0).await, Err(kind));
    }
    let marked = Ok(("10.0.0.1:1".to_owned(), b"\xfeticket".to_vec()));
    assert_eq!(received(b"\xfeticket", 0).await, marked);
}

#[test]
fn sources_are_addresses_and_ranges() {
    let proxies = Proxies::parse(["10.1.0.0/16", "192.0.2.1", "fd00::/8"]).unwrap();
    for (address, is_proxy) in [
        ("10.1.200.3", true),
        ("::ffff:192.0.2.1", true),
        ("fd00::1", true),
        ("10.2.0.1", false),
        ("192.0.2.2", false),
    ] {
        assert_eq!(proxies.contains(address.parse().unwrap()), is_proxy);
    }
    assert_eq!(Proxies::parse(["::1", "balancer"]), Err("balancer"));
}
