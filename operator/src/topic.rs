//! `Topic` resources.

use std::time::Duration;

use api::admin::{self, OwnedKind};
use api::client::Admin;
use crds::broker_cluster::Tenant;
use crds::condition::Summary;
use crds::topic::{Topic, TopicStatus};

use crate::cluster::single_replica;
use crate::declared::{
    Applied, Cause, Declared, Gap, OnlyIf, Removal, Report, Surroundings, managed_by_its_fields,
};
use crate::desk::Note;
use crate::error::{Doing, Error, found};
use crate::plan::Facts;
use crate::plan::NEEDS_LEVEL;
use crate::plan::topic::{Plan, alteration, plan, untiered};
use crate::tenancy::quota::{self, Demand};
use crate::tenancy::{Effect, Name, Use};

pub mod alter;
mod mirror;
mod report;

pub(crate) struct Seen {
    topic: Option<admin::Topic>,
    /// The number of partitions before this reconcile added some.
    grown_from: Option<usize>,
    /// The replication factor of a new topic in this cluster.
    default_factor: i32,
}

impl Declared for Topic {
    type Seen = Seen;
    const OWNED: OwnedKind = OwnedKind::Topic;
    const NOUN: &'static str = "topic";
    const PREPARE_INTERVAL: Duration = Duration::from_secs(5);

    managed_by_its_fields!(default adoption: Adopt);

    fn identity(&self) -> (&str, &str) {
        ("", self.broker_name())
    }

    async fn look(&self, brokers: &Admin) -> Result<Seen, Error> {
        let topic = brokers.topic(self.broker_name()).await;
        Ok(Seen {
            topic: found(topic).doing("describe the topic")?,
            grown_from: None,
            default_factor: 1,
        })
    }

    async fn prepare(
        &self,
        seen: &mut Seen,
        around: Surroundings<'_>,
    ) -> Result<Option<Summary>, Error> {
        let Some(cluster) = around.cluster.valid() else {
            return Ok(None);
        };
        seen.default_factor = single_replica::default_factor(&cluster.spec);
        if seen.topic.is_some() {
            return Ok(None);
        }
        let obstacle = Box::pin(mirror::obstacle(self, cluster, around)).await?;
        Ok(obstacle.map(Cause::reconciling))
    }

    fn seen_uses(seen: &Seen) -> Vec<Use> {
        let stream = seen.topic.as_ref().and_then(|topic| topic.stream.clone());
        let changed = stream.map(|admin::QueueName { vhost, name }| Use {
            field: "name",
            name: Name::Queue { vhost, name },
            effect: Effect::Changes,
        });
        changed.into_iter().collect()
    }

    async fn demands(
        &self,
        seen: &Seen,
        tenant: &Tenant,
        around: Surroundings<'_>,
    ) -> Result<Vec<Demand>, Error> {
        let have = seen.topic.as_ref().map(|topic| topic.partitions.len());
        let default = around
            .cluster
            .valid()
            .and_then(|cluster| cluster.spec.defaults.as_ref()?.partitions);
        let stated = self
            .spec
            .partitions
            .or_else(|| default.filter(|_| have.is_none()));
        let wanted = usize::try_from(stated.unwrap_or(1)).unwrap_or_default();
        let added = wanted.saturating_sub(have.unwrap_or_default());
        if added == 0 {
            return Ok(Vec::new());
        }
        let all = around.brokers.topics().await.doing("list the topics")?;
        let added = [("name", have.is_none().into()), ("partitions", added)];
        Ok(quota::of_topics(tenant, &all, added))
    }

    fn gap(&self, seen: &Seen, facts: &Facts) -> Gap {
        match plan(&self.spec, seen.topic.as_ref(), facts, managed(self)) {
            Ok(Plan::Alter(alteration)) => Gap {
                changes: alteration.changes(),
                refusals: alteration.refusals,
                ..Gap::default()
            },
            creation => Gap {
                is_absent: true,
                refusals: creation.err().into_iter().collect(),
                ..Gap::default()
            },
        }
    }

    async fn apply(
        &self,
        brokers: &Admin,
        seen: &mut Seen,
        facts: &Facts,
    ) -> Result<Applied, Error> {
        let name = self.broker_name();
        if let Plan::Create(spec) = plan(&self.spec, seen.topic.as_ref(), facts, managed(self))? {
            let put = brokers.declare_topic(name, &spec).await;
            let topic = put.doing("create the topic")?.object;
            let refusals = untiered(&self.spec, &topic).into_iter().collect();
            seen.topic = Some(topic);
            return Ok(Applied {
                refusals,
                ..Applied::default()
            });
        }
        let topic = seen.topic.as_mut().ok_or(Error::Incomplete("topic"))?;
        let altered = alter::run(brokers, &self.spec, topic, facts, managed(self)).await;
        let altered = altered.doing("alter the topic")?;
        seen.grown_from = altered.grown_from;
        let note = (!altered.changes.is_empty()).then(|| {
            let message = format!("changed topic {name}: {}", altered.changes.join(", "));
            Note::changed(self.is_spec_applied(), message)
        });
        Ok(Applied {
            is_still_absent: false,
            notes: note.into_iter().collect(),
            refusals: altered.refusals,
            is_partial: altered.is_partial || !after_promotion(self, topic).is_empty(),
        })
    }

    fn report(&self, seen: &Seen, applied: bool) -> Report<TopicStatus> {
        let before = self.status.clone().unwrap_or_default();
        match &seen.topic {
            Some(topic) => {
                let mut report = report::of(&self.spec, before, topic, seen.grown_from, applied);
                let warning = single_replica::of_topic(&self.spec, topic, seen.default_factor);
                report.findings.extend(warning);
                if let (Ok(ready), Some(link)) = (&mut report.ready, &topic.mirrored_by) {
                    *ready = report::mirrored(ready, link, &after_promotion(self, topic));
                }
                report
            }
            None => Report::absent(before, Self::NOUN),
        }
    }

    async fn remove(&self, brokers: &Admin, only_if: OnlyIf) -> Result<Removal, Error> {
        let name = self.broker_name();
        if let Some(stream) = self
            .look(brokers)
            .await?
            .topic
            .and_then(|topic| topic.stream)
        {
            return Ok(Removal::InUse(format!(
                "topic '{name}' holds the messages of stream '{}' in vhost '{}', and is deleted with that queue",
                stream.name, stream.vhost
            )));
        }
        if !only_if.empty && !only_if.unused {
            return Removal::of(brokers.delete_topic(name).await);
        }
        let answer = brokers
            .delete_topic_if(name, only_if.unused, only_if.empty)
            .await;
        // Brokers that lack the route give the same answer as for a topic that is gone.
        if answer.as_ref().is_err_and(api::client::Error::is_not_found)
            && self.look(brokers).await?.topic.is_some()
        {
            return Err(Error::Stalled {
                reason: NEEDS_LEVEL,
                message: "spec.deletionPolicy: a conditional deletion of a topic needs brokers that support \
                          feature level 9: upgrade them, or set the policy to Delete or Retain"
                    .to_owned(),
            });
        }
        Removal::of(answer)
    }
}

/// `min.insync.replicas` in effect.
pub(crate) fn min_in_sync(topic: &admin::Topic) -> usize {
    usize::try_from(topic.min_insync_replicas).unwrap_or_default()
}

fn after_promotion(resource: &Topic, topic: &admin::Topic) -> Vec<String> {
    if topic.mirrored_by.is_none() {
        return Vec::new();
    }
    // The number of brokers matters only to the replication factor, which does not wait.
    let facts = Facts {
        brokers: usize::MAX,
    };
    alteration(&resource.spec, topic, &facts, managed(resource)).after_promotion
}

fn managed(topic: &Topic) -> &[String] {
    topic.status.as_ref().map_or(&[], |s| &s.managed_configs)
}
