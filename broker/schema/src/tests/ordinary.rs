//! Schemas that Avro's Java parser, `protoc` and Confluent's registry take.

use super::*;

fn refusal(format: Format, text: &str) -> String {
    parse_with(format, text, &[]).unwrap_err().to_string()
}

#[test]
fn an_avro_schema_may_have_comments() {
    let plain = r#"{"type":"record","name":"A","doc":"a // b","fields":[]}"#;
    let commented = r#"/* licence */ {"type":"record","name":"A", // shop
        "doc":"a // b","fields":[]} // end"#;
    assert_eq!(
        parse(Format::Avro, commented).canonical(),
        parse(Format::Avro, plain).canonical()
    );
    assert!(refusal(Format::Avro, r#""int" /* open"#).contains("not JSON"));
}

#[test]
fn fields_of_proto2_may_share_a_json_name() {
    let text = |syntax| {
        format!(
            "syntax = '{syntax}'; message A {{ message B {{ optional string user_id = 1; optional string userId = 2; }} }}"
        )
    };
    let schema = parse(Format::Protobuf, &text("proto2"));
    assert_eq!(
        schema.to_json(b"\x0a\x01a\x12\x01b", &[0, 0]).unwrap(),
        r#"{"user_id":"a","userId":"b"}"#
    );
    let canonical = schema.canonical();
    assert_eq!(parse(Format::Protobuf, &canonical).canonical(), canonical);
    assert!(parse_with(Format::Protobuf, &text("proto3"), &[]).is_err());
}

#[test]
fn a_ref_may_have_unescaped_characters() {
    let definitions = r#"{"Page<Order>":{"type":"object"}}"#;
    let own = format!(r##"{{"definitions":{definitions},"$ref":"#/definitions/Page<Order>"}}"##);
    let other = format!(r#"{{"definitions":{definitions}}}"#);
    let referring = r#"{"$ref":"page.json#/definitions/Page<Order>"}"#;
    for schema in [
        parse(Format::Json, &own),
        parse_with(Format::Json, referring, &[("page.json", &other)]).unwrap(),
    ] {
        assert!(schema.check(b"{}", &[]).is_ok());
        assert!(schema.check(b"1", &[]).is_err());
    }
}

#[test]
fn each_draft_takes_a_pattern_of_javascript_and_checks_its_other_keywords() {
    for draft in ["draft-04", "draft-06", "draft-07"] {
        let with = |keyword| {
            format!(
                r#"{{"$schema":"http://json-schema.org/{draft}/schema#","items":{{{keyword}}}}}"#
            )
        };
        let schema = parse(Format::Json, &with(r#""pattern":"^[\\w-.]+$""#));
        assert!(schema.check(br#"["a-b"]"#, &[]).is_ok());
        assert!(schema.check(br#"["a b"]"#, &[]).is_err());
        for wrong in [r#""pattern":"(a""#, r#""minLength":"1""#] {
            assert!(refusal(Format::Json, &with(wrong)).starts_with("at '/items"));
        }
    }
}

#[test]
fn a_new_required_property_needs_a_default() {
    let closed = |rest| {
        parse(
            Format::Json,
            &format!(r#"{{"additionalProperties":false{rest}}}"#),
        )
    };
    let verdict = |rest| {
        let found = closed(rest).reads(&closed(""), Policy::Strict);
        found.map_err(|found| found.rule)
    };
    assert_eq!(
        verdict(r#","required":["a"],"properties":{"a":{"default":"EUR"}}"#),
        Ok(())
    );
    assert_eq!(
        verdict(r#","required":["a","b"],"properties":{"a":{"default":1},"b":{}}"#),
        Err("REQUIRED_PROPERTY_ADDED")
    );
}

#[test]
fn a_ref_resolves_by_the_references_of_the_schema_that_holds_it() {
    let import = |name, text, references: &[usize]| Import {
        name,
        text,
        references: references.to_vec(),
        is_direct: !references.is_empty(),
    };
    let imports = [
        import("id.json", r#"{"type":"string"}"#, &[]),
        import("buyer/main.json", r#"{"$ref":"id.json"}"#, &[0]),
        import("id.json", r#"{"type":"integer"}"#, &[]),
        import("parcel/main.json", r#"{"$ref":"id.json"}"#, &[2]),
    ];
    let schema = Schema::parse(Source {
        format: Format::Json,
        text: r#"{"properties":{"buyer":{"$ref":"buyer/main.json"},"parcel":{"$ref":"parcel/main.json"}}}"#,
        imports: &imports,
        rules: Rules::New,
    });
    let schema = schema.unwrap();
    assert_eq!(schema.check(br#"{"buyer":"ann","parcel":7}"#, &[]), Ok(()));
    assert!(schema.check(br#"{"buyer":7,"parcel":7}"#, &[]).is_err());
}

#[test]
fn a_refusal_names_an_avro_schema_and_an_edition() {
    let avro = r#"{"type":"record","name":"Order","fields":[]}"#;
    assert!(refusal(Format::Json, avro).contains("--type avro"));
    let edition = "// Orders\nedition = \"2023\";\nmessage Order { string id = 1; }";
    assert!(refusal(Format::Protobuf, edition).contains("editions are not supported"));
}

#[test]
fn definitions_are_counted_before_the_text_is_parsed() {
    let unparsable = format!("enum A {{ {} ?", "B=1;".repeat(40_001));
    assert!(refusal(Format::Protobuf, &unparsable).contains("more than 20000 types"));
}

#[test]
fn an_undefined_option_is_taken_in_an_import_and_in_a_reference() {
    let text = "syntax = 'proto3'; option (shop.owner) = 'billing';
        message Order { string id = 1 [(shop.pii) = true, json_name = 'ID']; enum E { A = 0 [(x) = 1]; } }";
    assert!(refusal(Format::Protobuf, text).contains("is not defined"));
    let accepted = |text| {
        Schema::parse(Source {
            format: Format::Protobuf,
            text,
            imports: &[],
            rules: Rules::Accepted,
        })
    };
    let imported = accepted(text).unwrap();
    assert_eq!(imported.canonical(), text);
    assert_eq!(
        imported.to_json(b"\x0a\x01a", &[0]).unwrap(),
        r#"{"id":"a"}"#
    );
    assert!(accepted("syntax = 'proto3'; message A { Missing b = 1; }").is_err());

    let referring = "syntax = 'proto3'; import 'order.proto'; message Paid { Order order = 1; }";
    parse_with(Format::Protobuf, referring, &[("order.proto", text)]).unwrap();
}

#[test]
fn no_reuse_keeps_each_removed_number_reserved() {
    let (released, removed) = ("RESERVED_NUMBER_RELEASED", "REMOVED_NUMBER_NOT_RESERVED");
    for (earlier, new, rule) in [
        ("string a = 1;", "reserved 1;", None),
        (
            "reserved 1 to 4;",
            "reserved 3 to 9, 1, 2; string b = 10;",
            None,
        ),
        ("string a = 1;", "", Some(removed)),
        ("reserved 1;", "string b = 1;", Some(released)),
        ("reserved 1 to 4;", "reserved 1 to 3;", Some(released)),
        ("message B { reserved 2; }", "message B {}", Some(released)),
        (
            "enum E { X = 0; Y = 1; }",
            "enum E { X = 0; reserved 1; }",
            None,
        ),
        (
            "enum E { X = 0; reserved 1; }",
            "enum E { X = 0; Z = 1; }",
            Some(released),
        ),
    ] {
        let of = |body| {
            parse(
                Format::Protobuf,
                &format!("syntax = 'proto3'; message A {{ {body} }}"),
            )
        };
        let verdict = |policy| of(new).may_follow(&of(earlier), Compatibility::Full, policy);
        assert_eq!(verdict(Policy::Strict), Ok(()), "{new}");
        assert_eq!(
            verdict(Policy::NoReuse)
                .err()
                .map(|found| found.difference.rule),
            rule,
            "{new}"
        );
    }
}
