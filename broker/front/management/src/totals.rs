//! How many messages there are and go through, with their rates, under the names that dashboards and scalers
//! look for.

use std::ops::AddAssign;

use broker_queue::{Counts, Figures, Rates, Stats};
use serde_json::{Map, Value, json};

/// Of one queue, or of several together.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Totals {
    pub(super) stats: Stats,
    pub(super) counts: Counts,
    pub(super) rates: Rates,
}

impl Totals {
    /// `messages`, `messages_ready` and `messages_unacknowledged`: how many there are.
    pub(super) fn messages(&self) -> Value {
        let (stats, rates) = (&self.stats, &self.rates);
        let all = rates.ready + rates.unacked + rates.delayed + rates.parked;
        object([
            ("messages", stats.messages(), all),
            ("messages_ready", stats.ready, rates.ready),
            ("messages_unacknowledged", stats.unacked, rates.unacked),
        ])
    }

    /// `message_stats`: how many go through.
    pub(super) fn traffic(&self) -> Value {
        let (counts, rates) = (&self.counts, &self.rates);
        let taken = counts.delivered + counts.got;
        object([
            ("publish", counts.published, rates.published),
            ("deliver", counts.delivered, rates.delivered),
            ("get", counts.got, rates.got),
            ("deliver_get", taken, rates.delivered + rates.got),
            ("redeliver", counts.redelivered, rates.redelivered),
            ("ack", counts.acknowledged, rates.acknowledged),
        ])
    }
}

/// `NAME: count` and `NAME_details: {rate}` of each.
pub(super) fn object<const N: usize>(figures: [(&str, u64, f64); N]) -> Value {
    let mut object = Map::new();
    for (name, count, rate) in figures {
        object.insert(name.to_owned(), json!(count));
        object.insert(format!("{name}_details"), json!({ "rate": rate }));
    }
    Value::Object(object)
}

impl From<&Figures> for Totals {
    fn from(figures: &Figures) -> Self {
        Self {
            stats: figures.stats,
            counts: figures.counts,
            rates: figures.rates,
        }
    }
}

impl AddAssign for Totals {
    fn add_assign(&mut self, other: Self) {
        self.stats.ready += other.stats.ready;
        self.stats.unacked += other.stats.unacked;
        self.stats.delayed += other.stats.delayed;
        self.stats.parked += other.stats.parked;
        self.stats.parked_keys += other.stats.parked_keys;
        self.stats.held_letters += other.stats.held_letters;
        self.stats.consumers += other.stats.consumers;
        self.stats.ready_bytes += other.stats.ready_bytes;
        self.counts.published += other.counts.published;
        self.counts.delivered += other.counts.delivered;
        self.counts.got += other.counts.got;
        self.counts.redelivered += other.counts.redelivered;
        self.counts.acknowledged += other.counts.acknowledged;
        self.rates.published += other.rates.published;
        self.rates.delivered += other.rates.delivered;
        self.rates.got += other.rates.got;
        self.rates.redelivered += other.rates.redelivered;
        self.rates.acknowledged += other.rates.acknowledged;
        self.rates.ready += other.rates.ready;
        self.rates.unacked += other.rates.unacked;
        self.rates.delayed += other.rates.delayed;
        self.rates.parked += other.rates.parked;
    }
}

impl std::iter::Sum for Totals {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |mut sum, one| {
            sum += one;
            sum
        })
    }
}
