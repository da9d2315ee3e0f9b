//! Whole brokers, in this process and as processes of their own, on ports that the system chooses.

#![allow(clippy::unwrap_used)]

#[path = "../../src/amqp/tests/client.rs"]
#[allow(dead_code, reason = "the unit tests use all of it")]
mod amqp_client;
mod amqp_rules;
mod cluster;
mod growth;
mod joining;
mod kafka;
mod management;
mod metadata;
mod parked;
mod qos;
mod shards;
mod shortage;
mod stranded;
mod streams;
mod topology;
