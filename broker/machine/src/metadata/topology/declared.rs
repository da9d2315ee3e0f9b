//! The declared arguments of a quorum queue that stands for a classic one.
//!
//! Such a queue runs by other arguments than it was declared with. Tools such as Terraform replace a queue whose
//! arguments differ from their own, so they get the declared ones back.

use std::borrow::Cow;

use super::super::feature::Level;
use super::super::image::Queue;
use super::conversion::OBSOLETE;
use crate::queue::config::FORMER_TYPE;
use crate::value::{Table, Value};

/// From this level on, a conversion and a declaration keep the [`RECORD`].
pub const LEVEL: Level = Level(11);

/// The stored argument whose table has the declared values of the arguments that a conversion replaces.
pub const RECORD: &str = "x-former-arguments";

const QUEUE_TYPE: &str = "x-queue-type";

impl Queue {
    /// The arguments that the queue runs by, before its overrides: the stored ones without the [`RECORD`].
    pub fn running_arguments(&self) -> Cow<'_, Table> {
        let mut shown = Cow::Borrowed(&*self.arguments);
        if shown.contains_key(RECORD) {
            shown.to_mut().remove(RECORD);
        }
        shown
    }

    /// The arguments as a client has declared them, without the overrides.
    ///
    /// A queue without the [`RECORD`] is shown with the type `classic`, as RabbitMQ 4 shows every classic queue.
    pub fn declared_arguments(&self) -> Cow<'_, Table> {
        if !self.was_classic() {
            return Cow::Borrowed(&self.arguments);
        }
        let mut arguments = Table::clone(&self.arguments);
        arguments.retain(|name, _| !is_replaced(name));
        match arguments.remove(RECORD) {
            // A client may have declared the record itself, with arguments for which it has no right.
            Some(Value::Table(declared)) => {
                arguments.extend(declared.into_iter().filter(|(name, _)| is_replaced(name)))
            }
            _ => drop(arguments.insert(QUEUE_TYPE.to_owned(), text("classic"))),
        }
        Cow::Owned(arguments)
    }
}

/// The arguments that a queue runs by after its conversion.
pub(super) fn converted(declared: &Table) -> Table {
    let mut arguments = declared.clone();
    arguments.retain(|name, _| !is_replaced(name));
    arguments.insert(QUEUE_TYPE.to_owned(), text("quorum"));
    arguments.insert(FORMER_TYPE.to_owned(), text("classic"));
    arguments
}

/// The stored arguments of a converted queue whose [`Queue::declared_arguments`] are `declared`.
pub fn stored(declared: &Table, level: Level) -> Table {
    if level < LEVEL {
        return converted(declared);
    }
    // A nested value could take the record beyond the greatest depth of a table.
    let is_kept = |name: &str, value: &Value| {
        is_replaced(name) && !matches!(value, Value::Table(_) | Value::Array(_))
    };
    let mut record = declared.clone();
    record.retain(|name, value| is_kept(name, value));
    let mut arguments = converted(declared);
    arguments.insert(RECORD.to_owned(), Value::Table(record));
    arguments
}

fn is_replaced(name: &str) -> bool {
    name == QUEUE_TYPE || name == FORMER_TYPE || OBSOLETE.contains(&name)
}

fn text(text: &str) -> Value {
    Value::String(text.to_owned())
}

#[cfg(test)]
mod tests {
    use model::ShardId;

    use super::super::conversion;
    use super::*;

    fn table(pairs: &[(&str, &str)]) -> Table {
        let pair = |(name, value): &(&str, &str)| ((*name).to_owned(), text(value));
        pairs.iter().map(pair).collect()
    }

    fn switched(declared: &Table, level: Level) -> Queue {
        let classic = serde_json::json!({
            "vhost": "/", "name": "q", "id": 1, "kind": { "Classic": { "home": 0 } },
            "durable": true, "auto_delete": false, "exclusive": null, "arguments": declared,
        });
        let classic: Queue = serde_json::from_value(classic).unwrap();
        conversion::switched(&classic, ShardId(0), level)
    }

    #[test]
    fn a_converted_queue_has_its_declared_arguments() {
        for declared in [
            table(&[]),
            table(&[(QUEUE_TYPE, "classic")]),
            table(&[("x-queue-mode", "lazy"), ("team", "a")]),
        ] {
            let queue = switched(&declared, LEVEL);
            assert!(queue.was_classic());
            assert_eq!(*queue.declared_arguments(), declared);
            assert_eq!(*queue.own_arguments(), converted(&declared));
        }
    }

    #[test]
    fn a_record_adds_no_argument_that_a_conversion_keeps() {
        let mut queue = switched(&table(&[]), LEVEL);
        let record = Value::Table(table(&[("x-dead-letter-exchange", "foreign")]));
        std::sync::Arc::make_mut(&mut queue.arguments).insert(RECORD.to_owned(), record);
        assert_eq!(*queue.declared_arguments(), table(&[]));
    }

    #[test]
    fn a_queue_that_was_converted_at_level_10_is_shown_as_classic() {
        let declared = table(&[(QUEUE_TYPE, "classic"), ("team", "a")]);
        let queue = switched(&declared, conversion::LEVEL);
        let at_level_10 = [
            (QUEUE_TYPE, "quorum"),
            (FORMER_TYPE, "classic"),
            ("team", "a"),
        ];
        assert_eq!(*queue.arguments, table(&at_level_10));
        assert_eq!(*queue.declared_arguments(), declared);
    }
}
