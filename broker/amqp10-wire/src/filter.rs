//! Filter expressions (OASIS "AMQP Filter Expressions"), as far as RabbitMQ's streams take them.

mod operand;
pub mod sql;

use operand::Operand;
use sql::Sql;

use crate::message::{Properties, Sections};
use crate::{Items, Value};

/// Fields that one property filter may compare.
pub const FIELDS_MAX: usize = 16;

/// The expressions of one link: one in SQL, or one for the properties and one for the application properties.
#[derive(Clone, Debug, Default)]
pub struct Expressions {
    properties: Vec<(usize, Pattern)>,
    application_properties: Vec<(String, Pattern)>,
    sql: Option<Sql>,
}

/// Why a filter is not applied.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Ignored {
    #[error("it is no filter expression")]
    Unknown,
    #[error("a link has one SQL filter, or one property filter for each section")]
    Repeated,
    #[error("a property filter is a map of 1 to {FIELDS_MAX} known fields with simple values")]
    Fields,
    #[error(transparent)]
    Sql(#[from] sql::Error),
}

/// The parts of a message that a filter evaluates.
#[derive(Clone, Copy, Debug)]
pub struct Subject<'a> {
    pub sections: &'a Sections<'a>,
    pub priority: Option<u8>,
    /// The value of `UTC()`, in milliseconds since 1970.
    pub now_ms: i64,
}

#[derive(Clone, Debug)]
enum Pattern {
    Any,
    Equal(Operand<'static>),
    Prefix(String),
    Suffix(String),
}

impl Expressions {
    /// Adds the value of one entry of a filter set.
    pub fn add(&mut self, filter: Value<'_>) -> Result<(), Ignored> {
        let Value::Described(filter) = filter else {
            return Err(Ignored::Unknown);
        };
        let is = |code, name| filter.descriptor().is(code, name);
        let once = |is_first: bool| is_first.then_some(()).ok_or(Ignored::Repeated);
        match filter.value() {
            Value::String(text) if is(0x120, "amqp:sql-filter") => {
                once(self.is_empty())?;
                self.sql = Some(Sql::parse(text)?);
            }
            Value::Map(fields) if is(0x173, "amqp:properties-filter") => {
                once(self.sql.is_none() && self.properties.is_empty())?;
                let index = |name: &str| Properties::NAMES.iter().position(|known| *known == name);
                self.properties = patterns(fields, index)?;
            }
            Value::Map(fields) if is(0x174, "amqp:application-properties-filter") => {
                once(self.sql.is_none() && self.application_properties.is_empty())?;
                self.application_properties = patterns(fields, |name| Some(name.to_owned()))?;
            }
            _ => return Err(Ignored::Unknown),
        }
        Ok(())
    }

    pub fn is_empty(&self) -> bool {
        self.sql.is_none() && self.properties.is_empty() && self.application_properties.is_empty()
    }

    pub fn admits(&self, subject: Subject<'_>) -> bool {
        let sections = subject.sections;
        let has_property = |(index, pattern): &(usize, Pattern)| {
            pattern.matches(sections.properties.field(*index))
        };
        let has_entry = |(name, pattern): &(String, Pattern)| {
            let value = sections.application_properties.get(name);
            value.is_some_and(|value| pattern.matches(value))
        };
        self.properties.iter().all(has_property)
            && self.application_properties.iter().all(has_entry)
            && self.sql.as_ref().is_none_or(|sql| sql.admits(subject))
    }
}

fn patterns<K>(
    fields: Items<'_>,
    key: impl Fn(&str) -> Option<K>,
) -> Result<Vec<(K, Pattern)>, Ignored> {
    if fields.is_empty() || fields.len() > 2 * FIELDS_MAX {
        return Err(Ignored::Fields);
    }
    let entry =
        |(name, value): (Value<'_>, Value<'_>)| Some((key(name.as_text()?)?, Pattern::of(value)?));
    let entries: Option<_> = fields.pairs().map(entry).collect();
    entries.ok_or(Ignored::Fields)
}

impl Pattern {
    /// A string may begin with `&p:` or `&s:`, or with `&&` for a plain `&`.
    fn of(value: Value<'_>) -> Option<Self> {
        match value {
            Value::Null => Some(Self::Any),
            Value::String(text) if text.starts_with('&') => match text.split_at_checked(3) {
                Some(("&p:", prefix)) => Some(Self::Prefix(prefix.to_owned())),
                Some(("&s:", suffix)) => Some(Self::Suffix(suffix.to_owned())),
                _ => (text.get(1..).filter(|rest| rest.starts_with('&')))
                    .map(|rest| Self::Equal(Operand::of(Value::String(rest)).into_owned())),
            },
            other => match Operand::of(other) {
                Operand::Unknown => None,
                operand => Some(Self::Equal(operand.into_owned())),
            },
        }
    }

    fn matches(&self, value: Value<'_>) -> bool {
        match (self, Operand::of(value)) {
            (Self::Any, _) => true,
            (Self::Equal(wanted), given) => wanted.equals(&given),
            (Self::Prefix(prefix), Operand::Bytes(given)) => given.starts_with(prefix.as_bytes()),
            (Self::Suffix(suffix), Operand::Bytes(given)) => given.ends_with(suffix.as_bytes()),
            _ => false,
        }
    }
}

#[cfg(test)]
pub(crate) mod tests;
