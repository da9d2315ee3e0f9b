//! A share partition's positions in other topics. They are stored with its state, so the next leader continues there.

use broker_coordinator_machine::share::SharePartition;
use bytes::Bytes;
use machine::metadata::feature::Level;
use model::TopicPartition;

use crate::Shares;
use crate::frame::Field;

/// From this level on every broker knows the page of marks.
const LEVEL: Level = Level(10);

/// A partition, and an offset in it.
pub(crate) type Place = (TopicPartition, i64);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Marks {
    /// A batch of dead letters may have been written there or later, although its records still await their letters.
    pub(crate) letters_from: Option<Place>,
    /// In each partition of the failure topic, the state reflects the reports before this offset.
    pub(crate) reports_from: Vec<Place>,
}

impl Marks {
    pub(crate) fn of(partition: &SharePartition) -> Self {
        let stored = <(Option<Place>, Vec<Place>)>::decode(partition.marks().clone());
        let (letters_from, reports_from) = stored.unwrap_or_default();
        Self {
            letters_from,
            reports_from,
        }
    }

    /// Only [`Shares::stores_marks`] permits marks other than the default.
    pub(crate) fn change(partition: &mut SharePartition, change: impl FnOnce(&mut Self)) {
        let mut marks = Self::of(partition);
        change(&mut marks);
        partition.set_marks(if marks == Self::default() {
            Bytes::new()
        } else {
            (marks.letters_from, marks.reports_from).encode()
        });
    }
}

impl Shares {
    pub(crate) fn stores_marks(&self) -> bool {
        self.0.metadata.image().level >= LEVEL
    }
}
