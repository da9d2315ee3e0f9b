//! Counts off the letters that a filter names by id. Equal letters share an id, so each entry of the list takes only one.

use api::admin::LetterFilter;
use broker_queue::Message;

use crate::view;

/// `None` for a filter without ids, which takes every message.
pub(super) struct Chosen(Option<Vec<String>>);

impl Chosen {
    pub(super) fn of(filter: &LetterFilter) -> Self {
        Self((!filter.ids.is_empty()).then(|| filter.ids.clone()))
    }

    pub(super) fn takes(&mut self, message: &Message) -> bool {
        let Some(left) = &mut self.0 else {
            return true;
        };
        let id = view::id(message);
        left.iter()
            .position(|own| *own == id)
            .map(|at| left.swap_remove(at))
            .is_some()
    }

    pub(super) fn is_complete(&self) -> bool {
        self.0.as_ref().is_some_and(Vec::is_empty)
    }
}
