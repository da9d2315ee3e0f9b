//! `properties_key`: what tells bindings between the same two ends apart, in a path.
//!
//! The routing key, quoted; `~` for an empty one; with arguments their hash behind another `~`. RabbitMQ's
//! hash is Erlang's own, so these differ from it: clients take the key from a listing.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use broker_queue_store::values::json;
use machine::metadata::image::Binding;
use sha2::{Digest as _, Sha256};

/// Bytes of the hash that are shown.
const HASH_LEN: usize = 6;

pub(super) fn of(binding: &Binding) -> String {
    let routing_key = quoted(&binding.routing_key);
    if binding.arguments.is_empty() {
        return if routing_key.is_empty() {
            "~".to_owned()
        } else {
            routing_key
        };
    }
    // Names are sorted, so equal arguments have equal texts.
    let arguments = json::object(&binding.arguments).to_string();
    let hash = Sha256::digest(arguments.as_bytes());
    let hash = URL_SAFE_NO_PAD.encode(hash.get(..HASH_LEN).unwrap_or_default());
    format!("{routing_key}~{hash}")
}

/// Does `given`, as it came in a path, name this binding? Clients quote it once or twice.
pub(super) fn names(given: &str, binding: &Binding) -> bool {
    let key = of(binding);
    given == key || unquoted(given) == key || given == unquoted(&key)
}

/// As in a form: a space is `+`, and what is not plain is `%` and its number.
pub(super) fn quoted(text: &str) -> String {
    let mut quoted = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'.' | b'-' | b'_' => {
                quoted.push(char::from(byte));
            }
            b' ' => quoted.push('+'),
            byte => quoted.push_str(&format!("%{byte:02X}")),
        }
    }
    quoted
}

fn unquoted(text: &str) -> String {
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let [first, tail @ ..] = rest {
        let escaped = match (first, tail) {
            (b'%', [high, low, ..]) => {
                let digits = [*high, *low];
                let digits = std::str::from_utf8(&digits).ok();
                digits.and_then(|digits| u8::from_str_radix(digits, 16).ok())
            }
            _ => None,
        };
        match escaped {
            Some(byte) => {
                bytes.push(byte);
                rest = tail.get(2..).unwrap_or_default();
            }
            None => {
                bytes.push(if *first == b'+' { b' ' } else { *first });
                rest = tail;
            }
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use machine::metadata::image::Destination;
    use machine::value::{Table, Value};

    use super::*;

    fn binding(routing_key: &str, arguments: &[(&str, i64)]) -> Binding {
        let arguments = arguments.iter();
        Binding {
            source: "x".into(),
            destination: Destination::Queue("q".into()),
            routing_key: routing_key.into(),
            arguments: arguments
                .map(|(name, value)| ((*name).to_owned(), Value::Int(*value)))
                .collect::<Table>(),
        }
    }

    #[test]
    fn keys_are_those_of_rabbitmq_where_there_are_no_arguments() {
        for (routing_key, key) in [("", "~"), ("a.*", "a.%2A"), ("a b/~", "a+b%2F%7E")] {
            let binding = binding(routing_key, &[]);
            assert_eq!(of(&binding), key);
            for given in [key, &quoted(key), routing_key] {
                assert!(names(given, &binding) || given.is_empty(), "{given}");
            }
        }
    }

    #[test]
    fn arguments_tell_bindings_apart() {
        let (one, other) = (binding("k", &[("a", 1)]), binding("k", &[("a", 2)]));
        assert_ne!(of(&one), of(&other));
        assert!(names(&of(&one), &one) && !names(&of(&one), &other));
        assert!(!names("k", &one));
        assert!(of(&binding("", &[("a", 1)])).starts_with('~'));
    }
}
