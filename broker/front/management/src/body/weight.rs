//! What a JSON text will take in memory once it is read: two bytes of it may become a hundred, and eight of them
//! seven hundred.

/// Bytes of an element or a field, with what its list or object has in reserve.
const ITEM_BYTES: usize = 128;

/// Bytes of an object with anything in it.
const OBJECT_BYTES: usize = 640;

/// Bytes at most, whether the text is JSON or not.
pub(crate) fn of(json: &[u8]) -> usize {
    let (mut is_text, mut is_escaped) = (false, false);
    let mut weight = json.len();
    let mut last = 0;
    for &byte in json {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = is_text,
            b'"' => is_text = !is_text,
            _ if is_text => {}
            b',' | b'[' => weight += ITEM_BYTES,
            b'{' => weight += OBJECT_BYTES,
            b'}' if last == b'{' => weight -= OBJECT_BYTES,
            _ => {}
        }
        last = byte;
    }
    weight
}

#[cfg(test)]
mod tests {
    use super::{ITEM_BYTES, OBJECT_BYTES, of};

    #[test]
    fn only_lists_and_objects_weigh_more_than_their_text() {
        for (json, more) in [
            (r#""{[,\"{[,\\""#, 0),
            ("{}", 0),
            ("[0,0]", 2 * ITEM_BYTES),
            (r#"{"\\":{},"a{":"}"}"#, OBJECT_BYTES + ITEM_BYTES),
            (r#"[{"{":0}]"#, OBJECT_BYTES + ITEM_BYTES),
        ] {
            assert_eq!(of(json.as_bytes()), json.len() + more, "{json}");
        }
    }
}
