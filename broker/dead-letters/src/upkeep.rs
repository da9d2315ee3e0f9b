//! The periodic work on a group and on its dead-letter topic: gauges, and the deletion of handled records.

use std::collections::BTreeMap;
use std::sync::Arc;

use broker_coordinator::Existing;
use machine::metadata::failure::{self, Role};
use machine::metadata::image::{Image, Topic};
use model::{Offset, TopicPartition};
use tokio::time::{Instant, sleep, timeout};

use crate::counts::COUNT_TIMEOUT;
use crate::relay::TRIM_EVERY;
use crate::state::{Change, Session};
use crate::{DeadLetters, Error, partitions};

impl DeadLetters {
    /// Forgets the letters that the log no longer has. In a topic that the brokers created, deletes the settled ones at its start.
    pub(crate) async fn trim_letters(&self, session: &Session, name: &str) -> Result<(), Error> {
        let image = self.image();
        let is_owned = failure::group_of_dead_letters(&image, name)
            .is_some_and(|group| failure::owner(&image, name) == Some(group));
        for partition in Vec::from_iter(
            failure::named(&image, name)
                .into_iter()
                .flat_map(|topic| partitions(topic)),
        ) {
            let ends = self.leaders().ends(partition).await?;
            let first_open = session
                .settled(partition)
                .await?
                .first_open(ends.start.0)
                .min(ends.end.0);
            if is_owned && first_open > ends.start.0 {
                self.leaders().trim(partition, Offset(first_open)).await?;
            }
            session
                .change(vec![Change::Prune(partition, ends.start.0)])
                .await?;
        }
        Ok(())
    }

    /// Lag counts from a commit. This gives the group one where its inbox has records, even if no member reads them.
    async fn start_inbox(&self, group: &str) -> Result<(), Error> {
        let image = self.image();
        let Some(inbox) = inbox(&image, group) else {
            return Ok(());
        };
        let commits = self.inbox_commits(group).await;
        for partition in partitions(inbox).filter(|partition| !commits.contains_key(partition)) {
            let ends = self.leaders().ends(partition).await?;
            if ends.start < ends.end {
                self.0
                    .parts
                    .groups
                    .commit_for(group, partition, ends.start.0, Existing::Keep)
                    .await;
            }
        }
        Ok(())
    }

    /// Publishes the group's counts, and deletes the records of its inbox that it committed a while ago.
    pub(crate) async fn watch(&self, group: &Arc<str>) -> Result<(), Error> {
        let published = self.0.gauges.of(group);
        let (mut trim_at, mut trim_to) = (Instant::now(), BTreeMap::<TopicPartition, i64>::new());
        loop {
            if let Some(counts) = self.counts(group).await {
                published.set(counts);
            }
            let _started = timeout(COUNT_TIMEOUT, self.start_inbox(group)).await;
            if Instant::now() >= trim_at {
                trim_at = Instant::now() + TRIM_EVERY;
                let now = self.inbox_commits(group).await;
                for (partition, before) in std::mem::replace(&mut trim_to, now) {
                    // A reset may have moved the commit back.
                    let offset = trim_to.get(&partition).map_or(0, |now| before.min(*now));
                    let trimmed = async {
                        let offset =
                            offset.min(self.needed_by_ledgers(group, partition).await.ok()?);
                        self.leaders().trim(partition, Offset(offset)).await.ok()
                    };
                    let _trimmed = timeout(COUNT_TIMEOUT, trimmed).await;
                }
            }
            sleep(self.0.parts.count_every).await;
        }
    }

    pub(crate) async fn inbox_commits(&self, group: &str) -> BTreeMap<TopicPartition, i64> {
        let image = self.image();
        let Some(inbox) = inbox(&image, group) else {
            return BTreeMap::new();
        };
        let commits = self.0.parts.groups.committed(group, &inbox.name).await;
        commits
            .into_iter()
            .map(|(partition, offset)| {
                (
                    TopicPartition {
                        topic: inbox.id,
                        partition,
                    },
                    offset,
                )
            })
            .collect()
    }
}

fn inbox<'a>(image: &'a Image, group: &str) -> Option<&'a Arc<Topic>> {
    let policy = image
        .failure_policies
        .get(group)
        .filter(|policy| !policy.is_share)?;
    policy.topic(image, Role::Inbox)
}
