//! From a new password to what the metadata stores of it.

use std::sync::Arc;

use imbl::OrdMap;
use machine::metadata::credential::{Credentials, Mechanism, Previous, Scram};
use machine::metadata::user::User;

use super::scram;
use super::users::{SHA256, hashed, is_password};

/// The keys for both SCRAM mechanisms, with the salts of `like` where it has them. Blocks for some milliseconds.
pub fn scram_keys(password: &[u8], like: &OrdMap<Mechanism, Scram>) -> OrdMap<Mechanism, Scram> {
    let keys = |mechanism| match like.get(&mechanism) {
        Some(like) => scram::derive_like(mechanism, password, like),
        None => scram::derive(
            mechanism,
            password,
            scram::random_text().as_bytes(),
            scram::ITERATIONS_MIN,
        ),
    };
    Mechanism::ALL
        .into_iter()
        .map(|mechanism| (mechanism, keys(mechanism)))
        .collect()
}

/// Gives `user` the password. The same password again changes nothing, so a running overlap keeps its end. After a new
/// password the one before stays valid until `overlap_until_ms`. Blocks as [`scram_keys`] does.
pub fn set(
    user: &mut User,
    known: Option<Credentials>,
    password: &[u8],
    overlap_until_ms: Option<i64>,
) -> Credentials {
    let known = known.unwrap_or_default();
    let is_same = is_password(&user.password_hash, &user.hashing_algorithm, password);
    if is_same && known.is_derived {
        return known;
    }
    let has_password = !user.password_hash.is_empty() || !known.scram.is_empty();
    let previous = overlap_until_ms
        .filter(|_| has_password && !is_same)
        .map(|until_ms| Previous {
            password_hash: user.password_hash.clone(),
            hashing_algorithm: user.hashing_algorithm.clone(),
            scram: known.scram.clone(),
            until_ms,
        });
    (user.password_hash, user.hashing_algorithm) = (hashed(password).into(), Arc::from(SHA256));
    Credentials {
        scram: scram_keys(password, &known.scram),
        is_derived: true,
        previous,
    }
}

/// The keys that a SCRAM login may fit at `now_ms`. All have the salt of the first.
pub(crate) fn valid_keys(
    credentials: &Credentials,
    mechanism: Mechanism,
    now_ms: i64,
) -> impl Iterator<Item = &Scram> {
    let previous =
        valid_previous(credentials, now_ms).and_then(|previous| previous.scram.get(&mechanism));
    credentials
        .scram
        .get(&mechanism)
        .into_iter()
        .chain(previous)
}

pub(crate) fn valid_previous(credentials: &Credentials, now_ms: i64) -> Option<&Previous> {
    credentials
        .previous
        .as_ref()
        .filter(|previous| now_ms < previous.until_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_passwords_of_a_rotation_share_a_salt_until_the_overlap_ends() {
        let mut user = User::named("ann");
        let old = set(&mut user, None, b"old", Some(100));
        assert_eq!(old.previous, None);
        let new = set(&mut user, Some(old.clone()), b"new", Some(100));
        let keys: Vec<_> = valid_keys(&new, Mechanism::Sha512, 99).collect();
        assert_eq!((keys.len(), &keys[0].salt), (2, &keys[1].salt));
        assert_eq!(keys[1], &old.scram[&Mechanism::Sha512]);
        assert_eq!(valid_keys(&new, Mechanism::Sha512, 100).count(), 1);

        let before = user.clone();
        assert_eq!(set(&mut user, Some(new.clone()), b"new", Some(900)), new);
        assert_eq!(user, before);
        assert_eq!(set(&mut user, Some(new), b"third", None).previous, None);
    }
}
