use serde_json::json;

use super::*;

const JSON: &str = "{\r\n\"queues\": [{\"name\": \"bücher 🚀\"}]}";

#[test]
fn utf8_and_utf16_are_read_with_and_without_a_byte_order_mark() {
    for text in [JSON.to_owned(), format!("\u{feff}{JSON}")] {
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [text.as_bytes(), &little, &big] {
            let fields = Document::read(bytes).unwrap().into_fields();
            assert_eq!(fields["queues"], json!([{ "name": "bücher 🚀" }]));
        }
    }
}

#[test]
fn a_refusal_says_what_is_wrong_and_where() {
    let dense = format!("{{\"queues\": [{}0]}}", "{\"a\":0},".repeat(700_000));
    for (bytes, expected) in [
        (
            &b"{\n\"a\": \"b\xfccher\"}"[..],
            "line 2 is not valid UTF-8",
        ),
        (b"\xff\xfe{\0\n\0}", "line 2 is not valid UTF-8 or UTF-16"),
        (b"{\"a\": 1,\n}", "not valid JSON: trailing comma at line 2"),
        (b"[]", "not a JSON object"),
        (dense.as_bytes(), "MiB of memory"),
    ] {
        let refusal = Document::read(bytes).unwrap_err().to_string();
        assert!(refusal.contains(expected), "{refusal}");
    }
}

#[test]
fn endless_input_is_refused_by_its_size() {
    let refusal = Document::read(io::repeat(b' ')).unwrap_err();
    assert!(matches!(refusal, InvalidDocument::TooLarge), "{refusal}");
}
