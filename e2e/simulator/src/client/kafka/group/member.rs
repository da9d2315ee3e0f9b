//! A member of a consumer group, with either protocol.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use kafka_wire::{ErrorCode, Str};
use simulated_os::{random, time};
use uuid::Uuid;

use super::{Group, Identity};
use crate::client::kafka::{Client, Error};
use crate::cluster::Cluster;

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

impl Subscription {
    /// Waits until a broker knows the topic.
    pub(crate) async fn to(cluster: &Rc<Cluster>, topic: &str) -> Self {
        let described = Client::new(cluster, "member").describe(topic).await;
        Self {
            topic: topic.into(),
            topic_id: described.topic_id,
            partitions: described.partitions.len() as i32,
        }
    }
}

pub(crate) struct Member {
    pub(crate) group: Group,
    pub(crate) identity: Identity,
    /// The partitions that it may work on, as far as it knows.
    pub(crate) owned: BTreeSet<i32>,
    /// When it last asked to join as a new member.
    pub(crate) joined: Duration,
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
            joined: time::now(),
            subscription,
            is_joined: false,
            protocol,
        }
    }

    /// Joins, or sends a heartbeat. After an error it is ready for the next try.
    pub(crate) async fn beat(&mut self) -> Result<(), Error> {
        if self.identity.epoch == 0 {
            self.joined = time::now();
        }
        let outcome = match self.protocol {
            Protocol::Classic => self.beat_classic().await,
            Protocol::Consumer => self.beat_consumer().await,
        };
        if outcome.is_err_and(must_rejoin) {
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

pub(crate) fn must_rejoin(error: Error) -> bool {
    is_fenced(error) || error == Error::Code(ErrorCode::GroupIdNotFound)
}

pub(crate) fn new_member_id() -> Str {
    format!("member-{:08x}", random::below(1 << 32)).into()
}
