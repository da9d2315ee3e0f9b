//! Headers exchange: the binding's arguments against the message's headers (RabbitMQ:
//! `rabbit_exchange_type_headers`).

use crate::metadata::topology::equivalence::text_of;
use crate::value::{Table, Value};

const MATCH: &str = "x-match";

/// Whether `x-match` is missing, or one of the four.
pub fn has_known_mode(arguments: &Table) -> bool {
    match arguments.get(MATCH) {
        None => true,
        Some(Value::String(mode)) => {
            matches!(mode.as_str(), "all" | "any" | "all-with-x" | "any-with-x")
        }
        Some(_) => false,
    }
}

pub(super) fn matches(arguments: &Table, headers: &Table) -> bool {
    let (is_any, decisive) = decide(arguments, headers);
    is_any == decisive.is_some()
}

/// Why the binding matches, or why not.
pub(super) fn explain(arguments: &Table, headers: &Table) -> String {
    match decide(arguments, headers) {
        (true, Some((name, _))) => format!("the header '{name}' matches, and one is enough"),
        (true, None) => "none of the binding's headers matches".to_owned(),
        (false, None) => "all of the binding's headers match".to_owned(),
        (false, Some((name, wanted))) => match headers.get(name) {
            None => format!("the header '{name}' is missing"),
            Some(value) => format!(
                "the header '{name}' is {}, and the binding needs {}",
                describe(value),
                describe(wanted)
            ),
        },
    }
}

/// Whether one header is enough, and the argument that decides: the first that matches if so, else the first that does not.
fn decide<'a>(arguments: &'a Table, headers: &Table) -> (bool, Option<(&'a String, &'a Value)>) {
    let mode = match arguments.get(MATCH) {
        Some(Value::String(mode)) => mode.as_str(),
        _ => "all",
    };
    let with_x = matches!(mode, "all-with-x" | "any-with-x");
    let mut asked = arguments
        .iter()
        .filter(|(name, _)| name.as_str() != MATCH && (with_x || !name.starts_with("x-")));
    let found = |(name, wanted): (&String, &Value)| match headers.get(name) {
        // A void argument asks for presence only.
        Some(value) => *wanted == Value::Void || value == wanted,
        None => false,
    };
    let is_any = matches!(mode, "any" | "any-with-x");
    (is_any, asked.find(|argument| found(*argument) == is_any))
}

fn describe(value: &Value) -> String {
    let text = text_of(value);
    match value {
        Value::String(_) => format!("the string '{text:.100}'"),
        Value::Int(_) => format!("the integer {text}"),
        _ => format!("{text:.100}"),
    }
}
