//! Values that take the place of a live queue's declared arguments. Whoever asks has checked them.

use std::borrow::Cow;
use std::sync::Arc;

use super::super::command::{Refusal, Reply};
use super::super::image::{Image, Queue};
use super::deletion::find;
use super::stream_bounds;
use crate::value::{Table, Value};

impl Queue {
    /// The declared arguments with the overrides applied. Policies combine with these.
    pub fn own_arguments(&self) -> Cow<'_, Table> {
        self.overridden(self.running_arguments())
    }

    /// [`Self::declared_arguments`] with the overrides applied. Tools read these back.
    pub fn shown_arguments(&self) -> Cow<'_, Table> {
        self.overridden(self.declared_arguments())
    }

    fn overridden<'a>(&self, arguments: Cow<'a, Table>) -> Cow<'a, Table> {
        match &self.overrides {
            None => arguments,
            Some(overrides) => Cow::Owned(applied(&arguments, overrides)),
        }
    }

    pub fn is_overridden(&self, argument: &str) -> bool {
        let overrides = self.overrides.as_ref();
        overrides.is_some_and(|overrides| overrides.contains_key(argument))
    }
}

/// An override of [`Value::Void`] removes the argument.
pub fn applied(declared: &Table, overrides: &Table) -> Table {
    let mut arguments = declared.clone();
    for (name, value) in overrides {
        match value {
            Value::Void => arguments.remove(name),
            _ => arguments.insert(name.clone(), value.clone()),
        };
    }
    arguments
}

/// Replaces all earlier overrides.
pub(super) fn set(
    image: &mut Image,
    (vhost, name, id): (&str, &str, u64),
    overrides: Table,
) -> Result<Reply, Refusal> {
    let before = find(image, vhost, name, id)?.clone();
    if crate::ledger::Terms::of(&before).is_some() {
        return Err(Refusal::InvalidArgument(format!(
            "queue '{name}' holds a ledger, and its arguments are fixed"
        )));
    }
    let queue = Queue {
        overrides: (!overrides.is_empty()).then(|| Arc::new(overrides)),
        ..before.clone()
    };
    if queue != before {
        stream_bounds::overridden(image, &before, &queue);
        super::replace_queue(image, queue);
    }
    Ok(Reply::Done)
}
