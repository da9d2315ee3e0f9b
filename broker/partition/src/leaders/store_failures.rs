//! The recent failures of the object store that leaders have answered with. A caller that gives up reports one as the cause.

use std::collections::HashMap;

use broker_runtime::clock::steady_ms;
use model::TopicPartition;
use parking_lot::Mutex;

/// A waiting caller gets the failure again within this time.
const KEPT_MS: i64 = 5_000;

#[derive(Default)]
pub(super) struct StoreFailures(Mutex<HashMap<TopicPartition, (i64, String)>>);

impl StoreFailures {
    pub(super) fn note(&self, partition: TopicPartition, why: String) {
        let (mut failures, now_ms) = (self.0.lock(), steady_ms());
        failures.retain(|_, (at_ms, _)| now_ms - *at_ms < KEPT_MS);
        failures.insert(partition, (now_ms, why));
    }

    pub(super) fn recent(&self, partition: TopicPartition) -> Option<String> {
        let failures = self.0.lock();
        let (at_ms, why) = failures.get(&partition)?;
        (steady_ms() - at_ms < KEPT_MS).then(|| why.clone())
    }
}
