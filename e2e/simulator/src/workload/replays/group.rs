//! A consumer group that reports failures, and jobs on its dead letters while their topic changes its leaders.

use futures::future::join;
use model::batch::Record;
use serde_json::json;
use simulated_os::{random, time};

use super::handover;
use super::store::{Action, JOBS_MAX, Store};
use crate::check::{self, ensure};
use crate::client::kafka::fetch::Isolation::Uncommitted;
use crate::client::kafka::rotation::{Rotation, TURNS};
use crate::client::kafka::writer::Writer;
use crate::client::kafka::{Client, Partition, topic};
use crate::client::{admin, back_off};
use crate::world::{Phase, World};

const GROUP: &str = "replayed";
const FAILURES: &str = "replayed.failed";
const INBOX: &str = "replayed.inbox";
const LETTERS: &str = "replayed.dlq";
const TARGET: &str = "replayed-again";
const STATE_TOPIC: &str = "__dead_letter_state";
const KEYS: usize = 3;

struct Letters<'a> {
    world: &'a World,
    store: Store<'a>,
    partitions: i32,
    reporter: Writer,
    reader: Client,
    /// The next offset of each partition of the dead letters.
    ends: Vec<i64>,
    /// By the number in its value.
    letters: Vec<Letter>,
}

struct Letter {
    key: usize,
    taken_by: Option<Action>,
}

pub(super) async fn run(world: &World) {
    let partitions = random::within(1..=2) as i32;
    declare(world, partitions).await;
    let mut letters = Letters {
        world,
        store: Store {
            cluster: &world.cluster,
            name: LETTERS,
            is_queue: false,
            target: TARGET,
        },
        partitions,
        reporter: Writer::new(&world.cluster, &partition(FAILURES, 0)).await,
        reader: Client::new(&world.cluster, "reader"),
        ends: vec![0; partitions as usize],
        letters: Vec::new(),
    };
    let elects_one_in = *random::pick(&[1, 1, 4]);
    for number in (0..JOBS_MAX).take_while(|_| world.is_loading()) {
        letters.play(number, random::one_in(elects_one_in)).await;
        time::sleep(random::millis(0..=1_000)).await;
    }
    world.await_phase(Phase::Reading).await;
    letters.check_destination(INBOX, Action::Replay).await;
    letters.check_destination(TARGET, Action::ReplayTo).await;
    letters.check_open().await;
}

async fn declare(world: &World, partitions: i32) {
    for name in [GROUP, LETTERS, TARGET] {
        topic::create(world, name, partitions, &[]).await;
    }
    let policy = json!({
        "topics": [GROUP],
        "topic_prefix": GROUP,
        "max_attempts": 1,
        "dead_letter_topic": LETTERS,
        "max_held_records": 10_000,
    });
    let path = format!("/v1/groups/{GROUP}/failures");
    admin::insist(&world.cluster, "PUT", &path, &policy).await;
}

impl Letters<'_> {
    /// New letters, and then one job.
    async fn play(&mut self, number: usize, elects: bool) {
        let cluster = &self.world.cluster;
        if elects {
            handover::prepare(cluster, LETTERS).await;
        }
        for _ in 0..random::within(1..=4) {
            self.report().await;
        }
        let action = *random::pick(&[
            Action::Replay,
            Action::Replay,
            Action::ReplayTo,
            Action::Drop,
        ]);
        let key = random::one_in(4).then(|| random::index(KEYS));
        // Only the letters of one partition have an order.
        let limit = key.and(random::one_in(2).then(|| random::index(3) + 1));
        let rate = *random::pick(&[None, None, Some(10), Some(1_000)]);
        let options = json!({"filter": {"key": key.map(key_text)}, "limit": limit, "rate": rate});
        let selected = self.take(action, key, limit);
        let election = async {
            time::sleep(random::micros(0..=*random::pick(&[1_000, 5_000]))).await;
            if elects && handover::elect(cluster, LETTERS).await {
                check::count("replays: election beside a job");
            }
        };
        join(self.store.start(number, action, options), election).await;
        // The job must leave this one alone.
        if random::one_in(3) {
            self.report().await;
        }
        let job = self.store.await_end(number).await;
        ensure!(
            job["state"] == "done" && job["done"] == selected.len() && job["refused"] == 0,
            "a job takes each letter that it selects",
            "{job} is for the letters {selected:?}"
        );
        check::count(format!("replays: {action:?} of a group's letters"));
    }

    fn take(&mut self, action: Action, key: Option<usize>, limit: Option<usize>) -> Vec<usize> {
        let all = self.letters.iter_mut().enumerate();
        all.filter(|(_, letter)| {
            letter.taken_by.is_none() && key.is_none_or(|key| key == letter.key)
        })
        .take(limit.unwrap_or(usize::MAX))
        .map(|(number, letter)| {
            letter.taken_by = Some(action);
            number
        })
        .collect()
    }

    /// Returns when the failure is a dead letter.
    async fn report(&mut self) {
        let (number, key) = (self.letters.len(), random::index(KEYS));
        let at = key % self.ends.len();
        let (source, value) = (format!("{GROUP}:{at}:{number}"), number.to_string());
        let headers: [(&[u8], _); 1] = [(b"millrace-source", Some(source.as_bytes()))];
        (self
            .reporter
            .write(key_text(key).as_bytes(), value.as_bytes(), &headers))
        .await;
        self.letters.push(Letter {
            key,
            taken_by: None,
        });
        let partition = partition(LETTERS, at as i32);
        loop {
            match self
                .reader
                .fetch(&partition, self.ends[at], Uncommitted)
                .await
            {
                Ok(fetched) if fetched.records.is_empty() => {}
                Ok(fetched) => {
                    self.ends[at] = fetched.next;
                    let found = numbers(&fetched.records);
                    return ensure!(
                        found == [number],
                        "a failure report is moved once",
                        "{partition} has {found:?} in place of {number}"
                    );
                }
                Err(_) => back_off().await,
            }
        }
    }

    async fn check_destination(&mut self, topic: &str, action: Action) {
        let mut found = Vec::new();
        for index in 0..self.partitions {
            let (_, records) = self
                .reader
                .read_all(&partition(topic, index), Uncommitted)
                .await;
            found.extend(numbers(&records));
        }
        self.compare(
            found,
            Some(action),
            "a replay sends each of its letters once",
        );
    }

    async fn check_open(&self) {
        let rotation = Rotation::of(&self.world.cluster, STATE_TOPIC).await;
        for turn in 0..TURNS {
            rotation.turn(turn).await;
            let rule = "a dead letter stays until a job takes it";
            self.compare(self.store.list().await, None, rule);
        }
    }

    fn compare(&self, mut found: Vec<usize>, taken_by: Option<Action>, rule: &'static str) {
        let all = 0..self.letters.len();
        let expected =
            Vec::from_iter(all.filter(|index| self.letters[*index].taken_by == taken_by));
        found.sort_unstable();
        ensure!(
            found == expected,
            rule,
            "{found:?} in place of {expected:?}"
        );
    }
}

fn partition(topic: &str, index: i32) -> Partition {
    let topic = topic.into();
    Partition { topic, index }
}

fn key_text(key: usize) -> String {
    format!("key-{key}")
}

fn numbers(records: &[Record]) -> Vec<usize> {
    let number = |record: &Record| str::from_utf8(record.value.as_ref()?).ok()?.parse().ok();
    records.iter().filter_map(number).collect()
}
