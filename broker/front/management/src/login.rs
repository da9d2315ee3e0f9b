//! Authenticates a request as an AMQP user, by basic authentication, a token or a client certificate.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::header;
use axum::http::request::Parts;
use axum::routing::get;
use axum::{Json, Router};
use broker_auth::{Listener, Login, Origin, SessionLogin, Unauthenticated};
use broker_net::http::Client;
use machine::metadata::image::Image;
use serde_json::{Value, json};

use super::audit::AuthenticatedUser;
use super::role::Role;
use super::{Api, Failure};

pub(super) fn routes() -> Router<Api> {
    Router::new().route("/whoami", get(whoami))
}

/// A user who has logged in and may use the API.
#[derive(Clone, Debug)]
pub(super) struct Visitor {
    pub(super) name: String,
    pub(super) login: Login,
    pub(super) origin: Origin,
}

impl Visitor {
    /// May it see what is in that virtual host? Administrators may without a permission; what AMQP's methods do takes
    /// one of them too.
    pub(super) fn enters(&self, image: &Image, vhost: &str) -> bool {
        self.is(Role::Administrator) || self.login.enters(image, vhost)
    }

    /// May it know that it is there, and how much is in it?
    pub(super) fn knows(&self, image: &Image, vhost: &str) -> bool {
        self.is(Role::Monitor) || self.enters(image, vhost)
    }
}

impl FromRequestParts<Api> for Visitor {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Failure> {
        // Several things that a path takes from a request may want to know.
        if let Some(known) = parts.extensions.get::<Self>() {
            return Ok(known.clone());
        }
        if let Some(SessionLogin { origin, login }) = parts.extensions.get().cloned() {
            return Ok(Self {
                name: login.name.clone(),
                login,
                origin,
            });
        }
        let (Some(client), Some(listener)) = (
            parts.extensions.get::<Client>(),
            parts.extensions.get::<Arc<Listener>>(),
        ) else {
            return Err(Failure::login_refused());
        };
        let origin = Origin {
            listener: listener.clone(),
            address: client.address,
        };
        if origin.listener.needs_lease() && !api.front.security.is_current().await {
            return Err(broker_metadata::Unavailable.into());
        }
        let given = parts
            .headers
            .get(header::AUTHORIZATION)
            .map(|value| value.as_bytes());
        let attempt = api
            .front
            .security
            .log_in_by_http(&origin, client, given)
            .await;
        let login = match attempt {
            Ok(login) => login,
            Err(Unauthenticated::NoCredential) => return Err(Failure::login_refused()),
            Err(Unauthenticated::Refused(user)) => {
                api.front.metrics.attempts.count("http", false);
                let from = client.address.ip();
                tracing::warn!(%from, %user, "login to the management API refused");
                return Err(Failure::login_refused());
            }
        };
        api.front.metrics.attempts.count("http", true);
        if let Some(AuthenticatedUser(authenticated)) = parts.extensions.get() {
            authenticated.get_or_init(|| (origin.clone(), login.name.clone()));
        }
        let visitor = Self {
            name: login.name.clone(),
            login,
            origin,
        };
        visitor.must_be(Role::Management)?;
        parts.extensions.insert(visitor.clone());
        Ok(visitor)
    }
}

async fn whoami(visitor: Visitor) -> Json<Value> {
    let is_internal = visitor.login.proof != broker_auth::Proof::Token;
    Json(
        json!({ "name": visitor.name, "tags": visitor.login.tags, "is_internal_user": is_internal }),
    )
}
