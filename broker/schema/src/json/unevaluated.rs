//! `unevaluatedProperties` and `unevaluatedItems`: the members and items that no keyword beside them has looked at.

use serde_json::Value;

use super::compile::TRUE;
use super::rule::{Id, Rule};
use super::validate::{Outcome, Validation, is_triggered};

impl Validation<'_> {
    /// `value` is an object or an array, and has passed the rules `beside`.
    pub(super) fn unevaluated(&mut self, beside: &[Id], rest: Id, value: &Value) -> Outcome {
        let children: Vec<(String, &Value)> = match value {
            Value::Object(members) => members
                .iter()
                .map(|(name, member)| (name.clone(), member))
                .collect(),
            Value::Array(items) => items
                .iter()
                .enumerate()
                .map(|(index, item)| (index.to_string(), item))
                .collect(),
            _ => Vec::new(),
        };
        self.spend(children.iter().map(|(name, _)| 1 + name.len() / 64).sum())?;
        let mut evaluated = vec![false; children.len()];
        beside
            .iter()
            .try_for_each(|id| self.mark(*id, value, &mut evaluated))?;
        let mut left = children
            .into_iter()
            .zip(evaluated)
            .filter(|(_, is_evaluated)| !is_evaluated);
        left.try_for_each(|((name, child), _)| {
            self.apply(rest, child).map_err(|found| found.at(name))
        })
    }

    /// Marks the children that a rule evaluates, which `value` has passed.
    fn mark(&mut self, id: Id, value: &Value, evaluated: &mut [bool]) -> Outcome {
        self.spend(evaluated.len() / 8)?;
        self.deeper(id, |this| match (this.schema.rule(id), value) {
            (Rule::All(parts), _) => parts
                .iter()
                .try_for_each(|part| this.mark(*part, value, evaluated)),
            (rule @ (Rule::Any(_) | Rule::One(_)), _) => {
                rule.operands().into_iter().try_for_each(|branch| {
                    if this.passes(branch, value)? {
                        this.mark(branch, value, evaluated)
                    } else {
                        Ok(())
                    }
                })
            }
            (Rule::Properties(properties), Value::Object(members)) => {
                for (name, mark) in members.keys().zip(evaluated) {
                    *mark |= properties.others != TRUE || properties.named.contains_key(name);
                    for (pattern, _) in &properties.patterns {
                        *mark |= this.matches(pattern, name)?;
                    }
                }
                Ok(())
            }
            (Rule::Items { first, rest }, Value::Array(_)) => {
                let count = if *rest == TRUE {
                    first.len()
                } else {
                    usize::MAX
                };
                evaluated
                    .iter_mut()
                    .take(count)
                    .for_each(|mark| *mark = true);
                Ok(())
            }
            (
                Rule::Opaque {
                    keyword,
                    value: settings,
                    parts,
                },
                _,
            ) => this.mark_by(keyword, settings, parts, value, evaluated),
            _ => Ok(()),
        })
    }

    fn mark_by(
        &mut self,
        keyword: &str,
        settings: &Value,
        parts: &[Id],
        value: &Value,
        evaluated: &mut [bool],
    ) -> Outcome {
        match (keyword, parts, value) {
            ("if", [condition, then, otherwise], _) => match self.passes(*condition, value)? {
                true => [condition, then]
                    .into_iter()
                    .try_for_each(|id| self.mark(*id, value, evaluated))?,
                false => self.mark(*otherwise, value, evaluated)?,
            },
            ("contains", [id], Value::Array(items)) => {
                for (item, mark) in items.iter().zip(evaluated) {
                    *mark |= self.passes(*id, item)?;
                }
            }
            ("dependencies" | "dependentSchemas", [id], _) if is_triggered(settings, value) => {
                self.mark(*id, value, evaluated)?
            }
            ("$dynamicRef" | "$recursiveRef", [id], _) => self.mark(*id, value, evaluated)?,
            ("unevaluatedProperties", _, Value::Object(_))
            | ("unevaluatedItems", _, Value::Array(_)) => evaluated.fill(true),
            _ => {}
        }
        Ok(())
    }
}
