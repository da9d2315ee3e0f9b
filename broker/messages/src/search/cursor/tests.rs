use super::Cursor;

#[test]
fn only_a_whole_cursor_of_the_same_scope_is_read() {
    let cursor = Cursor {
        is_backward: true,
        offsets: vec![Some(0), None, Some(i64::MAX)],
        time_ms: 1_700_000_000_000,
    };
    let text = cursor.encode(7);
    assert_eq!(Cursor::decode(&text, 7), Ok(cursor));
    assert!(Cursor::decode(&text, 8).is_err());
    assert!(Cursor::decode(&format!("{text}AAAA"), 7).is_err());
    for length in 0..text.len() {
        assert!(Cursor::decode(&text[..length], 7).is_err(), "{length}");
    }
}
