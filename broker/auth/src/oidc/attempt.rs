//! One login that waits for its user.

use api::secret::Secret;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use machine::metadata::credential::Mechanism::Sha256;
use subtle::ConstantTimeEq as _;

use super::Error;
use crate::scram;
use crate::security::random_text;

/// The state, the nonce and PKCE's verifier all follow from this secret. The console keeps it in the browser, so a broker
/// holds nothing for a pending login, and any broker can finish it.
#[derive(Debug)]
pub struct Attempt(pub Secret);

impl Attempt {
    /// # Errors
    /// The operating system gave no random numbers.
    pub fn begin() -> Result<Self, Error> {
        let secret = random_text().map_err(|error| Error::Invalid(error.to_string()))?;
        Ok(Self(Secret::new(secret)))
    }

    /// The code in the query with which the provider has sent the browser back. `None` if the query belongs to another attempt.
    pub fn code(&self, query: &str) -> Option<Result<String, Error>> {
        let value = |name: &str| {
            let mut pairs = form_urlencoded::parse(query.as_bytes());
            pairs
                .find(|(key, _)| key == name)
                .map(|(_, value)| value.into_owned())
        };
        let is_own = bool::from(value("state")?.as_bytes().ct_eq(self.state().as_bytes()));
        is_own.then(|| {
            value("code").ok_or_else(|| Error::Refused {
                code: value("error").unwrap_or_else(|| "no code".to_owned()),
                description: value("error_description").unwrap_or_default(),
            })
        })
    }

    pub(super) fn state(&self) -> String {
        self.derive("state")
    }

    pub(super) fn nonce(&self) -> String {
        self.derive("nonce")
    }

    pub(super) fn verifier(&self) -> String {
        self.derive("verifier")
    }

    pub(super) fn challenge(&self) -> String {
        URL_SAFE_NO_PAD.encode(scram::hash(Sha256, self.verifier().as_bytes()))
    }

    fn derive(&self, purpose: &str) -> String {
        URL_SAFE_NO_PAD.encode(scram::sign(
            Sha256,
            self.0.expose().as_bytes(),
            purpose.as_bytes(),
        ))
    }
}
