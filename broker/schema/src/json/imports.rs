//! Answers a `$ref` from the schema's references, and from nowhere else.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use referencing::{Retrieve, Uri};
use serde_json::Value;

use super::BASE;
use crate::{Import, Invalid, parse_json};

/// Bytes of a `$ref`, and of an `$id` with those around it. The resolver keeps a whole URI for every subschema with an `$id`.
const URI_BYTES_MAX: usize = 512;
/// Bytes that one schema may retrieve. One reference can answer many URIs, and each answer is a copy.
const RETRIEVED_BYTES_MAX: usize = 8 << 20;
/// A retrieval counts for at least this many bytes.
const RETRIEVAL_BYTES: usize = 4 << 10;

const UNESCAPED: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'<')
    .add(b'>')
    .add(b'[')
    .add(b']')
    .add(b'`')
    .add(b'|');

pub(super) struct Imports {
    documents: Vec<Document>,
    /// The URIs of the references of each document that was retrieved, with their places in `documents`.
    expected: Mutex<BTreeMap<String, usize>>,
    retrieved_bytes: AtomicUsize,
}

struct Document {
    name: String,
    /// Parsed for each retrieval, because the resolver keeps a copy of its own.
    text: String,
    references: Vec<usize>,
}

impl Imports {
    pub(super) fn parse(imports: &[Import<'_>], root: &Value) -> Result<Self, Invalid> {
        let mut documents = Vec::new();
        for import in imports {
            let value = parse_json(import.text).map_err(|invalid| invalid.within(import))?;
            check_uris(&value, 0).map_err(|invalid| invalid.within(import))?;
            documents.push(Document {
                name: import.name.to_owned(),
                text: import.text.to_owned(),
                references: import.references.clone(),
            });
        }
        let parsed = Self {
            documents,
            expected: Mutex::default(),
            retrieved_bytes: AtomicUsize::new(0),
        };
        let direct = imports
            .iter()
            .enumerate()
            .filter(|(_, import)| import.is_direct);
        parsed.expect(BASE, root, direct.map(|(index, _)| index));
        Ok(parsed)
    }

    /// Resolves the names of a document's references by its URI and its id. The first document for a URI keeps it.
    fn expect(&self, uri: &str, holder: &Value, references: impl Iterator<Item = usize>) {
        let resolve = |base: &str, name: &str| {
            let base = referencing::uri::from_str(base).ok()?;
            let resolved =
                referencing::uri::resolve_against(&base.borrow(), name.trim_end_matches('#'));
            Some(resolved.ok()?.as_str().to_owned())
        };
        let id = ["$id", "id"]
            .iter()
            .find_map(|key| holder.get(key)?.as_str());
        let own = id.and_then(|id| resolve(uri, id));
        let mut expected = self.expected.lock().unwrap_or_else(PoisonError::into_inner);
        for index in references {
            let name = self
                .documents
                .get(index)
                .map_or("", |document| &document.name);
            let bases = own.as_deref().into_iter().chain([uri]);
            for uri in bases.filter_map(|base| resolve(base, name)) {
                self.retrieved_bytes.fetch_add(uri.len(), Ordering::Relaxed);
                expected.entry(uri).or_insert(index);
            }
        }
    }

    /// The reference of the document that holds the `$ref`, or else any reference whose name ends the URI.
    fn find(&self, uri: &str) -> Option<&Document> {
        let expected = self.expected.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(index) = expected.get(uri) {
            return self.documents.get(*index);
        }
        let ends_uri = |document: &&Document| {
            let relative = document
                .name
                .trim_end_matches('#')
                .trim_start_matches(['.', '/']);
            let before = uri.strip_suffix(relative);
            before.is_some_and(|before| before.is_empty() || before.ends_with('/'))
        };
        let found = self.documents.iter().filter(ends_uri);
        found.max_by_key(|document| document.name.len())
    }
}

/// Generators write type names such as `Page<Order>` unescaped. The resolver takes them only within one document.
pub(super) fn escape_fragments(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(escape_fragments),
        Value::Object(members) => {
            if let Some(Value::String(reference)) = members.get_mut("$ref")
                && let Some((document, fragment)) = reference.split_once('#')
                && !document.is_empty()
            {
                *reference = format!("{document}#{}", utf8_percent_encode(fragment, UNESCAPED));
            }
            members.values_mut().for_each(escape_fragments);
        }
        _ => {}
    }
}

impl Retrieve for Imports {
    /// A reference's name is the whole URI, or the `$ref` as it is written.
    fn retrieve(
        &self,
        uri: &Uri<String>,
    ) -> Result<Value, Box<dyn std::error::Error + Send + Sync>> {
        let document = self
            .find(uri.as_str())
            .ok_or("add a reference with that name")?;
        let before = self
            .retrieved_bytes
            .fetch_add(RETRIEVAL_BYTES.max(document.text.len()), Ordering::Relaxed);
        if before > RETRIEVED_BYTES_MAX || uri.as_str().len() > 2 * URI_BYTES_MAX {
            return Err("the schema reaches its references by too many or too long URIs".into());
        }
        let references = document.references.iter().copied();
        let mut value = parse_json(&document.text)?;
        escape_fragments(&mut value);
        self.expect(uri.as_str(), &value, references);
        Ok(value)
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
