//! The cluster's metadata: brokers, topics and partitions, configs, exchanges, queues, bindings.
//!
//! One Raft group carries [`command::Command`]s; every broker applies them in order to its
//! [`image::Image`] and publishes the result. `apply` is deterministic: time comes with the entry.
//! A command is refused as a whole or carried out as a whole, but for the one that moves many
//! partitions.
//!
//! The log holds commands and not their effects, so a rule here may only change together with a
//! version in the command: all brokers must come to the same image from the same log.

pub mod archive;
pub mod bindings;
mod broker;
pub mod changes;
pub mod command;
mod config;
pub mod contract;
pub mod credential;
mod depth;
pub mod election;
mod eligible;
pub mod failure;
pub mod feature;
pub mod group;
pub mod growth;
pub mod image;
pub mod indexes;
pub mod kafka_feature;
pub mod link;
pub mod longest;
pub mod owner;
pub mod parameter;
mod partition;
mod patterns;
pub mod policy;
mod queues;
pub mod quota;
mod reassignment;
pub mod rebalance;
pub mod recovery;
pub mod registry;
mod restart;
pub mod restarted;
pub mod restore;
pub mod rights;
pub mod seal;
pub mod security;
pub mod shard;
pub mod submission;
pub mod tier;
mod topic;
pub mod topology;
pub mod user;

#[cfg(test)]
mod tests;

pub use topic::{
    MQTT_RETAINED_TOPIC, MQTT_SESSIONS_TOPIC, NEW_PARTITIONS_MAX, check_name as check_topic_name,
    is_internal as is_internal_topic,
};

use command::{Command, Refusal, Reply};
use image::{Image, Origin};

/// Producer ids handed out at a time (KIP-730).
pub const PRODUCER_ID_BLOCK: i32 = 1000;

impl Image {
    /// The image before the first entry: no broker, no topic, the virtual host `/`.
    pub fn genesis() -> Self {
        let mut image = Self::default();
        topology::create_vhost(&mut image, "/");
        image
    }

    /// Carries out `command` as entry `index` of the log, or refuses it and changes nothing but the
    /// index. `now_ms` is the leader's clock, never going back along the log.
    pub fn apply(&mut self, command: Command, now_ms: i64, index: u64) -> Reply {
        self.index = index;
        let changed = topology::moving::changed_broker(&command);
        let (brokers, cordoned) = (self.brokers.clone(), self.cordoned.len());
        let changes_rights = rights::are_changed_by(self, &command);
        let reply = self.carry_out(command, now_ms);
        if changes_rights && reply.is_ok() {
            self.rights = rights::Revision::default();
        }
        if let (Some(broker), Ok(_)) = (changed, &reply) {
            topology::moving::broker_changed(self, broker);
            self.seals.broker_changed(broker);
        }
        if self.brokers != brokers || self.cordoned.len() != cordoned {
            rebalance::zones_changed(self, now_ms);
        }
        self.update_indexes();
        reply.unwrap_or_else(Reply::Refused)
    }

    /// Whether this image has come to the declaration of the queue with that id. If it has and does not
    /// hold the queue, the queue was deleted; if it has not, the image says nothing about it. Ids are
    /// given in order and never twice; they are no indexes of the log.
    pub fn has_declared(&self, queue_id: u64) -> bool {
        queue_id < self.next_queue_id
    }

    fn carry_out(&mut self, command: Command, now_ms: i64) -> Result<Reply, Refusal> {
        let level = self.level;
        restore::standby::admit(self, &command)?;
        match command {
            Command::RegisterBroker {
                id,
                incarnation,
                rack,
                endpoints,
                previous_epoch,
                last_life,
                levels,
            } => {
                feature::check(self, id, levels)?;
                let life = (incarnation, previous_epoch, last_life);
                let is_first = self.next_broker_epoch == 0;
                let is_new = !self.brokers.contains_key(&id);
                let reply = broker::register(self, id, life, rack, endpoints, levels)?;
                if is_new {
                    rebalance::broker_added(self, now_ms);
                }
                if is_first {
                    let at_ms = now_ms;
                    self.origin = Some(Origin { incarnation, at_ms });
                }
                Ok(reply)
            }
            Command::FenceBroker { id, epoch } => broker::fence(self, id, epoch),
            Command::UnfenceBroker { id, epoch } => {
                restore::cluster::check_open(self)?;
                broker::unfence(self, id, epoch)
            }
            Command::DrainBroker { id, epoch } => broker::drain(self, id, epoch),
            Command::CancelDrain { id } => broker::cancel_drain(self, id),
            Command::CreateTopic {
                name,
                id,
                assignment,
                configs,
            } => topic::create(self, &name, id, assignment, configs),
            Command::DeleteTopic { id } => {
                topic::check_deletion(self, id)?;
                topic::delete(self, id)
            }
            Command::CreatePartitions {
                topic,
                count,
                assignments,
            } => {
                topology::retention::protect(self, topic)?;
                contract::protect(self, topic)?;
                link::protect(self, topic)?;
                topic::create_partitions(self, topic, count, assignments)
            }
            Command::AlterConfigs { resource, changes } => {
                config::alter(self, resource, changes, now_ms)
            }
            Command::ReviseConfigs {
                resource,
                before,
                changes,
            } => config::revise(self, resource, &before, changes, now_ms),
            Command::AlterPartition {
                topic,
                partition,
                leader,
                leader_epoch,
                partition_epoch,
                isr,
            } => partition::alter(
                self,
                (topic, partition),
                (leader, leader_epoch),
                partition_epoch,
                isr,
            ),
            Command::ResignReplica {
                topic,
                partition,
                replica,
                partition_epoch,
            } => partition::resign(self, (topic, partition), replica, partition_epoch),
            Command::ElectPreferred { partitions } => partition::elect_preferred(self, partitions),
            Command::ElectUnclean { partitions } => partition::elect_unclean(self, partitions),
            Command::AllocateProducerIds { .. } => {
                let first = self.next_producer_id;
                self.next_producer_id += i64::from(PRODUCER_ID_BLOCK);
                Ok(Reply::ProducerIds {
                    first,
                    len: PRODUCER_ID_BLOCK,
                })
            }
            Command::GrantRestartPermit {
                broker,
                holder,
                token,
                ttl_ms,
            } => restart::grant(self, broker, &holder, token, ttl_ms, now_ms),
            Command::ReleaseRestartPermit { token } => restart::release(self, token),
            Command::AlterQuotas { entity, changes } => Ok(quota::alter(self, entity, changes)),
            Command::AdoptUncleanDefault { enabled } => partition::adopt_default(self, enabled),
            Command::ReassignPartitions {
                partitions,
                allow_factor_change,
            } => Ok(reassignment::reassign(
                self,
                partitions,
                allow_factor_change,
            )),
            Command::UnregisterBroker { id } => broker::unregister(self, id),
            Command::AdoptInSyncDefault { min } => eligible::adopt_default(self, min),
            Command::FinalizeLevel {
                level,
                registrations,
            } => feature::finalize(self, level, &registrations),
            Command::SetPolicy {
                vhost,
                author,
                policy,
            } => policy::set(self, &vhost, author, policy),
            Command::ClearPolicy {
                vhost,
                author,
                name,
            } => policy::clear(self, &vhost, author, &name),
            Command::PutUser(user) => Ok(user::put(self, user)),
            Command::DeleteUser { name } => user::delete(self, &name),
            Command::SetPermission {
                vhost,
                user,
                permission,
            } => topology::in_vhost(self, &vhost, |vhost| {
                user::grant(vhost, &user, permission, level)
            }),
            Command::SetTopicPermission {
                vhost,
                user,
                exchange,
                permission,
            } => topology::in_vhost(self, &vhost, |vhost| {
                user::grant_topics(vhost, &user, &exchange, permission, level)
            }),
            Command::SetParameter {
                vhost,
                component,
                name,
                value,
            } => parameter::set(self, vhost.as_deref(), &component, &name, value),
            Command::Security(request) => security::carry_out(self, request, now_ms),
            Command::Registry(request) => {
                let at = registry::Entry {
                    index: self.revision(),
                    now_ms,
                };
                Ok(Reply::Registry(self.registry.carry_out(request, at)))
            }
            Command::SetContract { name, contract } => {
                contract::set(self, &name, contract.map(|contract| *contract))
            }
            Command::SetFailurePolicy { group, policy } => {
                failure::set(self, &group, policy.map(|policy| *policy))
            }
            Command::Archive(request) => archive::carry_out(self, request, now_ms),
            Command::Restore(request) => restore::carry_out(self, request, now_ms),
            Command::Link(request) => link::carry_out(self, request, now_ms),
            Command::Seal(request) => seal::carry_out(self, request),
            Command::Recovery(request) => Ok(recovery::carry_out(self, request)),
            Command::Rebalance(request) => rebalance::carry_out(self, request, now_ms),
            Command::SetApplied {
                object,
                uid,
                manifest,
            } => {
                owner::set_applied(self, object, &uid, manifest);
                Ok(Reply::Done)
            }
            Command::SwapOwner {
                object,
                expected,
                owner,
            } => owner::swap(self, object, expected.as_deref(), owner.map(|owner| *owner)),
            Command::ChangeShard { shard, change } => {
                let reply = shard::begin(self, shard, change)?;
                // An administrator's change takes the shard over from the controller.
                self.rebalance.shards.remove(&shard);
                Ok(reply)
            }
            Command::EndShardChange { shard, epoch } => shard::end(self, shard, epoch),
            command @ Command::EndQueueMove {
                id,
                is_copied: true,
                ..
            } => {
                let reply = topology::carry_out(self, command)?;
                self.seals.queue_moved(id);
                Ok(reply)
            }
            command => topology::carry_out(self, command),
        }
    }
}
