//! The server's side of one SASL exchange: PLAIN (RFC 4616), SCRAM, or OAUTHBEARER (RFC 7628).
//!
//! An unknown user gets the same messages as a known one with a wrong password.

mod message;

use std::sync::Arc;

use broker_runtime::clock::wall_ms;
use machine::metadata::credential::{self, DelegationToken, Scram};
use machine::metadata::image::Image;
use tokio::time::Instant;

use super::password::valid_keys;
use super::scram::{self, Challenge, ClientFirst};
use super::{Login, Origin, Proof, Security};

const INVALID_TOKEN: &str = r#"{"status":"invalid_token"}"#;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mechanism {
    Plain,
    Scram(credential::Mechanism),
    OAuthBearer,
}

pub struct Exchange {
    mechanism: Mechanism,
    state: State,
}

enum State {
    Start,
    AwaitsProof(Box<Challenge>),
    /// The client has been told that its token is invalid, and acknowledges that.
    Rejected,
}

pub enum Step {
    Challenge(Vec<u8>),
    /// With the server's last message.
    Done(Login, Vec<u8>),
    /// Kafka's text for the client. The delay of a failed login has passed.
    Failed(String),
}

impl Mechanism {
    const ALL: [Self; 4] = [
        Self::Plain,
        Self::Scram(credential::Mechanism::Sha256),
        Self::Scram(credential::Mechanism::Sha512),
        Self::OAuthBearer,
    ];

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|mechanism| mechanism.name() == name)
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::Scram(credential::Mechanism::Sha256) => "SCRAM-SHA-256",
            Self::Scram(credential::Mechanism::Sha512) => "SCRAM-SHA-512",
            Self::OAuthBearer => "OAUTHBEARER",
        }
    }
}

impl Exchange {
    pub fn new(mechanism: Mechanism) -> Self {
        Self {
            mechanism,
            state: State::Start,
        }
    }

    /// Takes the client's next message.
    pub async fn step(&mut self, security: &Security, origin: &Origin, message: &[u8]) -> Step {
        let (began, name) = (Instant::now(), self.mechanism.name());
        let invalid = || {
            format!(
                "Authentication failed during authentication due to invalid credentials with SASL mechanism {name}"
            )
        };
        match (
            self.mechanism,
            std::mem::replace(&mut self.state, State::Start),
        ) {
            (_, State::Rejected) => return Step::Failed(INVALID_TOKEN.to_owned()),
            (Mechanism::Plain, _) => {
                if let Some((user, password)) = message::plain(message) {
                    return match security.log_in_by_password(origin, user, password).await {
                        Some(login) => Step::Done(login, Vec::new()),
                        None => Step::Failed(
                            "Authentication failed: Invalid username or password".to_owned(),
                        ),
                    };
                }
            }
            (Mechanism::OAuthBearer, _) => {
                if let Some((acting_as, token)) = message::bearer(message) {
                    if let Some(login) = security
                        .log_in_by_token(origin, token.as_bytes(), acting_as)
                        .await
                    {
                        return Step::Done(login, Vec::new());
                    }
                    self.state = State::Rejected;
                    return Step::Challenge(INVALID_TOKEN.into());
                }
            }
            (Mechanism::Scram(hash), State::Start) => {
                if let Some(first) = ClientFirst::parse(message) {
                    let challenge = challenge(security, hash, first);
                    let message = challenge.message.clone().into_bytes();
                    self.state = State::AwaitsProof(Box::new(challenge));
                    return Step::Challenge(message);
                }
            }
            (Mechanism::Scram(hash), State::AwaitsProof(challenge)) => {
                // The keys are looked up again: the user may have been deleted since its first message.
                let (image, first) = (security.image(), &challenge.first);
                let keys = keys_of(security, &image, hash, first);
                let last = keys
                    .into_iter()
                    .find_map(|keys| challenge.verify(hash, keys, message));
                let login = match (&last, token_of(security, &image, first)) {
                    (Some(_), Some(token)) => Ok(Login::of_token(&image, token)),
                    (Some(_), None)
                        if !first.is_token && security.may_come(origin, &first.user).await =>
                    {
                        Ok(Login::of(&image, &first.user, Proof::Password))
                    }
                    _ => Err("wrong user or password"),
                };
                return match security
                    .conclude(origin, name, &first.user, began, login)
                    .await
                {
                    Some(login) => Step::Done(login, last.unwrap_or_default().into_bytes()),
                    None => Step::Failed(invalid()),
                };
            }
        }
        security
            .conclude(origin, name, "", began, Err("malformed message"))
            .await;
        Step::Failed(invalid())
    }
}

fn challenge(security: &Security, hash: credential::Mechanism, first: ClientFirst) -> Challenge {
    let (image, nonce) = (security.image(), scram::random_text());
    // `image.origin` keys the decoy salt. It is equal on all brokers, and a client cannot read it before its login.
    let secret = format!("{:?}{}", image.origin, first.is_token);
    let decoy = scram::decoy_salt(secret.as_bytes(), hash, &first.user);
    match keys_of(security, &image, hash, &first).first() {
        Some(keys) => first.challenge(&keys.salt, keys.iterations, &nonce),
        None => first.challenge(&decoy, scram::ITERATIONS_MIN, &nonce),
    }
}

fn keys_of<'a>(
    security: &Security,
    image: &'a Image,
    hash: credential::Mechanism,
    first: &ClientFirst,
) -> Vec<&'a Scram> {
    if first.is_token {
        return token_of(security, image, first)
            .and_then(|token| token.scram.get(&hash))
            .into_iter()
            .collect();
    }
    let credentials = image.security.credentials.get(&*first.user).into_iter();
    credentials
        .flat_map(|credentials| valid_keys(credentials, hash, wall_ms()))
        .collect()
}

fn token_of<'a>(
    security: &Security,
    image: &'a Image,
    first: &ClientFirst,
) -> Option<&'a Arc<DelegationToken>> {
    let token = image
        .security
        .tokens
        .get(&*first.user)
        .filter(|_| first.is_token)?;
    (token.expiry_ms >= wall_ms() && security.token_key()?.has_signed(token)).then_some(token)
}
