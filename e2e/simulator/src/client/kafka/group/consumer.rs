//! The protocol `consumer`, in which the broker assigns the partitions (KIP-848).

use kafka_wire::messages::consumer_group_heartbeat::{Request, RequestTopicPartitions};

use super::member::{Member, REBALANCE_TIMEOUT};
use crate::client::kafka::Error;

const LEAVING: i32 = -1;
const LEAVING_TO_RETURN: i32 = -2;

impl Member {
    /// Each heartbeat has all fields, as that of a client whose last answer was lost.
    pub(super) async fn beat_consumer(&mut self) -> Result<(), Error> {
        let owned = (!self.owned.is_empty()).then(|| RequestTopicPartitions {
            topic_id: self.subscription.topic_id,
            partitions: self.owned.iter().copied().collect(),
        });
        let request = Request {
            rebalance_timeout_ms: REBALANCE_TIMEOUT.as_millis() as i32,
            subscribed_topic_names: Some(vec![self.subscription.topic.clone()]),
            topic_partitions: Some(Vec::from_iter(owned)),
            ..self.heartbeat(self.identity.epoch)
        };
        let answer = self.group.call(1, &request, |answer| answer.error_code);
        let answer = answer.await?;
        self.identity.epoch = answer.member_epoch;
        if let Some(assignment) = answer.assignment {
            let topics = assignment.topic_partitions.into_iter();
            self.owned = topics.flat_map(|topic| topic.partitions).collect();
        }
        Ok(())
    }

    pub(super) async fn leave_consumer(&mut self) -> Result<(), Error> {
        let request = self.heartbeat(match self.identity.instance {
            Some(_) => LEAVING_TO_RETURN,
            None => LEAVING,
        });
        let answer = self.group.call(1, &request, |answer| answer.error_code);
        answer.await.map(drop)
    }

    fn heartbeat(&self, member_epoch: i32) -> Request {
        Request {
            group_id: self.group.id.clone(),
            member_id: self.identity.member.clone(),
            instance_id: self.identity.instance.clone(),
            member_epoch,
            ..Default::default()
        }
    }
}
