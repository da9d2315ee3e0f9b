//! A quorum queue that is fed from a topic. It has the consumers and the rules of `queues`.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use futures::future::{join, join_all};
use serde_json::json;
use simulated_os::{random, time, trace};

use super::queues::shape::{KEY_HEADER, KEYS, Shape};
use super::queues::{self, Queue, ending, members, rules};
use super::{Workload, eviction};
use crate::check::{self, Excuse, ensure};
use crate::client::kafka::writer::Writer;
use crate::client::kafka::{Partition, topic};
use crate::client::{admin, amqp};
use crate::world::World;

pub(super) const WORKLOAD: Workload = Workload {
    name: "fed-queues",
    settings: &[],
    bounds: queues::BOUNDS,
    expects: &[
        "fed-queues: fed",
        "fed-queues: filtered out",
        "fed-queues: oversized",
        "fed-queues: counted skips",
    ],
    excuses: &[
        rules::LATE_COPY,
        rules::CLOCK_STEP,
        rules::OLD_OVERFLOW,
        OLD_SKIPS,
    ],
    run: |world| Box::pin(run(world)),
};

const OLD_SKIPS: Excuse = Excuse {
    name: "a fed queue skipped records without a count before an upgrade",
    page: "internals/queues.md",
    words: "Below that level only the leader's log and metric have it.",
};

const NAME: &str = "fed";
/// More than half of `millrace.wal.file.bytes`.
const OVERSIZED_BYTES: usize = 600_000;
/// An empty queue may still have records to read.
const FEED_WAIT: Duration = Duration::from_secs(40);

struct Source {
    partitions: Vec<Partition>,
    has_retention: bool,
    has_filter: bool,
    began_on_release: bool,
    /// The records of the topic that the queue must not get.
    unwanted: Cell<u64>,
    oversized: Cell<u64>,
}

async fn run(world: Rc<World>) {
    let began_on_release = *world.cluster.brokers[0].binary.borrow() != world.binary;
    amqp::create_user(&world.cluster).await;
    let source = Source::create(&world, began_on_release).await;
    let mut first = Writer::new(&world.cluster, &source.partitions[0]).await;
    first.write(b"eu.0", b"early", &[]).await;
    let begins_first = random::one_in(2);
    let queue = Queue::declare(&world, source.shape(begins_first)).await;
    if begins_first {
        let history = &mut *queue.history.borrow_mut();
        let number = history.add("early".into(), KEYS);
        history.messages[number].confirmed_at = Some(time::now());
    }
    let producers = source
        .partitions
        .iter()
        .map(|partition| source.produce(&queue, partition));
    let evictions = eviction::run(&world, &source.partitions);
    queue.serve(join(join_all(producers), evictions)).await;
    let is_complete = async || ending::missing(&queue).len() as u64 <= skipped(&world).await;
    ending::drain_until(&queue, FEED_WAIT, is_complete).await;
    rules::judge(&queue);
    source.account(&queue, skipped(&world).await);
    members::compare_all(&world.cluster).await;
}

impl Source {
    async fn create(world: &World, began_on_release: bool) -> Self {
        let has_retention = random::one_in(2);
        let configs = [("retention.bytes", "1000"), ("segment.ms", "1000")];
        let configs = &configs[..if has_retention { 2 } else { 0 }];
        Self {
            partitions: topic::create(world, NAME, random::within(1..=3) as i32, configs).await,
            has_retention,
            has_filter: random::one_in(3),
            began_on_release,
            unwanted: Cell::new(0),
            oversized: Cell::new(0),
        }
    }

    fn shape(&self, begins_first: bool) -> Shape {
        let length_max = *random::pick(&[Some(1), Some(3), None]);
        let overflow = random::one_in(3).then_some("reject-publish");
        let bytes_max = random::one_in(4).then_some(250);
        let has_limit = length_max.or(bytes_max).is_some();
        Shape {
            length_max,
            overflow,
            had_old_overflow: self.began_on_release && has_limit && overflow.is_none(),
            others: json!({
                "x-max-length-bytes": bytes_max,
                "x-source-topic": NAME,
                "x-source-offset": if begins_first { "first" } else { "next" },
                "x-source-key": self.has_filter.then_some("eu.#"),
            }),
            ..Shape::quorum(NAME.to_owned())
        }
    }

    async fn produce(&self, queue: &Queue, partition: &Partition) {
        let mut writer = Writer::new(&queue.world.cluster, partition).await;
        let (index, pause_ms_max) = (partition.index as u64, *random::pick(&[300, 1_500]));
        // A key stays in one partition.
        let keys = Vec::from_iter((index..KEYS).step_by(self.partitions.len()));
        while queue.world.is_loading() {
            if self.has_filter && random::one_in(3) {
                writer.write(b"us.0", b"unwanted", &[]).await;
                self.unwanted.update(|count| count + 1);
                check::count("fed-queues: filtered out");
            } else if self.oversized.get() == 0 && random::one_in(500) {
                self.oversized.update(|count| count + 1);
                self.feed(queue, &mut writer, index, keys[0], OVERSIZED_BYTES)
                    .await;
                check::count("fed-queues: oversized");
            } else {
                let (key, bytes) = (*random::pick(&keys), random::index(300));
                self.feed(queue, &mut writer, index, key, bytes).await;
            }
            time::sleep(random::millis(0..=pause_ms_max)).await;
        }
    }

    async fn feed(&self, queue: &Queue, writer: &mut Writer, index: u64, key: u64, bytes: usize) {
        let number = queue.history.borrow().messages.len();
        let (body, text) = (format!("{number} {}", "x".repeat(bytes)), key.to_string());
        queue.history.borrow_mut().add(body.clone().into(), key);
        queue.history.borrow_mut().messages[number].publisher = index;
        let headers = [(KEY_HEADER.as_bytes(), Some(text.as_bytes()))];
        let offset = writer.write(b"eu.0", body.as_bytes(), &headers).await;
        trace::note(
            NAME,
            format_args!("{number} is at {index}:{offset}, with {bytes} bytes"),
        );
        check::count("fed-queues: fed");
        queue.history.borrow_mut().messages[number].confirmed_at = Some(time::now());
    }

    fn lacks(&self, shape: &Shape, missing: &[usize], skipped: u64) {
        let may_skip = self.has_retention || missing.len() as u64 <= self.oversized.get();
        if shape.had_old_overflow && !shape.has_letter_queue {
            check::excuse(&rules::OLD_OVERFLOW);
        } else if self.began_on_release && may_skip {
            check::excuse(&OLD_SKIPS);
        } else {
            let rule = "a fed queue gets each record, or counts it as skipped";
            check::fail(
                rule,
                format_args!("it counts {skipped}, and lacks {missing:?}"),
            );
        }
    }

    fn account(&self, queue: &Queue, skipped: u64) {
        let missing = ending::missing(queue);
        if missing.len() as u64 > skipped {
            self.lacks(&queue.shape, &missing, skipped);
        }
        let history = queue.history.borrow();
        let unseen = (history.messages.iter())
            .filter(|message| message.deliveries.is_empty() && message.letters.is_empty());
        let skipped_max = match self.has_retention {
            true => unseen.count() as u64 + self.unwanted.get(),
            false => self.oversized.get(),
        };
        ensure!(
            skipped <= skipped_max,
            "a fed queue skips only deleted and oversized records",
            "it counts {skipped}, of {skipped_max} at most"
        );
        if skipped > 0 {
            check::count("fed-queues: counted skips");
        }
    }
}

async fn skipped(world: &World) -> u64 {
    let state = admin::get(&world.cluster, &amqp::queue::path(NAME)).await;
    state["skipped_records"].as_u64().unwrap_or(0)
}
