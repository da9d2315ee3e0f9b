//! Users, with everything that they are granted. Changes need feature level 9.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::secret::Secret;

/// The most ACLs, permissions or topic permissions of one [`UserSpec`].
pub const USER_RULES_MAX: usize = 1_024;

/// All that a user is to be. Grants that are not listed are removed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct UserSpec {
    /// Serves PLAIN, both SCRAM mechanisms, AMQP and HTTP. `None` removes every password at once: the user then logs in
    /// by certificate or token only.
    pub password: Option<Secret>,
    /// If `password` is new, the password before it stays valid for this long.
    pub overlap_ms: u64,
    pub grants: Grants,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Grants {
    /// RabbitMQ's tags, and `editor`. They are the roles of the HTTP APIs.
    pub tags: Vec<String>,
    /// The ACLs of the principal `User:NAME`.
    pub acls: Vec<Acl>,
    /// By virtual host, which must exist.
    pub permissions: BTreeMap<String, Permission>,
    pub topic_permissions: Vec<TopicPermission>,
    /// `producer_byte_rate`, `consumer_byte_rate`, `request_percentage`, `controller_mutation_rate`.
    pub quotas: BTreeMap<String, f64>,
    /// `max-connections`, `max-channels`.
    pub limits: BTreeMap<String, i64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct User {
    pub name: String,
    pub has_password: bool,
    /// While the previous password is valid: when that ends, in milliseconds since 1970.
    pub previous_password_until_ms: Option<i64>,
    /// Lists are sorted.
    pub grants: Grants,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Acl {
    pub resource: AclResource,
    /// `*` is every resource of the type. The cluster's name is `kafka-cluster`.
    pub name: String,
    #[serde(default)]
    pub is_prefix: bool,
    pub operation: AclOperation,
    #[serde(default)]
    pub is_deny: bool,
    /// An IP address or a CIDR range. `None` is every address.
    #[serde(default)]
    pub host: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AclResource {
    Topic,
    Group,
    Cluster,
    TransactionalId,
    DelegationToken,
    User,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AclOperation {
    All,
    Read,
    Write,
    Create,
    Delete,
    Alter,
    Describe,
    ClusterAction,
    DescribeConfigs,
    AlterConfigs,
    IdempotentWrite,
    CreateTokens,
    DescribeTokens,
    TwoPhaseCommit,
}

/// RabbitMQ's patterns for the names of queues and exchanges.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Permission {
    pub configure: String,
    pub write: String,
    pub read: String,
}

/// RabbitMQ's patterns for the routing keys of one topic exchange.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TopicPermission {
    pub vhost: String,
    pub exchange: String,
    pub write: String,
    pub read: String,
}

/// An address as the host of an ACL names it. Java does not shorten IPv6.
pub fn java_address(address: IpAddr) -> String {
    match address.to_canonical() {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => address
            .segments()
            .map(|segment| format!("{segment:x}"))
            .join(":"),
    }
}
