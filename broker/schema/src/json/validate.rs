//! Checks a JSON payload against the compiled rules, within a budget of steps.
//!
//! `format` is an annotation. `$dynamicRef` and `$recursiveRef` lead to their static target.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::Schema;
use super::evaluate::{is_same, measure};
use super::pattern::{Answers, Pattern};
use super::rule::{self, Id, Properties, Rule, Types};
use crate::payload::{JSON_BYTES_MAX, Mismatch, Steps};

/// Rules within each other. One level of a payload takes two or three.
const DEPTH_MAX: usize = 300;

pub(super) struct Validation<'a> {
    pub(super) schema: &'a Schema,
    steps: Steps,
    answers: Answers,
    depth: usize,
    /// While an alternative is tried, a failure needs no description.
    is_trying: bool,
}

pub(super) enum Failure {
    Tried,
    Found(Mismatch),
    /// A limit. It ends the check, also under `not` or `anyOf`.
    Stopped(Mismatch),
}

pub(super) type Outcome = Result<(), Failure>;

impl Schema {
    pub(crate) fn check(&self, payload: &[u8]) -> Result<(), Mismatch> {
        if payload.len() > JSON_BYTES_MAX {
            return Err(Mismatch::new(format!(
                "a JSON payload is checked up to {JSON_BYTES_MAX} bytes"
            )));
        }
        let value = serde_json::from_slice(payload)
            .map_err(|error| Mismatch::new(format!("not JSON: {error}")))?;
        let mut validation = Validation {
            schema: self,
            steps: Steps::of(payload),
            answers: Answers::default(),
            depth: 0,
            is_trying: false,
        };
        match validation.apply(self.root, &value) {
            Ok(()) => Ok(()),
            Err(Failure::Found(found) | Failure::Stopped(found)) => Err(found),
            Err(Failure::Tried) => Err(Mismatch::new("the value does not match")),
        }
    }

    pub(crate) fn record_name(&self) -> Option<String> {
        Some(self.document.get("title")?.as_str()?.to_owned())
    }

    pub(crate) fn has_field(&self, name: &str) -> bool {
        let (mut open, mut seen) = (vec![self.root], BTreeSet::new());
        while let Some(id) = open.pop() {
            match self.rule(id) {
                Rule::Properties(properties) if properties.named.contains_key(name) => return true,
                Rule::Required(names) if names.contains(name) => return true,
                Rule::Not(_) => {}
                rule => open.extend(rule.operands().into_iter().filter(|id| seen.insert(*id))),
            }
        }
        false
    }
}

impl Failure {
    pub(super) fn at(self, segment: impl ToString) -> Self {
        match self {
            Self::Tried => Self::Tried,
            Self::Found(found) => Self::Found(found.at(&segment.to_string())),
            Self::Stopped(found) => Self::Stopped(found.at(&segment.to_string())),
        }
    }
}

impl Validation<'_> {
    pub(super) fn apply(&mut self, id: Id, value: &Value) -> Outcome {
        self.deeper(id, |this| this.rule(this.schema.rule(id), value))
    }

    pub(super) fn deeper(&mut self, id: Id, work: impl FnOnce(&mut Self) -> Outcome) -> Outcome {
        self.spend(self.schema.weight(id))?;
        if self.depth >= DEPTH_MAX {
            return Err(Failure::Stopped(Mismatch::new(format!(
                "the check follows more than {DEPTH_MAX} rules within each other"
            ))));
        }
        self.depth += 1;
        let outcome = work(self);
        self.depth -= 1;
        outcome
    }

    pub(super) fn passes(&mut self, id: Id, value: &Value) -> Result<bool, Failure> {
        let was_trying = std::mem::replace(&mut self.is_trying, true);
        let outcome = self.apply(id, value);
        self.is_trying = was_trying;
        match outcome {
            Err(stopped @ Failure::Stopped(_)) => Err(stopped),
            outcome => Ok(outcome.is_ok()),
        }
    }

    pub(super) fn spend(&mut self, steps: usize) -> Outcome {
        self.steps.spend(steps).map_err(Failure::Stopped)
    }

    pub(super) fn matches(&mut self, pattern: &Pattern, text: &str) -> Result<bool, Failure> {
        self.spend(pattern.cost(text))?;
        self.answers.matches(pattern, text).map_err(|cause| {
            let detail = format!("a pattern cannot be checked: {cause}: {}", pattern.text);
            Failure::Stopped(Mismatch::new(detail))
        })
    }

    fn require(&self, holds: bool, describe: impl FnOnce() -> String) -> Outcome {
        match holds {
            true => Ok(()),
            false if self.is_trying => Err(Failure::Tried),
            false => Err(Failure::Found(Mismatch::new(describe()))),
        }
    }

    fn rule(&mut self, rule: &Rule, value: &Value) -> Outcome {
        match (rule, value) {
            (Rule::All(parts), _) => parts.iter().try_for_each(|part| self.apply(*part, value)),
            (Rule::Any(_) | Rule::One(_) | Rule::Not(_), _) => self.choice(rule, value),
            (Rule::Properties(properties), Value::Object(members)) => {
                self.members(properties, members)
            }
            (Rule::Items { first, rest }, Value::Array(items)) => {
                let rules = first.iter().chain(std::iter::repeat(rest));
                rules
                    .zip(items)
                    .enumerate()
                    .try_for_each(|(index, (id, item))| {
                        self.apply(*id, item).map_err(|found| found.at(index))
                    })
            }
            (
                Rule::Opaque {
                    keyword,
                    value: settings,
                    parts,
                },
                _,
            ) => self.keyword(keyword, settings, parts, value),
            _ => self.assertion(rule, value),
        }
    }

    #[inline(never)]
    fn assertion(&mut self, rule: &Rule, value: &Value) -> Outcome {
        match (rule, value) {
            (Rule::Types(Types::NONE), _) => {
                self.require(false, || "the schema allows no value here".to_owned())
            }
            (Rule::Types(types), _) => self.require(types.meets(Types::of(value)), || {
                format!("expected {types}, found {}", Types::of(value))
            }),
            (Rule::Values(allowed), _) => self
                .require(allowed.iter().any(|one| is_same(one, value)), || {
                    "the value is not one of enum or const".to_owned()
                }),
            (Rule::Bound(bound), _) if bound.of.meets(Types::of(value)) => {
                self.spend(value.as_str().map_or(0, str::len) / 64)?;
                self.require(bound.allows(&measure(value)), || {
                    format!("{} is {}", bound.keyword, bound.limit)
                })
            }
            (Rule::MultipleOf(of), Value::Number(number)) => self
                .require(rule::is_multiple(number, of), || {
                    format!("not a multiple of {of}")
                }),
            (Rule::Pattern(pattern), Value::String(text)) => {
                let matches = self.matches(pattern, text)?;
                self.require(matches, || {
                    format!("the string does not match '{}'", pattern.text)
                })
            }
            (Rule::Unique, Value::Array(items)) => {
                let mut texts = BTreeSet::new();
                for text in items.iter().map(comparable) {
                    self.spend(1 + text.len())?;
                    self.require(texts.insert(text), || "two items are equal".to_owned())?;
                }
                Ok(())
            }
            (Rule::Required(names), Value::Object(members)) => {
                self.has_all(names.iter().map(String::as_str), members)
            }
            _ => Ok(()),
        }
    }

    fn has_all<'n>(
        &mut self,
        names: impl Iterator<Item = &'n str>,
        members: &Map<String, Value>,
    ) -> Outcome {
        for name in names {
            self.spend(1)?;
            self.require(members.contains_key(name), || {
                "the required property is missing".to_owned()
            })
            .map_err(|found| found.at(name))?;
        }
        Ok(())
    }

    fn choice(&mut self, rule: &Rule, value: &Value) -> Outcome {
        let mut passed = 0;
        for branch in rule.operands() {
            passed += usize::from(self.passes(branch, value)?);
            if passed > 0 && matches!(rule, Rule::Any(_)) {
                return Ok(());
            }
        }
        match rule {
            Rule::Not(_) => self.require(passed == 0, || {
                "the value matches the schema under not".to_owned()
            }),
            Rule::One(_) => self.require(passed == 1, || {
                format!("the value matches {passed} branches of oneOf")
            }),
            _ => self.require(false, || "the value matches no branch of anyOf".to_owned()),
        }
    }

    fn members(&mut self, properties: &Properties, members: &Map<String, Value>) -> Outcome {
        for (name, value) in members {
            self.spend(name.len() / 64)?;
            let named = properties.named.get(name);
            let mut is_known = named.is_some();
            named
                .map_or(Ok(()), |id| self.apply(*id, value))
                .map_err(|found| found.at(name))?;
            for (pattern, id) in &properties.patterns {
                if self.matches(pattern, name)? {
                    is_known = true;
                    self.apply(*id, value).map_err(|found| found.at(name))?;
                }
            }
            if !is_known {
                self.apply(properties.others, value)
                    .map_err(|found| found.at(name))?;
            }
        }
        Ok(())
    }

    /// The forms of `settings` and `parts` are those of `compile`.
    #[inline(never)]
    fn keyword(&mut self, keyword: &str, settings: &Value, parts: &[Id], value: &Value) -> Outcome {
        match (keyword, parts, value) {
            ("if", [condition, then, otherwise], _) => {
                let branch = if self.passes(*condition, value)? {
                    then
                } else {
                    otherwise
                };
                self.apply(*branch, value)
            }
            ("contains", [id], Value::Array(items)) => {
                let mut count = 0.0;
                for item in items {
                    count += f64::from(u8::from(self.passes(*id, item)?));
                }
                let limit = |index: usize, default: f64| {
                    settings
                        .get(index)
                        .and_then(Value::as_f64)
                        .unwrap_or(default)
                };
                self.require(
                    (limit(0, 1.0)..=limit(1, f64::MAX)).contains(&count),
                    || format!("{count} items match contains"),
                )
            }
            ("propertyNames", [id], Value::Object(members)) => {
                members.keys().try_for_each(|name| {
                    self.spend(name.len() / 64)?;
                    self.apply(*id, &name.as_str().into())
                        .map_err(|found| found.at(name))
                })
            }
            (
                "dependencies" | "dependentRequired" | "dependentSchemas",
                _,
                Value::Object(members),
            ) if is_triggered(settings, value) => {
                let required = settings
                    .get(1)
                    .and_then(Value::as_array)
                    .into_iter()
                    .flatten();
                self.has_all(required.filter_map(Value::as_str), members)?;
                parts.iter().try_for_each(|id| self.apply(*id, value))
            }
            ("$dynamicRef" | "$recursiveRef", [target], _) => self.apply(*target, value),
            ("unevaluatedProperties", [beside @ .., id], Value::Object(_))
            | ("unevaluatedItems", [beside @ .., id], Value::Array(_)) => {
                self.unevaluated(beside, *id, value)
            }
            _ => Ok(()),
        }
    }
}

/// Whether the object has the property on which a dependency depends.
pub(super) fn is_triggered(settings: &Value, object: &Value) -> bool {
    settings
        .get(0)
        .and_then(Value::as_str)
        .is_some_and(|name| object.get(name).is_some())
}

/// The same text for equal values.
fn comparable(value: &Value) -> String {
    match value {
        Value::Number(number) => match (number.as_i128(), number.as_f64()) {
            (Some(integer), _) => integer.to_string(),
            // Adding 0 turns -0 into 0.
            (_, float) => (float.unwrap_or_default() + 0.0).to_string(),
        },
        Value::Array(items) => format!(
            "[{}]",
            items.iter().map(comparable).collect::<Vec<_>>().join(",")
        ),
        Value::Object(members) => {
            let sorted: BTreeSet<String> = members
                .iter()
                .map(|(name, value)| format!("{name:?}:{}", comparable(value)))
                .collect();
            format!("{{{}}}", Vec::from_iter(sorted).join(","))
        }
        other => other.to_string(),
    }
}
