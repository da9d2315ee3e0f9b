//! Runs the schema checks and contracts of a topic on the records of one batch, and removes a forged `user_id` and death history.

use std::sync::Arc;

use broker_contract::{Checks, Gate, Parts};
use broker_metadata::Freshness;
use broker_partition::{Inspect, Objection, RecordFault};
use broker_queue_store::envelope;
use machine::metadata::image::{ConfigResource, Image};
use machine::routing::checks::KEY_VERSION_HEADER;
use model::TopicId;
use model::batch::{View, overwrite_headers};
use tokio::time::Instant;

use crate::Front;
use crate::session::Session;

struct Inspector {
    producer: Arc<Session>,
    topic: Arc<str>,
    gate: Option<Gate>,
    checks: Checks,
    image: Arc<Image>,
    /// The registry may have ids that `image` lacks.
    is_stale: bool,
}

pub(super) fn of(
    front: &Front,
    image: &Image,
    topic: TopicId,
    producer: &Arc<Session>,
) -> Arc<dyn Inspect> {
    with_checks(front, image, topic, producer).unwrap_or_else(|| producer.clone())
}

/// `None` for a topic without checks.
fn with_checks(
    front: &Front,
    image: &Image,
    topic: TopicId,
    producer: &Arc<Session>,
) -> Option<Arc<dyn Inspect>> {
    let topic = image.topics.get(&topic)?;
    let gate = Gate::of_topic(image, topic);
    if gate.is_none() {
        image
            .configs
            .get(&ConfigResource::Topic(topic.name.clone()))?
            .get(KEY_VERSION_HEADER)?;
    }
    // A registration is answered when every broker with a lease has it, so the lease is looked at before the image.
    let is_stale = front.metadata.freshness(Instant::now()) != Freshness::Current;
    Some(Arc::new(Inspector {
        producer: producer.clone(),
        topic: topic.name.clone(),
        gate,
        checks: front.checks.clone(),
        image: front.metadata.image(),
        is_stale,
    }))
}

/// For a topic without checks.
impl Inspect for Session {
    fn reads_payloads(&self) -> bool {
        false
    }

    fn inspect(&self, _payload: &[u8]) -> Result<(), Objection> {
        Ok(())
    }

    /// The record is not refused, because mirrors and dead-letter reports copy the envelopes of other users.
    fn revise_envelopes(&self, payload: &[u8]) -> Option<Vec<u8>> {
        if self.login.is_impersonator() {
            return None;
        }
        overwrite_headers(payload, envelope::NAME, |value| {
            envelope::without_foreign_user_and_deaths(value, Some(&self.login.name))
        })
    }
}

impl Inspect for Inspector {
    fn revise_envelopes(&self, payload: &[u8]) -> Option<Vec<u8>> {
        self.producer.revise_envelopes(payload)
    }

    fn reads_payloads(&self) -> bool {
        self.gate.as_ref().is_some_and(Gate::reads_payloads)
    }

    fn inspect(&self, payload: &[u8]) -> Result<(), Objection> {
        let Some(gate) = &self.gate else {
            return Ok(());
        };
        let mut inspection = gate.inspect(&self.checks, &self.image, self.is_stale);
        let (mut parts, mut faults) = (Parts::default(), Vec::new());
        for (index, record) in (0..).zip(View::all(payload)) {
            parts.set_record(&record);
            match inspection.check(&parts) {
                Ok(()) => {}
                Err(fault) if self.is_stale && fault.may_be_stale() => {
                    return Err(Objection::Unsure);
                }
                Err(fault) => faults.push(RecordFault {
                    index,
                    reason: fault.to_string(),
                }),
            }
            if faults.len() >= RecordFault::MAX {
                break;
            }
        }
        if faults.is_empty() {
            Ok(())
        } else {
            Err(Objection::Records(faults))
        }
    }

    fn count_stale(&self) {
        self.checks
            .count("topic", &self.topic, "stale-version", false);
    }
}
