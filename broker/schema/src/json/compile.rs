//! From a document to its [`Rule`]s. A list of open subschemas takes the place of recursion, so a chain of `$ref` needs no stack.

use std::cmp::Ordering::{self, Greater, Less};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use referencing::{Draft, Registry, Resolver};
use serde_json::{Map, Value, json};

use super::pattern::{self, Collector};
use super::rule::{Bound, Id, Properties, Rule, Types};
use super::{BASE, unresolved};
use crate::Invalid;

/// `$ref`, `allOf`, `anyOf`, `oneOf` and `not` in a row, without a step into the value.
const CHAIN_MAX: usize = 64;
/// The rule in place of an absent subschema. It accepts everything.
pub(super) const TRUE: Id = 0;

const BOUNDS: [(&str, Types, Ordering); 10] = [
    ("minimum", Types::NUMBER, Greater),
    ("maximum", Types::NUMBER, Less),
    ("exclusiveMinimum", Types::NUMBER, Greater),
    ("exclusiveMaximum", Types::NUMBER, Less),
    ("minLength", Types::STRING, Greater),
    ("maxLength", Types::STRING, Less),
    ("minItems", Types::ARRAY, Greater),
    ("maxItems", Types::ARRAY, Less),
    ("minProperties", Types::OBJECT, Greater),
    ("maxProperties", Types::OBJECT, Less),
];

pub(super) struct Compiled {
    pub(super) rules: Vec<Rule>,
    pub(super) root: Id,
    pub(super) patterns: Arc<pattern::Set>,
    pub(super) defaults: Defaults,
}

/// For a [`Rule::Required`], the properties of its object that have a `default`.
pub(super) type Defaults = BTreeMap<Id, BTreeSet<String>>;

struct Compiler<'r> {
    rules: Vec<Rule>,
    patterns: Collector,
    defaults: Defaults,
    /// By the address of the subschema.
    ids: BTreeMap<*const Value, Id>,
    open: Vec<(Id, Object<'r>)>,
}

/// A schema object, and where it stands.
struct Object<'r> {
    members: &'r Map<String, Value>,
    resolver: Resolver<'r>,
    draft: Draft,
}

pub(super) fn compile(registry: &Registry<'_>) -> Result<Compiled, Invalid> {
    let base = referencing::uri::from_str(BASE).map_err(unresolved)?;
    let (document, resolver, draft) = registry
        .resolver(base)
        .lookup("")
        .map_err(unresolved)?
        .into_inner();
    let mut compiler = Compiler {
        rules: vec![Rule::All(Vec::new())],
        patterns: Collector::default(),
        defaults: Defaults::new(),
        ids: BTreeMap::new(),
        open: Vec::new(),
    };
    let resolver = resolver
        .in_subresource(draft.create_resource_ref(document))
        .map_err(unresolved)?;
    let root = compiler.schema(document, resolver, draft)?;
    while let Some((id, object)) = compiler.open.pop() {
        let parts = compiler.keywords(&object)?;
        if let Some(rule) = compiler.rules.get_mut(id) {
            *rule = Rule::All(parts);
        }
    }
    let mut heights = vec![None; compiler.rules.len()];
    for id in 0..heights.len() {
        height(&compiler.rules, id, &mut heights, 0)?;
    }
    Ok(Compiled {
        rules: compiler.rules,
        root,
        patterns: compiler.patterns.finish(),
        defaults: compiler.defaults,
    })
}

/// The longest chain of operands below a rule. A cycle is a chain without end.
fn height(
    rules: &[Rule],
    id: Id,
    heights: &mut [Option<usize>],
    above: usize,
) -> Result<usize, Invalid> {
    let known = heights.get(id).copied().flatten();
    if above + known.unwrap_or(0) > CHAIN_MAX {
        return Err(Invalid::new(format!(
            "$ref, allOf, anyOf, oneOf and not form a cycle, or a chain of more than {CHAIN_MAX}"
        )));
    }
    if let Some(known) = known {
        return Ok(known);
    }
    let mut highest = 0;
    for operand in rules.get(id).map(Rule::operands).unwrap_or_default() {
        highest = highest.max(1 + height(rules, operand, heights, above + 1)?);
    }
    if let Some(slot) = heights.get_mut(id) {
        *slot = Some(highest);
    }
    Ok(highest)
}

impl<'r> Object<'r> {
    /// `None` also for a keyword that this draft does not have.
    fn get(&self, keyword: &str) -> Option<&'r Value> {
        self.members
            .get(keyword)
            .filter(|_| self.draft.is_known_keyword(keyword))
    }

    fn entries(&self, keyword: &str) -> impl Iterator<Item = (&'r String, &'r Value)> + use<'r> {
        self.get(keyword)
            .and_then(Value::as_object)
            .into_iter()
            .flatten()
    }

    fn defaulted(&self) -> BTreeSet<String> {
        let properties = self.entries("properties");
        let defaulted = properties.filter(|(_, schema)| schema.get("default").is_some());
        defaulted.map(|(name, _)| name.clone()).collect()
    }
}

impl<'r> Compiler<'r> {
    fn schema(
        &mut self,
        value: &'r Value,
        resolver: Resolver<'r>,
        draft: Draft,
    ) -> Result<Id, Invalid> {
        let members = match value {
            Value::Object(members) => members,
            Value::Bool(true) => return Ok(self.add(Rule::All(Vec::new()))),
            Value::Bool(false) => return Ok(self.add(Rule::Types(Types::NONE))),
            _ => {
                return Err(Invalid::new(format!(
                    "{value} is not a schema; write an object or a boolean"
                )));
            }
        };
        if let Some(id) = self.ids.get(&std::ptr::from_ref(value)) {
            return Ok(*id);
        }
        let id = self.add(Rule::All(Vec::new()));
        self.ids.insert(value, id);
        let draft = if draft == Draft::Unknown {
            Draft::Draft7
        } else {
            draft
        };
        self.open.push((
            id,
            Object {
                members,
                resolver,
                draft,
            },
        ));
        Ok(id)
    }

    fn child(&mut self, parent: &Object<'r>, value: &'r Value) -> Result<Id, Invalid> {
        let draft = parent.draft.detect(value);
        let resolver = parent
            .resolver
            .in_subresource(draft.create_resource_ref(value));
        self.schema(value, resolver.map_err(unresolved)?, draft)
    }

    fn child_or_true(&mut self, parent: &Object<'r>, keyword: &str) -> Result<Id, Invalid> {
        parent
            .get(keyword)
            .map_or(Ok(TRUE), |value| self.child(parent, value))
    }

    fn children(&mut self, parent: &Object<'r>, keyword: &str) -> Result<Option<Vec<Id>>, Invalid> {
        let values = parent.get(keyword).and_then(Value::as_array);
        values
            .map(|values| {
                values
                    .iter()
                    .map(|value| self.child(parent, value))
                    .collect()
            })
            .transpose()
    }

    fn target(&mut self, object: &Object<'r>, keyword: &str) -> Result<Option<Id>, Invalid> {
        let Some(reference) = object.get(keyword).and_then(Value::as_str) else {
            return Ok(None);
        };
        let (value, resolver, draft) = object
            .resolver
            .lookup(reference)
            .map_err(unresolved)?
            .into_inner();
        self.schema(value, resolver, draft).map(Some)
    }

    fn keywords(&mut self, object: &Object<'r>) -> Result<Vec<Id>, Invalid> {
        let mut parts: Vec<Id> = self.target(object, "$ref")?.into_iter().collect();
        // Up to draft 7 a `$ref` hides the keywords beside it.
        if !parts.is_empty() && object.draft <= Draft::Draft7 {
            return Ok(parts);
        }
        let mut rules = assertions(object, &mut self.patterns);
        rules.extend(self.properties(object)?);
        rules.extend(self.items(object)?);
        rules.extend(self.children(object, "anyOf")?.map(Rule::Any));
        if let Some(branches) = self.children(object, "oneOf")? {
            let branches = branches
                .into_iter()
                .map(|branch| (branch, self.add(Rule::Not(branch))));
            rules.push(Rule::One(branches.collect()));
        }
        if let Some(value) = object.get("not") {
            rules.push(Rule::Not(self.child(object, value)?));
        }
        rules.extend(self.opaque(object)?);
        for rule in rules {
            if matches!(rule, Rule::Required(_)) {
                self.defaults.insert(self.rules.len(), object.defaulted());
            }
            parts.push(self.add(rule));
        }
        parts.extend(self.children(object, "allOf")?.unwrap_or_default());
        for keyword in ["unevaluatedProperties", "unevaluatedItems"] {
            if let Some(value) = object.get(keyword) {
                // Its meaning depends on every keyword beside it.
                let own = [parts.as_slice(), &[self.child(object, value)?]].concat();
                parts.push(self.add(opaque(keyword, Value::Null, own)));
            }
        }
        Ok(parts)
    }

    fn properties(&mut self, object: &Object<'r>) -> Result<Option<Rule>, Invalid> {
        let mut properties = Properties {
            named: BTreeMap::new(),
            patterns: Vec::new(),
            others: self.child_or_true(object, "additionalProperties")?,
        };
        for (name, value) in object.entries("properties") {
            properties
                .named
                .insert(name.clone(), self.child(object, value)?);
        }
        for (pattern, value) in object.entries("patternProperties") {
            properties
                .patterns
                .push((self.patterns.pattern(pattern), self.child(object, value)?));
        }
        let keywords = ["properties", "patternProperties", "additionalProperties"];
        let is_given = keywords.iter().any(|keyword| object.get(keyword).is_some());
        Ok(is_given.then_some(Rule::Properties(properties)))
    }

    fn items(&mut self, object: &Object<'r>) -> Result<Option<Rule>, Invalid> {
        let (first, rest) = match (
            self.children(object, "items")?,
            self.children(object, "prefixItems")?,
        ) {
            (Some(first), _) => (first, self.child_or_true(object, "additionalItems")?),
            (None, None) if object.get("items").is_none() => return Ok(None),
            (None, first) => (
                first.unwrap_or_default(),
                self.child_or_true(object, "items")?,
            ),
        };
        Ok(Some(Rule::Items { first, rest }))
    }

    fn opaque(&mut self, object: &Object<'r>) -> Result<Vec<Rule>, Invalid> {
        let mut rules = Vec::new();
        let groups: [(&str, &[&str], Value); 3] = [
            ("if", &["if", "then", "else"], Value::Null),
            (
                "contains",
                &["contains"],
                json!([object.get("minContains"), object.get("maxContains")]),
            ),
            ("propertyNames", &["propertyNames"], Value::Null),
        ];
        for (keyword, subschemas, settings) in groups {
            if object.get(keyword).is_some() {
                let parts = subschemas
                    .iter()
                    .map(|keyword| self.child_or_true(object, keyword));
                rules.push(opaque(keyword, settings, parts.collect::<Result<_, _>>()?));
            }
        }
        for keyword in ["dependencies", "dependentRequired", "dependentSchemas"] {
            for (name, value) in object.entries(keyword) {
                rules.push(match value {
                    Value::Array(required) => opaque(keyword, json!([name, required]), Vec::new()),
                    _ => opaque(keyword, json!([name]), vec![self.child(object, value)?]),
                });
            }
        }
        for keyword in ["$dynamicRef", "$recursiveRef"] {
            if let Some(target) = self.target(object, keyword)? {
                rules.push(opaque(keyword, json!(object.get(keyword)), vec![target]));
            }
        }
        Ok(rules)
    }

    fn add(&mut self, rule: Rule) -> Id {
        self.rules.push(rule);
        self.rules.len() - 1
    }
}

fn opaque(keyword: &'static str, value: Value, parts: Vec<Id>) -> Rule {
    Rule::Opaque {
        keyword,
        value,
        parts,
    }
}

/// The keywords without subschemas. One whose value has a wrong type is left out; the meta-schema refuses it in a new schema.
fn assertions(object: &Object<'_>, patterns: &mut Collector) -> Vec<Rule> {
    let mut rules = Vec::new();
    if let Some(given) = object.get("type") {
        let names = given
            .as_array()
            .map_or_else(|| std::slice::from_ref(given), Vec::as_slice);
        let types = names
            .iter()
            .map(|name| name.as_str().and_then(Types::named).unwrap_or(Types::ALL));
        rules.push(Rule::Types(types.fold(Types::NONE, Types::or)));
    }
    rules.extend(
        object
            .get("enum")
            .and_then(Value::as_array)
            .cloned()
            .map(Rule::Values),
    );
    rules.extend(
        object
            .get("const")
            .map(|value| Rule::Values(vec![value.clone()])),
    );
    for (keyword, of, side) in BOUNDS {
        if let Some(limit) = object.get(keyword).and_then(Value::as_number) {
            // Draft 4 has a flag beside the limit.
            let flag = if side == Greater {
                "exclusiveMinimum"
            } else {
                "exclusiveMaximum"
            };
            let is_flagged =
                of == Types::NUMBER && object.members.get(flag) == Some(&Value::Bool(true));
            rules.push(Rule::Bound(Bound {
                keyword,
                of,
                side,
                limit: limit.clone(),
                is_exclusive: keyword == flag || is_flagged,
            }));
        }
    }
    rules.extend(
        object
            .get("multipleOf")
            .and_then(Value::as_number)
            .cloned()
            .map(Rule::MultipleOf),
    );
    rules.extend(
        object
            .get("pattern")
            .and_then(Value::as_str)
            .map(|text| patterns.pattern(text))
            .map(Rule::Pattern),
    );
    if object.get("uniqueItems") == Some(&Value::Bool(true)) {
        rules.push(Rule::Unique);
    }
    if let Some(names) = object.get("required").and_then(Value::as_array) {
        rules.push(Rule::Required(
            names
                .iter()
                .filter_map(Value::as_str)
                .map(str::to_owned)
                .collect(),
        ));
    }
    rules
}
