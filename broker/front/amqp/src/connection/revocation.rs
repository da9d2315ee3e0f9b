//! Takes access away from an open connection: when its user is deleted, a permission or an ACL changes, or its token expires.
//!
//! A broker that is cut off from the metadata quorum would not hear of a revocation. So a connection with TLS or ACLs moves
//! nothing while the broker's lease is being renewed, and is closed when the renewal fails.

use amqp_wire::method::connection::UpdateSecretOk;
use amqp_wire::{Exception, ReplyCode};
use broker_auth::Proof;

use bytes::Bytes;
use machine::routing;
use tokio::sync::watch;
use tokio::time::Instant;

use super::Connection;
use crate::channel::{Channel, Mode};
use crate::publish;
use crate::reply_code::Error;
use crate::topology::Client;

pub(super) struct AccessState {
    pub(super) changes: watch::Receiver<()>,
    needs_lease: bool,
    token_expires: Option<Instant>,
    /// The token from `connection.update-secret`, until it is checked.
    new_secret: Option<Bytes>,
    /// The connection is being closed, and gets no further delivery.
    is_lost: bool,
}

impl AccessState {
    pub(super) fn new(client: &Client, changes: watch::Receiver<()>) -> Self {
        let listener = &client.access.permissions.origin.listener;
        Self {
            changes,
            needs_lease: listener.needs_lease(),
            token_expires: client.access.login().ends,
            new_secret: None,
            is_lost: false,
        }
    }

    #[inline]
    pub(super) fn is_watched(&self) -> bool {
        self.needs_lease || self.token_expires.is_some()
    }

    #[inline]
    pub(super) fn is_lost(&self) -> bool {
        self.is_lost
    }

    #[inline]
    pub(super) fn has_new_secret(&self) -> bool {
        self.new_secret.is_some()
    }

    #[inline]
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.token_expires
    }
}

impl Connection {
    /// False if the connection is being closed now.
    pub(super) async fn keeps_access(&mut self) -> bool {
        if self
            .access_state
            .token_expires
            .take_if(|at| *at <= Instant::now())
            .is_some()
        {
            self.close_with(ReplyCode::ConnectionForced, "credential expired");
        } else if self.access_state.needs_lease && !self.client.front.security.is_current().await {
            self.close_with(
                ReplyCode::ConnectionForced,
                "this broker is cut off from the cluster; connect to another one",
            );
        }
        !self.access_state.is_lost
    }

    /// Closes each channel that consumes, or holds an uncommitted publish, without the right to.
    pub(super) fn review_access(&mut self) {
        let image = self.client.front.metadata.image();
        if self.client.access.login().is_revoked(&image) {
            let text = format!("user '{}' is deleted", self.client.user);
            return self.close_with(ReplyCode::ConnectionForced, &text);
        }
        // The deletion of a virtual host closes its connections with a reason of its own.
        if !image.vhosts.contains_key(&self.client.vhost) {
            return;
        }
        // Publishes along a known route are not checked again.
        self.routes = routing::Cache::default();
        let denied = self
            .channels
            .iter()
            .filter_map(|(number, channel)| Some((*number, check(&self.client, channel).err()?)));
        for (number, denied) in denied.collect::<Vec<_>>() {
            self.fail(number, denied.exception());
        }
    }

    /// Only a token has a secret to update. After any other login the request changes nothing, as in RabbitMQ.
    pub(super) fn update_secret(&mut self, secret: Bytes) {
        if self.client.access.login().proof != Proof::Token
            || self.access_state.new_secret.replace(secret).is_some()
        {
            self.wire.send(0, &UpdateSecretOk {});
        }
    }

    pub(super) async fn check_secret(&mut self) {
        let (client, token) = (
            self.client.clone(),
            self.access_state.new_secret.take().unwrap_or_default(),
        );
        let origin = &client.access.permissions.origin;
        match client
            .front
            .security
            .log_in_by_token(origin, &token, Some(&client.user))
            .await
        {
            Some(login) => {
                self.access_state.token_expires = login.ends;
                client.access.renew(login);
                self.wire.send(0, &UpdateSecretOk {});
                self.review_access();
            }
            None => self.close_with(
                ReplyCode::NotAllowed,
                "New secret was refused by one of the backends",
            ),
        }
    }

    fn close_with(&mut self, code: ReplyCode, text: &str) {
        (self.access_state.is_lost, self.access_state.token_expires) = (true, None);
        self.pending.clear();
        self.wire.fail(0, Exception::new(code, text));
    }
}

fn check(client: &Client, channel: &Channel) -> Result<(), Error> {
    let attaching = channel.attaching.iter().map(|(_, consumer, _)| consumer);
    for consumer in channel.consumers.values().chain(attaching) {
        client.may_consume(&consumer.queue)?;
    }
    if let Mode::Transaction(transaction) = &channel.mode {
        for routed in &transaction.publishes {
            publish::check_again(client, routed)?;
        }
    }
    Ok(())
}
