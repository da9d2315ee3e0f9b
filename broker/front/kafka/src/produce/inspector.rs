//! Runs the schema checks and contracts of a topic on the records of one batch.

use std::sync::Arc;

use broker_contract::{Checks, Gate, Parts};
use broker_metadata::Freshness;
use broker_partition::{Inspect, Objection, RecordFault};
use machine::metadata::image::{ConfigResource, Image};
use machine::routing::checks::KEY_VERSION_HEADER;
use model::TopicId;
use model::batch::View;
use tokio::time::Instant;

use crate::Front;

struct Inspector {
    topic: Arc<str>,
    gate: Option<Gate>,
    checks: Checks,
    image: Arc<Image>,
    /// The registry may have ids that `image` lacks.
    is_stale: bool,
}

/// `None` for a topic without checks.
pub(super) fn of(front: &Front, image: &Image, topic: TopicId) -> Option<Arc<dyn Inspect>> {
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
        topic: topic.name.clone(),
        gate,
        checks: front.checks.clone(),
        image: front.metadata.image(),
        is_stale,
    }))
}

impl Inspect for Inspector {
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
