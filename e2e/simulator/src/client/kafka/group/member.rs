//! A member of a consumer group, with either protocol.

use std::collections::BTreeSet;
use std::time::Duration;

use kafka_wire::{ErrorCode, Str};
use simulated_os::random;
use uuid::Uuid;

use super::{Group, Identity};
use crate::client::kafka::Error;

pub(super) const REBALANCE_TIMEOUT: Duration = Duration::from_secs(6);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Classic,
    Consumer,
}

#[derive(Clone)]
pub(crate) struct Subscription {
    pub(crate) topic: Str,
    pub(crate) topic_id: Uuid,
    pub(crate) partitions: i32,
}

pub(crate) struct Member {
    pub(crate) group: Group,
    pub(crate) identity: Identity,
    /// The partitions that it may work on, as far as it knows.
    pub(crate) owned: BTreeSet<i32>,
    pub(super) subscription: Subscription,
    pub(super) is_joined: bool,
    protocol: Protocol,
}

impl Member {
    pub(crate) fn new(
        group: Group,
        protocol: Protocol,
        subscription: Subscription,
        instance: Option<Str>,
    ) -> Self {
        let member = match protocol {
            Protocol::Classic => Str::default(),
            Protocol::Consumer => new_member_id(),
        };
        Self {
            group,
            identity: Identity {
                member,
                instance,
                epoch: 0,
            },
            owned: BTreeSet::new(),
            subscription,
            is_joined: false,
            protocol,
        }
    }

    /// Joins, or sends a heartbeat. After an error it is ready for the next try.
    pub(crate) async fn beat(&mut self) -> Result<(), Error> {
        let outcome = match self.protocol {
            Protocol::Classic => self.beat_classic().await,
            Protocol::Consumer => self.beat_consumer().await,
        };
        if outcome.is_err_and(is_fenced) {
            (self.is_joined, self.identity.epoch) = (false, 0);
            self.owned.clear();
            if self.protocol == Protocol::Classic {
                self.identity.member = Str::default();
            }
        }
        outcome
    }

    pub(crate) async fn leave(mut self) -> Result<(), Error> {
        match self.protocol {
            Protocol::Classic => self.leave_classic().await,
            Protocol::Consumer => self.leave_consumer().await,
        }
    }
}

/// The coordinator does not know the member in this generation.
pub(crate) fn is_fenced(error: Error) -> bool {
    matches!(
        error,
        Error::Code(
            ErrorCode::UnknownMemberId
                | ErrorCode::IllegalGeneration
                | ErrorCode::FencedInstanceId
                | ErrorCode::FencedMemberEpoch
                | ErrorCode::StaleMemberEpoch
        )
    )
}

pub(crate) fn new_member_id() -> Str {
    format!("member-{:08x}", random::below(1 << 32)).into()
}
