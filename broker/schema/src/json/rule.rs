//! The rules of a JSON Schema, without its annotations and without the differences between drafts.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde_json::{Number, Value};

use super::pattern::Pattern;

/// An index into the rules of one schema.
pub(super) type Id = usize;

#[derive(Debug)]
pub(super) enum Rule {
    /// A schema object, `allOf` or `$ref`. Without parts it accepts everything.
    All(Vec<Id>),
    Any(Vec<Id>),
    /// Each branch with its negation.
    One(Vec<(Id, Id)>),
    Not(Id),
    /// Without a type it accepts nothing.
    Types(Types),
    /// `enum` or `const`.
    Values(Vec<Value>),
    Bound(Bound),
    MultipleOf(Number),
    Pattern(Pattern),
    Unique,
    Required(BTreeSet<String>),
    Properties(Properties),
    Items {
        first: Vec<Id>,
        rest: Id,
    },
    /// A keyword that is only ever compared for equality. `value` has its settings, and `parts` its subschemas.
    Opaque {
        keyword: &'static str,
        value: Value,
        parts: Vec<Id>,
    },
}

/// A set of JSON types. Numbers are split into integers and fractions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Types(u8);

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Bound {
    pub(super) keyword: &'static str,
    /// Numbers by their value; strings, arrays and objects by their length.
    pub(super) of: Types,
    /// Where the allowed values are, seen from the limit.
    pub(super) side: Ordering,
    pub(super) limit: Number,
    pub(super) is_exclusive: bool,
}

#[derive(Debug)]
pub(super) struct Properties {
    pub(super) named: BTreeMap<String, Id>,
    pub(super) patterns: Vec<(Pattern, Id)>,
    pub(super) others: Id,
}

impl Types {
    pub(super) const NONE: Self = Self(0);
    pub(super) const INTEGER: Self = Self(4);
    pub(super) const FRACTION: Self = Self(8);
    pub(super) const NUMBER: Self = Self(12);
    pub(super) const STRING: Self = Self(16);
    pub(super) const ARRAY: Self = Self(32);
    pub(super) const OBJECT: Self = Self(64);
    pub(super) const ALL: Self = Self(127);
    const NAMES: [(&str, Self); 7] = [
        ("null", Self(1)),
        ("boolean", Self(2)),
        ("number", Self::NUMBER),
        ("integer", Self::INTEGER),
        ("string", Self::STRING),
        ("array", Self::ARRAY),
        ("object", Self::OBJECT),
    ];

    pub(super) fn named(name: &str) -> Option<Self> {
        Some(Self::NAMES.iter().find(|(known, _)| *known == name)?.1)
    }

    pub(super) fn of(value: &Value) -> Self {
        match value {
            Value::Null => Self(1),
            Value::Bool(_) => Self(2),
            Value::Number(number) if float(number).fract() == 0.0 => Self::INTEGER,
            Value::Number(_) => Self::FRACTION,
            Value::String(_) => Self::STRING,
            Value::Array(_) => Self::ARRAY,
            Value::Object(_) => Self::OBJECT,
        }
    }

    pub(super) fn and(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    pub(super) fn or(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub(super) fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    pub(super) fn meets(self, other: Self) -> bool {
        self.and(other) != Self::NONE
    }

    pub(super) fn each(self) -> impl Iterator<Item = Self> {
        (0..7)
            .map(|bit| Self(1 << bit))
            .filter(move |one| self.meets(*one))
    }
}

impl fmt::Display for Types {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_listed = |types: Self| match types {
            Self::NUMBER => self.meets(Self::FRACTION),
            Self::INTEGER => self.and(Self::NUMBER) == Self::INTEGER,
            _ => self.meets(types),
        };
        let names = Self::NAMES.iter().filter(|(_, types)| is_listed(*types));
        f.write_str(&names.map(|(name, _)| *name).collect::<Vec<_>>().join(", "))
    }
}

impl Rule {
    /// The types of the values that can fail this rule.
    pub(super) fn concerns(&self) -> Types {
        match self {
            Self::Bound(bound) => bound.of,
            Self::MultipleOf(_) => Types::NUMBER,
            Self::Pattern(_) => Types::STRING,
            Self::Unique | Self::Items { .. } => Types::ARRAY,
            Self::Required(_) | Self::Properties(_) => Types::OBJECT,
            _ => Types::ALL,
        }
    }

    /// The steps that one look at this rule's names and values counts for.
    pub(super) fn weight(&self) -> usize {
        let names =
            |names: &mut dyn Iterator<Item = &String>| names.map(|name| 8 + name.len()).sum();
        let bytes: usize = match self {
            Self::Values(values) => values.iter().map(|value| 8 + value.to_string().len()).sum(),
            Self::Opaque { value, .. } => value.to_string().len(),
            Self::Pattern(pattern) => pattern.text.len(),
            Self::Required(required) => names(&mut required.iter()),
            Self::Properties(own) => names(
                &mut own
                    .named
                    .keys()
                    .chain(own.patterns.iter().map(|(pattern, _)| &pattern.text)),
            ),
            _ => 0,
        };
        1 + bytes / 512
    }

    /// The rules that are applied to the same value as this one.
    pub(super) fn operands(&self) -> Vec<Id> {
        match self {
            Self::All(parts) | Self::Any(parts) => parts.clone(),
            Self::One(branches) => branches.iter().map(|(branch, _)| *branch).collect(),
            Self::Not(part) => vec![*part],
            _ => Vec::new(),
        }
    }
}

impl Bound {
    pub(super) fn allows(&self, measure: &Number) -> bool {
        let side = compare(measure, &self.limit);
        side == self.side || (side == Ordering::Equal && !self.is_exclusive)
    }

    /// Whether `other` allows everything that this bound allows.
    pub(super) fn implies(&self, other: &Self) -> bool {
        let is_same = self.is_exclusive && compare(&self.limit, &other.limit) == Ordering::Equal;
        (self.of, self.side) == (other.of, other.side) && (is_same || other.allows(&self.limit))
    }
}

impl Properties {
    /// The rules for the property `name`. `None` if a pattern cannot be evaluated.
    pub(super) fn rules_for(&self, name: &str) -> Option<Vec<Id>> {
        let mut rules: Vec<Id> = self.named.get(name).copied().into_iter().collect();
        for (pattern, rule) in &self.patterns {
            if pattern.matches(name).ok()? {
                rules.push(*rule);
            }
        }
        Some(if rules.is_empty() {
            vec![self.others]
        } else {
            rules
        })
    }

    pub(super) fn pattern(&self, text: &str) -> Option<Id> {
        Some(
            self.patterns
                .iter()
                .find(|(pattern, _)| pattern.text == text)?
                .1,
        )
    }
}

pub(super) fn compare(a: &Number, b: &Number) -> Ordering {
    match a.as_i128().zip(b.as_i128()) {
        Some((a, b)) => a.cmp(&b),
        None => float(a).partial_cmp(&float(b)).unwrap_or(Ordering::Equal),
    }
}

pub(super) fn is_multiple(number: &Number, of: &Number) -> bool {
    match number.as_i128().zip(of.as_i128()) {
        Some((number, of)) => number.checked_rem(of) == Some(0),
        None => {
            let quotient = float(number) / float(of);
            (quotient - quotient.round()).abs() <= quotient.abs() * f64::EPSILON * 4.0
        }
    }
}

fn float(number: &Number) -> f64 {
    number.as_f64().unwrap_or_default()
}
