//! The login of a client in any protocol.

use broker_auth::{Login, Origin};
use broker_net::Certificate;
use machine::metadata::feature::{Level, NAME};

use super::Front;

/// From this level on every broker reads a message that has an original.
const PROTOCOLS_LEVEL: Level = Level(10);

/// How a client proves its name.
#[derive(Clone, Copy)]
pub enum Claim<'a> {
    /// The password may be a token.
    Password {
        user: &'a str,
        password: &'a [u8],
    },
    Certificate(&'a Certificate),
    Token(&'a [u8]),
}

impl Front {
    /// A failure returns after the delay that slows guessing. `protocol` names the counter of attempts.
    pub async fn log_in(
        &self,
        origin: &Origin,
        protocol: &'static str,
        claim: Claim<'_>,
    ) -> Option<Login> {
        let security = &self.security;
        let (user, login) = match claim {
            Claim::Password { user, password } => (
                user,
                security.log_in_by_password(origin, user, password).await,
            ),
            Claim::Token(token) => ("", security.log_in_by_token(origin, token, None).await),
            Claim::Certificate(certificate) => (
                &*certificate.subject,
                security.log_in_by_certificate(origin, certificate).await,
            ),
        };
        self.metrics.attempts.count(protocol, login.is_some());
        if login.is_none() {
            self.metrics.logins_refused.inc();
            let name = match protocol {
                "amqp091" | "amqp10" => "AMQP".to_owned(),
                other => other.to_uppercase(),
            };
            tracing::warn!(peer = %origin.address, %user, "{name} login refused");
        }
        login
    }

    /// Every protocol but AMQP 0-9-1 asks this before it serves a client.
    ///
    /// # Errors
    /// The cluster may have brokers that cannot read the messages of `protocol`. The text names the fix.
    pub fn check_level(&self, protocol: &str) -> Result<(), String> {
        let level = self.metadata.image().level;
        if level >= PROTOCOLS_LEVEL {
            return Ok(());
        }
        Err(format!(
            "{protocol} needs {NAME} {}, and the cluster is at {}; finalize the upgrade first",
            PROTOCOLS_LEVEL.0, level.0
        ))
    }
}
