use super::{compact, field};

#[test]
fn compact_json_keeps_digits_order_and_spaces_in_strings() {
    let text = "{ \"z\" : 123456789012345678901234567890.10,\n \"a\": [ \"x \\\" y\", \"\\u00e4\", \"\\ud800\" ] }";
    assert_eq!(
        compact(text).unwrap(),
        r#"{"z":123456789012345678901234567890.10,"a":["x \" y","ä","\ud800"]}"#
    );
    assert_eq!(compact("{\"a\": 1} x"), None);
}

#[test]
fn a_path_leads_through_objects_and_arrays() {
    let json = r#"{"a":[{"b":"x"},{"b":1.50}]}"#;
    for (path, found) in [
        ("a.0.b", Some("x")),
        ("a.1.b", Some("1.50")),
        ("a.2.b", None),
        ("a.b", None),
        ("a.0.b.c", None),
    ] {
        assert_eq!(field(json, path).as_deref(), found, "{path}");
    }
}
