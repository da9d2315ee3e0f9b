//! How a client of an HTTP API verifies the broker and identifies itself.

use reqwest::RequestBuilder;

use crate::http::Tls;
use crate::secret::Secret;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Access {
    pub tls: Tls,
    pub login: Option<Login>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Login {
    Password {
        user: String,
        password: Secret,
    },
    /// An OAuth 2 access token.
    Token(Secret),
}

impl Login {
    pub fn add_to(&self, request: RequestBuilder) -> RequestBuilder {
        match self {
            Self::Password { user, password } => request.basic_auth(user, Some(password.expose())),
            Self::Token(token) => request.bearer_auth(token.expose()),
        }
    }
}
