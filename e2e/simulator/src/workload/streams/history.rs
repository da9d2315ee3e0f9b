//! The messages that the clients of a stream have sent and seen, and the rules for it.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use model::batch::Record;
use simulated_os::{random, time};

use crate::check::{self, ensure};

pub(super) const FILTER_HEADER: &str = "x-stream-filter-value";
pub(super) const COLOURS: [&str; 2] = ["red", "blue"];

pub(super) struct History {
    pub(super) logs: Vec<Log>,
    pub(super) readings: Vec<Reading>,
    /// When a Kafka client last read the logs, after the load.
    pub(super) ends_known_at: Option<Duration>,
    has_retention: bool,
    messages: Vec<Message>,
    numbers: BTreeMap<Bytes, usize>,
    publishers: u64,
}

#[derive(Clone, Default)]
pub(super) struct Log {
    /// The number of the message at each offset that a client has seen.
    numbers: BTreeMap<i64, usize>,
    /// By the last read of a Kafka client.
    pub(super) offsets: Range<i64>,
}

struct Message {
    publisher: u64,
    colour: Option<&'static str>,
    sent_at: Duration,
    confirmed_at: Option<Duration>,
    place: Option<(usize, i64)>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Start {
    First,
    Next,
    Offset(i64),
    Last,
    /// Seconds since 1970.
    Time(u64),
}

/// The messages that one consumer has got.
pub(super) struct Reading {
    pub(super) start: Start,
    pub(super) filter: Option<&'static str>,
    /// From `basic.consume` to its answer.
    pub(super) began: Range<Duration>,
    /// For each partition.
    pub(super) offsets: Vec<Vec<i64>>,
}

impl History {
    pub(super) fn new(partitions: usize, has_retention: bool) -> Self {
        Self {
            logs: vec![Log::default(); partitions],
            readings: Vec::new(),
            ends_known_at: None,
            has_retention,
            messages: Vec::new(),
            numbers: BTreeMap::new(),
            publishers: 0,
        }
    }

    pub(super) fn new_publisher(&mut self) -> u64 {
        self.publishers += 1;
        self.publishers
    }

    /// The number, the body and the filter value of a new message.
    pub(super) fn draft(&mut self, publisher: u64) -> (usize, Bytes, Option<&'static str>) {
        let (number, colour) = (self.messages.len(), COLOURS.get(random::index(3)).copied());
        let body = Bytes::from(format!("{number} {}", "x".repeat(random::index(200))));
        self.numbers.insert(body.clone(), number);
        self.messages.push(Message {
            publisher,
            colour,
            sent_at: time::now(),
            confirmed_at: None,
            place: None,
        });
        (number, body, colour)
    }

    pub(super) fn confirm(&mut self, number: usize) {
        self.messages[number].confirmed_at = Some(time::now());
    }

    pub(super) fn learn(&mut self, partition: usize, offset: i64, body: &Bytes) {
        let Some(&number) = self.numbers.get(body) else {
            let rule = "a queue delivers only what was sent to it";
            return check::fail(rule, format_args!("{body:?}"));
        };
        let known = *self.logs[partition].numbers.entry(offset).or_insert(number);
        ensure!(
            known == number,
            "an offset keeps its record",
            "the stream has {number} at {partition}:{offset}, and had {known}"
        );
        let place = *self.messages[number]
            .place
            .get_or_insert((partition, offset));
        ensure!(
            place == (partition, offset),
            "a stream stores a publish once",
            "{number} is at {place:?} and at {:?}",
            (partition, offset)
        );
    }

    pub(super) fn learn_log(
        &mut self,
        partition: usize,
        offsets: Range<i64>,
        records: Vec<Record>,
    ) {
        ensure!(
            offsets.end >= self.logs[partition].known_end()
                && (self.has_retention || offsets.start == 0),
            "an acknowledged record is kept",
            "partition {partition} of the stream has {offsets:?}"
        );
        if offsets.start > 0 {
            check::count("streams: deleted by retention");
        }
        self.logs[partition].offsets = offsets;
        for record in records {
            self.learn(
                partition,
                record.offset.0,
                &record.value.unwrap_or_default(),
            );
        }
    }

    pub(super) fn judge(&self) {
        let messages = self.messages.iter().enumerate();
        let unseen = messages.filter(|(_, of)| of.confirmed_at.is_some() && of.place.is_none());
        let unseen = Vec::from_iter(unseen.map(|(number, _)| number));
        let deleted_unseen =
            |log: &Log| log.offsets.start as usize - log.numbers.range(..log.offsets.start).count();
        ensure!(
            unseen.len() <= self.logs.iter().map(deleted_unseen).sum(),
            "a confirmed message is in its stream",
            "it lacks {unseen:?}"
        );
        for (partition, log) in self.logs.iter().enumerate() {
            self.judge_order(log);
            for (consumer, reading) in self.readings.iter().enumerate() {
                let name = format!(
                    "consumer {consumer} from {:?}, in partition {partition}",
                    reading.start
                );
                self.judge_reading(&name, log, reading, &reading.offsets[partition]);
            }
        }
    }

    fn judge_order(&self, log: &Log) {
        let mut newest = BTreeMap::new();
        for &number in log.numbers.values() {
            let before = newest.insert(self.messages[number].publisher, number);
            ensure!(
                before < Some(number),
                "a stream keeps the order of a publisher",
                "{number} follows {before:?}"
            );
        }
    }

    fn judge_reading(&self, name: &str, log: &Log, reading: &Reading, offsets: &[i64]) {
        let Some(&first) = offsets.first() else {
            return;
        };
        let message = |offset| {
            log.numbers
                .get(&offset)
                .map(|&number| &self.messages[number])
        };
        let matches = |of: &Message| reading.filter.is_none() || reading.filter == of.colour;
        let is_old = |of: &Message| of.confirmed_at.is_some_and(|at| at < reading.began.start);
        let is_new = |of: &Message| of.sent_at > reading.began.end;
        let first_new = (0..first).find(|&offset| message(offset).is_some_and(is_new));
        let (mut next, is_unwanted) = match reading.start {
            Start::First => (0, false),
            Start::Next => (
                first_new.unwrap_or(first),
                message(first).is_some_and(is_old),
            ),
            // An offset beyond the end stands for the end.
            Start::Offset(offset) => (
                offset.min(first_new.unwrap_or(first)),
                first < offset && message(first).is_some_and(is_old),
            ),
            Start::Last | Start::Time(_) => (first, false),
        };
        ensure!(
            !is_unwanted,
            "a consumer begins at its offset",
            "{name} began in {:?}, and got {first}, which was confirmed at {:?}",
            reading.began,
            message(first).and_then(|first| first.confirmed_at)
        );
        for &offset in offsets {
            ensure!(
                offset >= next && message(offset).is_some_and(matches),
                "a consumer of a stream gets its messages once and in order",
                "{name} got {offset}, and expected {next} with {:?}",
                reading.filter
            );
            let mut passed = next.max(log.offsets.start)..offset;
            let skipped = passed.find(|&passed| message(passed).is_none_or(matches));
            ensure!(
                skipped.is_none(),
                "a consumer of a stream skips no message",
                "{name} got {offset} without {skipped:?}"
            );
            next = offset + 1;
        }
    }
}

impl Log {
    pub(super) fn known_end(&self) -> i64 {
        (self.numbers.last_key_value()).map_or(0, |(offset, _)| offset + 1)
    }
}
