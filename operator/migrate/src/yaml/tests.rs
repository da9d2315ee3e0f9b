use serde_json::{Value, json};

use super::super::testing::values;
use super::document;

/// Separated by commas.
const TEXTS: &str = ",no,Y,off,null,~,1e3,0x1F,0o7,010,1_000,1.,.5,+1,.inf,12:30,2026-01-01,a: b,a:,a #b,#,*,&a,!a,|,>,\
                     %a,@a,`,-,---,?,[a],{a},',\",\\u0041, a ,a\nb\n,\t,\u{1b}[2J,\u{85},é";

#[track_caller]
fn assert_survives(spec: &Value) {
    let resource = json!({"apiVersion": "v", "kind": "K", "spec": spec});
    let yaml = document(&resource).unwrap();
    assert_eq!(values(&yaml), [resource], "{yaml}");
    assert_eq!(yaml, api::escape::lines(&yaml));
}

#[test]
fn text_stays_text_as_a_value_and_as_a_key() {
    let long = "word ".repeat(200);
    for text in TEXTS.split(',').chain([long.as_str()]) {
        assert_survives(&json!({"a": [text], "b": {text: text}}));
    }
}

#[test]
fn an_invisible_character_is_escaped_in_a_value_and_refused_in_a_key() {
    for text in ["a\u{202e}", "\u{2028}", "\u{feff}"] {
        assert_survives(&json!([text]));
        assert!(document(&json!({text: 1})).is_err());
    }
}

/// Other readers than kubectl's take these for a number and a date.
#[test]
fn only_ambiguous_text_is_quoted() {
    let resource = json!({"a": ["orders.#", "12:30", "2026-01-01", 1, true]});
    let expected = "---\na:\n  - orders.#\n  - \"12:30\"\n  - \"2026-01-01\"\n  - 1\n  - true\n";
    assert_eq!(document(&resource).unwrap(), expected);
}
