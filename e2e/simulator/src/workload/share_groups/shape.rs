//! The options of the group and of its topic.

use serde_json::json;
use simulated_os::random;

use crate::client::admin;
use crate::client::kafka::{Partition, share, topic};
use crate::world::World;

/// Only retention ends such a wait.
const HOUR_MS: u64 = 3_600_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cleanup {
    Nothing,
    Retention,
    Compaction,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Shape {
    /// Of the group, and of its topic.
    pub(super) name: &'static str,
    /// The group has a failure policy. Otherwise it has Kafka's configs for dead letters.
    pub(super) has_policy: bool,
    pub(super) tiers_ms: &'static [u64],
    pub(super) attempts: i16,
    pub(super) is_ordered: bool,
    pub(super) parks: bool,
    pub(super) cleanup: Cleanup,
    pub(super) lock_ms: u64,
    pub(super) keys: u64,
}

impl Shape {
    pub(super) fn draw(name: &'static str, cleanup: Cleanup) -> Self {
        let has_policy = cleanup == Cleanup::Compaction || !random::one_in(5);
        let is_ordered = has_policy && !random::one_in(6);
        let tiers_ms: &[u64] = match cleanup {
            _ if !has_policy => &[],
            Cleanup::Retention if !random::one_in(3) => &[HOUR_MS],
            _ => random::pick::<&[u64]>(&[&[], &[1_000], &[1_000, 3_000]]),
        };
        Self {
            name,
            has_policy,
            tiers_ms,
            attempts: random::within(3..=4) as i16,
            is_ordered,
            parks: is_ordered && random::one_in(2),
            cleanup,
            lock_ms: *random::pick(&[1_000, 2_500]),
            keys: random::within(1..=5),
        }
    }

    pub(super) fn letters_topic(&self) -> String {
        format!("dlq.{}", self.name)
    }

    /// The wait after the failure of this delivery.
    pub(super) fn delay_ms(&self, count: i16) -> u64 {
        let tier = self.tiers_ms.iter().take(count as usize).next_back();
        tier.copied().unwrap_or(0)
    }

    pub(super) async fn declare(&self, world: &World) -> Vec<Partition> {
        let (lock_ms, attempts) = (self.lock_ms.to_string(), self.attempts.to_string());
        let letters = self.letters_topic();
        let mut configs = vec![
            ("share.auto.offset.reset", "earliest"),
            ("share.record.lock.duration.ms", &lock_ms),
        ];
        if !self.has_policy {
            let enable = [("errors.deadletterqueue.group.enable", "true")];
            topic::create(world, &letters, 1, &enable).await;
            configs.extend([
                ("share.delivery.count.limit", attempts.as_str()),
                ("errors.deadletterqueue.topic.name", &letters),
                ("errors.deadletterqueue.copy.record.enable", "true"),
            ]);
        }
        share::configure(&world.cluster, self.name, &configs).await;
        let policy = match self.cleanup {
            Cleanup::Compaction => "compact",
            _ => "delete",
        };
        let configs = [("cleanup.policy", policy), ("segment.ms", "1000")];
        let partitions =
            topic::create(world, self.name, random::within(1..=2) as i32, &configs).await;
        if self.has_policy {
            self.set_policy(world).await;
        }
        partitions
    }

    async fn set_policy(&self, world: &World) {
        let park = json!({"max_keys": random::pick(&[1, 2, 100]), "dead_letter_at_limit": false});
        let policy = json!({
            "share": true,
            "topics": [self.name],
            "topic_prefix": self.name,
            "tiers_ms": self.tiers_ms,
            "max_attempts": self.attempts,
            "dead_letter_topic": self.letters_topic(),
            "ordered": self.is_ordered,
            "park": self.parks.then_some(park),
            "max_held_records": random::pick(&[6, 6, 10, 10_000]),
        });
        let path = format!("/v1/groups/{}/failures", self.name);
        admin::insist(&world.cluster, "PUT", &path, &policy).await;
    }
}
