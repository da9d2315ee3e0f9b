//! Limits that are checked before the Protobuf compiler runs, which has none of its own for these.

use std::collections::BTreeSet;

use protox::prost_reflect::prost_types::field_descriptor_proto::Type;
use protox::prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto,
};
use protox::prost_reflect::{DynamicMessage, FileDescriptor, ReflectMessage as _, Value};

use crate::{Invalid, NAME_BYTES_MAX};

/// The compiler recurses once for each open bracket of an option's value.
const BRACKETS_MAX: usize = 40;
/// Messages, enums, enum values, fields and methods of one file.
const DEFINITIONS_MAX: usize = 20_000;
/// `=`, `{` and `,` in a text. The parser takes memory for each, before [`DEFINITIONS_MAX`] can be checked.
const MARKS_MAX: usize = 2 * DEFINITIONS_MAX;
/// The parts of an option's name. The compiler nests one message for each.
const OPTION_PARTS_MAX: usize = 8;
/// `import public` in a file and its imports. The compiler follows every path through them.
pub(super) const PUBLIC_IMPORTS_MAX: usize = 64;

pub(super) const NO_EDITIONS: &str = "editions are not supported; use the syntax proto2 or proto3";

pub(super) fn check_text(text: &str) -> Result<(), Invalid> {
    let (mut rest, mut open) = (text.chars(), 0_usize);
    let mut marks = 0;
    while let Some(next) = rest.next() {
        let after = rest.as_str();
        marks += usize::from(matches!(next, '=' | '{' | ','));
        if marks > MARKS_MAX {
            return Err(too_many_definitions());
        }
        match next {
            '{' | '[' | '<' | '(' => open += 1,
            '}' | ']' | '>' | ')' => open = open.saturating_sub(1),
            '"' | '\'' => skip_string(&mut rest, next),
            '#' => rest = behind(after, "\n").chars(),
            '/' if after.starts_with('/') => rest = behind(after, "\n").chars(),
            '/' => {
                rest = after
                    .strip_prefix('*')
                    .map_or(after, |comment| behind(comment, "*/"))
                    .chars()
            }
            _ => {}
        }
        if open > BRACKETS_MAX {
            return Err(Invalid::new(format!(
                "the schema nests more than {BRACKETS_MAX} brackets"
            )));
        }
    }
    Ok(())
}

fn behind<'a>(text: &'a str, end: &str) -> &'a str {
    text.split_once(end).map_or("", |(_, rest)| rest)
}

fn skip_string(rest: &mut std::str::Chars<'_>, quote: char) {
    while let Some(next) = rest.next().filter(|next| ![quote, '\n'].contains(next)) {
        if next == '\\' {
            rest.next();
        }
    }
}

pub(super) fn check_file(file: &FileDescriptorProto) -> Result<(), Invalid> {
    if !matches!(file.syntax(), "" | "proto2" | "proto3") {
        return Err(Invalid::new(NO_EDITIONS));
    }
    let scope = file.package().len();
    let mut sizes = Sizes::default();
    sizes.add(scope, "", file.extension.len());
    sizes.has_wide_escape = file.extension.iter().any(has_wide_escape);
    for service in &file.service {
        sizes.add(scope, service.name(), service.method.len());
    }
    for enumeration in &file.enum_type {
        sizes.add_enum(scope, enumeration);
    }
    file.message_type
        .iter()
        .for_each(|message| sizes.add_message(scope, message, 1));
    if sizes.name_bytes > NAME_BYTES_MAX || sizes.depth > BRACKETS_MAX {
        return Err(Invalid::new(format!(
            "a full name has more than {NAME_BYTES_MAX} bytes, or messages nest more than {BRACKETS_MAX} deep"
        )));
    }
    if sizes.has_wide_escape {
        return Err(Invalid::new(
            "the default of a bytes field has an octal escape above 377",
        ));
    }
    if sizes.has_overlap {
        return Err(Invalid::new("two reserved or extension ranges overlap"));
    }
    let options = unresolved_options(file);
    if options.iter().any(|parts| *parts > OPTION_PARTS_MAX) {
        return Err(Invalid::new(format!(
            "the name of an option has more than {OPTION_PARTS_MAX} parts"
        )));
    }
    if sizes.definitions + options.len() > DEFINITIONS_MAX {
        return Err(too_many_definitions());
    }
    Ok(())
}

fn too_many_definitions() -> Invalid {
    Invalid::new(format!(
        "the file has more than {DEFINITIONS_MAX} types, fields, values and options; split it"
    ))
}

/// A compiler has made the descriptor, so it has no option in source form. Such an option would pass [`check_text`] by.
pub(super) fn check_compiled(file: &FileDescriptorProto) -> Result<(), Invalid> {
    let locations = file
        .source_code_info
        .as_ref()
        .map_or(0, |info| info.location.len());
    if !unresolved_options(file).is_empty() || locations > DEFINITIONS_MAX {
        return Err(Invalid::new(
            "the descriptor has uninterpreted options or long source info; send the source text",
        ));
    }
    check_file(file)
}

/// The source form defines a group's type in its one field. A descriptor could name any message, also one that contains the field.
pub(super) fn check_groups(file: &FileDescriptor) -> Result<(), Invalid> {
    let pool = file.parent_pool();
    let own = pool
        .all_messages()
        .filter(|message| message.parent_file() == *file);
    let fields = own
        .flat_map(|message| message.fields().collect::<Vec<_>>())
        .filter(|field| field.is_group());
    let fields = fields.map(|field| (Some(field.parent_message().clone()), field.kind()));
    let extensions = pool
        .all_extensions()
        .filter(|field| field.parent_file() == *file && field.is_group());
    let mut seen = BTreeSet::new();
    for (scope, kind) in
        fields.chain(extensions.map(|field| (field.parent_message(), field.kind())))
    {
        let group = kind
            .as_message()
            .filter(|group| group.parent_message() == scope && group.parent_file() == *file);
        if !group.is_some_and(|group| seen.insert(group.full_name().to_owned())) {
            return Err(Invalid::new(
                "the type of a group is not defined by that group alone",
            ));
        }
    }
    Ok(())
}

/// The number of name parts of each option that is still in source form.
fn unresolved_options(file: &FileDescriptorProto) -> Vec<usize> {
    fn visit(message: &DynamicMessage, found: &mut Vec<usize>) {
        for (field, value) in message
            .fields()
            .filter(|(field, _)| field.name() != "source_code_info")
        {
            let values = value
                .as_list()
                .unwrap_or_else(|| std::slice::from_ref(value));
            for child in values.iter().filter_map(Value::as_message) {
                match field.name() {
                    "uninterpreted_option" => found.extend(
                        child
                            .get_field_by_name("name")
                            .and_then(|name| Some(name.as_list()?.len())),
                    ),
                    _ => visit(child, found),
                }
            }
        }
    }
    let mut found = Vec::new();
    visit(&file.transcode_to_dynamic(), &mut found);
    found
}

#[derive(Default)]
struct Sizes {
    /// The compiler would report every field in every range.
    has_overlap: bool,
    /// The compiler would overflow a byte.
    has_wide_escape: bool,
    name_bytes: usize,
    depth: usize,
    definitions: usize,
}

impl Sizes {
    /// Returns the length of the full name.
    fn add(&mut self, scope: usize, name: &str, members: usize) -> usize {
        let bytes = scope + 1 + name.len();
        self.name_bytes = self.name_bytes.max(bytes);
        self.definitions += 1 + members;
        bytes
    }

    fn add_enum(&mut self, scope: usize, enumeration: &EnumDescriptorProto) {
        self.add(
            scope,
            enumeration.name(),
            enumeration.value.len() + enumeration.reserved_range.len(),
        );
        self.add_ranges(
            enumeration
                .reserved_range
                .iter()
                .map(|range| (range.start(), range.end()))
                .collect(),
        );
    }

    /// Each with its first and its last number.
    fn add_ranges(&mut self, mut ranges: Vec<(i32, i32)>) {
        ranges.sort_unstable();
        self.has_overlap |= !ranges.is_sorted_by(|before, after| before.1 < after.0);
    }

    fn add_message(&mut self, scope: usize, message: &DescriptorProto, depth: usize) {
        let reserved = message
            .reserved_range
            .iter()
            .map(|range| (range.start(), range.end()));
        let extended = message
            .extension_range
            .iter()
            .map(|range| (range.start(), range.end()));
        self.add_ranges(
            reserved
                .chain(extended)
                .map(|(start, end)| (start, end.saturating_sub(1)))
                .collect(),
        );
        let ranges = message.reserved_range.len() + message.extension_range.len();
        let members =
            message.field.len() + message.extension.len() + message.oneof_decl.len() + ranges;
        let scope = self.add(scope, message.name(), members);
        self.depth = self.depth.max(depth);
        self.has_wide_escape |= message
            .field
            .iter()
            .chain(&message.extension)
            .any(has_wide_escape);
        for enumeration in &message.enum_type {
            self.add_enum(scope, enumeration);
        }
        for nested in &message.nested_type {
            self.add_message(scope, nested, depth + 1);
        }
    }
}

fn has_wide_escape(field: &FieldDescriptorProto) -> bool {
    let is_wide = |four: &[u8]| matches!(four, [b'\\', b'4'..=b'7', b'0'..=b'7', b'0'..=b'7']);
    let escapes = field.default_value().replace(r"\\", "_");
    field.r#type() == Type::Bytes && escapes.as_bytes().windows(4).any(is_wide)
}
