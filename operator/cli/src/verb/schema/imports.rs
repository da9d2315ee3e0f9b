//! The names by which a schema's text refers to other files, and by which others refer to it. Pure.
//!
//! A text that cannot be read refers to nothing. The registry then says what is wrong with it.

use std::collections::BTreeSet;

use model::schema::Format;
use serde_json::Value;

const AVRO_PRIMITIVES: [&str; 8] = [
    "null", "boolean", "int", "long", "float", "double", "bytes", "string",
];

/// Protobuf import paths, the documents of each `$ref`, or the full names of the Avro types that the text does not define.
pub(super) fn referred(format: Format, text: &str) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    match format {
        Format::Protobuf => names.extend(schema::proto_imports(text)),
        Format::Json => json_refs(&json(text), &mut names),
        Format::Avro => {
            let mut defined = BTreeSet::new();
            avro_names(&json(text), "", &mut names, &mut defined);
            names.retain(|name| !defined.contains(name));
        }
    }
    names
}

/// The `$id` of a JSON Schema, or the full name of an Avro type.
pub(super) fn identity(format: Format, text: &str) -> Option<String> {
    let document = json(text);
    match format {
        Format::Protobuf => None,
        Format::Json => {
            let id = document
                .get("$id")
                .or_else(|| document.get("id"))?
                .as_str()?;
            Some(id.trim_end_matches('#').to_owned())
        }
        Format::Avro => avro_name(&document, ""),
    }
}

fn json(text: &str) -> Value {
    let text = text.trim_start_matches('\u{feff}');
    let settings = json_comments::CommentSettings::c_style();
    serde_json::from_reader(settings.strip_comments(text.as_bytes())).unwrap_or_default()
}

fn json_refs(value: &Value, names: &mut BTreeSet<String>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| json_refs(item, names)),
        Value::Object(members) => {
            let reference = members.get("$ref").and_then(Value::as_str);
            let document = reference.and_then(|reference| reference.split('#').next());
            names.extend(document.filter(|name| !name.is_empty()).map(str::to_owned));
            members.values().for_each(|member| json_refs(member, names));
        }
        _ => {}
    }
}

fn qualified(name: &str, namespace: &str) -> String {
    if name.contains('.') || namespace.is_empty() {
        name.to_owned()
    } else {
        format!("{namespace}.{name}")
    }
}

fn avro_name(definition: &Value, around: &str) -> Option<String> {
    let namespace = definition.get("namespace").and_then(Value::as_str);
    Some(qualified(
        definition.get("name")?.as_str()?,
        namespace.unwrap_or(around),
    ))
}

fn avro_names(
    kind: &Value,
    namespace: &str,
    used: &mut BTreeSet<String>,
    defined: &mut BTreeSet<String>,
) {
    match kind {
        Value::String(name) if !AVRO_PRIMITIVES.contains(&name.as_str()) => {
            used.insert(qualified(name, namespace));
        }
        Value::Array(union) => union
            .iter()
            .for_each(|one| avro_names(one, namespace, used, defined)),
        Value::Object(_) => match kind["type"].as_str() {
            Some("record" | "error" | "enum" | "fixed") => {
                let name = avro_name(kind, namespace).unwrap_or_default();
                let own = name.rsplit_once('.').map_or("", |(namespace, _)| namespace);
                for field in kind["fields"].as_array().into_iter().flatten() {
                    avro_names(&field["type"], own, used, defined);
                }
                defined.insert(name);
            }
            Some("array") => avro_names(&kind["items"], namespace, used, defined),
            Some("map") => avro_names(&kind["values"], namespace, used, defined),
            _ => avro_names(&kind["type"], namespace, used, defined),
        },
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(format: Format, text: &str) -> Vec<String> {
        referred(format, text).into_iter().collect()
    }

    #[test]
    fn imports_in_comments_and_strings_do_not_count() {
        let text = r#"syntax = "proto3"; // import "a.proto";
            /* import "b.proto"; */ import /* é */ public 'c.proto'; import"d/e.proto";
            message M { string import = 1 [json_name = "x\" import 'f.proto'"]; }"#;
        assert_eq!(names(Format::Protobuf, text), ["c.proto", "d/e.proto"]);
    }

    #[test]
    fn avro_names_take_the_namespace_of_their_record() {
        let text = r#"{"type": "record", "name": "shop.Order", /* a comment */ "fields": [
            {"name": "a", "type": ["null", "Money", "Order"]},
            {"name": "b", "type": {"type": "map", "values": {"type": "array", "items": "geo.Place"}}},
            {"name": "c", "type": {"type": "record", "name": "Line", "namespace": "sub", "fields": [{"name": "d", "type": "Item"}]}},
            {"name": "e", "type": "sub.Line"}, {"name": "f", "type": {"type": "long", "logicalType": "date"}}]}"#;
        assert_eq!(
            names(Format::Avro, text),
            ["geo.Place", "shop.Money", "sub.Item"]
        );
        assert_eq!(identity(Format::Avro, text).unwrap(), "shop.Order");
    }

    #[test]
    fn a_ref_names_its_document() {
        let text = r##"{"allOf": [{"$ref": "#/a"}, {"$ref": "../b.json#/c"}], "properties": {"$ref": {"$ref": "d.json"}}}"##;
        assert_eq!(names(Format::Json, text), ["../b.json", "d.json"]);
        assert!(names(Format::Json, "{").is_empty());
    }
}
