//! SCRAM keys, previous passwords and delegation tokens. [`super::user::User`] holds the password hash.
//!
//! Keys and salts are base64. The brokers derive them; no password is stored.

use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Mechanism {
    Sha256,
    Sha512,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credentials {
    pub scram: OrdMap<Mechanism, Scram>,
    /// `scram` was derived from the password that the user's hash is of. Otherwise a Kafka client has set it.
    pub is_derived: bool,
    /// The password before the last rotation.
    pub previous: Option<Previous>,
}

/// RFC 5802.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scram {
    pub salt: Arc<str>,
    pub iterations: u32,
    pub stored_key: Arc<str>,
    pub server_key: Arc<str>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Previous {
    pub password_hash: Arc<str>,
    pub hashing_algorithm: Arc<str>,
    /// A SCRAM server names one salt before it knows the password, so the current keys have the salts of these.
    pub scram: OrdMap<Mechanism, Scram>,
    pub until_ms: i64,
}

/// KIP-48. Principals are `TYPE:NAME`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DelegationToken {
    pub id: Arc<str>,
    pub owner: Arc<str>,
    pub requester: Arc<str>,
    pub renewers: Vec<Arc<str>>,
    pub issued_ms: i64,
    pub expiry_ms: i64,
    pub max_ms: i64,
    /// SHA-256 of the token's HMAC. The HMAC itself follows from the id and the brokers' secret key.
    pub digest: Arc<str>,
    pub scram: OrdMap<Mechanism, Scram>,
}

impl Mechanism {
    pub const ALL: [Self; 2] = [Self::Sha256, Self::Sha512];
}

impl DelegationToken {
    pub fn involves(&self, principal: &str) -> bool {
        let mut all = [&self.owner, &self.requester]
            .into_iter()
            .chain(&self.renewers);
        all.any(|known| &**known == principal)
    }
}
