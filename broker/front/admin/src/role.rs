//! The roles of the admin API, and which one a request needs.

use axum::http::Method;
use broker_auth::Login;

/// Each role includes the ones before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// Needs no login.
    Public,
    Monitoring,
    Editor,
    Administrator,
}

impl Role {
    pub(super) fn of(login: &Login) -> Self {
        let mut roles = [Self::Administrator, Self::Editor, Self::Monitoring].into_iter();
        roles
            .find(|role| login.has_tag(role.tag()))
            .unwrap_or(Self::Public)
    }

    pub(super) fn tag(self) -> &'static str {
        match self {
            Self::Public => "",
            Self::Monitoring => "monitoring",
            Self::Editor => "editor",
            Self::Administrator => "administrator",
        }
    }

    /// The tags that give this role.
    pub(super) fn tags(self) -> Vec<String> {
        let roles = [Self::Monitoring, Self::Editor, Self::Administrator].into_iter();
        let including = roles.filter(|role| *role >= self);
        including.map(|role| role.tag().to_owned()).collect()
    }

    /// A path that is not listed needs an administrator, so a new route is closed until it gets a line. Paths that show or
    /// move messages need one too, because no ACL is asked here.
    pub(super) fn needed(method: &Method, path: &str) -> Self {
        let segments: Vec<&str> = path.split('/').skip(1).collect();
        let (to_read, to_change) = match segments[..] {
            ["healthz" | "readyz" | "metrics"] => (Self::Public, Self::Administrator),
            ["v1", "groups" | "schemas" | "contracts", ..]
            | ["v1", "topics"]
            | ["v1", "topics", _]
            | [
                "v1",
                "topics",
                _,
                "delete" | "offsets" | "replication-factor",
            ]
            | ["v1", "vhosts"]
            | ["v1", "vhosts", _]
            | ["v1", "vhosts", _, "exchanges", ..]
            | ["v1", "vhosts", _, "queues"]
            | ["v1", "vhosts", _, "queues", _]
            | ["v1", "vhosts", _, "queues", _, "conversion" | "overrides"] => {
                (Self::Monitoring, Self::Editor)
            }
            [
                "v1",
                "brokers" | "changes" | "cluster" | "configs" | "connections" | "features"
                | "figures" | "health" | "history" | "listeners" | "log-dirs" | "owners"
                | "partitions" | "quotas" | "rebalance" | "restart-permit" | "security" | "shards"
                | "transactions",
                ..,
            ] => (Self::Monitoring, Self::Administrator),
            ["v1", "backup" | "handover" | "ledgers" | "dead-letters"]
            | ["v1", "backups" | "links", _]
            | ["v1", "links"]
            | ["v1", "restore" | "restores", ..]
            | ["v1", "dead-letters", "queues"]
            | ["v1", "ledgers", _]
            | ["v1", "vhosts", _, "mqtt", "sessions", ..]
            | ["v1", "vhosts", _, "queues", _, "details"] => {
                (Self::Monitoring, Self::Administrator)
            }
            _ => (Self::Administrator, Self::Administrator),
        };
        if matches!(*method, Method::GET | Method::HEAD) {
            to_read
        } else {
            to_change
        }
    }
}
