//! A topic's replication factor, and how far its replicas are where they should be.

use api::admin::{ReplicationFactor, Topic, TopicPlacement};
use axum::Json;
use axum::extract::{Path, State};
use machine::metadata::command::Command;
use machine::metadata::image::{self, Image};
use machine::metadata::rebalance::Request;
use machine::placement::factor_of;
use machine::placement::zones::Rules;

use crate::Api;
use crate::error::{Body, Failure};

pub(crate) async fn set_factor(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(ReplicationFactor { factor }): Body<ReplicationFactor>,
) -> Result<Json<Topic>, Failure> {
    let image = api.image();
    let topic = super::find(&image, &name).ok_or_else(|| Failure::not_found("topic", &name))?;
    let factor = usize::try_from(factor).unwrap_or(0);
    if topic
        .partitions
        .iter()
        .any(|p| factor_of(&image, topic, p) != factor)
    {
        let topic = topic.id;
        api.submit(Command::Rebalance(Request::SetFactor { topic, factor }))
            .await?;
    }
    super::get(&api, &name).await.map(Json)
}

pub(super) fn of(image: &Image, topic: &image::Topic) -> TopicPlacement {
    let rules = Rules::of(image, &topic.name);
    let mut placement = TopicPlacement {
        replication_factor: topic
            .partitions
            .front()
            .map_or(0, |p| factor_of(image, topic, p)),
        ..TopicPlacement::default()
    };
    for partition in &topic.partitions {
        let complete = partition.replicas.iter().copied();
        let complete: Vec<_> = complete
            .filter(|id| !partition.adding.contains(id))
            .collect();
        placement.factor_pending +=
            usize::from(complete.len() != factor_of(image, topic, partition));
        placement.moving += usize::from(partition.is_moving());
        placement.misplaced += usize::from(!rules.are_kept(image, &complete));
        for id in complete {
            *placement
                .zones
                .entry(image.zone(id).to_owned())
                .or_default() += 1;
        }
    }
    placement
}
