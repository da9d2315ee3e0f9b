//! Passes a batch for a mirror to the links, which refuse it or forward it to the source.

use std::sync::Arc;

use broker_partition::MirrorWrite;
use broker_partition::mirror::Screen;
use futures::future::BoxFuture;
use kafka_wire::messages::produce::{PartitionProduceData, PartitionProduceResponse};
use kafka_wire::{ErrorCode, Str};
use machine::metadata::image::Image;
use model::TopicPartition;

use super::{LEADER_HINTS_FROM, Terms, hint, inspector};
use crate::{Front, directory};

/// `None` if the batch takes the usual way: the topic is promoted, or the request is faulty.
pub(super) fn write(
    front: &Front,
    image: &Image,
    terms: &Terms<'_>,
    target: TopicPartition,
    data: &PartitionProduceData,
) -> Option<BoxFuture<'static, PartitionProduceResponse>> {
    let known = directory::partition(image.topics.get(&target.topic)?, target.partition)?;
    let answer = front.mirrors.get()?.write(MirrorWrite {
        partition: target,
        batch: data.records.clone()?.into_bytes(),
        timeout: terms.timeout,
        connection: Arc::as_ptr(terms.producer).addr(),
        screen: image.links.mirror(target.topic).map(|_| Screen {
            inspector: inspector::of(front, image, target.topic, terms.producer),
            pool: front.roster.readers().clone(),
        }),
    })?;
    let leader =
        hint(known.leader, known.leader_epoch.0).filter(|_| terms.version >= LEADER_HINTS_FROM);
    Some(Box::pin(async move {
        let answer = answer.await;
        let is_elsewhere = answer.code == ErrorCode::NotLeaderOrFollower.code();
        PartitionProduceResponse {
            index: target.partition,
            error_code: answer.code,
            base_offset: answer.base_offset,
            log_append_time_ms: answer.log_append_time_ms,
            log_start_offset: answer.log_start_offset,
            record_errors: Vec::new(),
            error_message: answer.message.map(Str::from),
            current_leader: leader.filter(|_| is_elsewhere).unwrap_or_default(),
        }
    }))
}
