//! `User`: one identity for Kafka, AMQP and the HTTP APIs, with its credentials and its rights.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::cluster_ref::ClusterRef;
use crate::deletion::{DeletionPolicy, Origin};
use crate::policy::{AdoptionPolicy, DriftPolicy};

mod acl;
mod credential;
mod grant;

pub use acl::{Acl, Effect, NamePattern, Operation, ResourceType};
pub use credential::{
    Authentication, BindingType, Certificate, Password, SecretKeyRef, SecretTemplate,
};
pub use grant::{Limits, Permission, Quotas, Tag, TopicPermission};

/// Kafka clients are not restricted by ACLs in this cluster. Present only when true.
pub const ACLS_NOT_ENFORCED: &str = "AclsNotEnforced";

/// A user of the brokers.
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[kube(
    group = "millrace.dev",
    version = "v1alpha1",
    kind = "User",
    plural = "users",
    namespaced,
    status = "UserStatus",
    shortname = "mu",
    category = "millrace",
    selectable = ".spec.clusterRef.name",
    derive = "PartialEq",
    doc = "A user of Kafka, AMQP and the HTTP APIs, with its credentials and its rights.",
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name"
    ),
    printcolumn(
        name = "Authentication",
        type_ = "string",
        json_path = ".spec.authentication"
    ),
    printcolumn(name = "Secret", type_ = "string", json_path = ".status.binding.name"),
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status"
    ),
    printcolumn(
        name = "Reason",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].reason"
    ),
    printcolumn(
        name = "Available",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Available\")].status"
    ),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp"
    ),
    printcolumn(
        name = "Health",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Available\")].reason",
        priority = 1
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        priority = 1
    )
)]
#[x_kube(
    validation = Rule::new("has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)")
        .message("name is immutable: another name is another user").field_path(".name"),
    validation = Rule::new("!has(self.password) || self.authentication in ['Password', 'PasswordAndCertificate']")
        .message("password needs authentication Password or PasswordAndCertificate").field_path(".password"),
    validation = Rule::new("!has(self.certificate) || self.authentication in ['Certificate', 'PasswordAndCertificate']")
        .message("certificate needs authentication Certificate or PasswordAndCertificate").field_path(".certificate"),
    validation = Rule::new("!has(self.name) || self.authentication == 'External' || !(self.name == 'ANONYMOUS' || self.name.contains(':'))")
        .message("the name ANONYMOUS and names with a colon need authentication External").field_path(".name"),
    validation = Rule::new("(has(self.secret) && has(self.secret.name) ? self.secret.name : '') == (has(oldSelf.secret) && has(oldSelf.secret.name) ? oldSelf.secret.name : '')")
        .message("secret.name is immutable").field_path(".secret")
)]
#[serde(rename_all = "camelCase")]
pub struct UserSpec {
    /// The BrokerCluster that holds the user. Immutable.
    #[x_kube(validation = Rule::new("self == oldSelf").message("clusterRef is immutable"))]
    pub cluster_ref: ClusterRef,
    /// Name of the user in the brokers, where it differs from metadata.name. Kafka's principal is User:NAME. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255))]
    #[x_kube(validation = Rule::new("!self.startsWith('User:')")
        .message("write the name without the prefix User:"),
        validation = Rule::new("self != '*'")
        .message("* stands for every user in an ACL, so it cannot be a name"))]
    pub name: Option<String>,
    /// The credentials that the operator provides. External provides none: the user logs in with a token, or with a
    /// certificate of another CA.
    #[serde(default)]
    pub authentication: Authentication,
    /// The source and the rotation of the password. Absent: it is generated once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<Password>,
    /// The client certificate from the cluster's built-in CA.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<Certificate>,
    /// The Secret into which the operator writes the credentials and the cluster's addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<SecretTemplate>,
    /// All Kafka ACLs of this user. They also decide AMQP's use of streams and of queues that a topic feeds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub acls: Vec<Acl>,
    /// The virtual hosts that the user may open, with RabbitMQ's permissions. A missing virtual host is created.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["vhost".into()]))]
    pub permissions: Vec<Permission>,
    /// Restricts the routing keys that the user may use at topic exchanges.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["vhost".into(), "exchange".into()]))]
    pub topic_permissions: Vec<TopicPermission>,
    /// Roles in the admin API and the management API.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 6))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub tags: Vec<Tag>,
    /// Kafka's quotas, for each broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quotas: Option<Quotas>,
    /// AMQP limits, over all brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<Limits>,
    /// Delete: deleting this resource deletes the user and its Secret, also if the user was adopted. Retain: both stay.
    #[serde(default = "delete")]
    #[x_kube(validation = Rule::new("self in ['Delete', 'Retain']")
        .message("the deletionPolicy of a User is Delete or Retain"))]
    pub deletion_policy: DeletionPolicy,
    /// The treatment of a user that exists already. Adopt: replace its password and rights. AdoptIfIdentical: manage it only
    /// if nothing has to change; setting a password is a change. Fail: leave it alone and stall. Absent: AdoptIfIdentical.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adoption_policy: Option<AdoptionPolicy>,
    /// The response to a change of the user's rights, or a deletion of the user, directly in the brokers. Correct: undo that.
    /// Report: set the condition Drifted until the next edit of the spec. Absent: Correct.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drift_policy: Option<DriftPolicy>,
}

fn delete() -> DeletionPolicy {
    DeletionPolicy::Delete
}

/// The state of the user. It holds no credential.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct UserStatus {
    /// Generation of the spec that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".into()]))]
    pub conditions: Vec<Condition>,
    /// Name of the user in the brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Whether this resource created the user or adopted it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// Generation of the spec that was last applied completely.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied_generation: Option<i64>,
    /// The Secret with the credentials, as Service Binding expects it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub binding: Option<Binding>,
    /// When the password in the Secret last changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_changed_at: Option<Time>,
    /// The end of the overlap, while the previous password is still valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_password_valid_until: Option<Time>,
    /// When the client certificate in the Secret expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_expires_at: Option<Time>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Binding {
    /// Name of the Secret, in the namespace of this resource.
    pub name: String,
}

impl User {
    /// The user's name in the brokers.
    #[must_use]
    pub fn broker_name(&self) -> &str {
        let name = self.spec.name.as_deref();
        name.or(self.metadata.name.as_deref()).unwrap_or_default()
    }

    /// The name of the Secret that the operator writes.
    #[must_use]
    pub fn secret_name(&self) -> String {
        let stated = self.spec.secret.as_ref().and_then(|s| s.name.clone());
        let own = self.metadata.name.as_deref().unwrap_or_default();
        stated.unwrap_or_else(|| format!("{own}-credentials"))
    }

    /// The Secret that holds the password, unless the password is generated.
    #[must_use]
    pub fn password_source(&self) -> Option<&SecretKeyRef> {
        self.spec.password.as_ref()?.secret_key_ref.as_ref()
    }
}
