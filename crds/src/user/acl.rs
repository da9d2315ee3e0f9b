//! Kafka's access rules.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Allows or denies operations on one resource, or on all resources with a prefix.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[x_kube(
    validation = Rule::new("(self.resource == 'Cluster') != has(self.name)")
        .message("an ACL needs a name, except for the resource Cluster, which has none"),
    validation = Rule::new("!has(self.pattern) || self.pattern == 'Literal' || (has(self.name) && !self.name.endsWith('*'))")
        .message("pattern Prefix needs a name without *: for orders.* write orders."),
    validation = only("Topic", "All, Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs"),
    validation = only("Group", "All, Read, Delete, Describe, DescribeConfigs, AlterConfigs"),
    validation = only("Cluster", "All, Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite"),
    validation = only("TransactionalId", "All, Write, Describe, TwoPhaseCommit"),
    validation = only("DelegationToken", "All, Describe"),
    validation = only("User", "All, CreateTokens, DescribeTokens")
)]
#[serde(rename_all = "camelCase")]
pub struct Acl {
    /// The type of the resource.
    pub resource: ResourceType,
    /// The name of the resource, or its prefix. The literal name * matches every resource of the type.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255))]
    pub name: Option<String>,
    /// Whether name is the whole name or a prefix. Absent: Literal.
    #[serde(default)]
    #[schemars(skip_serializing_if = "is_left_to_the_operator")]
    pub pattern: NamePattern,
    /// Kafka's operations. Read, Write, Delete and Alter also allow Describe.
    #[schemars(length(min = 1, max = 14))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub operations: Vec<Operation>,
    /// Deny wins over Allow. Absent: Allow.
    #[serde(default)]
    #[schemars(skip_serializing_if = "is_left_to_the_operator")]
    pub effect: Effect,
    /// The IP address of the client, or a CIDR range. Absent or *: every address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 49))]
    #[x_kube(validation = Rule::new("self.matches('^([*]|[0-9a-fA-F]*[.:][0-9a-fA-F:.]+(/[0-9]+)?)$')")
        .message("host is an IP address, a CIDR range or *, not a host name"))]
    pub host: Option<String>,
}

/// Keeps a default out of the schema. The API server would store it in the atomic list, and a server-side apply of the
/// unchanged manifest would then conflict.
fn is_left_to_the_operator<T>(_default: &T) -> bool {
    true
}

/// An operation that no request checks on a resource would allow or deny nothing.
fn only(resource: &str, operations: &str) -> kube::core::Rule {
    let listed = operations.replace(", ", "', '");
    let rule =
        format!("self.resource != '{resource}' || self.operations.all(o, o in ['{listed}'])");
    let message = format!("the operations on a {resource} are {operations}");
    kube::core::Rule::new(rule)
        .message(message.as_str())
        .field_path(".operations")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ResourceType {
    Topic,
    Group,
    Cluster,
    TransactionalId,
    DelegationToken,
    User,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum NamePattern {
    #[default]
    Literal,
    Prefix,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Operation {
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

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Effect {
    #[default]
    Allow,
    Deny,
}
