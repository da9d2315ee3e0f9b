//! Requests that do the work of Kafka's admin tools.

use reqwest::Method;
use serde_json::Value;

use super::{Admin, Error};
use crate::admin::{
    AclBinding, AclFilter, BrokerConfig, ConfigEdit, Elections, GroupOffset, GroupOffsets,
    KafkaConnections, KafkaFeature, LogDirs, OffsetDeletion, PartitionChange, PartitionMoves,
    PartitionStates, Put, Quota, QuotaChange, ResetPlan, ShareSeek, Transaction, TransactionAbort,
    Transactions, User, UserChange,
};

impl Admin {
    pub async fn kafka_connections(&self) -> Result<KafkaConnections, Error> {
        self.get(&["v1", "connections"]).await
    }

    pub async fn kafka_features(&self) -> Result<Vec<KafkaFeature>, Error> {
        self.get(&["v1", "features", "all"]).await
    }

    /// Without a broker, the values of a broker that has no dynamic config of its own.
    pub async fn broker_configs(&self, broker: Option<i32>) -> Result<Vec<BrokerConfig>, Error> {
        self.json(
            Method::GET,
            &["v1", "configs", "effective"],
            &given("broker", broker),
            &(),
        )
        .await
    }

    /// Returns the named keys as they are after the change.
    pub async fn edit_configs(&self, edit: &ConfigEdit) -> Result<Vec<BrokerConfig>, Error> {
        self.json(Method::PATCH, &["v1", "configs", "effective"], &[], edit)
            .await
    }

    pub async fn log_dirs(&self, topic: Option<&str>) -> Result<LogDirs, Error> {
        self.json(
            Method::GET,
            &["v1", "log-dirs"],
            &given("topic", topic),
            &(),
        )
        .await
    }

    pub async fn partitions(
        &self,
        topic: Option<&str>,
        only_moving: bool,
    ) -> Result<PartitionStates, Error> {
        let query = [given("topic", topic), given("moving", Some(only_moving))].concat();
        self.json(Method::GET, &["v1", "partitions"], &query, &())
            .await
    }

    pub async fn move_partitions(
        &self,
        moves: &PartitionMoves,
    ) -> Result<Vec<PartitionChange>, Error> {
        self.json(Method::POST, &["v1", "partitions", "moves"], &[], moves)
            .await
    }

    /// Leaves out the partitions that need no election.
    pub async fn elect_leaders(
        &self,
        elections: &Elections,
    ) -> Result<Vec<PartitionChange>, Error> {
        self.json(
            Method::POST,
            &["v1", "partitions", "elections"],
            &[],
            elections,
        )
        .await
    }

    pub async fn quotas(&self) -> Result<Vec<Quota>, Error> {
        self.get(&["v1", "quotas"]).await
    }

    pub async fn change_quota(&self, change: &QuotaChange) -> Result<Quota, Error> {
        self.json(Method::PATCH, &["v1", "quotas"], &[], change)
            .await
    }

    pub async fn acls(&self, filter: &AclFilter) -> Result<Vec<AclBinding>, Error> {
        let fields = serde_json::to_value(filter).unwrap_or_default();
        let text = |value: &Value| {
            value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned)
        };
        let query: Vec<_> = fields
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(_, value)| !value.is_null())
            .map(|(key, value)| (key.as_str(), text(value)))
            .collect();
        self.json(Method::GET, &["v1", "acls"], &query, &()).await
    }

    pub async fn add_acls(&self, acls: &[AclBinding]) -> Result<(), Error> {
        self.empty(Method::POST, &["v1", "acls"], &[], &acls).await
    }

    pub async fn delete_acls(&self, acls: &[AclBinding]) -> Result<(), Error> {
        self.empty(Method::DELETE, &["v1", "acls"], &[], &acls)
            .await
    }

    pub async fn change_user(&self, name: &str, change: &UserChange) -> Result<Put<User>, Error> {
        self.json(Method::PATCH, &["v1", "users", name], &[], change)
            .await
    }

    pub async fn transactions(&self, only_open: bool) -> Result<Transactions, Error> {
        self.json(
            Method::GET,
            &["v1", "transactions"],
            &given("open", Some(only_open)),
            &(),
        )
        .await
    }

    pub async fn transaction(&self, id: &str) -> Result<Transaction, Error> {
        self.get(&["v1", "transactions", id]).await
    }

    pub async fn abort_transaction(&self, id: &str, since_ms: i64) -> Result<Transaction, Error> {
        self.json(
            Method::POST,
            &["v1", "transactions", id, "abort"],
            &[],
            &TransactionAbort { since_ms },
        )
        .await
    }

    pub async fn group_offsets(&self, group: &str) -> Result<GroupOffsets, Error> {
        self.get(&["v1", "groups", group, "offsets"]).await
    }

    /// Returns the offsets that were deleted.
    pub async fn delete_group_offsets(
        &self,
        group: &str,
        deletion: &OffsetDeletion,
    ) -> Result<Vec<GroupOffset>, Error> {
        self.json(
            Method::DELETE,
            &["v1", "groups", group, "offsets"],
            &[],
            deletion,
        )
        .await
    }

    /// Changes nothing. A share group keeps no request ids, so it gets absolute offsets in a second request.
    pub async fn plan_start_offsets(
        &self,
        group: &str,
        seek: &ShareSeek,
    ) -> Result<ResetPlan, Error> {
        self.json(
            Method::POST,
            &["v1", "groups", group, "start-offsets"],
            &[],
            seek,
        )
        .await
    }

    /// Creates the share group if it does not exist.
    pub async fn set_start_offsets(
        &self,
        group: &str,
        offsets: &[GroupOffset],
    ) -> Result<(), Error> {
        self.empty(
            Method::PUT,
            &["v1", "groups", group, "start-offsets"],
            &[],
            &offsets,
        )
        .await
    }
}

fn given(key: &str, value: Option<impl ToString>) -> Vec<(&str, String)> {
    value.iter().map(|value| (key, value.to_string())).collect()
}
