//! A user with everything that belongs to it, for both protocols.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::Request;
use crate::access::acl::Acl;
use crate::metadata::command::{Refusal, Reply};
use crate::metadata::credential::{Credentials, Mechanism, Scram};
use crate::metadata::image::Image;
use crate::metadata::quota::{Bound, Entity, Name};
use crate::metadata::user::{self, Granted, User};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Account {
    pub user: User,
    pub credentials: Option<Credentials>,
    /// Sorted. All have the user's principal.
    pub acls: Vec<Acl>,
    /// By virtual host. No entry is empty.
    pub granted: BTreeMap<Arc<str>, Granted>,
    pub quotas: OrdMap<Arc<str>, Bound>,
}

impl Account {
    /// Without a credential or a grant.
    pub fn bare(user: User) -> Self {
        Self {
            user,
            credentials: None,
            acls: Vec::new(),
            granted: BTreeMap::new(),
            quotas: OrdMap::new(),
        }
    }
}

impl Request {
    /// Deletes a user with its credentials, ACLs, permissions and quotas.
    ///
    /// A name that is also in the users file keeps a record. Without it, the file would let the user in again.
    pub fn user_deletion(name: &str, is_in_file: bool) -> Self {
        match is_in_file {
            true => Self::PutAccount(Box::new(Account::bare(User::deleted(name)))),
            false => Self::DeleteAccount {
                user: name.to_owned(),
            },
        }
    }
}

pub fn principal_of(user: &str) -> String {
    format!("User:{user}")
}

pub fn quota_entity(user: &str) -> Entity {
    Entity {
        user: Some(Name::Named(user.into())),
        ..Entity::default()
    }
}

impl Image {
    /// A name that has only ACLs or quotas counts as a user without a password.
    pub fn account(&self, name: &str) -> Option<Account> {
        let user = self.users.get(name).filter(|user| !user.is_deleted());
        let granted = self
            .vhosts
            .iter()
            .map(|(vhost, of)| (vhost.clone(), of.granted(name)));
        let principal = principal_of(name);
        let account = Account {
            user: user.map_or_else(|| User::named(name), |user| User::clone(user)),
            credentials: self
                .security
                .credentials
                .get(name)
                .map(|known| Credentials::clone(known)),
            acls: self
                .security
                .acls
                .of_principal(&principal)
                .map(|acl| Acl::clone(acl))
                .collect(),
            granted: granted
                .filter(|(_, granted)| *granted != Granted::default())
                .collect(),
            quotas: self
                .quotas
                .get(&quota_entity(name))
                .cloned()
                .unwrap_or_default(),
        };
        (user.is_some() || !account.acls.is_empty() || !account.quotas.is_empty())
            .then_some(account)
    }
}

pub(super) fn put(image: &mut Image, account: Account) -> Result<Reply, Refusal> {
    if let Some(missing) = account
        .granted
        .keys()
        .find(|vhost| !image.vhosts.contains_key(*vhost))
    {
        return Err(Refusal::NotFound(missing.clone()));
    }
    let mut after = image.clone();
    let name = account.user.name.clone();
    revoke_grants(&mut after, &name);
    after.security.create_acls(account.acls)?;
    for (vhost, granted) in account.granted {
        let known = image.vhosts.get(&vhost).map(|vhost| vhost.granted(&name));
        let granted = granted.stored(&known.unwrap_or_default(), image.level);
        let Some(vhost) = after.vhosts.get_mut(&vhost).map(Arc::make_mut) else {
            continue;
        };
        vhost.permissions.extend(
            granted
                .permission
                .map(|permission| (name.clone(), permission)),
        );
        if !granted.topics.is_empty() {
            vhost.topic_permissions.insert(name.clone(), granted.topics);
        }
    }
    if !account.quotas.is_empty() {
        after.quotas.insert(quota_entity(&name), account.quotas);
    }
    let reply = user::put(&mut after, account.user);
    after.security.forget_credentials(&name);
    after.security.credentials.extend(
        account
            .credentials
            .map(|credentials| (name, Arc::new(credentials))),
    );
    *image = after;
    Ok(reply)
}

pub(super) fn delete(image: &mut Image, name: &str) -> Result<(), Refusal> {
    image
        .account(name)
        .ok_or_else(|| Refusal::NotFound(name.into()))?;
    erase(image, name);
    Ok(())
}

pub(super) fn erase(image: &mut Image, name: &str) {
    image.users.remove(name);
    user::forget(image, name);
    revoke_grants(image, name);
}

fn revoke_grants(image: &mut Image, name: &str) {
    user::revoke_permissions(image, name);
    image.quotas.remove(&quota_entity(name));
    let (before, principal) = (image.security.acls.clone(), principal_of(name));
    for acl in before.of_principal(&principal) {
        image.security.acls.remove(acl);
    }
}

/// A change by a Kafka client ends the password that another API has set. Otherwise that password would go on working
/// with PLAIN and the other mechanism, although the administrator has replaced or deleted it.
pub(super) fn alter_scram(
    image: &mut Image,
    name: &str,
    changes: Vec<(Mechanism, Option<Scram>)>,
) -> Result<(), Refusal> {
    let known = image
        .security
        .credentials
        .get(name)
        .cloned()
        .unwrap_or_default();
    let mut deleted = changes.iter().filter(|(_, scram)| scram.is_none());
    if deleted.any(|(mechanism, _)| !known.scram.contains_key(mechanism)) {
        return Err(Refusal::NotFound(name.into()));
    }
    let mut scram = if known.is_derived {
        OrdMap::new()
    } else {
        known.scram.clone()
    };
    for (mechanism, change) in changes {
        match change {
            Some(new) => scram.insert(mechanism, new),
            None => scram.remove(&mechanism),
        };
    }
    let user = image.users.get(name).map_or_else(
        || User::named(name),
        |user| User {
            tags: user.tags.clone(),
            limits: user.limits.clone(),
            ..User::named(name)
        },
    );
    user::put(image, user);
    image.security.forget_credentials(name);
    if !scram.is_empty() {
        let credentials = Credentials {
            scram,
            ..Credentials::default()
        };
        image
            .security
            .credentials
            .insert(name.into(), Arc::new(credentials));
    }
    Ok(())
}
