//! `Queue` resources.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::admin::{self, OwnedKind};
use api::client::Admin;
use crds::argument::Argument;
use crds::broker_cluster::Tenant;
use crds::queue::{Queue, QueueStatus};

use crate::declared::{
    Applied, Declared, Gap, OnlyIf, Removal, Report, Surroundings, make_vhost,
    managed_by_its_fields, queue_demand, topic_demands,
};
use crate::desk::Note;
use crate::error::{Doing, Error, found};
use crate::plan::Facts;
use crate::plan::queue::{alteration, declaration, effective, type_advice};
use crate::tenancy::quota::Demand;
use crate::tenancy::{Effect, Footprint, Name, Use, revocation};

pub mod alter;
mod health;

/// Depths change without the metadata changing.
const DEPTH_INTERVAL: Duration = Duration::from_secs(60);
/// Wait for a queue that does not answer. The end of an election is no change of the metadata.
const SILENCE_INTERVAL: Duration = Duration::from_secs(10);
/// More than a spec can state.
const ARGUMENTS_MAX: usize = 128;

impl Declared for Queue {
    type Seen = Option<admin::Queue>;
    const OWNED: OwnedKind = OwnedKind::Queue;
    const NOUN: &'static str = "queue";
    const AFFECTS_OTHERS: bool = true;

    // A lower limit or TTL would drop messages of a queue that the resource did not create.
    managed_by_its_fields!(default adoption: AdoptIfIdentical);

    fn identity(&self) -> (&str, &str) {
        (&self.spec.vhost, self.broker_name())
    }

    async fn look(&self, brokers: &Admin) -> Result<Self::Seen, Error> {
        let queue = brokers.queue(&self.spec.vhost, self.broker_name()).await;
        found(queue).doing("describe the queue")
    }

    fn seen_uses(seen: &Self::Seen) -> Vec<Use> {
        seen.iter().filter_map(revocation::source_of).collect()
    }

    async fn revoke(&self, namespace: &str, around: Surroundings<'_>) -> Result<(), Error> {
        let cluster = around.cluster.valid();
        let Some(cluster) = cluster.filter(|cluster| cluster.tenant(namespace).is_some()) else {
            return Ok(());
        };
        let have = self.look(around.brokers).await?;
        if let Some(arguments) =
            have.and_then(|have| revocation::of_queue(cluster, namespace, &have))
        {
            let ((vhost, name), overrides) = (self.identity(), admin::QueueOverrides { arguments });
            let put = around.brokers.override_queue(vhost, name, &overrides).await;
            put.doing("stop the dead letters of a foreign topic")?;
        }
        Ok(())
    }

    async fn demands(
        &self,
        seen: &Self::Seen,
        tenant: &Tenant,
        around: Surroundings<'_>,
    ) -> Result<Vec<Demand>, Error> {
        if seen.is_some() {
            return Ok(Vec::new());
        }
        let topics = self.uses().into_iter().filter_map(|one| match one.name {
            Name::Topic(topic) | Name::StreamTopic(topic) if one.effect != Effect::Reads => {
                Some(topic)
            }
            _ => None,
        });
        let topics = topics.collect();
        let mut all = topic_demands("type", topics, &[], tenant, around.brokers).await?;
        all.push(queue_demand("name", 1, tenant, around.brokers).await?);
        Ok(all)
    }

    fn gap(&self, seen: &Self::Seen, _: &Facts) -> Gap {
        let plan = seen
            .as_ref()
            .map(|queue| alteration(&self.spec, queue, &[]));
        let plan = plan.unwrap_or_default();
        Gap {
            is_absent: seen.is_none(),
            changes: plan.changes,
            refusals: plan.refusals,
            ..Gap::default()
        }
    }

    async fn apply(
        &self,
        brokers: &Admin,
        seen: &mut Self::Seen,
        _: &Facts,
    ) -> Result<Applied, Error> {
        let (vhost, name) = self.identity();
        let mut spec = declaration(&self.spec);
        // The declare of a fed queue fails until it knows its start offsets, and so keeps the resource from being ready.
        let may_lack_offsets =
            spec.arguments.contains_key("x-source-topic") && self.history().origin.is_none();
        let queue = match seen.take() {
            Some(queue) if !may_lack_offsets => queue,
            found => {
                match found {
                    Some(queue) => spec.arguments = queue.arguments,
                    None => make_vhost(brokers, vhost).await?,
                }
                let put = brokers.put_queue(vhost, name, &spec).await;
                put.doing("declare the queue")?.object
            }
        };
        let queue = seen.insert(queue);
        let overridden = self
            .status
            .as_ref()
            .map_or(&[][..], |s| &s.overridden_arguments);
        let altered = alter::step(brokers, &self.spec, queue, overridden).await;
        let altered = altered.doing("change the queue")?;
        let note = (!altered.changes.is_empty()).then(|| {
            let message = format!("changed queue {name}: {}", altered.changes.join(", "));
            Note::changed(self.is_spec_applied(), message)
        });
        Ok(Applied {
            is_still_absent: false,
            notes: note.into_iter().collect(),
            refusals: altered.refusals,
            is_partial: alteration(&self.spec, queue, &[]).converts,
        })
    }

    fn report(&self, seen: &Self::Seen, _: bool) -> Report<QueueStatus> {
        let before = self.status.clone().unwrap_or_default();
        let signed = |n: u64| i64::try_from(n).ok();
        let queue = seen.as_ref();
        let overridden = queue.into_iter().flat_map(|queue| queue.overrides.keys());
        let overridden: BTreeSet<&String> =
            overridden.chain(&before.overridden_arguments).collect();
        let status = QueueStatus {
            name: Some(self.broker_name().to_owned()),
            ready: queue.and_then(|queue| signed(queue.ready?)),
            unacked: queue.and_then(|queue| signed(queue.unacked?)),
            consumers: queue.and_then(|queue| queue.consumers.map(i64::from)),
            effective_arguments: queue.map(shown_arguments).unwrap_or_default(),
            overridden_arguments: overridden.into_iter().cloned().collect(),
            ..before
        };
        let Some(queue) = queue else {
            return Report::absent(status, Self::NOUN);
        };
        let mut message = format!("{:?} queue in virtual host {}", queue.kind, queue.vhost);
        if queue.converting {
            message.push_str(", which is becoming a quorum queue");
        }
        message.push_str(type_advice(&self.spec, queue));
        if let Some(cause) = &queue.conversion_failure {
            message.push_str("; the last attempt has failed: ");
            message.push_str(cause);
        }
        Report {
            again: Some(queue.ready.map_or(SILENCE_INTERVAL, |_| DEPTH_INTERVAL)),
            ..Report::declared(status, health::of(queue), message)
        }
    }

    async fn remove(&self, brokers: &Admin, only_if: OnlyIf) -> Result<Removal, Error> {
        let (vhost, name) = self.identity();
        Removal::of(
            brokers
                .delete_queue(vhost, name, only_if.unused, only_if.empty)
                .await,
        )
    }
}

/// Leaves out the values of a client's declare that the status's schema would refuse.
fn shown_arguments(queue: &admin::Queue) -> BTreeMap<String, Argument> {
    let entries = effective(queue).into_iter().filter_map(|(name, value)| {
        let value: Argument = serde_json::from_value(value).ok()?;
        value.fits_schema().then_some((name, value))
    });
    entries.take(ARGUMENTS_MAX).collect()
}
