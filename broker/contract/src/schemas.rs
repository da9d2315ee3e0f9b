//! Finds schemas in the registry, and keeps those that checks have parsed.

use std::collections::HashMap;
use std::sync::Arc;

use broker_runtime::memory;
use machine::metadata::registry::{Registry, Schema, Stored, name};
use model::schema::Format;
use parking_lot::RwLock;

use crate::budget;
use crate::fault::{Fault, INVALID_PAYLOAD, UNKNOWN_ID, WRONG_SUBJECT};
use crate::frame::{Frame, SchemaId};
use crate::imports::Imports;
use crate::pace::Pace;

/// Memory of the parsed schemas and their compiled patterns. Beyond it the cache starts empty.
const CACHE_BYTES_MAX: usize = 96 << 20;
const ENTRY_BYTES: usize = 1 << 10;

pub(crate) struct Schemas {
    cache: Arc<RwLock<Cache>>,
}

impl Default for Schemas {
    fn default() -> Self {
        let cache = Arc::<RwLock<Cache>>::default();
        let weak = Arc::downgrade(&cache);
        memory::PROCESS.follow(move || {
            let cache = weak.upgrade();
            cache.inspect(|cache| cache.write().make_room(0)).is_some()
        });
        Self { cache }
    }
}

impl Cache {
    /// A parse takes long, so the cache gives way only when senders do.
    fn make_room(&mut self, bytes: usize) {
        if self.bytes + bytes > memory::PROCESS.level().bound(CACHE_BYTES_MAX) {
            *self = Self::default();
        }
    }
}

#[derive(Default)]
struct Cache {
    /// By the address of the registry's schema, which the entry keeps alive. Equal texts may refer to different versions.
    parsed: HashMap<usize, (Arc<Schema>, Arc<Parsed>)>,
    bytes: usize,
}

pub(crate) struct Parsed {
    pub(crate) format: Format,
    pub(crate) schema: schema::Schema,
    pace: Pace,
}

impl Schemas {
    pub(crate) fn get(&self, registry: &Registry, stored: &Stored) -> Result<Arc<Parsed>, Fault> {
        if let Some(parsed) = self.cached(stored) {
            return Ok(parsed);
        }
        budget::parsing(|| {
            self.cached(stored)
                .map_or_else(|| self.parse(registry, stored), Ok)
        })
    }

    fn cached(&self, stored: &Stored) -> Option<Arc<Parsed>> {
        let key = Arc::as_ptr(&stored.schema).addr();
        Some(self.cache.read().parsed.get(&key)?.1.clone())
    }

    fn parse(&self, registry: &Registry, stored: &Stored) -> Result<Arc<Parsed>, Fault> {
        let subject = stored.places.get_min().map_or("", |(subject, _)| subject);
        let key = Arc::as_ptr(&stored.schema).addr();
        let schema = crate::parse_stored(registry, subject, &stored.schema).map_err(|refused| {
            Fault::new(
                INVALID_PAYLOAD,
                format!("the schema cannot be used: {}", refused.message),
            )
        })?;
        let parsed = Arc::new(Parsed {
            format: stored.schema.format,
            pace: Pace::new(schema.pattern_weight()),
            schema,
        });
        let Schema {
            format,
            references,
            text,
            ..
        } = &*stored.schema;
        let bytes = ENTRY_BYTES
            + parsed.schema.compile_patterns()
            + Imports::of(registry, subject, *format, references)
                .map_or(0, |imports| imports.parsed_bytes(text));
        let mut cache = self.cache.write();
        cache.make_room(bytes);
        cache.bytes += bytes;
        cache
            .parsed
            .insert(key, (stored.schema.clone(), parsed.clone()));
        Ok(parsed)
    }
}

impl Parsed {
    pub(crate) fn check(&self, payload: &[u8], path: &[usize]) -> Result<(), Fault> {
        let check = || self.schema.check(payload, path);
        let checked = match self.format {
            Format::Json => budget::checking_json(payload, &self.pace, check),
            Format::Avro | Format::Protobuf => check(),
        };
        checked.map_err(|found| Fault::new(INVALID_PAYLOAD, found.to_string()))
    }

    /// The message indexes and the payload of a frame.
    pub(crate) fn open<'a>(&self, frame: Frame<'a>) -> Result<(Vec<usize>, &'a [u8]), Fault> {
        match self.format {
            Format::Protobuf => frame.protobuf(),
            Format::Avro | Format::Json => Ok((Vec::new(), frame.payload())),
        }
    }
}

/// The schemas with this id in the context of `subject`. An import may have given one GUID several ids.
pub(crate) fn with_id<'a>(
    registry: &'a Registry,
    subject: &str,
    id: SchemaId,
) -> Result<Vec<&'a Stored>, Fault> {
    let context = name::context(subject);
    let found: Vec<&Stored> = match id {
        SchemaId::Number(number) => registry.stored(context, number).into_iter().collect(),
        SchemaId::Guid(guid) => {
            let numbers = registry
                .with_guid(guid)
                .filter(|(own, _)| &***own == context);
            numbers
                .filter_map(|(_, number)| registry.stored(context, number))
                .collect()
        }
    };
    if found.is_empty() {
        return Err(Fault::new(
            UNKNOWN_ID,
            format!("the registry has no schema {id}"),
        ));
    }
    Ok(found)
}

/// The schema with this id, and its newest version in `subject`. A soft-deleted version counts.
pub(crate) fn in_subject<'a>(
    registry: &'a Registry,
    subject: &str,
    id: SchemaId,
) -> Result<(&'a Stored, i32), Fault> {
    let places = (Arc::from(subject), i32::MIN)..=(Arc::from(subject), i32::MAX);
    let version =
        |stored: &'a Stored| Some((stored, stored.places.range(places.clone()).next_back()?.1));
    let found = with_id(registry, subject, id)?
        .into_iter()
        .find_map(version);
    found.ok_or_else(|| {
        Fault::new(
            WRONG_SUBJECT,
            format!("schema {id} is no version of the subject '{subject}'; register it there"),
        )
    })
}

pub(crate) fn at_version<'a>(
    registry: &'a Registry,
    subject: &str,
    version: i32,
) -> Option<&'a Stored> {
    registry.stored(
        name::context(subject),
        registry.version(subject, version)?.id,
    )
}
