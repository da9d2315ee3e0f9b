//! The secret of a delegation token (KIP-48): an HMAC of its id under a key that all brokers share.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use imbl::OrdMap;
use machine::metadata::credential::{DelegationToken, Mechanism, Scram};
use machine::metadata::image::Image;
use uuid::Uuid;

use super::{password, scram};

#[derive(Clone)]
pub struct TokenKey(pub(crate) Arc<[u8]>);

/// The parts of a new token that follow from the key.
pub struct Minted {
    pub id: Arc<str>,
    pub digest: Arc<str>,
    pub scram: OrdMap<Mechanism, Scram>,
}

impl TokenKey {
    pub fn hmac(&self, id: &str) -> Vec<u8> {
        scram::sign(Mechanism::Sha512, &self.0, id.as_bytes())
    }

    /// Blocks for some milliseconds.
    pub fn mint(&self) -> Minted {
        let id = URL_SAFE_NO_PAD.encode(Uuid::new_v4());
        let hmac = self.hmac(&id);
        Minted {
            id: id.into(),
            digest: digest(&hmac).into(),
            scram: password::scram_keys(STANDARD.encode(hmac).as_bytes(), &OrdMap::new()),
        }
    }

    /// False for a token that was made under another key.
    pub fn has_signed(&self, token: &DelegationToken) -> bool {
        *token.digest == digest(&self.hmac(&token.id))
    }

    pub fn find<'a>(&self, image: &'a Image, hmac: &[u8]) -> Option<&'a Arc<DelegationToken>> {
        let wanted = digest(hmac);
        image
            .security
            .tokens
            .values()
            .find(|token| *token.digest == wanted)
            .filter(|token| self.has_signed(token))
    }
}

fn digest(hmac: &[u8]) -> String {
    STANDARD.encode(scram::hash(Mechanism::Sha256, hmac))
}
