//! Partitions whose leader cannot use its log. Only the leader's broker knows that: the metadata still names the leader.

use std::sync::Arc;
use std::time::Duration;

use api::admin::ErrorBody;
use machine::metadata::image::Image;
use machine::metadata::recovery::LEVEL;
use model::{BrokerId, TopicPartition};

use super::remote::Question;
use crate::Api;

/// A slow broker must not hold up the report on the others.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);

/// The image as clients experience it. In it, a partition with a failed leader has none.
pub(crate) async fn observed(api: &Api) -> Arc<Image> {
    survey(api).await.0
}

/// As [`observed`], and the unfenced brokers that did not say which of their leaders have failed.
pub(crate) async fn survey(api: &Api) -> (Arc<Image>, Vec<BrokerId>) {
    let (mut failed, mut unanswered) = (Vec::new(), Vec::new());
    if api.image().level < LEVEL {
        // An older broker logs a warning for each question that it does not know.
        failed = here(api);
    } else {
        let mesh = &api.parts.kafka.mesh;
        let answers = mesh.ask_all::<_, Result<Vec<TopicPartition>, ErrorBody>>(
            &Question::FailedLeaders,
            ANSWER_TIMEOUT,
        );
        unanswered.extend(api.image().brokers.keys());
        for (broker, answer) in answers.await {
            if let Ok(partitions) = answer {
                failed.extend(partitions);
                unanswered.retain(|other| *other != broker);
            }
        }
    }
    let mut image = api.parts.metadata.observed();
    for partition in failed {
        remove_leader(Arc::make_mut(&mut image), partition);
    }
    unanswered.retain(|id| image.brokers.get(id).is_some_and(|broker| !broker.fenced));
    (image, unanswered)
}

pub(super) fn here(api: &Api) -> Vec<TopicPartition> {
    let this = api.parts.metadata.this_broker();
    api.parts.kafka.roster.failed_leaders(&api.image(), this)
}

fn remove_leader(image: &mut Image, id: TopicPartition) -> Option<()> {
    let topic = Arc::make_mut(image.topics.get_mut(&id.topic)?);
    let partition = topic
        .partitions
        .get_mut(usize::try_from(id.partition).ok()?)?;
    Arc::make_mut(partition).leader = None;
    Some(())
}
