//! Removes the custom options of a parsed file. They change neither the encoding nor the compatibility.

use protox::file::File;
use protox::prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FileDescriptorProto, UninterpretedOption,
};

/// Each kind of definition has its own type of options.
macro_rules! strip {
    ($definitions:expr) => {
        for definition in $definitions {
            if let Some(options) = &mut definition.options {
                options.uninterpreted_option.retain(is_built_in);
            }
        }
    };
}

pub(super) fn without(file: File) -> File {
    let mut file = FileDescriptorProto::from(file);
    file.source_code_info = None;
    strip!([&mut file]);
    strip!(&mut file.extension);
    strip!(&mut file.service);
    strip!(
        file.service
            .iter_mut()
            .flat_map(|service| &mut service.method)
    );
    strip_types(&mut file.message_type, &mut file.enum_type);
    file.into()
}

fn strip_types(messages: &mut [DescriptorProto], enums: &mut [EnumDescriptorProto]) {
    strip!(enums.iter_mut());
    strip!(enums.iter_mut().flat_map(|values| &mut values.value));
    strip!(messages.iter_mut());
    for message in messages {
        strip!(message.field.iter_mut().chain(&mut message.extension));
        strip!(&mut message.oneof_decl);
        strip!(&mut message.extension_range);
        strip_types(&mut message.nested_type, &mut message.enum_type);
    }
}

fn is_built_in(option: &UninterpretedOption) -> bool {
    !option.name.iter().any(|part| part.is_extension)
}
