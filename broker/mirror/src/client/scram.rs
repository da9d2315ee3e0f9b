//! The client's side of SCRAM (RFC 5802), without channel binding.

use std::num::NonZeroU32;
use std::ops::RangeInclusive;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use machine::metadata::credential::Mechanism;
use ring::{digest, hmac, pbkdf2};

/// Fewer iterations would make the password cheap to guess, and more would occupy a thread for long.
const ITERATIONS: RangeInclusive<u32> = 4_096..=262_144;

pub(super) struct First {
    bare: String,
    nonce: String,
}

pub(super) struct Proof {
    pub(super) message: String,
    signed: String,
    server_key: hmac::Key,
}

impl First {
    pub(super) fn new(user: &str, nonce: &str) -> Self {
        let user = user.replace('=', "=3D").replace(',', "=2C");
        Self {
            bare: format!("n={user},r={nonce}"),
            nonce: nonce.to_owned(),
        }
    }

    pub(super) fn message(&self) -> String {
        format!("n,,{}", self.bare)
    }

    /// Takes milliseconds: call it on a thread that may block.
    pub(super) fn prove(
        &self,
        mechanism: Mechanism,
        password: &str,
        challenge: &[u8],
    ) -> Result<Proof, &'static str> {
        const MALFORMED: &str = "the source's SCRAM challenge is malformed";
        let challenge = std::str::from_utf8(challenge).map_err(|_| MALFORMED)?;
        let (nonce, salt, iterations) = self.parse(challenge).ok_or(MALFORMED)?;
        if !ITERATIONS.contains(&iterations.get()) {
            return Err("the source asks for fewer than 4096 or more than 262144 SCRAM iterations");
        }
        let (stretching, algorithm) = match mechanism {
            Mechanism::Sha256 => (pbkdf2::PBKDF2_HMAC_SHA256, hmac::HMAC_SHA256),
            Mechanism::Sha512 => (pbkdf2::PBKDF2_HMAC_SHA512, hmac::HMAC_SHA512),
        };
        let sign =
            |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(algorithm, key), text.as_bytes());
        let mut salted = vec![0; algorithm.digest_algorithm().output_len()];
        pbkdf2::derive(
            stretching,
            iterations,
            &salt,
            password.as_bytes(),
            &mut salted,
        );
        let client_key = sign(&salted, "Client Key");
        let stored_key = digest::digest(algorithm.digest_algorithm(), client_key.as_ref());
        let unproved = format!("c=biws,r={nonce}");
        let signed = format!("{},{challenge},{unproved}", self.bare);
        let signature = sign(stored_key.as_ref(), &signed);
        let proof = client_key.as_ref().iter().zip(signature.as_ref());
        let proof: Vec<u8> = proof.map(|(a, b)| a ^ b).collect();
        Ok(Proof {
            message: format!("{unproved},p={}", STANDARD.encode(proof)),
            signed,
            server_key: hmac::Key::new(algorithm, sign(&salted, "Server Key").as_ref()),
        })
    }

    fn parse<'a>(&self, challenge: &'a str) -> Option<(&'a str, Vec<u8>, NonZeroU32)> {
        let mut fields = challenge.split(',');
        let nonce = fields.next()?.strip_prefix("r=")?;
        let salt = STANDARD.decode(fields.next()?.strip_prefix("s=")?).ok()?;
        let iterations = fields.next()?.strip_prefix("i=")?.parse().ok()?;
        nonce
            .starts_with(&self.nonce)
            .then_some((nonce, salt, iterations))
    }
}

impl Proof {
    /// Whether the server's final message shows that it knows the password.
    pub(super) fn is_confirmed_by(&self, message: &[u8]) -> bool {
        let first = message.split(|byte| *byte == b',').next();
        let signature = first.and_then(|field| STANDARD.decode(field.strip_prefix(b"v=")?).ok());
        signature.is_some_and(|signature| {
            hmac::verify(&self.server_key, self.signed.as_bytes(), &signature).is_ok()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONCE: &str = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";

    fn prove(nonce: &str, iterations: u32) -> Result<Proof, &'static str> {
        let challenge = format!("r={nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i={iterations}");
        First::new("user", "rOprNGfwEbeRWgbNEkqO").prove(
            Mechanism::Sha256,
            "pencil",
            challenge.as_bytes(),
        )
    }

    #[test]
    fn the_exchange_of_rfc_7677_passes() {
        let proof = prove(NONCE, 4096).unwrap();
        let expected = format!("c=biws,r={NONCE},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
        assert_eq!(proof.message, expected);
        assert!(proof.is_confirmed_by(b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
        assert!(!proof.is_confirmed_by(b"v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
        assert!(!proof.is_confirmed_by(b""));
    }

    #[test]
    fn a_foreign_nonce_and_unusual_iterations_are_refused() {
        assert!(prove("another", 4096).is_err());
        assert!(prove(NONCE, 1).is_err());
        assert!(prove(NONCE, u32::MAX).is_err());
    }

    #[test]
    fn a_name_is_escaped() {
        assert_eq!(First::new("a,b=", "x").message(), "n,,n=a=2Cb=3D,r=x");
    }
}
