use std::borrow::Cow;

use machine::metadata::contract::Contract;
use machine::metadata::registry::Registry;

use super::judge::Judge;
use super::*;

const ATTRIBUTES: [(&str, &str); 7] = [
    ("specversion", "1.0"),
    ("id", "a"),
    ("source", "s"),
    ("type", "t"),
    ("subject", "o"),
    ("time", "now"),
    ("schemaversion", "2"),
];

/// The version, or the reason of the fault.
fn judge(parts: &Parts<'_>) -> Result<Option<i32>, String> {
    let judge = Judge {
        contract: &Contract::default(),
        checks: &Checks::default(),
        registry: &Registry::default(),
    };
    let judged = judge.judge(parts);
    judged
        .fault
        .map_or(Ok(judged.version), |fault| Err(fault.reason.into_owned()))
}

#[test]
fn every_prefix_of_the_binary_mode_is_read() {
    for prefix in ["ce_", "ce-", "cloudEvents_", "cloudEvents:"] {
        let names = ATTRIBUTES.map(|(name, _)| format!("{prefix}{name}"));
        let headers = names
            .iter()
            .zip(ATTRIBUTES)
            .map(|(name, (_, value))| (name.as_bytes(), Cow::from(value.as_bytes())));
        let mut parts = Parts {
            value: Some(b"\xff"),
            headers: headers.collect(),
            ..Parts::default()
        };
        assert_eq!(judge(&parts), Ok(Some(2)), "{prefix}");
        parts
            .headers
            .push((names[1].as_bytes(), Cow::from(&b"another id"[..])));
        assert_eq!(judge(&parts), Err("malformed-envelope".to_owned()));
    }
}

#[test]
fn a_structured_event_is_known_by_its_content_type_or_its_specversion() {
    let members = ATTRIBUTES
        .map(|(name, value)| format!("{name:?}:{value:?}"))
        .join(",");
    let of = |content_type: &'static [u8], more: &str| {
        let body = format!("{{{members}{more}}}");
        judge(&Parts {
            value: Some(body.as_bytes()),
            content_type: Some(content_type),
            ..Parts::default()
        })
    };
    assert_eq!(
        of(
            b"Application/CloudEvents+JSON; charset=utf-8",
            r#","data_base64":"AAE=""#
        ),
        Ok(Some(2))
    );
    assert_eq!(of(b"application/json", ""), Ok(Some(2)));
    assert_eq!(
        of(b"application/json", r#","contractVersion":"1""#),
        Err("missing-occurredAt".to_owned())
    );
    for more in [
        r#","\u0069d":"b""#,
        r#","data_base64":"AAE=","data":1"#,
        r#","data_base64":"?""#,
    ] {
        assert_eq!(
            of(b"application/cloudevents+json", more),
            Err("malformed-envelope".to_owned()),
            "{more}"
        );
    }
}

#[test]
fn a_deeply_nested_body_gets_a_reason() {
    let body = format!(
        r#"{{"data":{}{}}}"#,
        "[".repeat(1_000_000),
        "]".repeat(1_000_000)
    );
    assert_eq!(
        judge(&Parts {
            value: Some(body.as_bytes()),
            ..Parts::default()
        }),
        Err("missing-id".to_owned())
    );
}

/// Ledgers on disk hold these keys.
#[test]
fn a_key_is_the_start_of_a_sha_256_over_lengths_and_texts() {
    assert_ne!(key("a:b", "c"), key("a", "b:c"));
    assert_eq!(
        u128::from_be_bytes(key("a", "b")),
        0x16275ef0f5d0eb9dd9e0a53277549fda
    );
}

#[test]
fn an_attribute_is_the_same_with_and_without_escapes() {
    let id = |json: &[u8]| {
        let body = [&b"{\"id\":"[..], json, &b"}"[..]].concat();
        let parts = Parts {
            value: Some(body.as_slice()),
            ..Parts::default()
        };
        let read = envelope::Envelope::read(&parts);
        read.ok().map(|envelope| envelope.id.into_owned())
    };
    assert_eq!(id("\"aé\"".as_bytes()).as_deref(), Some("aé"));
    assert_eq!(id(br#""a\u00e9""#).as_deref(), Some("aé"));
    assert_eq!(id(br#""\"""#).as_deref(), Some("\""));
    assert_eq!(id(b"\"\"").as_deref(), Some(""));
    assert_eq!(id(b"\"\n\""), None);
    assert_eq!(id(b"\"\xff\""), None);
}
