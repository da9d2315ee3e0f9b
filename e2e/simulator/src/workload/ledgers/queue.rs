//! The ledger of a queue's consumer. Publishers send events again, and some of a version that it accepts only at the end.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use futures::future::join3;
use serde_json::{Value, json};
use simulated_os::{random, time};

use super::{Ledger, NEEDS_DELIVERY, SOURCE, event, number_of};
use crate::check::{self, ensure};
use crate::client::{admin, amqp, back_off};
use crate::workload::queues::history::{Message, Settlement};
use crate::workload::queues::shape::{KEYS, Shape};
use crate::workload::queues::{Queue, ending, publisher};
use crate::world::World;

const NAME: &str = "projection";
/// One in so many events has the newer version.
const NEWER_ONE_IN: usize = 8;

struct Consumer<'a> {
    ledger: Ledger<'a>,
    queue: Queue,
    is_external: bool,
}

pub(super) async fn run(world: &Rc<World>) {
    amqp::create_user(&world.cluster).await;
    let shape = Shape {
        has_letter_queue: true,
        ..Shape::quorum(NAME.to_owned())
    };
    let consumer = Consumer {
        ledger: Ledger { world, name: NAME },
        queue: Queue::declare(world, shape).await,
        is_external: random::one_in(3),
    };
    let queue = &consumer.queue;
    consumer.accept(&[1]).await;
    let publish = || publisher::run(queue, choose);
    queue
        .serve(join3(publish(), publish(), consumer.ask_for_receipts()))
        .await;
    ending::drain_until(queue, Duration::ZERO, async || true).await;
    consumer.judge_before_replay();
    consumer.accept(&[1, 2]).await;
    consumer.resolve_all().await;
    consumer.replay().await;
    ending::drain(queue).await;
    consumer.judge(&consumer.ledger.receipts().await);
}

/// A new event, or a copy of a recent one.
fn choose(queue: &Queue) -> usize {
    let mut history = queue.history.borrow_mut();
    let number = history.messages.len();
    if number > 0 && random::one_in(3) {
        return number - 1 - random::index(number.min(30));
    }
    let version = if is_newer(number) { 2 } else { 1 };
    history.add(event(number, version).into(), random::below(KEYS))
}

fn is_newer(number: usize) -> bool {
    number.is_multiple_of(NEWER_ONE_IN)
}

impl Consumer<'_> {
    async fn accept(&self, versions: &[i32]) {
        let consumer = json!({"accepts": versions, "queue": NAME, "external": self.is_external});
        self.ledger.put(consumer).await;
    }

    async fn ask_for_receipts(&self) {
        while self.ledger.world.is_loading() {
            time::sleep(random::millis(0..=2_000)).await;
            let count = self.queue.history.borrow().messages.len();
            let Some(number) = count.checked_sub(1 + random::index(20)) else {
                continue;
            };
            let is_due = self.has_proven_ack(number);
            if let Some(has_receipt) = self.ledger.has_receipt(number).await {
                check::count("ledgers: receipt under load");
                self.judge_receipt(number, has_receipt, is_due);
            }
        }
    }

    /// An effect has happened if a consumer has sent its ack.
    async fn resolve_all(&self) {
        let (cluster, path) = (&self.ledger.world.cluster, self.ledger.path("/resolve"));
        loop {
            let state = self.ledger.state().await;
            if state["uncertain"] == 0 {
                return;
            }
            let effects = state["uncertain_effects"].as_array().into_iter().flatten();
            for number in effects.filter_map(number_of) {
                let happened = self.queue.history.borrow().messages[number].has(Settlement::Ack);
                let body =
                    json!({"source": SOURCE, "id": number.to_string(), "happened": happened});
                admin::ask(cluster, "POST", &path, &body).await.ok();
            }
            back_off().await;
        }
    }

    async fn replay(&self) {
        let (cluster, path) = (&self.ledger.world.cluster, self.ledger.path("/replay"));
        while self.ledger.state().await["refused"] != 0 {
            let answer: Value = admin::insist(cluster, "POST", &path, &json!({})).await;
            self.queue.note(format_args!("a replay ends with {answer}"));
            ending::drain_until(&self.queue, Duration::ZERO, async || true).await;
            self.resolve_all().await;
        }
    }

    fn judge_before_replay(&self) {
        for (number, message) in self.queue.history.borrow().messages.iter().enumerate() {
            ensure!(
                !is_newer(number) || message.deliveries.is_empty(),
                "a consumer gets only the versions that it accepts",
                "event {number} of {NAME}"
            );
            let settlements = message
                .deliveries
                .iter()
                .filter_map(|delivery| delivery.settled);
            let rejects = settlements.filter(|(how, _)| *how == Settlement::Reject);
            ensure!(
                !self.is_external || message.deliveries.len() <= 1 + rejects.count(),
                "an event with an external effect is delivered once, unless it was rejected",
                "event {number} of {NAME}"
            );
        }
    }

    fn judge(&self, receipts: &BTreeSet<usize>) {
        for (number, message) in self.queue.history.borrow().messages.iter().enumerate() {
            let has_receipt = receipts.contains(&number);
            self.judge_receipt(number, has_receipt, self.has_proven_ack(number));
            self.judge_holds(number, message);
            ensure!(
                message.confirmed_at.is_none() || has_receipt || !message.letters.is_empty(),
                "a confirmed event gets a receipt, or is a dead letter",
                "event {number} of {NAME}"
            );
        }
    }

    fn judge_receipt(&self, number: usize, has_receipt: bool, is_due: bool) {
        let has_ack = self.queue.history.borrow().messages[number].has(Settlement::Ack);
        ensure!(
            has_ack || !has_receipt,
            NEEDS_DELIVERY,
            "event {number} of {NAME}"
        );
        ensure!(
            has_receipt || !is_due,
            "an acknowledged event has a receipt",
            "event {number} of {NAME}"
        );
    }

    fn judge_holds(&self, number: usize, message: &Message) {
        let history = self.queue.history.borrow();
        for pair in Vec::from_iter(history.holds(message)).windows(2) {
            let (first, second) = (pair[0].delivery, pair[1].delivery);
            ensure!(
                pair[0].settlement != Settlement::Ack && pair[0].until <= second.seen_at,
                "a ledger suppresses the copies of a pending or recorded event",
                "event {number}: {first}; {second}"
            );
        }
    }

    fn has_proven_ack(&self, number: usize) -> bool {
        let history = self.queue.history.borrow();
        let mut holds = history.holds(&history.messages[number]);
        holds.any(|hold| hold.settlement == Settlement::Ack)
    }
}
