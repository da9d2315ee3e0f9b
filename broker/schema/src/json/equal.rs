//! Whether a rule of the reader and a rule of the writer say the same, keyword by keyword.

use std::collections::BTreeSet;

use super::Schema;
use super::compile::TRUE;
use super::rule::{Id, Rule};
use crate::Difference;
use crate::comparison::Budget;

pub(super) fn is_equal(
    reader: &Schema,
    writer: &Schema,
    pair: (Id, Id),
    budget: &mut Budget,
) -> Result<bool, Difference> {
    let (mut open, mut seen) = (vec![pair], BTreeSet::new());
    while let Some(pair) = open.pop() {
        if !seen.insert(pair) {
            continue;
        }
        let (a, b) = (reader.rule(pair.0), writer.rule(pair.1));
        // For `unevaluatedProperties`, a keyword that allows everything differs from an absent one.
        if std::mem::discriminant(a) != std::mem::discriminant(b)
            || (pair.0 == TRUE) != (pair.1 == TRUE)
        {
            return budget.spend(1, 0).map(|()| false);
        }
        let (parts, others) = (parts(a), parts(b));
        budget.spend(
            parts.len() + others.len() + reader.weight(pair.0).min(writer.weight(pair.1)),
            0,
        )?;
        // The target of such a keyword may be anywhere in the schema or its imports.
        if matches!(
            a,
            Rule::Opaque {
                keyword: "$dynamicRef" | "$recursiveRef",
                ..
            }
        ) && reader.identity != writer.identity
        {
            return Ok(false);
        }
        if parts.len() != others.len() || !has_equal_settings(a, b) {
            return Ok(false);
        }
        open.extend(parts.into_iter().zip(others));
    }
    Ok(true)
}

fn parts(rule: &Rule) -> Vec<Id> {
    match rule {
        Rule::Properties(properties) => {
            let by_pattern = properties.patterns.iter().map(|(_, rule)| rule);
            properties
                .named
                .values()
                .chain(by_pattern)
                .chain([&properties.others])
                .copied()
                .collect()
        }
        Rule::Items { first, rest } => first.iter().chain([rest]).copied().collect(),
        Rule::Opaque { parts, .. } => parts.clone(),
        _ => rule.operands(),
    }
}

fn has_equal_settings(a: &Rule, b: &Rule) -> bool {
    match (a, b) {
        (Rule::Types(a), Rule::Types(b)) => a == b,
        (Rule::Values(a), Rule::Values(b)) => a == b,
        (Rule::Bound(a), Rule::Bound(b)) => a == b,
        (Rule::MultipleOf(a), Rule::MultipleOf(b)) => a == b,
        (Rule::Pattern(a), Rule::Pattern(b)) => a.text == b.text,
        (Rule::Required(a), Rule::Required(b)) => a == b,
        (Rule::Properties(a), Rule::Properties(b)) => {
            let mut patterns = a.patterns.iter().zip(&b.patterns);
            a.named.keys().eq(b.named.keys()) && patterns.all(|(a, b)| a.0.text == b.0.text)
        }
        (
            Rule::Opaque { keyword, value, .. },
            Rule::Opaque {
                keyword: other,
                value: others,
                ..
            },
        ) => keyword == other && value == others,
        _ => true,
    }
}
