//! Sessions of the web console: a login by password gives a token, and the token gives the login again on any broker.
//!
//! A session that the metadata cannot store stays on this broker. An administrator can then still log in while the quorum
//! is lost, or before the feature level is raised.

use std::sync::Arc;
use std::time::Duration;

use api::secret::Secret;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use broker_metadata::Unavailable;
use broker_runtime::clock::wall_ms;
use machine::metadata::command::{Command, Reply};
use machine::metadata::credential::Mechanism;
use machine::metadata::image::Image;
use machine::metadata::security::{LEVEL, Request, Session, Sessions};
use ring::rand::{SecureRandom as _, SystemRandom};
use subtle::ConstantTimeEq as _;
use tokio::time::{Instant, timeout};

use super::{Security, token_session};
use crate::audit::Event;
use crate::jwt::Rejected;
use crate::oidc::{self, Tokens};
use crate::password::valid_previous;
use crate::users::is_password;
use crate::{Login, Origin, Proof, Users, scram};

pub(super) const LIFETIME: Duration = Duration::from_secs(8 * 3_600);
const SUBMIT_TIMEOUT: Duration = Duration::from_secs(10);
/// The tags that open the management API.
const TAGS: [&str; 4] = ["management", "policymaker", "monitoring", "administrator"];

/// The value of the cookie.
pub struct SessionToken(pub String);

/// The values that a browser keeps for a new session.
pub struct SessionCookies {
    pub token: SessionToken,
    /// The provider's tokens, encrypted. Empty after a login by password.
    pub sealed: String,
}

pub struct Resumed {
    /// An error keeps the session: its token cannot be renewed or verified at present.
    pub login: Result<Login, SessionRefused>,
    /// Replaces the browser's [`SessionCookies::sealed`], also beside an error.
    pub renewed: Option<String>,
}

/// An extension of a request that the console makes inside the broker. It takes the place of a credential.
#[derive(Clone, Debug)]
pub struct SessionLogin {
    pub origin: Origin,
    pub login: Login,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SessionRefused {
    #[error("the user name or the password is wrong")]
    Password,
    #[error("this user needs one of the tags management, policymaker, monitoring or administrator")]
    Tags,
    #[error("the operating system gave no random numbers")]
    Random,
    #[error(
        "the broker refuses the provider's token: {0}; compare the provider's settings with the keys sasl.oauthbearer.*"
    )]
    Token(Rejected),
    #[error(
        "the broker has no key that verifies this session's token; try again, or log in again. The broker's log says if it cannot fetch sasl.oauthbearer.jwks.endpoint.url"
    )]
    Key,
    #[error(
        "the provider's tokens have more than {} bytes; put fewer groups or scopes into them",
        token_session::BYTES_MAX
    )]
    TooLarge,
    #[error(transparent)]
    Provider(#[from] oidc::Error),
}

impl SessionToken {
    /// The token that the session's forms carry against cross-site requests.
    pub fn form_token(&self) -> String {
        self.sign("form")
    }

    pub fn has_form_token(&self, given: &str) -> bool {
        self.form_token().as_bytes().ct_eq(given.as_bytes()).into()
    }

    fn digest(&self) -> Arc<str> {
        self.sign("session").into()
    }

    /// `None` if no user has that name.
    fn fingerprint(
        &self,
        origin: &Origin,
        image: &Image,
        file: &Users,
        user: &str,
    ) -> Option<String> {
        let credentials = match image.users.get(user) {
            Some(known) if known.is_deleted() => return None,
            Some(known) => {
                let set_by_kafka = image
                    .security
                    .credentials
                    .get(user)
                    .filter(|keys| !keys.is_derived);
                let keys = set_by_kafka
                    .iter()
                    .flat_map(|keys| keys.scram.values())
                    .map(|scram| &scram.stored_key);
                serde_json::json!([known.password_hash, known.tags, keys.collect::<Vec<_>>()])
                    .to_string()
            }
            None => file.entries().into_iter().find(|(name, _)| name == user)?.1,
        };
        Some(self.sign(&format!("user {} {credentials}", origin.listener.name)))
    }

    pub(super) fn sign(&self, text: &str) -> String {
        URL_SAFE_NO_PAD.encode(scram::sign(
            Mechanism::Sha256,
            self.0.as_bytes(),
            text.as_bytes(),
        ))
    }
}

impl Security {
    /// # Errors
    /// [`SessionRefused::Password`] comes after the delay of a failed login.
    pub async fn open_session(
        &self,
        origin: &Origin,
        user: &str,
        password: &[u8],
    ) -> Result<SessionCookies, SessionRefused> {
        // Read before the check, so that a password that changes meanwhile voids the session.
        let (file, image) = (self.0.logins.users().await, self.image());
        let login = self
            .log_in_by_password(origin, user, password)
            .await
            .ok_or(SessionRefused::Password)?;
        // Only the token itself can give its groups and scopes again.
        if !login.grants.is_empty() {
            let tokens = Tokens {
                bearer: Secret::new(String::from_utf8_lossy(password)),
                refresh: None,
                renew_at_s: i64::MAX,
            };
            return self.open_token_session(origin, &login, &tokens).await;
        }
        self.check_tags(origin, &login)?;
        let fingerprint =
            |token: &SessionToken| token.fingerprint(origin, &image, &file, &login.name);
        let expiry_ms = expiry_ms(&image, &login, password);
        Ok(SessionCookies {
            token: self
                .store_session(origin, &login, expiry_ms, fingerprint)
                .await?,
            sealed: String::new(),
        })
    }

    pub(super) fn check_tags(&self, origin: &Origin, login: &Login) -> Result<(), SessionRefused> {
        if opens_console(login) {
            return Ok(());
        }
        let denied = Event::Denied {
            operation: "POST",
            resource: "/console/login",
        };
        self.audit(origin, &login.name, denied);
        Err(SessionRefused::Tags)
    }

    pub(super) async fn store_session(
        &self,
        origin: &Origin,
        login: &Login,
        expiry_ms: i64,
        fingerprint: impl Fn(&SessionToken) -> Option<String>,
    ) -> Result<SessionToken, SessionRefused> {
        let (image, token) = (self.image(), SessionToken(random_text()?));
        let session = Session {
            user: login.name.as_str().into(),
            fingerprint: fingerprint(&token).ok_or(SessionRefused::Password)?.into(),
            expiry_ms,
        };
        let request = Request::OpenSession {
            digest: token.digest(),
            session: session.clone(),
        };
        let count_eviction = |sessions: &Sessions| {
            let is_full = sessions.is_full_for(&login.name, wall_ms());
            self.0.metrics.sessions_evicted.inc_by(is_full.into());
        };
        let token = if image.level >= LEVEL && self.submit(request).await.is_ok() {
            count_eviction(&image.security.sessions);
            token
        } else {
            count_eviction(&self.0.local_sessions.lock());
            // The request may still be committed. Another token keeps it from reviving this session after its logout.
            let local = SessionToken(token.sign("local"));
            let fingerprint = fingerprint(&local).unwrap_or_default().into();
            self.0.local_sessions.lock().open(
                local.digest(),
                Session {
                    fingerprint,
                    ..session
                },
                wall_ms(),
            );
            local
        };
        self.audit(
            origin,
            &login.name,
            Event::Login {
                mechanism: "console",
            },
        );
        Ok(token)
    }

    /// The login of a session that has not expired, and whose user has not changed.
    pub async fn resume_session(
        &self,
        origin: &Origin,
        token: &SessionToken,
        sealed: &str,
    ) -> Option<Resumed> {
        let digest = token.digest();
        let stored = self
            .image()
            .security
            .sessions
            .get(&digest, wall_ms())
            .cloned();
        let local = || {
            self.0
                .local_sessions
                .lock()
                .get(&digest, wall_ms())
                .cloned()
        };
        let session = stored.or_else(local)?;
        if session.fingerprint.starts_with(token_session::MARK) {
            return Box::pin(self.resume_token_session(origin, token, &session, sealed)).await;
        }
        Some(Resumed {
            login: Ok(self.resume_password_session(origin, token, session).await?),
            renewed: None,
        })
    }

    async fn resume_password_session(
        &self,
        origin: &Origin,
        token: &SessionToken,
        session: Session,
    ) -> Option<Login> {
        let (
            image,
            Session {
                user, fingerprint, ..
            },
        ) = (self.image(), session);
        let file = self.0.logins.users().await;
        if *token.fingerprint(origin, &image, &file, &user)? != *fingerprint
            || !self.admits_from(&file, &user, origin)
        {
            return None;
        }
        Some(if image.users.contains_key(&user) {
            Login::of(&image, &user, Proof::Password)
        } else {
            Login::of_file(&image, &user)?
        })
    }

    /// # Errors
    /// The metadata quorum did not answer, so the session may still be valid.
    pub async fn close_session(&self, token: &SessionToken) -> Result<(), Unavailable> {
        let digest = token.digest();
        self.0.local_sessions.lock().close(&digest);
        if self
            .image()
            .security
            .sessions
            .get(&digest, wall_ms())
            .is_none()
        {
            return Ok(());
        }
        self.submit(Request::CloseSession { digest }).await
    }

    async fn submit(&self, request: Request) -> Result<(), Unavailable> {
        let metadata = &self.0.metadata;
        let Ok(Ok(Reply::Done)) = timeout(
            SUBMIT_TIMEOUT,
            metadata.submit_for_client(Command::Security(request)),
        )
        .await
        else {
            return Err(Unavailable);
        };
        metadata.await_others().await;
        Ok(())
    }
}

pub(super) fn opens_console(login: &Login) -> bool {
    TAGS.iter().any(|tag| login.has_tag(tag))
}

/// 256 bits.
pub(crate) fn random_text() -> Result<String, SessionRefused> {
    Ok(URL_SAFE_NO_PAD.encode(random::<32>()?))
}

pub(super) fn random<const BYTES: usize>() -> Result<[u8; BYTES], SessionRefused> {
    let mut random = [0; BYTES];
    let filled = SystemRandom::new().fill(&mut random);
    filled.map(|()| random).map_err(|_| SessionRefused::Random)
}

/// A session does not outlive the access token or the rotated password that opened it.
fn expiry_ms(image: &Image, login: &Login, password: &[u8]) -> i64 {
    let lifetime = login.ends.map_or(LIFETIME, |ends| {
        LIFETIME.min(ends.saturating_duration_since(Instant::now()))
    });
    let expiry_ms = wall_ms() + lifetime.as_millis() as i64;
    let is_current = image
        .users
        .get(&*login.name)
        .is_some_and(|user| is_password(&user.password_hash, &user.hashing_algorithm, password));
    match image
        .security
        .credentials
        .get(&*login.name)
        .and_then(|credentials| valid_previous(credentials, wall_ms()))
    {
        Some(previous) if !is_current => expiry_ms.min(previous.until_ms),
        _ => expiry_ms,
    }
}
