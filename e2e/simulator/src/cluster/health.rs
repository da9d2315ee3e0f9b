//! A broker's own report of the cluster's health.

use serde_json::Value;

use super::Broker;
use crate::client::admin;

/// The lists of `/v1/health` that a whole cluster leaves empty.
const PROBLEMS: [&str; 8] = [
    "offline",
    "under_min_isr",
    "under_replicated",
    "queues_unavailable",
    "queues_degraded",
    "queues_not_fed",
    "disks_full",
    "brokers_unanswered",
];

impl Broker {
    /// Fails with the first problem, or if the broker is not ready.
    pub(crate) async fn check_health(&self) -> Result<(), String> {
        let name = &self.host.name;
        let get = async |path: &str| {
            let answer = admin::call(self, "GET", path, &Value::Null).await;
            answer.map_err(|error| format!("{name} answers {path} with {error}"))
        };
        get("/readyz").await?;
        let health = get("/v1/health").await?;
        let mut lists = PROBLEMS.iter();
        match lists.find(|list| health[list]["count"].as_u64() > Some(0)) {
            Some(list) => Err(format!("{name} reports {list}: {}", health[list])),
            None => Ok(()),
        }
    }
}
