//! The metadata image as consumer groups and share groups see it: topics, racks, and the timeouts of each group.

use std::sync::Arc;

use broker_coordinator_machine::{Cluster, GroupId, GroupKind, Timing, TopicShape};
use machine::metadata::group;
use machine::metadata::image::{ConfigResource, Image};
use model::{BrokerId, TopicId, TopicPartition};

/// The broker's timeouts for consumer groups and share groups.
#[derive(Clone, Debug)]
pub struct Timeouts {
    broker: BrokerId,
    consumer: OfKind,
    share: OfKind,
}

#[derive(Clone, Debug)]
struct OfKind {
    session: Setting,
    heartbeat: Setting,
    assignment: Setting,
}

/// A broker key that a group may override within bounds. Values are in milliseconds.
#[derive(Clone, Debug)]
struct Setting {
    /// The group's key is this without `group.`.
    key: &'static str,
    value: i32,
    min: i32,
    max: i32,
}

impl Timeouts {
    pub(crate) fn of(config: &broker_config::Config) -> Self {
        Self::read(config.node_id, |key, default| {
            config.setting_or(key, default)
        })
    }

    fn read(broker: BrokerId, value: impl Fn(&str, i32) -> i32) -> Self {
        let setting = |keys: [&'static str; 3], defaults: [i32; 3]| Setting {
            key: keys[0],
            value: value(keys[0], defaults[0]),
            min: value(keys[1], defaults[1]),
            max: value(keys[2], defaults[2]),
        };
        let of_kind = |[session, heartbeat, assignment]: [[&'static str; 3]; 3]| OfKind {
            session: setting(session, [45_000, 45_000, 60_000]),
            heartbeat: setting(heartbeat, [5_000, 5_000, 15_000]),
            assignment: setting(assignment, [1_000, 0, 15_000]),
        };
        Self {
            broker,
            consumer: of_kind([
                [
                    "group.consumer.session.timeout.ms",
                    "group.consumer.min.session.timeout.ms",
                    "group.consumer.max.session.timeout.ms",
                ],
                [
                    "group.consumer.heartbeat.interval.ms",
                    "group.consumer.min.heartbeat.interval.ms",
                    "group.consumer.max.heartbeat.interval.ms",
                ],
                [
                    "group.consumer.assignment.interval.ms",
                    "group.consumer.min.assignment.interval.ms",
                    "group.consumer.max.assignment.interval.ms",
                ],
            ]),
            share: of_kind([
                [
                    "group.share.session.timeout.ms",
                    "group.share.min.session.timeout.ms",
                    "group.share.max.session.timeout.ms",
                ],
                [
                    "group.share.heartbeat.interval.ms",
                    "group.share.min.heartbeat.interval.ms",
                    "group.share.max.heartbeat.interval.ms",
                ],
                [
                    "group.share.assignment.interval.ms",
                    "group.share.min.assignment.interval.ms",
                    "group.share.max.assignment.interval.ms",
                ],
            ]),
        }
    }
}

impl Default for Timeouts {
    fn default() -> Self {
        Self::read(BrokerId(0), |_, default| default)
    }
}

pub(crate) struct View<'a> {
    pub(crate) image: Arc<Image>,
    pub(crate) timeouts: &'a Timeouts,
}

impl Cluster for View<'_> {
    fn version(&self) -> u64 {
        self.image.index
    }

    fn topic(&self, name: &str) -> Option<TopicShape> {
        let topic = self.image.topics.get(self.image.topic_names.get(name)?)?;
        Some(TopicShape {
            id: topic.id,
            partitions: i32::try_from(topic.partitions.len()).ok()?,
        })
    }

    fn topic_name(&self, id: TopicId) -> Option<&str> {
        Some(&self.image.topics.get(&id)?.name)
    }

    fn racks(&self, partition: TopicPartition) -> Vec<&str> {
        let topic = self.image.topics.get(&partition.topic);
        let index = usize::try_from(partition.partition).ok();
        let found = topic.zip(index).and_then(|(t, i)| t.partitions.get(i));
        let replicas = found.into_iter().flat_map(|found| &found.replicas);
        replicas
            .filter_map(|broker| self.image.brokers.get(broker)?.rack.as_deref())
            .collect()
    }

    fn is_paused(&self, id: &GroupId) -> bool {
        group::is_set(&self.image, id, group::PAUSED)
    }

    fn timing(&self, kind: GroupKind, group: &GroupId) -> Timing {
        let settings = match kind {
            GroupKind::Share => &self.timeouts.share,
            GroupKind::Classic | GroupKind::Consumer => &self.timeouts.consumer,
        };
        let configs = &self.image.configs;
        let own = configs.get(&ConfigResource::Group(Arc::clone(group)));
        let brokers = [
            ConfigResource::Broker(self.timeouts.broker),
            ConfigResource::BrokerDefault,
        ];
        let brokers = brokers.map(|resource| configs.get(&resource));
        let value = |setting: &Setting| {
            let own = own.and_then(|own| own.get(setting.key.strip_prefix("group.")?));
            let dynamic = || brokers.iter().find_map(|layer| (*layer)?.get(setting.key));
            match own.or_else(dynamic).map(|text| text.trim().parse::<i32>()) {
                // The bounds may have changed since the value was accepted.
                Some(Ok(value)) => value.min(setting.max).max(setting.min),
                _ => setting.value,
            }
        };
        Timing {
            session_timeout_ms: value(&settings.session),
            heartbeat_interval_ms: value(&settings.heartbeat),
            assignment_interval_ms: value(&settings.assignment),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_config_wins_over_the_brokers_and_stays_within_the_bounds() {
        let mut image = Image::default();
        let mut set = |resource, key: &str, value: &str| {
            let configs = image.configs.entry(resource).or_default();
            configs.insert(key.into(), value.into());
        };
        let group = || ConfigResource::Group("g".into());
        set(group(), "consumer.session.timeout.ms", "50000");
        set(group(), "consumer.heartbeat.interval.ms", "99999");
        set(group(), "share.assignment.interval.ms", "0");
        set(
            ConfigResource::BrokerDefault,
            "group.share.assignment.interval.ms",
            "300",
        );
        let timeouts = &Timeouts::default();
        let view = View {
            image: Arc::new(image),
            timeouts,
        };
        for (kind, group, expected) in [
            (GroupKind::Consumer, "g", (50_000, 15_000, 1_000)),
            (GroupKind::Consumer, "other", (45_000, 5_000, 1_000)),
            (GroupKind::Share, "g", (45_000, 5_000, 0)),
            (GroupKind::Share, "other", (45_000, 5_000, 300)),
        ] {
            let t = view.timing(kind, &group.into());
            let found = (
                t.session_timeout_ms,
                t.heartbeat_interval_ms,
                t.assignment_interval_ms,
            );
            assert_eq!(found, expected, "{kind:?} {group}");
        }
    }
}
