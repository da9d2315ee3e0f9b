//! The configs of one share group, with the broker's defaults and bounds.

use std::sync::Arc;

use api::config::{Layers, Scope, catalogue};
use broker_config::Config;
use broker_config::effective::with_layers;
use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::{Handling, Key, Park, Reset, Rules, Tiers};
use machine::metadata::failure::{GUARD_LEVEL, Policy};
use machine::metadata::feature::Level;
use machine::metadata::group;
use machine::metadata::image::{ConfigResource, Image};

/// From this level on every broker knows the pages of backlogs.
const BACKLOG_LEVEL: Level = Level(11);

#[derive(Clone, Debug)]
pub struct Settings {
    pub rules: Rules,
    pub(crate) reset: Reset,
    pub(crate) reads_committed: bool,
    pub(crate) dead_letter_topic: Option<String>,
    pub(crate) copies_records: bool,
    /// Takes the place of the configs for dead letters and of the delivery limit.
    pub(crate) policy: Option<Arc<Policy>>,
}

/// A number that a group may set within bounds of the broker. The broker's keys do not change while it runs.
#[derive(Clone, Copy, Debug)]
struct Bounded<T> {
    default: T,
    min: T,
    max: T,
}

/// The broker's side of the settings.
#[derive(Clone, Debug)]
pub(crate) struct Defaults {
    lock_ms: Bounded<i32>,
    deliveries: Bounded<i16>,
    in_flight: Bounded<i64>,
}

impl<T: Copy + Ord + std::str::FromStr> Bounded<T> {
    /// The bounds may have changed since the group's value was accepted.
    fn or(self, text: Option<&str>) -> T {
        let own = text.and_then(|text| text.parse::<T>().ok());
        own.map_or(self.default, |own| own.min(self.max).max(self.min))
    }
}

impl Defaults {
    pub(crate) fn of(config: &Config) -> Self {
        Self {
            lock_ms: Bounded {
                default: config.setting_or("group.share.record.lock.duration.ms", 30_000),
                min: config.setting_or("group.share.min.record.lock.duration.ms", 15_000),
                max: config.setting_or("group.share.max.record.lock.duration.ms", 60_000),
            },
            deliveries: Bounded {
                default: config.setting_or("group.share.delivery.count.limit", 5),
                min: config.setting_or("group.share.min.delivery.count.limit", 2),
                max: config.setting_or("group.share.max.delivery.count.limit", 10),
            },
            in_flight: Bounded {
                default: config.setting_or("group.share.partition.max.record.locks", 2_000),
                min: config.setting_or("group.share.min.partition.max.record.locks", 100),
                max: config.setting_or("group.share.max.partition.max.record.locks", 4_000),
            },
        }
    }

    pub(crate) fn settings(&self, image: &Image, group: &GroupId) -> Settings {
        let configs = image.configs.get(&ConfigResource::Group(group.clone()));
        let text = |key: &str| Some(configs?.get(key)?.trim());
        let is =
            |key: &str, value: &str| text(key).is_some_and(|text| text.eq_ignore_ascii_case(value));
        let policy = image.failure_policies.get(group);
        let feeds_inbox = policy.is_some_and(|policy| policy.feeds_inbox());
        let dead_letter_topic = policy
            .map(|policy| policy.dead_letter_topic.as_str())
            .or_else(|| text("errors.deadletterqueue.topic.name").filter(|name| !name.is_empty()));
        Settings {
            rules: Rules {
                lock_ms: self.lock_ms.or(text("share.record.lock.duration.ms")),
                deliveries_max: policy.map_or_else(
                    || self.deliveries.or(text("share.delivery.count.limit")),
                    |policy| policy.attempts_max,
                ),
                in_flight_max: self.in_flight.or(text("share.partition.max.record.locks")),
                may_renew: !is("share.renew.acknowledge.enable", "false"),
                has_dead_letters: dead_letter_topic.is_some(),
                handling: policy.map(|policy| handling(policy, image)),
            },
            reset: [group::START_FROM, "share.auto.offset.reset"]
                .into_iter()
                .find_map(|key| Reset::parse(text(key)?))
                .unwrap_or(if feeds_inbox {
                    Reset::Earliest
                } else {
                    Reset::Latest
                }),
            reads_committed: feeds_inbox || is("share.isolation.level", "read_committed"),
            dead_letter_topic: dead_letter_topic.map(str::to_owned),
            copies_records: policy.is_some()
                || is("errors.deadletterqueue.copy.record.enable", "true"),
            policy: policy.cloned(),
        }
    }
}

impl Settings {
    /// The policy of a consumer group that gets the records of `topic` through its inbox.
    pub(crate) fn feeding(&self, topic: &str) -> Option<&Arc<Policy>> {
        self.policy.as_ref().filter(|policy| {
            policy.feeds_inbox() && policy.sources.iter().any(|source| source == topic)
        })
    }

    pub(crate) fn key(&self, key: Option<&[u8]>) -> Key {
        Key::of(key.filter(|_| {
            self.rules
                .handling
                .is_some_and(|handling| handling.is_ordered)
        }))
    }
}

fn handling(policy: &Policy, image: &Image) -> Handling {
    Handling {
        tiers: Tiers::new(&policy.tiers_ms),
        is_ordered: policy.is_ordered,
        park: policy.park.map(|park| Park {
            keys_max: park.keys_max as usize,
            dead_letters_at_limit: park.dead_letters_at_limit,
        }),
        held_max: policy.held_max as usize,
        has_placeholders: image.level >= GUARD_LEVEL,
        stores_backlogs: image.level >= BACKLOG_LEVEL,
    }
}

/// Whether share groups may write to the topic.
pub(crate) fn takes_dead_letters(config: &Config, image: &Image, topic: &str) -> bool {
    let value = |layers: Layers<'_>| {
        catalogue(Scope::Topic).value("errors.deadletterqueue.group.enable", layers)
    };
    let value = with_layers(config, image, &ConfigResource::Topic(topic.into()), value);
    value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}
