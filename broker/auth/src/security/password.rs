//! Checks a password that the client has sent in full.

use std::collections::HashMap;
use std::sync::Arc;

use broker_runtime::clock::wall_ms;
use machine::metadata::credential::{Mechanism, Scram};
use machine::metadata::image::{Image, Listener as Kind};
use machine::metadata::user::User;
use parking_lot::Mutex;
use subtle::ConstantTimeEq as _;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::Security;
use crate::password::valid_previous;
use crate::users::is_password;
use crate::{Login, Origin, Proof, Users, jwt, scram};

const VERIFIED_MAX: usize = 4_096;

/// Checks passwords against SCRAM keys, for users whom a Kafka tool has created. Each check takes milliseconds.
pub(super) struct Derivations {
    /// By stored key: a fast digest of the password that fits it.
    verified: Mutex<HashMap<Arc<str>, Vec<u8>>>,
    /// One check at a time for ordinary addresses, and one for those that keep failing.
    ordinary: Arc<Semaphore>,
    slowed: Arc<Semaphore>,
}

impl Default for Derivations {
    fn default() -> Self {
        Self {
            verified: Mutex::default(),
            ordinary: Arc::new(Semaphore::new(1)),
            slowed: Arc::new(Semaphore::new(1)),
        }
    }
}

impl Security {
    /// Outside Kafka, which has OAUTHBEARER for it, the password may be a token. The name is then ignored, as in RabbitMQ.
    pub async fn log_in_by_password(
        &self,
        origin: &Origin,
        user: &str,
        password: &[u8],
    ) -> Option<Login> {
        let listener = &origin.listener;
        if listener.kind != Kind::Kafka
            && listener.provider.is_some()
            && jwt::looks_like_token(password)
        {
            return self.log_in_by_token(origin, password, None).await;
        }
        let began = Instant::now();
        let login = self.identify(origin, user, password).await;
        self.conclude(
            origin,
            "password",
            user,
            began,
            login.ok_or("wrong user or password"),
        )
        .await
    }

    /// The listener's JAAS users come first. A user of the metadata hides the user of the file that has its name.
    async fn identify(&self, origin: &Origin, user: &str, password: &[u8]) -> Option<Login> {
        let mut listed = origin.listener.jaas_users.iter();
        if listed
            .any(|(name, own)| name == user && bool::from(own.expose().as_bytes().ct_eq(password)))
        {
            return Some(Login::unstored(user, Proof::Password));
        }
        let (of_file, from) = (self.0.logins.users().await, origin.address.ip());
        let image = self.image();
        let Some(known) = image.users.get(user) else {
            let is_right = of_file.allow(user, password, from);
            return Login::of_file(&image, user).filter(|_| is_right);
        };
        let is_right = self.is_password_of(origin, &image, known, password).await;
        (is_right && self.admits_from(&of_file, user, origin))
            .then(|| Login::of(&image, user, Proof::Password))
    }

    /// SCRAM has checked the password itself; this is the rest of [`Self::identify`].
    pub(crate) async fn may_come(&self, origin: &Origin, user: &str) -> bool {
        user != "guest" || self.admits_from(&*self.0.logins.users().await, user, origin)
    }

    pub(super) fn admits_from(&self, file: &Users, user: &str, origin: &Origin) -> bool {
        self.0.is_guest_remote || file.may_come(user, origin.address.ip())
    }

    async fn is_password_of(
        &self,
        origin: &Origin,
        image: &Image,
        user: &User,
        password: &[u8],
    ) -> bool {
        if is_password(&user.password_hash, &user.hashing_algorithm, password) {
            return true;
        }
        let Some(credentials) = image.security.credentials.get(&user.name) else {
            return false;
        };
        let previous = valid_previous(credentials, wall_ms());
        if previous
            .is_some_and(|old| is_password(&old.password_hash, &old.hashing_algorithm, password))
        {
            return true;
        }
        let current = (!credentials.is_derived).then_some(&credentials.scram);
        let previous = previous
            .filter(|old| old.password_hash.is_empty())
            .map(|old| &old.scram);
        let without_hash: Vec<_> = current.into_iter().chain(previous).flatten().collect();
        let is_slowed = self
            .0
            .throttle
            .lock()
            .is_slowed(origin.address.ip(), Instant::now());
        for (mechanism, keys) in without_hash {
            if self
                .0
                .derivations
                .fits(*mechanism, keys, password, is_slowed)
                .await
            {
                return true;
            }
        }
        false
    }
}

impl Derivations {
    async fn fits(
        &self,
        mechanism: Mechanism,
        keys: &Scram,
        password: &[u8],
        is_slowed: bool,
    ) -> bool {
        let digest = scram::sign(Mechanism::Sha256, keys.salt.as_bytes(), password);
        if let Some(verified) = self.verified.lock().get(&keys.stored_key) {
            return verified.ct_eq(&digest).into();
        }
        let turn = if is_slowed {
            &self.slowed
        } else {
            &self.ordinary
        };
        let turn = turn.clone().acquire_owned().await;
        let (like, password) = (keys.clone(), password.to_vec());
        let derived = tokio::task::spawn_blocking(move || {
            // The permit stays here: the client may leave while the thread works.
            let _turn = turn;
            scram::derive_like(mechanism, &password, &like)
        });
        let fits = derived.await.is_ok_and(|derived| {
            derived
                .stored_key
                .as_bytes()
                .ct_eq(keys.stored_key.as_bytes())
                .into()
        });
        if fits {
            let mut verified = self.verified.lock();
            if verified.len() >= VERIFIED_MAX {
                verified.clear();
            }
            verified.insert(keys.stored_key.clone(), digest);
        }
        fits
    }
}
