//! Partitions whose leader cannot use its log. Only the leader's broker knows that: the metadata still names the leader.

use std::sync::Arc;
use std::time::Duration;

use api::admin::ErrorBody;
use machine::metadata::image::Image;
use machine::metadata::recovery::LEVEL;
use model::TopicPartition;

use super::remote::Question;
use crate::Api;

/// A slow broker must not hold up the report on the others.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);

/// The image as clients experience it. In it, a partition with a failed leader has none.
pub(crate) async fn observed(api: &Api) -> Arc<Image> {
    let mut failed = Vec::new();
    if api.image().level < LEVEL {
        // An older broker logs a warning for each question that it does not know.
        failed = here(api);
    } else {
        let mesh = &api.parts.kafka.mesh;
        let answers = mesh.ask_all::<_, Result<Vec<TopicPartition>, ErrorBody>>(
            &Question::FailedLeaders,
            ANSWER_TIMEOUT,
        );
        for (_, answer) in answers.await {
            failed.extend(answer.unwrap_or_default());
        }
    }
    let mut image = api.parts.metadata.observed();
    for partition in failed {
        remove_leader(Arc::make_mut(&mut image), partition);
    }
    image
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
