//! A client that has proved its name, and whether that still holds.

use std::sync::Arc;
use std::time::Duration;

use broker_runtime::clock::wall_ms;
use machine::metadata::credential::DelegationToken;
use machine::metadata::image::Image;
use machine::metadata::security::{Author, AuthorAccount};
use tokio::time::Instant;

use super::grants::Grants;

/// Tag of users who may do everything in the management API.
pub(crate) const ADMINISTRATOR: &str = "administrator";
/// A longer life than this counts as this long, so that it fits every clock.
const LIFETIME_MAX: Duration = Duration::from_secs(10 * 365 * 86_400);

#[derive(Clone, Debug)]
pub struct Login {
    pub name: String,
    pub tags: Vec<Arc<str>>,
    pub proof: Proof,
    /// When its token expires.
    pub ends: Option<Instant>,
    /// The value of `{client_id}` in topic permissions. Only MQTT has one.
    pub client_id: Option<Arc<str>>,
    /// From the claims of its token. [`Self::tags`] has the tags among them too.
    pub(crate) grants: Grants,
    /// Set if the broker has logged in for this author, long after its request.
    pub(crate) author: Option<Arc<Author>>,
    /// The metadata had a user of that name at the login, or at a later review.
    is_stored: bool,
    /// The index of those metadata.
    stored_at: u64,
    /// Without a permission it may do everything.
    trusted: bool,
    /// For a user of the users file: how often its name had been deleted at the login.
    pub(crate) earlier_deletions: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Proof {
    None,
    Password,
    Certificate,
    Token,
    DelegationToken { id: Arc<str> },
}

impl Login {
    /// Somebody who may do everything.
    pub fn trusted(name: &str) -> Self {
        Self {
            tags: vec![ADMINISTRATOR.into()],
            trusted: true,
            ..Self::unstored(name, Proof::Password)
        }
    }

    /// A user of the users file. `None` if the file of another broker has lost its line.
    pub(crate) fn of_file(image: &Image, name: &str) -> Option<Self> {
        let users = &image.security.file_users;
        (!users.is_removed(name)).then(|| Self {
            earlier_deletions: Some(users.deletions(name)),
            ..Self::trusted(name)
        })
    }

    /// Makes the objects of an import. What they do later needs the rights of `author`.
    ///
    /// If only a token has made the author an administrator, that tag becomes a grant, which a mandate keeps.
    pub fn importing(author: &Author) -> Self {
        let tags = (!author.is_importer).then(|| Arc::from(ADMINISTRATOR));
        let importer = Author {
            is_importer: true,
            checks_acls: false,
            ..author.clone()
        };
        Self {
            author: Some(importer.into()),
            grants: Grants {
                tags: tags.into_iter().collect(),
                ..Grants::default()
            },
            ..Self::trusted(&author.name)
        }
    }

    /// An author that is an administrator may publish with any `user_id`.
    pub(crate) fn acting_for(mut self, author: Option<Arc<Author>>) -> Self {
        if author.is_some() && self.has_tag(ADMINISTRATOR) {
            self.tags.push("impersonator".into());
        }
        Self { author, ..self }
    }

    /// The same user, who may do everything in a virtual host in which it has no permission.
    pub(crate) fn into_trusted(self) -> Self {
        Self {
            trusted: true,
            ..self
        }
    }

    /// A Kafka client on a listener that asks for no name.
    pub fn anonymous() -> Self {
        Self::unstored("ANONYMOUS", Proof::None)
    }

    pub(crate) fn unstored(name: &str, proof: Proof) -> Self {
        Self {
            name: name.to_owned(),
            tags: Vec::new(),
            proof,
            ends: None,
            client_id: None,
            grants: Grants::default(),
            author: None,
            is_stored: false,
            stored_at: 0,
            trusted: false,
            earlier_deletions: None,
        }
    }

    /// With the tags of the stored user of that name, if there is one.
    pub(crate) fn of(image: &Image, name: &str, proof: Proof) -> Self {
        let stored = image.users.get(name).filter(|user| !user.is_deleted());
        Self {
            tags: stored.map(|user| user.tags.clone()).unwrap_or_default(),
            is_stored: stored.is_some(),
            stored_at: image.index,
            ..Self::unstored(name, proof)
        }
    }

    pub(crate) fn of_token(image: &Image, token: &DelegationToken) -> Self {
        let owner = token
            .owner
            .split_once(':')
            .map_or(&*token.owner, |(_, name)| name);
        Self::of(
            image,
            owner,
            Proof::DelegationToken {
                id: token.id.clone(),
            },
        )
        .until(token.expiry_ms)
    }

    pub(crate) fn until(self, wall_time_ms: i64) -> Self {
        let left = Duration::from_millis(
            u64::try_from(wall_time_ms.saturating_sub(wall_ms())).unwrap_or_default(),
        );
        Self {
            ends: Some(Instant::now() + left.min(LIFETIME_MAX)),
            ..self
        }
    }

    pub(crate) fn with_grants(mut self, grants: Grants) -> Self {
        for tag in grants.tags.iter() {
            if !self.has_tag(tag) {
                self.tags.push(tag.clone());
            }
        }
        Self { grants, ..self }
    }

    /// Takes the rights and the end of a newer token. The deletion of its stored user still revokes the login.
    pub fn renew(&mut self, newer: Self) {
        *self = Self {
            is_stored: self.is_stored || newer.is_stored,
            stored_at: if self.is_stored {
                self.stored_at
            } else {
                newer.stored_at
            },
            client_id: self.client_id.take(),
            ..newer
        };
    }

    /// The login with the present tags of its stored user. `None` if nothing has changed.
    ///
    /// A user of the users file that has been stored since the login has only its permissions from then on.
    pub fn reviewed(&self, image: &Image) -> Option<Self> {
        let author = self.author.as_deref();
        let is_broker = author.is_some_and(|author| author.account == AuthorAccount::Broker);
        let user = image.users.get(&*self.name);
        let user = user.filter(|user| !user.is_deleted() && !is_broker)?;
        let present = Self {
            tags: user.tags.clone(),
            is_stored: true,
            stored_at: if self.is_stored {
                self.stored_at
            } else {
                image.index
            },
            trusted: author.is_some_and(|author| author.is_importer),
            ..self.clone()
        };
        let present = present
            .with_grants(self.grants.clone())
            .acting_for(self.author.clone());
        (!self.is_stored || present.tags != self.tags).then_some(present)
    }

    /// Whether its stored user lacks a tag that it had at the login.
    pub fn has_lost_tag(&self, image: &Image) -> bool {
        let is_lost = |tag: &Arc<str>| {
            let user = image.users.get(&*self.name);
            !self.grants.tags.contains(tag) && user.is_some_and(|user| !user.tags.contains(tag))
        };
        self.tags.iter().any(is_lost)
    }

    /// Whether the broker has logged in for a stored flow, such as a shovel.
    pub fn is_of_author(&self) -> bool {
        self.author.is_some()
    }

    pub fn has_groups(&self) -> bool {
        !self.grants.groups.is_empty()
    }

    pub fn is_stored(&self) -> bool {
        self.is_stored
    }

    /// Whether the user may do everything in a virtual host in which it has no permission.
    pub fn is_trusted(&self) -> bool {
        self.trusted
    }

    pub fn has_tag(&self, tag: &str) -> bool {
        self.tags.iter().any(|own| **own == *tag)
    }

    /// Whether its messages may name this user in the property `user_id`.
    pub fn may_publish_as(&self, user: &str) -> bool {
        self.name == user || self.is_impersonator()
    }

    pub fn is_impersonator(&self) -> bool {
        self.has_tag("impersonator")
    }

    /// May it use that virtual host at all?
    pub fn enters(&self, image: &Image, vhost: &str) -> bool {
        image.vhosts.get(vhost).is_some_and(|found| {
            self.trusted
                || found.permissions.contains_key(&*self.name)
                || self.grants.scopes.iter().any(|scope| scope.opens(vhost))
        })
    }

    /// Whether the user or its delegation token has been deleted since the login. A new password revokes nothing.
    pub fn is_revoked(&self, image: &Image) -> bool {
        if let Proof::DelegationToken { id } = &self.proof
            && image
                .security
                .tokens
                .get(id)
                .is_none_or(|token| token.expiry_ms < wall_ms())
        {
            return true;
        }
        let is_deleted_since = |earlier| image.security.file_users.deletions(&self.name) > earlier;
        if self.earlier_deletions.is_some_and(is_deleted_since) {
            return true;
        }
        // A broker that was behind may see the deletion and a new user of the same name at once.
        let created_at = image.security.created_at.get(&*self.name);
        if self.is_stored && created_at.is_some_and(|index| *index > self.stored_at) {
            return true;
        }
        match image.users.get(&*self.name) {
            Some(user) if user.is_deleted() => self.is_stored || self.trusted,
            // A stored user is trusted only as an importer, which needs the tag.
            Some(user) => {
                let is_administrator = |tag: &Arc<str>| **tag == *ADMINISTRATOR;
                self.is_stored && self.trusted && !user.tags.iter().any(is_administrator)
            }
            None => self.is_stored,
        }
    }

    /// Whether the user logged in by password and has none left. That is how Kafka's tools delete a user.
    pub fn has_lost_password(&self, image: &Image) -> bool {
        self.proof == Proof::Password
            && self.is_stored
            && !image.security.credentials.contains_key(&*self.name)
            && image
                .users
                .get(&*self.name)
                .is_none_or(|user| user.password_hash.is_empty())
    }
}
