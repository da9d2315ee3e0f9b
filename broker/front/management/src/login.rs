//! Who asks: the users of AMQP, by basic authentication.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use axum::extract::{ConnectInfo, FromRequestParts};
use axum::http::header;
use axum::http::request::Parts;
use axum::routing::get;
use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use broker_auth::Login;
use machine::metadata::image::Image;
use serde_json::{Value, json};

use super::role::Role;
use super::{Api, Failure};

/// A wrong login waits this long for its answer, which slows guessing.
const WRONG_LOGIN_DELAY: Duration = Duration::from_millis(200);

pub(super) fn routes() -> Router<Api> {
    Router::new().route("/whoami", get(whoami))
}

/// A user who has logged in and may use the API.
#[derive(Clone, Debug)]
pub(super) struct Visitor {
    pub(super) name: String,
    pub(super) login: Login,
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
        let Some((user, password)) = credentials(parts) else {
            return Err(Failure::login_refused());
        };
        let from = parts.extensions.get::<ConnectInfo<SocketAddr>>();
        let from = from.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |info| info.0.ip());
        let Some(login) = api.front.log_in_by("http", &user, &password, from).await else {
            tracing::warn!(%from, %user, "login to the management API refused");
            tokio::time::sleep(WRONG_LOGIN_DELAY).await;
            return Err(Failure::login_refused());
        };
        let visitor = Self { name: user, login };
        visitor.must_be(Role::Management)?;
        parts.extensions.insert(visitor.clone());
        Ok(visitor)
    }
}

fn credentials(parts: &Parts) -> Option<(String, Vec<u8>)> {
    let given = parts.headers.get(header::AUTHORIZATION)?.to_str().ok()?;
    let (scheme, encoded) = given.split_once(' ')?;
    if !scheme.eq_ignore_ascii_case("basic") {
        return None;
    }
    let pair = STANDARD.decode(encoded.trim()).ok()?;
    let colon = pair.iter().position(|byte| *byte == b':')?;
    let (user, password) = pair.split_at(colon);
    let user = std::str::from_utf8(user).ok()?;
    let password = password.get(1..).unwrap_or_default();
    Some((user.to_owned(), password.to_vec()))
}

async fn whoami(visitor: Visitor) -> Json<Value> {
    Json(json!({ "name": visitor.name, "tags": visitor.login.tags }))
}
