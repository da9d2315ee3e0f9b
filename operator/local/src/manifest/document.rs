//! One object of a manifest file, which knows the line of each of its fields.

use std::path::Path;
use std::sync::Arc;

use serde_json::Value;

use super::tree::{self, Data, Node};
use super::{Place, Problem};

#[derive(Debug)]
pub struct Document {
    pub(super) root: Arc<Node>,
    /// Its own, or that of the list around it. Empty when missing, as is `kind`.
    pub(super) api_version: String,
    pub(super) kind: String,
    file: Arc<Path>,
}

impl Document {
    /// Where `path` stands, or the nearest thing around it that is there.
    #[must_use]
    pub fn place(&self, path: &str) -> Place {
        let (mut line, mut node, mut rest) = (self.root.line, &*self.root, path);
        while let Some(next) = step(node, rest.trim_start_matches('.')) {
            (line, node, rest) = next;
        }
        Place {
            file: self.file.to_path_buf(),
            line,
        }
    }

    /// A problem with `field`.
    #[must_use]
    pub fn problem(&self, field: &str, reason: impl Into<String>) -> Problem {
        Problem::new(self.place(field), field.trim_start_matches('.'), reason)
    }

    /// A string field of `metadata`.
    pub(super) fn metadata(&self, field: &str) -> Option<&str> {
        self.root.get("metadata")?.text(field)
    }

    pub(super) fn to_json(&self) -> Value {
        let mut value = self.root.to_json();
        if let Some(fields) = value.as_object_mut() {
            fields.insert("apiVersion".into(), self.api_version.as_str().into());
            fields.insert("kind".into(), self.kind.as_str().into());
        }
        value
    }
}

/// The line and the node of the first field of `path`, and the rest of the path. A key may contain dots.
fn step<'n, 'p>(node: &'n Node, path: &'p str) -> Option<(usize, &'n Node, &'p str)> {
    match &node.data {
        Data::Scalar(_) => None,
        Data::List(items) => {
            let (index, rest) = path.strip_prefix('[')?.split_once(']')?;
            let item = items.get(index.parse::<usize>().ok()?)?;
            Some((item.line, &**item, rest))
        }
        Data::Mapping(entries) if !path.is_empty() => {
            let ends = path.rmatch_indices(['.', '[']).map(|(end, _)| end);
            std::iter::once(path.len()).chain(ends).find_map(|end| {
                let (key, rest) = path.split_at(end);
                entries.get(key).map(|(line, node)| (*line, &**node, rest))
            })
        }
        Data::Mapping(_) => None,
    }
}

/// Splits a file into its objects. Empty documents are left out; a list (`List`, `TopicList`) stands for its items.
pub(super) fn parse(
    file: &Path,
    text: &str,
    warnings: &mut Vec<Problem>,
) -> Result<Vec<Document>, Problem> {
    let problem = |(line, reason): tree::Remark| Problem::at(file, line, reason);
    let parsed = tree::parse(text).map_err(problem)?;
    warnings.extend(parsed.warnings.into_iter().map(problem));
    let (file, mut documents) = (Arc::from(file), Vec::new());
    for root in &parsed.roots {
        flatten(&file, root, ("", ""), &mut documents)?;
    }
    Ok(documents)
}

/// `implied` is the `apiVersion` and `kind` of an item that states neither.
fn flatten(
    file: &Arc<Path>,
    node: &Arc<Node>,
    implied: (&str, &str),
    documents: &mut Vec<Document>,
) -> Result<(), Problem> {
    match &node.data {
        Data::Mapping(_) => {}
        Data::Scalar(Value::Null) => return Ok(()),
        _ => {
            let reason = "not a resource: no mapping with apiVersion, kind and metadata";
            return Err(Problem::at(file, node.line, reason));
        }
    }
    let (api_version, kind) = match (node.text("apiVersion"), node.text("kind")) {
        (None, None) => implied,
        (api_version, kind) => (api_version.unwrap_or_default(), kind.unwrap_or_default()),
    };
    // No real name is longer, and each item of a list would hold a copy.
    let [api_version, kind] = [api_version, kind].map(|s| &s[..s.floor_char_boundary(317)]);
    // To kubectl, every object with items is a list.
    match node.get("items").map(|items| &items.data) {
        Some(Data::List(items)) if !kind.is_empty() => {
            let kind = kind.strip_suffix("List").unwrap_or(kind);
            for item in items {
                flatten(file, item, (api_version, kind), documents)?;
            }
        }
        Some(Data::Scalar(Value::Null)) if kind.ends_with("List") => {}
        _ => documents.push(Document {
            root: Arc::clone(node),
            api_version: api_version.to_owned(),
            kind: kind.to_owned(),
            file: Arc::clone(file),
        }),
    }
    Ok(())
}
