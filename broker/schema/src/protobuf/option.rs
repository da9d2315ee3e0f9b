//! Options and literals as source text.

use protox::prost_reflect::prost_types::FieldDescriptorProto;
use protox::prost_reflect::prost_types::field_descriptor_proto::Type;
use protox::prost_reflect::{DynamicMessage, Kind, Value};

/// `name = value` for each option that is set, in the order of their numbers. A repeated option appears once for each value.
pub(super) fn assignments(options: &DynamicMessage) -> Vec<String> {
    let standard = options
        .fields()
        .map(|(field, value)| (field.name().to_owned(), field.kind(), value));
    let custom = options
        .extensions()
        .map(|(field, value)| (format!("(.{})", field.full_name()), field.kind(), value));
    let mut assignments = Vec::new();
    for (name, kind, value) in standard.chain(custom) {
        if !matches!(name.as_str(), "map_entry" | "uninterpreted_option") {
            let values = value
                .as_list()
                .unwrap_or_else(|| std::slice::from_ref(value));
            assignments.extend(
                values
                    .iter()
                    .map(|value| format!("{name} = {}", literal(value, &kind))),
            );
        }
    }
    assignments
}

/// `default` and `json_name`, which look like options and are stored in the field.
pub(super) fn of_field(field: &FieldDescriptorProto) -> Vec<String> {
    let mut assignments = Vec::new();
    if let Some(default) = &field.default_value {
        assignments.push(match field.r#type() {
            Type::String => format!("default = {}", quoted(default.as_bytes())),
            // The descriptor holds bytes in escaped form.
            Type::Bytes => format!("default = \"{default}\""),
            Type::Float | Type::Double => format!(
                "default = {}",
                default
                    .parse()
                    .map_or_else(|_| default.clone(), float::<f64>)
            ),
            _ => format!("default = {default}"),
        });
    }
    let json_name = field
        .json_name
        .as_deref()
        .filter(|name| *name != camel_case(field.name()));
    if let (Some(name), None) = (json_name, &field.extendee) {
        assignments.push(format!("json_name = {}", quoted(name.as_bytes())));
    }
    assignments
}

fn literal(value: &Value, kind: &Kind) -> String {
    match value {
        Value::String(text) => quoted(text.as_bytes()),
        Value::Bytes(bytes) => quoted(bytes),
        Value::F32(number) => float(*number),
        Value::F64(number) => float(*number),
        Value::EnumNumber(number) => {
            let named = kind.as_enum().and_then(|values| values.get_value(*number));
            named.map_or_else(|| number.to_string(), |value| value.name().to_owned())
        }
        Value::Message(message) => aggregate(message),
        Value::Bool(value) => value.to_string(),
        Value::I32(number) => number.to_string(),
        Value::I64(number) => number.to_string(),
        Value::U32(number) => number.to_string(),
        Value::U64(number) => number.to_string(),
        Value::List(_) | Value::Map(_) => String::new(),
    }
}

/// The library's text format has the entries of a map in random order, which would give one schema several ids.
fn aggregate(message: &DynamicMessage) -> String {
    let own = message.fields().map(|(field, value)| match field.kind() {
        Kind::Message(group) if field.is_group() => (group.name().to_owned(), field.kind(), value),
        kind => (field.name().to_owned(), kind, value),
    });
    let extensions = message
        .extensions()
        .map(|(field, value)| (format!("[{}]", field.full_name()), field.kind(), value));
    let mut members = Vec::new();
    for (name, kind, value) in own.chain(extensions) {
        let literals: Vec<String> = match (value, kind.as_message()) {
            (Value::Map(entries), Some(entry)) => {
                let of_value = entry.map_entry_value_field().kind();
                let entries = entries.iter().map(|(key, value)| {
                    format!(
                        "{{ key: {}, value: {} }}",
                        literal(&key.clone().into(), &kind),
                        literal(value, &of_value)
                    )
                });
                let mut entries: Vec<String> = entries.collect();
                entries.sort();
                entries
            }
            (Value::List(values), _) => values.iter().map(|value| literal(value, &kind)).collect(),
            _ => vec![literal(value, &kind)],
        };
        members.extend(literals.iter().map(|literal| format!("{name}: {literal}")));
    }
    format!("{{ {} }}", members.join(", "))
}

fn float<T: std::fmt::Debug>(number: T) -> String {
    format!("{number:?}").to_ascii_lowercase()
}

pub(super) fn quoted(bytes: &[u8]) -> String {
    let mut out = String::from('"');
    for chunk in bytes.utf8_chunks() {
        for c in chunk.valid().chars() {
            match c {
                '"' | '\\' => out.extend(['\\', c]),
                _ if c.is_ascii_control() => out.push_str(&format!("\\{:03o}", u32::from(c))),
                _ => out.push(c),
            }
        }
        out.extend(chunk.invalid().iter().map(|byte| format!("\\{byte:03o}")));
    }
    out + "\""
}

pub(super) fn camel_case(name: &str) -> String {
    let mut words = name.split('_');
    let mut out = words.next().unwrap_or_default().to_owned();
    for word in words {
        let mut letters = word.chars();
        out.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        out.extend(letters);
    }
    out
}
