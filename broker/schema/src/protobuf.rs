//! Protobuf schemas, as source text or as descriptors. Both forms of one file have one canonical text.

mod bounds;
mod builtin;
mod compare;
mod custom_options;
mod encode;
mod json_names;
mod numbers;
mod option;
mod print;
mod render;
mod walk;

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
pub use builtin::is_builtin;
use protox::Compiler;
use protox::file::{File, FileResolver};
use protox::prost::Message as _;
use protox::prost_reflect::prost_types::FileDescriptorProto;
use protox::prost_reflect::{FileDescriptor, ReflectMessage as _};

use crate::{Difference, Import, Invalid, Rules, Source};

/// The name of the schema's own file, as in Confluent's registry.
const ROOT: &str = "default";
/// Errors in a longer text have no line, because the compiler searches all locations for each error and each option.
const LOCATED_BYTES_MAX: usize = 64 << 10;

#[derive(Debug)]
pub(crate) struct Schema(FileDescriptor, Undefined);

/// The place of options that no file defines. The descriptors there lack all their custom options.
#[derive(Debug)]
enum Undefined {
    Nowhere,
    InImports,
    /// The descriptor cannot give the text back, so the text is kept.
    InText(String),
}

/// The parsed texts by import path.
struct Files(BTreeMap<String, File>);

impl Schema {
    pub(crate) fn parse(source: Source<'_>) -> Result<Self, Invalid> {
        match STANDARD.decode(source.text) {
            // A descriptor can say more than a source can, so only its text counts.
            Ok(encoded) => Self::compile(
                &Self::decode(&encoded, source.imports)?.canonical(),
                source.imports,
            ),
            Err(_) => Self::compile(source.text, source.imports)
                .or_else(|invalid| Self::without_custom_options(source, invalid)),
        }
    }

    fn compile(text: &str, imports: &[Import<'_>]) -> Result<Self, Invalid> {
        let mut files = Files::of(imports)?;
        files.0.insert(ROOT.to_owned(), read(ROOT, text)?);
        Self::link(files)
    }

    /// Other registries store options that they cannot resolve. Such a text can be imported, and a new schema can refer to it.
    fn without_custom_options(source: Source<'_>, invalid: Invalid) -> Result<Self, Invalid> {
        if !invalid.0.contains("is not defined") {
            return Err(invalid);
        }
        let link = |root: File| {
            let imports = Files::of(source.imports).ok()?.0.into_iter();
            let imports = imports.map(|(path, file)| (path, custom_options::without(file)));
            Self::link(Files(imports.chain([(ROOT.to_owned(), root)]).collect())).ok()
        };
        let root = read(ROOT, source.text)?;
        let whole = (!source.imports.is_empty()).then(|| link(root.clone()));
        let whole = whole
            .flatten()
            .map(|linked| Self(linked.0, Undefined::InImports));
        let found = whole.or_else(|| {
            let bare = (source.rules == Rules::Accepted).then(|| custom_options::without(root))?;
            Some(Self(
                link(bare)?.0,
                Undefined::InText(source.text.to_owned()),
            ))
        });
        found.ok_or(invalid)
    }

    fn link(files: Files) -> Result<Self, Invalid> {
        let mut compiler = Compiler::with_file_resolver(files);
        compiler.open_file(ROOT).map_err(refused)?;
        let root = compiler.descriptor_pool().get_file_by_name(ROOT);
        root.map(|root| Self(root, Undefined::Nowhere))
            .ok_or_else(|| Invalid::new("the schema did not compile"))
    }

    fn decode(encoded: &[u8], imports: &[Import<'_>]) -> Result<Self, Invalid> {
        let invalid = |error: &dyn std::fmt::Display| {
            Invalid::new(format!(
                "the schema is base64, but no valid FileDescriptorProto: {error}"
            ))
        };
        let file = File::decode_file_descriptor_proto(encoded).map_err(|error| invalid(&error))?;
        bounds::check_compiled(file.file_descriptor_proto())?;
        let mut compiler = Compiler::with_file_resolver(Files::of(imports)?);
        for path in &file.file_descriptor_proto().dependency {
            compiler.open_file(path).map_err(|_| missing(path))?;
        }
        // The last value of a field wins, so this renames the file and keeps its custom options.
        let mut renamed = encoded.to_vec();
        protox::prost::encoding::string::encode(1, &ROOT.to_owned(), &mut renamed);
        let mut pool = compiler.descriptor_pool();
        pool.decode_file_descriptor_proto(renamed.as_slice())
            .map_err(|error| invalid(&error))?;
        let root = pool
            .get_file_by_name(ROOT)
            .ok_or_else(|| invalid(&"it has no file"))?;
        bounds::check_groups(&root)?;
        Ok(Self(root, Undefined::Nowhere))
    }

    pub(crate) fn has_undefined_options(&self) -> bool {
        !matches!(self.1, Undefined::Nowhere)
    }

    pub(crate) fn canonical(&self) -> String {
        self.text(false)
    }

    pub(crate) fn normalized(&self) -> String {
        self.text(true)
    }

    fn text(&self, normalizes: bool) -> String {
        match &self.1 {
            Undefined::InText(text) => text.clone(),
            Undefined::Nowhere | Undefined::InImports => print::print(&self.0, normalizes),
        }
    }

    pub(crate) fn serialized(&self) -> String {
        let encoded = self.0.encode_to_vec();
        let mut file =
            prost_reflect::DynamicMessage::new(self.0.file_descriptor_proto().descriptor());
        if file.merge(encoded.as_slice()).is_err() {
            return STANDARD.encode(encoded);
        }
        file.clear_field_by_name("source_code_info");
        STANDARD.encode(file.encode_to_vec())
    }

    pub(crate) fn reads(&self, writer: &Self) -> Result<(), Difference> {
        compare::reads(&self.0, &writer.0)
    }

    pub(crate) fn keeps_numbers(&self, earlier: &Self) -> Result<(), Difference> {
        numbers::kept(&self.0, &earlier.0)
    }
}

impl Files {
    fn of(imports: &[Import<'_>]) -> Result<Self, Invalid> {
        let mut files = BTreeMap::new();
        for import in imports {
            if import.name == ROOT {
                return Err(Invalid::new(format!(
                    "'{ROOT}' is not a name for a reference; use the import's path"
                )));
            }
            let file = read(import.name, import.text).map_err(|invalid| invalid.within(import))?;
            files.insert(import.name.to_owned(), file);
        }
        let public: usize = files
            .values()
            .map(|file| file.file_descriptor_proto().public_dependency.len())
            .sum();
        if public > bounds::PUBLIC_IMPORTS_MAX {
            return Err(Invalid::new(format!(
                "the references have more than {} public imports",
                bounds::PUBLIC_IMPORTS_MAX
            )));
        }
        Ok(Self(files))
    }
}

impl FileResolver for Files {
    fn open_file(&self, path: &str) -> Result<File, protox::Error> {
        let found = builtin::file(path).or_else(|| self.0.get(path).cloned());
        found.ok_or_else(|| protox::Error::file_not_found(path))
    }
}

/// The paths that a source text imports. Empty if the text cannot be parsed.
pub fn proto_imports(text: &str) -> Vec<String> {
    let file = read(ROOT, text.trim_start_matches('\u{feff}'));
    file.map(|file| FileDescriptorProto::from(file).dependency)
        .unwrap_or_default()
}

fn read(path: &str, text: &str) -> Result<File, Invalid> {
    bounds::check_text(text)?;
    let file = File::from_source(path, text).map_err(|error| {
        match error.to_string().ends_with("found 'edition'") {
            true => Invalid::new(bounds::NO_EDITIONS),
            false => refused(error),
        }
    })?;
    if text.len() <= LOCATED_BYTES_MAX && !json_names::collide(file.file_descriptor_proto()) {
        bounds::check_file(file.file_descriptor_proto())?;
        return Ok(file);
    }
    let mut descriptor = FileDescriptorProto::from(file);
    // Before the check, which copies the descriptor into a far larger form.
    descriptor.source_code_info = None;
    bounds::check_file(&descriptor)?;
    json_names::separate(&mut descriptor);
    Ok(descriptor.into())
}

/// The debug form has the line and the column.
fn refused(error: protox::Error) -> Invalid {
    let reason = format!("{error:?}");
    let reason = reason.strip_prefix("default:").unwrap_or(&reason).trim();
    match error.is_file_not_found() {
        true => Invalid::new(format!("{reason}; add a reference with that name")),
        false => Invalid::new(reason),
    }
}

fn missing(path: &str) -> Invalid {
    Invalid::new(format!(
        "import '{path}' not found; add a reference with that name"
    ))
}
