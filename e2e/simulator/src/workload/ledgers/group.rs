//! The ledger of a Kafka group that reports failures, and gets them again as retries.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use futures::future::{join, select};
use model::batch::Record;
use serde_json::json;
use simulated_os::{random, time, trace};

use super::{Ledger, NEEDS_DELIVERY, event, number_of, read_json};
use crate::check::{self, ensure};
use crate::client::kafka::fetch::Isolation::Committed;
use crate::client::kafka::group::{Group, Identity};
use crate::client::kafka::writer::Writer;
use crate::client::kafka::{Client, Partition, topic};
use crate::client::{admin, back_off};
use crate::world::{Phase, World};

const NAME: &str = "invoicing";
const EVENTS: &str = "invoices";
const ADMITTED: &str = "invoices.admitted";
const RETRIES: &str = "invoicing.inbox";
const FAILURES: &str = "invoicing.failed";
const LETTERS: &str = "invoicing.dlq";
const END_WAIT: Duration = Duration::from_secs(150);

struct Consumer<'a> {
    ledger: Ledger<'a>,
    fails_one_in: u64,
    /// The events are numbered from 0.
    sent: Cell<usize>,
    /// The offsets of each event in the ledger's inbox.
    admitted: RefCell<BTreeMap<usize, Vec<i64>>>,
    succeeded: RefCell<BTreeSet<usize>>,
}

pub(super) async fn run(world: &Rc<World>) {
    let consumer = Consumer {
        ledger: Ledger { world, name: NAME },
        fails_one_in: *random::pick(&[2, 5]),
        sent: Cell::new(0),
        admitted: RefCell::default(),
        succeeded: RefCell::default(),
    };
    consumer.create().await;
    let members = join(consumer.consume(ADMITTED), consumer.consume(RETRIES));
    let story = async {
        join(consumer.produce(), consumer.ask_for_receipts()).await;
        world.await_phase(Phase::Reading).await;
        consumer.await_outcomes().await;
    };
    select(Box::pin(story), Box::pin(members)).await;
}

fn partition(topic: &str) -> Partition {
    let topic = topic.into();
    Partition { topic, index: 0 }
}

impl Consumer<'_> {
    async fn create(&self) {
        let world = self.ledger.world;
        topic::create(world, EVENTS, 1, &[]).await;
        let group = json!({"id": NAME, "from": EVENTS, "inbox": ADMITTED});
        self.ledger
            .put(json!({"accepts": [1], "group": group}))
            .await;
        let policy = json!({
            "topics": [ADMITTED],
            "topic_prefix": NAME,
            "tiers_ms": [random::pick(&[200, 3_000])],
            "max_attempts": random::within(2..=3),
            "dead_letter_topic": LETTERS,
            "max_held_records": 10_000,
        });
        let path = format!("/v1/groups/{NAME}/failures");
        admin::insist(&world.cluster, "PUT", &path, &policy).await;
    }

    async fn produce(&self) {
        let world = self.ledger.world;
        let mut writer = Writer::new(&world.cluster, &partition(EVENTS)).await;
        while world.is_loading() {
            let sent = self.sent.get();
            let is_copy = sent > 0 && random::one_in(3);
            let number = if is_copy {
                sent - 1 - random::index(sent.min(10))
            } else {
                sent
            };
            let offset = writer.write(b"key", event(number, 1).as_bytes(), &[]).await;
            trace::note(NAME, format_args!("event {number} is at {offset}"));
            self.sent.set(sent.max(number + 1));
            time::sleep(random::millis(0..=1_000)).await;
        }
    }

    /// It never ends, and is the only reader of its partition.
    async fn consume(&self, topic: &str) {
        let (cluster, from) = (&self.ledger.world.cluster, partition(topic));
        let mut reports = Writer::new(cluster, &partition(FAILURES)).await;
        let (mut client, mut group) = (Client::new(cluster, NAME), Group::new(cluster, NAME));
        let mut next = 0;
        loop {
            back_off().await;
            let Ok(fetched) = client.fetch(&from, next, Committed).await else {
                continue;
            };
            for record in &fetched.records {
                self.handle(topic, record, &mut reports).await;
            }
            // A commit that timed out may arrive after a later one.
            if fetched.next > next || (next > 0 && random::one_in(10)) {
                next = fetched.next;
                while group.commit(&Identity::tool(), &from, next).await.is_err() {
                    back_off().await;
                }
                trace::note(NAME, format_args!("{next} is committed in {topic}"));
            }
        }
    }

    async fn handle(&self, topic: &str, record: &Record, reports: &mut Writer) {
        let (offset, value) = (record.offset.0, record.value.clone().unwrap_or_default());
        let Some(number) = number_of(&serde_json::from_slice(&value).unwrap_or_default()) else {
            return check::fail(
                "an inbox has only events",
                format_args!("{topic} has {value:?}"),
            );
        };
        if topic == ADMITTED {
            self.admitted
                .borrow_mut()
                .entry(number)
                .or_default()
                .push(offset);
        } else {
            check::count("ledgers: retry of a group");
        }
        let source = format!("{topic}:0:{offset}");
        if !random::one_in(self.fails_one_in) {
            trace::note(NAME, format_args!("event {number} succeeds at {source}"));
            self.succeeded.borrow_mut().insert(number);
            return;
        }
        trace::note(NAME, format_args!("event {number} fails at {source}"));
        let headers = record.headers.iter();
        let mut headers =
            Vec::from_iter(headers.map(|(name, value)| (&name[..], value.as_deref())));
        headers.push((b"millrace-source", Some(source.as_bytes())));
        reports.write(b"key", &value, &headers).await;
    }

    async fn ask_for_receipts(&self) {
        while self.ledger.world.is_loading() {
            time::sleep(random::millis(0..=2_000)).await;
            let number = self.sent.get().saturating_sub(random::index(10));
            if self.ledger.has_receipt(number).await == Some(true) {
                check::count("ledgers: receipt under load");
                self.judge_receipt(number);
            }
        }
    }

    async fn await_outcomes(&self) {
        let end = time::now() + END_WAIT;
        loop {
            let is_idle = self.ledger.state().await["pending"] == 0;
            let receipts = self.ledger.receipts().await;
            receipts
                .iter()
                .for_each(|number| self.judge_receipt(*number));
            let letters = read_json(self.ledger.world, &partition(LETTERS)).await;
            let letters = Vec::from_iter(letters.iter().filter_map(number_of));
            let is_open = |number: &usize| {
                let has_succeeded = self.succeeded.borrow().contains(number);
                !receipts.contains(number) && (has_succeeded || !letters.contains(number))
            };
            let open = Vec::from_iter((0..self.sent.get()).filter(is_open));
            if is_idle && open.is_empty() {
                return self.judge_copies(&letters);
            }
            ensure!(
                time::now() < end,
                "an event of a group gets a receipt for its success, or is a dead letter",
                "{open:?} have neither, and none is pending: {is_idle}"
            );
            time::sleep(Duration::from_secs(5)).await;
        }
    }

    fn judge_receipt(&self, number: usize) {
        let has_succeeded = self.succeeded.borrow().contains(&number);
        ensure!(has_succeeded, NEEDS_DELIVERY, "event {number} of {NAME}");
    }

    /// A dead letter frees its event for one more copy.
    fn judge_copies(&self, letters: &[usize]) {
        for (number, offsets) in self.admitted.borrow().iter() {
            ensure!(
                offsets.len() <= 1 + letters.iter().filter(|dead| *dead == number).count(),
                "a ledger suppresses the copies of a pending or recorded event",
                "{ADMITTED} has event {number} at {offsets:?}"
            );
        }
    }
}
