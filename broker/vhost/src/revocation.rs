//! Takes access away from an open connection: at a new revision of rights, or when its token expires.
//!
//! A broker that is cut off from the metadata quorum would not hear of a revocation. So a connection with TLS or ACLs moves
//! nothing while the broker's lease is being renewed, and is closed when the renewal fails.

use broker_auth::Proof;
use tokio::sync::watch;
use tokio::time::Instant;

use super::Front;
use super::topology::Client;

/// Subscribes to the revisions of rights. Call it before the login, so that no change is missed.
pub fn watch_changes(front: &Front) -> watch::Receiver<()> {
    let mut changes = front.security.changes();
    changes.mark_unchanged();
    changes
}

/// A front skips its check of rights in that case, because the deletion closes the connection with a reason of its own.
pub fn is_vhost_deleted(client: &Client) -> bool {
    let image = client.front.metadata.image();
    !image.vhosts.contains_key(&client.vhost)
}

/// Why a connection must close. The texts are RabbitMQ's where it has one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Lost {
    #[error("credential expired")]
    Expired,
    #[error("this broker is cut off from the cluster; connect to another one")]
    CutOff,
    #[error("user '{0}' is deleted")]
    UserDeleted(String),
    #[error("New secret was refused by one of the backends")]
    SecretRefused,
}

/// Watches one connection's rights, its token's expiry and the broker's lease.
pub struct Revocation {
    changes: watch::Receiver<()>,
    needs_lease: bool,
    token_expires: Option<Instant>,
    /// The connection is being closed, and gets no further delivery.
    is_lost: bool,
}

impl Revocation {
    /// `changes` comes from [`watch_changes`].
    pub fn new(client: &Client, changes: watch::Receiver<()>) -> Self {
        let listener = &client.access.permissions.origin.listener;
        Self {
            changes,
            needs_lease: listener.needs_lease(),
            token_expires: client.access.login().ends,
            is_lost: false,
        }
    }

    /// Whether the connection must call [`Self::check`] and [`Self::take_change`] now that it has woken.
    #[inline]
    pub fn is_watched(&self) -> bool {
        self.needs_lease || self.token_expires.is_some() || self.has_change()
    }

    /// Whether [`Self::changed`] would have returned. A delivery that has woken the connection must not overtake the review.
    #[inline]
    pub fn take_change(&mut self) -> bool {
        let has_change = self.has_change();
        if has_change {
            self.changes.mark_unchanged();
        }
        has_change
    }

    #[inline]
    fn has_change(&self) -> bool {
        self.changes.has_changed().unwrap_or(false)
    }

    #[inline]
    pub fn is_lost(&self) -> bool {
        self.is_lost
    }

    /// When the token expires.
    #[inline]
    pub fn deadline(&self) -> Option<Instant> {
        self.token_expires
    }

    /// Waits for a new revision of rights. Cancel-safe.
    pub async fn changed(&mut self) {
        if self.changes.changed().await.is_err() {
            std::future::pending().await
        }
    }

    /// Checks the token's expiry and the broker's lease.
    pub async fn check(&mut self, client: &Client) -> Result<(), Lost> {
        if self.token_expires.is_some_and(|at| at <= Instant::now()) {
            return self.lose(Lost::Expired);
        }
        if self.needs_lease && !client.front.security.is_current().await {
            return self.lose(Lost::CutOff);
        }
        Ok(())
    }

    /// After [`Self::changed`]. The front then forgets its routes, and checks each consumer with `Client::may_consume`.
    pub fn review(&mut self, client: &Client) -> Result<(), Lost> {
        let image = client.front.metadata.image();
        client.access.review(&image);
        if client.access.login().is_revoked(&image) {
            return self.lose(Lost::UserDeleted(client.user.clone()));
        }
        Ok(())
    }

    /// Takes the rights of a newer token of the same user. The front then acts as after [`Self::changed`].
    ///
    /// Only a token can be renewed. After any other login nothing changes, as in RabbitMQ.
    pub async fn renew(&mut self, client: &Client, token: &[u8]) -> Result<(), Lost> {
        if client.access.login().proof != Proof::Token {
            return Ok(());
        }
        let (security, origin) = (&client.front.security, &client.access.permissions.origin);
        let Some(login) = security
            .log_in_by_token(origin, token, Some(&client.user))
            .await
        else {
            return self.lose(Lost::SecretRefused);
        };
        self.token_expires = login.ends;
        client.access.renew(login);
        Ok(())
    }

    fn lose(&mut self, lost: Lost) -> Result<(), Lost> {
        (self.is_lost, self.token_expires) = (true, None);
        Err(lost)
    }
}
