//! `EndTxn`: a producer commits or aborts its transaction.

use broker_coordinator_machine::txn::{Command, EPOCH_MAX};
use kafka_wire::messages::end_txn;
use kafka_wire::{ErrorCode, Versions};
use model::batch::txn::Producer;

use super::{code_of, fresh_producer_id, submit};
use crate::dispatch::{Answer, Call, Serve};

const FENCED_FROM: i16 = 2;
const VERSION_2_FROM: i16 = 5;

impl Serve for end_txn::Request {
    const OFFERED: Versions = Versions::new(0, 5);

    async fn serve(self, call: Call) -> Answer<end_txn::Response> {
        let ended = end(&self, &call).await;
        let mut response = end_txn::Response {
            error_code: code_of(&ended),
            ..Default::default()
        };
        if let Ok(producer) = ended {
            (response.producer_id, response.producer_epoch) = (producer.id, producer.epoch);
        }
        response.into()
    }
}

async fn end(request: &end_txn::Request, call: &Call) -> Result<Producer, ErrorCode> {
    let is_version_2 = call.version >= VERSION_2_FROM;
    let fresh_id = match is_version_2 && request.producer_epoch == EPOCH_MAX {
        true => Some(fresh_producer_id(call).await?),
        false => None,
    };
    let command = Command::End {
        producer: Producer {
            id: request.producer_id,
            epoch: request.producer_epoch,
        },
        is_commit: request.committed,
        is_version_2,
        fresh_id,
    };
    submit(call, &request.transactional_id, command, FENCED_FROM).await
}
