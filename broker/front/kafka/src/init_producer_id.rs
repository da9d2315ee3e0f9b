//! `InitProducerId`: ids for idempotent producers, from blocks that the cluster hands out (KIP-730), and the next epoch of
//! a transactional id.

use broker_coordinator_machine::txn::Command;
use kafka_wire::messages::init_producer_id::{Request, Response};
use kafka_wire::{ErrorCode, Versions};
use model::batch::txn::Producer;

use super::dispatch::{Answer, Call, Serve};
use super::transactions;

const FENCED_FROM: i16 = 4;
/// The longest transactional id, in bytes, that fits the key of its record.
const ID_BYTES_MAX: usize = i16::MAX as usize;

impl Serve for Request {
    const OFFERED: Versions = Versions::new(0, 5);

    async fn serve(self, call: Call) -> Answer<Response> {
        match init(&self, &call).await {
            Ok(producer) => Response {
                producer_id: producer.id,
                producer_epoch: producer.epoch,
                ..Response::default()
            },
            Err(code) => Response {
                error_code: code.code(),
                producer_epoch: -1,
                ..Response::default()
            },
        }
        .into()
    }
}

async fn init(request: &Request, call: &Call) -> Result<Producer, ErrorCode> {
    let id = request.transactional_id.as_ref();
    // An id goes with an epoch (KIP-360).
    if (request.producer_id < 0) != (request.producer_epoch < 0)
        || id.is_some_and(|id| !(1..=ID_BYTES_MAX).contains(&id.len()))
    {
        return Err(ErrorCode::InvalidRequest);
    }
    // Every client gives up at once on this code.
    if id.is_some() && !call.front.metadata.image().has_transactions() {
        return Err(ErrorCode::UnsupportedVersion);
    }
    let fresh_id = transactions::fresh_producer_id(call).await?;
    let Some(id) = id else {
        return Ok(Producer {
            id: fresh_id,
            epoch: 0,
        });
    };
    let current = Producer {
        id: request.producer_id,
        epoch: request.producer_epoch,
    };
    let command = Command::Init {
        timeout_ms: request.transaction_timeout_ms,
        current: (current.id >= 0).then_some(current),
        fresh_id,
    };
    transactions::submit(call, id, command, FENCED_FROM).await
}
