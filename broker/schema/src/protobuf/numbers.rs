//! The policy `NO_REUSE`: a number that leaves a message or an enum is reserved, and stays reserved.
//! No later version can then read old data into another field.

use std::collections::BTreeSet;
use std::ops::Range;

use protox::prost_reflect::{EnumDescriptor, FileDescriptor, MessageDescriptor};

use crate::Difference;

struct Numbers {
    used: BTreeSet<i64>,
    /// Sorted, and joined where they touch.
    reserved: Vec<Range<i64>>,
}

pub(super) fn kept(new: &FileDescriptor, earlier: &FileDescriptor) -> Result<(), Difference> {
    let (before, now) = (earlier.parent_pool(), new.parent_pool());
    for message in before
        .all_messages()
        .filter(|one| one.parent_file() == *earlier)
    {
        if let Some(later) = now.get_message_by_name(message.full_name()) {
            let kept = Numbers::of_message(&later).keep(&Numbers::of_message(&message));
            kept.map_err(|found| found.at(message.full_name()))?;
        }
    }
    for values in before
        .all_enums()
        .filter(|one| one.parent_file() == *earlier)
    {
        if let Some(later) = now.get_enum_by_name(values.full_name()) {
            let kept = Numbers::of_enum(&later).keep(&Numbers::of_enum(&values));
            kept.map_err(|found| found.at(values.full_name()))?;
        }
    }
    Ok(())
}

impl Numbers {
    fn of_message(message: &MessageDescriptor) -> Self {
        let reserved = message.reserved_ranges();
        Self::new(
            message
                .fields()
                .map(|field| field.number().into())
                .collect(),
            reserved
                .map(|range| range.start.into()..range.end.into())
                .collect(),
        )
    }

    fn of_enum(values: &EnumDescriptor) -> Self {
        let reserved = values.reserved_ranges();
        Self::new(
            values.values().map(|value| value.number().into()).collect(),
            reserved
                .map(|range| i64::from(*range.start())..i64::from(*range.end()) + 1)
                .collect(),
        )
    }

    fn new(used: BTreeSet<i64>, mut reserved: Vec<Range<i64>>) -> Self {
        reserved.sort_unstable_by_key(|range| range.start);
        reserved.dedup_by(|next, joined| {
            let touches = next.start <= joined.end;
            if touches {
                joined.end = joined.end.max(next.end);
            }
            touches
        });
        Self { used, reserved }
    }

    fn keep(&self, earlier: &Self) -> Result<(), Difference> {
        let mut reserved = earlier.reserved.iter().cloned();
        if let Some(number) = reserved.find_map(|range| self.first_unreserved(range)) {
            let detail =
                format!("the number {number} was reserved; keep it reserved, and use a new number");
            return Err(Difference::new("RESERVED_NUMBER_RELEASED", detail));
        }
        let mut removed = earlier.used.difference(&self.used);
        match removed.find_map(|number| self.first_unreserved(*number..number + 1)) {
            None => Ok(()),
            Some(number) => Err(Difference::new(
                "REMOVED_NUMBER_NOT_RESERVED",
                format!("the number {number} is removed; add 'reserved {number};'"),
            )),
        }
    }

    fn first_unreserved(&self, numbers: Range<i64>) -> Option<i64> {
        let index = self
            .reserved
            .partition_point(|range| range.end <= numbers.start);
        let covering = self
            .reserved
            .get(index)
            .filter(|range| range.start <= numbers.start);
        Some(covering.map_or(numbers.start, |range| range.end)).filter(|first| *first < numbers.end)
    }
}
