//! The ACL checks of each API, as Kafka makes them.
//!
//! An API is offered only if it implements [`Guard`], so none can be added without a decision. A guard takes the denied
//! parts out of a request, lets the handler serve the rest, and adds an error for each denied part to the response.
//! Authorization comes before existence, so that a denied client does not learn which names exist.

mod cluster;
mod configs;
mod groups;
mod share;
mod topics;
mod transactions;

use kafka_wire::messages::*;
use kafka_wire::{ErrorCode, Request, Str};
use machine::access::acl::{Operation, ResourceType};

pub(crate) use self::share::may_share;
use super::dispatch::{Answer, Call, Serve};
use super::session::Rights;

const TOPIC_DENIED: i16 = ErrorCode::TopicAuthorizationFailed.code();
const GROUP_DENIED: i16 = ErrorCode::GroupAuthorizationFailed.code();
const CLUSTER_DENIED: i16 = ErrorCode::ClusterAuthorizationFailed.code();

pub(crate) trait Guard: Serve {
    fn guard(self, call: Call) -> impl Future<Output = Answer<Self::Response>> + Send;
}

macro_rules! served_directly {
    ($($api:ident),+ $(,)?) => {$(
        impl Guard for $api::Request {
            fn guard(self, call: Call) -> impl Future<Output = Answer<Self::Response>> + Send {
                self.serve(call)
            }
        }
    )+};
}

// Kafka asks no ACL for these.
served_directly!(api_versions, sasl_handshake, sasl_authenticate);
served_directly!(get_telemetry_subscriptions, push_telemetry);
// These handlers ask `Call::rights` themselves, because the checks are part of finding the topic, the token or the list.
served_directly!(
    produce,
    fetch,
    metadata,
    describe_topic_partitions,
    describe_cluster,
    find_coordinator,
    create_delegation_token,
    renew_delegation_token,
    expire_delegation_token,
    describe_delegation_token,
    add_partitions_to_txn,
    txn_offset_commit,
    write_txn_markers,
    describe_transactions,
    list_transactions,
);

/// Takes out the items that are not allowed.
fn take_denied<T>(items: &mut Vec<T>, mut is_allowed: impl FnMut(&T) -> bool) -> Vec<T> {
    items.extract_if(.., |item| !is_allowed(item)).collect()
}

fn denied_text() -> Option<Str> {
    Some(Str::from_static("Authorization failed."))
}

impl<R> Answer<R> {
    fn amend(mut self, amend: impl FnOnce(&mut R)) -> Self {
        if let Self::Reply(response) | Self::Counted(response, _) | Self::Last(response) = &mut self
        {
            amend(response);
        }
        self
    }
}

impl Rights {
    /// As [`Self::may`], for a request of type `R` that changes the resource: the audit log gets the change.
    fn may_change<R: Request>(
        &self,
        operation: Operation,
        resource: ResourceType,
        name: &str,
    ) -> bool {
        let is_allowed = self.may(operation, resource, name);
        if is_allowed {
            self.audit_change::<R>(resource, name);
        }
        is_allowed
    }

    fn audit_change<R: Request>(&self, resource: ResourceType, name: &str) {
        self.audit(&format!("{:?}", R::KEY), &format!("{resource:?}:{name}"));
    }
}
