//! Whether one value of an `enum` or a `const` passes a rule.

use serde_json::{Map, Number, Value};

use super::Schema;
use super::rule::{self, Id, Properties, Rule, Types};
use crate::Difference;
use crate::comparison::Budget;

/// In this order, "and" is the minimum and "or" the maximum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Verdict {
    Fails,
    /// It depends on an opaque keyword, or on a pattern that cannot be evaluated.
    Unknown,
    Passes,
}

pub(super) struct Evaluation<'a> {
    pub(super) schema: &'a Schema,
    pub(super) budget: &'a mut Budget,
}

impl From<Option<bool>> for Verdict {
    fn from(passes: Option<bool>) -> Self {
        passes.map_or(Self::Unknown, |passes| {
            if passes { Self::Passes } else { Self::Fails }
        })
    }
}

impl Evaluation<'_> {
    pub(super) fn of<'v>(
        &mut self,
        pairs: impl IntoIterator<Item = (Id, &'v Value)>,
        depth: usize,
    ) -> Result<Verdict, Difference> {
        let mut all = Verdict::Passes;
        for (id, value) in pairs {
            all = all.min(self.rule(id, value, depth + 1)?);
            if all == Verdict::Fails {
                break;
            }
        }
        Ok(all)
    }

    fn rule(&mut self, id: Id, value: &Value, depth: usize) -> Result<Verdict, Difference> {
        self.budget.spend(
            self.schema.weight(id) + value.as_str().map_or(0, str::len) / 512,
            depth,
        )?;
        let rule = self.schema.rule(id);
        let passes = match (rule, value) {
            (Rule::All(parts), _) => {
                return self.of(parts.iter().map(|part| (*part, value)), depth);
            }
            (Rule::Any(_) | Rule::One(_) | Rule::Not(_), _) => self.choice(rule, value, depth)?,
            (Rule::Types(types), _) => Some(types.meets(Types::of(value))),
            (Rule::Values(values), _) => Some(values.iter().any(|allowed| is_same(allowed, value))),
            (Rule::Bound(bound), _) if bound.of.meets(Types::of(value)) => {
                Some(bound.allows(&measure(value)))
            }
            (Rule::MultipleOf(of), Value::Number(number)) => Some(rule::is_multiple(number, of)),
            (Rule::Pattern(pattern), Value::String(text)) => {
                self.budget.spend(pattern.cost(text), depth)?;
                pattern.matches(text).ok()
            }
            (Rule::Unique, Value::Array(items)) => (items.len() < 2).then_some(true),
            (Rule::Required(names), Value::Object(members)) => {
                Some(names.iter().all(|name| members.contains_key(name)))
            }
            (Rule::Properties(properties), Value::Object(members)) => {
                return self.members(properties, members, depth);
            }
            (Rule::Items { first, rest }, Value::Array(items)) => {
                return self.of(
                    first
                        .iter()
                        .chain(std::iter::repeat(rest))
                        .copied()
                        .zip(items),
                    depth,
                );
            }
            (Rule::Opaque { .. }, _) => None,
            _ => Some(true),
        };
        Ok(passes.into())
    }

    fn choice(
        &mut self,
        rule: &Rule,
        value: &Value,
        depth: usize,
    ) -> Result<Option<bool>, Difference> {
        let (mut passed, mut unknown) = (0, 0);
        for branch in rule.operands() {
            match self.rule(branch, value, depth + 1)? {
                Verdict::Passes => passed += 1,
                Verdict::Unknown => unknown += 1,
                Verdict::Fails => {}
            }
        }
        Ok(match rule {
            Rule::Any(_) if passed > 0 => Some(true),
            _ if unknown > 0 => None,
            Rule::Not(_) => Some(passed == 0),
            _ => Some(passed == 1),
        })
    }

    fn members(
        &mut self,
        properties: &Properties,
        members: &Map<String, Value>,
        depth: usize,
    ) -> Result<Verdict, Difference> {
        let mut all = Verdict::Passes;
        for (name, value) in members {
            all = all.min(match rules_for(properties, name, self.budget)? {
                Some(rules) => self.of(rules.into_iter().map(|rule| (rule, value)), depth)?,
                None => Verdict::Unknown,
            });
        }
        Ok(all)
    }
}

/// [`Properties::rules_for`], within the budget.
pub(super) fn rules_for(
    properties: &Properties,
    name: &str,
    budget: &mut Budget,
) -> Result<Option<Vec<Id>>, Difference> {
    let searching = name.len() / 512;
    let matching: usize = properties
        .patterns
        .iter()
        .map(|(pattern, _)| pattern.cost(name))
        .sum();
    budget.spend(1 + searching + matching, 0)?;
    Ok(properties.rules_for(name))
}

pub(super) fn measure(value: &Value) -> Number {
    match value {
        Value::Number(number) => number.clone(),
        Value::String(text) => text.chars().count().into(),
        Value::Array(items) => items.len().into(),
        Value::Object(members) => members.len().into(),
        Value::Null | Value::Bool(_) => 0.into(),
    }
}

/// 1 and 1.0 are the same value.
pub(super) fn is_same(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => rule::compare(a, b).is_eq(),
        (Value::Array(a), Value::Array(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_same(a, b))
        }
        (Value::Object(a), Value::Object(b)) => {
            a.len() == b.len()
                && a.iter()
                    .all(|(name, a)| b.get(name).is_some_and(|b| is_same(a, b)))
        }
        _ => a == b,
    }
}
