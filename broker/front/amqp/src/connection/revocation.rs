//! Closes the connection or its channels when [`broker_vhost::revocation`] takes their access away.

use amqp_wire::method::connection::UpdateSecretOk;
use amqp_wire::{Exception, ReplyCode};
use broker_auth::Proof;
use broker_vhost::publish;
use broker_vhost::revocation::Lost;
use broker_vhost::topology::Client;
use bytes::Bytes;
use machine::routing;

use super::Connection;
use crate::channel::{Channel, Mode};
use crate::reply_code::Error;

impl Connection {
    /// False if the connection is being closed now.
    pub(super) async fn keeps_access(&mut self) -> bool {
        if let Err(lost) = self.access_state.check(&self.client).await {
            self.close_with(&lost);
        } else if self.access_state.take_change() {
            self.review_access();
        }
        !self.access_state.is_lost() && !self.is_ending()
    }

    /// Closes each channel that consumes, or holds an uncommitted publish, without the right to.
    pub(super) fn review_access(&mut self) {
        if let Err(lost) = self.access_state.review(&self.client) {
            return self.close_with(&lost);
        }
        let image = self.client.front.metadata.image();
        // The deletion of a virtual host closes its connections with a reason of its own.
        if !image.vhosts.contains_key(&self.client.vhost) {
            return;
        }
        if let Err(denied) = self.client.may_keep_bindings() {
            let refusal = Exception::new(ReplyCode::AccessRefused, denied.to_string());
            self.pending.clear();
            self.wire.fail(0, refusal);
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
            || self.new_secret.replace(secret).is_some()
        {
            self.wire.send(0, &UpdateSecretOk {});
        }
    }

    pub(super) async fn check_secret(&mut self) {
        let token = self.new_secret.take().unwrap_or_default();
        match self.access_state.renew(&self.client, &token).await {
            Ok(()) => {
                self.wire.send(0, &UpdateSecretOk {});
                self.review_access();
            }
            Err(lost) => self.close_with(&lost),
        }
    }

    fn close_with(&mut self, lost: &Lost) {
        let code = match lost {
            Lost::SecretRefused => ReplyCode::NotAllowed,
            Lost::Expired | Lost::CutOff | Lost::UserDeleted(_) => ReplyCode::ConnectionForced,
        };
        self.pending.clear();
        self.wire.fail(0, Exception::new(code, lost.to_string()));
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
