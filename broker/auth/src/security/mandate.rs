//! Makes the mandate of a fed queue or a job, and decides whether it still holds.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::oauth::Scope;
use broker_metadata::Judge;
use machine::access::Action;
use machine::metadata::image::{Image, Listener as Kind};
use machine::metadata::security::{AuthorAccount, Mandate, Need};

use super::Security;
use crate::grants::Grants;
use crate::topics::{self, Use};
use crate::{Listener, Login, Origin, Permissions, Rights};

impl Security {
    /// For a flow that `login` starts, and that outlasts its request.
    pub fn mandate(&self, origin: &Origin, login: &Login, needs: Vec<Need>) -> Arc<Mandate> {
        let grants = &login.grants;
        Arc::new(Mandate {
            author: self.author(origin, login),
            address: origin.address.ip(),
            groups: grants.groups.to_vec(),
            tags: grants.tags.to_vec(),
            scopes: grants.scopes.iter().map(Scope::to_string).collect(),
            needs,
        })
    }

    /// The metadata handle keeps the judge, so a strong reference would keep both alive.
    pub(super) fn judge(&self) -> Judge {
        let weak = Arc::downgrade(&self.0);
        Box::new(move |mandate| {
            let security = weak.upgrade().map(Self);
            Box::pin(async move {
                match security {
                    Some(security) => security.check_mandate(&mandate).await,
                    // The broker is stopping.
                    None => std::future::pending().await,
                }
            })
        })
    }

    async fn check_mandate(&self, mandate: &Mandate) -> Result<(), String> {
        let author = &mandate.author;
        if author.account == AuthorAccount::Broker {
            return Ok(());
        }
        let login = self.log_in_as(author).await?;
        let scope = |text: &String| Scope::parse(text, |_| None);
        let login = login.with_grants(Grants {
            groups: mandate.groups.as_slice().into(),
            tags: mandate.tags.as_slice().into(),
            scopes: mandate.scopes.iter().filter_map(scope).collect(),
        });
        let origin = Origin {
            listener: Listener::in_process(Kind::Amqp, author.checks_acls),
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
        image.vhosts.get_key_value(vhost).is_some_and(|(key, of)| {
            let compile = || Rights::new(login, vhost, &of.granted(&login.name));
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
        Need::EveryQueue { action, vhost } => {
            let found = image.vhosts.get(vhost.as_str());
            found.is_some_and(|of| of.queues.keys().all(|name| permits(vhost, *action, name)))
        }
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
        Need::EveryQueue { action, vhost } => {
            format!("the permission to {action} every queue in vhost '{vhost}'")
        }
    }
}
