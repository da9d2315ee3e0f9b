//! YAML and JSON text to trees that remember their lines, with the values that kubectl would send.
//!
//! The parser's events are composed here, because no loader has kubectl's scalar types and merge order. An alias shares
//! its anchor's node. Each node knows its size with aliases expanded, so an expansion past the limit is never made.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::de::IgnoredAny;
use serde_json::Value;
use serde_saphyr::granit_parser::{ErrorKind, Event, Options, Parser, ScalarStyle, ScanError, Tag};

use super::scalar;

/// Levels of lists and mappings.
const DEPTH_MAX: usize = 200;
/// [`Node::bytes`] of all documents of a file. 4 MiB of the smallest resources come to about 130 MiB.
const FILE_BYTES_MAX: usize = 192 << 20;
/// About the memory of a node as a JSON value, without its text and its children.
const NODE_BYTES: usize = 64;
const MAPPING_BYTES: usize = 640;

/// A line and a sentence about it.
pub(super) type Remark = (usize, String);

#[derive(Debug)]
pub(super) struct Node {
    pub(super) line: usize,
    /// About the memory that [`Node::to_json`] takes.
    pub(super) bytes: usize,
    depth: usize,
    pub(super) data: Data,
}

#[derive(Debug)]
pub(super) enum Data {
    Scalar(Value),
    List(Vec<Arc<Node>>),
    /// Each value with the line of its key.
    Mapping(BTreeMap<String, (usize, Arc<Node>)>),
}

impl Node {
    pub(super) fn get(&self, key: &str) -> Option<&Arc<Self>> {
        match &self.data {
            Data::Mapping(entries) => entries.get(key).map(|(_, node)| node),
            _ => None,
        }
    }

    pub(super) fn text(&self, key: &str) -> Option<&str> {
        match &self.get(key)?.data {
            Data::Scalar(value) => value.as_str(),
            _ => None,
        }
    }

    pub(super) fn to_json(&self) -> Value {
        match &self.data {
            Data::Scalar(value) => value.clone(),
            Data::List(items) => items.iter().map(|item| item.to_json()).collect(),
            Data::Mapping(entries) => entries
                .iter()
                .map(|(key, (_, node))| (key.clone(), node.to_json()))
                .collect(),
        }
    }
}

/// The documents of a file.
#[derive(Default)]
pub(super) struct Parsed {
    pub(super) roots: Vec<Arc<Node>>,
    pub(super) warnings: Vec<Remark>,
}

/// # Errors
/// The first syntax error, or the place where the text passes a limit.
pub(super) fn parse(text: &str) -> Result<Parsed, Remark> {
    if let Some((before, _)) = text.split_once('\0') {
        let reason = "not YAML: a NUL character; save the file as UTF-8";
        return Err((before.split('\n').count(), reason.to_owned()));
    }
    let mut composer = Composer::default();
    let mut lines_before = 0;
    for part in json_values(text).unwrap_or_else(|| vec![text]) {
        let mut options = Options::default();
        options.set_emit_comments(false);
        options.block_scalar_eof_without_line_feed = true;
        for event in Parser::new_from_str_with_options(part, options) {
            let (event, span) =
                event.map_err(|e| (lines_before + e.marker().line(), syntax_error(&e, text)))?;
            composer.take(event, lines_before + span.start.line())?;
        }
        lines_before += part.matches('\n').count();
    }
    Ok(composer.parsed)
}

/// The parts of a text that is JSON objects one after another, as `jq` prints them. Each part is YAML too.
fn json_values(text: &str) -> Option<Vec<&str>> {
    if !text.trim_start().starts_with('{') {
        return None;
    }
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
    let (mut parts, mut start) = (Vec::new(), 0);
    while let Some(value) = values.next() {
        value.ok()?;
        parts.push(text.get(start..values.byte_offset())?);
        start = values.byte_offset();
    }
    Some(parts)
}

fn syntax_error(error: &ScanError, text: &str) -> String {
    if matches!(error.kind(), ErrorKind::RecursionLimitExceeded) {
        return too_deep();
    }
    let mut reason = format!("not YAML: {}", error.info());
    // Text from a web page has them, and an editor shows them as spaces.
    if let Some(index) = text.lines().position(|line| line.contains('\u{a0}')) {
        reason += &format!("; line {} has a no-break space (U+00A0)", index + 1);
    }
    reason
}

fn too_deep() -> String {
    format!("lists and mappings nest more than {DEPTH_MAX} deep")
}

#[derive(Default)]
struct Composer {
    parsed: Parsed,
    open: Vec<Open>,
    anchors: BTreeMap<usize, Arc<Node>>,
    bytes: usize,
}

/// A list or mapping before its end. The children of a mapping are keys and values in turn.
struct Open {
    line: usize,
    anchor: usize,
    bytes_before: usize,
    children: Vec<Arc<Node>>,
}

impl Composer {
    fn take(&mut self, event: Event<'_>, line: usize) -> Result<(), Remark> {
        match event {
            Event::Scalar {
                value: text,
                style,
                anchor_id: anchor,
                tag,
                ..
            } => {
                let value = scalar_value(&text, style, tag.as_deref()).map_err(|e| (line, e))?;
                let bytes = NODE_BYTES + text.len();
                self.charge(bytes, line)?;
                let node = Node {
                    line,
                    bytes,
                    depth: 0,
                    data: Data::Scalar(value),
                };
                self.add(Arc::new(node), anchor);
            }
            Event::Alias {
                anchor_id: anchor, ..
            } => {
                let node = self.anchors.get(&anchor).cloned();
                let node = node.ok_or_else(|| (line, "an anchor contains itself".to_owned()))?;
                self.charge(node.bytes, line)?;
                self.add(node, 0);
            }
            Event::SequenceStart { anchor_id, .. } => self.begin(line, anchor_id, NODE_BYTES)?,
            Event::MappingStart { anchor_id, .. } => self.begin(line, anchor_id, MAPPING_BYTES)?,
            Event::SequenceEnd { .. } => self.end(|children, _| Ok(Data::List(children)))?,
            Event::MappingEnd { .. } => {
                self.end(|children, warnings| mapping(&children, warnings))?
            }
            Event::DocumentEnd { .. } => self.anchors.clear(),
            _ => {}
        }
        Ok(())
    }

    fn charge(&mut self, bytes: usize, line: usize) -> Result<(), Remark> {
        self.bytes += bytes;
        if self.bytes <= FILE_BYTES_MAX {
            return Ok(());
        }
        let reason = format!(
            "the file takes more than {} MiB of memory with its aliases expanded; split it or use fewer aliases",
            FILE_BYTES_MAX >> 20
        );
        Err((line, reason))
    }

    fn begin(&mut self, line: usize, anchor: usize, bytes: usize) -> Result<(), Remark> {
        self.open.push(Open {
            line,
            anchor,
            bytes_before: self.bytes,
            children: Vec::new(),
        });
        self.charge(bytes, line)
    }

    fn end(
        &mut self,
        data: impl FnOnce(Vec<Arc<Node>>, &mut Vec<Remark>) -> Result<Data, Remark>,
    ) -> Result<(), Remark> {
        let Some(open) = self.open.pop() else {
            return Ok(());
        };
        let depth = 1 + open.children.iter().map(|c| c.depth).max().unwrap_or(0);
        if depth > DEPTH_MAX {
            return Err((open.line, too_deep()));
        }
        let node = Node {
            line: open.line,
            bytes: self.bytes - open.bytes_before,
            depth,
            data: data(open.children, &mut self.parsed.warnings)?,
        };
        self.add(Arc::new(node), open.anchor);
        Ok(())
    }

    /// Anchor 0 is none.
    fn add(&mut self, node: Arc<Node>, anchor: usize) {
        if anchor != 0 {
            self.anchors.insert(anchor, Arc::clone(&node));
        }
        match self.open.last_mut() {
            Some(parent) => parent.children.push(node),
            None => self.parsed.roots.push(node),
        }
    }
}

fn scalar_value(text: &str, style: ScalarStyle, tag: Option<&Tag>) -> Result<Value, String> {
    let is_typed = match tag {
        None => matches!(style, ScalarStyle::Plain { .. }),
        Some(tag) => matches!(tag.core_suffix(), Some("int" | "float" | "bool" | "null")),
    };
    if is_typed {
        return scalar::resolve(text);
    }
    Ok(text.into())
}

/// As in kubectl, the later of two equal keys wins, also when a merge (`<<`) brings the later one.
fn mapping(children: &[Arc<Node>], warnings: &mut Vec<Remark>) -> Result<Data, Remark> {
    let mut entries = BTreeMap::new();
    let mut written = BTreeSet::new();
    let mut replaced = |name: &str, old: Option<(usize, Arc<Node>)>, line: usize| {
        if let Some((old_line, _)) = old {
            let reason = format!("'{name}' is not used: line {line} sets it again");
            warnings.push((old_line, reason));
        }
    };
    for [key, value] in children.as_chunks::<2>().0 {
        let name = match &key.data {
            Data::Scalar(Value::String(text)) => text.clone(),
            Data::Scalar(other) if !other.is_null() => other.to_string(),
            _ => return Err((key.line, not_a_key(key))),
        };
        if name != "<<" {
            let old = entries.insert(name.clone(), (key.line, Arc::clone(value)));
            replaced(&name, old.filter(|_| written.contains(&name)), key.line);
            written.insert(name);
            continue;
        }
        let sources = match &value.data {
            Data::List(sources) => sources.as_slice(),
            _ => std::slice::from_ref(value),
        };
        for source in sources.iter().rev() {
            let Data::Mapping(merged) = &source.data else {
                let reason = "'<<' merges a mapping or a list of mappings";
                return Err((key.line, reason.to_owned()));
            };
            for (name, entry) in merged {
                let old = entries.insert(name.clone(), entry.clone());
                replaced(name, old.filter(|_| written.remove(name)), key.line);
            }
        }
    }
    Ok(Data::Mapping(entries))
}

fn not_a_key(key: &Node) -> String {
    let hint = match key.data {
        Data::Mapping(_) => "; if this is a template, render it first",
        _ => "",
    };
    format!("a key must be a word{hint}")
}
