//! The APIs of transactions. `InitProducerId` and `Produce` have their own files.

mod add_partitions;
mod admin;
mod end;
mod offsets;
mod write_markers;

use broker_coordinator::OFFSETS_TOPIC;
use broker_coordinator::runtime::partition_of;
use broker_coordinator_machine::txn::{Command, Partition, Reply};
use kafka_wire::ErrorCode;
use machine::metadata::image::Image;
use model::batch::txn::Producer;

use super::dispatch::Call;
use super::{Front, directory, error_code};

/// Runs a command on this broker's coordinator. `fenced_from` is the API's first version that knows `PRODUCER_FENCED`.
pub(super) async fn submit(
    call: &Call,
    id: &str,
    command: Command,
    fenced_from: i16,
) -> Result<Producer, ErrorCode> {
    if id.is_empty() {
        return Err(ErrorCode::InvalidRequest);
    }
    match call.front.transactions.submit(&id.into(), command).await {
        Ok(Reply::Producer(producer)) => Ok(producer),
        Ok(Reply::Verified(_)) => Err(ErrorCode::UnknownServerError),
        Err(failed) => Err(error_code::transaction(
            &failed,
            call.version >= fenced_from,
        )),
    }
}

/// Every client retries on the error.
pub(super) async fn fresh_producer_id(call: &Call) -> Result<i64, ErrorCode> {
    let id = call.front.producer_ids.next(&call.front.metadata).await;
    id.ok_or(ErrorCode::CoordinatorLoadInProgress)
}

/// Whether a producer of version 1 is checked with its coordinator before it writes to a partition (KIP-890).
pub(super) fn verifies(front: &Front, image: &Image) -> bool {
    let key = "transaction.partition.verification.enable";
    let value = broker_config::effective::broker_value::<String>(&front.config, image, key);
    value.is_none_or(|value| !value.trim().eq_ignore_ascii_case("false"))
}

/// The partition of `__consumer_offsets` that holds the group, if that topic exists.
fn offsets_partition(image: &Image, group: &str) -> Option<Partition> {
    let topic = directory::topic_named(image, OFFSETS_TOPIC)?;
    Some((
        topic.name.clone(),
        partition_of(group, topic.partitions.len()),
    ))
}

fn code_of<T>(result: &Result<T, ErrorCode>) -> i16 {
    result.as_ref().err().unwrap_or(&ErrorCode::None).code()
}
