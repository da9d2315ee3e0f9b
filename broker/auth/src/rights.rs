//! The rights of a login to the queues and exchanges of one virtual host: those of its stored user, and those of its token.

use api::oauth::{self, Scope};
use machine::access::{self, Action};
use machine::metadata::user::Granted;

use super::Login;

#[derive(Debug)]
pub struct Rights {
    vhost: Box<str>,
    stored: access::Rights,
    /// Those that open this virtual host.
    scopes: Vec<Scope>,
}

impl Rights {
    /// `granted` is what the metadata has for the login's name in `vhost`.
    pub fn new(login: &Login, vhost: &str, granted: &Granted) -> Self {
        let scopes = login.grants.scopes.iter();
        Self {
            vhost: vhost.into(),
            stored: access::Rights::of_client(
                &login.name,
                vhost,
                login.client_id.as_deref(),
                granted,
                login.is_trusted(),
            ),
            scopes: scopes.filter(|scope| scope.opens(vhost)).cloned().collect(),
        }
    }

    /// For the queue or the exchange of this name.
    #[inline]
    pub fn allow(&mut self, action: Action, name: &str) -> bool {
        self.stored.allow(action, name)
            || self
                .scopes
                .iter()
                .any(|scope| scope.allows(&self.vhost, scope_action(action), name))
    }

    /// For a routing key of a topic exchange. The caller also asks [`Self::allow`].
    pub fn allow_topic(&mut self, action: Action, exchange: &str, routing_key: &str) -> bool {
        let (stored, vhost) = (&mut self.stored, &*self.vhost);
        // A stored user without topic permissions has every key, but only of the exchanges that it has itself.
        let by_user = (self.scopes.is_empty() || stored.allow(action, exchange))
            && stored.allow_topic(action, exchange, routing_key);
        let fits = |scope: &Scope| {
            scope.allows(vhost, scope_action(action), exchange)
                && scope.allows_key(vhost, routing_key)
        };
        by_user || self.scopes.iter().any(fits)
    }
}

/// The same action as a scope names it.
pub fn scope_action(action: Action) -> oauth::Action {
    match action {
        Action::Configure => oauth::Action::Configure,
        Action::Write => oauth::Action::Write,
        Action::Read => oauth::Action::Read,
    }
}
