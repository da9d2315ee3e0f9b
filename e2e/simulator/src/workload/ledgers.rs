//! The ledgers of two consumers: one that reads a queue, and a Kafka group with retries.

mod group;
mod queue;

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use futures::future::join;
use serde_json::{Value, json};
use simulated_os::{random, time};

use super::{Workload, queues};
use crate::check::{self, ensure};
use crate::client::admin;
use crate::client::kafka::fetch::Isolation::Committed;
use crate::client::kafka::{Client, Partition};
use crate::world::World;

pub(super) const WORKLOAD: Workload = Workload {
    name: "ledgers",
    settings: &[],
    bounds: queues::BOUNDS,
    expects: &[
        "ledgers: effect-recorded",
        "ledgers: duplicate-or-replay-suppressed",
        "ledgers: contract-update-required",
        "ledgers: rejected",
        "ledgers: uncertain",
        "ledgers: receipt under load",
        "ledgers: retry of a group",
    ],
    excuses: &[],
    run: |world| Box::pin(run(world)),
};

const SOURCE: &str = "shop";
const RECORDED: &str = "effect-recorded";
const NEEDS_DELIVERY: &str = "a receipt needs a successful delivery";
/// The journal follows the ledger.
const JOURNAL_WAIT: Duration = Duration::from_secs(60);

/// The consumer `NAME@1`, of the contract `NAME`.
#[derive(Clone, Copy)]
struct Ledger<'a> {
    world: &'a World,
    name: &'static str,
}

async fn run(world: Rc<World>) {
    match random::below(4) {
        0 => drop(join(queue::run(&world), group::run(&world)).await),
        1 => group::run(&world).await,
        _ => queue::run(&world).await,
    }
    queues::members::compare_all(&world.cluster).await;
}

/// The id of an event is its number.
fn event(number: usize, version: i32) -> String {
    let data = json!({"schemaVersion": version});
    json!({"contractVersion": 1, "id": number.to_string(), "source": SOURCE, "type": "paid", "data": data}).to_string()
}

fn number_of(event: &Value) -> Option<usize> {
    event["id"].as_str()?.parse().ok()
}

impl Ledger<'_> {
    async fn put(self, mut consumer: Value) {
        consumer["name"] = json!(self.name);
        let contract = json!({"optional": ["subject", "occurredAt"], "consumers": [consumer]});
        let path = format!("/v1/contracts/{}", self.name);
        admin::insist(&self.world.cluster, "PUT", &path, &contract).await;
    }

    fn path(self, rest: &str) -> String {
        format!("/v1/ledgers/{}@1{rest}", self.name)
    }

    async fn state(self) -> Value {
        admin::get(&self.world.cluster, &self.path("")).await
    }

    /// `None` without an answer.
    async fn has_receipt(self, number: usize) -> Option<bool> {
        let path = self.path(&format!("/receipt?source={SOURCE}&id={number}"));
        match admin::try_once(&self.world.cluster, "GET", &path, &Value::Null).await {
            Ok(receipt) => Some(receipt["state"] == RECORDED),
            Err(admin::Error::Status(404, text)) if text.contains("receipt") => Some(false),
            Err(_) => None,
        }
    }

    /// The events with a receipt, by the journal. It waits until that has as many as the ledger.
    async fn receipts(self) -> BTreeSet<usize> {
        let end = time::now() + JOURNAL_WAIT;
        loop {
            let (state, lines) = (self.state().await, self.journal().await);
            let recorded = lines.iter().filter(|line| line["outcome"] == RECORDED);
            let mut receipts = BTreeSet::new();
            for number in recorded.filter_map(number_of) {
                let name = self.name;
                ensure!(
                    receipts.insert(number),
                    "an event has one receipt",
                    "{name} has two for {number}"
                );
            }
            if state["receipts"] == receipts.len() {
                for outcome in lines.iter().filter_map(|line| line["outcome"].as_str()) {
                    ensure!(outcome != "lost", "a journal has each outcome", "{state}");
                    check::count(format!("ledgers: {outcome}"));
                }
                return receipts;
            }
            ensure!(
                time::now() < end,
                "a journal has each outcome",
                "it has {} receipts of {state}",
                receipts.len()
            );
            time::sleep(Duration::from_secs(5)).await;
        }
    }

    async fn journal(self) -> Vec<Value> {
        let topic = format!("ledger.{}.1", self.name).as_str().into();
        read_json(self.world, &Partition { topic, index: 0 }).await
    }
}

async fn read_json(world: &World, partition: &Partition) -> Vec<Value> {
    let mut reader = Client::new(&world.cluster, "reader");
    let (_, records) = reader.read_all(partition, Committed).await;
    let values = records.into_iter().filter_map(|record| record.value);
    (values.map(|value| serde_json::from_slice(&value).unwrap_or_default())).collect()
}
