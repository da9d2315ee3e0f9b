//! Parses a schema with all the versions that it refers to, directly or not.

use std::collections::BTreeMap;

use machine::metadata::registry::{Place, Reference, Refusal, Registry, Schema};
use model::schema::Format;
use schema::{Import, Rules, Source};

use crate::budget::{reserve, return_freed_memory};
use crate::registration::Refused;

/// References in a row.
const DEPTH_MAX: usize = 32;
const IMPORTS_MAX: usize = 1_000;
/// Bytes of all texts that one schema refers to.
const BYTES_MAX: usize = 4 << 20;

/// The texts that one schema needs, each after those that it needs itself.
pub(crate) struct Imports<'a> {
    registry: &'a Registry,
    format: Format,
    found: Vec<Import<'a>>,
    /// With its place in `found`, once its own references are there.
    seen: BTreeMap<(&'a str, Place), Option<usize>>,
    bytes_left: usize,
}

impl<'a> Imports<'a> {
    pub(crate) fn of(
        registry: &'a Registry,
        subject: &str,
        format: Format,
        references: &'a [Reference],
    ) -> Result<Self, Refused> {
        let mut imports = Self {
            registry,
            format,
            found: Vec::new(),
            seen: BTreeMap::new(),
            bytes_left: BYTES_MAX,
        };
        for index in imports.add(subject, references, 1)? {
            let Some(own) = imports.found.get_mut(index) else {
                continue;
            };
            own.is_direct = true;
            // The last text of a name counts, and that must be the schema's own reference.
            let own = own.clone();
            let last = imports.found.iter().rfind(|import| import.name == own.name);
            if last.is_some_and(|last| last.text != own.text) {
                imports.found.push(own);
            }
        }
        Ok(imports)
    }

    /// Returns the places of `references` in `found`.
    fn add(
        &mut self,
        referrer: &str,
        references: &'a [Reference],
        depth: usize,
    ) -> Result<Vec<usize>, Refused> {
        let mut places = Vec::new();
        for reference in references {
            let (subject, number) = reference.place(referrer);
            let key = (&*reference.name, (subject.clone(), number));
            if let Some(place) = self.seen.get(&key) {
                places.extend(place);
                continue;
            }
            self.seen.insert(key.clone(), None);
            let schema = self.registry.schema_at(&subject, number);
            let schema =
                schema.ok_or_else(|| Refusal::UnknownReference(subject.to_string(), number))?;
            if schema.format != self.format {
                return Err(Refused::invalid_schema(format!(
                    "the reference '{}' is a schema of another type",
                    reference.name
                )));
            }
            let bytes_left = self.bytes_left.checked_sub(schema.text.len());
            self.bytes_left = bytes_left.filter(|_| depth <= DEPTH_MAX && self.seen.len() <= IMPORTS_MAX).ok_or_else(|| {
                Refused::invalid_schema(format!(
                    "its references are more than {DEPTH_MAX} deep, more than {IMPORTS_MAX} in all, or larger than {BYTES_MAX} bytes"
                ))
            })?;
            let references = self.add(&subject, &schema.references, depth + 1)?;
            places.push(self.found.len());
            self.seen.insert(key, Some(self.found.len()));
            self.found.push(Import {
                name: &reference.name,
                text: &schema.text,
                references,
                is_direct: false,
            });
        }
        Ok(places)
    }

    pub(crate) fn parse(&self, text: &str, rules: Rules) -> Result<schema::Schema, Refused> {
        let bytes = self.parsed_bytes(text);
        return_freed_memory(bytes);
        let _reservation = reserve(bytes);
        schema::Schema::parse(self.source(text, rules)).map_err(Refused::invalid_schema)
    }

    /// For a text that a client has sent.
    pub(crate) fn parse_given(&self, text: &str) -> Result<schema::Schema, Refused> {
        let source = self.source(text, Rules::Accepted);
        source.check_density().map_err(Refused::invalid_schema)?;
        self.parse(text, Rules::Accepted)
    }

    pub(crate) fn parsed_bytes(&self, text: &str) -> usize {
        self.source(text, Rules::Accepted).parsed_bytes()
    }

    fn source<'b>(&'b self, text: &'b str, rules: Rules) -> Source<'b> {
        Source {
            format: self.format,
            text,
            imports: &self.found,
            rules,
        }
    }
}

/// `subject` is one that has the schema.
pub fn parse_stored(
    registry: &Registry,
    subject: &str,
    schema: &Schema,
) -> Result<schema::Schema, Refused> {
    Imports::of(registry, subject, schema.format, &schema.references)?
        .parse(&schema.text, Rules::Accepted)
}
