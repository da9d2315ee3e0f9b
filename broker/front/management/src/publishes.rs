//! The publishes of clients by exchange. A publish counts once, whatever the number of its queues.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use broker_queue::PublishCounts;
use machine::metadata::image::Vhost;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::totals::{Totals, object};

/// RabbitMQ samples this often.
const INTERVAL: Duration = Duration::from_secs(5);

/// The virtual host and the exchange.
type Name = (String, String);

/// One broker's counts.
pub(super) type Rows = Vec<(Name, Flow)>;

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Flow {
    published: u64,
    /// Once for each queue.
    routed: u64,
    published_rate: f64,
    routed_rate: f64,
}

/// Gives this broker's counts their rates.
pub(super) struct Meter {
    counts: PublishCounts,
    /// Rates are measured from the older one.
    samples: Mutex<(Arc<Sample>, Arc<Sample>)>,
}

struct Sample {
    at: Instant,
    counts: HashMap<Name, (u64, u64)>,
}

/// The counts of the cluster. `None` if a broker does not count.
#[derive(Default)]
pub(super) struct Publishes(Option<HashMap<Name, Flow>>);

impl Meter {
    /// `None` if the broker counts no publishes.
    pub(super) fn start(counts: PublishCounts) -> Option<Arc<Self>> {
        let first = Arc::new(counts.is_enabled().then(|| Sample::of(&counts))?);
        let samples = Mutex::new((first.clone(), first));
        let meter = Arc::new(Self { counts, samples });
        tokio::spawn(Self::sample(Arc::downgrade(&meter)));
        Some(meter)
    }

    async fn sample(meter: Weak<Self>) {
        loop {
            sleep(INTERVAL).await;
            let Some(meter) = meter.upgrade() else { return };
            let newest = Arc::new(Sample::of(&meter.counts));
            let mut samples = meter.samples.lock();
            *samples = (samples.1.clone(), newest);
        }
    }

    pub(super) fn rows(&self) -> Rows {
        let (then, now) = (self.samples.lock().0.clone(), Sample::of(&self.counts));
        let seconds = (now.at - then.at).max(INTERVAL).as_secs_f64();
        let rate = |now: u64, then: u64| now.saturating_sub(then) as f64 / seconds;
        let rows = now.counts.into_iter().map(|(name, (published, routed))| {
            let before = then.counts.get(&name).copied().unwrap_or_default();
            let flow = Flow {
                published,
                routed,
                published_rate: rate(published, before.0),
                routed_rate: rate(routed, before.1),
            };
            (name, flow)
        });
        rows.collect()
    }
}

impl Sample {
    fn of(counts: &PublishCounts) -> Self {
        let counts = counts.totals().into_iter().map(|((vhost, name), counts)| {
            let routed = counts.queues().map(|(_, count)| count).sum();
            let name = (vhost.to_string(), name.to_string());
            (name, (counts.published, routed))
        });
        Self {
            at: Instant::now(),
            counts: counts.collect(),
        }
    }
}

impl Publishes {
    pub(super) fn join(brokers: impl Iterator<Item = Option<Rows>>) -> Self {
        let mut sums = HashMap::<Name, Flow>::new();
        for rows in brokers {
            let Some(rows) = rows else { return Self(None) };
            for (name, flow) in rows {
                let sum = sums.entry(name).or_default();
                sum.published += flow.published;
                sum.routed += flow.routed;
                sum.published_rate += flow.published_rate;
                sum.routed_rate += flow.routed_rate;
            }
        }
        Self(Some(sums))
    }

    /// `message_stats`. As in RabbitMQ, an exchange has none before its first publish.
    pub(super) fn of_exchange(&self, vhost: &str, exchange: &str) -> Value {
        let Some(flow) = self.flow(vhost, exchange) else {
            return json!({});
        };
        let stats = object([
            ("publish_in", flow.published, flow.published_rate),
            ("publish_out", flow.routed, flow.routed_rate),
        ]);
        json!({ "message_stats": stats })
    }

    /// Replaces the publishes in the totals of a virtual host's queues.
    pub(super) fn correct(&self, name: &str, vhost: &Vhost, mut totals: Totals) -> Totals {
        if self.0.is_some() {
            (totals.counts.published, totals.rates.published) = (0, 0.0);
            let exchanges = vhost.exchanges.keys();
            for flow in exchanges.filter_map(|exchange| self.flow(name, exchange)) {
                totals.counts.published += flow.published;
                totals.rates.published += flow.published_rate;
            }
        }
        totals
    }

    fn flow(&self, vhost: &str, exchange: &str) -> Option<&Flow> {
        self.0
            .as_ref()?
            .get(&(vhost.to_owned(), exchange.to_owned()))
    }
}
