//! Inputs that would exhaust the stack, the memory or the time of a naive parser. A test thread has the stack of a broker's.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use proptest::prelude::*;

use super::text::EVERYTHING;
use super::*;

fn nested(open: &str, inner: &str, close: &str, depth: usize) -> String {
    [open.repeat(depth), inner.to_owned(), close.repeat(depth)].concat()
}

/// `count` definitions. `link` says how each refers to the next, as NEXT.
fn chain(link: &str, count: usize, last: &str) -> String {
    let next = |n: usize| format!(r##"{{"$ref":"#/definitions/{}"}}"##, n + 1);
    let definitions: String = (0..count)
        .map(|n| format!(r#""{n}":{},"#, link.replace("NEXT", &next(n))))
        .collect();
    format!(
        r##"{{"$ref":"#/definitions/0","definitions":{{{definitions}"{count}":{{"type":"{last}"}}}}}}"##
    )
}

#[test]
fn deep_texts_are_refused() {
    for (format, text) in [
        (
            Format::Avro,
            nested(r#"{"type":"array","items":"#, r#""int""#, "}", 20_000),
        ),
        (Format::Json, nested(r#"{"not":"#, "true", "}", 20_000)),
        (Format::Json, chain("NEXT", 10_000, "string")),
        (Format::Protobuf, nested("message M {", "", "}", 20_000)),
        (
            Format::Protobuf,
            format!("option (a) = {};", nested("{a:", "1", "}", 20_000)),
        ),
        (
            Format::Protobuf,
            format!(
                "/* ' */ option (a) = {{ {} }};",
                nested("a <", "", ">", 20_000)
            ),
        ),
        (
            Format::Protobuf,
            format!("package {}a; message M {{}}", "a . ".repeat(100_000)),
        ),
    ] {
        assert!(parse_with(format, &text, &[]).is_err(), "{}", &text[..60]);
    }
}

#[test]
fn small_texts_that_would_grow_are_refused() {
    let options = "import 'google/protobuf/descriptor.proto'; message R { optional R a = 1; } extend google.protobuf.FileOptions { optional R r = 50000; }";
    let doubling = r#"{"allOf":[{"$ref":"x/a.json"},{"$ref":"y/a.json"}]}"#;
    for (format, text, cause) in [
        (
            Format::Protobuf,
            format!("{options} option (r){} = {{}};", ".a".repeat(100_000)),
            "parts",
        ),
        (
            Format::Protobuf,
            "message M { reserved 1 to 9, 9 to 12; }".to_owned(),
            "overlap",
        ),
        (Format::Json, doubling.to_owned(), "too many"),
        (
            Format::Json,
            format!(r#"{{"$id":"http://h/{}/"}}"#, "a".repeat(600)),
            "512 bytes",
        ),
    ] {
        let imports = [("a.json", doubling)];
        let refusal = parse_with(
            format,
            &text,
            &imports[..usize::from(format == Format::Json)],
        )
        .unwrap_err()
        .to_string();
        assert!(refusal.contains(cause), "{refusal}");
    }
}

#[test]
fn a_descriptor_that_no_source_could_have_made_is_refused() {
    use protox::prost::Message as _;
    use protox::prost_reflect::prost_types::field_descriptor_proto::Type;
    let parsed = |text| {
        protox::file::File::from_source("a", text)
            .unwrap()
            .file_descriptor_proto()
            .clone()
    };
    let mut own_group = parsed("message M { optional M m = 1; }");
    own_group.message_type[0].field[0].set_type(Type::Group);
    let mut wide = parsed("message M { optional bytes b = 1; }");
    wide.message_type[0].field[0].default_value = Some(r"\777".to_owned());
    for (file, cause) in [
        (own_group, "group"),
        (wide, "octal"),
        (parsed("option java_package = 'a';"), "uninterpreted"),
    ] {
        let refusal = parse_with(
            Format::Protobuf,
            &STANDARD.encode(file.encode_to_vec()),
            &[],
        )
        .unwrap_err()
        .to_string();
        assert!(refusal.contains(cause), "{refusal}");
    }
}

#[test]
fn large_values_count_for_their_size() {
    let large = format!(r#"{{"const":[{}0]}}"#, "0,".repeat(100_000));
    let reader =
        chain(r#"{"allOf":[NEXT,NEXT,NEXT]}"#, 10, "last").replace(r#"{"type":"last"}"#, &large);
    let found = parse(Format::Json, &reader).reads(&parse(Format::Json, &large), Policy::Strict);
    assert_eq!(found.unwrap_err().rule, "TOO_COMPLEX");
}

#[test]
fn the_deepest_texts_are_parsed_and_compared() {
    for (format, open, close, depth, narrow, wide) in [
        (
            Format::Avro,
            r#"{"type":"array","items":"#,
            "}",
            126,
            r#""int""#,
            r#""long""#,
        ),
        (
            Format::Json,
            r#"{"items":"#,
            "}",
            126,
            r#"{"type":"integer"}"#,
            r#"{"type":"number"}"#,
        ),
        (
            Format::Protobuf,
            "message M {",
            "}",
            31,
            "optional int32 a = 1;",
            "optional int64 a = 1;",
        ),
    ] {
        let [writer, reader] =
            [narrow, wide].map(|inner| parse(format, &nested(open, inner, close, depth)));
        assert_eq!(
            reader.reads(&parse(format, &writer.canonical()), Policy::Strict),
            Ok(()),
            "{format:?}"
        );
    }
}

#[test]
fn long_chains_end_the_comparison() {
    let avro = |last: &str| {
        let record = |n: usize| {
            format!(
                r#"{{"name":"f{n}","type":{{"type":"record","name":"R{n}","fields":[{{"name":"a","type":"R{}"}}]}}}},"#,
                n - 1
            )
        };
        let records: String = (1..5_000).map(record).collect();
        format!(
            r#"{{"type":"record","name":"All","fields":[{{"name":"f0","type":{{"type":"fixed","name":"R0","size":{last}}}}},{records}{{"name":"end","type":"null"}}]}}"#
        )
    };
    let last = |size| parse_with(Format::Avro, r#""R4999""#, &[("All", &avro(size))]).unwrap();
    assert_eq!(last("1").resolved(), None);
    let json = |link, count, last| parse(Format::Json, &chain(link, count, last));
    let (deep, wide) = (
        r#"{"properties":{"a":NEXT}}"#,
        r#"{"allOf":[NEXT,NEXT,NEXT]}"#,
    );
    let both = r#"{"allOf":[{"allOf":[{"allOf":[{"allOf":[{"allOf":[{"items":NEXT}]}]}]}]}]}"#;
    for (reader, writer) in [
        (last("1"), last("2")),
        (json(deep, 3_000, "number"), json(deep, 3_000, "integer")),
        (json(both, 300, "number"), json(both, 300, "integer")),
        (json(wide, 25, "number"), json(wide, 25, "integer")),
    ] {
        assert_eq!(
            reader.reads(&writer, Policy::Strict).unwrap_err().rule,
            "TOO_COMPLEX"
        );
    }
}

fn mutated(mut bytes: Vec<u8>, edits: &[(prop::sample::Index, u8)]) -> Vec<u8> {
    for (at, byte) in edits {
        *at.get_mut(&mut bytes) = *byte;
    }
    bytes
}

/// The canonical text of an accepted schema is accepted too, and is its own canonical text.
fn check_stable(format: Format, text: &str) {
    if let Ok(schema) = parse_with(format, text, &[]) {
        let again = parse(format, &schema.canonical());
        assert_eq!(again.canonical(), schema.canonical());
        assert_eq!(again.reads(&schema, Policy::Strict), Ok(()));
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn damaged_descriptors_never_panic(edits in prop::collection::vec((any::<prop::sample::Index>(), 0..128_u8), 1..3)) {
        static ENCODED: std::sync::LazyLock<Vec<u8>> =
            std::sync::LazyLock::new(|| STANDARD.decode(parse(Format::Protobuf, EVERYTHING).serialized().unwrap()).unwrap());
        check_stable(Format::Protobuf, &STANDARD.encode(mutated(ENCODED.clone(), &edits)));
    }

    #[test]
    fn damaged_texts_never_panic(line: prop::sample::Index, edits in prop::collection::vec((any::<prop::sample::Index>(), 32..127_u8), 1..3)) {
        let damaged = |text: &str| String::from_utf8_lossy(&mutated(text.into(), &edits)).into_owned();
        check_stable(Format::Protobuf, &damaged(EVERYTHING));
        for (format, cases) in [(Format::Avro, include_str!("../../testdata/avro.txt")), (Format::Json, include_str!("../../testdata/json.txt"))] {
            let schemas: Vec<&str> = cases.lines().filter(|line| line.starts_with('{')).collect();
            check_stable(format, &damaged(schemas[line.index(schemas.len())]));
        }
    }
}
