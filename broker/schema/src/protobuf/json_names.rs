//! In proto2, `protoc` takes two fields with one default JSON name, such as `user_id` and `userId`. The compiler here does not.

use std::collections::BTreeSet;

use protox::prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto};

use super::option::camel_case;

pub(super) fn collide(file: &FileDescriptorProto) -> bool {
    fn within(message: &DescriptorProto) -> bool {
        !shared_names(message).is_empty() || message.nested_type.iter().any(within)
    }
    file.syntax() != "proto3" && file.message_type.iter().any(within)
}

/// Gives each such field with an underscore its own name as its JSON name.
pub(super) fn separate(file: &mut FileDescriptorProto) {
    fn within(message: &mut DescriptorProto) {
        let shared = shared_names(message);
        for field in &mut message.field {
            let default = camel_case(field.name());
            if field.json_name.is_none() && default != field.name() && shared.contains(&default) {
                field.json_name.clone_from(&field.name);
            }
        }
        message.nested_type.iter_mut().for_each(within);
    }
    if file.syntax() != "proto3" {
        file.message_type.iter_mut().for_each(within);
    }
}

fn shared_names(message: &DescriptorProto) -> BTreeSet<String> {
    let mut seen = BTreeSet::new();
    let defaulted = message
        .field
        .iter()
        .filter(|field| field.json_name.is_none());
    let names = defaulted.map(|field| camel_case(field.name()));
    names.filter(|name| !seen.insert(name.clone())).collect()
}
