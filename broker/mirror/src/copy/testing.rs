//! Batches for the tests of the copier.

use model::batch::{Batch, Builder};
use model::{Epoch, Offset};

/// Each record is `key=value`, or a key alone for a tombstone.
pub(super) fn build(mut builder: Builder, records: &[&str]) -> Batch {
    for record in records {
        let (key, value) = match record.split_once('=') {
            Some((key, value)) => (key, Some(value.as_bytes())),
            None => (*record, None),
        };
        builder.push(7, Some(key.as_bytes()), value);
    }
    Batch::parse(&builder.build().unwrap()).unwrap()
}

pub(super) fn batch(offset: i64, records: &[&str]) -> Batch {
    build(Builder::new(Offset(offset)), records)
}

pub(super) fn in_epoch(epoch: i32, offset: i64) -> Batch {
    build(
        Builder::new(Offset(offset)).leader_epoch(Epoch(epoch)),
        &["a=1"],
    )
}
