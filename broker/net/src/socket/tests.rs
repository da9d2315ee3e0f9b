use tokio::io::AsyncReadExt as _;
use tokio::net::UnixStream;
use tungstenite::protocol::frame::coding::CloseCode;

use super::decoder::{Decoder, End};
use super::*;

const TEXT: u8 = 0x81;
const BINARY: u8 = 0x82;
const CLOSE: u8 = 0x88;
const PING: u8 = 0x89;
const PONG: u8 = 0x8a;

/// A client's frame. `first` holds the FIN bit and the opcode.
fn frame(first: u8, payload: &[u8]) -> Vec<u8> {
    let mask = [0x11, 0x22, 0x44, 0x88];
    let len = match payload.len() {
        len @ ..126 => vec![0x80 | len as u8],
        len => [&[0xff][..], &(len as u64).to_be_bytes()].concat(),
    };
    let masked = payload.iter().zip(mask.iter().cycle()).map(|(a, b)| a ^ b);
    [vec![first], len, mask.to_vec(), masked.collect()].concat()
}

/// The payloads, the pings and the end.
fn decode(bytes: &[u8], step: usize) -> (BytesMut, Vec<Vec<u8>>, Option<End>) {
    let (mut decoder, mut to, mut pings) = (Decoder::new(true), BytesMut::new(), Vec::new());
    let end = (bytes.to_vec().chunks_mut(step))
        .try_for_each(|part| decoder.decode(part, &mut to, |ping| pings.push(ping.to_vec())));
    (to, pings, end.err())
}

fn conversation() -> Vec<u8> {
    let euro = "€".as_bytes();
    [
        frame(0x01, &euro[..1]),
        frame(PING, b"there?"),
        frame(0x00, b""),
        frame(0x80, &euro[1..]),
        frame(PONG, b"unasked"),
        frame(BINARY, &[0xff; 130]),
        frame(CLOSE, b"\x03\xe9bye"),
    ]
    .concat()
}

#[test]
fn frames_decode_alike_however_they_are_cut() {
    let bytes = conversation();
    for step in 1..=bytes.len() {
        let (payloads, pings, end) = decode(&bytes, step);
        assert_eq!(payloads, ["€".as_bytes(), &[0xff; 130]].concat());
        assert_eq!(pings, [b"there?"]);
        assert_eq!(end, Some(End::Closed(Some(1001))));
    }
}

#[test]
fn a_violation_gets_its_close_code() {
    for (bytes, code) in [
        (vec![BINARY, 0], CloseCode::Protocol),
        (frame(0xc2, b""), CloseCode::Protocol),
        (frame(0x83, b""), CloseCode::Protocol),
        (frame(0x80, b""), CloseCode::Protocol),
        (frame(0x09, b""), CloseCode::Protocol),
        (frame(PING, &[0; 126]), CloseCode::Protocol),
        (
            [frame(0x02, b""), frame(BINARY, b"")].concat(),
            CloseCode::Protocol,
        ),
        ([&[BINARY][..], &[0xff; 13]].concat(), CloseCode::Protocol),
        (frame(CLOSE, b"\x03"), CloseCode::Protocol),
        (frame(CLOSE, b"\x03\xed"), CloseCode::Protocol),
        (frame(CLOSE, b"\x03\xe8\xff"), CloseCode::Invalid),
        (frame(TEXT, b"a\xffb"), CloseCode::Invalid),
        (frame(TEXT, b"a\xe2\x82"), CloseCode::Invalid),
    ] {
        for step in [1, 1000] {
            let end = decode(&bytes, step).2;
            assert!(
                matches!(end, Some(End::Failed(got, _)) if got == code),
                "{bytes:x?}: {end:?}"
            );
        }
    }
}

#[test]
fn a_changed_byte_ends_alike_however_the_input_is_cut() {
    let good = conversation();
    for at in 0..good.len() {
        for bit in 0..8 {
            let mut bytes = good.clone();
            bytes[at] ^= 1 << bit;
            assert_eq!(decode(&bytes, 1).2, decode(&bytes, 1000).2, "{at} {bit}");
        }
    }
}

fn open(takes_text: bool) -> (Socket, UnixStream) {
    let (stream, client) = Stream::pair().unwrap();
    let mut socket = Socket::new(stream);
    socket.websocket = Some(Box::new(WebSocket::new(takes_text)));
    (socket, client)
}

async fn read(socket: &mut Socket) -> io::Result<Read> {
    socket.readable().await?;
    socket.try_read()
}

/// The server's frames until the end of the stream.
async fn frames(mut client: UnixStream) -> Vec<(u8, Vec<u8>)> {
    let mut frames = Vec::new();
    while let Ok(first) = client.read_u8().await {
        let len = match client.read_u8().await.unwrap() {
            126 => client.read_u16().await.unwrap().into(),
            127 => client.read_u64().await.unwrap(),
            len => len.into(),
        };
        let mut payload = vec![0; len as usize];
        client.read_exact(&mut payload).await.unwrap();
        frames.push((first, payload));
    }
    frames
}

#[tokio::test]
async fn what_came_before_a_close_frame_is_answered_before_it() {
    let (mut socket, mut client) = open(false);
    socket.writable().await.unwrap();
    let bytes = [
        frame(PING, b"p"),
        frame(BINARY, b"ask"),
        frame(CLOSE, b"\x03\xe9"),
    ];
    client.write_all(&bytes.concat()).await.unwrap();
    assert_eq!(read(&mut socket).await.unwrap(), Read::Some);
    assert_eq!(socket.input, "ask");
    socket.write_all(&mut "answer".into()).await.unwrap();
    assert_eq!(read(&mut socket).await.unwrap(), Read::End);
    let (_, got) = tokio::join!(socket.finish("late".into()), frames(client));
    let expected = [(PONG, &b"p"[..]), (BINARY, b"answer"), (CLOSE, b"\x03\xe9")];
    assert_eq!(
        got,
        expected.map(|(first, payload)| (first, payload.to_vec()))
    );
}

#[tokio::test]
async fn text_closes_a_binary_protocol() {
    let (mut socket, mut client) = open(false);
    client.write_all(&frame(TEXT, b"a")).await.unwrap();
    let error = read(&mut socket).await.unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::InvalidData);
    let (_, got) = tokio::join!(socket.finish(BytesMut::new()), frames(client));
    assert!(matches!(&got[..], [(CLOSE, payload)] if payload.starts_with(&1003_u16.to_be_bytes())));
}

#[tokio::test]
async fn each_message_is_one_frame_and_few_pongs_wait_behind_it() {
    let (mut socket, mut client) = open(true);
    let sent = [vec![b'a'; 4 << 20], vec![0xff], vec![b'b']];
    let (mut output, mut messages) = (BytesMut::from(&sent[1..].concat()[..]), Messages::new(true));
    let mut parts = Parts::from(bytes::Bytes::from(sent[0].clone()));
    sent.iter().for_each(|message| messages.push(&[message]));
    socket.writable().await.unwrap();
    assert!(
        socket
            .try_write_messages(&mut parts, &mut output, &mut messages)
            .unwrap()
    );
    let pings = [
        frame(PING, &[0; 100]).repeat(500),
        frame(PING, b"last"),
        frame(TEXT, b"!"),
    ];
    client.write_all(&pings.concat()).await.unwrap();
    while read(&mut socket).await.unwrap() != Read::Some {}
    let writing = async {
        socket
            .write_all_messages(&mut parts, &mut output, &mut messages)
            .await
            .unwrap();
        assert!(!socket.has_unsent());
        socket.finish(output).await;
    };
    let (_, got) = tokio::join!(writing, frames(client));
    let (pongs, others): (Vec<_>, Vec<_>) = got.into_iter().partition(|(first, _)| *first == PONG);
    assert!(pongs.len() < 50 && pongs.ends_with(&[(PONG, b"last".to_vec())]));
    let [large, binary, small] = sent;
    let expected = [
        (TEXT, large),
        (BINARY, binary),
        (TEXT, small),
        (CLOSE, vec![3, 0xe8]),
    ];
    assert!(others == expected);
}

#[tokio::test]
async fn shared_parts_keep_their_place_in_the_output_and_are_freed_once_written() {
    let (stream, mut client) = Stream::pair().unwrap();
    let body: bytes::Bytes = (0..1_000_000_u32).map(|n| (n % 251) as u8).collect();
    let (mut parts, mut output, mut expected) = (Parts::default(), BytesMut::new(), Vec::new());
    let mut rest = Parts::from(body.slice(..1));
    rest.push(body.slice(1..));
    for chunk in body.chunks(3_000) {
        output.extend_from_slice(b"head");
        parts.share_from(&mut output, &mut rest, chunk.len());
        output.extend_from_slice(b"end");
        expected.extend([b"head", chunk, b"end"].concat());
    }
    assert!(rest.is_empty() && !body.is_unique());
    let mut got = Vec::new();
    let reading = async {
        client.read_to_end(&mut got).await.unwrap();
        assert!(body.is_unique());
    };
    let writing = async {
        let mut socket = Socket::new(stream);
        socket
            .write_all_parts(&mut parts, &mut output)
            .await
            .unwrap();
    };
    tokio::join!(writing, reading);
    assert!(got == expected);
}
