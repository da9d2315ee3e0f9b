//! The ACL checks of transactions.

use kafka_wire::ErrorCode;
use kafka_wire::messages::{add_offsets_to_txn, end_txn};
use machine::access::acl::{Operation, ResourceType};

use super::{GROUP_DENIED, Guard};
use crate::dispatch::{Answer, Call, Serve};

const ID_DENIED: i16 = ErrorCode::TransactionalIdAuthorizationFailed.code();

impl Guard for add_offsets_to_txn::Request {
    async fn guard(self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        let error_code = if !rights.may(
            Operation::Write,
            ResourceType::TransactionalId,
            &self.transactional_id,
        ) {
            ID_DENIED
        } else if !rights.may(Operation::Read, ResourceType::Group, &self.group_id) {
            GROUP_DENIED
        } else {
            return self.serve(call).await;
        };
        add_offsets_to_txn::Response {
            error_code,
            ..Default::default()
        }
        .into()
    }
}

impl Guard for end_txn::Request {
    async fn guard(self, call: Call) -> Answer<Self::Response> {
        if call.rights().may(
            Operation::Write,
            ResourceType::TransactionalId,
            &self.transactional_id,
        ) {
            return self.serve(call).await;
        }
        end_txn::Response {
            error_code: ID_DENIED,
            ..Default::default()
        }
        .into()
    }
}
