//! Compares two Protobuf files by message name and field number. The rule names are those of Confluent's registry.

use std::collections::BTreeSet;

use protox::prost_reflect::{FieldDescriptor, FileDescriptor, Kind, MessageDescriptor};

use super::print::{oneof_of, type_name};
use crate::Difference;

pub(super) fn reads(reader: &FileDescriptor, writer: &FileDescriptor) -> Result<(), Difference> {
    if reader.package_name() != writer.package_name() {
        let (from, to) = (writer.package_name(), reader.package_name());
        return Err(Difference::new(
            "PACKAGE_CHANGED",
            format!("the writer's package is '{from}' and the reader's '{to}'"),
        ));
    }
    // The messages of the writer's file, and the imported messages that their fields reach.
    let mut open: Vec<MessageDescriptor> = writer.messages().collect();
    let mut seen = BTreeSet::new();
    while let Some(written) = open.pop() {
        let name = written.full_name();
        if !seen.insert(name.to_owned()) {
            continue;
        }
        let wanted = reader.parent_pool().get_message_by_name(name);
        let wanted = wanted.ok_or_else(|| {
            Difference::new("MESSAGE_REMOVED", "the reader lacks this message").at(name)
        })?;
        messages(&wanted, &written).map_err(|found| found.at(name))?;
        if written.parent_file() == *writer {
            open.extend(
                written
                    .child_messages()
                    .filter(|child| !child.is_map_entry()),
            );
        }
        let kept = written
            .fields()
            .filter(|field| wanted.get_field(field.number()).is_some());
        open.extend(kept.filter_map(|field| element(&field).as_message().cloned()));
    }
    Ok(())
}

fn messages(reader: &MessageDescriptor, writer: &MessageDescriptor) -> Result<(), Difference> {
    for written in writer.fields() {
        let result = match reader.get_field(written.number()) {
            Some(wanted) => fields(&wanted, &written),
            None if written.is_required() => Err(Difference::new(
                "REQUIRED_FIELD_REMOVED",
                "the reader lacks this required field",
            )),
            None if oneof_of(&written).is_some() => Err(Difference::new(
                "ONEOF_FIELD_REMOVED",
                "the reader lacks this field of a oneof",
            )),
            None => Ok(()),
        };
        result.map_err(|found| found.at(written.name()))?;
    }
    for wanted in reader.fields().filter(FieldDescriptor::is_required) {
        if !writer
            .get_field(wanted.number())
            .is_some_and(|written| written.is_required())
        {
            return Err(Difference::new(
                "REQUIRED_FIELD_ADDED",
                "only the reader requires this field",
            )
            .at(wanted.name()));
        }
    }
    for oneof in reader.oneofs() {
        let mut written = oneof
            .fields()
            .filter_map(|field| writer.get_field(field.number()));
        if let Some(first) = written.next()
            && let Some(other) = written
                .find(|other| oneof_of(&first).is_none() || oneof_of(other) != oneof_of(&first))
        {
            let detail = format!(
                "the writer may set both '{}' and '{}', and the reader keeps one",
                first.name(),
                other.name()
            );
            return Err(Difference::new("MULTIPLE_FIELDS_MOVED_TO_ONEOF", detail).at(oneof.name()));
        }
    }
    Ok(())
}

fn fields(reader: &FieldDescriptor, writer: &FieldDescriptor) -> Result<(), Difference> {
    if reader.is_map() != writer.is_map() || reader.is_group() != writer.is_group() {
        return Err(Difference::new(
            "FIELD_KIND_CHANGED",
            "the field is a map or a group on one side only",
        ));
    }
    if let (Some(to), Some(from)) = (key(reader), key(writer)) {
        kinds(&to, &from)?;
    }
    let written = element(writer);
    kinds(&element(reader), &written)?;
    let is_numeric = !matches!(written, Kind::String | Kind::Bytes | Kind::Message(_));
    if is_numeric && reader.is_list() != writer.is_list() {
        return Err(Difference::new(
            "FIELD_NUMERIC_LABEL_CHANGED",
            "the number is repeated on one side only",
        ));
    }
    if writer.is_required() && !reader.is_required() {
        return Err(Difference::new(
            "REQUIRED_FIELD_REMOVED",
            "only the writer requires this field",
        ));
    }
    Ok(())
}

fn kinds(reader: &Kind, writer: &Kind) -> Result<(), Difference> {
    let rule = match (reader, writer) {
        (Kind::Message(to), Kind::Message(from)) if to.full_name() == from.full_name() => {
            return Ok(());
        }
        (Kind::Message(_), Kind::Message(_)) => "FIELD_NAMED_TYPE_CHANGED",
        (Kind::Message(_), _) | (_, Kind::Message(_)) => "FIELD_KIND_CHANGED",
        _ if encoding(reader) == encoding(writer) => return Ok(()),
        _ => "FIELD_SCALAR_KIND_CHANGED",
    };
    Err(Difference::new(
        rule,
        format!(
            "the writer's {} cannot be read as {}",
            type_name(writer),
            type_name(reader)
        ),
    ))
}

/// One type for all scalars that can be read as each other.
fn encoding(scalar: &Kind) -> &Kind {
    match scalar {
        Kind::Int32 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => &Kind::Int64,
        Kind::Sint32 => &Kind::Sint64,
        Kind::String => &Kind::Bytes,
        Kind::Sfixed32 => &Kind::Fixed32,
        Kind::Sfixed64 => &Kind::Fixed64,
        other => other,
    }
}

fn key(field: &FieldDescriptor) -> Option<Kind> {
    Some(
        field
            .kind()
            .as_message()
            .filter(|_| field.is_map())?
            .get_field(1)?
            .kind(),
    )
}

/// The type of the field, or of a map's values.
fn element(field: &FieldDescriptor) -> Kind {
    let kind = field.kind();
    let value = kind
        .as_message()
        .filter(|_| field.is_map())
        .and_then(|entry| entry.get_field(2));
    value.map_or(kind, |value| value.kind())
}
