use super::*;

const LIMITS: Limits = Limits {
    head_bytes_max: 100,
    headers_max: 4,
    body_bytes_max: 10,
};

const CONVERSATION: &[u8] =
    b"\n\r\nSEND\r\na\\c:b:\\\\\\n\\r\r\na\\c:second\r\nempty:\r\n\r\nbody\0\n\0\
    SEND\ncontent-length: 3\n\n\0\n\0\0ACK\ncontent-length:9\n\n\0\r\n";

/// The frames, and the error that ended them.
fn decode(version: Option<Version>, bytes: &[u8], step: usize) -> (Vec<Frame>, Option<Malformed>) {
    let (mut decoder, mut input, mut frames) = (Decoder::new(LIMITS), BytesMut::new(), Vec::new());
    decoder.version = version;
    for part in bytes.chunks(step) {
        input.extend_from_slice(part);
        loop {
            decoder.is_before_send(&mut input);
            match decoder.decode(&mut input) {
                Ok(Some(frame)) => frames.push(frame),
                Ok(None) => break,
                Err(malformed) => return (frames, Some(malformed)),
            }
        }
        assert!(
            input.len() + decoder.held_bytes() <= LIMITS.head_bytes_max + LIMITS.body_bytes_max
        );
    }
    (frames, None)
}

fn frame(command: Command, headers: &[(&'static str, &'static str)], body: &'static str) -> Frame {
    let headers = headers
        .iter()
        .map(|&(name, value)| (name.into(), value.into()));
    Frame {
        command,
        headers: headers.collect(),
        body: body.into(),
    }
}

#[test]
fn frames_decode_alike_however_they_are_cut() {
    let expected = vec![
        frame(Command::Send, &[("a:", "b:\\\n\r"), ("empty", "")], "body"),
        frame(Command::Send, &[("content-length", " 3")], "\0\n\0"),
        frame(Command::Ack, &[("content-length", "9")], ""),
    ];
    for step in 1..=CONVERSATION.len() {
        assert_eq!(
            decode(Some(Version::V12), CONVERSATION, step),
            (expected.clone(), None)
        );
    }
}

#[test]
fn escapes_and_padding_depend_on_the_version() {
    let value = |version| {
        let (frames, error) = decode(version, b"SEND\na: \\c\\t\n\n\0", 100);
        error.map_or_else(|| Ok(frames[0].headers[0].1.clone()), Err)
    };
    assert_eq!(value(None), Ok(" :\\t".into()));
    assert_eq!(value(Some(Version::V10)), Ok("\\c\\t".into()));
    assert_eq!(value(Some(Version::V11)), Err(Malformed::Escape));
}

#[test]
fn a_malformed_frame_gets_its_reason() {
    let long_header = format!("SEND\na:{}", "v".repeat(100));
    for (bytes, expected) in [
        ("\x16\x03\x01", Malformed::Command),
        ("\rSEND", Malformed::Command),
        (&"A".repeat(33), Malformed::Command),
        ("SEND\nname\n\n", Malformed::Header),
        ("SEND\n:value\n\n", Malformed::Header),
        ("DISCONNECT\nreceipt:1\n\0", Malformed::Nul),
        ("SEND\na:\\\n\n", Malformed::Escape),
        ("SEND\ncontent-length:-1\n\n", Malformed::ContentLength),
        ("SEND\ncontent-length:1\n\né\0", Malformed::Terminator),
        (&long_header, Malformed::HeadTooLarge(100)),
        ("SEND\na:\na:\na:\na:\na:\n\n", Malformed::TooManyHeaders(4)),
        ("SEND\ncontent-length:11\n\n", Malformed::BodyTooLarge(10)),
        ("SEND\n\n12345678901", Malformed::BodyTooLarge(10)),
    ] {
        for step in [1, 1000] {
            let (_, error) = decode(Some(Version::V12), bytes.as_bytes(), step);
            assert_eq!(error, Some(expected), "{bytes:?}");
        }
    }
}

#[test]
fn only_the_start_of_a_send_is_reported() {
    let mut decoder = Decoder::new(LIMITS);
    assert!(!decoder.is_before_send(&mut "ACK\n".into()));
    let mut input = BytesMut::from("\nSEND\n\nSEND");
    assert!(decoder.is_before_send(&mut input));
    assert_eq!(decoder.decode(&mut input), Ok(None));
    assert!(!decoder.is_before_send(&mut input));
}

/// A short, deterministic sample of what `fuzz/` does for longer.
#[test]
fn a_damaged_conversation_decodes_alike_however_it_is_cut() {
    let mut errors = 0;
    for at in 0..CONVERSATION.len() {
        let (before, after) = CONVERSATION.split_at(at);
        for damage in [
            &b""[..],
            b"\0",
            b"\n",
            b"\r",
            b":",
            b"\\",
            b"9",
            b"\xff",
            b"\n\n",
        ] {
            for rest in [after, &after[1..]] {
                let bytes = [before, damage, rest].concat();
                for version in [None, Some(Version::V10), Some(Version::V12)] {
                    let whole = decode(version, &bytes, bytes.len());
                    assert_eq!(
                        decode(version, &bytes, 1),
                        whole,
                        "{}",
                        bytes.escape_ascii()
                    );
                    errors += usize::from(whole.1.is_some());
                }
            }
        }
    }
    assert!(errors > 0);
}
