//! One key of ChaCha20-Poly1305.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use machine::metadata::link::Sealed;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom as _, SystemRandom};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::Error;

/// It has no `Debug`, so it cannot reach a log.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Key(pub(super) [u8; 32]);

impl Key {
    pub(super) fn random() -> Result<Self, Error> {
        random().map(Self)
    }

    /// A hash of the key, so a damaged file does not match its name.
    pub(super) fn id(&self) -> Uuid {
        let hash = digest(&SHA256, &self.0);
        Uuid::from_bytes(hash.as_ref().first_chunk().copied().unwrap_or_default())
    }

    pub(crate) fn seal(&self, context: &str, plain: &[u8]) -> Result<Sealed, Error> {
        let nonce: [u8; NONCE_LEN] = random()?;
        let mut text = plain.to_vec();
        let sealed = self.cipher().and_then(|cipher| {
            let nonce = Nonce::assume_unique_for_key(nonce);
            let aad = Aad::from(context.as_bytes());
            cipher.seal_in_place_append_tag(nonce, aad, &mut text).ok()
        });
        sealed.ok_or_else(|| Error::Invalid("the credentials cannot be encrypted".to_owned()))?;
        Ok(Sealed {
            key: self.id(),
            text: STANDARD.encode([&nonce[..], &text[..]].concat()).into(),
        })
    }

    /// `None` unless this key has sealed `text` with this context.
    pub(crate) fn open(&self, context: &str, text: &str) -> Option<Vec<u8>> {
        let mut bytes = STANDARD.decode(text).ok()?;
        let (nonce, sealed) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let aad = Aad::from(context.as_bytes());
        let plain = self.cipher()?.open_in_place(nonce, aad, sealed).ok()?;
        Some(plain.to_vec())
    }

    fn cipher(&self) -> Option<LessSafeKey> {
        let key = UnboundKey::new(&CHACHA20_POLY1305, &self.0).ok()?;
        Some(LessSafeKey::new(key))
    }
}

fn random<const N: usize>() -> Result<[u8; N], Error> {
    let mut bytes = [0; N];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled.map_err(|_| Error::KeyNotStored("the system gives no random numbers".to_owned()))?;
    Ok(bytes)
}
