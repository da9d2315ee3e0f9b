//! The bounds of the registry.

use std::time::Duration;

use machine::metadata::registry::{Registration, Registry, name};

use super::Refused;

/// From the headers of a request to its answer.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Bytes of a qualified subject.
pub const SUBJECT_BYTES_MAX: usize = 512;
/// References of one schema.
pub(super) const REFERENCES_MAX: usize = 100;
const CONTEXTS_MAX: usize = 1_000;

/// Each is a `millrace.registry.*` key. The broker that is asked checks them, so concurrent requests may pass them slightly.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub connections_max: usize,
    pub schema_bytes_max: usize,
    bytes_max: u64,
    versions_max: u64,
}

impl Limits {
    /// `setting` answers a key's value, or the default that it is given.
    pub fn of(setting: impl Fn(&str, u64) -> u64) -> Self {
        Self {
            connections_max: setting("millrace.registry.connections.max", 1_024) as usize,
            schema_bytes_max: setting("millrace.registry.schema.bytes.max", 1 << 20) as usize,
            bytes_max: setting("millrace.registry.bytes.max", 64 << 20),
            versions_max: setting("millrace.registry.versions.max", 100_000),
        }
    }

    /// A body holds a schema as a JSON string, with escapes.
    pub fn body_bytes_max(self) -> usize {
        2 * self.schema_bytes_max + (64 << 10)
    }

    pub fn check_schema(self, bytes: usize) -> Result<(), Refused> {
        if bytes > self.schema_bytes_max {
            return Err(self.too_large());
        }
        Ok(())
    }

    pub fn too_large(self) -> Refused {
        let max = self.schema_bytes_max;
        Refused::new(
            42209,
            format!(
                "The schema has more than {max} bytes; split it with references, or raise millrace.registry.schema.bytes.max"
            ),
        )
    }

    /// Whether the registry has room for a new version with this id.
    pub fn check_room(
        self,
        registry: &Registry,
        registration: &Registration,
        id: i32,
    ) -> Result<(), Refused> {
        let context = name::context(&registration.subject);
        let is_new = registry.stored(context, id).is_none();
        if is_new && registry.bytes + registration.schema.bytes() > self.bytes_max {
            return Err(full(self.bytes_max, "bytes", "millrace.registry.bytes.max"));
        }
        if registry.versions >= self.versions_max {
            return Err(full(
                self.versions_max,
                "versions",
                "millrace.registry.versions.max",
            ));
        }
        if registry.contexts.len() >= CONTEXTS_MAX && !registry.contexts.contains_key(context) {
            return Err(Refused::not_permitted(format!(
                "The registry has {CONTEXTS_MAX} contexts; use one of them"
            )));
        }
        Ok(())
    }

    /// Whether the registry has room for the settings of `scope`, which need not be a subject yet.
    pub fn check_settings(self, registry: &Registry, scope: &str) -> Result<(), Refused> {
        if registry.settings.len() as u64 >= self.versions_max
            && !registry.settings.contains_key(scope)
        {
            return Err(full(
                self.versions_max,
                "configs and modes",
                "millrace.registry.versions.max",
            ));
        }
        Ok(())
    }
}

fn full(max: u64, unit: &str, key: &str) -> Refused {
    Refused::not_permitted(format!(
        "The registry is full at {max} {unit}; delete some permanently, or raise {key}"
    ))
}
