//! Payloads that exhaust a decoder. The suite `contracts` compares the checks with the official decoders.

use super::*;

fn refusal(format: Format, schema: &str, payload: &[u8]) -> String {
    parse(format, schema)
        .check(payload, &[])
        .unwrap_err()
        .to_string()
}

#[test]
fn a_count_of_billions_of_nulls_is_refused_at_once() {
    let found = refusal(
        Format::Avro,
        r#"{"type":"array","items":"null"}"#,
        b"\xfe\xff\xff\xff\x7f\x00",
    );
    assert!(found.contains("takes more than"), "{found}");
}

#[test]
fn deep_payloads_are_refused_in_every_format() {
    let list = r#"{"type":"record","name":"N","fields":[{"name":"next","type":["null","N"]}]}"#;
    assert!(refusal(Format::Avro, list, &[2; 100_000]).ends_with("deeper than 100 levels"));
    let groups = refusal(
        Format::Protobuf,
        "syntax = \"proto3\"; message M {}",
        &[0x0b; 100_000],
    );
    assert!(groups.ends_with("deeper than 100 levels"));
    assert!(
        refusal(Format::Json, "{}", "[".repeat(100_000).as_bytes()).contains("recursion limit")
    );
}

#[test]
fn json_rules_that_multiply_or_never_end_are_stopped() {
    let nested = format!("{}{}", "[".repeat(60), "]".repeat(60));
    let doubling = r##"{"not":{"not":{"allOf":[{"items":{"$ref":"#"}},{"items":{"$ref":"#"}}]}}}"##;
    for (schema, payload) in [
        (doubling, &*nested),
        (r##"{"if":{"$ref":"#"}}"##, "1"),
        (r##"{"dependencies":{"a":{"$ref":"#"}}}"##, r#"{"a":1}"#),
    ] {
        let found = refusal(Format::Json, schema, payload.as_bytes());
        assert!(
            found.contains("the check takes more than")
                || found.contains("rules within each other"),
            "{found}"
        );
    }
}

#[test]
fn a_pattern_that_cannot_be_evaluated_refuses_the_payload() {
    assert!(
        refusal(
            Format::Json,
            r#"{"not":{"pattern":"^a(b{100}){100}c$"}}"#,
            br#""a""#
        )
        .contains("cannot be checked")
    );
}

#[test]
fn a_missing_required_field_is_named() {
    let schema = "syntax = \"proto2\"; message M { optional M inner = 1; required int32 id = 2; }";
    assert_eq!(
        refusal(Format::Protobuf, schema, b"\x10\x01\x0a\x00"),
        "at /inner/id: the required field is missing"
    );
}

#[test]
fn a_message_index_may_count_the_entries_of_maps_or_skip_them() {
    let text = "syntax = \"proto3\"; message M { map<int32, int32> m = 1; message A { int32 n = 1; } message B { string s = 1; } }";
    let source = Source {
        format: Format::Protobuf,
        text,
        imports: &[],
        rules: Rules::New,
    };
    let schema = Schema::parse(source).unwrap();
    let passes =
        |payload: &[u8]| [0, 1, 2, 3].map(|index| schema.check(payload, &[0, index]).is_ok());
    assert_eq!(passes(b"\x08\x01"), [true, true, false, false]);
    assert_eq!(passes(b"\x0a\x01x"), [false, true, true, false]);
}
