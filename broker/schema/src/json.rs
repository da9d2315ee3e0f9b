//! JSON Schemas, drafts 4 to 2020-12. A schema without `$schema` is of draft 7, as in Confluent's registry.
//!
//! A schema is compiled into [`Rule`]s, each of which a value passes or fails by itself. `compare` proves from the writer's
//! rules that every value passes the reader's. What it cannot prove counts as a difference.

mod compare;
mod compile;
mod disjoint;
mod equal;
mod evaluate;
mod imports;
mod members;
mod meta;
mod pattern;
mod rule;
mod unevaluated;
mod validate;

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;

use model::schema::Policy;
use referencing::{Draft, Registry};
use serde_json::Value;

use crate::{Difference, Invalid, Rules, Source, parse_json};
use imports::Imports;
use rule::{Id, Rule};

/// The URI of a schema that has no `$id`. With its own default, the resolver would hide why a reference has failed.
const BASE: &str = "registry:///";

#[derive(Debug)]
pub(crate) struct Schema {
    /// Without white space.
    text: String,
    document: Value,
    /// A hash of the document and its imports.
    identity: u64,
    rules: Vec<Rule>,
    /// [`Rule::weight`] of each rule.
    weights: Vec<usize>,
    root: Id,
    patterns: Arc<pattern::Set>,
    defaults: compile::Defaults,
}

impl Schema {
    pub(crate) fn parse(source: Source<'_>) -> Result<Self, Invalid> {
        let mut document = parse_json(source.text)?;
        let draft = draft_of(&document);
        if source.rules == Rules::New {
            meta::check(&document, draft)?;
        }
        imports::check_uris(&document, 0)?;
        imports::escape_fragments(&mut document);
        let mut identity = DefaultHasher::new();
        document.hash(&mut identity);
        source
            .imports
            .iter()
            .for_each(|import| import.text.hash(&mut identity));
        let registry = Registry::new()
            .retriever(Imports::parse(source.imports, &document)?)
            .draft(draft);
        let registry = registry.add(BASE, draft.create_resource_ref(&document));
        let registry = registry
            .and_then(|registry| registry.prepare())
            .map_err(unresolved)?;
        let compiled = compile::compile(&registry)?;
        drop(registry);
        Ok(Self {
            text: without_white_space(source.text),
            document,
            identity: identity.finish(),
            weights: compiled.rules.iter().map(Rule::weight).collect(),
            rules: compiled.rules,
            root: compiled.root,
            patterns: compiled.patterns,
            defaults: compiled.defaults,
        })
    }

    pub(crate) fn compile_patterns(&self) -> usize {
        self.patterns.compiled_bytes()
    }

    pub(crate) fn pattern_weight(&self) -> usize {
        self.patterns.weight()
    }

    pub(crate) fn uncheckable(&self) -> Option<String> {
        self.patterns.uncheckable()
    }

    pub(crate) fn canonical(&self) -> String {
        self.text.clone()
    }

    pub(crate) fn normalized(&self) -> String {
        let mut document = self.document.clone();
        document.sort_all_objects();
        document.to_string()
    }

    pub(crate) fn reads(&self, writer: &Self, policy: Policy) -> Result<(), Difference> {
        compare::reads(self, writer, policy)
    }

    fn weight(&self, id: Id) -> usize {
        self.weights.get(id).copied().unwrap_or_default()
    }

    #[expect(clippy::indexing_slicing, reason = "only the compiler makes ids")]
    fn rule(&self, id: Id) -> &Rule {
        &self.rules[id]
    }
}

fn draft_of(document: &Value) -> Draft {
    match Draft::Draft7.detect(document) {
        draft @ (Draft::Draft4 | Draft::Draft6 | Draft::Draft201909 | Draft::Draft202012) => draft,
        _ => Draft::Draft7,
    }
}

fn unresolved(error: referencing::Error) -> Invalid {
    Invalid::new(error.to_string().replace(BASE, ""))
}

/// `text` is JSON. Keys keep their order and numbers their digits.
fn without_white_space(text: &str) -> String {
    let (mut is_in_string, mut is_escaped) = (false, false);
    let is_kept = |c: &char| {
        is_in_string ^= *c == '"' && !is_escaped;
        is_escaped = *c == '\\' && !is_escaped;
        is_in_string || !c.is_ascii_whitespace()
    };
    text.chars().filter(is_kept).collect()
}
