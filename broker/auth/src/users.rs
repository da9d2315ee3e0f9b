//! Who may log in, and from where.
//!
//! A file of lines `name:hash`, where the hash is RabbitMQ's `password_hash` for
//! `rabbit_password_hashing_sha256`: base64 of a 4-byte salt followed by SHA-256 of salt and password.
//! So users of an exported definitions file can be taken over as they are. Lines that are empty or
//! start with `#` mean nothing. There is no default user, but for `guest` from loopback where the
//! configuration says so (`millrace.amqp.guest.loopback=true`, which local mode sets).

use std::collections::HashMap;
use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use md5::Md5;
use sha2::{Digest as _, Sha256, Sha512};

const SALT_LEN: usize = 4;
const HASH_LEN: usize = 32;

#[derive(Debug, Default)]
pub struct Users {
    by_name: HashMap<String, Salted>,
    guest_from_loopback: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Salted {
    salt: [u8; SALT_LEN],
    hash: [u8; HASH_LEN],
}

/// A users file that cannot be read as one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidUsers {
    #[error("line {0}: expected name:hash")]
    NoColon(usize),
    #[error("line {0}: the hash is not base64 of a 4-byte salt and a SHA-256 hash")]
    Hash(usize),
}

impl Users {
    /// Reads the text of a users file (`millrace.amqp.users.file`).
    pub fn parse(text: &str) -> Result<Self, InvalidUsers> {
        // A byte order mark would become part of the first name.
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let mut by_name = HashMap::new();
        for (at, line) in text.lines().map(str::trim).enumerate() {
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            // A name may hold colons, base64 may not.
            let (name, hash) = line.rsplit_once(':').ok_or(InvalidUsers::NoColon(at + 1))?;
            let salted = Salted::parse(hash).ok_or(InvalidUsers::Hash(at + 1))?;
            by_name.insert(name.to_owned(), salted);
        }
        Ok(Self {
            by_name,
            guest_from_loopback: false,
        })
    }

    /// Lets `guest` in with the password `guest`, from this machine only.
    #[must_use]
    pub fn with_guest_from_loopback(self, allowed: bool) -> Self {
        Self {
            guest_from_loopback: allowed,
            ..self
        }
    }

    /// The user that needs no line, if it is allowed.
    pub fn built_in(&self) -> Option<&'static str> {
        self.guest_from_loopback.then_some("guest")
    }

    /// Without the built-in `guest`.
    pub fn file_names(&self) -> impl Iterator<Item = &str> {
        self.by_name.keys().map(String::as_str)
    }

    /// Names and hashes, as a RabbitMQ would have them.
    pub fn entries(&self) -> Vec<(String, String)> {
        let known = self.by_name.iter();
        let mut entries: Vec<_> = known
            .map(|(name, salted)| (name.clone(), salted.encoded()))
            .collect();
        if self.guest_from_loopback && !self.by_name.contains_key("guest") {
            // Known to everybody, so the salt may be: an export says the same each time.
            let guest = Salted {
                salt: [0; SALT_LEN],
                hash: Salted::hash([0; SALT_LEN], b"guest"),
            };
            entries.push(("guest".to_owned(), guest.encoded()));
        }
        entries.sort();
        entries
    }

    /// Whether a user whose password is right elsewhere may come from there. `guest` may from this machine only, as in
    /// RabbitMQ, but where the file has one: its guest may come from anywhere.
    pub(super) fn may_come(&self, user: &str, from: IpAddr) -> bool {
        user != "guest" || from.to_canonical().is_loopback() || self.by_name.contains_key(user)
    }

    /// Is this the password of this user, coming from there? Takes as long for a user who does not
    /// exist as for a wrong password.
    pub fn allow(&self, user: &str, password: &[u8], from: IpAddr) -> bool {
        let known = self.by_name.get(user);
        let nobody = Salted {
            salt: [0; SALT_LEN],
            hash: [0; HASH_LEN],
        };
        let right = known.unwrap_or(&nobody).matches(password) && known.is_some();
        let guest = self.guest_from_loopback
            && user == "guest"
            && password == b"guest"
            && from.to_canonical().is_loopback();
        right || guest
    }
}

/// A line for a users file, with a salt of its own.
pub fn users_file_line(name: &str, password: &[u8]) -> String {
    format!("{name}:{}", hashed(password))
}

/// RabbitMQ's `password_hash` by [`SHA256`], with a salt of its own.
pub fn hashed(password: &[u8]) -> String {
    let mut salt = [0; SALT_LEN];
    for (salt, random) in salt.iter_mut().zip(uuid::Uuid::new_v4().into_bytes()) {
        *salt = random;
    }
    let mut bytes = salt.to_vec();
    bytes.extend_from_slice(&Salted::hash(salt, password));
    STANDARD.encode(bytes)
}

/// RabbitMQ's names of the algorithms that are known here, with the bytes of their digests.
const ALGORITHMS: [(&str, usize); 3] = [(SHA256, HASH_LEN), (SHA512, 64), (MD5, 16)];
pub(crate) const SHA256: &str = "rabbit_password_hashing_sha256";
const SHA512: &str = "rabbit_password_hashing_sha512";
/// Only checked, for imported users. A new password is never hashed with it.
const MD5: &str = "rabbit_password_hashing_md5";

/// The algorithm that makes hashes as long as this one.
pub fn algorithm_of(hash: &str) -> Option<&'static str> {
    let bytes = STANDARD.decode(hash).ok()?.len();
    let found = ALGORITHMS.iter().find(|(_, len)| SALT_LEN + len == bytes);
    found.map(|(name, _)| *name)
}

/// Whether it is a `password_hash` of some algorithm: base64 of a salt and more.
pub fn is_hash(hash: &str) -> bool {
    let bytes = STANDARD.decode(hash);
    bytes.is_ok_and(|bytes| bytes.len() > SALT_LEN)
}

/// Does the password fit a hash as RabbitMQ keeps it? None fits an empty hash, or one by an algorithm that is
/// not known.
pub fn is_password(hash: &str, algorithm: &str, password: &[u8]) -> bool {
    let Ok(bytes) = STANDARD.decode(hash) else {
        return false;
    };
    let Some((salt, expected)) = bytes.split_first_chunk::<SALT_LEN>() else {
        return false;
    };
    let found = match algorithm {
        "" | SHA256 => Salted::hash(*salt, password).to_vec(),
        SHA512 => {
            let hash = Sha512::new().chain_update(salt).chain_update(password);
            hash.finalize().to_vec()
        }
        MD5 => {
            let hash = Md5::new().chain_update(salt).chain_update(password);
            hash.finalize().to_vec()
        }
        _ => return false,
    };
    found.len() == expected.len() && are_equal(&found, expected)
}

/// All bytes are compared, so the time says nothing about where they differ.
fn are_equal(a: &[u8], b: &[u8]) -> bool {
    let pairs = a.iter().zip(b);
    pairs.fold(0, |differ, (a, b)| differ | (a ^ b)) == 0
}

impl Salted {
    fn hash(salt: [u8; SALT_LEN], password: &[u8]) -> [u8; HASH_LEN] {
        let hash = Sha256::new().chain_update(salt).chain_update(password);
        hash.finalize().into()
    }

    fn encoded(&self) -> String {
        STANDARD.encode([self.salt.as_slice(), &self.hash].concat())
    }

    fn parse(hash: &str) -> Option<Self> {
        let bytes = STANDARD.decode(hash.trim()).ok()?;
        let (salt, hash) = bytes.split_first_chunk::<SALT_LEN>()?;
        Some(Self {
            salt: *salt,
            hash: hash.try_into().ok()?,
        })
    }

    fn matches(&self, password: &[u8]) -> bool {
        are_equal(&Self::hash(self.salt, password), &self.hash)
    }
}

#[cfg(test)]
mod tests;
