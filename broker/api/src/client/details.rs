//! Requests about one object that go beyond its description.

use reqwest::Method;

use super::{Admin, Error};
use crate::admin::{AccessQuery, AccessReport, QueueDetails};

impl Admin {
    /// Release 0.2.0 answers `not_found`.
    pub async fn queue_details(&self, vhost: &str, name: &str) -> Result<QueueDetails, Error> {
        self.get(&["v1", "vhosts", vhost, "queues", name, "details"])
            .await
    }

    pub async fn access(&self, asked: &AccessQuery) -> Result<AccessReport, Error> {
        let fields = serde_json::to_value(asked).unwrap_or_default();
        let fields = fields.as_object().into_iter().flatten();
        let query: Vec<_> = fields
            .filter_map(|(key, value)| Some((key.as_str(), value.as_str()?.to_owned())))
            .collect();
        self.json(Method::GET, &["v1", "access"], &query, &()).await
    }
}
