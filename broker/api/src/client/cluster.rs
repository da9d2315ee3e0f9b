//! Requests about the health and the feature level of the whole cluster.

use reqwest::Method;

use super::{Admin, Error};
use crate::admin::{FeatureLevel, Features, Health};

impl Admin {
    pub async fn health(&self) -> Result<Health, Error> {
        self.get(&["v1", "health"]).await
    }

    pub async fn features(&self) -> Result<Features, Error> {
        self.get(&["v1", "features"]).await
    }

    pub async fn raise_level(&self, level: i16) -> Result<Features, Error> {
        let path = ["v1", "features"];
        self.json(Method::PUT, &path, &[], &FeatureLevel { level })
            .await
    }

    /// Lets a drained broker lead again.
    pub async fn cancel_drain(&self, broker: i32) -> Result<(), Error> {
        let path = ["v1", "brokers", &broker.to_string(), "drain"];
        self.empty(Method::DELETE, &path, &[], &()).await
    }
}
