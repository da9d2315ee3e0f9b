//! Frames decode alike, whether they arrive at once or in parts. What is encoded again decodes to the same frame.
#![no_main]

use bytes::BytesMut;
use stomp_wire::{Decoder, Destination, Encoder, Frame, HeartBeats, Limits, Malformed, Version};

const LIMITS: Limits = Limits {
    head_bytes_max: 512,
    headers_max: 16,
    body_bytes_max: 512,
};

fn decode(
    limits: Limits,
    version: Option<Version>,
    bytes: &[u8],
    step: usize,
) -> (Vec<Frame>, Option<Malformed>) {
    let (mut decoder, mut input, mut frames) = (Decoder::new(limits), BytesMut::new(), Vec::new());
    decoder.version = version;
    for part in bytes.chunks(step) {
        input.extend_from_slice(part);
        loop {
            match decoder.decode(&mut input) {
                Ok(Some(frame)) => frames.push(frame),
                Ok(None) => break,
                Err(malformed) => return (frames, Some(malformed)),
            }
        }
        assert!(
            input.len() + decoder.held_bytes() <= limits.head_bytes_max + limits.body_bytes_max
        );
    }
    (frames, None)
}

fn encode_again(frame: &Frame) {
    let headers = frame
        .headers
        .iter()
        .filter(|(name, _)| name != "content-length");
    let headers: Vec<_> = headers
        .filter(|(name, _)| str::from_utf8(name).is_ok())
        .cloned()
        .collect();
    let mut out = BytesMut::new();
    let mut encoder = Encoder::begin(&mut out, Version::V12, "SEND");
    for (name, value) in &headers {
        encoder.header(str::from_utf8(name).unwrap(), value);
    }
    encoder.finish(&frame.body);
    let wider = Limits {
        head_bytes_max: 4096,
        headers_max: 17,
        ..LIMITS
    };
    let (again, error) = decode(wider, Some(Version::V12), &out, usize::MAX);
    assert_eq!((again.len(), error), (1, None));
    assert!(again[0].headers.starts_with(&headers) && again[0].body == frame.body);
}

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let Some((first, bytes)) = data.split_first() else {
        return;
    };
    let version = [
        None,
        Some(Version::V10),
        Some(Version::V11),
        Some(Version::V12),
    ][usize::from(first % 4)];
    let whole = decode(LIMITS, version, bytes, usize::MAX);
    assert_eq!(
        decode(LIMITS, version, bytes, usize::from(first / 4) + 1),
        whole
    );
    for frame in &whole.0 {
        encode_again(frame);
        for (_, value) in &frame.headers {
            drop((
                Destination::parse(value),
                HeartBeats::parse(value),
                Version::negotiate(Some(value)),
            ));
        }
    }
});
