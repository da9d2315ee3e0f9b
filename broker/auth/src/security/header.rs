//! The login of an HTTP request: its `Authorization` header, or else the certificate of its connection.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use broker_net::{Certificate, http};

use super::Security;
use crate::{Login, Origin};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unauthenticated {
    /// The request offers no credential that can be read.
    NoCredential,
    /// With the user name that came with a password. It is empty for a token or a certificate.
    Refused(String),
}

enum Credential {
    Certificate(Certificate),
    Token(String),
    Password(String, Vec<u8>),
}

impl Security {
    /// # Errors
    /// [`Unauthenticated::Refused`] comes after the delay of a failed login.
    pub async fn log_in_by_http(
        &self,
        origin: &Origin,
        client: &http::Client,
        authorization: Option<&[u8]>,
    ) -> Result<Login, Unauthenticated> {
        let mut name = String::new();
        let login = match credential(client, authorization).ok_or(Unauthenticated::NoCredential)? {
            Credential::Certificate(certificate) => {
                self.log_in_by_certificate(origin, &certificate).await
            }
            Credential::Token(token) => self.log_in_by_token(origin, token.as_bytes(), None).await,
            Credential::Password(user, password) => {
                name = user;
                self.log_in_by_password(origin, &name, &password).await
            }
        };
        login
            .inspect(|_| client.admit())
            .ok_or(Unauthenticated::Refused(name))
    }
}

fn credential(client: &http::Client, authorization: Option<&[u8]>) -> Option<Credential> {
    let Some(header) = authorization else {
        return Certificate::parse(client.chain.first()?).map(Credential::Certificate);
    };
    let (scheme, value) = std::str::from_utf8(header).ok()?.split_once(' ')?;
    match scheme.to_ascii_lowercase().as_str() {
        "bearer" => Some(Credential::Token(value.trim().to_owned())),
        "basic" => {
            let pair = STANDARD.decode(value.trim()).ok()?;
            let mut parts = pair.splitn(2, |byte| *byte == b':');
            let user = std::str::from_utf8(parts.next()?).ok()?;
            Some(Credential::Password(
                user.to_owned(),
                parts.next()?.to_vec(),
            ))
        }
        _ => None,
    }
}
