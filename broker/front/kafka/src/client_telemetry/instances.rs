//! The order and pace in which each client instance may ask for its subscription and push.

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use kafka_wire::ErrorCode;
use tokio::time::Instant;
use uuid::Uuid;

/// Kafka's interval for a client that no subscription matches.
pub(super) const PUSH_INTERVAL: Duration = Duration::from_secs(300);

/// Kafka's bound. Beyond it the oldest instance is forgotten, and its next request counts as its first.
const INSTANCES_MAX: usize = 16_384;

/// Kafka reserves the ids 0 and 1.
const RESERVED_ID_MAX: u128 = 1;

#[derive(Clone, Copy)]
pub(super) struct Push {
    pub(super) subscription_id: i32,
    pub(super) is_last: bool,
    pub(super) is_known_compression: bool,
    pub(super) is_too_large: bool,
}

#[derive(Default)]
pub(crate) struct Instances {
    by_id: HashMap<Uuid, Instance>,
    oldest_first: VecDeque<Uuid>,
}

#[derive(Default)]
struct Instance {
    /// The time of the last request that was not throttled.
    admitted: Option<Instant>,
    /// The first push after a subscription need not wait for the interval.
    may_push_at_once: bool,
    /// The last push was refused with an error that tells the client to subscribe again.
    may_subscribe_at_once: bool,
    has_ended: bool,
}

/// Depends only on the instance, so every broker accepts the id that another one gave out.
pub(super) fn subscription_id(instance: Uuid) -> i32 {
    let (words, _) = instance.as_bytes().as_chunks::<4>();
    words
        .iter()
        .fold(i32::MAX, |id, word| id ^ i32::from_be_bytes(*word))
}

impl Instances {
    pub(super) fn subscribe(&mut self, id: Uuid, now: Instant) -> Result<(), ErrorCode> {
        let instance = self.instance(id);
        if instance.is_due(now) {
            instance.admitted = Some(now);
            instance.may_push_at_once = true;
        } else if !instance.may_subscribe_at_once {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        instance.may_subscribe_at_once = false;
        Ok(())
    }

    pub(super) fn push(&mut self, id: Uuid, push: Push, now: Instant) -> Result<(), ErrorCode> {
        if id.as_u128() <= RESERVED_ID_MAX {
            return Err(ErrorCode::InvalidRequest);
        }
        let instance = self.instance(id);
        let outcome = instance.admit(push, now).and_then(|()| check(id, push));
        instance.has_ended = push.is_last;
        instance.may_subscribe_at_once = matches!(
            outcome,
            Err(ErrorCode::UnknownSubscriptionId | ErrorCode::UnsupportedCompressionType)
        );
        outcome
    }

    fn instance(&mut self, id: Uuid) -> &mut Instance {
        if !self.by_id.contains_key(&id) {
            if self.oldest_first.len() == INSTANCES_MAX
                && let Some(oldest) = self.oldest_first.pop_front()
            {
                self.by_id.remove(&oldest);
            }
            self.oldest_first.push_back(id);
        }
        self.by_id.entry(id).or_default()
    }
}

impl Instance {
    fn is_due(&self, now: Instant) -> bool {
        self.admitted.is_none_or(|at| now >= at + PUSH_INTERVAL)
    }

    fn admit(&mut self, push: Push, now: Instant) -> Result<(), ErrorCode> {
        if self.has_ended {
            return Err(ErrorCode::InvalidRequest);
        }
        if self.may_push_at_once || self.is_due(now) {
            self.admitted = Some(now);
            self.may_push_at_once = false;
        } else if !push.is_last {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        Ok(())
    }
}

fn check(id: Uuid, push: Push) -> Result<(), ErrorCode> {
    if push.subscription_id != subscription_id(id) {
        Err(ErrorCode::UnknownSubscriptionId)
    } else if !push.is_known_compression {
        Err(ErrorCode::UnsupportedCompressionType)
    } else if push.is_too_large {
        Err(ErrorCode::TelemetryTooLarge)
    } else {
        Ok(())
    }
}

// The differential test compares all answers with Kafka's. These tests cover the passing of time and the bound.
#[cfg(test)]
mod tests {
    use super::*;

    const THROTTLED: Result<(), ErrorCode> = Err(ErrorCode::ThrottlingQuotaExceeded);

    #[test]
    fn an_instance_is_throttled_until_its_interval_has_passed() {
        let (mut instances, id, start) = (Instances::default(), Uuid::from_u128(7), Instant::now());
        let push = Push {
            subscription_id: subscription_id(id),
            is_last: false,
            is_known_compression: true,
            is_too_large: false,
        };
        assert_eq!(instances.subscribe(id, start), Ok(()));
        assert_eq!(instances.push(id, push, start), Ok(()));
        let early = start + PUSH_INTERVAL - Duration::from_millis(1);
        assert_eq!(instances.push(id, push, early), THROTTLED);
        assert_eq!(instances.subscribe(id, early), THROTTLED);
        assert_eq!(instances.push(id, push, start + PUSH_INTERVAL), Ok(()));
        assert_eq!(instances.subscribe(id, start + PUSH_INTERVAL * 2), Ok(()));
    }

    #[test]
    fn the_oldest_instance_is_forgotten_beyond_the_bound() {
        let (mut instances, now) = (Instances::default(), Instant::now());
        let id = |number: usize| Uuid::from_u128(number as u128 + 2);
        for number in 0..=INSTANCES_MAX {
            assert_eq!(instances.subscribe(id(number), now), Ok(()));
        }
        assert_eq!(instances.by_id.len(), INSTANCES_MAX);
        assert_eq!(instances.subscribe(id(1), now), THROTTLED);
        assert_eq!(instances.subscribe(id(0), now), Ok(()));
    }
}
