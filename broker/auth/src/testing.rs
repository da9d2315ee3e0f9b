//! An identity provider, and security over metadata in memory, for tests.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use broker_config::Config;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair as _};
use serde_json::{Value, json};

use super::{Listeners, Security, Settings};

fn config() -> Config {
    let text = "node.id=0\ncluster.id=test\nlisteners=PEER://:1\nlog.dirs=/none\n\
                controller.quorum.voters=0@localhost:1\nmillrace.amqp.guest.loopback=true\n";
    Config::parse(text, &[]).unwrap()
}

/// Plain listeners and no authorizer.
pub fn settings() -> Settings {
    Settings::read(&config(), &mut Vec::new())
}

/// By [`settings`], with the user `guest`.
pub fn open(metadata: broker_metadata::Handle) -> Security {
    Security::start(&config(), &settings(), Listeners::default(), metadata).unwrap()
}

/// Signs tokens with one key.
pub struct Issuer {
    key_id: String,
    key: EcdsaKeyPair,
}

impl Issuer {
    pub fn new(key_id: &str) -> Self {
        let random = SystemRandom::new();
        let document = EcdsaKeyPair::generate_pkcs8(&ES256, &random).unwrap();
        Self {
            key_id: key_id.to_owned(),
            key: EcdsaKeyPair::from_pkcs8(&ES256, document.as_ref(), &random).unwrap(),
        }
    }

    pub fn jwks(&self) -> String {
        let (x, y) = self.key.public_key().as_ref()[1..].split_at(32);
        let (x, y) = (URL_SAFE_NO_PAD.encode(x), URL_SAFE_NO_PAD.encode(y));
        json!({"keys": [{"kty": "EC", "crv": "P-256", "kid": self.key_id, "x": x, "y": y}]})
            .to_string()
    }

    pub fn sign(&self, claims: &Value) -> String {
        let header = json!({"alg": "ES256", "kid": self.key_id});
        let signed = [&header, claims]
            .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
            .join(".");
        let signature = self
            .key
            .sign(&SystemRandom::new(), signed.as_bytes())
            .unwrap();
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
    }
}
