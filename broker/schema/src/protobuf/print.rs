//! The canonical source of a file: no comments, one layout, and every type by its full name.
//!
//! Messages keep their order, because a record names its message by index. Map fields and groups define messages too, so
//! the nested messages before one of them are printed before that field.

use std::collections::{BTreeSet, VecDeque};

use protox::prost_reflect::prost_types::FieldDescriptorProto;
use protox::prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use protox::prost_reflect::{
    DynamicMessage, EnumDescriptor, ExtensionDescriptor, FieldDescriptor, FileDescriptor, Kind,
    MessageDescriptor, OneofDescriptor, ServiceDescriptor, Syntax,
};

use super::option;

/// The highest field number.
const NUMBER_MAX: i64 = 536_870_911;

struct Printer {
    syntax: Syntax,
    depth: usize,
    out: String,
}

/// A field or an extension.
struct Member {
    proto: FieldDescriptorProto,
    kind: Kind,
    options: DynamicMessage,
}

/// The messages of one scope that are not printed yet.
struct Pending {
    messages: VecDeque<MessageDescriptor>,
    /// The full names of those that a field defines.
    implicit: BTreeSet<String>,
}

pub(super) fn print(file: &FileDescriptor, sorts_imports: bool) -> String {
    let mut printer = Printer {
        syntax: file.syntax(),
        depth: 0,
        out: String::new(),
    };
    printer.head(file, sorts_imports);
    let extensions: Vec<_> = file.extensions().collect();
    let mut pending = Pending::of(file.messages(), extensions.iter().map(Member::of_extension));
    printer.extensions(&extensions, &mut pending);
    printer.flush(&mut pending, None);
    file.enums()
        .for_each(|enumeration| printer.enumeration(&enumeration));
    file.services()
        .for_each(|service| printer.service(&service));
    printer.out
}

impl Printer {
    fn head(&mut self, file: &FileDescriptor, sorts_imports: bool) {
        let version = if self.syntax == Syntax::Proto3 { 3 } else { 2 };
        self.line(&format!("syntax = \"proto{version}\";"));
        if !file.package_name().is_empty() {
            self.line(&format!("package {};", file.package_name()));
        }
        let proto = file.file_descriptor_proto();
        let mut imports: Vec<_> = proto.dependency.iter().zip(0..).collect();
        if sorts_imports {
            imports.sort();
        }
        for (path, index) in imports {
            let public = if proto.public_dependency.contains(&index) {
                "public "
            } else {
                ""
            };
            self.line(&format!(
                "import {public}{};",
                option::quoted(path.as_bytes())
            ));
        }
        self.options(&file.options());
    }

    /// Prints the pending messages that stand before `until`, or all of them.
    fn flush(&mut self, pending: &mut Pending, until: Option<&MessageDescriptor>) {
        if until.is_some_and(|until| !pending.messages.contains(until)) {
            return;
        }
        while let Some(message) = pending
            .messages
            .pop_front()
            .filter(|next| Some(next) != until)
        {
            if !pending.implicit.contains(message.full_name()) {
                self.block(&format!("message {}", message.name()), |printer| {
                    printer.body(&message)
                });
            }
        }
    }

    fn body(&mut self, message: &MessageDescriptor) {
        self.options(&message.options());
        let proto = message.descriptor_proto();
        let numbers = proto
            .field
            .iter()
            .filter_map(|field| u32::try_from(field.number()).ok());
        let fields: Vec<FieldDescriptor> = numbers
            .filter_map(|number| message.get_field(number))
            .collect();
        let extensions: Vec<_> = message.child_extensions().collect();
        let members = fields
            .iter()
            .map(Member::of_field)
            .chain(extensions.iter().map(Member::of_extension));
        let mut pending = Pending::of(message.child_messages(), members);
        for run in fields.chunk_by(|a, b| oneof_of(a).is_some() && oneof_of(a) == oneof_of(b)) {
            let members: Vec<Member> = run.iter().map(Member::of_field).collect();
            self.flush_for(&members, &mut pending);
            match run.first().and_then(oneof_of) {
                Some(oneof) => self.block(&format!("oneof {}", oneof.name()), |printer| {
                    printer.options(&oneof.options());
                    members.iter().for_each(|member| printer.member(member, ""));
                }),
                None => members
                    .iter()
                    .for_each(|member| self.member(member, member.label(self.syntax))),
            }
        }
        self.extensions(&extensions, &mut pending);
        self.flush(&mut pending, None);
        message
            .child_enums()
            .for_each(|enumeration| self.enumeration(&enumeration));
        for range in &proto.extension_range {
            self.range(
                "extensions",
                range.start(),
                i64::from(range.end()) - 1,
                NUMBER_MAX,
            );
        }
        for range in &proto.reserved_range {
            self.range(
                "reserved",
                range.start(),
                i64::from(range.end()) - 1,
                NUMBER_MAX,
            );
        }
        self.reserved_names(&proto.reserved_name);
    }

    fn flush_for(&mut self, members: &[Member], pending: &mut Pending) {
        for defined in members.iter().filter_map(Member::defines) {
            self.flush(pending, Some(defined));
        }
    }

    fn extensions(&mut self, extensions: &[ExtensionDescriptor], pending: &mut Pending) {
        for extension in extensions {
            let member = [Member::of_extension(extension)];
            self.flush_for(&member, pending);
            let [member] = &member;
            self.block(
                &format!("extend .{}", extension.containing_message().full_name()),
                |printer| {
                    printer.member(member, member.label(printer.syntax));
                },
            );
        }
    }

    fn member(&mut self, member: &Member, label: &str) {
        let mut options = option::of_field(&member.proto);
        options.extend(option::assignments(&member.options));
        let (name, tail) = (
            member.proto.name(),
            format!("= {}{}", member.proto.number(), bracketed(&options)),
        );
        match member.defines() {
            Some(entry) if entry.is_map_entry() => {
                let of = |number| {
                    entry
                        .get_field(number)
                        .map(|field| type_name(&field.kind()))
                        .unwrap_or_default()
                };
                self.line(&format!("map<{}, {}> {name} {tail};", of(1), of(2)));
            }
            Some(group) => self.block(
                &format!("{label}group {} {tail}", group.name()),
                |printer| printer.body(group),
            ),
            None => self.line(&format!(
                "{label}{} {name} {tail};",
                type_name(&member.kind)
            )),
        }
    }

    fn enumeration(&mut self, enumeration: &EnumDescriptor) {
        let proto = enumeration.enum_descriptor_proto();
        self.block(&format!("enum {}", enumeration.name()), |printer| {
            printer.options(&enumeration.options());
            for value in proto
                .value
                .iter()
                .filter_map(|value| enumeration.get_value_by_name(value.name()))
            {
                let options = bracketed(&option::assignments(&value.options()));
                printer.line(&format!("{} = {}{options};", value.name(), value.number()));
            }
            for range in &proto.reserved_range {
                printer.range(
                    "reserved",
                    range.start(),
                    range.end().into(),
                    i32::MAX.into(),
                );
            }
            printer.reserved_names(&proto.reserved_name);
        });
    }

    fn service(&mut self, service: &ServiceDescriptor) {
        let stream = |is_stream| if is_stream { "stream " } else { "" };
        self.block(&format!("service {}", service.name()), |printer| {
            printer.options(&service.options());
            for method in service.methods() {
                let head = format!(
                    "rpc {}({}.{}) returns ({}.{})",
                    method.name(),
                    stream(method.is_client_streaming()),
                    method.input().full_name(),
                    stream(method.is_server_streaming()),
                    method.output().full_name()
                );
                printer.block(&head, |printer| printer.options(&method.options()));
            }
        });
    }

    fn range(&mut self, keyword: &str, first: i32, last: i64, max: i64) {
        self.line(&match last {
            _ if last == i64::from(first) => format!("{keyword} {first};"),
            _ if last >= max => format!("{keyword} {first} to max;"),
            _ => format!("{keyword} {first} to {last};"),
        });
    }

    fn reserved_names(&mut self, names: &[String]) {
        for name in names {
            self.line(&format!("reserved {};", option::quoted(name.as_bytes())));
        }
    }

    fn options(&mut self, options: &DynamicMessage) {
        for assignment in option::assignments(options) {
            self.line(&format!("option {assignment};"));
        }
    }

    fn block(&mut self, head: &str, body: impl FnOnce(&mut Self)) {
        if self.depth == 0 {
            self.out.push('\n');
        }
        self.line(&format!("{head} {{"));
        self.depth += 1;
        body(self);
        self.depth -= 1;
        self.line("}");
    }

    fn line(&mut self, text: &str) {
        self.out
            .extend(std::iter::repeat_n("  ", self.depth).chain([text, "\n"]));
    }
}

impl Member {
    fn of_field(field: &FieldDescriptor) -> Self {
        Self {
            proto: field.field_descriptor_proto().clone(),
            kind: field.kind(),
            options: field.options(),
        }
    }

    fn of_extension(extension: &ExtensionDescriptor) -> Self {
        Self {
            proto: extension.field_descriptor_proto().clone(),
            kind: extension.kind(),
            options: extension.options(),
        }
    }

    /// The entry type of a map field, or the type of a group.
    fn defines(&self) -> Option<&MessageDescriptor> {
        let message = self.kind.as_message();
        message.filter(|message| message.is_map_entry() || self.proto.r#type() == Type::Group)
    }

    fn label(&self, syntax: Syntax) -> &'static str {
        match self.proto.label() {
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if syntax == Syntax::Proto2 || self.proto.proto3_optional() => {
                "optional "
            }
            Label::Optional => "",
        }
    }
}

impl Pending {
    fn of(
        messages: impl Iterator<Item = MessageDescriptor>,
        members: impl Iterator<Item = Member>,
    ) -> Self {
        Self {
            messages: messages.collect(),
            implicit: members
                .filter_map(|member| Some(member.defines()?.full_name().to_owned()))
                .collect(),
        }
    }
}

/// Not the oneof that the compiler makes for an `optional` field of proto3.
pub(super) fn oneof_of(field: &FieldDescriptor) -> Option<OneofDescriptor> {
    field
        .containing_oneof()
        .filter(|_| !field.field_descriptor_proto().proto3_optional())
}

pub(super) fn type_name(kind: &Kind) -> String {
    match kind {
        Kind::Message(message) => format!(".{}", message.full_name()),
        Kind::Enum(enumeration) => format!(".{}", enumeration.full_name()),
        scalar => format!("{scalar:?}"),
    }
}

fn bracketed(options: &[String]) -> String {
    match options {
        [] => String::new(),
        _ => format!(" [{}]", options.join(", ")),
    }
}
