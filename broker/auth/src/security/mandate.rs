//! Makes the mandate of a fed queue or a job, and decides whether it still holds.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::{Arc, Weak};

use api::oauth::Scope;
use broker_metadata::Judge;
use machine::access::Action;
use machine::metadata::image::{Image, Listener as Kind};
use machine::metadata::security::{Mandate, Need};

use super::{Inner, Security, author};
use crate::grants::Grants;
use crate::topics::{self, Use};
use crate::{Listener, Login, Origin, Permissions, Rights};

/// The metadata handle keeps the judge, so a strong reference would keep both alive.
struct WeakSecurity(Weak<Inner>);

impl Judge for WeakSecurity {
    fn check<'a>(
        &'a self,
        mandate: &'a Mandate,
    ) -> Pin<Box<dyn Future<Output = Result<(), String>> + Send + 'a>> {
        Box::pin(async move {
            match self.0.upgrade().map(Security) {
                Some(security) => security.check_mandate(mandate).await,
                // The broker is stopping.
                None => std::future::pending().await,
            }
        })
    }

    fn needs_lease(&self, mandate: &Mandate) -> bool {
        let needs_lease = |security: Security| match security.listener_of(mandate) {
            Some(listener) => listener.needs_lease(),
            None => security.has_authorizer(),
        };
        !mandate.is_of_broker() && self.0.upgrade().map(Security).is_none_or(needs_lease)
    }
}

impl Security {
    /// For a flow that `login` starts, and that outlasts its request.
    pub fn mandate(&self, origin: &Origin, login: &Login, needs: Vec<Need>) -> Arc<Mandate> {
        let grants = &login.grants;
        Arc::new(Mandate {
            author: self.author(origin, login),
            address: origin.address.ip(),
            listener: (!login.is_of_author()).then(|| Arc::clone(&origin.listener.name)),
            is_exempt: self.has_authorizer() && !origin.listener.checks_acls,
            is_author_deleted: false,
            groups: grants.groups.to_vec(),
            tags: grants.tags.to_vec(),
            scopes: grants.scopes.iter().map(Scope::to_string).collect(),
            needs,
        })
    }

    pub(super) fn judge(&self) -> Box<dyn Judge> {
        Box::new(WeakSecurity(Arc::downgrade(&self.0)))
    }

    fn listener_of(&self, mandate: &Mandate) -> Option<&Arc<Listener>> {
        self.listeners().named(mandate.listener.as_deref()?)
    }

    /// Whether ACLs would decide about the mandate's request now. They never decide about an import.
    fn checks_acls(&self, mandate: &Mandate) -> bool {
        match self.listener_of(mandate) {
            Some(listener) => listener.checks_acls,
            None => self.has_authorizer() && !mandate.is_exempt && !mandate.author.is_importer,
        }
    }

    async fn check_mandate(&self, mandate: &Mandate) -> Result<(), String> {
        let author = &mandate.author;
        if mandate.is_of_broker() {
            return Ok(());
        }
        if mandate.is_author_deleted {
            return Err(author::deleted(author));
        }
        let scope = |text: &String| Scope::parse(text, |_| None);
        let grants = Grants {
            groups: mandate.groups.as_slice().into(),
            tags: mandate.tags.as_slice().into(),
            scopes: mandate.scopes.iter().filter_map(scope).collect(),
        };
        let login = self.log_in_with_grants(author, grants).await?;
        let origin = Origin {
            listener: Listener::in_process(Kind::Amqp, self.checks_acls(mandate)),
            address: (mandate.address, 0).into(),
        };
        let (image, permissions) = (self.image(), Permissions::new(self, origin, &login));
        let mut needs = mandate.needs.iter();
        match needs.find(|need| !is_met(&image, &login, &permissions, need)) {
            None => Ok(()),
            Some(need) => Err(format!(
                "its author '{}' has lost {}",
                author.name,
                described(need)
            )),
        }
    }
}

fn is_met(image: &Image, login: &Login, permissions: &Permissions, need: &Need) -> bool {
    let mut compiled = BTreeMap::new();
    let mut permits = |vhost: &str, action: Action, name: &str| {
        image
            .vhosts
            .get_key_value(vhost)
            .is_some_and(|(key, found)| {
                let compile = || Rights::new(login, vhost, &found.granted(&login.name));
                let rights = compiled.entry(Arc::clone(key)).or_insert_with(compile);
                rights.allow(action, name)
            })
    };
    match need {
        Need::Tag(tags) => tags.iter().any(|tag| login.has_tag(tag)),
        Need::Topic {
            operation,
            topic,
            vhost,
        } => {
            let asked = Use {
                operation: *operation,
                topic,
                vhost,
            };
            asked.is_allowed(image, login, permissions, permits)
        }
        Need::Group { operation, group } => {
            topics::is_group_allowed(image, permissions, *operation, group, permits)
        }
        Need::Permission {
            action,
            vhost,
            name,
        } => permits(vhost, *action, name),
        Need::EveryQueue {
            action,
            vhost,
            next_queue_id,
        } => image.vhosts.get(vhost.as_str()).is_some_and(|found| {
            let mut queues = found.queues.values();
            queues.all(|queue| queue.id >= *next_queue_id || permits(vhost, *action, &queue.name))
        }),
    }
}

fn described(need: &Need) -> String {
    match need {
        Need::Tag(tags) => format!("the tag {}", tags.join(" or ")),
        Need::Topic {
            operation, topic, ..
        } => format!("the right {operation:?} on topic '{topic}'"),
        Need::Group { operation, group } => format!("the right {operation:?} on group '{group}'"),
        Need::Permission {
            action,
            vhost,
            name,
        } => format!("the permission to {action} '{name}' in vhost '{vhost}'"),
        Need::EveryQueue { action, vhost, .. } => {
            format!("the permission to {action} every queue in vhost '{vhost}'")
        }
    }
}
