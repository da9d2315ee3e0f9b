//! Counts the failed records of a group, wherever they are.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::admin::{DeadLetterCount, FailureCounts, LetterStore};
use broker_coordinator::runtime::Runtime;
use broker_runtime::clock::wall_ms;
use machine::metadata::failure::Role;
use model::{Offset, TopicPartition};
use tokio::time::timeout;

use crate::remote::Call;
use crate::settled::Settled;
use crate::state::{Session, State, group_key, store_key};
use crate::transfer::Transfer;
use crate::{DeadLetters, Error, partitions, topic};

pub(crate) const COUNT_TIMEOUT: Duration = Duration::from_secs(5);

impl DeadLetters {
    /// `None` without a policy, and while a broker does not answer.
    pub async fn counts(&self, group: &str) -> Option<FailureCounts> {
        let policy = self.image().failure_policies.get(group)?.clone();
        let counting = async {
            let (reports, retries) = self
                .ask(&group_key(group), &Call::Backlog(group.to_owned()))
                .await
                .ok()?;
            let held = self.shares().held(&group.into()).await.ok()?;
            Some(FailureCounts {
                reports,
                retries,
                held: held.iter().map(|count| count.records).sum(),
                parked_keys: held.iter().map(|count| count.parked_keys).sum(),
                dead_letters: self.count(&policy.dead_letter_topic).await?,
            })
        };
        timeout(COUNT_TIMEOUT, counting).await.ok()?
    }

    /// Counts the open letters of a topic. `None` while a broker does not answer.
    pub async fn count(&self, name: &str) -> Option<DeadLetterCount> {
        let key = store_key(&LetterStore {
            name: name.to_owned(),
            vhost: None,
        });
        timeout(COUNT_TIMEOUT, self.ask(&key, &Call::Count(name.to_owned())))
            .await
            .ok()?
            .ok()
    }

    /// As [`Self::count`], but it does not create `__dead_letter_state`. Without that topic every letter is open.
    pub async fn count_read_only(&self, name: &str) -> Option<DeadLetterCount> {
        if Runtime::<State>::topic(&self.image()).is_some() {
            return self.count(name).await;
        }
        timeout(COUNT_TIMEOUT, self.count_open(name, None))
            .await
            .ok()?
            .ok()
    }

    /// The last counts of the groups whose failed records this broker coordinates, and that have parked keys.
    pub fn parked_keys_here(&self) -> Vec<(Arc<str>, u64)> {
        self.0.gauges.parked_keys()
    }

    /// The records in the failure topic and in the tiers.
    pub(crate) async fn backlog_here(&self, group: &str) -> Result<(i64, i64), Error> {
        let session = Session::open(&self.0.state, group_key(group)).await?;
        let (relays, image) = (
            session.look(|scope| scope.relays.clone()).await?,
            self.image(),
        );
        let (mut reports, mut retries) = (0, 0);
        let Some(policy) = image.failure_policies.get(group) else {
            return Ok((0, 0));
        };
        for role in policy.roles() {
            let sum = match role {
                Role::Failed => &mut reports,
                Role::Tier(_) => &mut retries,
                Role::Inbox | Role::DeadLetters => continue,
            };
            for source in Vec::from_iter(
                policy
                    .topic(&image, role)
                    .into_iter()
                    .flat_map(|topic| partitions(topic)),
            ) {
                *sum += self.unmoved(source, &relays).await?;
            }
        }
        Ok((reports, retries))
    }

    async fn unmoved(
        &self,
        source: TopicPartition,
        relays: &BTreeMap<TopicPartition, Transfer>,
    ) -> Result<i64, Error> {
        let next = relays
            .get(&source)
            .map_or(0, |transfer| transfer.next)
            .max(self.leaders().ends(source).await?.start.0);
        Ok((self.leaders().log_end(source).await?.0 - next).max(0))
    }

    /// Whether the topic has no record. With a group, those that its relay has moved do not count.
    pub async fn is_empty(&self, name: &str, group: Option<&str>) -> Option<bool> {
        let key = group_key(group.unwrap_or_default());
        timeout(
            COUNT_TIMEOUT,
            self.ask(
                &key,
                &Call::IsEmpty(name.to_owned(), group.map(str::to_owned)),
            ),
        )
        .await
        .ok()?
        .ok()
    }

    pub(crate) async fn is_empty_here(
        &self,
        name: &str,
        group: Option<&str>,
    ) -> Result<bool, Error> {
        let session = Session::open(&self.0.state, group_key(group.unwrap_or_default())).await?;
        let relays = session.look(|scope| scope.relays.clone()).await?;
        let sources = partitions(topic(&self.image(), name)?);
        for source in sources {
            if self.unmoved(source, &relays).await? > 0 {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub(crate) async fn count_here(&self, name: &str) -> Result<DeadLetterCount, Error> {
        let session = Session::open(
            &self.0.state,
            store_key(&LetterStore {
                name: name.to_owned(),
                vhost: None,
            }),
        )
        .await?;
        self.count_open(name, Some(&session)).await
    }

    async fn count_open(
        &self,
        name: &str,
        session: Option<&Session>,
    ) -> Result<DeadLetterCount, Error> {
        let (mut count, all) = (
            DeadLetterCount::default(),
            partitions(topic(&self.image(), name)?),
        );
        for partition in all {
            let (ends, settled) = (
                self.leaders().ends(partition).await?,
                match session {
                    Some(session) => session.settled(partition).await?,
                    None => Settled::default(),
                },
            );
            let first = settled.first_open(ends.start.0);
            count.records += settled.count_open(ends.start.0..ends.end.0);
            if first < ends.end.0
                && let Some(oldest) = self
                    .leaders()
                    .read(partition, Offset(first), 1)
                    .await?
                    .next()
            {
                let seconds = wall_ms().saturating_sub(oldest.timestamp).max(0) as f64 / 1_000.0;
                count.oldest_seconds = Some(
                    count
                        .oldest_seconds
                        .map_or(seconds, |other| other.max(seconds)),
                );
            }
        }
        Ok(count)
    }
}
