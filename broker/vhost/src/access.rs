//! Who has logged in, and what it may do. Users come from the metadata and from this broker's users file: those
//! of the metadata may do what their permissions say, those of the file everything unless a permission says
//! less.

mod topics;

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

use broker_auth::{Login, Origin, Permissions, Rights};
use machine::access::Action;
use machine::metadata::image::{Destination, Exchange, ExchangeKind, Image, Vhost};
use machine::metadata::user::Granted;
use parking_lot::Mutex;

use super::Front;
use super::topology::{BindingRequest, Client};
use crate::tracking::Which;

/// An action that is refused, in RabbitMQ's words.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{action} access to {what} in vhost '{vhost}' refused for user '{user}'{advice}")]
pub struct Denied {
    action: Action,
    what: String,
    vhost: Arc<str>,
    user: String,
    advice: String,
}

/// What somebody wants to use.
#[derive(Clone, Copy, Debug)]
pub enum Resource<'a> {
    Queue(&'a str),
    Exchange(&'a str),
}

impl<'a> Resource<'a> {
    /// As permissions name it.
    fn name(self) -> &'a str {
        match self {
            Self::Exchange("") => "amq.default",
            Self::Queue(name) | Self::Exchange(name) => name,
        }
    }
}

/// The exchange and the key by which the broker has bound a subscription's queue.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Subscribed {
    pub exchange: String,
    pub key: String,
}

/// The rights of one connection, looked up again when the virtual host has changed.
pub struct Access {
    login: Mutex<Arc<Login>>,
    pub permissions: Permissions,
    /// Boxed, because many connections never ask.
    known: Mutex<Option<Box<Known>>>,
    /// In the last other virtual host that owned a topic of this connection.
    elsewhere: Mutex<Option<Box<Known>>>,
    /// The bindings of a shovel or a federation link. Those of any other client are not tied to its rights.
    bindings: Mutex<BTreeSet<(Subscribed, Destination)>>,
}

struct Known {
    name: Box<str>,
    /// Weak, so that an idle connection keeps no old version in memory.
    vhost: Weak<Vhost>,
    granted: Granted,
    rights: Rights,
}

impl Front {
    /// The virtual host that a connection opens.
    ///
    /// # Errors
    /// Why it may not: the text of RabbitMQ's 530.
    pub async fn admit(&self, login: &Login, vhost: &str) -> Result<Arc<str>, String> {
        let image = self.metadata.image();
        let Some((name, found)) = image.vhosts.get_key_value(vhost) else {
            return Err(format!("vhost {vhost} not found"));
        };
        let user = &login.name;
        if let Some(limit) = found.limit("max-connections")
            && self.tracking.count(Which::InVhost(vhost.to_owned())).await as u64 >= limit
        {
            return Err(format!(
                "access to vhost '{vhost}' refused for user '{user}': connection limit ({limit}) is reached"
            ));
        }
        if let Some(limit) = self.user_limit(user, "max-connections")
            && self.tracking.count(Which::OfUser(user.clone())).await as u64 >= limit
        {
            return Err(format!(
                "connection refused for user '{user}': user connection limit ({limit}) is reached"
            ));
        }
        if !login.enters(&image, vhost) {
            return Err(format!(
                "access to vhost '{vhost}' refused for user '{user}'"
            ));
        }
        Ok(name.clone())
    }

    /// `None` where it is not set, or negative.
    pub fn user_limit(&self, user: &str, name: &str) -> Option<u64> {
        let image = self.metadata.image();
        u64::try_from(*image.users.get(user)?.limits.get(name)?).ok()
    }
}

// === impl Access ===

impl Access {
    pub fn new(front: &Front, origin: Origin, login: Login) -> Self {
        Self {
            permissions: Permissions::new(&front.security, origin, &login),
            login: Mutex::new(Arc::new(login)),
            known: Mutex::new(None),
            elsewhere: Mutex::new(None),
            bindings: Mutex::default(),
        }
    }

    pub fn login(&self) -> Arc<Login> {
        self.login.lock().clone()
    }

    /// Takes the scopes, the tags and the groups of the user's newer token.
    pub fn renew(&self, newer: Login) {
        self.permissions.renew(&newer);
        Arc::make_mut(&mut self.login.lock()).renew(newer);
        *self.known.lock() = None;
        *self.elsewhere.lock() = None;
    }

    /// Takes the present tags of the stored user.
    pub(crate) fn review(&self, image: &Image) {
        let Some(present) = self.login().reviewed(image) else {
            return;
        };
        *self.login.lock() = Arc::new(present);
        *self.known.lock() = None;
        *self.elsewhere.lock() = None;
    }

    /// The connection has made a binding, or has removed it.
    pub(crate) fn note_binding(&self, request: &BindingRequest, is_bound: bool) {
        if !self.login.lock().is_of_author() {
            return;
        }
        let source = Subscribed {
            exchange: request.source.clone(),
            key: request.routing_key.clone(),
        };
        let binding = (source, request.destination.clone());
        match is_bound {
            true => self.bindings.lock().insert(binding),
            false => self.bindings.lock().remove(&binding),
        };
    }

    pub fn may_publish_as(&self, user: &str) -> bool {
        self.login.lock().may_publish_as(user)
    }

    /// Asks the rights that hold in `vhost` as it is now.
    fn ask(&self, name: &str, vhost: &Arc<Vhost>, ask: impl FnOnce(&mut Rights) -> bool) -> bool {
        self.ask_of(&self.known, name, vhost, ask)
    }

    /// As [`Self::ask`], in a virtual host that is not the connection's.
    fn ask_elsewhere(
        &self,
        name: &str,
        vhost: &Arc<Vhost>,
        ask: impl FnOnce(&mut Rights) -> bool,
    ) -> bool {
        self.elsewhere.lock().take_if(|known| *known.name != *name);
        self.ask_of(&self.elsewhere, name, vhost, ask)
    }

    fn ask_of(
        &self,
        known: &Mutex<Option<Box<Known>>>,
        name: &str,
        vhost: &Arc<Vhost>,
        ask: impl FnOnce(&mut Rights) -> bool,
    ) -> bool {
        let mut known = known.lock();
        let is_newest = known
            .as_ref()
            .is_some_and(|known| known.vhost.as_ptr() == Arc::as_ptr(vhost));
        if !is_newest {
            let login = self.login();
            let granted = vhost.granted(&login.name);
            match &mut *known {
                Some(known) if known.granted == granted => known.vhost = Arc::downgrade(vhost),
                known => {
                    *known = Some(Box::new(Known {
                        name: name.into(),
                        vhost: Arc::downgrade(vhost),
                        rights: Rights::new(&login, name, &granted),
                        granted,
                    }));
                }
            }
        }
        known.as_mut().is_some_and(|known| ask(&mut known.rights))
    }
}

impl Client {
    /// # Errors
    /// [`Denied`] when the user's permissions do not cover it.
    pub fn may(&self, action: Action, what: Resource<'_>) -> Result<(), Denied> {
        self.may_in(&self.vhost(), action, what)
    }

    /// Whether the user may learn that something is there: any one permission will do (RabbitMQ 4.3.1).
    ///
    /// # Errors
    /// [`Denied`], in the words of a declare that is not passive.
    pub fn may_see(&self, what: Resource<'_>) -> Result<(), Denied> {
        let vhost = self.vhost();
        let uses = |rights: &mut Rights| {
            rights.allow(Action::Read, what.name()) || rights.allow(Action::Write, what.name())
        };
        if self.access.ask(&self.vhost, &vhost, uses) {
            return Ok(());
        }
        self.may_in(&vhost, Action::Configure, what)
    }

    /// As [`Self::may`], in the virtual host as it is now.
    pub fn may_in(
        &self,
        vhost: &Arc<Vhost>,
        action: Action,
        what: Resource<'_>,
    ) -> Result<(), Denied> {
        let name = what.name();
        let ask = |rights: &mut Rights| rights.allow(action, name);
        if self.access.ask(&self.vhost, vhost, ask) {
            return Ok(());
        }
        let kind = match what {
            Resource::Queue(_) => "queue",
            Resource::Exchange(_) => "exchange",
        };
        Err(self.denied(action, format!("{kind} '{name}'")))
    }

    /// Whether the user may publish or bind to an exchange by this routing key: asked of topic exchanges only.
    pub fn may_by_topic(
        &self,
        vhost: &Arc<Vhost>,
        action: Action,
        exchange: &Exchange,
        routing_key: &str,
    ) -> Result<(), Denied> {
        if exchange.kind != ExchangeKind::Topic {
            return Ok(());
        }
        let name = &exchange.name;
        let ask = |rights: &mut Rights| rights.allow_topic(action, name, routing_key);
        if self.access.ask(&self.vhost, vhost, ask) {
            return Ok(());
        }
        let what = format!("topic '{routing_key}' in exchange '{name}'");
        Err(self.denied(action, what))
    }

    /// Whether the user may have a subscription to an exchange.
    pub fn may_subscribe(&self, to: &Subscribed) -> Result<(), Denied> {
        let vhost = self.vhost();
        self.may_in(&vhost, Action::Read, Resource::Exchange(&to.exchange))?;
        match vhost.exchanges.get(to.exchange.as_str()) {
            Some(exchange) => self.may_by_topic(&vhost, Action::Read, exchange, &to.key),
            None => Ok(()),
        }
    }

    /// Whether a shovel or a federation link may still take messages from the exchanges that it has bound.
    pub fn may_keep_bindings(&self) -> Result<(), Denied> {
        let bindings = self.access.bindings.lock();
        (bindings.iter()).try_for_each(|(source, _)| self.may_subscribe(source))
    }

    fn denied(&self, action: Action, what: String) -> Denied {
        let resource = format!("{what} in vhost '{}'", self.vhost);
        self.access
            .permissions
            .report_denial(&action.to_string(), &resource);
        self.denial(action, what)
    }

    fn denial(&self, action: Action, what: String) -> Denied {
        Denied {
            action,
            what,
            vhost: self.vhost.clone(),
            user: self.user.clone(),
            advice: String::new(),
        }
    }
}
