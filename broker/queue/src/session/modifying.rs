//! Settlements that change a message: the `modified` outcome of AMQP 1.0.

use amqp_wire::{Properties, ShortStr, Table, Value};
use bytes::Bytes;
use machine::metadata::image::QueueKind;

use super::{Outcome, Receipt, Session};
use crate::message::ANNOTATIONS_BYTES_MAX;
use crate::protocol::{EncodedAnnotation, Modification, Op};

#[derive(Clone, Debug, PartialEq)]
pub struct Annotation {
    /// Only names that begin with `x-` and fit a header's name are kept.
    pub name: String,
    /// The value in the encoding of AMQP 1.0.
    pub encoded: Bytes,
    /// The value for the consumers of other protocols.
    pub header: Option<Value>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the annotations of a message take more than {ANNOTATIONS_BYTES_MAX} bytes in the queue; send fewer or shorter ones"
)]
pub struct AnnotationsTooLarge;

impl Annotation {
    fn encode(&self) -> Option<EncodedAnnotation> {
        if !self.name.starts_with("x-") || self.name.len() > ShortStr::LEN_MAX {
            return None;
        }
        let header = self.header.clone().map(|value| Properties {
            headers: Some(Table(vec![(ShortStr::truncated(&self.name), value)])),
            ..Properties::default()
        });
        Some(EncodedAnnotation {
            name: self.name.clone(),
            value: self.encoded.clone(),
            header: header.map(|header| header.to_bytes()).unwrap_or_default(),
        })
    }
}

impl Session {
    /// Settles one delivery. A quorum queue keeps `annotations` with the message, and does not deliver it again before
    /// `retry_at_ms`, in milliseconds since 1970. Other queues ignore both.
    ///
    /// # Errors
    /// [`AnnotationsTooLarge`]; the delivery is not settled then.
    pub fn modify(
        &mut self,
        receipt: Receipt,
        outcome: Outcome,
        annotations: &[Annotation],
        retry_at_ms: Option<i64>,
    ) -> Result<(), AnnotationsTooLarge> {
        let consumer = receipt.consumer.0;
        let consumers = self.shared.consumers.lock();
        let is_quorum = consumers
            .get(&consumer)
            .is_some_and(|attached| matches!(attached.queue.kind, QueueKind::Quorum { .. }));
        drop(consumers);
        let modification = Modification {
            annotations: annotations.iter().filter_map(Annotation::encode).collect(),
            retry_at_ms,
        };
        if !is_quorum
            || outcome == Outcome::Ack
            || modification == Modification::default()
            || !self.links.is_at_links_level()
        {
            self.settle([receipt], outcome);
            return Ok(());
        }
        let sizes = modification.annotations.iter().map(EncodedAnnotation::size);
        if sizes.sum::<usize>() > ANNOTATIONS_BYTES_MAX {
            return Err(AnnotationsTooLarge);
        }
        let mut positions = vec![receipt.position];
        if let Some(queue) = self.shared.settled(&self.links, consumer, &mut positions)
            && let Some(position) = positions.pop()
        {
            let modification = Box::new(modification);
            self.gather(
                &queue,
                Op::Modify {
                    consumer,
                    position,
                    outcome,
                    modification,
                },
            );
        }
        Ok(())
    }
}
