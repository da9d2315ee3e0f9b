//! The `Secret` documents among manifests, for the resources that name them. No problem quotes a value.

use std::collections::BTreeMap;
use std::fmt;

use k8s_openapi::ByteString;

use super::tree::Data;
use super::{Document, Place, Problem};

#[derive(Default)]
pub(super) struct Secrets(Vec<Document>);

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} Secrets", self.0.len())
    }
}

impl Secrets {
    pub(super) fn is_secret(document: &Document) -> bool {
        document.api_version == "v1" && document.kind == "Secret"
    }

    pub(super) fn add(&mut self, document: Document) {
        self.0.push(document);
    }

    /// Where the Secret that `from` names begins.
    pub(super) fn place(&self, from: &Document, name: &str) -> Option<Place> {
        Some(self.find(from, name)?.place(""))
    }

    /// One value of the Secret that `field` of the resource `from` names.
    pub(super) fn value(
        &self,
        from: &Document,
        field: &str,
        name: &str,
        key: &str,
    ) -> Result<Vec<u8>, Problem> {
        let secret = self.require(from, field, name)?;
        for map in ["stringData", "data"] {
            let Some(node) = secret.root.get(map).and_then(|entries| entries.get(key)) else {
                continue;
            };
            let problem = |reason: &str| secret.problem(&format!("{map}.{key}"), reason);
            let serde_json::Value::String(text) = node.to_json() else {
                return Err(problem("must be a string; put it in quotes"));
            };
            if map == "stringData" {
                return Ok(text.into_bytes());
            }
            let decoded =
                serde_json::from_value::<ByteString>(text.replace(['\r', '\n'], "").into());
            let not_base64 = |_| problem("is not base64; write plain text under stringData");
            return decoded.map(|bytes| bytes.0).map_err(not_base64);
        }
        Err(from.problem(field, format!("the Secret '{name}' has no key '{key}'")))
    }

    /// All values of the Secret, as the text files of a mounted one.
    pub(super) fn files(
        &self,
        from: &Document,
        field: &str,
        name: &str,
    ) -> Result<BTreeMap<String, String>, Problem> {
        let secret = self.require(from, field, name)?;
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        let mut files = BTreeMap::new();
        for map in ["stringData", "data"] {
            let Some(Data::Mapping(entries)) = secret.root.get(map).map(|node| &node.data) else {
                continue;
            };
            for key in entries.keys() {
                if matches!(key.as_str(), "" | "." | "..") || !key.chars().all(is_allowed) {
                    let reason = "a key has only letters, digits, '-', '_' and '.'";
                    return Err(secret.problem(map, reason));
                }
                let value = self.value(from, field, name, key)?;
                files.insert(key.clone(), String::from_utf8_lossy(&value).into_owned());
            }
        }
        Ok(files)
    }

    fn require(&self, from: &Document, field: &str, name: &str) -> Result<&Document, Problem> {
        self.find(from, name).ok_or_else(|| {
            let reason =
                format!("the manifests have no Secret '{name}' in this namespace; add it with -f");
            from.problem(field, reason)
        })
    }

    /// The last one counts, as with `kubectl apply`. A document without a namespace may be applied to any.
    fn find(&self, from: &Document, name: &str) -> Option<&Document> {
        self.0.iter().rfind(|secret| {
            let namespaces = secret.metadata("namespace").zip(from.metadata("namespace"));
            secret.metadata("name") == Some(name) && namespaces.is_none_or(|(a, b)| a == b)
        })
    }
}
