//! WebSocket frames decode alike, whether they arrive at once or in parts.
#![no_main]

#[path = "../../src/socket/decoder.rs"]
mod decoder;

use bytes::BytesMut;
use decoder::{Decoder, End};

fn decode(bytes: &[u8], step: usize, takes_text: bool) -> (BytesMut, Vec<Vec<u8>>, Option<End>) {
    let (mut decoder, mut to, mut pings) = (Decoder::new(takes_text), BytesMut::new(), Vec::new());
    let end = (bytes.to_vec().chunks_mut(step))
        .try_for_each(|part| decoder.decode(part, &mut to, |ping| pings.push(ping.to_vec())));
    (to, pings, end.err())
}

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let Some((first, bytes)) = data.split_first() else {
        return;
    };
    let (step, takes_text) = (usize::from(first / 2) + 1, first % 2 == 0);
    let whole = decode(bytes, usize::MAX, takes_text);
    let cut = decode(bytes, step, takes_text);
    assert_eq!((&whole.1, whole.2), (&cut.1, cut.2));
    // Of a text that turns out invalid, the parts before the fault have been passed on.
    assert!(cut.0.starts_with(&whole.0) && (whole.2.is_some() || whole.0 == cut.0));
    assert!(cut.0.len() <= bytes.len());
});
