use super::*;

#[test]
fn a_frame_is_found_only_when_it_is_whole() {
    let bytes = [0, 0, 0, 13, 3, 0, 1, 2, 9, 9, 9, 9, 0x40, 7];
    for len in 0..13 {
        assert_eq!(peek(&bytes[..len], Kind::Amqp, 512), Ok(None));
    }
    let frame = Frame {
        channel: 258,
        body_at: 12,
        size: 13,
    };
    assert_eq!(peek(&bytes, Kind::Amqp, 512), Ok(Some(frame)));
}

#[test]
fn a_wrong_header_is_refused_before_its_body() {
    for header in [
        [0, 0, 2, 1, 2, 0, 0, 0],
        [0, 0, 0, 7, 2, 0, 0, 0],
        [0, 0, 0, 20, 1, 0, 0, 0],
        [0, 0, 0, 20, 6, 0, 0, 0],
        [0, 0, 0, 20, 2, 1, 0, 0],
    ] {
        let refused = peek(&header, Kind::Amqp, 512).unwrap_err();
        assert_eq!(refused.condition, Condition::FramingError, "{header:?}");
    }
}
