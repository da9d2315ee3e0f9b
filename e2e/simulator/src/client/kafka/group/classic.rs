//! The protocol `classic`, in which one member assigns the partitions. Each rebalance takes all partitions from all members.

use bytes::Bytes;
use kafka_wire::messages::consumer_protocol_assignment::{
    ConsumerProtocolAssignment, TopicPartition,
};
use kafka_wire::messages::consumer_protocol_subscription::ConsumerProtocolSubscription;
use kafka_wire::messages::sync_group::SyncGroupRequestAssignment;
use kafka_wire::messages::{heartbeat, join_group, leave_group, sync_group};
use kafka_wire::{ErrorCode, Message, Writer};
use simulated_os::random;

use super::member::{Member, REBALANCE_TIMEOUT};
use crate::check;
use crate::client::kafka::Error;

const SESSION_TIMEOUT_MS: i32 = 4_000;

impl Member {
    pub(super) async fn beat_classic(&mut self) -> Result<(), Error> {
        if self.is_joined {
            match self.send_heartbeat().await {
                Err(Error::Code(ErrorCode::RebalanceInProgress)) => self.is_joined = false,
                outcome => return outcome,
            }
        }
        self.owned.clear();
        let timeout = self.group.client.timeout;
        self.group.client.timeout += REBALANCE_TIMEOUT;
        let outcome = self.rebalance().await;
        (self.group.client.timeout, self.is_joined) = (timeout, outcome.is_ok());
        outcome
    }

    pub(super) async fn leave_classic(&mut self) -> Result<(), Error> {
        let request = leave_group::Request {
            group_id: self.group.id.clone(),
            members: vec![leave_group::MemberIdentity {
                member_id: self.identity.member.clone(),
                group_instance_id: self.identity.instance.clone(),
                ..Default::default()
            }],
            ..Default::default()
        };
        let answer = self.group.call(4, &request, |answer| answer.error_code);
        answer.await.map(drop)
    }

    async fn send_heartbeat(&mut self) -> Result<(), Error> {
        let request = heartbeat::Request {
            group_id: self.group.id.clone(),
            generation_id: self.identity.epoch,
            member_id: self.identity.member.clone(),
            group_instance_id: self.identity.instance.clone(),
        };
        let answer = self.group.call(4, &request, |answer| answer.error_code);
        answer.await.map(drop)
    }

    async fn rebalance(&mut self) -> Result<(), Error> {
        let mut joined = self.join().await?;
        while joined.error_code != 0 {
            joined = self.join().await?;
        }
        self.identity.epoch = joined.generation_id;
        let request = sync_group::Request {
            group_id: self.group.id.clone(),
            generation_id: joined.generation_id,
            member_id: joined.member_id.clone(),
            group_instance_id: self.identity.instance.clone(),
            assignments: self.assign(&joined),
            ..Default::default()
        };
        let answer = self.group.call(4, &request, |answer| answer.error_code);
        self.owned = assigned(&answer.await?.assignment).into_iter().collect();
        Ok(())
    }

    /// The answer may only give the member its id.
    async fn join(&mut self) -> Result<join_group::Response, Error> {
        let subscription = ConsumerProtocolSubscription {
            topics: vec![self.subscription.topic.clone()],
            ..Default::default()
        };
        let request = join_group::Request {
            group_id: self.group.id.clone(),
            session_timeout_ms: SESSION_TIMEOUT_MS,
            rebalance_timeout_ms: REBALANCE_TIMEOUT.as_millis() as i32,
            member_id: self.identity.member.clone(),
            group_instance_id: self.identity.instance.clone(),
            protocol_type: "consumer".into(),
            protocols: vec![join_group::JoinGroupRequestProtocol {
                name: "random".into(),
                metadata: embed(&subscription),
            }],
            ..Default::default()
        };
        let code = |answer: &join_group::Response| match Error::of(answer.error_code) {
            Err(Error::Code(ErrorCode::MemberIdRequired)) => 0,
            _ => answer.error_code,
        };
        let version = random::within(5..=9) as i16;
        let joined = self.group.call(version, &request, code).await?;
        self.identity.member = joined.member_id.clone();
        Ok(joined)
    }

    /// By chance, so that two assignments of one generation would differ.
    fn assign(&self, joined: &join_group::Response) -> Vec<SyncGroupRequestAssignment> {
        if joined.leader != joined.member_id || joined.skip_assignment {
            return Vec::new();
        }
        let mut shares = vec![Vec::new(); joined.members.len()];
        for partition in 0..self.subscription.partitions {
            shares[random::index(joined.members.len())].push(partition);
        }
        let members = joined.members.iter().zip(shares);
        members
            .map(|(member, partitions)| SyncGroupRequestAssignment {
                member_id: member.member_id.clone(),
                assignment: embed(&ConsumerProtocolAssignment {
                    assigned_partitions: vec![TopicPartition {
                        topic: self.subscription.topic.clone(),
                        partitions,
                    }],
                    user_data: None,
                }),
            })
            .collect()
    }
}

/// In version 0, which later versions only extend.
fn embed(message: &impl Message) -> Bytes {
    let mut writer = Writer::new();
    writer.int16(0);
    message.encode(&mut writer, 0);
    writer.finish_bytes().expect("it fits its version")
}

fn assigned(bytes: &Bytes) -> Vec<i32> {
    if bytes.len() < 2 {
        return Vec::new();
    }
    let decoded = ConsumerProtocolAssignment::from_bytes(bytes.slice(2..), 0);
    let decoded = decoded.inspect_err(|error| check::fail("an answer is well formed", error));
    let topics = decoded.unwrap_or_default().assigned_partitions.into_iter();
    topics.flat_map(|topic| topic.partitions).collect()
}
