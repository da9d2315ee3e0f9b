//! Checks the records of a request and chooses their partitions, before any is written.
//!
//! The leader checks sizes, keys and headers again. Schema checks and contracts run only here, as for a publish to a stream.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::admin::{ErrorBody, NewRecord, ProduceFailure};
use api::config::topic::Settings;
use broker_contract::{Checks, Gate, Inspection, Parts};
use broker_queue::stream::murmur2;
use broker_queue_store::envelope;
use machine::metadata::image::{Image, Topic};
use model::Offset;
use model::batch::{Builder, Record};

use super::encoding::Encoding;
use crate::{error, payload, topic};

pub(super) struct Admission {
    pub(super) image: Arc<Image>,
    /// The registry may have schemas that the image lacks.
    pub(super) is_stale: bool,
    pub(super) topic: Arc<Topic>,
    pub(super) settings: Settings,
    pub(super) checks: Checks,
    pub(super) now_ms: i64,
    /// Selects the one partition for the records without a key.
    pub(super) turn: usize,
}

pub(super) struct Admitted {
    /// In the request.
    pub(super) index: usize,
    pub(super) record: Record,
    /// Of a batch with only this record.
    pub(super) bytes: usize,
}

impl Admission {
    pub(super) fn batch_bytes_max(&self) -> usize {
        self.settings
            .max_message_bytes
            .min(usize::try_from(self.settings.segment_bytes).unwrap_or(usize::MAX))
    }

    /// The records before the first failure, by partition.
    pub(super) fn admit(
        &self,
        records: Vec<NewRecord>,
        mut encoding: Encoding,
    ) -> (BTreeMap<i32, Vec<Admitted>>, Option<ProduceFailure>) {
        let gate = Gate::of_topic(&self.image, &self.topic);
        let mut inspection = gate
            .as_ref()
            .map(|gate| gate.inspect(&self.checks, &self.image, self.is_stale));
        let (count, keyless) = (self.topic.partitions.len(), self.keyless_partition());
        let mut admit = |index, new: NewRecord| {
            let named = new
                .partition
                .map(|partition| topic::check_partition(count, partition))
                .transpose()?;
            let mut record = self.record(new)?;
            encoding.apply(&mut record)?;
            let bytes = Builder::default().push_record(&record).size_bytes();
            self.check(&record, bytes, inspection.as_mut())?;
            let by_key = || {
                ((murmur2(record.key.as_ref()?) & 0x7fff_ffff).cast_signed())
                    .checked_rem(i32::try_from(count).ok()?)
            };
            Ok((
                named.or_else(by_key).unwrap_or(keyless),
                Admitted {
                    index,
                    record,
                    bytes,
                },
            ))
        };
        let mut by_partition: BTreeMap<i32, Vec<Admitted>> = BTreeMap::new();
        for (index, new) in records.into_iter().enumerate() {
            match admit(index, new) {
                Ok((partition, admitted)) => {
                    by_partition.entry(partition).or_default().push(admitted)
                }
                Err(error) => return (by_partition, Some(ProduceFailure { index, error })),
            }
        }
        (by_partition, None)
    }

    fn keyless_partition(&self) -> i32 {
        let led = (0..)
            .zip(&self.topic.partitions)
            .filter(|(_, partition)| partition.leader.is_some());
        let led: Vec<i32> = led.map(|(number, _)| number).collect();
        led.get(self.turn % led.len().max(1)).copied().unwrap_or(0)
    }

    fn record(&self, new: NewRecord) -> Result<Record, ErrorBody> {
        let headers = new.headers.into_iter().map(|(name, value)| {
            let value = payload::bytes("headers", value)?;
            // This route does not know the AMQP user.
            let envelope = value.as_ref().filter(|_| name == envelope::NAME);
            let revised =
                envelope.and_then(|old| envelope::without_foreign_user_and_deaths(old, None));
            Ok((name.into(), revised.or(value)))
        });
        Ok(Record {
            offset: Offset(0),
            timestamp: self.now_ms,
            key: payload::bytes("key", new.key)?,
            value: payload::bytes("body", new.body)?,
            headers: headers.collect::<Result<_, ErrorBody>>()?,
        })
    }

    fn check(
        &self,
        record: &Record,
        bytes: usize,
        inspection: Option<&mut Inspection<'_>>,
    ) -> Result<(), ErrorBody> {
        if self.settings.compact && record.key.is_none() {
            return Err(error::invalid(
                "key",
                "the topic is compacted, so every record needs a key",
            ));
        }
        let bytes_max = self.batch_bytes_max();
        if bytes > bytes_max {
            let [key, body] =
                [&record.key, &record.value].map(|part| part.as_ref().map_or(0, bytes::Bytes::len));
            let headers = record
                .headers
                .iter()
                .map(|(name, value)| name.len() + value.as_ref().map_or(0, bytes::Bytes::len));
            let (_, largest) = (body, "body")
                .max((key, "key"))
                .max((headers.sum(), "headers"));
            let config = if bytes_max == self.settings.max_message_bytes {
                "max.message.bytes"
            } else {
                "segment.bytes"
            };
            return Err(error::invalid(
                largest,
                format!("the record takes {bytes} bytes, and the topic's {config} is {bytes_max}"),
            ));
        }
        match inspection.map_or(Ok(()), |inspection| inspection.check(&Parts::of(record))) {
            Ok(()) => Ok(()),
            Err(fault) if self.is_stale && fault.may_be_stale() => Err(error::unavailable(
                "this broker's metadata may lack the record's schema; try again",
            )),
            Err(fault) => Err(error::invalid(
                if fault.is_in_key() { "key" } else { "body" },
                fault.to_string(),
            )),
        }
    }
}
