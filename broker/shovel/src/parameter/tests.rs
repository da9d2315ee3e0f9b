use serde_json::json;

use super::*;

fn checked(component: &str, given: &serde_json::Value) -> Result<Checked, String> {
    check(component, "p", &json::value(given).unwrap())
}

#[test]
fn a_stored_parameter_has_no_password_and_shows_no_record() {
    let given = json!({ "src-uri": ["amqp://u:hunter@a", "amqp://b"], "src-queue": "q", "dest-uri": "amqp://u:hunter@" });
    let record = Record {
        author: Author::broker("definitions"),
        passwords: None,
    };
    let stored = stored(checked(SHOVEL, &given).unwrap().value, &record);
    assert!(!format!("{stored:?}").contains("hunter"));
    assert_eq!(split(&stored).unwrap().1, record);
    let expected =
        json!({ "src-uri": ["amqp://u@a", "amqp://b"], "src-queue": "q", "dest-uri": "amqp://u@" });
    assert_eq!(shown(SHOVEL, &stored), expected);
}

#[test]
fn json_cannot_express_a_record() {
    let record = json!({ "author": Author::broker("definitions"), "passwords": null });
    for forged in [record.to_string().into(), record] {
        assert!(split(&json::value(&json!({ RECORD: forged })).unwrap()).is_none());
    }
}

#[test]
fn a_faulty_shovel_is_refused_in_rabbitmqs_words() {
    for (change, expected) in [
        (
            json!({ "src-queue": null }),
            "Must specify 'src-exchange' or 'src-queue'",
        ),
        (
            json!({ "src-exchange": "x" }),
            "Cannot specify 'src-exchange' and 'src-queue'",
        ),
        (
            json!({ "dest-exchange": "x", "dest-queue": "q" }),
            "Cannot specify 'dest-exchange' and",
        ),
        (
            json!({ "dest-uri": null }),
            "Key \"dest-uri\" not found in p",
        ),
        (json!({ "dest-uri": [] }), "dest-uri should have 1 to"),
        (
            json!({ "ack-mode": "no-ack", "delete-after": 1 }),
            "Cannot specify 'no-ack' and",
        ),
        (
            json!({ "src-delete-after": -1 }),
            "src-delete-after should be a number greater",
        ),
        (
            json!({ "prefetch-count": "9" }),
            "prefetch-count should be a number, actually was \"9\"",
        ),
        (
            json!({ "src-url": "amqp://u:hunter@a" }),
            "Unrecognised terms [<<\"src-url\">>] in p",
        ),
        (
            json!({ "ack-mode": "amqp://u:hunter@a" }),
            "ack-mode should be one of",
        ),
        (
            json!({ "dest-protocol": "amqp10", "dest-address": "a" }),
            "dest-protocol is amqp10, and AMQP 1.0",
        ),
        (
            json!({ "dest-publish-properties": { "priority": 256 } }),
            "priority should be at most 255",
        ),
        (
            json!({ "src-uri": "amqps://u:hunter@a?keyfile=/k" }),
            "src-uri is not a valid URI: its parameter 'keyfile'",
        ),
    ] {
        let mut given = json!({ "src-uri": "amqp://", "src-queue": "q", "dest-uri": "amqp://" });
        let fields = given.as_object_mut().unwrap();
        fields.extend(change.as_object().unwrap().clone());
        let error = checked(SHOVEL, &given).err().unwrap();
        assert!(error.starts_with(expected), "{change}: {error}");
        assert!(!error.contains("hunter"), "{error}");
    }
}

#[test]
fn a_set_cannot_override_the_address() {
    let set = json!([{ "upstream": "u", "exchange": "x" }]);
    assert_eq!(
        members(&checked(UPSTREAM_SET, &set).unwrap().value).len(),
        1
    );
    let set = json!([{ "upstream": "u", "uri": "amqp://a" }]);
    assert!(checked(UPSTREAM_SET, &set).is_err());
}

#[test]
fn a_parameter_of_an_unknown_component_is_shown_without_its_passwords() {
    let harmless = json!([1, "amqp://u@a", "https://a:1/b?c=d@e", { "password": "" }]);
    for (given, expected) in [
        (json!("amqp://u:hunter@a/v"), json!("amqp://u@a/v")),
        (json!(["AMQPS://u:hun/t@r@a"]), json!(["AMQPS://u@a"])),
        (
            json!({ "a": { "uri": "https://u:hunter@a/b@c" } }),
            json!({ "a": { "uri": "https://u@a/b@c" } }),
        ),
        (
            json!({ "user": "u", "src-Password": "hunter" }),
            json!({ "user": "u" }),
        ),
        (harmless.clone(), harmless),
    ] {
        let stored = json::value(&given).unwrap();
        assert_eq!(shown("SHOVEL", &stored), expected);
        assert_eq!(has_password(&stored), given != expected, "{given}");
    }
}
