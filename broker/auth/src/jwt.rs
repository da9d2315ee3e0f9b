//! Verifies signed JSON web tokens (RFC 7519) against a key set (RFC 7517).
//!
//! The key decides which algorithm fits. So a token cannot choose `none`, or have a
//! public key taken for an HMAC secret.

#[cfg(test)]
mod tests;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::hmac;
use ring::signature::{self, RsaPublicKeyComponents, UnparsedPublicKey};
use serde::Deserialize;
use serde_json::{Map, Value};

/// Keys of one set that are kept. A token without a key id is tried against each.
const KEYS_MAX: usize = 64;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expected {
    /// Empty accepts every audience.
    pub audiences: Vec<String>,
    pub issuer: Option<String>,
    pub name_claim: String,
    pub skew_s: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub struct Token {
    pub user: String,
    /// Seconds since 1970. Later than the time of the check.
    pub valid_until_s: i64,
    /// `exp` with the tolerance for clocks.
    tolerated_until_s: i64,
    pub claims: Map<String, Value>,
}

impl Token {
    pub(crate) fn end_ms(&self) -> i64 {
        self.valid_until_s.saturating_mul(1_000)
    }

    /// RabbitMQ counts the rest of a token's life in whole seconds from the login. The tolerance for clocks bounds that.
    pub(crate) fn end_after_whole_seconds_ms(&self, login_ms: i64) -> i64 {
        let end_ms = self.end_ms().saturating_add(login_ms % 1_000);
        end_ms.min(self.tolerated_until_s.saturating_mul(1_000))
    }
}

/// For the broker's log. A client is never told which.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Rejected {
    #[error("the token is not a signed JWT")]
    Malformed,
    #[error("no known key has the token's key id")]
    UnknownKey,
    #[error("the token's signature is wrong, or its algorithm does not fit the key")]
    Signature,
    #[error("the token has expired, or has no exp claim")]
    Expired,
    #[error("the token is not valid yet")]
    NotYetValid,
    #[error("the token has another issuer")]
    Issuer,
    #[error("the token has another audience")]
    Audience,
    #[error("the token names no user")]
    NoUser,
    #[error("the token's groups are no list of names, or are kept outside the token")]
    Groups,
    #[error(
        "the token lacks the groups claim, which millrace.oauthbearer.groups.claim.required demands"
    )]
    NoGroups,
    #[error("the listener takes no tokens")]
    Listener,
}

impl Rejected {
    /// Whether newer keys may verify the token. A provider may put a new key under the old id, or use no ids.
    pub(crate) fn lacks_key(self) -> bool {
        matches!(self, Self::UnknownKey | Self::Signature)
    }
}

/// Where a key set was read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Source {
    /// A file of the broker. It may hold shared secrets.
    Local,
    /// Anyone who can fetch the set could sign with a secret in it, so its secrets are left out.
    Published,
}

#[derive(Debug, Default)]
pub struct KeySet(Vec<Key>);

#[derive(Debug)]
struct Key {
    id: Option<String>,
    algorithm: Option<String>,
    material: Material,
}

#[derive(Debug)]
enum Material {
    Rsa {
        n: Vec<u8>,
        e: Vec<u8>,
    },
    P256(Vec<u8>),
    P384(Vec<u8>),
    Ed25519(Vec<u8>),
    /// A shared secret, as one key for each algorithm that it is long enough for.
    Secret(Vec<(&'static str, hmac::Key)>),
}

#[derive(Deserialize)]
struct Header {
    alg: String,
    kid: Option<String>,
    /// Extensions that the reader must understand. None is known here.
    crit: Option<Value>,
}

/// Tells a token from a password.
pub fn looks_like_token(text: &[u8]) -> bool {
    text.starts_with(b"eyJ") && text.iter().filter(|byte| **byte == b'.').count() == 2
}

/// For a client that has the token straight from its provider. A broker grants nothing by these claims.
pub(crate) fn unverified_claims(token: &str) -> Option<Map<String, Value>> {
    let claims = token.split('.').nth(1);
    decoded_json(claims.filter(|_| looks_like_token(token.as_bytes()))?)
}

impl KeySet {
    /// Leaves out keys of unknown types and keys for encryption. `None` if the text is no key set.
    pub fn parse(json: &[u8], source: Source) -> Option<Self> {
        let set: Value = serde_json::from_slice(json).ok()?;
        let keys = set.get("keys")?.as_array()?.iter();
        let keys = keys.filter_map(|jwk| Key::parse(jwk, source));
        Some(Self(keys.take(KEYS_MAX).collect()))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// # Errors
    /// [`Rejected`]. No claim is read before the signature is verified.
    pub fn verify(&self, token: &[u8], expected: &Expected, now_s: i64) -> Result<Token, Rejected> {
        let token = std::str::from_utf8(token).map_err(|_| Rejected::Malformed)?;
        let (signed, signature) = token.rsplit_once('.').ok_or(Rejected::Malformed)?;
        let (header, claims) = signed.split_once('.').ok_or(Rejected::Malformed)?;
        let header: Header = decoded_json(header)
            .filter(|header: &Header| header.crit.is_none())
            .ok_or(Rejected::Malformed)?;
        let signature = decoded(signature).ok_or(Rejected::Malformed)?;
        let mut keys = self
            .0
            .iter()
            .filter(|key| header.kid.is_none() || key.id == header.kid)
            .peekable();
        if keys.peek().is_none() {
            return Err(Rejected::UnknownKey);
        }
        if !keys.any(|key| key.has_signed(&header.alg, signed.as_bytes(), &signature)) {
            return Err(Rejected::Signature);
        }
        expected.check(&decoded_json(claims).ok_or(Rejected::Malformed)?, now_s)
    }
}

impl Expected {
    /// # Errors
    /// The first claim that is wrong. A claim of another type counts as wrong, not as absent.
    pub fn check(&self, claims: &Map<String, Value>, now_s: i64) -> Result<Token, Rejected> {
        let seconds = |claim: &Value| claim.as_f64().map(|seconds| seconds as i64);
        let expiry = claims
            .get("exp")
            .and_then(seconds)
            .ok_or(Rejected::Expired)?;
        let tolerated_until_s = expiry.saturating_add(self.skew_s);
        let valid_until_s = if expiry > now_s {
            expiry
        } else {
            tolerated_until_s
        };
        if valid_until_s <= now_s {
            return Err(Rejected::Expired);
        }
        let has_begun =
            |claim| seconds(claim).is_some_and(|from| from.saturating_sub(self.skew_s) <= now_s);
        if !claims.get("nbf").is_none_or(has_begun) {
            return Err(Rejected::NotYetValid);
        }
        if self.issuer.is_some()
            && self.issuer.as_deref() != claims.get("iss").and_then(Value::as_str)
        {
            return Err(Rejected::Issuer);
        }
        let audiences = match claims.get("aud") {
            Some(Value::Array(several)) => several.as_slice(),
            one => one.map(std::slice::from_ref).unwrap_or_default(),
        };
        if !self.audiences.is_empty()
            && !audiences
                .iter()
                .any(|named| self.audiences.iter().any(|own| named == own))
        {
            return Err(Rejected::Audience);
        }
        let user = claims
            .get(&self.name_claim)
            .and_then(Value::as_str)
            .filter(|user| !user.trim().is_empty());
        Ok(Token {
            user: user.ok_or(Rejected::NoUser)?.to_owned(),
            valid_until_s,
            tolerated_until_s,
            claims: claims.clone(),
        })
    }
}

impl Key {
    fn parse(jwk: &Value, source: Source) -> Option<Self> {
        let text = |name| jwk.get(name).and_then(Value::as_str);
        let bytes = |name| decoded(text(name)?.trim_end_matches('='));
        // Some providers write a sign byte, which ring refuses.
        let number = |name| {
            Some(
                bytes(name)?
                    .into_iter()
                    .skip_while(|byte| *byte == 0)
                    .collect(),
            )
        };
        let point = || Some([vec![4], bytes("x")?, bytes("y")?].concat());
        let may_verify = jwk.get("key_ops").is_none_or(|operations| {
            (operations.as_array().into_iter().flatten()).any(|operation| operation == "verify")
        });
        let material = match (text("kty")?, text("crv")) {
            _ if text("use").is_some_and(|purpose| purpose != "sig") => return None,
            ("RSA", _) => Material::Rsa {
                n: number("n")?,
                e: number("e")?,
            },
            ("EC", Some("P-256")) => Material::P256(point()?),
            ("EC", Some("P-384")) => Material::P384(point()?),
            ("OKP", Some("Ed25519")) => Material::Ed25519(bytes("x")?),
            ("oct", _) if source == Source::Local && may_verify => {
                Material::of_secret(&bytes("k")?)?
            }
            _ => return None,
        };
        Some(Self {
            id: text("kid").map(str::to_owned),
            algorithm: text("alg").map(str::to_owned),
            material,
        })
    }

    fn has_signed(&self, algorithm: &str, message: &[u8], signature: &[u8]) -> bool {
        let by_point = |scheme: &'static dyn signature::VerificationAlgorithm, point| {
            UnparsedPublicKey::new(scheme, point)
                .verify(message, signature)
                .is_ok()
        };
        match (&self.material, algorithm) {
            _ if self
                .algorithm
                .as_deref()
                .is_some_and(|own| own != algorithm) =>
            {
                false
            }
            (Material::Rsa { n, e }, _) => {
                let scheme = match algorithm {
                    "RS256" => &signature::RSA_PKCS1_2048_8192_SHA256,
                    "RS384" => &signature::RSA_PKCS1_2048_8192_SHA384,
                    "RS512" => &signature::RSA_PKCS1_2048_8192_SHA512,
                    "PS256" => &signature::RSA_PSS_2048_8192_SHA256,
                    "PS384" => &signature::RSA_PSS_2048_8192_SHA384,
                    "PS512" => &signature::RSA_PSS_2048_8192_SHA512,
                    _ => return false,
                };
                RsaPublicKeyComponents { n, e }
                    .verify(scheme, message, signature)
                    .is_ok()
            }
            (Material::P256(point), "ES256") => {
                by_point(&signature::ECDSA_P256_SHA256_FIXED, point)
            }
            (Material::P384(point), "ES384") => {
                by_point(&signature::ECDSA_P384_SHA384_FIXED, point)
            }
            (Material::Ed25519(point), "EdDSA") => by_point(&signature::ED25519, point),
            (Material::Secret(keys), _) => keys.iter().any(|(name, key)| {
                *name == algorithm && hmac::verify(key, message, signature).is_ok()
            }),
            _ => false,
        }
    }
}

impl Material {
    /// RFC 7518 demands a secret that is at least as long as the hash.
    fn of_secret(secret: &[u8]) -> Option<Self> {
        let schemes = [
            ("HS256", hmac::HMAC_SHA256),
            ("HS384", hmac::HMAC_SHA384),
            ("HS512", hmac::HMAC_SHA512),
        ];
        let keys: Vec<_> = (schemes.into_iter())
            .filter(|(_, scheme)| secret.len() >= scheme.digest_algorithm().output_len())
            .map(|(name, scheme)| (name, hmac::Key::new(scheme, secret)))
            .collect();
        (!keys.is_empty()).then_some(Self::Secret(keys))
    }
}

fn decoded(text: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(text).ok()
}

fn decoded_json<T: serde::de::DeserializeOwned>(text: &str) -> Option<T> {
    serde_json::from_slice(&decoded(text)?).ok()
}
