//! Carries out the changes of an existing topic, for the operator and for local mode.
//!
//! A higher replication factor comes before the configs and a lower one after them, because the brokers check zone
//! rules and `min.insync.replicas` against the factor. Partitions come last: adding them cannot be undone.

use api::admin;
use api::client::{Admin, Error};
use crds::topic::TopicSpec;

use crate::plan::Facts;
use crate::plan::Refusal;
use crate::plan::topic::{ConfigChange, alteration, explained, field_of};

#[derive(Default)]
pub struct Altered {
    /// The changes made, as `what: have -> want`.
    pub changes: Vec<String>,
    pub refusals: Vec<Refusal>,
    /// The number of partitions before some were added.
    pub grown_from: Option<usize>,
    /// `minInSync` waits for new replicas.
    pub is_partial: bool,
}

/// Updates `topic` with each answer. After an error it may be called again.
pub async fn run(
    brokers: &Admin,
    spec: &TopicSpec,
    topic: &mut admin::Topic,
    facts: &Facts,
    managed: &[String],
) -> Result<Altered, Error> {
    let mut done = pass(brokers, spec, topic, facts, managed).await?;
    // One change can make room for another that was refused, as a lower factor does for an avoided zone.
    if !done.refusals.is_empty() && !done.changes.is_empty() {
        let again = pass(brokers, spec, topic, facts, managed).await?;
        done.changes.extend(again.changes);
        (done.refusals, done.is_partial) = (again.refusals, again.is_partial);
    }
    Ok(done)
}

async fn pass(
    brokers: &Admin,
    spec: &TopicSpec,
    topic: &mut admin::Topic,
    facts: &Facts,
    managed: &[String],
) -> Result<Altered, Error> {
    let mut plan = alteration(spec, topic, facts, managed);
    let mut steps = Steps {
        brokers,
        spec,
        topic,
        done: Altered::default(),
    };
    if let Some((from, to)) = plan.factor.filter(|(from, to)| to > from)
        && !steps.set_factor(from, to).await?
    {
        // Refuses the fields that need the new replicas.
        let mut spec = spec.clone();
        spec.replication_factor = None;
        plan = alteration(&spec, steps.topic, facts, managed);
    }
    let units: Vec<Vec<ConfigChange>> = plan.configs.into_values().collect();
    steps.set_units(&units).await?;
    if let Some((from, to)) = plan.factor.filter(|(from, to)| to < from) {
        steps.set_factor(from, to).await?;
    }
    if let Some((from, to)) = plan.grows {
        steps.grow(from, to).await?;
    }
    let mut done = steps.done;
    done.refusals.extend(plan.refusals);
    done.is_partial = plan.deferred.is_some();
    Ok(done)
}

struct Steps<'a> {
    brokers: &'a Admin,
    spec: &'a TopicSpec,
    topic: &'a mut admin::Topic,
    done: Altered,
}

impl Steps<'_> {
    async fn set_factor(&mut self, from: usize, to: usize) -> Result<bool, Error> {
        let factor = i16::try_from(to).unwrap_or(i16::MAX);
        let answer = self
            .brokers
            .set_replication_factor(&self.topic.name, factor)
            .await;
        let change = format!("replicationFactor: {from} -> {to}");
        self.note("replicationFactor", vec![change], answer)
    }

    /// Sets all units in one request. Only if the brokers refuse that, it finds the bad ones by sending each alone.
    async fn set_units(&mut self, units: &[Vec<ConfigChange>]) -> Result<(), Error> {
        if units.len() > 1 {
            if self.set_configs(&units.concat()).await? {
                return Ok(());
            }
            self.done.refusals.pop();
        }
        for unit in units {
            self.set_configs(unit).await?;
        }
        Ok(())
    }

    async fn set_configs(&mut self, changes: &[ConfigChange]) -> Result<bool, Error> {
        let request = admin::TopicSpec {
            configs: changes
                .iter()
                .map(|c| (c.key.clone(), c.want.clone()))
                .collect(),
            ..admin::TopicSpec::default()
        };
        let answer = self.brokers.put_topic(&self.topic.name, &request).await;
        let refusal = answer
            .as_ref()
            .err()
            .map(ToString::to_string)
            .unwrap_or_default();
        let named = changes.iter().find(|c| refusal.contains(&c.key));
        let key = named.or_else(|| changes.first()).map_or("", |c| &c.key);
        let described = changes.iter().map(ConfigChange::describe).collect();
        self.note(
            field_of(self.spec, key),
            described,
            answer.map(|put| put.object),
        )
    }

    async fn grow(&mut self, from: usize, to: i32) -> Result<(), Error> {
        let request = admin::TopicSpec {
            partitions: Some(to),
            ..admin::TopicSpec::default()
        };
        let answer = self.brokers.put_topic(&self.topic.name, &request).await;
        let change = format!("partitions: {from} -> {to}");
        if self.note("partitions", vec![change], answer.map(|put| put.object))? {
            self.done.grown_from = Some(from);
        }
        Ok(())
    }

    /// Returns whether the brokers have made the changes.
    fn note(
        &mut self,
        field: &'static str,
        changes: Vec<String>,
        answer: Result<admin::Topic, Error>,
    ) -> Result<bool, Error> {
        match answer {
            Ok(topic) => {
                let change = changes.join(", ");
                tracing::info!(
                    step = "AlterTopic",
                    topic = topic.name,
                    change,
                    "step taken"
                );
                *self.topic = topic;
                self.done.changes.extend(changes);
                Ok(true)
            }
            Err(error) => {
                let refusal = Refusal::by_brokers(field, error)?;
                self.done.refusals.push(explained(refusal));
                Ok(false)
            }
        }
    }
}
