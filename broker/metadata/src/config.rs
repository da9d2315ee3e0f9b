//! What the metadata group's leader goes by.

use std::time::Duration;

use broker_config::{self as config, Voter};

use super::Growth;

/// What the file of the group's leader says, where the elections take it from there.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Defaults {
    /// `unclean.leader.election.enable`.
    pub unclean: bool,
    /// `min.insync.replicas`.
    pub in_sync_min: usize,
}

/// Keys of the properties file. Each broker has its own; the leader's count.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config {
    pub defaults: Defaults,
    /// `leader.imbalance.check.interval.seconds`: how long partitions may be led by others than their
    /// preferred replicas, which could lead, before they are given back. `None` where
    /// `auto.leader.rebalance.enable` is false.
    pub rebalance_after: Option<Duration>,
    pub growth: Growth,
    /// `millrace.cluster.brokers`: a voter with an empty disk asks these before it starts a cluster.
    pub brokers: Vec<Voter>,
    /// `millrace.cluster.discovery.ms`: how long it listens for other brokers. Zero where they are listed, or where
    /// other voters have to answer.
    pub discovery: Duration,
}

impl Config {
    pub fn of(config: &config::Config) -> Self {
        let rebalances = config.is_set_or_absent("auto.leader.rebalance.enable");
        let seconds = config.setting_or("leader.imbalance.check.interval.seconds", 300);
        Self {
            defaults: Defaults {
                unclean: config.is_set("unclean.leader.election.enable"),
                in_sync_min: config.setting_or("min.insync.replicas", 1),
            },
            rebalance_after: rebalances.then(|| Duration::from_secs(seconds)),
            growth: Growth {
                size: config.setting_or("millrace.quorum.size", 3),
                topic_factors: crate::growth::INTERNAL_TOPICS
                    .map(|(_, key)| config.setting_or(key, 3)),
            },
            brokers: config.brokers.clone(),
            discovery: match config.brokers.is_empty() && config.voters.len() == 1 {
                true => config.millis_or("millrace.cluster.discovery.ms", Duration::from_secs(1)),
                false => Duration::ZERO,
            },
        }
    }
}
