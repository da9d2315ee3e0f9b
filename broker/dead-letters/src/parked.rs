//! The parked keys of a group, over all its partitions.

use api::admin::{ErrorBody, GroupParked, GroupParkedKey, GroupResolve, Resolved};
use broker_coordinator_machine::GroupId;
use model::TopicPartition;

use crate::{DeadLetters, Error, view};

const SHOWN_MAX: usize = 100;

impl DeadLetters {
    pub async fn parked(&self, group: &str) -> Result<GroupParked, ErrorBody> {
        let (group, mut all) = (GroupId::from(group), GroupParked::default());
        for partition in self.with_parked_keys(&group).await? {
            let Some(topic) = self
                .image()
                .topics
                .get(&partition.topic)
                .map(|topic| topic.name.clone())
            else {
                continue;
            };
            let parked = self
                .shares()
                .parked(&group, partition)
                .await
                .map_err(Error::from)?;
            all.keys += parked.keys;
            all.records += parked.records;
            all.oldest
                .extend(parked.oldest.into_iter().map(|one| GroupParkedKey {
                    key: view::payload(&one.key),
                    topic: topic.to_string(),
                    partition: partition.partition,
                    offset: one.offset,
                    records: one.records,
                    reason: one.reason,
                    error: one.error,
                    since_ms: one.since_ms,
                }));
            all.oldest.sort_by_key(|one| one.since_ms);
            all.oldest.truncate(SHOWN_MAX);
        }
        Ok(all)
    }

    pub async fn resolve(&self, group: &str, asked: GroupResolve) -> Result<Resolved, ErrorBody> {
        let key = asked
            .key
            .map(|key| {
                view::bytes_of(key)
                    .ok_or_else(|| Error::Invalid("the key is not base64".to_owned()))
            })
            .transpose()?;
        let (group, mut all) = (
            GroupId::from(group),
            Resolved {
                keys: 0,
                messages: 0,
            },
        );
        for partition in self.with_parked_keys(&group).await? {
            let resolved = self
                .shares()
                .resolve(&group, partition, key.clone(), asked.resolution)
                .await;
            let (keys, records) = resolved.map_err(Error::from)?;
            all.keys += keys;
            all.messages += records;
        }
        Ok(all)
    }

    async fn with_parked_keys(&self, group: &GroupId) -> Result<Vec<TopicPartition>, Error> {
        if self
            .image()
            .failure_policies
            .get(group)
            .is_none_or(|policy| policy.park.is_none())
        {
            return Err(Error::Invalid(format!(
                "the group '{group}' is not declared with spec.park; check its id and its ConsumerGroup"
            )));
        }
        let held = self.shares().held(group).await?;
        Ok(held
            .into_iter()
            .filter(|count| count.parked_keys > 0)
            .map(|count| count.partition)
            .collect())
    }
}
