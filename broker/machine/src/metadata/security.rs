//! ACLs, credentials, delegation tokens, sessions, and the addresses of Kafka listeners. Every request needs at least level 9.

mod account;
mod file_users;
mod mandate;
mod session;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use imbl::OrdMap;
use model::BrokerId;
use serde::{Deserialize, Serialize};

use super::command::{Refusal, Reply};
use super::credential::{Credentials, DelegationToken, Mechanism, Scram};
use super::image::Image;
use crate::access::acl::{ACLS_MAX, Acl, Acls};
pub use account::{Account, principal_of, quota_entity};
pub use file_users::{FileNames, FileUsers};
pub use mandate::{Author, AuthorAccount, Mandate, Need};
pub use session::{Session, Sessions};

/// From this level on the requests may be logged.
pub const LEVEL: super::feature::Level = super::feature::Level(9);

/// From this level on the metadata tell an author from a later user of its name, also after a restore or an edit of the users file.
pub const DELETIONS_LEVEL: super::feature::Level = super::feature::Level(11);

/// Delegation tokens in one cluster.
pub const TOKENS_MAX: usize = 10_000;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Security {
    pub acls: Acls,
    /// By user.
    pub credentials: OrdMap<Arc<str>, Arc<Credentials>>,
    /// By id.
    pub tokens: OrdMap<Arc<str>, Arc<DelegationToken>>,
    /// A broker whose only Kafka listener is plain has no entry: its registration has the address.
    pub listeners: OrdMap<BrokerId, Arc<[Advertised]>>,
    #[serde(default, skip_serializing_if = "Sessions::is_empty")]
    pub sessions: Sessions,
    /// The log index at which each user was created, from level 10 on. It tells a user from a deleted one of the same name.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub created_at: OrdMap<Arc<str>, u64>,
    /// The same for the users that a restore has brought, as indexes of an earlier cluster's log. Needs level 11.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub restored_created_at: OrdMap<Arc<str>, u64>,
    #[serde(default, skip_serializing_if = "FileUsers::is_empty")]
    pub file_users: FileUsers,
}

/// The address of one Kafka listener of a broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Advertised {
    pub listener: Arc<str>,
    pub host: String,
    pub port: u16,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Request {
    CreateAcls(Vec<Acl>),
    DeleteAcls(Vec<Acl>),
    /// Kafka's `AlterUserScramCredentials` for one user. `None` deletes.
    AlterScram {
        user: String,
        changes: Vec<(Mechanism, Option<Scram>)>,
    },
    /// Adds the SCRAM keys of a password that was just set. Does nothing if the user's hash has changed since.
    DeriveScram {
        user: String,
        password_hash: Arc<str>,
        scram: OrdMap<Mechanism, Scram>,
    },
    /// Replaces a user with all its grants.
    PutAccount(Box<Account>),
    DeleteAccount {
        user: String,
    },
    CreateToken(Box<DelegationToken>),
    /// `None` deletes the token.
    SetTokenExpiry {
        id: Arc<str>,
        expiry_ms: Option<i64>,
    },
    /// An empty list removes the entry.
    Advertise {
        broker: BrokerId,
        epoch: i64,
        listeners: Vec<Advertised>,
    },
    OpenSession {
        digest: Arc<str>,
        session: Session,
    },
    CloseSession {
        digest: Arc<str>,
    },
    /// All names in the broker's users file. Needs level 11.
    ReportFileUsers {
        broker: BrokerId,
        names: FileNames,
    },
}

impl Security {
    pub(super) fn is_unused(&self) -> bool {
        *self == Self::default()
    }

    /// The account of a stored user, as an author records it.
    pub fn stored_account(&self, user: &str) -> AuthorAccount {
        let restored = || self.restored_created_at.get(user);
        let created_at = self.created_at.get(user).or_else(restored).copied();
        AuthorAccount::Stored { created_at }
    }

    /// Whether a user with the author's name can only have been created after the author was deleted.
    pub fn has_successor(&self, author: &Author) -> bool {
        match (author.account, self.stored_account(&author.name)) {
            (AuthorAccount::UsersFile, _) => {
                self.file_users.deletions(&author.name) > author.earlier_deletions
            }
            // A restore below level 11 forgets when users were created.
            (_, AuthorAccount::Stored { created_at: None }) => false,
            (AuthorAccount::Stored { .. }, present) => present != author.account,
            (AuthorAccount::Named | AuthorAccount::Broker, _) => false,
        }
    }

    /// The credentials of a user must not outlive the password that they belong to.
    pub(super) fn forget_credentials(&mut self, user: &str) {
        if self.credentials.contains_key(user) {
            self.credentials.remove(user);
        }
    }

    /// A token would let a deleted user log in.
    pub(super) fn forget_user(&mut self, user: &str) {
        self.forget_credentials(user);
        self.created_at.remove(user);
        self.restored_created_at.remove(user);
        self.file_users.forget_user(user);
        let principal = principal_of(user);
        self.drop_tokens(|token| *token.owner == principal);
        self.sessions.close_all(|session| *session.user == *user);
    }

    fn drop_tokens(&mut self, is_over: impl Fn(&DelegationToken) -> bool) {
        for (id, token) in self.tokens.clone() {
            if is_over(&token) {
                self.tokens.remove(&id);
            }
        }
    }

    fn create_acls(&mut self, acls: Vec<Acl>) -> Result<(), Refusal> {
        let mut after = self.acls.clone();
        acls.into_iter().for_each(|acl| after.insert(acl));
        if after.len() > ACLS_MAX {
            return Err(Refusal::InvalidArgument(format!(
                "a cluster has at most {ACLS_MAX} ACLs; delete some, or use prefixes"
            )));
        }
        self.acls = after;
        Ok(())
    }
}

pub(super) fn carry_out(
    image: &mut Image,
    request: Request,
    now_ms: i64,
) -> Result<Reply, Refusal> {
    let security = &mut image.security;
    match request {
        Request::CreateAcls(acls) => security.create_acls(acls)?,
        Request::DeleteAcls(acls) => acls.iter().for_each(|acl| security.acls.remove(acl)),
        Request::AlterScram { user, changes } => account::alter_scram(image, &user, changes)?,
        Request::DeriveScram {
            user,
            password_hash,
            scram,
        } => {
            if image
                .users
                .get(&*user)
                .is_some_and(|known| known.password_hash == password_hash)
            {
                let credentials = Credentials {
                    scram,
                    is_derived: true,
                    previous: None,
                };
                security
                    .credentials
                    .insert(user.into(), Arc::new(credentials));
            }
        }
        Request::PutAccount(account) => return account::put(image, *account),
        Request::OpenSession { digest, session } => security.sessions.open(digest, session, now_ms),
        Request::CloseSession { digest } => security.sessions.close(&digest),
        Request::ReportFileUsers { broker, names } => file_users::report(image, broker, names),
        Request::DeleteAccount { user } => account::delete(image, &user)?,
        Request::CreateToken(token) => {
            let live = security
                .tokens
                .values()
                .filter(|known| known.expiry_ms >= now_ms);
            if live.count() >= TOKENS_MAX {
                return Err(Refusal::InvalidArgument(format!(
                    "a cluster has at most {TOKENS_MAX} delegation tokens; expire some"
                )));
            }
            security.drop_tokens(|known| known.expiry_ms < now_ms);
            security.tokens.insert(token.id.clone(), token.into());
        }
        Request::SetTokenExpiry { id, expiry_ms } => {
            let token = security
                .tokens
                .remove(&id)
                .ok_or_else(|| Refusal::NotFound(id.clone()))?;
            if let Some(expiry_ms) = expiry_ms {
                let token = DelegationToken {
                    expiry_ms,
                    ..Arc::unwrap_or_clone(token)
                };
                security.tokens.insert(id, Arc::new(token));
            }
        }
        Request::Advertise {
            broker,
            epoch,
            listeners,
        } => {
            if image
                .brokers
                .get(&broker)
                .is_none_or(|known| known.epoch != epoch)
            {
                return Err(Refusal::StaleBrokerEpoch);
            }
            if listeners.is_empty() {
                security.listeners.remove(&broker);
            } else {
                security.listeners.insert(broker, listeners.into());
            }
        }
    }
    Ok(Reply::Done)
}
