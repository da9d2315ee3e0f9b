//! One ACL, its parts with Kafka's numbers, and filters over ACLs.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// As a literal name every resource of a type; as a host every address.
pub const WILDCARD: &str = "*";
/// The name of the only resource of type [`ResourceType::Cluster`].
pub const CLUSTER: &str = "kafka-cluster";

const TEXT_BYTES_MAX: usize = 1_024;

/// The order of the fields is the order of the index.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Acl {
    pub resource: ResourceType,
    pub is_prefix: bool,
    pub name: Arc<str>,
    /// `TYPE:NAME`.
    pub principal: Arc<str>,
    pub host: Arc<str>,
    pub operation: Operation,
    pub is_deny: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[repr(i8)]
pub enum ResourceType {
    Topic = 2,
    Group = 3,
    Cluster = 4,
    TransactionalId = 5,
    DelegationToken = 6,
    User = 7,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(i8)]
pub enum Operation {
    All = 2,
    Read = 3,
    Write = 4,
    Create = 5,
    Delete = 6,
    Alter = 7,
    Describe = 8,
    ClusterAction = 9,
    DescribeConfigs = 10,
    AlterConfigs = 11,
    IdempotentWrite = 12,
    CreateTokens = 13,
    DescribeTokens = 14,
    TwoPhaseCommit = 15,
}

/// A set of operations: one bit for each, at its number (KIP-430).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Operations(pub i32);

/// `None` matches every value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filter<'a> {
    pub resource: Option<ResourceType>,
    pub name: Option<&'a str>,
    pub pattern: NameFilter,
    pub principal: Option<&'a str>,
    pub host: Option<&'a str>,
    pub operation: Option<Operation>,
    pub is_deny: Option<bool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameFilter {
    /// A literal name or a prefix that equals the name.
    Any,
    /// Every pattern that covers a resource of that name.
    Match,
    Literal,
    Prefixed,
}

impl Acl {
    /// An estimate, with its place in the index.
    pub fn memory_bytes(&self) -> usize {
        448 + self.name.len() + self.principal.len() + self.host.len()
    }

    /// For the audit log.
    pub fn audit_text(&self) -> String {
        let Self {
            resource,
            name,
            principal,
            host,
            operation,
            ..
        } = self;
        let effect = if self.is_deny { "deny" } else { "allow" };
        let prefix = if self.is_prefix { " prefix" } else { "" };
        format!("{effect} {principal} {operation:?} from {host} on{prefix} {resource:?}:{name}")
    }

    /// # Errors
    /// Why the ACL cannot be stored.
    pub fn check(&self) -> Result<(), &'static str> {
        if self.name.is_empty() {
            Err("the resource name is empty; name a resource, or * for all")
        } else if self.resource == ResourceType::Cluster && *self.name != *CLUSTER {
            Err("the cluster's only name is kafka-cluster")
        } else if !self.principal.contains(':') {
            Err("the principal has no type; write User:NAME")
        } else if self.host.is_empty()
            || (self.host.contains('/') && super::Range::parse(&self.host).is_none())
        {
            Err("the host is not *, an IP address or a CIDR range")
        } else if self.name.len() + self.principal.len() + self.host.len() > TEXT_BYTES_MAX {
            Err("the name, the principal and the host together have more than 1024 bytes")
        } else {
            Ok(())
        }
    }
}

impl ResourceType {
    pub const ALL: [Self; 6] = [
        Self::Topic,
        Self::Group,
        Self::Cluster,
        Self::TransactionalId,
        Self::DelegationToken,
        Self::User,
    ];
}

impl Operation {
    pub const ALL: [Self; 14] = [
        Self::All,
        Self::Read,
        Self::Write,
        Self::Create,
        Self::Delete,
        Self::Alter,
        Self::Describe,
        Self::ClusterAction,
        Self::DescribeConfigs,
        Self::AlterConfigs,
        Self::IdempotentWrite,
        Self::CreateTokens,
        Self::DescribeTokens,
        Self::TwoPhaseCommit,
    ];

    /// An allow of reading or changing a resource also allows describing it.
    pub(super) fn allows(self) -> Operations {
        self.denies().with(match self {
            Self::Read | Self::Write | Self::Delete | Self::Alter => Operations::of(Self::Describe),
            Self::AlterConfigs => Operations::of(Self::DescribeConfigs),
            _ => Operations::NONE,
        })
    }

    pub(super) fn denies(self) -> Operations {
        match self {
            Self::All => Operations::ALL,
            _ => Operations::of(self),
        }
    }
}

impl Operations {
    pub const NONE: Self = Self(0);
    pub const ALL: Self = Self(-1);

    pub fn of(operation: Operation) -> Self {
        Self(1 << operation as i8)
    }

    pub fn contains(self, operation: Operation) -> bool {
        self.0 & Self::of(operation).0 != 0
    }

    #[must_use]
    pub fn with(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    #[must_use]
    pub fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }
}

impl Filter<'_> {
    pub fn matches(&self, acl: &Acl) -> bool {
        let is = |wanted: Option<&str>, found: &str| wanted.is_none_or(|wanted| wanted == found);
        let has_name = match (self.pattern, self.name) {
            (NameFilter::Match, Some(name)) if acl.is_prefix => name.starts_with(&*acl.name),
            (NameFilter::Match, Some(name)) => name == &*acl.name || &*acl.name == WILDCARD,
            (NameFilter::Any | NameFilter::Match, name) => is(name, &acl.name),
            (pattern, name) => {
                is(name, &acl.name) && acl.is_prefix == (pattern == NameFilter::Prefixed)
            }
        };
        has_name
            && is(self.principal, &acl.principal)
            && is(self.host, &acl.host)
            && self.resource.is_none_or(|wanted| wanted == acl.resource)
            && self.operation.is_none_or(|wanted| wanted == acl.operation)
            && self.is_deny.is_none_or(|wanted| wanted == acl.is_deny)
    }
}
