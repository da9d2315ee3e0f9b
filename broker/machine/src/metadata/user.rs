//! Users and what they are granted, as RabbitMQ keeps them (`rabbit_auth_backend_internal`).
//!
//! Brokers may know more users, from files of their own. A permission is kept for any name: what it means that
//! there is none is up to whoever knows where the user comes from.

use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::command::{Refusal, Reply};
use super::feature::Level;
use super::image::{Image, Vhost};
use super::security::DELETIONS_LEVEL;
use super::topology::feed;
use crate::policy::Source;

pub type Users = OrdMap<Arc<str>, Arc<User>>;

/// Of one virtual host, by user.
pub type Permissions = OrdMap<Arc<str>, Arc<Permission>>;

/// Of one user in one virtual host, by exchange.
pub type TopicPermissions = OrdMap<Arc<str>, Arc<TopicPermission>>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct User {
    pub name: Arc<str>,
    /// Base64 of salt and hash. Empty: there is no password that fits.
    pub password_hash: Arc<str>,
    /// RabbitMQ's name of the algorithm.
    pub hashing_algorithm: Arc<str>,
    pub tags: Vec<Arc<str>>,
    /// `max-connections` and the like.
    #[serde(default)]
    pub limits: OrdMap<Arc<str>, i64>,
}

/// Regular expressions for the names of what a user may configure, write to and read from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Permission {
    pub configure: Source,
    pub write: Source,
    pub read: Source,
}

/// Regular expressions for the routing keys by which a user may publish to one exchange and bind to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicPermission {
    pub write: Source,
    pub read: Source,
}

/// Whatever one user was granted in one virtual host.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Granted {
    pub permission: Option<Arc<Permission>>,
    pub topics: TopicPermissions,
}

impl User {
    /// A user without a password, a tag or a limit.
    pub fn named(name: &str) -> Self {
        Self {
            name: name.into(),
            password_hash: "".into(),
            hashing_algorithm: "rabbit_password_hashing_sha256".into(),
            tags: Vec::new(),
            limits: OrdMap::new(),
        }
    }

    /// A record that only hides a user of the users file. No other record is without an algorithm.
    pub fn deleted(name: &str) -> Self {
        Self {
            hashing_algorithm: "".into(),
            ..Self::named(name)
        }
    }

    pub fn is_deleted(&self) -> bool {
        self.hashing_algorithm.is_empty() && self.password_hash.is_empty()
    }
}

impl Permission {
    /// See [`Source::stored`].
    fn stored(&self, known: Option<&Arc<Self>>, level: Level) -> Arc<Self> {
        Arc::new(Self {
            configure: self
                .configure
                .stored(known.map(|known| &known.configure), level),
            write: self.write.stored(known.map(|known| &known.write), level),
            read: self.read.stored(known.map(|known| &known.read), level),
        })
    }
}

impl TopicPermission {
    fn stored(&self, known: Option<&Arc<Self>>, level: Level) -> Arc<Self> {
        Arc::new(Self {
            write: self.write.stored(known.map(|known| &known.write), level),
            read: self.read.stored(known.map(|known| &known.read), level),
        })
    }
}

impl Granted {
    pub(super) fn stored(&self, known: &Self, level: Level) -> Self {
        let permission = self.permission.as_ref();
        let topics = self.topics.iter().map(|(exchange, permission)| {
            let stored = permission.stored(known.topics.get(exchange), level);
            (Arc::clone(exchange), stored)
        });
        Self {
            permission: permission.map(|new| new.stored(known.permission.as_ref(), level)),
            topics: topics.collect(),
        }
    }
}

impl Vhost {
    pub fn granted(&self, user: &str) -> Granted {
        Granted {
            permission: self.permissions.get(user).cloned(),
            topics: self
                .topic_permissions
                .get(user)
                .cloned()
                .unwrap_or_default(),
        }
    }
}

/// From this level on the metadata know when each user was created.
const CREATIONS_LEVEL: Level = Level(10);

/// Sets a user, or takes the place of the one with its name.
pub(super) fn put(image: &mut Image, user: User) -> Reply {
    if user.is_deleted() {
        forget(image, &user.name);
    } else if image
        .users
        .get(&user.name)
        .is_none_or(|known| known.password_hash != user.password_hash)
    {
        image.security.forget_credentials(&user.name);
    }
    let was_absent = image
        .users
        .get(&user.name)
        .is_none_or(|known| known.is_deleted());
    if was_absent && !user.is_deleted() && image.level >= CREATIONS_LEVEL {
        image
            .security
            .created_at
            .insert(Arc::clone(&user.name), image.index);
    }
    let follows_deleted = was_absent && image.users.contains_key(&user.name);
    if follows_deleted && !user.is_deleted() && image.level >= DELETIONS_LEVEL {
        image.security.file_users.count_deletion(&user.name);
    }
    let known = image.users.insert(Arc::clone(&user.name), Arc::new(user));
    Reply::Declared {
        created: known.is_none(),
    }
}

/// With all that the user was granted.
pub(super) fn delete(image: &mut Image, name: &str) -> Result<Reply, Refusal> {
    if image.users.remove(name).is_none() {
        return Err(Refusal::NotFound(name.into()));
    }
    forget(image, name);
    revoke_permissions(image, name);
    Ok(Reply::Done)
}

/// Ends what a later user of the same name must not inherit.
pub(super) fn forget(image: &mut Image, name: &str) {
    image.security.forget_user(name);
    feed::forget_author(image, name);
}

pub(super) fn revoke_permissions(image: &mut Image, name: &str) {
    let vhosts = image.vhosts.iter();
    let granting = vhosts.filter(|(_, vhost)| vhost.granted(name) != Granted::default());
    let granting: Vec<Arc<str>> = granting.map(|(vhost, _)| Arc::clone(vhost)).collect();
    for vhost in granting {
        if let Some(vhost) = image.vhosts.get_mut(&vhost) {
            let vhost = Arc::make_mut(vhost);
            vhost.permissions.remove(name);
            vhost.topic_permissions.remove(name);
        }
    }
}

/// `None` takes the permission away.
pub(super) fn grant(
    vhost: &mut Vhost,
    user: &str,
    permission: Option<Permission>,
    level: Level,
) -> Result<Reply, Refusal> {
    let known = match permission {
        Some(permission) => {
            let stored = permission.stored(vhost.permissions.get(user), level);
            vhost.permissions.insert(user.into(), stored)
        }
        None => Some(taken(vhost.permissions.remove(user), user)?),
    };
    Ok(Reply::Declared {
        created: known.is_none(),
    })
}

/// As [`grant`], for the topics of one exchange.
pub(super) fn grant_topics(
    vhost: &mut Vhost,
    user: &str,
    exchange: &str,
    permission: Option<TopicPermission>,
    level: Level,
) -> Result<Reply, Refusal> {
    let mut topics = vhost.granted(user).topics;
    let known = match permission {
        Some(permission) => {
            let stored = permission.stored(topics.get(exchange), level);
            topics.insert(exchange.into(), stored)
        }
        None => Some(taken(topics.remove(exchange), exchange)?),
    };
    if topics.is_empty() {
        vhost.topic_permissions.remove(user);
    } else {
        vhost.topic_permissions.insert(user.into(), topics);
    }
    Ok(Reply::Declared {
        created: known.is_none(),
    })
}

fn taken<T>(known: Option<T>, name: &str) -> Result<T, Refusal> {
    known.ok_or_else(|| Refusal::NotFound(name.into()))
}
