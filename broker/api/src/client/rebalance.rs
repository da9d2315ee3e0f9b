//! Requests that move replicas, and that empty and remove brokers.

use reqwest::Method;

use super::{Admin, Error};
use crate::admin::{
    Cordon, Holdings, Rebalance, RebalancePlan, RebalanceRequest, ReplicationFactor, Topic,
};

impl Admin {
    pub async fn rebalance(&self) -> Result<Rebalance, Error> {
        self.get(&["v1", "rebalance"]).await
    }

    pub async fn start_rebalance(
        &self,
        request: &RebalanceRequest,
    ) -> Result<RebalancePlan, Error> {
        self.json(Method::POST, &["v1", "rebalance"], &[], request)
            .await
    }

    /// Ends the rebalance and takes back its moves that are under way. Cordons and changes of a replication factor go on.
    pub async fn cancel_rebalance(&self) -> Result<(), Error> {
        self.empty(Method::DELETE, &["v1", "rebalance"], &[], &())
            .await
    }

    pub async fn cordon(&self, brokers: &[i32]) -> Result<(), Error> {
        let brokers = brokers.to_vec();
        self.empty(Method::POST, &["v1", "cordon"], &[], &Cordon { brokers })
            .await
    }

    /// Stops emptying a broker. An automatic rebalance then fills it again.
    pub async fn uncordon(&self, broker: i32) -> Result<(), Error> {
        let path = ["v1", "brokers", &broker.to_string(), "cordon"];
        self.empty(Method::DELETE, &path, &[], &()).await
    }

    /// Answers for any id, registered or not.
    pub async fn holdings(&self, broker: i32) -> Result<Holdings, Error> {
        self.get(&["v1", "brokers", &broker.to_string(), "holdings"])
            .await
    }

    /// Removes the registration and the cordon of a broker. Refused (`in_use`) unless it is empty and has stopped.
    /// An unknown id is no error.
    pub async fn remove_broker(&self, broker: i32) -> Result<(), Error> {
        let path = ["v1", "brokers", &broker.to_string()];
        self.empty(Method::DELETE, &path, &[], &()).await
    }

    /// Records the factor. The controller then adds or removes replicas.
    pub async fn set_replication_factor(&self, topic: &str, factor: i16) -> Result<Topic, Error> {
        let path = ["v1", "topics", topic, "replication-factor"];
        self.json(Method::PUT, &path, &[], &ReplicationFactor { factor })
            .await
    }
}
