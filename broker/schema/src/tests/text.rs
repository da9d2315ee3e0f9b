//! Canonical texts, and what is refused.

use base64::Engine as _;
use protox::prost::Message as _;
use protox::prost_reflect::prost_types::FileDescriptorProto;

use super::*;

pub(super) const EVERYTHING: &str = include_str!("../../testdata/everything.proto");

fn descriptor(schema: &Schema) -> FileDescriptorProto {
    let encoded = base64::engine::general_purpose::STANDARD.decode(schema.serialized().unwrap());
    FileDescriptorProto::decode(encoded.unwrap().as_slice()).unwrap()
}

#[test]
fn protobuf_text_and_descriptor_have_one_canonical_text() {
    let proto3 = "syntax = 'proto3'; message M { optional int32 a_b = 1; oneof o { string c = 2; } map<int32, M> _d = 3; }";
    for text in [EVERYTHING, proto3] {
        let schema = parse(Format::Protobuf, text);
        let printed = parse(Format::Protobuf, &schema.canonical());
        assert_eq!(
            descriptor(&printed),
            descriptor(&schema),
            "printing loses nothing"
        );
        assert_eq!(printed.canonical(), schema.canonical());
        let decoded = parse(Format::Protobuf, &schema.serialized().unwrap());
        assert_eq!(decoded.canonical(), schema.canonical());
    }
    let printed = parse(Format::Protobuf, EVERYTHING).canonical();
    assert!(
        printed.contains(r#"params: { key: "a", value: "2" }, params: { key: "z""#),
        "{printed}"
    );
}

#[test]
fn every_built_in_file_can_be_imported() {
    let rows = include_str!("../protobuf/builtin.tsv").lines().skip(1);
    let imports: String = rows
        .map(|row| format!("import '{}';", row.split('\t').next().unwrap()))
        .collect();
    let text =
        format!("syntax = 'proto3'; {imports} message M {{ confluent.type.Decimal a = 1; }}");
    let schema = parse(Format::Protobuf, &text);
    assert_eq!(descriptor(&schema).dependency.len(), 21);
    assert!(
        descriptor(&parse(Format::Protobuf, &schema.normalized()))
            .dependency
            .is_sorted()
    );
}

#[test]
fn avro_text_has_the_order_of_the_java_library() {
    let text = r#"{ "fields": [ {"default": null, "type": ["null", {"type": "shop.Order"}], "name": "next", "order": "ascending"},
        {"type": {"symbols": ["A"], "name": "Kind", "namespace": "", "type": "enum"}, "name": "kind", "doc": "d"},
        {"type": {"type": "string"}, "name": "id"} ], "aliases": ["shop.Old"], "name": "shop.Order", "type": "record", "x": 1 }"#;
    let expected = concat!(
        r#"{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"next","type":["null","Order"],"default":null},"#,
        r#"{"name":"kind","type":{"type":"enum","name":"Kind","namespace":"","symbols":["A"]},"doc":"d"},"#,
        r#"{"name":"id","type":"string"}],"x":1,"aliases":["Old"]}"#
    );
    assert_eq!(parse(Format::Avro, text).canonical(), expected);
    assert_eq!(parse(Format::Avro, expected).canonical(), expected);
}

#[test]
fn an_avro_import_is_printed_by_name_unless_resolved() {
    let import = r#"{"type":"fixed","name":"Id","namespace":"base","size":4}"#;
    let schema = parse_with(
        Format::Avro,
        r#"["null", "base.Id"]"#,
        &[("base.Id", import)],
    )
    .unwrap();
    assert_eq!(schema.canonical(), r#"["null","base.Id"]"#);
    assert_eq!(schema.resolved().unwrap(), format!(r#"["null",{import}]"#));
}

#[test]
fn json_keeps_its_order_unless_normalized() {
    let schema = parse(
        Format::Json,
        "\u{feff}{ \"type\" : \"object\",\r\n \"title\": \"a \\\" b\\\\\" , \"maximum\": 1.50 }",
    );
    assert_eq!(
        schema.canonical(),
        r#"{"type":"object","title":"a \" b\\","maximum":1.50}"#
    );
    assert_eq!(
        schema.normalized(),
        r#"{"maximum":1.5,"title":"a \" b\\","type":"object"}"#
    );
}

#[test]
fn a_wrong_schema_is_refused_with_its_cause() {
    use Format::{Avro, Json, Protobuf};
    let field = |field: &str| format!(r#"{{"type":"record","name":"A","fields":[{field}]}}"#);
    for (format, text, cause) in [
        (Avro, " ", "empty"),
        (Avro, "{", "not JSON"),
        (Avro, r#"["int","int"]"#, "'int' twice"),
        (
            Avro,
            r#"{"type":"enum","name":"1a","symbols":[]}"#,
            "'1a' is not a name",
        ),
        (
            Avro,
            &field(r#"{"name":"a","type":"int","default":"x"}"#),
            "default of the field 'a'",
        ),
        (
            Avro,
            &field(r#"{"name":"a","type":"A","default":{}}"#),
            "too complex",
        ),
        (
            Avro,
            &field(r#"{"name":"a"}"#),
            r#"field 'a' of the record 'A' has no "type""#,
        ),
        (
            Avro,
            &field(&format!(r#"{{"name":"a","type":{}}}"#, field(""))),
            "defined twice",
        ),
        (
            Protobuf,
            "syntax = 'proto3';\nmessage M { Missing a = 1; }",
            "2:13: name 'Missing' is not defined",
        ),
        (Protobuf, "edition = '2023'; message M {}", "edition"),
        (Protobuf, "AAAA", "no valid FileDescriptorProto"),
        (Protobuf, "import 'Cargo.toml';", "add a reference"),
        (
            Json,
            r#"{"properties":{"a":{"type":"text"}}}"#,
            "at '/properties/a/type'",
        ),
        (Json, r#"{"$ref":"file:///etc/passwd"}"#, "add a reference"),
        (
            Json,
            r##"{"$ref":"#/definitions/missing"}"##,
            "/definitions/missing",
        ),
        (Json, r##"{"allOf":[{"$ref":"#"}]}"##, "cycle"),
    ] {
        let refusal = parse_with(format, text, &[]).expect_err(text).to_string();
        assert!(refusal.contains(cause), "{text}: {refusal}");
    }
}

#[test]
fn an_accepted_schema_keeps_its_wrong_names_and_defaults() {
    let avro =
        r#"{"type":"record","name":"my-db.A","fields":[{"name":"a","type":"int","default":null}]}"#;
    for (format, text) in [(Format::Avro, avro), (Format::Json, r#"{"required":true}"#)] {
        let parsed = |rules| {
            Schema::parse(Source {
                format,
                text,
                imports: &[],
                rules,
            })
            .is_ok()
        };
        assert!(parsed(Rules::Accepted) && !parsed(Rules::New), "{text}");
    }
}
