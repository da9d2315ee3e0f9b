//! Whether this broker still leads a partition.
//!
//! One that was paused or out of reach may have a successor that it has not heard of, with records that it has not. What
//! it reads from its log is right all the same, and what it takes waits for the in-sync set. But it must not say that there
//! is nothing beyond its end before it has asked: the reader would begin anew elsewhere in the partition.

use std::sync::Arc;
use std::time::Duration;

use machine::metadata::image::Image;
use model::{BrokerId, Epoch, TopicPartition};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use super::{Handle, Unavailable};

/// An election takes less.
const ASKED_FOR: Duration = Duration::from_secs(1);
/// Extra wait while the quorum is reachable, since its disks may be slow.
const SLOW_QUORUM: Duration = Duration::from_secs(14);

/// What this broker leads, by metadata as new as the question.
pub struct Leadership {
    this: BrokerId,
    /// `None` when the quorum has not answered in time.
    image: Option<Arc<Image>>,
}

/// When the last question began that was answered. One is under way at a time.
pub(super) type Asked = Mutex<Option<Instant>>;

impl Handle {
    /// Asks the quorum, which takes a write to its log: one for all who ask while another is under way, since any
    /// client can have a broker ask.
    pub async fn leadership(&self) -> Leadership {
        let mut asking = std::pin::pin!(self.catch_up_together());
        let mut caught_up = timeout(ASKED_FOR, &mut asking).await;
        if caught_up.is_err() && self.contact().is_informed() {
            caught_up = timeout(SLOW_QUORUM, asking).await;
        }
        Leadership {
            this: self.this_broker(),
            image: matches!(caught_up, Ok(Ok(()))).then(|| self.image()),
        }
    }

    /// Has the image hold all that was committed before this call.
    pub async fn catch_up_together(&self) -> Result<(), Unavailable> {
        let since = Instant::now();
        let mut asked = self.0.asked.lock().await;
        if asked.is_some_and(|began| began >= since) {
            return Ok(());
        }
        let began = Instant::now();
        self.catch_up().await?;
        *asked = Some(began);
        Ok(())
    }
}

impl Leadership {
    /// Whether it leads the partition, and nobody has since that epoch began.
    pub fn covers(&self, partition: TopicPartition, epoch: Epoch) -> bool {
        let topics = self.image.as_ref().map(|image| &image.topics);
        let topic = topics.and_then(|topics| topics.get(&partition.topic));
        let number = usize::try_from(partition.partition).ok();
        topic
            .zip(number)
            .and_then(|(topic, number)| topic.partitions.get(number))
            .is_some_and(|known| known.leader == Some(self.this) && known.leader_epoch == epoch)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use machine::metadata::command::{Assignment, Command, Reply};
    use machine::metadata::feature::Levels;
    use model::TopicId;
    use uuid::Uuid;

    use super::*;

    async fn join(metadata: &Handle, id: BrokerId) -> i64 {
        let register = Command::RegisterBroker {
            id,
            incarnation: Uuid::from_u128(1),
            rack: None,
            endpoints: Vec::new(),
            previous_epoch: None,
            last_life: None,
            levels: Levels::BUILD,
        };
        let Reply::Registered { epoch } = metadata.submit(register).await.unwrap() else {
            panic!("a broker registers");
        };
        let unfence = Command::UnfenceBroker { id, epoch };
        assert_eq!(metadata.submit(unfence).await, Ok(Reply::Done));
        epoch
    }

    #[tokio::test]
    async fn a_leader_is_one_until_another_is_elected() {
        let (this, other) = (BrokerId(0), BrokerId(1));
        let metadata = Handle::in_memory(this, Image::genesis());
        let incarnation = join(&metadata, this).await;
        join(&metadata, other).await;
        let topic = TopicId(Uuid::from_u128(7));
        let create = Command::CreateTopic {
            name: "t".to_owned(),
            id: topic,
            assignment: Assignment::Manual(vec![vec![this, other]]),
            configs: Vec::new(),
        };
        metadata.submit(create).await.unwrap();
        let [first, missing] = [0, 1].map(|partition| TopicPartition { topic, partition });
        let led = async || metadata.leadership().await;
        let epoch = || metadata.image().topics[&topic].partitions[0].leader_epoch;
        let before = epoch();
        assert!(led().await.covers(first, before));
        assert!(!led().await.covers(missing, before));

        let fence = Command::FenceBroker {
            id: this,
            epoch: incarnation,
        };
        assert_eq!(metadata.submit(fence).await, Ok(Reply::Done));
        for epoch in [before, epoch()] {
            assert!(!led().await.covers(first, epoch));
        }
    }

    #[tokio::test]
    async fn who_asks_while_another_is_asking_shares_the_next_question() {
        let metadata = Handle::in_memory(BrokerId(0), Image::genesis());
        let under_way = metadata.0.asked.lock().await;
        let mut asking: Vec<_> = (0..10).map(|_| Box::pin(metadata.leadership())).collect();
        for asking in &mut asking {
            assert!(futures::poll!(asking).is_pending());
        }
        let before = metadata.image().index;
        drop(under_way);
        futures::future::join_all(asking).await;
        assert_eq!(metadata.image().index, before + 1);
        metadata.leadership().await;
        assert_eq!(metadata.image().index, before + 2, "another question");
    }
}
