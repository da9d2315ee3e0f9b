//! Text to values. The expected values are what `kubectl label --local -f FILE -o json` 1.34 prints.

use serde_json::{Value, json};

use crate::manifest::tree;

fn values(text: &str) -> Vec<Value> {
    let roots = tree::parse(text).unwrap().roots;
    roots.iter().map(|root| root.to_json()).collect()
}

fn refusal(text: &str) -> (usize, String) {
    tree::parse(text).err().unwrap()
}

#[test]
fn scalars_have_kubectls_types() {
    for (text, value) in [
        ("yes", json!(true)),
        ("Off", json!(false)),
        ("n", json!(false)),
        ("yEs", json!("yEs")),
        ("'yes'", json!("yes")),
        ("~", json!(null)),
        ("", json!(null)),
        ("1_000_000", json!(1_000_000)),
        ("3.0", json!(3)),
        ("6.048e+08", json!(604_800_000)),
        ("1e3", json!(1000)),
        ("+5", json!(5)),
        ("-0x10", json!(-16)),
        ("010", json!(8)),
        ("0o10", json!(8)),
        ("0b11", json!(3)),
        ("08", json!(8)),
        (".5", json!(0.5)),
        ("9223372036854775807", json!(i64::MAX)),
        ("-9223372036854775808", json!(i64::MIN)),
        ("1e999", json!("1e999")),
        ("-inf", json!("-inf")),
        ("_1", json!("_1")),
        ("++1", json!("++1")),
        ("1.2.3", json!("1.2.3")),
        ("12:30", json!("12:30")),
        ("2026-12-26", json!("2026-12-26")),
        ("!!str 12", json!("12")),
        ("!!int '12'", json!(12)),
    ] {
        assert_eq!(
            values(&format!("a: {text}\n")),
            [json!({ "a": value })],
            "{text}"
        );
    }
    assert!(refusal("a: .inf").1.contains("put it in quotes"));
}

#[test]
fn merges_apply_where_they_stand_and_the_first_of_a_list_wins() {
    let text = "\
a: &a {p: 1, q: 1}
b: &b {q: 2, r: 2}
after: {<<: *a, p: 9}
before: {p: 9, <<: *a}
both: {<<: [*a, *b]}
";
    let value = values(text).remove(0);
    assert_eq!(value["after"], json!({"p": 9, "q": 1}));
    assert_eq!(value["before"], json!({"p": 1, "q": 1}));
    assert_eq!(value["both"], json!({"p": 1, "q": 1, "r": 2}));
    let warnings = tree::parse(text).unwrap().warnings;
    assert_eq!(
        warnings,
        [(4, "'p' is not used: line 4 sets it again".to_owned())]
    );
}

#[test]
fn json_objects_may_follow_each_other_and_keep_their_lines() {
    let text = "{\"a\": 1}\n{\n\t\"a\":\t2.0\n}{\"a\": \"\\/\\ud83d\\ude80\"}\n";
    assert_eq!(
        values(text),
        [json!({"a": 1}), json!({"a": 2}), json!({"a": "/\u{1f680}"})]
    );
    let roots = tree::parse(text).unwrap().roots;
    let lines: Vec<usize> = roots.iter().map(|root| root.line).collect();
    assert_eq!(lines, [1, 2, 4]);
}

#[test]
fn aliases_cannot_make_a_value_too_deep_too_large_or_endless() {
    let chain = |width: usize, levels: usize| {
        let level = |n: usize| {
            let aliases = vec![format!("*a{}", n - 1); width].join(",");
            format!("a{n}: &a{n} [{aliases}]\n")
        };
        format!("a0: &a0 x\n{}", (1..levels).map(level).collect::<String>())
    };
    assert!(
        refusal(&chain(1, 300))
            .1
            .contains("nest more than 200 deep")
    );
    assert!(refusal(&chain(10, 12)).1.contains("aliases expanded"));
    assert_eq!(refusal("a: &a [*a]").1, "an anchor contains itself");
}

#[test]
fn text_after_a_nul_is_not_dropped() {
    assert_eq!(refusal("a: 1\n\0b: 2\n").0, 2);
}

#[test]
fn no_break_space_is_named_as_a_cause() {
    let (_, reason) = refusal("a:\u{a0}1\nb: 2\n");
    assert!(
        reason.ends_with("line 1 has a no-break space (U+00A0)"),
        "{reason}"
    );
}
