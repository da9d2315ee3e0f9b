//! Console sessions whose rights come from a token. Each request verifies the token again, and renews it when it is due.
//!
//! The browser keeps the tokens, encrypted. The key follows from the session's cookie and from a random value in the stored
//! session. So every broker can read them, a cookie alone or the metadata alone gives no token, and a logout destroys the key.

use std::sync::Arc;

use api::secret::Secret;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use broker_runtime::clock::wall_ms;
use machine::metadata::credential::Mechanism;
use machine::metadata::security::Session;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use tokio::time::Instant;

use super::session::{LIFETIME, opens_console, random, random_text};
use super::{Resumed, Security, SessionCookies, SessionRefused, SessionToken};
use crate::jwt::Rejected;
use crate::oidc::{self, Tokens};
use crate::{Login, Origin, scram};

/// Starts the fingerprint of such a session. It equals no fingerprint of a password, so an older broker refuses the session.
pub(super) const MARK: &str = "token:";
/// Bytes of both tokens. They fill four cookies.
pub(super) const BYTES_MAX: usize = 11_000;

struct Seal(LessSafeKey);

/// `None` ends the session. An error fails one request, and keeps the session.
type Current = Option<Result<Login, SessionRefused>>;

impl Security {
    pub(super) async fn open_token_session(
        &self,
        origin: &Origin,
        login: &Login,
        tokens: &Tokens,
    ) -> Result<SessionCookies, SessionRefused> {
        self.check_tags(origin, login)?;
        check_size(tokens)?;
        let lifetime = match login.ends.filter(|_| tokens.refresh.is_none()) {
            Some(ends) => LIFETIME.min(ends.saturating_duration_since(Instant::now())),
            None => LIFETIME,
        };
        let expiry_ms = wall_ms() + lifetime.as_millis() as i64;
        let fingerprint = format!("{MARK}{}", random_text()?);
        let token = self
            .store_session(origin, login, expiry_ms, |_| Some(fingerprint.clone()))
            .await?;
        let seal =
            Seal::new(&origin.listener.name, &token, &fingerprint).ok_or(SessionRefused::Random)?;
        Ok(SessionCookies {
            sealed: seal.close(tokens)?,
            token,
        })
    }

    pub(super) async fn resume_token_session(
        &self,
        origin: &Origin,
        token: &SessionToken,
        session: &Session,
        sealed: &str,
    ) -> Option<Resumed> {
        let seal = Seal::new(&origin.listener.name, token, &session.fingerprint)?;
        let (login, renewed) = self.current_login(origin, &seal.open(sealed)?).await;
        let fits = |login: &Login| *login.name == *session.user && opens_console(login);
        let Some(login) = login.filter(|login| login.as_ref().map_or(true, fits)) else {
            // Without a quorum the next request finds the same, and tries again.
            self.close_session(token).await.ok();
            return None;
        };
        Some(
            match renewed.map(|tokens| seal.close(&tokens)).transpose() {
                Ok(renewed) => Resumed { login, renewed },
                Err(refused) => Resumed {
                    login: Err(refused),
                    renewed: None,
                },
            },
        )
    }

    /// Also returns the tokens that replace `tokens`. They are renewed when they are due, and when their key is withdrawn.
    async fn current_login(&self, origin: &Origin, tokens: &Tokens) -> (Current, Option<Tokens>) {
        let Some((sign_on, refresh)) = self.0.sign_on.as_ref().zip(tokens.refresh.as_ref()) else {
            return (self.login_without_renewal(origin, tokens).await, None);
        };
        if !tokens.is_due()
            && let Ok(login) = self.login_of(origin, tokens).await
        {
            return (Some(Ok(login)), None);
        }
        match sign_on.renew(&tokens.bearer, refresh).await {
            Ok(renewed) => (
                current(self.login_of(origin, &renewed).await),
                Some(renewed),
            ),
            // After a rotation of the client's secret, the broker may still have the old one.
            Err(oidc::Error::Refused { code, .. }) if code != "invalid_client" => (None, None),
            Err(outage) => {
                let login = self.login_of(origin, tokens).await;
                (Some(login.map_err(|_| outage.into())), None)
            }
        }
    }

    /// A key that a new fetch lacks is withdrawn, and no other token will come. So the session ends.
    async fn login_without_renewal(&self, origin: &Origin, tokens: &Tokens) -> Current {
        let provider = origin.listener.provider.as_ref()?;
        let known = provider.current_keys();
        let verified = self.login_of(origin, tokens).await;
        let has_fetched = !Arc::ptr_eq(&known, &provider.current_keys());
        current(verified).filter(|login| login.is_ok() || !has_fetched)
    }

    async fn login_of(&self, origin: &Origin, tokens: &Tokens) -> Result<Login, Rejected> {
        self.verify_token(origin, tokens.bearer.expose().as_bytes())
            .await
    }
}

/// The token has been valid, or comes straight from the provider. So a missing key may be one that cannot be fetched at present.
fn current(verified: Result<Login, Rejected>) -> Current {
    match verified {
        Ok(login) => Some(Ok(login)),
        Err(why) => why.lacks_key().then_some(Err(SessionRefused::Key)),
    }
}

impl Seal {
    fn new(listener: &str, token: &SessionToken, fingerprint: &str) -> Option<Self> {
        let secret = token.sign(&format!("tokens {listener} {fingerprint}"));
        let key = UnboundKey::new(
            &AES_256_GCM,
            &scram::hash(Mechanism::Sha256, secret.as_bytes()),
        );
        key.ok().map(LessSafeKey::new).map(Self)
    }

    fn close(&self, tokens: &Tokens) -> Result<String, SessionRefused> {
        check_size(tokens)?;
        let refresh = tokens.refresh.as_ref().map_or("", Secret::expose);
        let mut bytes =
            format!("{} {} {refresh}", tokens.renew_at_s, tokens.bearer.expose()).into_bytes();
        let nonce = random::<NONCE_LEN>()?;
        self.0
            .seal_in_place_append_tag(
                Nonce::assume_unique_for_key(nonce),
                Aad::empty(),
                &mut bytes,
            )
            .map_err(|_| SessionRefused::TooLarge)?;
        Ok(URL_SAFE_NO_PAD.encode([nonce.as_slice(), &bytes].concat()))
    }

    fn open(&self, sealed: &str) -> Option<Tokens> {
        let mut bytes = URL_SAFE_NO_PAD.decode(sealed).ok()?;
        let (nonce, rest) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        let plain = self
            .0
            .open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::empty(), rest);
        let mut parts = std::str::from_utf8(plain.ok()?).ok()?.splitn(3, ' ');
        Some(Tokens {
            renew_at_s: parts.next()?.parse().ok()?,
            bearer: Secret::new(parts.next()?),
            refresh: parts
                .next()
                .filter(|text| !text.is_empty())
                .map(Secret::new),
        })
    }
}

fn check_size(tokens: &Tokens) -> Result<(), SessionRefused> {
    let both = tokens.refresh.iter().chain([&tokens.bearer]);
    let bytes: usize = both.map(|token| token.expose().len()).sum();
    (bytes <= BYTES_MAX)
        .then_some(())
        .ok_or(SessionRefused::TooLarge)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seal(listener: &str, token: &str, fingerprint: &str) -> Seal {
        Seal::new(listener, &SessionToken(token.into()), fingerprint).unwrap()
    }

    #[test]
    fn sealed_tokens_open_only_in_their_session() {
        let tokens = Tokens {
            bearer: Secret::new("a.b.c"),
            refresh: Some(Secret::new("r r")),
            renew_at_s: 7,
        };
        let sealed = seal("l", "t", "f").close(&tokens).unwrap();
        assert_eq!(seal("l", "t", "f").open(&sealed), Some(tokens));
        for other in [
            seal("x", "t", "f"),
            seal("l", "x", "f"),
            seal("l", "t", "x"),
        ] {
            assert_eq!(other.open(&sealed), None);
        }
        for damaged in ["", "!", &sealed[4..], &sealed[..sealed.len() - 4]] {
            assert_eq!(seal("l", "t", "f").open(damaged), None);
        }
    }
}
