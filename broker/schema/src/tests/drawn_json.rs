//! Where the strict policy says compatible, an independent validator finds no value that only the writer accepts.

use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use serde_json::{Map, Value, json};

use super::*;

type Keyword = (&'static str, Value);

fn object(keywords: Vec<Keyword>) -> Value {
    Value::Object(
        keywords
            .into_iter()
            .map(|(name, value)| (name.to_owned(), value))
            .collect(),
    )
}

fn name() -> impl Strategy<Value = String> {
    prop::sample::select(&["a", "b", "xa"][..]).prop_map(str::to_owned)
}

fn value() -> impl Strategy<Value = Value> {
    let scalars = json!([
        null, true, -1, 0, 1, 2, 4, 0.5, 1.5, "", "a", "b", "ab", "xab"
    ]);
    prop::sample::select(scalars.as_array().unwrap().clone()).prop_recursive(3, 8, 3, |inner| {
        prop_oneof![
            1 => prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            2 => prop::collection::vec((name(), inner), 0..3).prop_map(|members| Map::from_iter(members).into()),
        ]
    })
}

fn assertion() -> BoxedStrategy<Keyword> {
    let types = ["null", "integer", "number", "string", "array", "object"];
    let bounds = [
        "minimum",
        "maximum",
        "exclusiveMinimum",
        "exclusiveMaximum",
        "minLength",
        "maxLength",
        "minItems",
        "maxProperties",
    ];
    prop_oneof![
        4 => prop::sample::subsequence(types.to_vec(), 1..3).prop_map(|types| ("type", json!(types))),
        2 => (prop::sample::select(bounds.to_vec()), 0..3).prop_map(|(name, limit)| (name, json!(limit))),
        1 => value().prop_map(|value| ("const", value)),
        1 => prop::sample::subsequence(vec![json!(1), json!("a"), json!("b"), json!(null)], 1..4).prop_map(|values| ("enum", json!(values))),
        1 => prop::sample::select(vec![0.5, 1.0, 2.0]).prop_map(|step| ("multipleOf", json!(step))),
        1 => prop::sample::select(vec!["^a", "b$"]).prop_map(|pattern| ("pattern", json!(pattern))),
        2 => name().prop_map(|name| ("required", json!([name]))),
        1 => Just(("uniqueItems", json!(true))),
    ]
    .boxed()
}

fn schema() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![1 => any::<bool>().prop_map(Value::from), 6 => prop::collection::vec(assertion(), 0..3).prop_map(object)];
    leaf.prop_recursive(3, 24, 3, |inner| {
        let member = prop_oneof![6 => inner.clone(), 1 => Just(json!({"$ref": "#"}))];
        let of = |names: &'static [&'static str]| prop::sample::select(names);
        let keyword = prop_oneof![
            3 => assertion(),
            3 => prop::collection::vec((name(), member.clone()), 1..3).prop_map(|members| ("properties", Map::from_iter(members).into())),
            1 => (of(&["^x", "a$"]), member.clone()).prop_map(|(pattern, member)| ("patternProperties", json!({pattern: member}))),
            2 => (of(&["additionalProperties", "items", "additionalItems", "contains"]), member),
            1 => (of(&["not", "if", "then"]), inner.clone()),
            3 => (of(&["allOf", "anyOf", "oneOf", "oneOf", "items"]), prop::collection::vec(inner, 1..4).prop_map(Value::from)),
        ];
        prop::collection::vec(keyword, 1..4).prop_map(object)
    })
}

/// Replaces or removes one keyword somewhere in `schema`, so that many pairs are nearly equal.
fn edit(schema: &mut Value, choices: &mut impl Iterator<Item = usize>, (name, value): Keyword) {
    let choice = choices.next().unwrap_or(0);
    let Value::Object(members) = schema else {
        *schema = object(vec![(name, value)]);
        return;
    };
    let mut children: Vec<&mut Value> = Vec::new();
    for (keyword, child) in members.iter_mut() {
        match (keyword.as_str(), child) {
            ("properties" | "patternProperties", Value::Object(named)) => {
                children.extend(named.values_mut())
            }
            ("allOf" | "anyOf" | "oneOf" | "items", Value::Array(listed)) => {
                children.extend(listed)
            }
            ("additionalProperties" | "items" | "not" | "then", child) => children.push(child),
            _ => {}
        }
    }
    if !choice.is_multiple_of(3) && !children.is_empty() {
        return edit(
            children.swap_remove(choice / 3 % children.len()),
            choices,
            (name, value),
        );
    }
    match members
        .keys()
        .nth(choice / 6 % members.len().max(1))
        .cloned()
    {
        Some(key) if choice.is_multiple_of(2) => members.remove(&key),
        _ => members.insert(name.to_owned(), value),
    };
}

#[test]
fn a_compatible_reader_accepts_every_value_of_the_writer() {
    let runner = &mut TestRunner::deterministic();
    fn draw<T>(strategy: &impl Strategy<Value = T>, runner: &mut TestRunner) -> T {
        strategy.new_tree(runner).unwrap().current()
    }
    let (values, schemas) = (value(), schema());
    let values: Vec<Value> = (0..400).map(|_| draw(&values, runner)).collect();
    let edits = (prop::collection::vec(0..1000_usize, 4), assertion());
    let pairs = std::env::var("PAIRS").map_or(2_000, |pairs| pairs.parse().unwrap());
    let mut proved = 0;
    for round in 0..pairs {
        let first = draw(&schemas, runner);
        let mut second = if round % 4 == 0 {
            draw(&schemas, runner)
        } else {
            first.clone()
        };
        let (choices, keyword) = draw(&edits, runner);
        edit(&mut second, &mut choices.into_iter(), keyword);
        for (writer, reader) in [(&first, &second), (&second, &first)] {
            let [written, wanted] =
                [writer, reader].map(|schema| parse(Format::Json, &schema.to_string()));
            if writer == reader || wanted.reads(&written, Policy::Strict).is_err() {
                continue;
            }
            proved += 1;
            let [sends, accepts] =
                [writer, reader].map(|schema| jsonschema::draft7::new(schema).unwrap());
            let lost = values
                .iter()
                .find(|value| sends.is_valid(value) && !accepts.is_valid(value));
            assert_eq!(lost, None, "writer {writer}, reader {reader}");
        }
    }
    assert!(proved > pairs / 2, "only {proved} pairs were compatible");
}
