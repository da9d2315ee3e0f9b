//! The user for whom a stored flow runs, and the rights that the flow needs.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::Action;
use crate::access::acl::Operation;

/// Names a user, and holds none of its rights. They are looked up at each login.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Author {
    pub name: String,
    pub account: AuthorAccount,
    /// An import of definitions needs no permission in the virtual hosts that it creates.
    pub is_importer: bool,
    /// Whether ACLs held on the listener of the request.
    pub checks_acls: bool,
    /// For a user of the users file: how often its name had been deleted at its login. Above 0 from level 11 on.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub earlier_deletions: u64,
}

fn is_zero<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AuthorAccount {
    /// `created_at` tells the user from a later one of the same name.
    Stored {
        created_at: Option<u64>,
    },
    UsersFile,
    /// A certificate, a token or a listener's JAAS entry. Only the permissions of its name count.
    Named,
    /// The broker itself, which reads its definitions file.
    Broker,
}

/// A fed queue or a job runs only while its author has all `needs`. Needs level 11.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mandate {
    pub author: Author,
    /// Where the request came from. ACLs can name hosts.
    pub address: IpAddr,
    /// The request's listener, whose present settings say whether ACLs decide. `None` for a client inside the broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listener: Option<Arc<str>>,
    /// An authorizer did not check the request. It counts on a broker that lacks the listener.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_exempt: bool,
    /// Set in the mandate of a fed queue. `author` alone cannot tell every later user of its name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_author_deleted: bool,
    /// The groups of the author's token, as principals. They outlast the token, and so do its tags and scopes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<Arc<str>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub scopes: Vec<String>,
    pub needs: Vec<Need>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Need {
    /// One of these tags.
    Tag(Vec<String>),
    Topic {
        operation: Operation,
        topic: String,
        /// The virtual host in which the user works.
        vhost: String,
    },
    Group {
        operation: Operation,
        group: String,
    },
    /// For the queue or the exchange of this name.
    Permission {
        action: Action,
        vhost: String,
        name: String,
    },
    EveryQueue {
        action: Action,
        vhost: String,
        /// Queues with this id or a higher one were declared after the request, and do not count.
        next_queue_id: u64,
    },
}

impl Author {
    pub fn broker(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            account: AuthorAccount::Broker,
            is_importer: true,
            checks_acls: false,
            earlier_deletions: 0,
        }
    }
}

impl Mandate {
    /// For a request that no user has made. It always holds.
    pub fn of_broker(name: &str) -> Self {
        Self {
            author: Author::broker(name),
            address: Ipv4Addr::UNSPECIFIED.into(),
            listener: None,
            is_exempt: true,
            is_author_deleted: false,
            groups: Vec::new(),
            tags: Vec::new(),
            scopes: Vec::new(),
            needs: Vec::new(),
        }
    }

    pub fn is_of_broker(&self) -> bool {
        self.author.account == AuthorAccount::Broker
    }
}
