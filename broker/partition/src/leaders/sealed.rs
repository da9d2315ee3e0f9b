//! Whether a sealed topic is empty. See [`machine::metadata::seal`].

use futures::{StreamExt as _, stream};
use model::{TopicId, TopicPartition};
use uuid::Uuid;

use super::frame::{Answer, Question};
use super::{Gone, Leaders};

const ASKED_AT_ONCE_MAX: usize = 64;

impl Leaders {
    /// Finds a partition that has records, after this broker has placed `seal`. Waits for every leader.
    ///
    /// A leader that is elected later knows the seal, and so does the leader of a partition that is added later.
    ///
    /// # Errors
    /// [`Gone`].
    pub async fn partition_with_records(
        &self,
        topic: TopicId,
        seal: Uuid,
    ) -> Result<Option<i32>, Gone> {
        let count = self
            .0
            .metadata
            .image()
            .topics
            .get(&topic)
            .ok_or(Gone)?
            .partitions
            .len();
        let ask = |partition| async move {
            let answer = self
                .ask(TopicPartition { topic, partition }, Question::Sealed(seal))
                .await?;
            let is_empty = matches!(answer, Answer::Ends(ends) if ends.start >= ends.end);
            Ok((!is_empty).then_some(partition))
        };
        let mut answers = stream::iter((0..).take(count))
            .map(ask)
            .buffer_unordered(ASKED_AT_ONCE_MAX);
        while let Some(answer) = answers.next().await {
            if answer != Ok(None) {
                return answer;
            }
        }
        Ok(None)
    }
}
