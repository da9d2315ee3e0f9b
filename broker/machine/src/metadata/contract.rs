//! Event contracts, and the queues and topics of their consumers. Needs level 9.
//!
//! Each consumer has the quorum queue `ID.refused`. That queue holds the consumer's ledger in its shard, and owns the journal
//! and the inbox. It outlives the consumer's entry, so removing an entry by mistake loses no receipt.

mod ledgers;
mod spec;

use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::command::{Refusal, Reply};
use super::image::Image;
use super::topology;

pub(super) use ledgers::{check_deletion, protect, protect_configs, shard_for, topics_of};
pub use ledgers::{inbox_id, is_inbox, is_topic, journal_id};
pub use spec::{Consumer, Contract, Group, Invalid};

const CONTRACTS_MAX: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Contracts {
    pub by_name: OrdMap<String, Arc<Contract>>,
    pub by_topic: Names,
}

/// The contracts of one virtual host.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Index {
    pub by_exchange: Names,
    pub by_queue: Names,
    /// The contract and the consumer id, by the queue that the consumer reads.
    pub consumers: OrdMap<String, (String, String)>,
}

/// Names of contracts, by the name of an object.
pub type Names = OrdMap<String, Vec<String>>;

impl Contracts {
    /// The consumers that are Kafka groups.
    pub fn groups(&self) -> impl Iterator<Item = (&Consumer, &Group)> {
        let consumers = self
            .by_name
            .values()
            .flat_map(|contract| &contract.consumers);
        consumers.filter_map(|consumer| Some((consumer, consumer.group.as_ref()?)))
    }

    pub fn is_empty(&self) -> bool {
        self.by_name.is_empty()
    }

    /// The contract that names a consumer, by its id.
    pub fn consumer(&self, id: &str) -> Option<(&Arc<Contract>, &Consumer)> {
        self.by_name
            .values()
            .find_map(|contract| Some((contract, contract.consumer(id)?)))
    }
}

impl Index {
    pub fn is_empty(&self) -> bool {
        self.by_exchange.is_empty() && self.by_queue.is_empty() && self.consumers.is_empty()
    }
}

/// `None` deletes the contract. The admin API has checked it with [`Contract::check`].
pub(super) fn set(
    image: &mut Image,
    name: &str,
    contract: Option<Contract>,
) -> Result<Reply, Refusal> {
    let mut next = image.clone();
    let before = next.contracts.by_name.remove(name);
    if let Some(contract) = &contract {
        if next.contracts.by_name.len() >= CONTRACTS_MAX {
            return Err(Refusal::InvalidArgument(format!(
                "the cluster has {CONTRACTS_MAX} contracts, which is its limit"
            )));
        }
        topology::create_vhost(&mut next, &contract.vhost);
        for consumer in &contract.consumers {
            check_alone(&next, contract, consumer)?;
            ledgers::open(&mut next, &contract.vhost, consumer)?;
        }
        next.contracts
            .by_name
            .insert(name.to_owned(), Arc::new(contract.clone()));
    }
    if let Some(before) = &before {
        let stays = |consumer: &&Consumer| {
            contract.as_ref().is_some_and(|now| {
                now.vhost == before.vhost && now.consumer(&consumer.id()).is_some()
            })
        };
        for consumer in before.consumers.iter().filter(|consumer| !stays(consumer)) {
            ledgers::suspend(&mut next, &before.vhost, consumer);
        }
        reindex(&mut next, &before.vhost);
    }
    match &contract {
        Some(contract) => reindex(&mut next, &contract.vhost),
        None if before.is_none() => return Err(Refusal::NotFound(name.into())),
        None => {}
    }
    *image = next;
    Ok(Reply::Declared {
        created: before.is_none(),
    })
}

/// `image` lacks the contract itself.
fn check_alone(image: &Image, contract: &Contract, consumer: &Consumer) -> Result<(), Refusal> {
    let id = consumer.id();
    if let Some((other, _)) = image.contracts.consumer(&id) {
        return Err(Refusal::InUse(format!(
            "the contract '{}' has the consumer {id}; choose another name",
            other.name
        )));
    }
    let neighbours = image
        .contracts
        .by_name
        .values()
        .filter(|other| other.vhost == contract.vhost);
    let mut others = neighbours.flat_map(|other| &other.consumers);
    match others.find(|other| other.queue.is_some() && other.queue == consumer.queue) {
        Some(other) => Err(Refusal::InUse(format!(
            "{} reads the queue of {id}; give each consumer its own queue",
            other.id()
        ))),
        None => Ok(()),
    }
}

fn reindex(image: &mut Image, vhost: &str) {
    let (mut index, mut by_topic) = (Index::default(), Names::new());
    for (name, contract) in &image.contracts.by_name {
        let add = |names: &mut Names, objects: &[String]| {
            for object in objects {
                names.entry(object.clone()).or_default().push(name.clone());
            }
        };
        add(&mut by_topic, &contract.topics);
        if contract.vhost == vhost {
            add(&mut index.by_exchange, &contract.exchanges);
            add(&mut index.by_queue, &contract.queues);
            for consumer in &contract.consumers {
                index.consumers.extend(
                    consumer
                        .queue
                        .clone()
                        .map(|queue| (queue, (name.clone(), consumer.id()))),
                );
            }
        }
    }
    image.contracts.by_topic = by_topic;
    if let Some(vhost) = image.vhosts.get_mut(vhost) {
        Arc::make_mut(vhost).contracts = index;
    }
}

/// Refuses to delete a virtual host that a contract needs.
pub(super) fn check_vhost_deletion(image: &Image, vhost: &str) -> Result<(), Refusal> {
    match image
        .contracts
        .by_name
        .values()
        .find(|contract| contract.vhost == vhost)
    {
        Some(contract) => Err(Refusal::InUse(format!(
            "the contract '{}' uses vhost '{vhost}'; delete it first",
            contract.name
        ))),
        None => Ok(()),
    }
}
