//! A version as responses show it.

use std::sync::Arc;

use machine::metadata::image::Image;
use machine::metadata::registry::{Refusal, Registry, Schema};
use model::schema::Format;
use serde::ser::{Serialize, SerializeMap as _, Serializer};
use serde_json::Value;

use super::{Call, Failure};
use broker_contract::parse_stored;

pub(super) struct View {
    subject: String,
    version: i32,
    id: i32,
    registered_ms: i64,
    is_deleted: bool,
    schema: Arc<Schema>,
    /// The text in the form that the parameter `format` has asked for.
    formatted: Option<String>,
}

impl View {
    pub(super) fn plain(registry: &Registry, subject: &str, number: i32) -> Option<Self> {
        let version = registry.version(subject, number)?;
        Some(Self {
            subject: subject.to_owned(),
            version: number,
            id: version.id,
            registered_ms: version.registered_ms,
            is_deleted: version.is_deleted,
            schema: registry.schema_at(subject, number)?.clone(),
            formatted: None,
        })
    }

    /// A `format` that the schema's type lacks is ignored, as in Confluent's registry.
    pub(super) async fn of(
        call: &Call,
        image: &Arc<Image>,
        subject: &str,
        number: i32,
    ) -> Result<Self, Failure> {
        let view =
            Self::plain(&image.registry, subject, number).ok_or(Refusal::UnknownVersion(number))?;
        let print = match (view.schema.format, call.parameter("format")) {
            (Format::Protobuf, Some("serialized")) => schema::Schema::serialized,
            (Format::Avro, Some("resolved")) => schema::Schema::resolved,
            _ => return Ok(view),
        };
        let image = image.clone();
        let format = move || {
            let parsed = parse_stored(&image.registry, &view.subject, &view.schema)?;
            let text = print(&parsed)
                .ok_or_else(|| Failure::invalid_schema("it nests too deep for this format"))?;
            Ok(Self {
                formatted: Some(text),
                ..view
            })
        };
        call.api.compute(format).await
    }

    pub(super) fn text(&self) -> &str {
        self.formatted.as_deref().unwrap_or(&self.schema.text)
    }
}

impl Serialize for View {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("subject", &self.subject)?;
        map.serialize_entry("version", &self.version)?;
        map.serialize_entry("id", &self.id)?;
        map.serialize_entry("guid", &self.schema.guid)?;
        map.serialize_entry("schemaType", &self.schema.format)?;
        if !self.schema.references.is_empty() {
            map.serialize_entry("references", &self.schema.references)?;
        }
        if let Some(metadata) = metadata(&self.schema) {
            map.serialize_entry("metadata", &metadata)?;
        }
        map.serialize_entry("schema", self.text())?;
        map.serialize_entry("ts", &self.registered_ms)?;
        map.serialize_entry("deleted", &self.is_deleted)?;
        map.end()
    }
}

pub(super) fn metadata(schema: &Schema) -> Option<Value> {
    serde_json::from_str(schema.metadata.as_deref()?).ok()
}
