//! Keeps a client's first use of a topic from taking a name that a link is about to mirror.

use std::sync::Arc;
use std::time::Duration;

use kafka_wire::ErrorCode;
use machine::metadata::image::Image;
use machine::metadata::link::Phase;
use tokio::time::timeout;

use crate::sources::Sources;

const ASKING_TIMEOUT: Duration = Duration::from_secs(5);

/// True if a link selects the name and its source has the topic. A source that does not answer may have it, unless
/// the link's work is over.
pub(super) async fn is_expected(image: Arc<Image>, sources: &Sources, topic: &str) -> bool {
    for name in selecting(&image, topic) {
        let is_there = timeout(ASKING_TIMEOUT, has_topic(sources, &name, topic)).await;
        if is_there
            .ok()
            .flatten()
            .unwrap_or_else(|| !is_promoted(&image, &name))
        {
            return true;
        }
    }
    false
}

fn selecting(image: &Image, topic: &str) -> Vec<Arc<str>> {
    let links = image.links.by_name.iter().filter(|(_, link)| {
        let spec = broker_outbound::link_spec(link).and_then(|spec| spec.kafka);
        !link.is_finished && spec.is_some_and(|spec| spec.topics.selects(topic))
    });
    links.map(|(name, _)| name.clone()).collect()
}

async fn has_topic(sources: &Sources, link: &str, topic: &str) -> Option<bool> {
    let source = sources.of(link).await.ok()?;
    let found = source.metadata(Some(&[topic.to_owned()])).await.ok()?;
    // A link does not see a topic that its user may not describe.
    let absent = [
        ErrorCode::UnknownTopicOrPartition,
        ErrorCode::TopicAuthorizationFailed,
    ];
    Some(
        !absent
            .map(ErrorCode::code)
            .contains(&found.topics.first()?.error_code),
    )
}

/// Whether the link has mirrors, and all are promoted.
fn is_promoted(image: &Image, link: &str) -> bool {
    let mut mirrors = image
        .links
        .mirrors
        .values()
        .filter(|mirror| *mirror.link == *link)
        .peekable();
    mirrors.peek().is_some() && mirrors.all(|mirror| matches!(mirror.phase, Phase::Promoted { .. }))
}
