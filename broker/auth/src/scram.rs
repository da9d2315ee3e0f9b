//! The server's side of SCRAM (RFC 5802), without channel binding.

use std::num::NonZeroU32;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use machine::metadata::credential::{Mechanism, Scram};
use ring::{digest, hmac, pbkdf2};
use subtle::ConstantTimeEq as _;
use uuid::Uuid;

/// Kafka's bounds. New credentials get the lower one.
pub const ITERATIONS_MIN: u32 = 4_096;
pub const ITERATIONS_MAX: u32 = 16_384;

#[derive(Debug, PartialEq, Eq)]
pub struct ClientFirst {
    pub user: String,
    /// Kafka's extension `tokenauth=true`: `user` is the id of a delegation token.
    pub is_token: bool,
    header: String,
    bare: String,
    nonce: String,
}

/// The server has sent its first message, and waits for the proof.
#[derive(Debug)]
pub struct Challenge {
    pub first: ClientFirst,
    pub message: String,
    nonce: String,
}

impl ClientFirst {
    /// `None` for a malformed message, and for one that asks to act as another user.
    pub fn parse(message: &[u8]) -> Option<Self> {
        let message = std::str::from_utf8(message).ok()?;
        let mut parts = message.splitn(3, ',');
        let (binding, acting_as, bare) = (parts.next()?, parts.next()?, parts.next()?);
        let mut fields = bare.split(',');
        let user = unescaped(fields.next()?.strip_prefix("n=")?)?;
        let nonce = fields.next()?.strip_prefix("r=")?;
        let is_self = acting_as.is_empty() || unescaped(acting_as.strip_prefix("a=")?)? == user;
        let is_nonce = !nonce.is_empty() && nonce.bytes().all(|byte| byte.is_ascii_graphic());
        (matches!(binding, "n" | "y") && is_self && is_nonce && !user.is_empty()).then(|| Self {
            user,
            is_token: fields.any(|field| field.eq_ignore_ascii_case("tokenauth=true")),
            header: format!("{binding},{acting_as},"),
            bare: bare.to_owned(),
            nonce: nonce.to_owned(),
        })
    }

    pub fn challenge(self, salt: &str, iterations: u32, server_nonce: &str) -> Challenge {
        let nonce = format!("{}{server_nonce}", self.nonce);
        Challenge {
            first: self,
            message: format!("r={nonce},s={salt},i={iterations}"),
            nonce,
        }
    }
}

impl Challenge {
    /// The server's final message, if the client's proof fits `credential`.
    pub fn verify(
        &self,
        mechanism: Mechanism,
        credential: &Scram,
        message: &[u8],
    ) -> Option<String> {
        let (unproved, proof) = std::str::from_utf8(message).ok()?.rsplit_once(",p=")?;
        let mut fields = unproved.split(',');
        let header = STANDARD.decode(fields.next()?.strip_prefix("c=")?).ok()?;
        // librdkafka before 2.6.1 puts its own nonce in front again, and Kafka accepts that.
        let has_nonce = fields.next()?.strip_prefix("r=")?.ends_with(&self.nonce);
        if header != self.first.header.as_bytes() || !has_nonce {
            return None;
        }
        let signed = format!("{},{},{unproved}", self.first.bare, self.message);
        let stored_key = STANDARD.decode(&*credential.stored_key).ok()?;
        let signature = sign(mechanism, &stored_key, signed.as_bytes());
        let proof = STANDARD
            .decode(proof)
            .ok()
            .filter(|proof| proof.len() == signature.len())?;
        let client_key: Vec<u8> = proof.iter().zip(signature).map(|(a, b)| a ^ b).collect();
        if !bool::from(hash(mechanism, &client_key).ct_eq(&stored_key)) {
            return None;
        }
        let server_key = STANDARD.decode(&*credential.server_key).ok()?;
        Some(format!(
            "v={}",
            STANDARD.encode(sign(mechanism, &server_key, signed.as_bytes()))
        ))
    }
}

fn unescaped(name: &str) -> Option<String> {
    let mut parts = name.split('=');
    let mut plain = parts.next()?.to_owned();
    for part in parts {
        let (character, rest) = match part.split_at_checked(2)? {
            ("2C", rest) => (',', rest),
            ("3D", rest) => ('=', rest),
            _ => return None,
        };
        plain.push(character);
        plain.push_str(rest);
    }
    Some(plain)
}

/// Takes milliseconds: call it on a thread that may block.
pub fn derive(mechanism: Mechanism, password: &[u8], salt: &[u8], iterations: u32) -> Scram {
    from_salted(
        mechanism,
        &salted(mechanism, password, salt, iterations),
        salt,
        iterations,
    )
}

pub(crate) fn salted(
    mechanism: Mechanism,
    password: &[u8],
    salt: &[u8],
    iterations: u32,
) -> Vec<u8> {
    let (algorithm, len) = match mechanism {
        Mechanism::Sha256 => (pbkdf2::PBKDF2_HMAC_SHA256, digest::SHA256_OUTPUT_LEN),
        Mechanism::Sha512 => (pbkdf2::PBKDF2_HMAC_SHA512, digest::SHA512_OUTPUT_LEN),
    };
    let mut salted = vec![0; len];
    pbkdf2::derive(
        algorithm,
        NonZeroU32::new(iterations).unwrap_or(NonZeroU32::MIN),
        salt,
        password,
        &mut salted,
    );
    salted
}

/// Kafka's admin clients send the salted password.
pub fn from_salted(mechanism: Mechanism, salted: &[u8], salt: &[u8], iterations: u32) -> Scram {
    Scram {
        salt: STANDARD.encode(salt).into(),
        iterations,
        stored_key: STANDARD
            .encode(hash(mechanism, &sign(mechanism, salted, b"Client Key")))
            .into(),
        server_key: STANDARD
            .encode(sign(mechanism, salted, b"Server Key"))
            .into(),
    }
}

/// The keys of `password` with the salt and the iterations of `like`. Blocks as [`derive`] does.
pub(crate) fn derive_like(mechanism: Mechanism, password: &[u8], like: &Scram) -> Scram {
    derive(
        mechanism,
        password,
        &STANDARD.decode(&*like.salt).unwrap_or_default(),
        like.iterations,
    )
}

/// A new salt or nonce.
pub(crate) fn random_text() -> String {
    text_of(&hash(Mechanism::Sha256, Uuid::new_v4().as_bytes()))
}

/// A salt for a user who does not exist: stable, and shaped like a real one.
pub(crate) fn decoy_salt(secret: &[u8], mechanism: Mechanism, user: &str) -> String {
    STANDARD.encode(text_of(&sign(mechanism, secret, user.as_bytes())))
}

/// 25 digits in base 36, as Kafka's tools make their salts.
fn text_of(random: &[u8]) -> String {
    random
        .iter()
        .take(25)
        .filter_map(|byte| char::from_digit(u32::from(byte % 36), 36))
        .collect()
}

fn algorithm(mechanism: Mechanism) -> hmac::Algorithm {
    match mechanism {
        Mechanism::Sha256 => hmac::HMAC_SHA256,
        Mechanism::Sha512 => hmac::HMAC_SHA512,
    }
}

pub(crate) fn sign(mechanism: Mechanism, key: &[u8], text: &[u8]) -> Vec<u8> {
    hmac::sign(&hmac::Key::new(algorithm(mechanism), key), text)
        .as_ref()
        .to_vec()
}

pub(crate) fn hash(mechanism: Mechanism, bytes: &[u8]) -> Vec<u8> {
    digest::digest(algorithm(mechanism).digest_algorithm(), bytes)
        .as_ref()
        .to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SALT: &str = "W22ZaJ0SNY7soEsUEjb6gQ==";
    const NONCE: &str = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
    const FINAL: &str = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";

    fn answer(password: &str, server_nonce: &str) -> Option<String> {
        let credential = derive(
            Mechanism::Sha256,
            password.as_bytes(),
            &STANDARD.decode(SALT).unwrap(),
            4096,
        );
        let first = ClientFirst::parse(b"n,,n=user,r=rOprNGfwEbeRWgbNEkqO").unwrap();
        first.challenge(SALT, 4096, server_nonce).verify(
            Mechanism::Sha256,
            &credential,
            FINAL.as_bytes(),
        )
    }

    #[test]
    fn the_exchange_of_rfc_7677_passes_and_cannot_be_replayed() {
        assert_eq!(
            answer("pencil", NONCE).as_deref(),
            Some("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")
        );
        assert_eq!(answer("pen", NONCE), None);
        assert_eq!(answer("pencil", "another"), None);
    }

    #[test]
    fn first_messages() {
        let user = |message: &str| {
            ClientFirst::parse(message.as_bytes()).map(|first| (first.user, first.is_token))
        };
        assert_eq!(
            user("n,a=a=2Cb=3D,n=a=2Cb=3D,r=x"),
            Some(("a,b=".into(), false))
        );
        assert_eq!(
            user("y,,n=id,r=x,tokenauth=true"),
            Some(("id".into(), true))
        );
        for refused in [
            "",
            "n,a=root,n=ann,r=x",
            "p=tls-unique,,n=a,r=x",
            "n,,n=a=,r=x",
            "n,,n=,r=x",
            "n,,n=a,r=",
        ] {
            assert_eq!(user(refused), None, "{refused}");
        }
    }
}
