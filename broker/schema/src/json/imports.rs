//! Answers a `$ref` from the schema's references, and from nowhere else.

use std::sync::atomic::{AtomicUsize, Ordering};

use referencing::{Retrieve, Uri};
use serde_json::Value;

use crate::{Import, Invalid, parse_json};

/// Bytes of a `$ref`, and of an `$id` with those around it. The resolver keeps a whole URI for every subschema with an `$id`.
const URI_BYTES_MAX: usize = 512;
/// Bytes that one schema may retrieve. One reference can answer many URIs, and each answer is a copy.
const RETRIEVED_BYTES_MAX: usize = 8 << 20;
/// A retrieval counts for at least this many bytes.
const RETRIEVAL_BYTES: usize = 4 << 10;

pub(super) struct Imports {
    /// The name, the document and the bytes of its text.
    documents: Vec<(String, Value, usize)>,
    retrieved_bytes: AtomicUsize,
}

impl Imports {
    pub(super) fn parse(imports: &[Import<'_>]) -> Result<Self, Invalid> {
        let mut documents = Vec::new();
        for import in imports {
            let document = parse_json(import.text).map_err(|invalid| invalid.within(import))?;
            check_uris(&document, 0).map_err(|invalid| invalid.within(import))?;
            documents.push((import.name.to_owned(), document, import.text.len()));
        }
        Ok(Self {
            documents,
            retrieved_bytes: AtomicUsize::new(0),
        })
    }
}

impl Retrieve for Imports {
    /// A reference's name is the whole URI, or the `$ref` as it is written.
    fn retrieve(
        &self,
        uri: &Uri<String>,
    ) -> Result<Value, Box<dyn std::error::Error + Send + Sync>> {
        let names_uri = |name: &str| {
            let relative = name.trim_end_matches('#').trim_start_matches(['.', '/']);
            let before = uri.as_str().strip_suffix(relative);
            before.is_some_and(|before| before.is_empty() || before.ends_with('/'))
        };
        let found = self.documents.iter().filter(|(name, ..)| names_uri(name));
        let (_, document, bytes) = found
            .max_by_key(|(name, ..)| name.len())
            .ok_or("add a reference with that name")?;
        let before = self
            .retrieved_bytes
            .fetch_add(RETRIEVAL_BYTES.max(*bytes), Ordering::Relaxed);
        if before > RETRIEVED_BYTES_MAX || uri.as_str().len() > 2 * URI_BYTES_MAX {
            return Err("the schema reaches its references by too many or too long URIs".into());
        }
        Ok(document.clone())
    }
}

/// `base` is the length of the ids around `value`.
pub(super) fn check_uris(value: &Value, base: usize) -> Result<(), Invalid> {
    let length = |key: &str| value.get(key).and_then(Value::as_str).map_or(0, str::len);
    let base = base + length("$id").max(length("id"));
    if ["$ref", "$dynamicRef", "$schema"]
        .map(length)
        .into_iter()
        .fold(base, usize::max)
        > URI_BYTES_MAX
    {
        return Err(Invalid::new(format!(
            "an $id or a $ref has more than {URI_BYTES_MAX} bytes"
        )));
    }
    match value {
        Value::Array(items) => items.iter().try_for_each(|item| check_uris(item, base)),
        Value::Object(members) => members
            .values()
            .try_for_each(|member| check_uris(member, base)),
        _ => Ok(()),
    }
}
