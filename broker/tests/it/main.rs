//! Whole brokers, in this process and as processes of their own, on ports that the system chooses.

#![allow(clippy::unwrap_used)]

mod amqp_rules;
mod cluster;
mod disasters;
mod failed_leader;
mod growth;
mod joining;
mod kafka;
mod links;
mod management;
mod metadata;
mod outage;
mod parked;
mod power_loss;
mod qos;
mod queue_moves;
mod rebalance;
mod reclaiming;
mod registry;
mod security;
mod shards;
mod shortage;
mod standby;
mod stranded;
mod streams;
mod topology;
mod unused;

use broker_amqp::testing::client as amqp_client;
