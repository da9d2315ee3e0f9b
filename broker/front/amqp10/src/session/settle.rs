//! A receiver's dispositions.

use amqp10_wire::performative::{Disposition, Outcome as Told, reply};
use amqp10_wire::{Condition, Error, Items, Value, Writer};
use broker_queue::{Annotation, Outcome, Receipt};
use broker_vhost::consumer;
use bytes::BytesMut;

use super::Session;
use crate::context::Context;
use crate::convert;

/// The annotation of a `modified` that names the time of the next delivery.
const DELIVERY_TIME: &str = "x-opt-delivery-time";

/// Bytes of the annotations of one disposition, counted once for each delivery that it names.
const MODIFIED_BYTES_MAX: usize = 4 << 20;
/// Bytes charged for each annotation, in addition to its name and its value.
const ANNOTATION_BYTES: usize = 64;

impl Session {
    #[inline]
    pub(super) fn settle(
        &mut self,
        cx: &mut Context,
        disposition: &Disposition<'_>,
    ) -> Result<(), Error> {
        // The broker settles a publish with its outcome, so a sender has nothing to add.
        if !disposition.is_receiver {
            return Ok(());
        }
        let told = match disposition.outcome {
            Some(told) => told,
            // The source's default outcome.
            None if disposition.settled => Told::Released,
            None => return Ok(()),
        };
        if !self.released.is_empty() {
            self.settle_released(numbers(self.deliveries, disposition));
        }
        let taken = self
            .unsettled
            .extract_if(numbers(self.deliveries, disposition), |_, _| true);
        let receipts = taken.map(|(_, receipt)| receipt);
        if told == Told::Accepted {
            cx.accepted.extend(receipts);
        } else {
            cx.settle_accepted();
            give_back(cx, receipts.collect(), told)?;
        }
        if !disposition.settled {
            let range = (disposition.first, disposition.last);
            reply::settlement(&mut cx.out, self.channel, range, disposition.state);
        }
        // At once, so that the next frame finds the new consumer.
        self.resume_link(cx);
        Ok(())
    }
}

/// The numbers of the deliveries that a disposition names, where `next` is the number of the next one.
fn numbers(next: u64, disposition: &Disposition<'_>) -> std::ops::Range<u64> {
    let behind = (next as u32).wrapping_sub(disposition.first).cast_signed();
    let ids = amqp10_wire::flow::distance(disposition.first, disposition.last)
        .map_or(0, |ahead| i64::from(ahead) + 1);
    let at = |offset: i64| next.saturating_add_signed(offset - i64::from(behind));
    at(0)..at(ids)
}

fn give_back(cx: &mut Context, receipts: Vec<Receipt>, told: Told<'_>) -> Result<(), Error> {
    let (outcome, entries) = match told {
        Told::Accepted => (Outcome::Ack, Items::default()),
        Told::Rejected => (Outcome::Reject, Items::default()),
        Told::Released => (Outcome::Requeue, Items::default()),
        Told::Modified {
            undeliverable_here: true,
            annotations,
            ..
        } => (Outcome::Reject, annotations),
        Told::Modified {
            delivery_failed: true,
            annotations,
            ..
        } => (Outcome::Fail, annotations),
        Told::Modified { annotations, .. } => (Outcome::Requeue, annotations),
    };
    let metrics = &cx.client.front.metrics;
    if entries.is_empty() && outcome == Outcome::Requeue {
        // `consumer::settle` would apply `nack-counts`, but this client has said that the delivery did not fail.
        metrics.messages_requeued.inc_by(receipts.len() as u64);
        cx.queues.settle(receipts, outcome);
        return Ok(());
    }
    if entries.is_empty() {
        consumer::settle(&mut cx.queues, receipts.into_iter(), outcome, metrics);
        return Ok(());
    }
    let annotations: Vec<Annotation> = entries.pairs().filter_map(annotation).collect();
    let size = |of: &Annotation| of.name.len() + of.encoded.len() + ANNOTATION_BYTES;
    if annotations
        .iter()
        .map(size)
        .sum::<usize>()
        .saturating_mul(receipts.len())
        > MODIFIED_BYTES_MAX
    {
        return Err(Condition::ResourceLimitExceeded.because(format!(
            "the annotations of a disposition take more than {MODIFIED_BYTES_MAX} bytes over all its deliveries; settle fewer at once"
        )));
    }
    let retry_at_ms = match entries.get(DELIVERY_TIME) {
        Some(Value::Timestamp(ms)) => Some(ms),
        other => other
            .and_then(Value::as_integer)
            .and_then(|ms| ms.try_into().ok()),
    };
    for receipt in receipts {
        let modified = cx
            .queues
            .modify(receipt, outcome, &annotations, retry_at_ms);
        modified.map_err(|error| Condition::ResourceLimitExceeded.because(error))?;
        match outcome {
            Outcome::Reject => metrics.messages_rejected.inc(),
            _ => metrics.messages_requeued.inc(),
        };
    }
    Ok(())
}

fn annotation((name, value): (Value<'_>, Value<'_>)) -> Option<Annotation> {
    let name = name.as_text()?.to_owned();
    let mut encoded = BytesMut::new();
    Writer::new(&mut encoded).value(value);
    Some(Annotation {
        name,
        encoded: encoded.freeze(),
        header: convert::field(value),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delivery_ids_name_the_newest_deliveries_also_after_they_have_wrapped() {
        let named = |next, first, last| {
            let disposition = Disposition {
                is_receiver: true,
                first,
                last,
                settled: true,
                outcome: None,
                state: Value::Null,
            };
            numbers(next, &disposition)
        };
        const WRAP: u64 = 1 << 32;
        assert_eq!(named(10, 3, 5), 3..6);
        assert_eq!(named(WRAP + 2, u32::MAX, 1), WRAP - 1..WRAP + 2);
        assert_eq!(named(3, u32::MAX - 5, 1), 0..2);
        assert!(named(10, 5, 3).is_empty());
        assert_eq!(named(10, 12, 13), 12..14);
    }
}
